/* IMPORT_BEGIN: checks that the import may start, creates the namespace unless the import is a
 * merge, and writes the import's row. */
#include <inttypes.h>

#include "storage/import/operations.h"
#include "storage/nouns/erasure.h"
#include "storage/nouns/namespace.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/origin.h"
#include "storage/state/import_progress.h"

static void refuse(struct operation_result *result, enum outcome outcome, const char *text)
{
    result->outcome = outcome;
    result->text = slice_of_string(text);
}

/* --- Erasures that the import would undo --- */

struct erased {
    const struct import_begin_operation *begin;
    struct buffer *ids;
    uint64_t n;
};

/* True if the import could restore data that the erasure @row removes. That is the case if the
 * erasure was requested after the export; within the same millisecond, the revision decides. An
 * erasure that was unfinished at export time counts only for a merge, because a full import
 * restarts it. */
static bool is_undone(const struct import_begin_operation *begin, const struct erasure_row *row)
{
    if (row->requested_at_ms > begin->time_ms ||
        (row->requested_at_ms == begin->time_ms && row->id > begin->revision)) {
        return true;
    }
    return begin->mode == IMPORT_MERGE &&
           (row->purged_at_ms == 0 || row->purged_at_ms > begin->time_ms);
}

static bool note_erasure(void *data, const struct erasure_row *row)
{
    struct erased *erased = data;

    if (is_undone(erased->begin, row) && erased->n++ < LIMIT_IMPORT_NAMED_ERASURES) {
        buffer_append_format(erased->ids, "%s%" PRIu64, erased->n > 1 ? ", " : "", row->id);
    }
    return true;
}

/* Reject the import if it would undo an erasure. The api thread cannot check this, because an
 * erasure may be in the log but not yet executed. */
static enum status check_erasures(struct execution *execution,
                                  const struct import_begin_operation *begin, uint64_t namespace_id,
                                  struct operation_result *result)
{
    struct erased erased = {.begin = begin, .ids = &execution->row};
    enum status status = erasure_walk(execution->txn, namespace_id, note_erasure, &erased);

    if (erased.n > 0) {
        result->outcome = OUTCOME_ERASED_SINCE;
        result->number = erased.n;
        result->text = buffer_slice(erased.ids);
    }
    return status;
}

/* --- Starting the import --- */

/* Reject the import if its mode conflicts with the namespace. @ns->id is 0 if none exists. */
static void check_namespace(const struct import_begin_operation *begin,
                            const struct namespace_row *ns, unsigned level,
                            struct operation_result *result)
{
    if (begin->mode == IMPORT_CREATE && ns->id != 0) {
        refuse(result, OUTCOME_IMPORT_CONFLICT,
               "the namespace already exists; replace it, or import under another name");
    } else if (begin->mode == IMPORT_MERGE && ns->id == 0) {
        result->outcome = OUTCOME_NAMESPACE_NOT_FOUND;
    } else if (begin->mode == IMPORT_MERGE && ns->mode == NAMESPACE_IMPORTING) {
        result->outcome = OUTCOME_IMPORTING;
    } else if (begin->mode == IMPORT_MERGE && ns->mode == NAMESPACE_READ_ONLY &&
               level < FEATURE_LEVEL_READ_ONLY_REPAIR) {
        result->outcome = OUTCOME_READ_ONLY;
    }
}

static enum status write_row(struct execution *execution,
                             const struct import_begin_operation *begin, bool is_new_name,
                             const struct import_row *was, struct operation_result *result)
{
    struct import_row row = {
        .id = execution->revision,
        .mode = begin->mode,
        .next_batch = 1,
        .started_at_ms = execution->now_ms,
        .is_paused = begin->is_paused,
        .is_gapless = is_new_name && (begin->is_read_only || begin->revision == 0),
        .spare_erasure_id = execution->revision,
    };
    enum status status;

    memcpy(row.quotas, begin->quotas, sizeof row.quotas);
    status = import_save(execution, execution->ns.id, was, &row);
    execution->took_revision = true;
    result->outcome = OUTCOME_CREATED;
    result->row_kind = ROW_IMPORT;
    result->row = buffer_slice(&execution->row);
    return status;
}

static enum status begin_merge(struct execution *execution,
                               const struct import_begin_operation *begin,
                               struct operation_result *result)
{
    struct import_row was;
    enum status status = execution_enter(execution, begin->name);

    if (status == STATUS_OK) {
        status = import_read(execution->txn, execution->ns.id, &was);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? write_row(execution, begin, false, NULL, result)
                                          : status;
    }
    if (was.status == IMPORT_RUNNING) {
        refuse(result, OUTCOME_IMPORT_CONFLICT,
               "another import of the namespace is running; wait for it to finish, or discard it");
        return STATUS_OK;
    }
    return write_row(execution, begin, false, &was, result);
}

/* Start a create or replace import. If another import is still running in the replaced
 * namespace, nothing is done about it here: it is removed when maintenance purges that
 * namespace. */
static enum status begin_whole(struct execution *execution,
                               const struct import_begin_operation *begin, bool is_new_name,
                               struct operation_result *result)
{
    enum status status;

    if (begin->revision > execution->revision &&
        (!begin->is_foreign || begin->revision > origin_time_steps(execution->now_ms))) {
        refuse(result, OUTCOME_INVALID_RECORD,
               "revision is higher than this cluster's, so ETags could repeat; if the source was "
               "just restored or the clocks differ, try again later");
        return STATUS_OK;
    }
    if (begin->is_foreign) {
        execution_jump(execution);
    }
    status = namespace_begin_import(execution, begin->name, begin->metadata);
    return status == STATUS_OK ? write_row(execution, begin, is_new_name, NULL, result) : status;
}

enum status execute_import_begin(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    const struct import_begin_operation *begin = &operation->import_begin;
    struct namespace_row ns = {0};
    enum status status = namespace_read(execution->txn, begin->name, &ns);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    check_namespace(begin, &ns, execution->feature_level, result);
    status = result->outcome == OUTCOME_OK && ns.id != 0 && !begin->with_erased
                 ? check_erasures(execution, begin, ns.id, result)
                 : STATUS_OK;
    if (status != STATUS_OK || result->outcome != OUTCOME_OK) {
        return status;
    }
    status = begin->mode == IMPORT_MERGE ? begin_merge(execution, begin, result)
                                         : begin_whole(execution, begin, ns.id == 0, result);
    return status == STATUS_OK ? execution_leave(execution) : status;
}
