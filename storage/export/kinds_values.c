/* The export lines for items, erasures and answers (stored idempotent responses): see kinds.h. */
#include "base/text/grammar.h"
#include "storage/export/kinds.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"
#include "storage/nouns/idempotency.h"
#include "storage/state/item_record.h"

#define FIELD_BASE struct import_record

/* --- item --- */

static bool is_content_type(struct slice text)
{
    return slice_equals_string(text, CONTENT_JSON_TYPE) ||
           slice_equals_string(text, CONTENT_BYTES_TYPE);
}

static const struct export_text_rule key_rule = {
    grammar_is_item_key, "a string of 1 to 384 bytes of UTF-8 without NUL characters"};

static bool write_content_type(const void *base, struct buffer *text)
{
    bool is_json = ((const struct import_record *)base)->item.content == CONTENT_JSON;

    buffer_append_string(text,
                         is_json ? "\"" CONTENT_JSON_TYPE "\"" : "\"" CONTENT_BYTES_TYPE "\"");
    return true;
}

/* True if the value is JSON, and escaping it as a string takes no more space than base64. */
static bool is_text(const struct item_row *item)
{
    size_t size = item->value.size;

    if (item->content != CONTENT_JSON) {
        return false;
    }
    for (size_t i = 0; i < item->value.size; i++) {
        uint8_t c = item->value.data[i];
        bool has_letter = c == '"' || c == '\\' || c == '\n' || c == '\r' || c == '\t';

        size += has_letter ? 1 : 0;
        size += c < 0x20 && !has_letter ? sizeof "u0000" - 1 : 0;
    }
    return size <= (item->value.size + 2) / 3 * 4;
}

/* Append either "value_text" or "value_base64". This is not done through the field table,
 * because each of the two fields would have to scan the value to decide whether it applies. */
static void write_value(const struct import_record *record, struct buffer *text)
{
    if (is_text(&record->item)) {
        buffer_append_string(text, ",\"value_text\":");
        document_write_string(record->item.value, text);
    } else {
        buffer_append_string(text, ",\"value_base64\":");
        export_write_base64(record->item.value, text);
    }
}

static const struct export_field item_fields[] = {
    FIELD_KIND,
    FIELD("key", FORM_TEXT, item.key, .rule = &key_rule, .flags = FIELD_IS_REQUIRED),
    FIELD_COUNT("revision", item.revision),
    FIELD_OTHER("content_type", write_content_type),
    FIELD_COUNT("size_bytes", item.size_bytes),
    FIELD_LABEL("user_id", item.user_id),
    FIELD_DURATION("ttl_ms", item.ttl_ms),
    FIELD("created_at", FORM_TIME, item.created_at_ms),
    FIELD("updated_at", FORM_TIME, item.updated_at_ms),
    FIELD("expires_at", FORM_TIME, item.expires_at_ms),
    FIELD_REPLACES,
    FIELD_OTHER("value_text", NULL),
    FIELD_OTHER("value_base64", NULL),
    FIELD_OTHER("value", NULL),
    {0},
};

/* Parse whichever of "value", "value_text" and "value_base64" is present; set *@name to its
 * name. */
static bool parse_value(const struct export_object *object, struct slice *value, const char **name)
{
    bool has_text = export_object_get(object, "value_text").size > 0;
    bool has_base64 = export_object_get(object, "value_base64").size > 0;
    struct slice json = export_object_get(object, "value");

    *name = has_text ? "value_text" : "value_base64";
    if ((has_text && has_base64) || ((has_text || has_base64) && json.size > 0)) {
        return export_refuse(object, *name,
                             "specify only one of value, value_text and value_base64");
    }
    if (has_base64) {
        return export_object_base64(object, *name, value);
    }
    if (has_text) {
        return export_object_string(object, *name, value);
    }
    *name = "value";
    *value = json.size > 0 ? json : slice_of_string("null");
    return export_object_has(object, *name) ||
           export_refuse(object, *name, "one of value, value_text and value_base64 is required");
}

static bool finish_item(const struct export_object *object, struct import_record *record)
{
    struct item_row *item = &record->item;
    struct error error;
    const char *name;

    if (!parse_value(object, &item->value, &name) ||
        !export_object_string(object, "content_type", &item->content_type)) {
        return false;
    }
    if (export_object_get(object, "content_type").size == 0) {
        item->content_type = slice_of_string(strcmp(name, "value_base64") == 0 ? CONTENT_BYTES_TYPE
                                                                               : CONTENT_JSON_TYPE);
    }
    if (!is_content_type(item->content_type)) {
        return export_refuse(object, "content_type",
                             "must be \"" CONTENT_JSON_TYPE "\" or \"" CONTENT_BYTES_TYPE "\"");
    }
    if (item->value.size > LIMIT_ITEM_BYTES) {
        return export_refuse(object, name, "is larger than %u bytes", LIMIT_ITEM_BYTES);
    }
    item->content =
        slice_equals_string(item->content_type, CONTENT_JSON_TYPE) ? CONTENT_JSON : CONTENT_BYTES;
    if (item->content == CONTENT_JSON && strcmp(name, "value") != 0 &&
        jsontext_check(&item->value, &error) != STATUS_OK && !item_record_was_json(item->value)) {
        return export_refuse(object, name, "%s", error.text);
    }
    item->size_bytes = item->value.size;
    return true;
}

const struct export_kind export_kind_item = {"item", item_fields, finish_item, write_value};

