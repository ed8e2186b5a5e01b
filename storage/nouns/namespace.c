/* Namespaces: documents that others hang off. Three records each: the row by name, the name by id,
 * and the counters by id. A deleted one loses these three at once, and so is gone for everyone;
 * what it held lies under an id that is never used again, until namespace_purge() has removed it.
 */
#include "storage/nouns/namespace.h"

#include "base/core/check.h"
#include "base/core/limits.h"
#include "storage/nouns/noun.h"
#include "storage/nouns/operations.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/origin.h"
#include "storage/state/expiry.h"
#include "storage/state/metadata.h"

enum status namespace_read(struct txn *txn, struct slice name, struct namespace_row *row)
{
    struct key key = key_namespace(name);
    struct namespace_row decoded;
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    if (status == STATUS_OK) {
        status = namespace_row_decode(payload, &decoded);
    }
    if (status == STATUS_OK) {
        *row = decoded;
    }
    return status;
}

/* --- Writing --- */

static void note(struct execution *execution, enum change_action action, struct slice name)
{
    execution_note_change(execution, RESOURCE_NAMESPACE, action, name, slice_of(NULL, 0),
                          slice_of(NULL, 0));
}

/* Leaves the encoded row in execution->row, where the result finds it too. */
static enum status write_row(struct execution *execution, const struct namespace_row *row)
{
    struct key key = key_namespace(row->name);

    buffer_clear(&execution->row);
    namespace_row_encode(row, &execution->row);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
}

static enum status write_new(struct execution *execution, struct namespace_row *row)
{
    struct namespace_counters none = {0};
    struct key key;
    enum status status;

    row->id = txn_state(execution->txn)->next_object_id++;
    row->created_at_ms = execution->now_ms;
    key = key_namespace_id(row->id);
    status = txn_put(execution->txn, key_slice(&key), row->name);
    if (status != STATUS_OK) {
        return status;
    }
    buffer_clear(&execution->scratch);
    namespace_counters_encode(&none, &execution->scratch);
    key = key_counters(row->id);
    status = txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->scratch));
    return status == STATUS_OK ? write_row(execution, row) : status;
}

enum status namespace_make(struct execution *execution, struct slice name)
{
    struct namespace_row row = {
        .name = name,
        .revision = execution->revision,
        .metadata = slice_of_string(METADATA_EMPTY),
    };

    note(execution, CHANGE_PUT, name);
    return write_new(execution, &row);
}

/* --- The operations --- */

/* Find the namespace that @operation is about. False: nothing is to be done, as *@status or @result
 * says; it is missing, though it has to be there (@is_needed), or a precondition fails. */
static bool find_for(struct execution *execution, const struct operation *operation, bool is_needed,
                     struct namespace_row *row, struct operation_result *result,
                     enum status *status)
{
    CHECK(execution->ns.id == 0);

    *status = namespace_read(execution->txn, operation->ns.name, row);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        *row = (struct namespace_row){0};
    }
    if (*status != STATUS_OK) {
        return false;
    }
    if (row->id == 0 && is_needed) {
        result->outcome = OUTCOME_NAMESPACE_NOT_FOUND;
        return false;
    }
    return preconditions_hold(&operation->preconditions, row->revision, 0, result);
}

static void answer_row(struct execution *execution, struct operation_result *result)
{
    result->row_kind = ROW_NAMESPACE;
    result->row = buffer_slice(&execution->row); /* As write_row() left it. */
}

static void set_quotas(const struct namespace_operation *given, struct namespace_row *row)
{
    for (unsigned i = 0; i < QUOTAS; i++) {
        if ((given->given_quotas & 1u << i) != 0) {
            row->quotas[i] = given->quotas[i];
        }
    }
}

