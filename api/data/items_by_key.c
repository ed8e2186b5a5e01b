/* POST items: reads many items by key, from one consistent view, into one response. */
#include <stdio.h>

#include "api/access/scope.h"
#include "api/data/handlers.h"
#include "api/input/consistency.h"
#include "api/input/fields.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "base/text/grammar.h"
#include "storage/json/document.h"

/* The response under construction. */
struct answer {
    struct view *view;
    uint64_t namespace_id;
    struct response response; /* Its body holds the items found so far. */
    struct buffer missing;
    struct buffer remaining;
};

static struct slice key_at(const json_t *keys, size_t i)
{
    const json_t *key = json_array_get(keys, i);

    return slice_of(json_string_value(key), json_string_length(key));
}

static enum status read_keys(struct input *input, const json_t **keys)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};
    static const char *const fields[] = {"keys", NULL};
    static const struct outline outline[] = {OUTLINE_ARRAY("keys", LIMIT_PAGE_ROWS, NULL), {0}};
    const json_t *object;
    enum status status = input_allow(input, names);
    char pointer[32];

    if (status == STATUS_OK) {
        status = input_object(input, false, outline, &object);
    }
    if (status == STATUS_OK) {
        status = fields_allow(input, object, "", fields);
    }
    if (status != STATUS_OK) {
        return status;
    }
    *keys = json_object_get(object, "keys");
    if (json_array_size(*keys) < 1 || json_array_size(*keys) > LIMIT_PAGE_ROWS) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/keys",
                                 "keys must be an array of 1 to %u keys", LIMIT_PAGE_ROWS);
    }
    for (size_t i = 0; i < json_array_size(*keys); i++) {
        if (!grammar_is_item_key(key_at(*keys, i))) {
            (void)snprintf(pointer, sizeof(pointer), "/keys/%zu", i);
            return input_refuse_body(input, PROBLEM_INVALID_FIELD, pointer,
                                     "a key must be a string of 1 to %u bytes without NUL "
                                     "characters",
                                     LIMIT_ITEM_KEY_BYTES);
        }
        status = scope_items(input, key_at(*keys, i));
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

static void append_key(struct buffer *keys, struct slice key)
{
    buffer_append_string(keys, keys->size == 0 ? "" : ",");
    document_write_string(key, keys);
}

/* Add the item @key to the response. Its key goes into "missing" if the item does not exist, or
 * into "remaining" once the response is full. */
static enum status add(struct answer *answer, struct slice key)
{
    struct buffer *items = &answer->response.body;
    size_t size = items->size;
    struct item_row row;
    enum status status;

    if (answer->remaining.size > 0) {
        append_key(&answer->remaining, key);
        return STATUS_OK;
    }
    status = view_item(answer->view, answer->namespace_id, key, &row);
    if (status == STATUS_NOT_FOUND) {
        append_key(&answer->missing, key);
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return status;
    }
    buffer_append_string(items, size == 0 ? "{\"items\":[" : ",");
    render_item(items, &row, true);
    if (size > 0 && items->size > LIMIT_READ_BYTES) {
        items->size = size;
        append_key(&answer->remaining, key);
    }
    return STATUS_OK;
}

static void answer_keys(struct request *request, struct view *view, const json_t *keys)
{
    struct answer answer = {.view = view, .response = {.status = 200}};
    struct buffer *text = &answer.response.body;
    struct namespace_row ns;
    enum status status = STATUS_OK;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    answer.namespace_id = ns.id;
    for (size_t i = 0; i < json_array_size(keys) && status == STATUS_OK; i++) {
        status = add(&answer, key_at(keys, i));
    }
    if (status == STATUS_OK) {
        buffer_append_string(text, text->size == 0 ? "{\"items\":[" : "");
        buffer_append_string(text, "],\"missing\":[");
        buffer_append_slice(text, buffer_slice(&answer.missing));
        buffer_append_string(text, "],\"remaining\":[");
        buffer_append_slice(text, buffer_slice(&answer.remaining));
        buffer_append_string(text, "]}");
        render_revision(&answer.response, view->state->revision);
        request_respond(request, &answer.response);
    } else {
        response_close(&answer.response);
        page_fail(request, view, status);
    }
    buffer_close(&answer.missing);
    buffer_close(&answer.remaining);
}

/* Called with @view NULL when the request arrives, and again once the state may be read. */
static void run(struct request *request, struct view *view)
{
    const json_t *keys;
    struct input input;

    input_init(&input, request);
    if (read_keys(&input, &keys) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        consistency_read(request, run);
    } else {
        answer_keys(request, view, keys);
    }
    input_close(&input);
}

void items_read(struct request *request)
{
    run(request, NULL);
}
