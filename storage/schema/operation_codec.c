/* The encodings that several operations share ("bytes" is a u32 size followed by the data):
 *
 *   preconditions  u8 kind of If-Match [| 128], [u8 tags, u64 each], u8 kind of If-None-Match,
 *                  [u8 tags, u64 each], [u64 epoch, if flag 128],
 *                  [bytes task, u64 epoch, if flag 64], [bytes session, bytes user, if flag 32]
 *   ttl            u8 kind, [u64 ms]
 *   text field     u8 kind, [bytes]
 *   event          bytes id, bytes type, u32 size of the data [| 1 << 31 if compressed],
 *                  the data, [u32 plain size, u64 and u64 plain hash]
 *
 * Fields in brackets are present only if an earlier flag or kind calls for them. */
#include "storage/schema/operation_codec.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "base/text/utf8.h"
#include "storage/schema/rights.h"

/* Flags ORed into the byte that holds the kind of If-Match. */
#define EPOCH_FOLLOWS   128u
#define TASK_FOLLOWS    64u
#define SESSION_FOLLOWS 32u

/* Flags ORed into the byte that holds the field_kind of a namespace's metadata. */
#define QUOTAS_FOLLOW 128u
#define MODE_FOLLOWS  64u

/* Flags ORed into the byte that holds the field_kind of an issuer's origins. */
#define CLAIM_FOLLOWS 128u
#define URL_FOLLOWS   64u

/* Flag ORed into the size of an event's data. */
#define IS_COMPRESSED (1u << 31)

/* Flags of an append and of a deletion of events. */
#define FLAG_EXPECTED 1u
#define FLAG_TRUNCATE 2u
#define FLAG_PATCH    4u
#define FLAG_CREATE   8u
#define FLAG_REWIND   2u

#define MEMBER_FLAG_DRAINED   1u
#define MEMBER_FLAG_FORCED    2u
#define MEMBER_FLAG_RESTARTED 4u
#define MEMBER_FLAGS          8u /* Exclusive upper bound of the combined flags. */

/* --- Helpers for decoding and validating fields --- */

void decoder_refuse(struct decoder *decoder, enum status status, const char *refusal)
{
    if (decoder->refusal == NULL && !decoder->reader.failed) {
        decoder->refusal = refusal;
        decoder->status = status;
        decoder->reader.failed = true;
    }
}

void decoder_require(struct decoder *decoder, bool fact, const char *refusal)
{
    if (!fact) {
        decoder_refuse(decoder, STATUS_CORRUPT, refusal);
    }
}

unsigned decoder_get_known(struct decoder *decoder, unsigned limit, const char *refusal)
{
    unsigned value = wire_get_u8(&decoder->reader);

    if (value >= limit) {
        decoder_refuse(decoder, STATUS_UNSUPPORTED, refusal);
        return 0;
    }
    return decoder->reader.failed ? 0 : value;
}

/* Read a byte string, and reject it if it is longer than @limit. */
static struct slice get_limited(struct decoder *decoder, size_t limit, const char *refusal)
{
    struct slice bytes = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, bytes.size <= limit, refusal);
    return bytes;
}

static struct slice get_text_limited(struct decoder *decoder, size_t limit, const char *refusal)
{
    struct slice bytes = get_limited(decoder, limit, refusal);

    decoder_require(decoder, utf8_is_valid(bytes), refusal);
    return bytes;
}

static bool get_bool(struct decoder *decoder, const char *refusal)
{
    return decoder_get_known(decoder, 2, refusal) == 1;
}

/* --- Fields that several operations share ----------------------------------------------------- */

static void put_tags(struct buffer *buffer, const struct condition *condition)
{
    if (condition->kind != CONDITION_TAGS) {
        return;
    }
    CHECK(condition->n_tags > 0 && condition->n_tags <= LIMIT_TAGS);
    wire_put_u8(buffer, (uint8_t)condition->n_tags);
    for (uint32_t i = 0; i < condition->n_tags; i++) {
        wire_put_u64(buffer, condition->tags[i]);
    }
}

