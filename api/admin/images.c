/* 1. Somebody asks image_spools_request() for an image: one that is there, or one that is made,
 * which on_image() hears of.
 * 2. The file, or the part that was asked for, is the body. It is read as the client takes it.
 *
 * A request that names an image by If-Range or If-Match gets a part of that one, as long as it is
 * there: so a download can be continued. */
#include "api/admin/images.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/thread/context.h"
#include "api/http/problem.h"
#include "api/input/ranges.h"
#include "api/render/render.h"
#include "base/core/memory.h"

/* --- The body --- */

struct image_body {
    struct body_source source;
    struct image_spool *spool;
    uint64_t next; /* Of the image, to be read ... */
    uint64_t end;  /* ... up to here. */
};

static enum body_progress on_read(struct body_source *source, size_t size, struct buffer *bytes)
{
    struct image_body *body = CONTAINER_OF(source, struct image_body, source);
    uint64_t left = body->end - body->next;
    size_t before = bytes->size;

    size = left < size ? (size_t)left : size;
    if (image_spool_read(body->spool, body->next, size, bytes, NULL) != STATUS_OK ||
        bytes->size - before != size) {
        return BODY_FAILED;
    }
    body->next += size;
    return body->next < body->end ? BODY_MORE : BODY_END;
}

static void on_close(struct body_source *source)
{
    struct image_body *body = CONTAINER_OF(source, struct image_body, source);

    image_spool_release(body->spool);
    free(body);
}

/* Takes the reference to @spool. */
static struct body_source *make_body(struct image_spool *spool, uint64_t first, uint64_t last)
{
    struct image_body *body = memory_new_zeroed(1, sizeof *body);

    body->source.size = last - first + 1;
    body->source.read = on_read;
    body->source.close = on_close;
    body->spool = spool;
    body->next = first;
    body->end = last + 1;
    return &body->source;
}

/* --- The answer --- */

static struct slice tag_of(const struct image_spool *spool)
{
    return slice_of_string(image_spool_tag(spool));
}

static const char *noun_of(const struct image_spool *spool)
{
    return image_spool_is_export(spool) ? "export" : "snapshot";
}

static const char *content_type_of(const struct image_spool *spool)
{
    if (!image_spool_is_export(spool)) {
        return "application/octet-stream";
    }
    return image_spool_is_compressed_export(spool) ? "application/zstd" : "application/x-ndjson";
}

static void add_headers(struct response *response, const struct image_spool *spool)
{
    const struct image_facts *facts = image_spool_facts(spool);

    response->is_cacheable = true;
    response->content_type = content_type_of(spool);
    response_header(response, "ETag", "\"%s\"", image_spool_tag(spool));
    response_header(response, "Cache-Control", "no-cache");
    response_header(response, "Accept-Ranges", "bytes");
    if (image_spool_is_export(spool)) {
        response_header(response, "Content-Disposition", "attachment; filename=\"%s\"",
                        image_spool_source(spool));
    } else {
        response_header(response, "Content-Disposition",
                        "attachment; filename=\"holdfast-%" PRIu64 ".image\"",
                        facts->state.revision);
    }
    render_revision(response, facts->state.revision);
}

/* The part of the image that is asked for; all of it unless If-Range, if there, names it. */
static struct range range_of(const struct request *request, const struct image_spool *spool)
{
    struct range whole = {.kind = RANGE_WHOLE};
    struct slice value;
    struct slice list;
    struct slice tag;
    bool is_weak;

    if (request->method != METHOD_GET || !request_header(request, "range", &value)) {
        return whole;
    }
    if (request_header(request, "if-range", &list) &&
        (!tag_next(&list, &tag, &is_weak) || is_weak || !slice_equals(tag, tag_of(spool)))) {
        return whole;
    }
    return range_parse(value, image_spool_totals(spool)->file_bytes);
}

/* Takes the reference to @spool. */
static void answer_part(struct request *request, struct image_spool *spool)
{
    uint64_t size = image_spool_totals(spool)->file_bytes;
    struct range range = range_of(request, spool);
    struct response response = {.status = 200};

    if (range.kind == RANGE_UNSATISFIABLE) {
        problem_begin(&response, PROBLEM_RANGE_NOT_SATISFIABLE,
                      "the %s has only %" PRIu64 " bytes", noun_of(spool), size);
        problem_end(&response);
        response_header(&response, "Content-Range", "bytes */%" PRIu64, size);
        image_spool_release(spool);
        request_respond(request, &response);
        return;
    }
    add_headers(&response, spool);
    if (range.kind == RANGE_PART) {
        response.status = 206;
        response_header(&response, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64,
                        range.first, range.last, size);
        response.source = make_body(spool, range.first, range.last);
    } else {
        response.source = make_body(spool, 0, size - 1);
    }
    request_respond(request, &response);
}

