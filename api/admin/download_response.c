#include "api/admin/download_response.h"

#include <inttypes.h>
#include <stdlib.h>

#include "api/http/problem.h"
#include "api/input/ranges.h"
#include "api/render/render.h"
#include "base/core/memory.h"

static char *copy_header(const struct request *request, const char *name)
{
    struct slice value;
    char *copy;

    if (!request_header(request, name, &value)) {
        return NULL;
    }
    copy = memory_new_zeroed(value.size + 1, 1);
    if (value.size > 0) {
        memcpy(copy, value.data, value.size);
    }
    return copy;
}

void download_response_open(struct download_response *download, const struct request *request)
{
    download->if_match = copy_header(request, "if-match");
    download->if_none_match = copy_header(request, "if-none-match");
    download->if_range = copy_header(request, "if-range");
    download->wanted_range = request->method == METHOD_GET ? copy_header(request, "range") : NULL;
}

void download_response_close(struct download_response *download)
{
    free(download->if_match);
    free(download->if_none_match);
    free(download->if_range);
    free(download->wanted_range);
}

/* --- Conditions --- */

static bool lists_file(const struct download_response *download, const char *list, bool weak_counts)
{
    return tag_is_listed(slice_of_string(list), slice_of_string(download->label.tag), weak_counts);
}

/* Return the requested range, or the whole file if there is none or If-Range does not match. */
static struct range range_of(const struct download_response *download)
{
    const struct range whole = {.kind = RANGE_WHOLE};

    if (download->wanted_range == NULL) {
        return whole;
    }
    if (download->if_range != NULL) {
        struct slice list = slice_of_string(download->if_range);
        struct slice tag;
        bool is_weak;

        if (!tag_next(&list, &tag, &is_weak) || is_weak ||
            !slice_equals_string(tag, download->label.tag)) {
            return whole;
        }
    }
    return range_parse(slice_of_string(download->wanted_range), download->label.bytes);
}

void download_response_choose(struct download_response *download, const struct image_label *label)
{
    struct range range;

    download->label = *label;
    range = range_of(download);
    if (download->if_match != NULL && !lists_file(download, download->if_match, false)) {
        download->status = 412;
    } else if (download->if_none_match != NULL &&
               lists_file(download, download->if_none_match, true)) {
        download->status = 304;
    } else if (range.kind == RANGE_UNSATISFIABLE) {
        download->status = 416;
    } else if (range.kind == RANGE_PART) {
        download->status = 206;
        download->range = (struct image_range){range.first, range.last + 1};
    } else {
        download->status = 200;
        download->range = (struct image_range){0, label->bytes};
    }
}

/* --- Responses --- */

static void add_headers(const struct download_response *download, struct response *response)
{
    const struct image_label *label = &download->label;

    response->is_cacheable = true;
    response->content_type = download->content_type;
    response_header(response, "ETag", "\"%s\"", label->tag);
    response_header(response, "Cache-Control", "no-cache");
    response_header(response, "Accept-Ranges", "bytes");
    if (download->file_name != NULL) {
        response_header(response, "Content-Disposition", "attachment; filename=\"%s\"",
                        download->file_name);
    } else {
        response_header(response, "Content-Disposition",
                        "attachment; filename=\"holdfast-%" PRIu64 ".image\"", label->revision);
    }
    if (download->backup_id != NULL) {
        response_header(response, "Content-Location", "/v1/archives/%s/content",
                        download->backup_id);
    }
    render_revision(response, label->revision);
    if (download->status == 206) {
        response_header(response, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
                        download->range.first, download->range.end - 1, label->bytes);
    }
}

void download_response_send(const struct download_response *download, struct request *request,
                            struct body_source *body)
{
    const struct image_label *label = &download->label;
    struct response response = {.status = download->status, .source = body};

    if (download->status == 412) {
        problem_begin(&response, PROBLEM_PRECONDITION_FAILED,
                      "the %s with the ETag in If-Match no longer exists", download->noun);
        problem_number(&response, "revision", label->revision);
        problem_end(&response);
    } else if (download->status == 416) {
        problem_begin(&response, PROBLEM_RANGE_NOT_SATISFIABLE, "the %s has only %" PRIu64 " bytes",
                      download->noun, label->bytes);
        problem_end(&response);
        response_header(&response, "Content-Range", "bytes */%" PRIu64, label->bytes);
    } else {
        add_headers(download, &response);
    }
    request_respond(request, &response);
}

void download_response_fail(struct request *request, const char *action, const char *noun,
                            enum status status, const struct error *error)
{
    switch (status) {
    case STATUS_DISK_FULL:
        request_fail(request, PROBLEM_STORAGE_FULL, "%s", error->text);
        break;
    case STATUS_BUSY:
        request_fail(request, PROBLEM_OVERLOADED, "%s", error->text);
        break;
    case STATUS_CANCELED:
        request_fail(request, PROBLEM_NOT_READY, "the client has disconnected");
        break;
    case STATUS_CLOSED:
        request_fail(request, PROBLEM_NOT_READY, "%s", error->text);
        break;
    case STATUS_NOT_FOUND:
        request_fail(request, PROBLEM_NOT_FOUND, "%s", error->text);
        break;
    case STATUS_IO: /* Usually a network or remote error: a failing local disk stops the node. */
    case STATUS_TIMEOUT:
    case STATUS_PERMISSION:
        request_fail(request, PROBLEM_NOT_READY, "could not read the %s: %s", noun, error->text);
        break;
    default:
        request_fail(request, PROBLEM_INTERNAL, "could not %s the %s: %s", action, noun,
                     error->text);
    }
}