enum status execute_namespace_put(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct text_field *metadata = &operation->ns.metadata;
    bool is_given = metadata->kind == FIELD_SET;
    struct slice given = is_given ? metadata->value : slice_of_string(METADATA_EMPTY);
    struct buffer text = BUFFER_EMPTY;
    struct namespace_row row;
    enum status status;
    bool exists;

    if (!find_for(execution, operation, false, &row, result, &status)) {
        return status;
    }
    status = metadata_merge(execution, slice_of_string(METADATA_EMPTY), given, &text, result);
    if (status == STATUS_OK && result->outcome != OUTCOME_INVALID_FIELD) {
        exists = row.id != 0;
        result->outcome = exists ? OUTCOME_OK : OUTCOME_CREATED;
        result->etag = execution->revision;
        row.name = operation->ns.name;
        row.revision = execution->revision;
        row.metadata = buffer_slice(&text);
        if (operation->ns.given_quotas != 0) {
            row.quotas[QUOTA_ANSWER_BYTES] = 0; /* A command of level 2 replaces all, too. */
        }
        set_quotas(&operation->ns, &row);
        note(execution, CHANGE_PUT, row.name);
        status = exists ? write_row(execution, &row) : write_new(execution, &row);
        answer_row(execution, result);
    }
    buffer_close(&text);
    return status;
}

enum status execute_namespace_patch(struct execution *execution, const struct operation *operation,
                                    struct operation_result *result)
{
    const struct text_field *metadata = &operation->ns.metadata;
    struct buffer text = BUFFER_EMPTY;
    struct namespace_row row;
    enum status status;

    if (!find_for(execution, operation, true, &row, result, &status)) {
        return status;
    }
    if (operation->ns.has_mode && row.mode == NAMESPACE_IMPORTING) {
        result->outcome = OUTCOME_IMPORTING;
        return STATUS_OK;
    }
    if (metadata->kind == FIELD_SET) {
        status = metadata_merge(execution, row.metadata, metadata->value, &text, result);
    } else {
        buffer_append_slice(&text, metadata->kind == FIELD_NULL ? slice_of_string(METADATA_EMPTY)
                                                                : row.metadata);
    }
    if (status == STATUS_OK && result->outcome != OUTCOME_INVALID_FIELD) {
        result->outcome = OUTCOME_OK;
        result->etag = execution->revision;
        row.name = operation->ns.name;
        row.revision = execution->revision;
        row.metadata = buffer_slice(&text);
        row.mode = operation->ns.has_mode ? operation->ns.mode : row.mode;
        set_quotas(&operation->ns, &row);
        note(execution, CHANGE_PUT, row.name);
        status = write_row(execution, &row);
        answer_row(execution, result);
    }
    buffer_close(&text);
    return status;
}

static enum status delete_namespace(struct execution *execution, struct slice name, uint64_t id)
{
    struct key keys[] = {key_namespace(name), key_namespace_id(id), key_counters(id)};
    enum status status;

    note(execution, CHANGE_DELETE, name);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        status = txn_delete(execution->txn, key_slice(&keys[i]));
        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
    }
    return purge_add_namespace(execution->txn, id);
}

enum status execute_namespace_delete(struct execution *execution, const struct operation *operation,
                                     struct operation_result *result)
{
    struct namespace_row row;
    enum status status;

    if (!find_for(execution, operation, true, &row, result, &status)) {
        return status;
    }
    if (slice_equals_string(operation->ns.name, NAMESPACE_DEFAULT)) {
        result->outcome = OUTCOME_PROTECTED;
        return STATUS_OK;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    return delete_namespace(execution, operation->ns.name, row.id);
}

/* --- Modes --- */

static bool mode_allows(enum namespace_mode mode, enum operation_kind kind, unsigned level)
{
    switch (kind) {
    case OPERATION_ITEM_CHECK:
    case OPERATION_ITEM_GET:
    case OPERATION_SESSION_CHECK:
    case OPERATION_SESSION_GET:
        return mode != NAMESPACE_IMPORTING;
    case OPERATION_IMPORT_PUT:
        return mode != NAMESPACE_READ_ONLY || level >= FEATURE_LEVEL_READ_ONLY_REPAIR;
    case OPERATION_IMPORT_END:
    case OPERATION_IMPORT_DISCARD:
        return true;
    default:
        return mode == NAMESPACE_OPEN;
    }
}

enum outcome namespace_admit(const struct execution *execution, const struct command *command)
{
    const struct namespace_row *ns = &execution->ns;

