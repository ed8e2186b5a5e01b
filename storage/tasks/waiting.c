#include "storage/tasks/waiting.h"

#include "storage/state/view_walk.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/task.h"

/* --- Why a task is waiting, and since when --- */

static uint64_t waits_since_ms(const struct task_row *task, uint64_t now_ms)
{
    if (task->place == PLACE_READY) {
        return lifecycle_ready_since_ms(task);
    }
    if (task->run_at_ms <= now_ms) {
        return task->run_at_ms > task->created_at_ms ? task->run_at_ms : task->created_at_ms;
    }
    return task->started_at_ms != 0 ? task->started_at_ms : task->created_at_ms;
}

enum status waiting_read_mode(struct view *view, uint64_t namespace_id, enum namespace_mode *mode)
{
    struct namespace_row row;
    struct slice name;
    enum status status = view_namespace_name(view, namespace_id, &name);

    if (status == STATUS_OK) {
        status = view_namespace(view, name, &row);
    }
    if (status == STATUS_OK) {
        *mode = row.mode;
    }
    return status;
}

struct waiting waiting_judge(const struct task_row *task, const struct agent_row *agent,
                             const struct agent_counts *counts, enum namespace_mode mode,
                             uint64_t now_ms)
{
    struct waiting waiting = {.since_ms = waits_since_ms(task, now_ms)};

    if (task->blocked_by > 0) {
        waiting.reason = WAIT_BLOCKED;
    } else if (task->place == PLACE_LANE) {
        waiting.reason = WAIT_LANE;
    } else if (task->suspended_on.size > 0) {
        waiting.reason = WAIT_SUSPENDED;
        waiting.until_ms = task->run_at_ms;
    } else if (task->run_at_ms > now_ms) {
        waiting.reason = task->started_at_ms != 0 ? WAIT_BACKOFF : WAIT_SCHEDULED;
        waiting.until_ms = task->run_at_ms;
    } else if (mode == NAMESPACE_READ_ONLY) {
        waiting.reason = WAIT_READ_ONLY;
    } else if (agent->paused_until_ms > now_ms) {
        waiting.reason = WAIT_PAUSED;
        waiting.until_ms = agent->paused_until_ms;
    } else if (counts->instances == 0) {
        waiting.reason = WAIT_NO_WORKER;
    } else if (agent->max_running != 0 && counts->running >= agent->max_running) {
        waiting.reason = WAIT_MAX_RUNNING;
    } else {
        waiting.until_ms = agent_next_start_ms(agent, counts, now_ms);
        waiting.reason = waiting.until_ms != 0 ? WAIT_RATE : WAIT_BUSY;
    }
    return waiting;
}

/* --- Finding the task that is waited for --- */

struct search {
    struct view *view;
    uint64_t namespace_id;
    unsigned n_left;
    struct slice found;
};

static enum status take_unfinished(void *data, struct slice key, struct slice id, bool *goes_on)
{
    struct search *search = data;
    struct task_row row;
    enum status status = task_read(search->view->txn, search->namespace_id, id, &row);

    (void)key; /* The index entry's value is the task id. */
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    if (task_is_unfinished(&row)) {
        search->found = row.id;
    }
    *goes_on = search->found.size == 0 && --search->n_left > 0;
    return STATUS_OK;
}

static enum status find_unfinished(struct view *view, uint64_t namespace_id, struct key index,
                                   enum list_order order, struct slice *id)
{
    struct search search = {.view = view, .namespace_id = namespace_id, .n_left = WAITING_PARTS};
    const struct view_walk walk = {
        .prefix = index, .order = order, .take = take_unfinished, .data = &search};
    struct buffer position = BUFFER_EMPTY;
    enum status status = view_walk_page(view, &walk, &position);

    buffer_close(&position);
    *id = search.found;
    return status;
}

enum status waiting_explain(struct view *view, uint64_t namespace_id, const struct task_row *task,
                            uint64_t now_ms, struct waiting *waiting)
{
    struct agent_counts counts;
    struct agent_row agent;
    enum namespace_mode mode = NAMESPACE_OPEN;
    enum status status = agent_read(view->txn, namespace_id, task->agent_id, &agent);

    if (status == STATUS_OK) {
        status = agent_read_counts(view->txn, agent.object_id, &counts);
    }
    if (status == STATUS_OK) {
        status = waiting_read_mode(view, namespace_id, &mode);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    *waiting = waiting_judge(task, &agent, &counts, mode, now_ms);
    if (waiting->reason == WAIT_BLOCKED) {
        return find_unfinished(view, namespace_id,
                               key_task_index_prefix(namespace_id, TASK_BY_BLOCKED, task->id),
                               ORDER_DESC, &waiting->task_id);
    }
    if (waiting->reason == WAIT_LANE) {
        return find_unfinished(view, namespace_id,
                               key_lane_task_prefix(agent.object_id, task->lane, true), ORDER_ASC,
                               &waiting->task_id);
    }
    return STATUS_OK;
}

/* --- How long an agent's oldest ready task has waited --- */

/* Scan up to WAITING_READY_TASKS tasks of the ready queue, and lower *@since_ms to the earliest
 * time at which one of them became ready. The sort key is that time minus a priority bonus, so the
 * scan can stop at the first task whose key is at least *@since_ms. */
static enum status find_oldest(struct view *view, uint64_t namespace_id, struct cursor *cursor,
                               struct key first, uint64_t *since_ms)
{
    struct task_row row;
    struct slice found;
    struct slice id;
    uint64_t agent;
    uint64_t place;
    uint64_t number;
    enum status status = cursor_seek(cursor, key_slice(&first), &found, &id);

    for (unsigned i = 0; i < WAITING_READY_TASKS && status == STATUS_OK; i++) {
        if (!key_parse_task_ready(found, &agent, &place, &number)) {
            return STATUS_CORRUPT;
        }
        if (place >= *since_ms) {
            break;
        }
        status = task_read(view->txn, namespace_id, id, &row);
        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
        if (lifecycle_ready_since_ms(&row) < *since_ms) {
            *since_ms = lifecycle_ready_since_ms(&row);
        }
        status = cursor_next(cursor, &found, &id);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

enum status waiting_longest(struct view *view, uint64_t namespace_id, const struct agent_row *agent,
                            const struct agent_counts *counts, uint64_t now_ms, uint64_t *wait_ms)
{
    struct key queue = key_prefix_of_id(KEY_TASK_READY, agent->object_id);
    uint64_t since_ms = UINT64_MAX;
    struct cursor *cursor;
    enum status status = counts->queued == 0 ? STATUS_NOT_FOUND : cursor_open(view->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&queue));
    status = find_oldest(view, namespace_id, cursor, agent_first_ready(agent->object_id, counts),
                         &since_ms);
    cursor_close(cursor);
    *wait_ms = now_ms > since_ms ? now_ms - since_ms : 0;
    return status == STATUS_OK && since_ms == UINT64_MAX ? STATUS_NOT_FOUND : status;
}