static void get_tags(struct decoder *decoder, struct condition *condition)
{
    if (condition->kind != CONDITION_TAGS) {
        return;
    }
    condition->n_tags = wire_get_u8(&decoder->reader);
    decoder_require(decoder, condition->n_tags > 0, "a condition without entity tags");
    decoder_require(decoder, condition->n_tags <= LIMIT_TAGS, "too many entity tags");
    for (uint32_t i = 0; i < condition->n_tags && !decoder->reader.failed; i++) {
        condition->tags[i] = wire_get_u64(&decoder->reader);
    }
}

void preconditions_encode(struct buffer *buffer, const struct preconditions *preconditions)
{
    bool has_task = preconditions->task_id.size > 0;
    bool has_session = preconditions->session_id.size > 0;
    unsigned flags = (preconditions->has_epoch ? EPOCH_FOLLOWS : 0) |
                     (has_task ? TASK_FOLLOWS : 0) | (has_session ? SESSION_FOLLOWS : 0);

    wire_put_u8(buffer, (uint8_t)(preconditions->if_match.kind | flags));
    put_tags(buffer, &preconditions->if_match);
    wire_put_u8(buffer, (uint8_t)preconditions->if_none_match.kind);
    put_tags(buffer, &preconditions->if_none_match);
    if (preconditions->has_epoch) {
        wire_put_u64(buffer, preconditions->epoch);
    }
    if (has_task) {
        wire_put_bytes(buffer, preconditions->task_id);
        wire_put_u64(buffer, preconditions->task_epoch);
    }
    if (has_session) {
        wire_put_bytes(buffer, preconditions->session_id);
        wire_put_bytes(buffer, preconditions->session_user);
    }
}

static enum condition_kind known_condition(struct decoder *decoder, unsigned kind)
{
    if (kind > CONDITION_TAGS) {
        decoder_refuse(decoder, STATUS_UNSUPPORTED, "unknown kind of condition");
        return CONDITION_NONE;
    }
    return (enum condition_kind)kind;
}

void preconditions_decode(struct decoder *decoder, struct preconditions *preconditions)
{
    unsigned kind = wire_get_u8(&decoder->reader);

    preconditions->has_epoch = (kind & EPOCH_FOLLOWS) != 0;
    preconditions->if_match.kind =
        known_condition(decoder, kind & ~(EPOCH_FOLLOWS | TASK_FOLLOWS | SESSION_FOLLOWS));
    get_tags(decoder, &preconditions->if_match);
    preconditions->if_none_match.kind = known_condition(decoder, wire_get_u8(&decoder->reader));
    get_tags(decoder, &preconditions->if_none_match);
    if (preconditions->has_epoch) {
        preconditions->epoch = wire_get_u64(&decoder->reader);
    }
    if ((kind & TASK_FOLLOWS) != 0) {
        preconditions->task_id = wire_get_bytes(&decoder->reader);
        preconditions->task_epoch = wire_get_u64(&decoder->reader);
        decoder_require(decoder, grammar_is_id(preconditions->task_id), "invalid task id");
    }
    if ((kind & SESSION_FOLLOWS) != 0) {
        preconditions->session_id = wire_get_bytes(&decoder->reader);
        preconditions->session_user = wire_get_bytes(&decoder->reader);
        decoder_require(decoder,
                        grammar_is_id(preconditions->session_id) &&
                            grammar_is_label(preconditions->session_user),
                        "invalid session of a user");
    }
}

static void put_ttl(struct buffer *buffer, const struct ttl *ttl)
{
    wire_put_u8(buffer, (uint8_t)ttl->kind);
    if (ttl->kind == TTL_SET) {
        wire_put_u64(buffer, ttl->ms);
    }
}

static void get_ttl(struct decoder *decoder, struct ttl *ttl)
{
    ttl->kind = (enum ttl_kind)decoder_get_known(decoder, TTL_SET + 1, "unknown time-to-live");
    if (ttl->kind == TTL_SET) {
        ttl->ms = wire_get_u64(&decoder->reader);
        decoder_require(decoder, ttl->ms >= 1 && ttl->ms <= LIMIT_TTL_MS,
                        "time-to-live out of range");
    }
}

