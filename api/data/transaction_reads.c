#include "api/data/transaction_reads.h"

#include "api/render/page.h"
#include "api/render/render.h"
#include "base/core/limits.h"

/* The respond callback of one read: saves its response, to be added to the combined results. */
static void capture(struct request *request, struct response *response)
{
    *(struct response *)request->owner = *response; /* Takes ownership of the buffers. */
}

/* True if this read fails the whole transaction. 404 and 410 are ordinary results. */
static bool is_refusal(const struct response *response)
{
    return response->status != 200 && response->status != 404 && response->status != 410;
}

/* Respond with the problem document of the failed read, adding its @index as the member "op". */
static void refuse(struct request *request, struct response *problem, uint32_t index)
{
    struct buffer *text = &problem->body;

    while (text->size > 0 && text->data[text->size - 1] != '}') {
        text->size--;
    }
    text->size -= text->size > 0 ? 1 : 0;
    buffer_append_format(text, ",\"op\":%u}", index);
    request_respond(request, problem);
}

static void refuse_size(struct request *request, uint32_t index)
{
    struct response response = {0};

    problem_begin(&response, PROBLEM_TOO_LARGE,
                  "the results are larger than %u MiB, or the lists scan more than %u MiB: read "
                  "the rest in another transaction",
                  LIMIT_READ_BYTES >> 20, LIMIT_PAGE_SCAN_BYTES >> 20);
    problem_number(&response, "op", index);
    problem_end(&response);
    request_respond(request, &response);
}

static void append(struct buffer *text, struct response *response, bool is_first)
{
    bool is_json =
        response->content_type == NULL || strcmp(response->content_type, "application/json") == 0;

    render_result_head(text, is_first, response->status, response->etag);
    if (response->status == 200) {
        render_result_value(text, is_json, buffer_slice(&response->body));
    }
    buffer_append_byte(text, '}');
}

void transaction_reads_answer(struct request *request, struct view *view,
                              const struct transaction_read *reads, uint32_t n)
{
    const uint64_t scanned_before = view->scanned_bytes;
    struct response whole = {.status = 200};
    struct namespace_row ns;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    render_member_number(&whole.body, "{\"revision\":", view->state->revision);
    buffer_append_string(&whole.body, ",\"results\":[");
    for (uint32_t i = 0; i < n; i++) {
        struct response one = {0};

        reads[i].request->respond = capture;
        reads[i].request->owner = &one;
        reads[i].serve(reads[i].request, view);
        if (is_refusal(&one)) {
            response_close(&whole);
            refuse(request, &one, i);
            return;
        }
        append(&whole.body, &one, i == 0);
        response_close(&one);
        if (whole.body.size > LIMIT_READ_BYTES ||
            view->scanned_bytes - scanned_before > LIMIT_PAGE_SCAN_BYTES) {
            response_close(&whole);
            refuse_size(request, i);
            return;
        }
    }
    buffer_append_string(&whole.body, "]}");
    render_revision(&whole, view->state->revision);
    request_respond(request, &whole);
}
