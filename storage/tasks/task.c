#include "storage/tasks/task.h"

#include "base/core/check.h"
#include "storage/state/expiry.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/held.h"
#include "storage/tasks/steps/children.h"

/* --- Reading --- */

enum status task_read(struct txn *txn, uint64_t namespace_id, struct slice id, struct task_row *row)
{
    struct key key = key_task(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? task_row_decode(payload, row) : status;
}

static uint64_t *size_of(struct task_row *row, enum task_text which)
{
    switch (which) {
    case TASK_PAYLOAD:
        return &row->payload_bytes;
    case TASK_PROGRESS:
        return &row->progress_bytes;
    case TASK_ATTEMPTS:
        return &row->attempts_bytes;
    case TASK_RESULT:
    case TASK_TEXTS:
        break;
    }
    return &row->result_bytes;
}

enum status task_read_text(struct txn *txn, const struct task_row *row, enum task_text which,
                           struct slice *text)
{
    struct task_row copy = *row;
    struct key key = key_task_text(row->object_id, which);
    enum status status;

    *text = slice_of(NULL, 0);
    if (*size_of(&copy, which) == 0) {
        return STATUS_OK;
    }
    status = txn_get(txn, key_slice(&key), text);
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

enum status lane_read(struct txn *txn, uint64_t agent, struct slice lane, struct lane_row *row)
{
    struct key key = key_lane(agent, lane);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? lane_row_decode(payload, row) : status;
}

/* --- Index entries --- */

enum entry {
    /* These entries never change while the task exists. */
    ENTRY_ALL,
    ENTRY_AGENT,
    ENTRY_BLOCKED,
    ENTRY_PARENT,
    /* These entries can change when when_busy "replace" gives the task new contents. */
    ENTRY_SESSION,
    ENTRY_USER,
    /* These entries depend on the task's status and queue position. */
    ENTRY_STATUS,
    ENTRY_READY,
    ENTRY_WAITING,
    ENTRY_ACTIVE,
    ENTRY_ACTIVE_CHILD,
    ENTRY_KEPT,
    ENTRIES
};

static struct key index_key(uint64_t namespace_id, const struct task_row *row, unsigned attribute,
                            struct slice value)
{
    return key_task_index(namespace_id, attribute, value, row->object_id);
}

/* Build the key of index entry @entry for @row. Returns false if the task has no such entry. */
static bool find_entry(uint64_t namespace_id, const struct task_row *row, enum entry entry,
                       struct key *key)
{
    bool exists = true;