static enum field_kind known_field_kind(struct decoder *decoder, unsigned kind)
{
    if (kind > FIELD_SET) {
        decoder_refuse(decoder, STATUS_UNSUPPORTED, "unknown kind of field");
        return FIELD_ABSENT;
    }
    return (enum field_kind)kind;
}

static enum field_kind get_field_kind(struct decoder *decoder)
{
    return known_field_kind(decoder, wire_get_u8(&decoder->reader));
}

static void put_text(struct buffer *buffer, const struct text_field *field)
{
    wire_put_u8(buffer, (uint8_t)field->kind);
    if (field->kind == FIELD_SET) {
        wire_put_bytes(buffer, field->value);
    }
}

static void get_text(struct decoder *decoder, struct text_field *field)
{
    field->kind = get_field_kind(decoder);
    if (field->kind == FIELD_SET) {
        field->value = wire_get_bytes(&decoder->reader);
    }
}

static void get_label(struct decoder *decoder, struct text_field *field)
{
    get_text(decoder, field);
    decoder_require(decoder, field->kind != FIELD_SET || grammar_is_label(field->value),
                    "invalid agent_id or user_id");
}

/* Read the value of a JSON field. The caller has already read field->kind. */
static void get_document_value(struct decoder *decoder, struct text_field *field)
{
    if (field->kind == FIELD_SET) {
        field->value = wire_get_bytes(&decoder->reader);
        decoder_require(decoder, field->value.size > 0, "an empty document");
    }
}

static void get_document(struct decoder *decoder, struct text_field *field)
{
    field->kind = get_field_kind(decoder);
    get_document_value(decoder, field);
}

static struct slice get_session_id(struct decoder *decoder)
{
    struct slice id = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, grammar_is_id(id), "invalid session id");
    return id;
}

/* --- Items ------------------------------------------------------------------------------------ */

static void put_item(struct buffer *buffer, const struct operation *operation)
{
    const struct item_operation *item = &operation->item;

    wire_put_bytes(buffer, item->key);
    wire_put_u8(buffer, (uint8_t)item->content);
    wire_put_bytes(buffer, item->content_type);
    put_ttl(buffer, &item->ttl);
    put_text(buffer, &item->user_id);
    wire_put_bytes(buffer, item->value);
}

static void get_item_limited(struct decoder *decoder, size_t value_limit,
                             struct item_operation *item)
{
    item->key = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_item_key(item->key), "invalid item key");
    item->content =
        (enum content_kind)decoder_get_known(decoder, CONTENT_BYTES + 1, "unknown kind of content");
    item->content_type = get_limited(decoder, LIMIT_CONTENT_TYPE_BYTES, "content type too long");
    get_ttl(decoder, &item->ttl);
    get_label(decoder, &item->user_id);
    item->value = get_limited(decoder, value_limit, "item too large");
}

static void get_item(struct decoder *decoder, struct operation *operation)
{
    get_item_limited(decoder, LIMIT_ITEM_BYTES, &operation->item);
}

/* Allow a patch of up to LIMIT_COMMAND_BYTES: the item size limit applies to the patched item. */
static void get_item_patch(struct decoder *decoder, struct operation *operation)
{
    get_item_limited(decoder, LIMIT_COMMAND_BYTES, &operation->item);
}

const struct operation_body operation_body_item = {put_item, get_item, NULL};
const struct operation_body operation_body_item_patch = {put_item, get_item_patch, NULL};

/* --- Sessions --------------------------------------------------------------------------------- */

static void put_choice(struct buffer *buffer, enum field_kind kind, unsigned value)
{
    wire_put_u8(buffer, (uint8_t)kind);
    if (kind == FIELD_SET) {
        wire_put_u8(buffer, (uint8_t)value);
    }
}

static void put_session_fields(struct buffer *buffer, const struct session_fields *fields)
{
    put_text(buffer, &fields->agent_id);
    put_text(buffer, &fields->user_id);
    put_choice(buffer, fields->status_kind, fields->status);
    put_text(buffer, &fields->metadata);
    put_text(buffer, &fields->state);
    put_ttl(buffer, &fields->ttl);
    put_choice(buffer, fields->sliding_kind, fields->sliding);
    put_choice(buffer, fields->write_policy_kind, fields->write_policy);
}

