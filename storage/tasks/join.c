#include "storage/tasks/join.h"

#include "storage/schema/old_levels.h"
#include "storage/state/expiry.h"
#include "storage/tasks/steps/children.h"

enum status join_read_blocked(struct execution *execution, const struct task_row *part,
                              struct task_row *blocked)
{
    enum status status;

    if (part->blocks.size == 0) {
        return STATUS_NOT_FOUND;
    }
    status = task_read(execution->txn, execution->ns.id, part->blocks, blocked);
    return status == STATUS_OK && join_is_id_reused(part, blocked) ? STATUS_NOT_FOUND : status;
}

enum status join_is_needed(struct execution *execution, const struct task_row *part, bool *needed)
{
    struct task_row keeper;
    enum status status = STATUS_NOT_FOUND;

    if (part->parent.size > 0) {
        status = children_read_parent(execution, part, &keeper);
    } else if (execution->feature_level >= FEATURE_LEVEL_KEPT_PARTS) {
        status = join_read_blocked(execution, part, &keeper);
    }
    *needed = status == STATUS_OK && (part->parent.size > 0 || task_is_unfinished(&keeper));
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status join_remove_or_keep(struct execution *execution, const struct task_row *row)
{
    struct task_row kept = *row;
    bool needed;
    enum status status = join_is_needed(execution, row, &needed);

    kept.due_ms = 0;
    return status == STATUS_OK ? task_save(execution, row, needed ? &kept : NULL) : status;
}

enum status join_release_parts(struct execution *execution, struct slice id)
{
    struct key prefix = key_task_index_prefix(execution->ns.id, TASK_BY_KEEPER, id);
    struct slice payload;
    struct slice found;
    enum status status =
        txn_seek(execution->txn, key_slice(&prefix), key_slice(&prefix), &found, &payload);

    if (status != STATUS_OK) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    return expiry_set_next(execution->txn, DUE_PARTS, execution->ns.id, id, execution->now_ms);
}

/* Remove the oldest part that is kept for task @id. Returns STATUS_END if there is none or it is
 * still needed. Later parts are then needed too, because the unneeded ones (those of an earlier
 * task with the same id) sort first. */
static enum status remove_first(struct execution *execution, struct slice id)
{
    struct key prefix = key_task_index_prefix(execution->ns.id, TASK_BY_KEEPER, id);
    struct task_row part;
    struct slice part_id;
    struct slice found;
    bool needed = false;
    enum status status = txn_first(execution->txn, key_slice(&prefix), &found, &part_id);

    if (status == STATUS_OK) {
        status = task_read(execution->txn, execution->ns.id, part_id, &part);
    }
    if (status == STATUS_OK) {
        status = join_is_needed(execution, &part, &needed);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    return needed ? STATUS_END : task_save(execution, &part, NULL);
}

enum status join_expire_parts(struct execution *execution, uint64_t namespace_id, struct slice id,
                              uint32_t *budget)
{
    enum status status = execution_enter_id(execution, namespace_id);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK; /* The namespace was deleted; its purge removes the tasks. */
    }
    while (status == STATUS_OK && *budget > 0) {
        task_spend(budget);
        status = remove_first(execution, id);
    }
    if (status == STATUS_OK) {
        /* The budget is used up, so schedule another maintenance step for the remaining parts. */
        return join_release_parts(execution, id);
    }
    return status == STATUS_END ? STATUS_OK : status;
}
