#include "storage/state/merge.h"

#include "base/core/limits.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"
#include "storage/json/outline.h"
#include "storage/json/patch.h"
#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"

/* --- Streaming merge, without a tree of the target --- */

/* The result is written during a single pass over the target. Existing members keep their order,
 * and new ones follow in the order of the patch. */
struct merger {
    struct jsontext target;
    struct patch patch;
    struct buffer scratch;
    struct buffer *merged;
};

/* Write a member's name, after a comma if needed. @start is the offset after the object's "{". */
static void write_name(struct buffer *merged, size_t start, struct slice name)
{
    if (merged->size > start) {
        buffer_append_byte(merged, ',');
    }
    document_write_string(name, merged);
    buffer_append_byte(merged, ':');
}

static void write_new(struct patch_member *change, struct buffer *merged);

/* Append the members of @change that the target did not have, and close the object. */
static void end_object(struct patch_member *change, size_t start, struct buffer *merged)
{
    for (struct patch_member *member = change + 1; member < patch_after(change);
         member = patch_after(member)) {
        if (!member->is_merged && !patch_is_null(member)) {
            write_name(merged, start, member->name);
            write_new(member, merged);
        }
    }
    buffer_append_byte(merged, '}');
}

/* Write the value of @change when the target has nothing to merge it with. */
static void write_new(struct patch_member *change, struct buffer *merged)
{
    if (patch_is_object(change)) {
        buffer_append_byte(merged, '{');
        end_object(change, merged->size, merged);
    } else {
        buffer_append_slice(merged, change->value);
    }
}

/* Apply @change to the next value of the target, and write the result. Recursive; jsontext_enter()
 * limits the depth. */
static void merge_value(struct merger *merger, struct patch_member *change)
{
    struct jsontext *target = &merger->target;
    struct jsontext_inside inside;
    struct slice name;
    size_t start;

    if (!patch_is_object(change) || jsontext_peek(target) != '{') {
        (void)jsontext_skip(target); /* The patch replaces this value. */
        write_new(change, merger->merged);
        return;
    }
    buffer_append_byte(merger->merged, '{');
    start = merger->merged->size;
    inside = jsontext_enter(target);
    while (jsontext_next(target, &inside, &name)) {
        struct slice key = jsontext_decode(name, &merger->scratch);
        struct patch_member *member = patch_find(&merger->patch, change, key);

        if (member == NULL) {
            write_name(merger->merged, start, key);
            buffer_append_slice(merger->merged, jsontext_take(target, &merger->scratch));
        } else if (member->is_merged || patch_is_null(member)) {
            /* Omit the member. Either the patch removes it, or the target has this name twice,
             * in which case jsontext_finish() will reject the target. */
            (void)jsontext_skip(target);
        } else {
            member->is_merged = true;
            write_name(merger->merged, start, key);
            merge_value(merger, member);
        }
    }
    end_object(change, start, merger->merged);
}

enum status merge_patch_text(struct slice target, struct slice patch, struct buffer *merged)
{
    struct merger merger = {.merged = merged};
    size_t size_before = merged->size;

    if (patch_open(&merger.patch, patch) != STATUS_OK) {
        return jsontext_check(&target, NULL) == STATUS_OK ? STATUS_INVALID : STATUS_CORRUPT;
    }
    jsontext_begin(&merger.target, target);
    merge_value(&merger, merger.patch.root);
    patch_close(&merger.patch);
    buffer_close(&merger.scratch);
    if (jsontext_finish(&merger.target, NULL) != STATUS_OK) {
        merged->size = size_before;
        return STATUS_CORRUPT; /* Only valid JSON is stored, so this is damage. */
    }
    return STATUS_OK;
}

/* --- Tree-based merge, as done at feature level 1 --- */

static enum status merge_trees(struct slice target, struct slice patch, struct buffer *merged)
{
    json_t *target_tree;
    json_t *patch_tree;
    enum status status = document_parse(target, &target_tree, NULL);

    if (status != STATUS_OK) {
        return STATUS_CORRUPT; /* Only valid JSON is stored, so this is damage. */
    }
    status = document_parse(patch, &patch_tree, NULL);
    if (status == STATUS_OK) {
        json_t *merged_tree = document_merge(target_tree, patch_tree);

        document_write(merged_tree, merged);
        json_decref(merged_tree);
        json_decref(patch_tree);
    }
    json_decref(target_tree);
    return status;
}

enum status merge_patch(struct txn *txn, struct slice target, struct slice patch,
                        struct buffer *merged)
{
    unsigned level;
    enum status status = feature_level_read(txn, &level);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    status = STATUS_CORRUPT;
    if (level >= FEATURE_LEVEL_JSON_TEXT) {
        status = merge_patch_text(target, patch, merged);
    }
    /* Use jansson if the feature level is less than FEATURE_LEVEL_JSON_TEXT, or if
     * merge_patch_text() rejected the target: older items may contain NUL bytes, which jansson
     * skips. */
    return status == STATUS_CORRUPT ? merge_trees(target, patch, merged) : status;
}

/* --- Metadata --- */

_Static_assert(OUTLINE_FIELDS >= LIMIT_METADATA_PAIRS, "too many pairs must be seen as too many");

enum status merge_check_metadata(struct slice text, struct buffer *pointer, struct error *error)
{
    json_t *value;
    enum status status = outline_parse(text, NULL, &value, error);

    if (status == STATUS_OK) {
        status = document_check_metadata(value, pointer, error);
        json_decref(value);
    }
    return status;
}

enum status merge_check_metadata_patch(struct slice patch, struct buffer *pointer,
                                       struct error *error)
{
    struct buffer added = BUFFER_EMPTY;
    enum status status = merge_patch_text(slice_of_string("{}"), patch, &added);

    status = status == STATUS_OK ? merge_check_metadata(buffer_slice(&added), pointer, error)
                                 : error_set(error, status, "metadata must be JSON");
    buffer_close(&added);
    return status;
}

enum status merge_metadata(struct txn *txn, struct slice target, struct slice patch,
                           struct buffer *merged, struct buffer *pointer)
{
    enum status status = merge_patch(txn, target, patch, merged);

    return status == STATUS_OK ? merge_check_metadata(buffer_slice(merged), pointer, NULL) : status;
}
