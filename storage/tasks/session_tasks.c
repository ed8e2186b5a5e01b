#include "storage/tasks/session_tasks.h"

#include "storage/tasks/task.h"

/* What examining one task adds to the entry's work (execution.h). */
#define TASK_WORK_BYTES 256U

static enum status read_indexed(struct execution *execution, struct slice id, struct task_row *row)
{
    enum status status = task_read(execution->txn, execution->ns.id, id, row);

    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

static bool is_active(const struct execution *execution, const struct task_row *row)
{
    return task_is_unfinished(row) ? task_has_started(row) : row->revision == execution->revision;
}

enum status session_tasks_has_active(struct execution *execution, struct slice session_id,
                                     struct slice user_id, bool *has_active)
{
    const struct key prefix = key_task_index_prefix(execution->ns.id, TASK_BY_SESSION, session_id);
    const struct key end = key_behind_prefix(&prefix);
    struct cursor *cursor;
    struct task_row row;
    struct slice found;
    struct slice id;
    enum status status = cursor_open(execution->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    *has_active = false;
    cursor_limit(cursor, key_slice(&prefix));
    status = cursor_seek_before(cursor, key_slice(&end), &found, &id);
    for (unsigned n = 0; status == STATUS_OK && n < SESSION_TASKS_EXAMINED && !*has_active; n++) {
        execution->work_bytes += TASK_WORK_BYTES;
        status = read_indexed(execution, id, &row);
        if (status == STATUS_OK) {
            *has_active = slice_equals(row.user_id, user_id) && is_active(execution, &row);
            status = cursor_prev(cursor, &found, &id);
        }
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status session_tasks_next(struct execution *execution, struct slice session_id,
                               uint64_t object_id, struct task_row *row)
{
    const struct key prefix = key_task_index_prefix(execution->ns.id, TASK_BY_SESSION, session_id);
    const struct key from =
        key_task_index(execution->ns.id, TASK_BY_SESSION, session_id, object_id);
    struct slice found;
    struct slice id;
    enum status status =
        txn_seek(execution->txn, key_slice(&from), key_slice(&prefix), &found, &id);

    return status == STATUS_OK ? read_indexed(execution, id, row) : status;
}
