/* The export lines for sessions, events, event ids and deleted sessions: see kinds.h. */
#include "base/text/hex.h"
#include "storage/export/kinds.h"

#define FIELD_BASE struct import_record

#define FIELD_SEQ(field, member, ...)                                                              \
    FIELD(field, FORM_NUMBER, member, .most = LIMIT_IMPORT_SEQ, __VA_ARGS__)

/* --- Hashes, written as 16 hexadecimal digits per 64-bit word --- */

static bool write_hash(const uint64_t *numbers, size_t n, struct buffer *text)
{
    char digits[HEX_NUMBER_BYTES];

    buffer_append_byte(text, '"');
    for (size_t i = 0; i < n; i++) {
        hex_number(numbers[i], digits);
        buffer_append_string(text, digits);
    }
    buffer_append_byte(text, '"');
    return true;
}

static bool parse_hash(const struct export_object *object, const char *name, uint64_t *numbers,
                       size_t n)
{
    const size_t digits = HEX_NUMBER_BYTES - 1;
    struct slice text;
    bool is_valid;

    if (export_object_get(object, name).size == 0) {
        return true;
    }
    is_valid = export_object_string(object, name, &text) && text.size == n * digits;
    for (size_t i = 0; is_valid && i < text.size; i++) {
        int digit = hex_digit(text.data[i]);

        is_valid = digit >= 0;
        numbers[i / digits] = numbers[i / digits] << 4 | (is_valid ? (unsigned)digit : 0);
    }
    return is_valid ||
           export_refuse(object, name, "must be a string of %zu hexadecimal digits", n * digits);
}

/* --- session --- */

static const char *const statuses[SESSION_STATUSES + 1] = {"active", "paused", "closed"};
static const char *const write_policies[] = {
    [WRITE_POLICY_ANY] = "any", [WRITE_POLICY_OWNER] = "owner", NULL};

static const struct export_field session_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("id", session.id),
    FIELD_LABEL("agent_id", session.agent_id),
    FIELD_LABEL("user_id", session.user_id),
    FIELD("status", FORM_WORD, session.status, .words = statuses),
    FIELD("metadata", FORM_METADATA, session.metadata),
    FIELD("state", FORM_DOCUMENT, session.state, .most = LIMIT_STATE_BYTES),
    FIELD_DURATION("ttl_ms", session.ttl_ms),
    FIELD("sliding", FORM_BOOL, session.sliding, .otherwise = true),
    FIELD("write_policy", FORM_WORD, session.write_policy, .words = write_policies),
    FIELD_COUNT("revision", session.revision),
    FIELD("updated_revision", FORM_NUMBER, session.updated_revision, .most = INT64_MAX),
    FIELD_SEQ("first_seq", session.first_seq, .least = 1, .flags = FIELD_IS_COMPUTED),
    FIELD_SEQ("last_seq", session.last_seq),
    FIELD_SEQ("next_seq", session.next_seq, .least = 1),
    FIELD_SEQ("numbers_above", session.numbers_above, .flags = FIELD_IS_RARE),
    FIELD_COUNT("event_count", session.event_count),
    FIELD_COUNT("event_bytes", session.event_bytes),
    FIELD_COUNT("epoch", session.epoch),
    FIELD_IGNORED("owner"),
    FIELD("created_at", FORM_TIME, session.created_at_ms),
    FIELD("updated_at", FORM_TIME, session.updated_at_ms),
    FIELD("expires_at", FORM_TIME, session.expires_at_ms),
    FIELD_REPLACES,
    {0},
};

const struct export_kind export_kind_session = {"session", session_fields, NULL, NULL};

/* --- event --- */

static const struct export_field event_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("session_id", event.session_id),
    FIELD_SEQ("seq", event.row.seq, .least = 1),
    FIELD_SEQ("prev_seq", event.row.prev_seq, .flags = FIELD_IS_RARE),
    FIELD_ID("id", event.row.id),
    FIELD("type", FORM_TEXT, event.row.type, .rule = &export_rule_label,
          .flags = FIELD_IS_REQUIRED),
    FIELD("data", FORM_JSON, event.row.data, .most = LIMIT_EVENT_DATA_BYTES),
    FIELD("created_at", FORM_TIME, event.row.created_at_ms),
    {0},
};

_Static_assert(LIMIT_TYPE_BYTES == LIMIT_ID_BYTES, "the type of an event is checked as a label");

static bool finish_event(const struct export_object *object, struct import_record *record)
{
    if (record->event.row.prev_seq != 0 && record->event.row.prev_seq >= record->event.row.seq) {
        return export_refuse(object, "prev_seq", "must be less than seq");
    }
    if (record->event.row.data.size > 0) {
        return true;
    }
    /* "data" may be null, but must be present. */
    record->event.row.data = slice_of_string("null");
    return export_object_has(object, "data") || export_refuse(object, "data", "is required");
}

const struct export_kind export_kind_event = {"event", event_fields, finish_event, NULL};

/* --- event_id --- */

static bool write_event_hash(const void *base, struct buffer *text)
{
    const struct import_event_id *id = &((const struct import_record *)base)->event_id;

    return id->has_hash && write_hash(id->hash, 2, text);
}

static const struct export_field event_id_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("session_id", event_id.session_id),
    FIELD_OWN_ID("id", event_id.id),
    FIELD_SEQ("seq", event_id.seq, .least = 1, .flags = FIELD_IS_REQUIRED),
    FIELD_SEQ("first_seq", event_id.first_seq, .least = 1),
    FIELD_SEQ("last_seq", event_id.last_seq, .least = 1),
    FIELD("session_created", FORM_BOOL, event_id.session_created),
    FIELD_OTHER("hash", write_event_hash),
    {0},
};

static bool finish_event_id(const struct export_object *object, struct import_record *record)
{
    struct import_event_id *id = &record->event_id;

    id->first_seq = id->first_seq == 0 ? id->seq : id->first_seq;
    id->last_seq = id->last_seq == 0 ? id->seq : id->last_seq;
    if (id->first_seq > id->seq) {
        return export_refuse(object, "first_seq", "must not be greater than seq");
    }
    if (id->last_seq < id->seq) {
        return export_refuse(object, "last_seq", "must not be less than seq");
    }
    id->has_hash = export_object_get(object, "hash").size > 0;
    return parse_hash(object, "hash", id->hash, 2);
}

const struct export_kind export_kind_event_id = {"event_id", event_id_fields, finish_event_id,
                                                 NULL};

/* --- deleted_session --- */

static bool write_user_hash(const void *base, struct buffer *text)
{
    const uint64_t *hash = &((const struct import_record *)base)->deleted_session.user_hash;

    return *hash != 0 && write_hash(hash, 1, text);
}

static const struct export_field deleted_session_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("id", deleted_session.id),
    FIELD("deleted_at", FORM_TIME, deleted_session.deleted_at_ms),
    FIELD_LABEL("deleted_by", deleted_session.deleted_by),
    FIELD_OTHER("user_hash", write_user_hash),
    {0},
};

static bool finish_deleted_session(const struct export_object *object, struct import_record *record)
{
    return parse_hash(object, "user_hash", &record->deleted_session.user_hash, 1);
}

const struct export_kind export_kind_deleted_session = {"deleted_session", deleted_session_fields,
                                                        finish_deleted_session, NULL};
