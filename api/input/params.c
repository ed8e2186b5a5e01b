#include "api/input/params.h"

#include <inttypes.h>
#include <strings.h>

#include "base/core/check.h"
#include "base/text/decimal.h"
#include "base/text/grammar.h"
#include "storage/json/jsontext.h"

enum status param_id(struct input *input, unsigned nth, const struct id_kind *kind,
                     struct slice *id)
{
    CHECK(nth < input->request->n_captures);
    *id = input->request->captures[nth];
    if (!grammar_is_id(*id) || id->size > kind->most_bytes) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, kind->field,
                            "%s must be 1 to %u letters (A-Z, a-z), digits or . _ : @ -",
                            kind->name, kind->most_bytes);
    }
    return STATUS_OK;
}

enum status param_session_id(struct input *input, struct slice *id)
{
    static const struct id_kind session = {"session", "a session id", LIMIT_ID_BYTES};

    return param_id(input, 0, &session, id);
}

enum status param_item_key(struct input *input, struct slice *key)
{
    struct slice text = input->request->captures[0];

    CHECK(input->request->n_captures > 0);
    if (!grammar_is_item_key(text)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "key",
                            "a key must be 1 to %u bytes of UTF-8 without NUL characters",
                            LIMIT_ITEM_KEY_BYTES);
    }
    *key = text;
    return STATUS_OK;
}

enum status param_number(struct input *input, const char *name, uint64_t min, uint64_t max,
                         uint64_t *number, bool *is_given)
{
    struct slice text;
    bool is_negative;
    uint64_t value;

    *is_given = input_parameter(input, name, &text);
    if (!*is_given) {
        return STATUS_OK;
    }
    if (!jsontext_whole(text, &is_negative, &value) || is_negative || value < min || value > max) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, name,
                            "%s must be an integer from %" PRIu64 " to %" PRIu64, name, min, max);
    }
    *number = value;
    return STATUS_OK;
}

enum status param_duration(struct input *input, const char *name, struct duration_range range,
                           uint64_t *ms)
{
    struct slice text;

    if (!input_parameter(input, name, &text) || duration_of_text(text, range, ms)) {
        return STATUS_OK;
    }
    return input_refuse(input, PROBLEM_INVALID_FIELD, name,
                        "%s must be a number from %" PRIu64 " to %" PRIu64, name, range.least_ms,
                        range.most_ms);
}

enum status param_name(struct input *input, const char *name, struct slice *text)
{
    struct slice value;

    *text = slice_of(NULL, 0);
    if (!input_parameter(input, name, &value)) {
        return STATUS_OK;
    }
    if (!grammar_is_label(value)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, name,
                            "%s must be 1 to %u bytes of UTF-8 without control characters", name,
                            LIMIT_ID_BYTES);
    }
    *text = value;
    return STATUS_OK;
}

enum status param_ttl(struct input *input, struct ttl *ttl)
{
    uint64_t ms = 0;
    enum status status = param_duration(input, "ttl_ms", DURATION_POSITIVE, &ms);

    *ttl = (struct ttl){.kind = ms > 0 ? TTL_SET : TTL_ABSENT, .ms = ms};
    return status;
}

enum status param_limit(struct input *input, unsigned *limit)
{
    uint64_t value = LIMIT_PAGE_ROWS_DEFAULT;
    bool is_given;
    enum status status = param_number(input, "limit", 1, LIMIT_PAGE_ROWS, &value, &is_given);

    *limit = (unsigned)value;
    return status;
}

enum status param_order(struct input *input, enum list_order *order)
{
    struct slice text;

    if (!input_parameter(input, "order", &text)) {
        return STATUS_OK; /* The default that the caller set. */
    }
    if (slice_equals_string(text, "asc")) {
        *order = ORDER_ASC;
    } else if (slice_equals_string(text, "desc")) {
        *order = ORDER_DESC;
    } else {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "order", "order must be asc or desc");
    }
    return STATUS_OK;
}

/* In any case: Python writes True. */
static bool is_word(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

enum status param_flag(struct input *input, const char *name, bool *flag)
{
    struct slice text;

    *flag = false;
    if (!input_parameter(input, name, &text) || is_word(text, "false")) {
        return STATUS_OK;
    }
    if (text.size > 0 && !is_word(text, "true")) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, name, "%s must be true or false", name);
    }
    *flag = true;
    return STATUS_OK;
}

static struct slice skip(struct slice text, const char *characters)
{
    while (text.size > 0 && text.data[0] != 0 && strchr(characters, text.data[0]) != NULL) {
        text = slice_from(text, 1);
    }
    return text;
}

/* One entity tag (RFC 9110, section 8.8.3) off the front of @text; a weak one counts as strong. */
static bool take_tag(struct slice *text, struct slice *tag)
{
    const uint8_t *end;

    if (slice_starts_with(*text, slice_of_string("W/"))) {
        *text = slice_from(*text, 2);
    }
    if (text->size < 2 || text->data[0] != '"') {
        return false;
    }
    *text = slice_from(*text, 1);
    end = memchr(text->data, '"', text->size);
    if (end == NULL) {
        return false;
    }
    *tag = slice_of(text->data, (size_t)(end - text->data));
    *text = skip(slice_from(*text, tag->size + 1), " \t");
    return text->size == 0 || text->data[0] == ',';
}

