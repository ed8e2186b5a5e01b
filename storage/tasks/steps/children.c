#include "storage/tasks/steps/children.h"

#include "storage/state/expiry.h"
#include "storage/tasks/join.h"
#include "storage/tasks/lifecycle.h"

enum status children_read_parent(struct execution *execution, const struct task_row *child,
                                 struct task_row *parent)
{
    enum status status;

    if (child->parent.size == 0) {
        return STATUS_NOT_FOUND;
    }
    status = task_read(execution->txn, execution->ns.id, child->parent, parent);
    return status == STATUS_OK && join_is_id_reused(child, parent) ? STATUS_NOT_FOUND : status;
}

/* --- Counting children --- */

void children_count(struct task_row *parent, bool is_unfinished)
{
    parent->is_parent = true;
    parent->children += is_unfinished ? 1 : 0;
}

enum status children_note_retry(struct execution *execution, const struct task_row *child)
{
    struct task_row was;
    struct task_row parent;
    enum status status = children_read_parent(execution, child, &was);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    parent = was;
    children_count(&parent, true);
    return task_save(execution, &was, &parent);
}

enum status children_note_end(struct execution *execution, const struct task_row *child)
{
    struct task_row was;
    struct task_row parent;
    enum status status = children_read_parent(execution, child, &was);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (was.children == 0) {
        return STATUS_CORRUPT;
    }
    parent = was;
    parent.children--;
    if (parent.children == 0 && parent.waits_for_children) {
        parent.run_at_ms = execution->now_ms;
        status = lifecycle_wait(execution, &parent);
    }
    return status == STATUS_OK ? task_save(execution, &was, &parent) : status;
}

/* --- Cleanup after the parent ends --- */

static enum status schedule(struct execution *execution, struct slice id)
{
    return expiry_set_next(execution->txn, DUE_CHILDREN, execution->ns.id, id, execution->now_ms);
}

enum status children_release(struct execution *execution, const struct task_row *parent)
{
    return parent->is_parent ? schedule(execution, parent->id) : STATUS_OK;
}

/* Read the oldest child of task @id in @index. Returns STATUS_END if there is none. */
static enum status read_first(struct execution *execution, enum task_attribute index,
                              struct slice id, struct task_row *child)
{
    struct key prefix = key_task_index_prefix(execution->ns.id, index, id);
    struct slice child_id;
    struct slice found;
    enum status status = txn_first(execution->txn, key_slice(&prefix), &found, &child_id);

    if (status == STATUS_OK) {
        status = task_read(execution->txn, execution->ns.id, child_id, child);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* cancel_first() and remove_first() handle the oldest child in their index. They return STATUS_END
 * if there is none or it must be left alone. Later children must then be left alone too, because
 * the children of an earlier task with the same id sort first. */
static enum status cancel_first(struct execution *execution, struct slice id)
{
    struct task_row parent;
    struct task_row child;
    enum status status = read_first(execution, TASK_BY_PARENT_ACTIVE, id, &child);

    if (status == STATUS_OK) {
        status = children_read_parent(execution, &child, &parent);
    }
    if (status == STATUS_OK && task_is_unfinished(&parent)) {
        return STATUS_END;
    }
    return status == STATUS_OK || status == STATUS_NOT_FOUND
               ? lifecycle_cancel_child(execution, &child)
               : status;
}

static enum status remove_first(struct execution *execution, struct slice id)
{
    struct task_row parent;
    struct task_row child;
    enum status status = read_first(execution, TASK_BY_PARENT_KEPT, id, &child);

    if (status == STATUS_OK) {
        status = children_read_parent(execution, &child, &parent);
    }
    if (status == STATUS_NOT_FOUND) {
        return task_save(execution, &child, NULL);
    }
    return status == STATUS_OK ? STATUS_END : status;
}

enum status children_maintain(struct execution *execution, uint64_t namespace_id, struct slice id,
                              uint32_t *budget)
{
    enum status status = execution_enter_id(execution, namespace_id);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK; /* The namespace was deleted; its purge removes the tasks. */
    }
    while (status == STATUS_OK && *budget > 0) {
        task_spend(budget);
        status = cancel_first(execution, id);
        if (status == STATUS_END) {
            status = remove_first(execution, id);
        }
    }
    if (status == STATUS_OK) {
        /* The budget is used up, so schedule another maintenance step for the remaining
         * children. */
        return schedule(execution, id);
    }
    return status == STATUS_END ? STATUS_OK : status;
}
