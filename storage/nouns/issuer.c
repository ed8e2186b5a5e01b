/* The state has one record per issuer, keyed by name, and one summary record for all issuers. */
#include "storage/nouns/issuer.h"

#include "storage/kv/row_format.h"
#include "storage/nouns/operations.h"
#include "storage/schema/keys.h"
#include "storage/state/view_walk.h"

static const struct row_field issuer_row_fields[] = {
    ROW_FIELD(issuer_row, name),
    ROW_FIELD(issuer_row, issuer),
    ROW_FIELD(issuer_row, audience),
    ROW_FIELD(issuer_row, subject),
    ROW_FIELD(issuer_row, keys),
    ROW_FIELD(issuer_row, rights),
    ROW_FIELD(issuer_row, origins),
    ROW_FIELD(issuer_row, revision),
    ROW_FIELD(issuer_row, created_at_ms),
    ROW_FIELD_SINCE(2, issuer_row, audience_claim),
    ROW_FIELD_SINCE(3, issuer_row, keys_url),
};
DEFINE_ROW_CODEC(issuer_row)

static const struct row_field issuers_row_fields[] = {
    ROW_FIELD(issuers_row, count),
    ROW_FIELD(issuers_row, revision),
};
DEFINE_ROW_CODEC(issuers_row)

static enum status read_row(struct txn *txn, struct slice name, struct issuer_row *row)
{
    struct key key = key_issuer(name);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? issuer_row_decode(payload, row) : status;
}

static enum status read_summary(struct txn *txn, struct issuers_row *row)
{
    struct key key = key_issuers();
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    if (status == STATUS_NOT_FOUND) {
        *row = (struct issuers_row){0};
        return STATUS_OK;
    }
    return status == STATUS_OK ? issuers_row_decode(payload, row) : status;
}

/* --- Reading --- */

bool issuer_next_audience(struct slice *audiences, struct slice *audience)
{
    const uint8_t *end;

    if (audiences->size == 0) {
        return false;
    }
    end = memchr(audiences->data, ISSUER_AUDIENCE_SEPARATOR, audiences->size);
    *audience =
        end == NULL ? *audiences : slice_of(audiences->data, (size_t)(end - audiences->data));
    *audiences = slice_from(*audiences, audience->size + (end == NULL ? 0 : 1));
    return true;
}

struct slice issuer_audience_claim(const struct issuer_row *row)
{
    return row->audience_claim.size > 0 ? row->audience_claim : slice_of_string(ISSUER_AUDIENCE);
}

enum status view_issuer(struct view *view, struct slice name, struct issuer_row *row)
{
    return read_row(view->txn, name, row);
}

enum status view_issuers_summary(struct view *view, struct issuers_row *row)
{
    return read_summary(view->txn, row);
}

enum status issuers_revision(struct txn *txn, uint64_t *revision)
{
    struct issuers_row row;
    const enum status status = read_summary(txn, &row);

    if (status == STATUS_OK) {
        *revision = row.revision;
    }
    return status;
}

struct issuer_walk {
    issuer_row_cb cb;
    void *data;
};

static enum status take_issuer(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct issuer_walk *walk = data;
    struct issuer_row row;
    enum status status = issuer_row_decode(payload, &row);

    (void)key; /* The payload includes the name. */
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_issuers(struct view *view, enum list_order order, struct buffer *position,
                         issuer_row_cb cb, void *data)
{
    struct issuer_walk issuers = {.cb = cb, .data = data};
    struct view_walk walk = {
        .prefix = key_prefix(KEY_ISSUER),
        .order = order,
        .take = take_issuer,
        .data = &issuers,
    };

    return view_walk_page(view, &walk, position);
}

/* --- Detecting another issuer entry with the same "iss" value and audience --- */

struct search {
    const struct issuer_row *row;
    bool is_taken;
};

static bool share_audience(struct slice audiences, struct slice others)
{
    struct slice audience;
    struct slice other;

    while (issuer_next_audience(&audiences, &audience)) {
        for (struct slice rest = others; issuer_next_audience(&rest, &other);) {
            if (slice_equals(audience, other)) {
                return true;
            }
        }
    }
    return false;
}

static bool compare(void *data, const struct issuer_row *other)
{
    struct search *search = data;

    search->is_taken =
        slice_equals(other->issuer, search->row->issuer) &&
        slice_equals(issuer_audience_claim(other), issuer_audience_claim(search->row)) &&
        share_audience(other->audience, search->row->audience) &&
        !slice_equals(other->name, search->row->name);
    return !search->is_taken;
}

/* Set *@is_taken if another entry has the same issuer and audience claim as @row, and shares an
 * audience. A token would then match both entries, and its rights would be ambiguous. */
static enum status find_other(struct execution *execution, const struct issuer_row *row,
                              bool *is_taken)
{
    struct view view = {.txn = execution->txn, .state = txn_state(execution->txn)};
    struct search search = {.row = row};
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    do {
        status = view_issuers(&view, ORDER_ASC, &position, compare, &search);
    } while (status == STATUS_OK && position.size > 0 && !search.is_taken);
    buffer_close(&position);
    *is_taken = search.is_taken;
    return status;
}

/* --- Writing --- */

static enum status write_summary(struct execution *execution, uint64_t count)
{
    const struct issuers_row row = {.count = count, .revision = execution->revision};
    struct key key = key_issuers();

    buffer_clear(&execution->scratch);
    issuers_row_encode(&row, &execution->scratch);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->scratch));
}

/* Write the issuer's row, and the summary record with @count. @row may borrow from the
 * transaction. */