/* A complete state is checked against LIMIT_STATE_BYTES here. For a patch, execution checks the
 * merged result instead. */
static void get_session_fields(struct decoder *decoder, bool is_patch,
                               struct session_fields *fields)
{
    get_label(decoder, &fields->agent_id);
    get_label(decoder, &fields->user_id);
    fields->status_kind = get_field_kind(decoder);
    if (fields->status_kind == FIELD_SET) {
        fields->status = (enum session_status)decoder_get_known(decoder, SESSION_STATUSES,
                                                                "unknown status of a session");
    }
    get_document(decoder, &fields->metadata);
    get_document(decoder, &fields->state);
    decoder_require(decoder, is_patch || fields->state.value.size <= LIMIT_STATE_BYTES,
                    "session state too large");
    get_ttl(decoder, &fields->ttl);
    fields->sliding_kind = get_field_kind(decoder);
    if (fields->sliding_kind == FIELD_SET) {
        fields->sliding = get_bool(decoder, "sliding is neither true nor false");
    }
    fields->write_policy_kind = get_field_kind(decoder);
    if (fields->write_policy_kind == FIELD_SET) {
        fields->write_policy = (enum write_policy)decoder_get_known(decoder, WRITE_POLICY_OWNER + 1,
                                                                    "unknown write policy");
    }
}

static void put_session(struct buffer *buffer, const struct operation *operation)
{
    wire_put_bytes(buffer, operation->session.id);
    wire_put_u8(buffer, operation->session.server_made_id ? 1 : 0);
    put_session_fields(buffer, &operation->session.fields);
}

static void get_session_as(struct decoder *decoder, bool is_patch, struct operation *operation)
{
    struct session_operation *session = &operation->session;

    session->id = get_session_id(decoder);
    session->server_made_id = get_bool(decoder, "unknown flag of a session");
    get_session_fields(decoder, is_patch, &session->fields);
}

static void get_session(struct decoder *decoder, struct operation *operation)
{
    get_session_as(decoder, false, operation);
}

static void get_session_patch(struct decoder *decoder, struct operation *operation)
{
    get_session_as(decoder, true, operation);
}

const struct operation_body operation_body_session = {put_session, get_session, NULL};
const struct operation_body operation_body_session_patch = {put_session, get_session_patch, NULL};

/* --- Events ----------------------------------------------------------------------------------- */

static void put_event(struct buffer *buffer, const struct new_event *event)
{
    wire_put_bytes(buffer, event->id);
    wire_put_bytes(buffer, event->type);
    if (event->plain_bytes == 0) {
        wire_put_bytes(buffer, event->data);
        return;
    }
    wire_put_u32(buffer, (uint32_t)event->data.size | IS_COMPRESSED);
    buffer_append_slice(buffer, event->data);
    wire_put_u32(buffer, event->plain_bytes);
    wire_put_u64(buffer, event->plain_hash[0]);
    wire_put_u64(buffer, event->plain_hash[1]);
}

static void put_append(struct buffer *buffer, const struct operation *operation)
{
    const struct append_operation *append = &operation->append;
    unsigned flags = (append->has_expected_seq ? FLAG_EXPECTED : 0) |
                     (append->has_truncate_after ? FLAG_TRUNCATE : 0) |
                     (append->state_patch.size > 0 ? FLAG_PATCH : 0) |
                     (append->has_create ? FLAG_CREATE : 0);

    wire_put_bytes(buffer, append->session_id);
    wire_put_u8(buffer, (uint8_t)flags);
    if (append->has_expected_seq) {
        wire_put_u64(buffer, append->expected_seq);
    }
    if (append->has_truncate_after) {
        wire_put_u64(buffer, append->truncate_after);
    }
    if (append->state_patch.size > 0) {
        wire_put_bytes(buffer, append->state_patch);
    }
    if (append->has_create) {
        put_session_fields(buffer, &append->create);
    }
    wire_put_u32(buffer, append->n_events);
    for (uint32_t i = 0; i < append->n_events; i++) {
        put_event(buffer, &append->events[i]);
    }
}