#define NO_REVISION UINT64_MAX /* Counters stay far below it. */

/* Proxies that compress an answer put the method behind its tag (Apache "8-gzip", Jetty "8--gzip"),
 * and leave it there when the client sends the tag back. */
static struct slice without_coding(struct slice tag)
{
    size_t end = tag.size;

    while (end > 0 && tag.data[end - 1] >= 'a' && tag.data[end - 1] <= 'z') {
        end--;
    }
    if (end == tag.size || end == 0 || tag.data[end - 1] != '-') {
        return tag;
    }
    while (end > 0 && tag.data[end - 1] == '-') {
        end--;
    }
    return slice_of(tag.data, end);
}

/* A tag that is no revision is a tag all the same: one that nothing here ever had. */
static uint64_t revision_of(struct slice tag)
{
    uint64_t revision;

    tag = without_coding(tag);
    return decimal_parse_canonical(tag, &revision) && revision > 0 ? revision : NO_REVISION;
}

static bool take_tags(struct slice text, struct condition *condition)
{
    for (text = skip(text, " \t,"); text.size > 0; text = skip(text, " \t,")) {
        struct slice tag;

        if (condition->n_tags == LIMIT_TAGS || !take_tag(&text, &tag)) {
            return false;
        }
        condition->tags[condition->n_tags++] = revision_of(tag);
    }
    return condition->n_tags > 0;
}

static enum status take_condition(struct input *input, const char *name,
                                  struct condition *condition)
{
    struct slice text;

    condition->kind = CONDITION_NONE;
    condition->n_tags = 0;
    if (!input_header(input, name, &text)) {
        return STATUS_OK;
    }
    if (slice_equals_string(text, "*")) {
        condition->kind = CONDITION_ANY;
        return STATUS_OK;
    }
    condition->kind = CONDITION_TAGS;
    if (!take_tags(text, condition)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, name,
                            "%s must be * or up to %u ETags in quotes, like \"8\"", name,
                            LIMIT_TAGS);
    }
    return STATUS_OK;
}

enum status param_if_match(struct input *input, struct condition *condition)
{
    return take_condition(input, "If-Match", condition);
}

enum status param_conditions(struct input *input, struct preconditions *preconditions)
{
    enum status status = param_if_match(input, &preconditions->if_match);

    return status == STATUS_OK
               ? take_condition(input, "If-None-Match", &preconditions->if_none_match)
               : status;
}

enum status param_session_epoch(struct input *input, struct preconditions *preconditions)
{
    struct slice text;

    preconditions->has_epoch = input_header(input, "Session-Epoch", &text);
    if (preconditions->has_epoch && !decimal_parse_canonical(text, &preconditions->epoch)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "Session-Epoch",
                            "Session-Epoch must be an integer: the epoch returned when the session "
                            "was claimed, or 0 if it has never been claimed");
    }
    return STATUS_OK;
}

enum status param_task_epoch(struct input *input, struct preconditions *preconditions)
{
    const uint8_t *end;
    struct slice text;
    size_t size;

    if (!input_header(input, "Task-Epoch", &text)) {
        return STATUS_OK;
    }
    end = text.size == 0 ? NULL : memchr(text.data, '=', text.size);
    size = end == NULL ? 0 : (size_t)(end - text.data);
    preconditions->task_id = slice_of(text.data, size);
    if (!grammar_is_id(preconditions->task_id) ||
        !decimal_parse_canonical(slice_from(text, size + 1), &preconditions->task_epoch)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "Task-Epoch",
                            "Task-Epoch must be the id and the epoch of a task, like t1=812");
    }
    return STATUS_OK;
}

enum status param_idempotency_key(struct input *input, struct slice *key)
{
    struct slice text;

    *key = slice_of(NULL, 0);
    if (!input_header(input, "Idempotency-Key", &text)) {
        return STATUS_OK;
    }
    if (!grammar_is_idempotency_key(text)) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "Idempotency-Key",
                            "Idempotency-Key must be 1 to %u printable ASCII characters",
                            LIMIT_IDEMPOTENCY_KEY_BYTES);
    }
    *key = text;
    return STATUS_OK;
}

enum status param_consistency(struct input *input, enum consistency *consistency,
                              uint64_t *min_revision)
{
    bool is_given;
    struct slice text;
    enum status status =
        param_number(input, "min_revision", 0, UINT64_MAX, min_revision, &is_given);

    if (status != STATUS_OK) {
        return status;
    }
    *consistency = is_given ? CONSISTENCY_STALE : CONSISTENCY_LINEARIZABLE;
    if (!input_parameter(input, "consistency", &text)) {
        return STATUS_OK;
    }
    if (slice_equals_string(text, "stale")) {
        *consistency = CONSISTENCY_STALE;
        return STATUS_OK;
    }
    if (!slice_equals_string(text, "linearizable")) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "consistency",
                            "consistency must be linearizable or stale");
    }
    if (is_given) {
        return input_refuse(
            input, PROBLEM_INVALID_FIELD, "min_revision",
            "min_revision reads the local state, so consistency must not be linearizable");
    }
    return STATUS_OK;
}