static enum status write_row(struct execution *execution, const struct issuer_row *row,
                             uint64_t count)
{
    struct key key = key_issuer(row->name);
    enum status status;

    buffer_clear(&execution->row);
    issuer_row_encode(row, &execution->row);
    status = txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
    return status == STATUS_OK ? write_summary(execution, count) : status;
}

/* --- Creating, changing, deleting and listing issuers --- */

struct found {
    struct issuer_row row; /* row.revision is 0 if the issuer does not exist. */
    uint64_t count;        /* Total number of issuers. */
};

/* Load the operation's issuer, which must exist if @is_needed, and check the preconditions. Returns
 * false after an error (in *@status) or a rejection (in @result). */
static bool find_for(struct execution *execution, const struct operation *operation, bool is_needed,
                     struct found *found, struct operation_result *result, enum status *status)
{
    struct issuers_row summary;

    *found = (struct found){0};
    *status = read_summary(execution->txn, &summary);
    if (*status == STATUS_OK) {
        found->count = summary.count;
        *status = read_row(execution->txn, operation->issuer.name, &found->row);
    }
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        if (is_needed) {
            result->outcome = OUTCOME_NOT_FOUND;
            return false;
        }
    }
    return *status == STATUS_OK &&
           preconditions_hold(&operation->preconditions, found->row.revision, 0, result);
}

static void change_text(const struct text_field *given, bool is_put, struct slice otherwise,
                        struct slice *text)
{
    if (given->kind == FIELD_SET) {
        *text = given->value;
    } else if (given->kind == FIELD_NULL || is_put) {
        *text = otherwise;
    }
}

static void change_row(const struct execution *execution, const struct issuer_operation *given,
                       bool is_put, struct issuer_row *row)
{
    const struct slice none = slice_of(NULL, 0);

    row->name = given->name;
    row->revision = execution->revision;
    change_text(&given->issuer, is_put, none, &row->issuer);
    change_text(&given->audience, is_put, none, &row->audience);
    change_text(&given->subject, is_put, slice_of_string(ISSUER_SUBJECT), &row->subject);
    change_text(&given->keys, is_put, none, &row->keys);
    change_text(&given->rights, is_put, none, &row->rights);
    change_text(&given->origins, is_put, none, &row->origins);
    change_text(&given->audience_claim, is_put, none, &row->audience_claim);
    /* Setting keys without a URL clears the old URL, so that a refresh cannot replace the keys. */
    change_text(&given->keys_url, given->keys.kind == FIELD_SET, none, &row->keys_url);
}

/* Returns false, with a rejection in @result, if a new issuer would exceed LIMIT_ISSUERS. */
static bool has_room(struct execution *execution, const struct found *found,
                     struct operation_result *result)
{
    if (found->row.revision != 0 || found->count < LIMIT_ISSUERS) {
        return true;
    }
    buffer_clear(&execution->row);
    buffer_append_format(&execution->row, ISSUER_QUOTA " %u", LIMIT_ISSUERS);
    result->outcome = OUTCOME_QUOTA_EXCEEDED;
    result->number = found->count;
    result->text = buffer_slice(&execution->row);
    return false;
}

static enum status write(struct execution *execution, const struct operation *operation,
                         const struct found *found, struct operation_result *result)
{
    bool is_put = operation->kind == OPERATION_ISSUER_PUT;
    bool exists = found->row.revision != 0;
    struct issuer_row row = found->row;
    bool is_taken = false;
    enum status status = STATUS_OK;

    if (!exists) {
        row.created_at_ms = execution->now_ms;
    }
    change_row(execution, &operation->issuer, is_put, &row);
    if (!slice_equals(row.issuer, found->row.issuer) ||
        !slice_equals(row.audience, found->row.audience) ||
        !slice_equals(row.audience_claim, found->row.audience_claim)) {
        status = find_other(execution, &row, &is_taken);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (is_taken) {
        result->outcome = OUTCOME_INVALID_FIELD;
        result->text = slice_of_string("/audience");
        return STATUS_OK;
    }
    execution->took_revision = true;
    status = write_row(execution, &row, found->count + (exists ? 0 : 1));
    result->outcome = exists ? OUTCOME_OK : OUTCOME_CREATED;
    result->etag = execution->revision;
    result->row_kind = ROW_ISSUER;
    result->row = buffer_slice(&execution->row);
    return status;
}

enum status execute_issuer_put(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    struct found found;
    enum status status;

    return find_for(execution, operation, false, &found, result, &status) &&
                   has_room(execution, &found, result)
               ? write(execution, operation, &found, result)
               : status;
}

enum status execute_issuer_patch(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    struct found found;
    enum status status;

    return find_for(execution, operation, true, &found, result, &status)
               ? write(execution, operation, &found, result)
               : status;
}

enum status execute_issuer_delete(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    struct key key = key_issuer(operation->issuer.name);
    struct found found;
    enum status status;

    if (!find_for(execution, operation, true, &found, result, &status)) {
        return status;
    }
    execution->took_revision = true;
    result->outcome = OUTCOME_NO_CONTENT;
    status = txn_delete(execution->txn, key_slice(&key));
    return status == STATUS_OK ? write_summary(execution, found.count - 1) : status;
}

enum status view_all_issuers(struct view *view, issuer_row_cb cb, void *data)
{
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    do {
        status = view_issuers(view, ORDER_ASC, &position, cb, data);
    } while (status == STATUS_OK && position.size > 0);
    buffer_close(&position);
    return status;
}