static void get_event_data(struct decoder *decoder, struct new_event *event)
{
    uint32_t size = wire_get_u32(&decoder->reader);

    event->data = wire_get_raw(&decoder->reader, size & ~IS_COMPRESSED);
    decoder_require(decoder, event->data.size <= LIMIT_EVENT_DATA_BYTES, "event too large");
    decoder_require(decoder, event->data.size > 0, "event without data");
    if ((size & IS_COMPRESSED) == 0) {
        return;
    }
    event->plain_bytes = wire_get_u32(&decoder->reader);
    event->plain_hash[0] = wire_get_u64(&decoder->reader);
    event->plain_hash[1] = wire_get_u64(&decoder->reader);
    decoder_require(decoder, event->plain_bytes <= LIMIT_EVENT_DATA_BYTES, "event too large");
    decoder_require(decoder, event->plain_bytes > event->data.size,
                    "a compressed event that is not smaller than its data");
}

static void get_event(struct decoder *decoder, struct new_event *event)
{
    event->id = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, event->id.size == 0 || grammar_is_id(event->id), "invalid event id");
    event->type = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_event_type(event->type), "invalid event type");
    get_event_data(decoder, event);
}

static void get_events(struct decoder *decoder, struct append_operation *append)
{
    uint32_t n_events = wire_get_u32(&decoder->reader);
    uint64_t plain_bytes = 0;

    decoder_require(decoder, n_events > 0 && n_events <= LIMIT_APPEND_EVENTS,
                    "number of events out of range");
    if (decoder->reader.failed) {
        return;
    }
    append->events = memory_new_zeroed(n_events, sizeof *append->events);
    append->n_events = n_events;
    for (uint32_t i = 0; i < n_events; i++) {
        get_event(decoder, &append->events[i]);
        decoder_require(decoder, (append->events[i].id.size > 0) == (append->events[0].id.size > 0),
                        "some events have an id, others have none");
        plain_bytes += append->events[i].plain_bytes;
    }
    decoder_require(decoder, plain_bytes <= LIMIT_COMMAND_BYTES,
                    "compressed events that would not fit into a command");
}

static void get_append(struct decoder *decoder, struct operation *operation)
{
    struct append_operation *append = &operation->append;
    unsigned flags;

    append->session_id = get_session_id(decoder);
    flags = decoder_get_known(decoder, FLAG_CREATE * 2, "unknown flags of an append");
    append->has_expected_seq = (flags & FLAG_EXPECTED) != 0;
    append->has_truncate_after = (flags & FLAG_TRUNCATE) != 0;
    append->has_create = (flags & FLAG_CREATE) != 0;
    if (append->has_expected_seq) {
        append->expected_seq = wire_get_u64(&decoder->reader);
    }
    if (append->has_truncate_after) {
        append->truncate_after = wire_get_u64(&decoder->reader);
    }
    if ((flags & FLAG_PATCH) != 0) {
        append->state_patch = wire_get_bytes(&decoder->reader);
        decoder_require(decoder, append->state_patch.size > 0, "an empty document");
    }
    if (append->has_create) {
        get_session_fields(decoder, false, &append->create);
    }
    get_events(decoder, append);
}

static void put_trim(struct buffer *buffer, const struct operation *operation)
{
    const struct trim_operation *trim = &operation->trim;
    unsigned flags =
        (trim->has_expected_seq ? FLAG_EXPECTED : 0) | (trim->is_rewind ? FLAG_REWIND : 0);

    wire_put_bytes(buffer, trim->session_id);
    wire_put_u8(buffer, (uint8_t)flags);
    wire_put_u64(buffer, trim->seq);
    if (trim->has_expected_seq) {
        wire_put_u64(buffer, trim->expected_seq);
    }
}

static void get_trim(struct decoder *decoder, struct operation *operation)
{
    struct trim_operation *trim = &operation->trim;
    unsigned flags;

    trim->session_id = get_session_id(decoder);
    flags = decoder_get_known(decoder, FLAG_REWIND * 2, "unknown flags of a deletion of events");
    trim->is_rewind = (flags & FLAG_REWIND) != 0;
    trim->has_expected_seq = (flags & FLAG_EXPECTED) != 0;
    trim->seq = wire_get_u64(&decoder->reader);
    if (trim->has_expected_seq) {
        trim->expected_seq = wire_get_u64(&decoder->reader);
    }
}

