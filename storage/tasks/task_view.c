#include "storage/tasks/task_view.h"

#include "storage/schema/keys.h"
#include "storage/schema/origin.h"
#include "storage/state/view_walk.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/held.h"
#include "storage/tasks/instance.h"
#include "storage/tasks/schedule.h"
#include "storage/tasks/task.h"

/* --- Single rows --- */

enum status view_agent(struct view *view, uint64_t namespace_id, struct slice id,
                       struct agent_row *row, struct agent_counts *counts)
{
    enum status status = agent_read(view->txn, namespace_id, id, row);

    return status == STATUS_OK ? agent_read_counts(view->txn, row->object_id, counts) : status;
}

enum status view_exact_counts(struct view *view, uint64_t namespace_id, const struct agent_row *row,
                              struct agent_counts *counts)
{
    return agent_correct_counts(view->txn, namespace_id, row->id, counts);
}

static enum status read_instance(struct view *view, uint64_t namespace_id, struct slice agent_id,
                                 struct slice id, struct agent_row *agent, struct instance_row *row)
{
    enum status status = agent_read(view->txn, namespace_id, agent_id, agent);

    return status == STATUS_OK ? instance_read(view->txn, agent->object_id, id, row) : status;
}

enum status view_instance(struct view *view, uint64_t namespace_id, struct slice agent_id,
                          struct slice id, struct instance_row *row)
{
    struct agent_row agent;
    enum status status = read_instance(view, namespace_id, agent_id, id, &agent, row);

    return status == STATUS_OK && row->forget_at_ms != 0 ? STATUS_NOT_FOUND : status;
}

enum status view_task(struct view *view, uint64_t namespace_id, struct slice id,
                      struct task_row *row)
{
    return task_read(view->txn, namespace_id, id, row);
}

enum status view_task_values(struct view *view, const struct task_row *row,
                             struct task_values *values)
{
    enum status status = task_read_text(view->txn, row, TASK_PAYLOAD, &values->payload);

    if (status == STATUS_OK) {
        status = task_read_text(view->txn, row, TASK_PROGRESS, &values->progress);
    }
    if (status == STATUS_OK) {
        status = task_read_text(view->txn, row, TASK_ATTEMPTS, &values->attempts);
    }
    return status == STATUS_OK ? task_read_text(view->txn, row, TASK_RESULT, &values->result)
                               : status;
}

/* --- Lists --- */

struct agent_walk {
    struct view *view;
    agent_row_cb cb;
    void *data;
};

static enum status take_agent(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct agent_walk *walk = data;
    struct agent_counts counts;
    struct agent_row row;
    enum status status = agent_row_decode(payload, &row);

    (void)key; /* The row contains the id. */
    if (status == STATUS_OK) {
        status = agent_read_counts(walk->view->txn, row.object_id, &counts);
    }
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row, &counts);
    }
    return status;
}

enum status view_agents(struct view *view, uint64_t namespace_id, enum list_order order,
                        struct buffer *position, agent_row_cb cb, void *data)
{
    struct agent_walk agents = {view, cb, data};
    const struct view_walk walk = {
        .prefix = key_prefix_of_id(KEY_AGENT, namespace_id),
        .order = order,
        .take = take_agent,
        .data = &agents,
    };

    return view_walk_page(view, &walk, position);
}

struct instance_walk {
    instance_row_cb cb;
    void *data;
};

