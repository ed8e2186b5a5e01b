#include "tests/lib/storage/tree_merge.h"

#include "base/core/check.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"
#include "storage/state/merge.h"

/* The memory for what is rewritten while a document is read. */
struct scratch {
    struct buffer name;
    struct buffer text;
};

/* What a merge looks into: objects, and which values are null. All else is a string that holds its
 * text. NULL: refused. */
static json_t *read_tree(struct jsontext *reader, struct scratch *scratch)
{
    uint8_t first = jsontext_peek(reader);
    struct jsontext_inside inside;
    struct slice name;
    struct slice text;
    json_t *object;

    if (first != '{') {
        text = jsontext_take(reader, &scratch->text);
        if (text.size == 0) {
            return NULL;
        }
        return first == 'n' ? json_null()
                            : json_stringn_nocheck((const char *)text.data, text.size);
    }
    object = json_object();
    inside = jsontext_enter(reader);
    while (jsontext_next(reader, &inside, &name)) {
        json_t *value = read_tree(reader, scratch);
        struct slice key = jsontext_decode(name, &scratch->name);

        /* Without a value, the reader has refused it and ends the loop. */
        if (value != NULL) {
            CHECK(json_object_setn_new_nocheck(object, (const char *)key.data, key.size, value) ==
                  0);
        }
    }
    return object;
}

static enum status read_document(struct slice text, json_t **tree)
{
    struct scratch scratch = {0};
    struct jsontext reader;
    enum status status;

    jsontext_begin(&reader, text);
    *tree = read_tree(&reader, &scratch);
    status = jsontext_finish(&reader, NULL);
    buffer_close(&scratch.name);
    buffer_close(&scratch.text);
    if (status != STATUS_OK) {
        json_decref(*tree);
    }
    return status;
}

static void write_tree(const json_t *tree, struct buffer *text)
{
    json_t *walked = (json_t *)tree; /* Walking does not change it. */
    const char *lead = "{";

    if (!json_is_object(tree)) {
        if (json_is_null(tree)) {
            buffer_append_string(text, "null");
        } else {
            buffer_append(text, json_string_value(tree), json_string_length(tree));
        }
        return;
    }
    for (void *iter = json_object_iter(walked); iter != NULL;
         iter = json_object_iter_next(walked, iter)) {
        buffer_append_string(text, lead);
        lead = ",";
        document_write_string(slice_of(json_object_iter_key(iter), json_object_iter_key_len(iter)),
                              text);
        buffer_append_byte(text, ':');
        write_tree(json_object_iter_value(iter), text);
    }
    buffer_append_string(text, json_object_size(tree) == 0 ? "{}" : "}");
}

static enum status merge(struct slice target, struct slice patch, struct buffer *merged)
{
    json_t *trees[2];
    enum status status;

    if (read_document(target, &trees[0]) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    status = read_document(patch, &trees[1]);
    if (status == STATUS_OK) {
        json_t *result = document_merge(trees[0], trees[1]);

        write_tree(result, merged);
        json_decref(result);
        json_decref(trees[1]);
    }
    json_decref(trees[0]);
    return status;
}

bool tree_merge_agrees(struct slice target, struct slice patch)
{
    struct buffer expected = BUFFER_EMPTY;
    struct buffer found = BUFFER_EMPTY;
    bool agrees;

    /* Both append, and leave what is there. */
    buffer_append_byte(&expected, '{');
    buffer_append_byte(&found, '{');
    agrees = merge(target, patch, &expected) == merge_patch_text(target, patch, &found);
    agrees = agrees && slice_equals(buffer_slice(&expected), buffer_slice(&found));
    buffer_close(&expected);
    buffer_close(&found);
    return agrees;
}