static void close_append(struct operation *operation)
{
    free(operation->append.events);
}

const struct operation_body operation_body_append = {put_append, get_append, close_append};
const struct operation_body operation_body_trim = {put_trim, get_trim, NULL};

/* --- Namespaces ------------------------------------------------------------------------------- */

/* If any quota is set, the encoding ends with a u8 bit mask and a u64 for each set bit. */
static void put_namespace(struct buffer *buffer, const struct operation *operation)
{
    const struct namespace_operation *ns = &operation->ns;

    wire_put_bytes(buffer, ns->name);
    wire_put_u8(buffer, (uint8_t)(ns->metadata.kind | (ns->given_quotas != 0 ? QUOTAS_FOLLOW : 0) |
                                  (ns->has_mode ? MODE_FOLLOWS : 0)));
    if (ns->metadata.kind == FIELD_SET) {
        wire_put_bytes(buffer, ns->metadata.value);
    }
    if (ns->has_mode) {
        wire_put_u8(buffer, (uint8_t)ns->mode);
    }
    if (ns->given_quotas == 0) {
        return;
    }
    wire_put_u8(buffer, ns->given_quotas);
    for (unsigned i = 0; i < QUOTAS; i++) {
        if ((ns->given_quotas & 1u << i) != 0) {
            wire_put_u64(buffer, ns->quotas[i]);
        }
    }
}

static void get_quotas(struct decoder *decoder, struct namespace_operation *ns)
{
    ns->given_quotas = (uint8_t)decoder_get_known(decoder, 1u << QUOTAS, "unknown quota");
    decoder_require(decoder, ns->given_quotas != 0, "no quota");
    for (unsigned i = 0; i < QUOTAS; i++) {
        if ((ns->given_quotas & 1u << i) != 0) {
            ns->quotas[i] = wire_get_u64(&decoder->reader);
        }
    }
}

static void get_namespace(struct decoder *decoder, struct operation *operation)
{
    struct namespace_operation *ns = &operation->ns;
    unsigned kind;

    ns->name = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_namespace(ns->name), "invalid namespace name");
    kind = wire_get_u8(&decoder->reader);
    ns->metadata.kind = known_field_kind(decoder, kind & ~(QUOTAS_FOLLOW | MODE_FOLLOWS));
    get_document_value(decoder, &ns->metadata);
    ns->has_mode = (kind & MODE_FOLLOWS) != 0;
    if (ns->has_mode) {
        ns->mode = (enum namespace_mode)decoder_get_known(decoder, NAMESPACE_IMPORTING,
                                                          "unknown mode of a namespace");
        decoder_require(decoder, operation->kind == OPERATION_NAMESPACE_PATCH,
                        "only a patch sets the mode");
    }
    if ((kind & QUOTAS_FOLLOW) != 0) {
        get_quotas(decoder, ns);
    }
}

const struct operation_body operation_body_namespace = {put_namespace, get_namespace, NULL};

/* --- Tokens and issuers ----------------------------------------------------------------------- */

static void put_token(struct buffer *buffer, const struct operation *operation)
{
    const struct token_operation *token = &operation->token;

    wire_put_bytes(buffer, token->name);
    put_text(buffer, &token->rights);
    put_text(buffer, &token->hashes);
    put_ttl(buffer, &token->ttl);
}

static bool are_hashes(struct slice hashes)
{
    return hashes.size == TOKEN_HASH_BYTES ||
           (hashes.size == 2 * TOKEN_HASH_BYTES &&
            memcmp(hashes.data, hashes.data + TOKEN_HASH_BYTES, TOKEN_HASH_BYTES) != 0);
}

/* Read a list of rights, checking only its length and UTF-8. Rights added by a newer version are
 * harmless, because this version ignores rights that it does not know. */
static void get_words(struct decoder *decoder, size_t limit, struct text_field *words)
{
    get_text(decoder, words);
    decoder_require(decoder, words->value.size <= limit && utf8_is_valid(words->value),
                    "invalid rights or origins");
}