static enum status take_instance(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct instance_walk *walk = data;
    struct instance_row row;
    enum status status = instance_row_decode(payload, &row);

    (void)key; /* The row contains the id. */
    if (status == STATUS_OK && row.forget_at_ms == 0) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_instances(struct view *view, uint64_t namespace_id, struct slice agent_id,
                           enum list_order order, struct buffer *position, instance_row_cb cb,
                           void *data)
{
    struct instance_walk instances = {cb, data};
    struct view_walk walk = {.order = order, .take = take_instance, .data = &instances};
    struct agent_row agent;
    enum status status = agent_read(view->txn, namespace_id, agent_id, &agent);

    if (status != STATUS_OK) {
        return status;
    }
    walk.prefix = key_prefix_of_id(KEY_INSTANCE, agent.object_id);
    return view_walk_page(view, &walk, position);
}

struct task_walk {
    struct view *view;
    uint64_t namespace_id;
    const struct task_filter *filter;
    task_row_cb cb;
    void *data;
};

static bool fits(struct slice wanted, struct slice value)
{
    return wanted.size == 0 || slice_equals(wanted, value);
}

static bool is_wanted(const struct task_filter *filter, const struct task_row *row)
{
    return fits(filter->agent_id, row->agent_id) && fits(filter->session_id, row->session_id) &&
           fits(filter->user_id, row->user_id) && fits(filter->blocks, row->blocks) &&
           fits(filter->parent, row->parent) &&
           (!filter->has_status || filter->status == row->status);
}

static enum status take_task(void *data, struct slice key, struct slice id, bool *taken)
{
    struct task_walk *walk = data;
    struct task_row row;
    enum status status = task_read(walk->view->txn, walk->namespace_id, id, &row);

    (void)key; /* The index entry's value is the task id. */
    if (status == STATUS_OK && is_wanted(walk->filter, &row)) {
        *taken = walk->cb(walk->data, &row);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* Choose the index that is likely to be the most selective for @filter. */
static struct key choose_index(uint64_t namespace_id, const struct task_filter *filter)
{
    unsigned attribute = TASK_BY_NONE;
    struct slice value = slice_of(NULL, 0);

    if (filter->blocks.size > 0) {
        attribute = TASK_BY_BLOCKED;
        value = filter->blocks;
    } else if (filter->parent.size > 0) {
        attribute = TASK_BY_PARENT;
        value = filter->parent;
    } else if (filter->session_id.size > 0) {
        attribute = TASK_BY_SESSION;
        value = filter->session_id;
    } else if (filter->agent_id.size > 0 && filter->has_status &&
               filter->status != TASK_SUCCEEDED) {
        attribute = TASK_BY_AGENT_STATUS + (unsigned)filter->status;
        value = filter->agent_id;
    } else if (filter->user_id.size > 0) {
        attribute = TASK_BY_USER;
        value = filter->user_id;
    } else if (filter->agent_id.size > 0) {
        attribute = TASK_BY_AGENT;
        value = filter->agent_id;
    }
    return key_task_index_prefix(namespace_id, attribute, value);
}

enum status view_tasks(struct view *view, uint64_t namespace_id, const struct task_filter *filter,
                       struct buffer *position, task_row_cb cb, void *data)
{
    struct task_walk tasks = {view, namespace_id, filter, cb, data};
    const struct view_walk walk = {
        .prefix = choose_index(namespace_id, filter),
        .order = filter->order,
        .take = take_task,
        .data = &tasks,
    };

    return view_walk_page(view, &walk, position);
}

/* --- Polls --- */

/* Set *@is_same if @poll reports exactly the tasks that are assigned to the instance, apart from
 * those being cancelled. If the poll still reports such a task, *@is_same is false, so that the
 * worker gets a response that stops it. */
static enum status compare_held(struct view *view, uint64_t namespace_id,
                                const struct poll_operation *poll, bool *is_same)
{
    uint32_t n_matched = 0;
    uint32_t next = 0;
    struct held_tasks held;
    struct task_row row;
    struct slice id;
    enum status status = held_read(view->txn, poll->epoch, &held);

    *is_same = true;
    while (status == STATUS_OK && *is_same && held_next(&held.ids, &id)) {
        const struct held_task *known = held_find(poll, id, &next);

        status = task_read(view->txn, namespace_id, id, &row);
        n_matched += known != NULL ? 1 : 0;
        *is_same =
            status == STATUS_OK &&
            (row.cancelled_at_ms != 0 ? known == NULL : known != NULL && known->epoch == row.epoch);
    }
    *is_same = *is_same && n_matched == poll->n_held;
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

static uint64_t present_ms(const struct view *view)
{
    return view->now_ms > view->state->time_ms ? view->now_ms : view->state->time_ms;
}

static uint64_t next_start_of(const struct agent_row *agent, const struct agent_counts *counts,
                              uint64_t now_ms)
{
    uint64_t by_rate_ms = agent_next_start_ms(agent, counts, now_ms);

    return agent->paused_until_ms > now_ms && agent->paused_until_ms > by_rate_ms
               ? agent->paused_until_ms
               : by_rate_ms;
}

enum status view_next_start(struct view *view, uint64_t namespace_id, struct slice agent_id,
                            uint64_t *next_start_ms)
{
    struct agent_counts counts;
    struct agent_row agent;
    enum status status = view_agent(view, namespace_id, agent_id, &agent, &counts);

    if (status == STATUS_OK) {
        *next_start_ms = next_start_of(&agent, &counts, present_ms(view));
    }
    return status;
}

static enum status can_take(struct view *view, const struct agent_row *agent,
                            const struct poll_operation *poll, struct poll_view *found, bool *can)
{
    struct key queue = key_prefix_of_id(KEY_TASK_READY, agent->object_id);
    uint64_t now_ms = present_ms(view);
    struct agent_counts counts;
    struct slice payload;
    struct slice key;
    struct key first;
    enum status status = agent_read_counts(view->txn, agent->object_id, &counts);

    *can = false;
    if (status != STATUS_OK || poll->take == 0 || poll->n_held >= LIMIT_HELD_TASKS) {
        return status;
    }
    first = agent_first_ready(agent->object_id, &counts);
    status = txn_seek(view->txn, key_slice(&first), key_slice(&queue), &key, &payload);
    if (status != STATUS_OK) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    found->next_start_ms = next_start_of(agent, &counts, now_ms);
    *can = agent_room(agent, &counts, now_ms) > 0;
    return status;
}

enum status view_poll(struct view *view, uint64_t namespace_id, const struct poll_operation *poll,
                      struct poll_view *found)
{
    struct instance_row instance;
    struct agent_row agent;
    bool is_same;
    bool can = false;
    enum status status =
        read_instance(view, namespace_id, poll->agent_id, poll->instance_id, &agent, &instance);

    *found = (struct poll_view){.outlook = POLL_IS_UNKNOWN};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    found->agent = agent.object_id;
    found->epoch = instance.epoch;
    found->ttl_ms = instance.ttl_ms;
    status = origin_current_epoch(view->txn, &found->epoch);
    if (status != STATUS_OK || found->epoch == 0) {
        return status;
    }
    if (found->epoch != poll->epoch) {
        found->outlook = POLL_IS_FENCED;
        return STATUS_OK;
    }
    status = compare_held(view, namespace_id, poll, &is_same);
    if (status == STATUS_OK && is_same) {
        status = can_take(view, &agent, poll, found, &can);
    }
    found->can_take = can;
    found->outlook = instance.forget_at_ms != 0 || !is_same || can ? POLL_HAS_WORK : POLL_WAITS;
    return status;
}

enum status view_ready(struct view *view, uint64_t namespace_id, struct slice agent_id,
                       uint64_t now_ms, uint32_t most, struct ready_view *ready)
{
    struct agent_counts counts;
    struct agent_row agent;
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    struct key prefix;
    struct key first;
    uint64_t place;
    uint64_t room;
    uint64_t id;
    enum status status = view_agent(view, namespace_id, agent_id, &agent, &counts);

    *ready = (struct ready_view){0};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    now_ms = now_ms > present_ms(view) ? now_ms : present_ms(view);
    ready->next_start_ms = next_start_of(&agent, &counts, now_ms);
    room = agent_room(&agent, &counts, now_ms);
    prefix = key_prefix_of_id(KEY_TASK_READY, agent.object_id);
    first = agent_first_ready(agent.object_id, &counts);
    status = cursor_open(view->txn, &cursor);
    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&prefix));
    status = cursor_seek(cursor, key_slice(&first), &found, &payload);
    if (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix)) &&
        !key_parse_task_ready(found, &id, &place, &ready->first)) {
        status = STATUS_CORRUPT;
    }
    while (status == STATUS_OK && ready->n_tasks < most && ready->n_tasks < room &&
           slice_starts_with(found, key_slice(&prefix))) {
        ready->n_tasks++;
        status = cursor_next(cursor, &found, &payload);
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* --- Leases --- */

enum status view_leases(struct view *view, lease_cb cb, void *data)
{
    struct key prefix = key_prefix(KEY_LEASE);
    struct lease_row row;
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    uint64_t epoch;
    enum status status = cursor_open(view->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK && key_parse_id(found, KEY_LEASE, &epoch)) {
        status = lease_row_decode(payload, &row);
        if (status == STATUS_OK) {
            cb(data, epoch, row.ttl_ms);
            status = cursor_next(cursor, &found, &payload);
        }
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status view_lease(struct view *view, uint64_t epoch)
{
    struct key key = key_lease(epoch);
    struct slice payload;

    return txn_get(view->txn, key_slice(&key), &payload);
}

enum status view_changed_lease(struct view *view, uint64_t namespace_id, struct slice name,
                               uint64_t *epoch, uint64_t *ttl_ms)
{
    const uint8_t *end = memchr(name.data, '/', name.size);
    struct instance_row row;
    enum status status;

    if (end == NULL) {
        return STATUS_CORRUPT;
    }
    status = view_instance(view, namespace_id, slice_of(name.data, (size_t)(end - name.data)),
                           slice_from(name, (size_t)(end - name.data) + 1), &row);
    if (status == STATUS_OK) {
        *epoch = row.epoch;
        *ttl_ms = row.ttl_ms;
    }
    return status;
}

/* --- Schedules --- */

enum status view_schedule(struct view *view, uint64_t namespace_id, struct slice id,
                          struct schedule_row *row)
{
    return schedule_read(view->txn, namespace_id, id, row);
}

struct schedule_walk {
    schedule_row_cb cb;
    void *data;
};

static enum status take_schedule(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct schedule_walk *walk = data;
    struct schedule_row row;
    enum status status = schedule_row_decode(payload, &row);

    (void)key; /* The row contains the id. */
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_schedules(struct view *view, uint64_t namespace_id, enum list_order order,
                           struct buffer *position, schedule_row_cb cb, void *data)
{
    struct schedule_walk schedules = {cb, data};
    const struct view_walk walk = {
        .prefix = key_prefix_of_id(KEY_SCHEDULE, namespace_id),
        .order = order,
        .take = take_schedule,
        .data = &schedules,
    };

    return view_walk_page(view, &walk, position);
}

struct planned_walk {
    struct view *view;
    due_schedule_cb cb;
    void *data;
};

static enum status take_planned(void *data, struct slice key, struct slice payload, bool *taken)
{
    const struct planned_walk *walk = data;
    struct schedule_row row;
    uint64_t namespace_id;
    uint64_t due_ms;
    struct slice id;
    enum status status = key_parse_schedule_due(key, &due_ms, &namespace_id, &id)
                             ? schedule_read(walk->view->txn, namespace_id, id, &row)
                             : STATUS_CORRUPT;

    (void)payload;
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, namespace_id, &row);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

enum status view_planned_schedules(struct view *view, struct buffer *position, due_schedule_cb cb,
                                   void *data)
{
    struct planned_walk schedules = {view, cb, data};
    const struct view_walk walk = {
        .prefix = key_prefix(KEY_SCHEDULE_DUE),
        .order = ORDER_ASC,
        .take = take_planned,
        .data = &schedules,
    };

    return view_walk_page(view, &walk, position);
}

enum status view_due_schedules(struct view *view, uint64_t now_ms, due_schedule_cb cb, void *data)
{
    struct key prefix = key_prefix(KEY_SCHEDULE_DUE);
    struct schedule_row row;
    struct cursor *cursor;
    uint64_t namespace_id;
    struct slice payload;
    struct slice found;
    struct slice id;
    uint64_t due_ms;
    bool goes_on = true;
    enum status status = cursor_open(view->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK && goes_on &&
           key_parse_schedule_due(found, &due_ms, &namespace_id, &id) && due_ms <= now_ms) {
        status = schedule_read(view->txn, namespace_id, id, &row);
        if (status == STATUS_OK) {
            goes_on = cb(data, namespace_id, &row);
            status = cursor_next(cursor, &found, &payload);
        }
    }
    cursor_close(cursor);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_CORRUPT;
    }
    return status == STATUS_END ? STATUS_OK : status;
}