    for (uint32_t i = 0; ns->mode != NAMESPACE_OPEN && i < command->n_operations; i++) {
        if (!mode_allows(ns->mode, command->operations[i].kind, execution->feature_level)) {
            return ns->mode == NAMESPACE_READ_ONLY ? OUTCOME_READ_ONLY : OUTCOME_IMPORTING;
        }
    }
    return OUTCOME_OK;
}

enum status namespace_begin_import(struct execution *execution, struct slice name,
                                   struct slice metadata)
{
    struct namespace_row row = {
        .name = name,
        .revision = execution->revision,
        .metadata = metadata.size > 0 ? metadata : slice_of_string(METADATA_EMPTY),
        .mode = NAMESPACE_IMPORTING,
    };
    struct namespace_row former;
    enum status status = execution_leave(execution);

    status = status == STATUS_OK ? namespace_read(execution->txn, name, &former) : status;
    if (status == STATUS_OK) {
        row.numbers_above = former.mode == NAMESPACE_IMPORTING
                                ? former.numbers_above
                                : origin_time_steps(execution->now_ms);
        status = delete_namespace(execution, name, former.id);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    note(execution, CHANGE_PUT, name);
    status = write_new(execution, &row);
    return status == STATUS_OK ? execution_enter(execution, name) : status;
}

enum status namespace_end_import(struct execution *execution, const uint64_t quotas[QUOTAS])
{
    struct namespace_row *row = &execution->ns;

    CHECK(row->mode == NAMESPACE_IMPORTING);
    memcpy(row->quotas, quotas, sizeof row->quotas);
    row->mode = NAMESPACE_OPEN;
    row->revision = execution->revision;
    row->imported_revision = execution->revision;
    note(execution, CHANGE_PUT, row->name);
    return write_row(execution, row);
}

/* --- Purging --- */

/* Remove the record at @found, and what hangs on it. */
static enum status purge_record(struct execution *execution, const struct noun *noun,
                                struct slice found, uint32_t *budget)
{
    uint64_t namespace_id;
    struct slice name;
    struct key key;

    if (!key_parse_id_name(found, noun->key, &namespace_id, &name)) {
        return STATUS_CORRUPT;
    }
    CHECK(found.size <= sizeof key.data);
    memcpy(key.data, found.data, found.size); /* It lies in the map, which changes. */
    key.size = found.size;
    name.data = key.data + (name.data - found.data);
    if (noun->abandon != NULL) {
        return noun->abandon(execution, namespace_id, name, budget);
    }
    *budget -= 1;
    return txn_delete(execution->txn, key_slice(&key));
}

/* STATUS_END when nothing of @noun is left. */
static enum status purge_noun(struct execution *execution, uint64_t namespace_id,
                              const struct noun *noun, uint32_t *budget)
{
    struct key prefix = key_prefix_of_id(noun->key, namespace_id);
    struct slice payload;
    struct slice found;
    enum status status = STATUS_OK;

    while (*budget > 0 && status == STATUS_OK) {
        status = txn_first(execution->txn, key_slice(&prefix), &found, &payload);
        if (status == STATUS_OK) {
            status = purge_record(execution, noun, found, budget);
        }
    }
    return status;
}

enum status namespace_purge(struct execution *execution, const struct purge *purge,
                            uint32_t *budget, bool *done)
{
    const struct noun *noun = noun_in_namespace(NULL);

    *done = false;
    for (; noun != NULL; noun = noun_in_namespace(noun)) {
        enum status status = purge_noun(execution, purge->id, noun, budget);

        if (status != STATUS_END) {
            return status; /* Also STATUS_OK: the budget is spent. */
        }
    }
    *done = true;
    return STATUS_OK;
}