static void get_token(struct decoder *decoder, struct operation *operation)
{
    struct token_operation *token = &operation->token;

    token->name = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_node_name(token->name), "invalid name of a token");
    get_words(decoder, RIGHTS_BYTES, &token->rights);
    get_text(decoder, &token->hashes);
    decoder_require(decoder, token->hashes.kind != FIELD_SET || are_hashes(token->hashes.value),
                    "invalid hashes of a token");
    get_ttl(decoder, &token->ttl);
    decoder_require(decoder,
                    !slice_equals_string(token->name, TOKEN_ANONYMOUS) ||
                        (token->hashes.kind != FIELD_SET && token->ttl.kind != TTL_SET),
                    "a secret or a time-to-live for requests without a token");
}

const struct operation_body operation_body_token = {put_token, get_token, NULL};

static void put_issuer(struct buffer *buffer, const struct operation *operation)
{
    const struct issuer_operation *issuer = &operation->issuer;
    bool has_claim = issuer->audience_claim.kind != FIELD_ABSENT;
    bool has_url = issuer->keys_url.kind != FIELD_ABSENT;

    wire_put_bytes(buffer, issuer->name);
    put_text(buffer, &issuer->issuer);
    put_text(buffer, &issuer->audience);
    put_text(buffer, &issuer->subject);
    put_text(buffer, &issuer->keys);
    put_text(buffer, &issuer->rights);
    wire_put_u8(buffer, (uint8_t)(issuer->origins.kind | (has_claim ? CLAIM_FOLLOWS : 0) |
                                  (has_url ? URL_FOLLOWS : 0)));
    if (issuer->origins.kind == FIELD_SET) {
        wire_put_bytes(buffer, issuer->origins.value);
    }
    if (has_claim) {
        put_text(buffer, &issuer->audience_claim);
    }
    if (has_url) {
        put_text(buffer, &issuer->keys_url);
    }
}

static void get_text_of_issuer(struct decoder *decoder, size_t limit, struct text_field *field)
{
    get_text(decoder, field);
    decoder_require(
        decoder,
        field->kind != FIELD_SET ||
            (field->value.size > 0 && field->value.size <= limit && utf8_is_valid(field->value)),
        "invalid text of an issuer");
}

static void get_origins_and_rest(struct decoder *decoder, struct issuer_operation *issuer)
{
    unsigned kind = wire_get_u8(&decoder->reader);

    issuer->origins.kind = known_field_kind(decoder, kind & ~(CLAIM_FOLLOWS | URL_FOLLOWS));
    if (issuer->origins.kind == FIELD_SET) {
        issuer->origins.value = get_text_limited(decoder, LIMIT_ORIGINS_BYTES, "invalid origins");
    }
    if ((kind & CLAIM_FOLLOWS) != 0) {
        get_text_of_issuer(decoder, LIMIT_ISSUER_TEXT_BYTES, &issuer->audience_claim);
        decoder_require(decoder, issuer->audience_claim.kind != FIELD_ABSENT, "no audience claim");
    }
    if ((kind & URL_FOLLOWS) != 0) {
        get_text_of_issuer(decoder, LIMIT_ISSUER_URL_BYTES, &issuer->keys_url);
        decoder_require(decoder, issuer->keys_url.kind != FIELD_ABSENT, "no URL of keys");
    }
}

static void get_issuer(struct decoder *decoder, struct operation *operation)
{
    struct issuer_operation *issuer = &operation->issuer;

    issuer->name = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_namespace(issuer->name), "invalid name of an issuer");
    get_text_of_issuer(decoder, LIMIT_ISSUER_TEXT_BYTES, &issuer->issuer);
    get_text_of_issuer(decoder, LIMIT_ISSUER_AUDIENCES * (LIMIT_ISSUER_TEXT_BYTES + 1),
                       &issuer->audience);
    get_text_of_issuer(decoder, LIMIT_ISSUER_TEXT_BYTES, &issuer->subject);
    get_text_of_issuer(decoder, LIMIT_ISSUER_KEYS_BYTES, &issuer->keys);
    get_words(decoder, RIGHTS_BYTES, &issuer->rights);
    get_origins_and_rest(decoder, issuer);
    decoder_require(decoder,
                    operation->kind != OPERATION_ISSUER_PUT ||
                        (issuer->issuer.kind == FIELD_SET && issuer->audience.kind == FIELD_SET &&
                         issuer->keys.kind == FIELD_SET),
                    "an issuer without its name, its audience or its keys");
    decoder_require(decoder,
                    issuer->issuer.kind != FIELD_NULL && issuer->audience.kind != FIELD_NULL &&
                        issuer->keys.kind != FIELD_NULL,
                    "an issuer that loses its name, its audience or its keys");
}