/* --- erasure --- */

/* A count of deleted objects. The upper limit prevents overflow when an imported, unfinished
 * erasure continues to increment the count. */
#define FIELD_DELETED(field, member) FIELD(field, FORM_NUMBER, member, .most = LIMIT_IMPORT_SEQ)

static const struct export_field deleted_fields[] = {
    FIELD_DELETED("sessions", erasure.sessions),
    FIELD_DELETED("items", erasure.items),
    FIELD_DELETED("tasks", erasure.tasks),
    FIELD_DELETED("schedules", erasure.schedules),
    {0},
};

static bool write_erasure_id(const void *base, struct buffer *text)
{
    buffer_append_byte(text, '"');
    buffer_append_number(text, ((const struct import_record *)base)->erasure.id);
    buffer_append_byte(text, '"');
    return true;
}

static const struct export_field erasure_fields[] = {
    FIELD_KIND,
    FIELD_OTHER("id", write_erasure_id),
    FIELD_LABEL("user_id", erasure.user_id),
    FIELD("requested_at", FORM_TIME, erasure.requested_at_ms),
    FIELD("purged_at", FORM_TIME, erasure.purged_at_ms),
    FIELD_IGNORED("traces_until"),
    FIELD_IGNORED("archives_until"),
    FIELD_OBJECT("deleted", deleted_fields),
    {0},
};

static bool finish_erasure(const struct export_object *object, struct import_record *record)
{
    struct erasure_row *erasure = &record->erasure;
    struct slice text;
    int64_t id;

    if (!export_object_string(object, "id", &text) || !jsontext_integer(text, &id) || id < 1) {
        return export_refuse(object, "id", "must be a string that contains a positive integer");
    }
    erasure->id = (uint64_t)id;
    if (erasure->purged_at_ms == 0 && erasure->user_id.size == 0) {
        return export_refuse(object, "user_id", "is required if purged_at is null");
    }
    if (erasure->purged_at_ms != 0 && erasure->user_id.size > 0) {
        return export_refuse(object, "user_id", "must be null if purged_at is set");
    }
    return true;
}

const struct export_kind export_kind_erasure = {"erasure", erasure_fields, finish_erasure, NULL};

/* --- answer --- */

static bool write_key(const void *base, struct buffer *text)
{
    struct slice key = ((const struct import_record *)base)->answer.key;

    if (!grammar_is_idempotency_key(key)) {
        return false;
    }
    document_write_string(key, text);
    return true;
}

static bool write_key_base64(const void *base, struct buffer *text)
{
    struct slice key = ((const struct import_record *)base)->answer.key;

    if (grammar_is_idempotency_key(key)) {
        return false;
    }
    export_write_base64(key, text);
    return true;
}

/* Write the response stored for an idempotency key as base64. Write null if it is empty, or if
 * it exceeds LIMIT_COMMAND_BYTES and could make the line too long. An import reports it as
 * skipped. */
static bool write_stored(const void *base, struct buffer *text)
{
    struct slice stored = ((const struct import_record *)base)->answer.stored;

    if (stored.size == 0 || stored.size > LIMIT_COMMAND_BYTES) {
        buffer_append_string(text, "null");
    } else {
        export_write_base64(stored, text);
    }
    return true;
}

static const struct export_field answer_fields[] = {
    FIELD_KIND,
    FIELD_OTHER("key", write_key),
    FIELD_OTHER("key_base64", write_key_base64),
    FIELD("expires_at", FORM_TIME, answer.expires_at_ms, .flags = FIELD_IS_REQUIRED),
    FIELD_OTHER("stored_base64", write_stored),
    {0},
};

static bool parse_key(const struct export_object *object, struct slice *key)
{
    if (export_object_get(object, "key_base64").size == 0) {
        return (export_object_string(object, "key", key) && grammar_is_idempotency_key(*key)) ||
               export_refuse(object, "key",
                             "must be a string of 1 to %u printable ASCII characters",
                             LIMIT_IDEMPOTENCY_KEY_BYTES);
    }
    if (export_object_get(object, "key").size > 0) {
        return export_refuse(object, "key", "specify only one of key and key_base64");
    }
    return export_object_base64(object, "key_base64", key) &&
           ((key->size > 0 && key->size <= LIMIT_IDEMPOTENCY_KEY_BYTES) ||
            export_refuse(object, "key_base64", "must hold 1 to %u bytes",
                          LIMIT_IDEMPOTENCY_KEY_BYTES));
}

static bool finish_answer(const struct export_object *object, struct import_record *record)
{
    struct import_answer *answer = &record->answer;
    struct idempotency_record stored;

    if (!parse_key(object, &answer->key) ||
        !export_object_base64(object, "stored_base64", &answer->stored)) {
        return false;
    }
    if (!export_object_has(object, "stored_base64")) {
        return export_refuse(object, "stored_base64", "is required");
    }
    if (answer->stored.size > LIMIT_COMMAND_BYTES) {
        return export_refuse(object, "stored_base64", "is larger than %u bytes",
                             LIMIT_COMMAND_BYTES);
    }
    return answer->stored.size == 0 ||
           (idempotency_decode(answer->stored, &stored) == STATUS_OK &&
            idempotency_is_readable(&stored)) ||
           export_refuse(object, "stored_base64",
                         "is not a stored response that this version can read");
}

const struct export_kind export_kind_answer = {"answer", answer_fields, finish_answer, NULL};