    switch (entry) {
    case ENTRY_ALL:
        *key = index_key(namespace_id, row, TASK_BY_NONE, slice_of(NULL, 0));
        break;
    case ENTRY_AGENT:
        *key = index_key(namespace_id, row, TASK_BY_AGENT, row->agent_id);
        break;
    case ENTRY_SESSION:
        exists = row->session_id.size > 0;
        *key = index_key(namespace_id, row, TASK_BY_SESSION, row->session_id);
        break;
    case ENTRY_USER:
        exists = row->user_id.size > 0;
        *key = index_key(namespace_id, row, TASK_BY_USER, row->user_id);
        break;
    case ENTRY_BLOCKED:
        exists = row->blocks.size > 0;
        *key = index_key(namespace_id, row, TASK_BY_BLOCKED, row->blocks);
        break;
    case ENTRY_PARENT:
        exists = row->parent.size > 0;
        if (exists) {
            *key = index_key(namespace_id, row, TASK_BY_PARENT, row->parent);
        }
        break;
    case ENTRY_STATUS:
        exists = row->status != TASK_SUCCEEDED;
        *key = index_key(namespace_id, row, TASK_BY_AGENT_STATUS + (unsigned)row->status,
                         row->agent_id);
        break;
    case ENTRY_READY:
        exists = row->place == PLACE_READY;
        *key = key_task_ready(row->agent_object_id, row->place_number, row->object_id);
        break;
    case ENTRY_WAITING:
        exists = row->place == PLACE_LANE;
        if (exists) {
            *key = key_lane_task(row->agent_object_id, row->lane, false, row->place_number);
        }
        break;
    case ENTRY_ACTIVE:
        exists = row->is_active;
        if (exists) {
            *key = key_lane_task(row->agent_object_id, row->lane, true, row->object_id);
        }
        break;
    case ENTRY_ACTIVE_CHILD:
        exists = task_is_active_child(row);
        if (exists) {
            *key = index_key(namespace_id, row, TASK_BY_PARENT_ACTIVE, row->parent);
        }
        break;
    case ENTRY_KEPT:
        exists = task_is_kept(row);
        if (exists) {
            *key = row->parent.size > 0
                       ? index_key(namespace_id, row, TASK_BY_PARENT_KEPT, row->parent)
                       : index_key(namespace_id, row, TASK_BY_KEEPER, row->blocks);
        }
        break;
    case ENTRIES:
        exists = false;
        break;
    }
    return exists;
}

static enum status move_entry(struct txn *txn, uint64_t namespace_id, enum entry entry,
                              const struct task_row *was, const struct task_row *now)
{
    struct key old_key;
    struct key new_key;
    bool was_there = was != NULL && find_entry(namespace_id, was, entry, &old_key);
    bool is_there = now != NULL && find_entry(namespace_id, now, entry, &new_key);
    enum status status = STATUS_OK;

    if (was_there && is_there && slice_equals(key_slice(&old_key), key_slice(&new_key))) {
        return STATUS_OK;
    }
    if (was_there) {
        status = txn_delete(txn, key_slice(&old_key));
        status = status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    if (status == STATUS_OK && is_there) {
        txn_add(txn, key_slice(&new_key), now->id);
    }
    return status;
}

/* Update the instances' lists of held tasks if the task starts, stops or changes its holder. */
static enum status move_held(struct execution *execution, uint64_t namespace_id,
                             const struct task_row *was, const struct task_row *now)
{
    uint64_t old_epoch = was != NULL && was->status == TASK_RUNNING ? was->holder_epoch : 0;
    uint64_t new_epoch = now != NULL && now->status == TASK_RUNNING ? now->holder_epoch : 0;
    enum status status = STATUS_OK;

    if (old_epoch != new_epoch && old_epoch != 0) {
        status = held_remove(execution, old_epoch, was->id);
    }
    if (old_epoch != new_epoch && new_epoch != 0 && status == STATUS_OK) {
        status = held_add(execution, new_epoch, namespace_id, now->id);
    }
    return status;
}

/* The first index entry that may differ between @was and @now; earlier ones are unchanged. */
static enum entry first_to_move(const struct task_row *was, const struct task_row *now)
{
    if (was == NULL || now == NULL) {
        return ENTRY_ALL;
    }
    return slice_equals(was->session_id, now->session_id) &&
                   slice_equals(was->user_id, now->user_id)
               ? ENTRY_STATUS
               : ENTRY_SESSION;
}

static enum status move_entries(struct execution *execution, uint64_t namespace_id,
                                const struct task_row *was, const struct task_row *now)
{
    enum entry first = first_to_move(was, now);
    enum status status = STATUS_OK;

    for (unsigned i = first; i < ENTRIES && status == STATUS_OK; i++) {
        status = move_entry(execution->txn, namespace_id, (enum entry)i, was, now);
    }
    return status == STATUS_OK ? move_held(execution, namespace_id, was, now) : status;
}

/* --- Lanes --- */

struct part {
    uint64_t unfinished;
    uint64_t active;
    uint64_t waiting;
};

static struct part part_of(const struct task_row *row)
{
    if (row == NULL || row->lane.size == 0) {
        return (struct part){0};
    }
    return (struct part){.unfinished = task_is_unfinished(row) ? 1 : 0,
                         .active = row->is_active ? 1 : 0,
                         .waiting = row->place == PLACE_LANE ? 1 : 0};
}

static enum status write_lane(struct txn *txn, const struct task_row *task,
                              const struct lane_row *lane)
{
    struct key key = key_lane(task->agent_object_id, task->lane);
    struct buffer payload = BUFFER_EMPTY;
    enum status status;

    if (lane->unfinished == 0) {
        CHECK(lane->active == 0 && lane->waiting == 0);
        return txn_delete(txn, key_slice(&key));
    }
    lane_row_encode(lane, &payload);
    status = txn_put(txn, key_slice(&key), buffer_slice(&payload));
    buffer_close(&payload);
    return status;
}

static enum status count_in_lane(struct txn *txn, const struct task_row *was,
                                 const struct task_row *now)
{
    const struct task_row *task = now != NULL ? now : was;
    struct part old_part = part_of(was);
    struct part new_part = part_of(now);
    struct lane_row lane;
    enum status status;

    if (task->lane.size == 0 || memcmp(&old_part, &new_part, sizeof old_part) == 0) {
        return STATUS_OK;
    }
    status = lane_read(txn, task->agent_object_id, task->lane, &lane);
    if (status == STATUS_NOT_FOUND) {
        lane = (struct lane_row){0};
    } else if (status != STATUS_OK) {
        return status;
    }
    lane.unfinished += new_part.unfinished - old_part.unfinished; /* Wraps around to subtract. */
    lane.active += new_part.active - old_part.active;
    lane.waiting += new_part.waiting - old_part.waiting;
    if (old_part.waiting > new_part.waiting && new_part.active > 0) {
        /* Waiting tasks become active in order, so the remaining ones have higher numbers. */
        lane.first_number = was->place_number + 1;
    }
    if (now != NULL && new_part.waiting > old_part.waiting) {
        lane.next_number = now->place_number + 1;
    }
    if (now != NULL && (was == NULL || lane.newest.size == 0)) {
        lane.newest = now->id;
    }
    return write_lane(txn, task, &lane);
}

/* --- Writing --- */

enum status task_write_text(struct txn *txn, struct task_row *row, enum task_text which,
                            struct slice text)
{
    struct key key = key_task_text(row->object_id, which);
    uint64_t *size = size_of(row, which);
    enum status status = STATUS_OK;

    CHECK(row->object_id != 0);
    if (text.size > 0 && *size == 0) {
        txn_add(txn, key_slice(&key), text);
    } else if (text.size > 0) {
        status = txn_put(txn, key_slice(&key), text);
    } else if (*size > 0) {
        status = txn_delete(txn, key_slice(&key));
    }
    *size = text.size;
    return status;
}

/* The size of a task, as counted toward the namespace's bytes. */
static uint64_t bytes_of(const struct task_row *row)
{
    return row->id.size + row->payload_bytes + row->progress_bytes + row->result_bytes +
           row->attempts_bytes + row->step_bytes;
}

/* Add @row to the namespace's counters if @in is true; otherwise subtract it. */
static void count(struct namespace_counters *counters, const struct task_row *row, bool in)
{
    uint64_t sign = in ? 1 : UINT64_MAX; /* Unsigned wraparound: adding UINT64_MAX subtracts 1. */

    counters->tasks_by_status[row->status] += sign;
    counters->bytes += sign * bytes_of(row);
}

static enum status write_row(struct execution *execution, bool is_new, const struct task_row *row)
{
    struct key key = key_task(execution->ns.id, row->id);
    struct buffer *payload = &execution->scratch;

    buffer_clear(payload);
    task_row_encode(row, payload);
    if (is_new) {
        txn_add(execution->txn, key_slice(&key), buffer_slice(payload));
        return STATUS_OK;
    }
    return txn_put(execution->txn, key_slice(&key), buffer_slice(payload));
}

/* Remove the task's records, and queue its steps for purging. Does not update the namespace's or
 * the agent's counters. */
static enum status remove_records(struct execution *execution, uint64_t namespace_id,
                                  const struct task_row *row)
{
    struct txn *txn = execution->txn;
    struct task_row copy = *row;
    struct key key = key_task(namespace_id, row->id);
    enum status status = expiry_set(txn, DUE_TASK, namespace_id, row->id, row->due_ms, 0);

    if (status == STATUS_OK) {
        status = move_entries(execution, namespace_id, row, NULL);
    }
    if (status == STATUS_OK) {
        status = count_in_lane(txn, row, NULL);
    }
    if (status == STATUS_OK && row->steps > 0) {
        status = purge_add_steps(txn, row->object_id);
    }
    for (unsigned i = 0; i < TASK_TEXTS && status == STATUS_OK; i++) {
        status = task_write_text(txn, &copy, (enum task_text)i, slice_of(NULL, 0));
    }
    return status == STATUS_OK ? txn_delete(txn, key_slice(&key)) : status;
}

static enum status write_records(struct execution *execution, const struct task_row *was,
                                 const struct task_row *now)
{
    struct txn *txn = execution->txn;
    enum status status = expiry_set(txn, DUE_TASK, execution->ns.id, now->id,
                                    was != NULL ? was->due_ms : 0, now->due_ms);

    if (status == STATUS_OK) {
        status = move_entries(execution, execution->ns.id, was, now);
    }
    if (status == STATUS_OK) {
        status = count_in_lane(txn, was, now);
    }
    return status == STATUS_OK ? write_row(execution, was == NULL, now) : status;
}

enum status task_save(struct execution *execution, const struct task_row *was, struct task_row *now)
{
    const struct task_row *task = now != NULL ? now : was;
    enum status status;

    CHECK(task != NULL);
    if (was != NULL) {
        count(&execution->counters, was, false);
    }
    if (now != NULL) {
        bool is_side_effect = execution->in_bulk && was != NULL && was->status == now->status;

        now->revision_before_bulk = is_side_effect ? task_own_revision(was) : 0;
        now->revision = execution->revision;
        count(&execution->counters, now, true);
    }
    execution_note_change(execution, RESOURCE_TASK, now != NULL ? CHANGE_PUT : CHANGE_DELETE,
                          task->id, task->agent_id, task->user_id);
    status = agent_count_task(execution, was, now);
    if (status == STATUS_OK && now == NULL) {
        status = children_release(execution, was);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return now != NULL ? write_records(execution, was, now)
                       : remove_records(execution, execution->ns.id, was);
}

enum status task_abandon(struct execution *execution, uint64_t namespace_id, struct slice id,
                         uint32_t *budget)
{
    struct task_row row;
    enum status status = task_read(execution->txn, namespace_id, id, &row);

    if (status != STATUS_OK) {
        return status;
    }
    task_spend(budget);
    return remove_records(execution, namespace_id, &row);
}