const struct operation_body operation_body_issuer = {put_issuer, get_issuer, NULL};

/* --- Internal operations and user erasure ----------------------------------------------------- */

static void put_member(struct buffer *buffer, const struct operation *operation)
{
    const struct member_operation *member = &operation->member;

    wire_put_u64(buffer, member->id);
    wire_put_bytes(buffer, member->name);
    wire_put_bytes(buffer, member->peer_address);
    wire_put_bytes(buffer, member->api_address);
    wire_put_bytes(buffer, member->zone);
    wire_put_bytes(buffer, member->version);
    wire_put_u8(buffer, (uint8_t)member->wanted);
    wire_put_u8(buffer, (uint8_t)((member->is_drained ? MEMBER_FLAG_DRAINED : 0) |
                                  (member->is_forced ? MEMBER_FLAG_FORCED : 0) |
                                  (member->has_restarted ? MEMBER_FLAG_RESTARTED : 0)));
}

static void get_member(struct decoder *decoder, struct operation *operation)
{
    struct member_operation *member = &operation->member;
    unsigned flags;

    member->id = wire_get_u64(&decoder->reader);
    decoder_require(decoder, member->id != 0, "a member without an id");
    member->name = get_text_limited(decoder, LIMIT_NAME_BYTES, "invalid member name");
    member->peer_address = get_text_limited(decoder, LIMIT_ADDRESS_BYTES, "invalid address");
    member->api_address = get_text_limited(decoder, LIMIT_ADDRESS_BYTES, "invalid address");
    member->zone = get_text_limited(decoder, LIMIT_NAME_BYTES, "invalid zone");
    member->version = get_text_limited(decoder, LIMIT_NAME_BYTES, "invalid version of a member");
    member->wanted = (enum member_wanted)decoder_get_known(decoder, MEMBER_WANTED_KINDS,
                                                           "unknown role of a member");
    flags = decoder_get_known(decoder, MEMBER_FLAGS, "unknown flags of a member");
    member->is_drained = (flags & MEMBER_FLAG_DRAINED) != 0;
    member->is_forced = (flags & MEMBER_FLAG_FORCED) != 0;
    member->has_restarted = (flags & MEMBER_FLAG_RESTARTED) != 0;
}

static void put_maintain(struct buffer *buffer, const struct operation *operation)
{
    wire_put_u32(buffer, operation->maintain.max_records);
}

static void get_maintain(struct decoder *decoder, struct operation *operation)
{
    uint32_t max_records = wire_get_u32(&decoder->reader);

    decoder_require(decoder, max_records > 0 && max_records <= LIMIT_MAINTENANCE_RECORDS,
                    "size of a maintenance step out of range");
    operation->maintain.max_records = max_records;
}

static void put_feature(struct buffer *buffer, const struct operation *operation)
{
    wire_put_u8(buffer, operation->feature_level);
}

static void get_feature(struct decoder *decoder, struct operation *operation)
{
    operation->feature_level = wire_get_u8(&decoder->reader);
    decoder_require(decoder, operation->feature_level > 0, "a feature level of 0");
}

static void put_erasure(struct buffer *buffer, const struct operation *operation)
{
    wire_put_bytes(buffer, operation->erasure.user_id);
}

static void get_erasure(struct decoder *decoder, struct operation *operation)
{
    operation->erasure.user_id = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_label(operation->erasure.user_id), "invalid user id");
}

const struct operation_body operation_body_member = {put_member, get_member, NULL};
const struct operation_body operation_body_maintain = {put_maintain, get_maintain, NULL};
const struct operation_body operation_body_feature = {put_feature, get_feature, NULL};
const struct operation_body operation_body_erasure = {put_erasure, get_erasure, NULL};