/* Takes the reference to @spool. */
static void answer(struct request *request, struct image_spool *spool)
{
    struct response response = {.status = 304};
    struct slice list;

    if (request_header(request, "if-match", &list) && !tag_is_listed(list, tag_of(spool), false)) {
        problem_begin(&response, PROBLEM_PRECONDITION_FAILED,
                      "the %s with the ETag in If-Match no longer exists", noun_of(spool));
        problem_number(&response, "revision", image_spool_facts(spool)->state.revision);
        problem_end(&response);
    } else if (request_header(request, "if-none-match", &list) &&
               tag_is_listed(list, tag_of(spool), true)) {
        add_headers(&response, spool);
    } else {
        answer_part(request, spool);
        return;
    }
    image_spool_release(spool);
    request_respond(request, &response);
}

static void answer_failure(struct request *request, const char *noun, enum status status,
                           const struct error *error)
{
    switch (status) {
    case STATUS_DISK_FULL:
        request_fail(request, PROBLEM_STORAGE_FULL, "%s", error->text);
        break;
    case STATUS_BUSY:
        request_fail(request, PROBLEM_OVERLOADED, "%s", error->text);
        break;
    case STATUS_CANCELED: /* The client is gone. */
    case STATUS_CLOSED:
        request_fail(request, PROBLEM_NOT_READY, "the node is shutting down");
        break;
    case STATUS_NOT_FOUND:
        request_fail(request, PROBLEM_NOT_FOUND, "%s", error->text);
        break;
    case STATUS_IO: /* Of a network or a server, mostly; a disk that fails ends the node. */
    case STATUS_TIMEOUT:
    case STATUS_PERMISSION:
        request_fail(request, PROBLEM_NOT_READY, "could not read the %s: %s", noun, error->text);
        break;
    default:
        request_fail(request, PROBLEM_INTERNAL, "could not write the %s: %s", noun, error->text);
    }
}

/* --- Waiting for an image --- */

static void finish(struct images_waiting *waiting)
{
    struct request *request = waiting->request;

    if (waiting->asked.status == STATUS_OK) {
        answer(request, waiting->asked.spool);
    } else {
        answer_failure(request, waiting->noun, waiting->asked.status, &waiting->asked.error);
    }
}

static void on_image(struct message *message)
{
    struct images_waiting *waiting = CONTAINER_OF(message, struct images_waiting, asked.message);

    waiting->request->thread->outstanding--;
    finish(waiting);
}

static void on_gone(struct request *request)
{
    struct images_waiting *waiting = request->state;

    image_spools_cancel(waiting->spools, &waiting->asked);
}

/* The image that the client has a part of already, or NULL. */
static struct image_spool *find_named(struct request *request, struct image_spools *spools,
                                      const char *source)
{
    struct slice list;
    struct slice tag;
    bool is_weak;

    if (!request_header(request, "if-range", &list) &&
        !request_header(request, "if-match", &list)) {
        return NULL;
    }
    return tag_next(&list, &tag, &is_weak) && !is_weak ? image_spools_find(spools, source, tag)
                                                       : NULL;
}

struct images_waiting *images_wait_for(struct request *request, struct image_spools *spools)
{
    struct images_waiting *waiting = memory_new_zeroed(1, sizeof *waiting);

    waiting->request = request;
    waiting->spools = spools;
    waiting->noun = image_spools_noun(spools);
    waiting->asked.message.deliver = on_image;
    waiting->asked.home = &request->thread->mailbox;
    request->state = waiting; /* Released with the request. */
    return waiting;
}

void images_ask(struct images_waiting *waiting)
{
    struct request *request = waiting->request;

    if (image_spools_request(waiting->spools, &waiting->asked)) {
        finish(waiting);
        return;
    }
    request->thread->outstanding++;
    request->on_gone = on_gone;
}

static bool copy_cluster_id(struct node *node, char cluster_id[IMAGE_CLUSTER_BYTES + 1])
{
    struct node_status *status = memory_new(sizeof *status); /* Large for a stack. */
    bool is_formed;

    node_status(node, status);
    is_formed = status->cluster_id[0] != '\0';
    memcpy(cluster_id, status->cluster_id, IMAGE_CLUSTER_BYTES + 1);
    free(status);
    return is_formed;
}

void images_ask_of_state(struct request *request, struct image_spools *spools, const char *source,
                         const struct view *view)
{
    struct images_waiting *waiting = images_wait_for(request, spools);

    (void)snprintf(waiting->asked.source, sizeof waiting->asked.source, "%s", source); /* Fits. */
    waiting->asked.min_index = view->state->applied_index;
    if (copy_cluster_id(request->thread->node, waiting->asked.cluster_id)) {
        images_ask(waiting);
    } else {
        request_fail(
            request, PROBLEM_NOT_READY,
            "this node does not belong to a cluster yet; /readyz shows what it is waiting for");
    }
}

bool images_answer_named(struct request *request, struct image_spools *spools, const char *source)
{
    struct image_spool *spool = find_named(request, spools, source);

    if (spool != NULL) {
        answer(request, spool);
    }
    return spool != NULL;
}
