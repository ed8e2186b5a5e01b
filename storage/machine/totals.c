#include "storage/machine/totals.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "storage/schema/quota.h"
#include "storage/state/view_walk.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/life.h"
#include "storage/tasks/task.h"

#define PERIOD_MS 5000u
#define REST_PERIODS                                                                               \
    20 /* Of the time that adding up took: more agents do not take more of a core. */
/* Tasks of one agent that are looked at. One that waits behind so many others that are more urgent
 * is not found. */
#define LOOKED_AT 64

struct totals {
    struct store *store;
    pthread_t thread;
    pthread_mutex_t mutex; /* Guards what follows. */
    pthread_cond_t wake;
    atomic_bool is_stopping;
    struct totals_sums sums;
    uint64_t added_up_ms; /* By clock_ms(); 0: never. */
};

struct sum {
    struct view *view;
    struct totals_sums *sums;
    uint64_t now_ms;
    uint64_t ready_since_ms; /* Of the task that waits for longest. */
    uint64_t namespace_id;   /* The last one that was looked up, and ... */
    bool exists;             /* ... whether it is there. */
    enum status status;
};

/* --- Namespaces --- */

static bool add_namespace(void *data, const struct namespace_row *row)
{
    struct sum *sum = data;
    struct totals_sums *sums = sum->sums;
    struct namespace_counters counters;

    sum->status = view_counters(sum->view, row->id, &counters);
    if (sum->status != STATUS_OK) {
        return false;
    }
    for (unsigned i = 0; i < SESSION_STATUSES; i++) {
        sums->sessions_by_status[i] += counters.sessions_by_status[i];
    }
    for (unsigned i = 0; i < TASK_STATUSES; i++) {
        sums->tasks_by_status[i] += counters.tasks_by_status[i];
    }
    sums->answer_bytes += counters.answer_bytes;
    for (enum quota quota = 0; quota < QUOTAS; quota++) {
        double used = row->quotas[quota] == 0
                          ? 0
                          : (double)quota_used(quota, &counters) / (double)row->quotas[quota];

        sums->quota_used = used > sums->quota_used ? used : sums->quota_used;
    }
    return true;
}

static enum status walk_namespaces(struct sum *sum, struct buffer *position)
{
    enum status status = view_namespaces(sum->view, ORDER_ASC, position, add_namespace, sum);

    return sum->status != STATUS_OK ? sum->status : status;
}

/* --- Agents --- */

/* Urgent tasks are the first ones, but others may have waited for longer. None has that stands
 * behind the time since which another one waits. */
static enum status find_longest_wait(struct sum *sum, uint64_t namespace_id, uint64_t agent,
                                     const struct agent_counts *counts)
{
    struct key queue = key_prefix_of_id(KEY_TASK_READY, agent);
    struct key first = agent_first_ready(agent, counts);
    struct cursor *cursor;
    struct task_row row;
    struct slice found;
    struct slice id;
    uint64_t place;
    uint64_t number;
    enum status status = cursor_open(sum->view->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&first), &found, &id);
    for (unsigned i = 0;
         i < LOOKED_AT && status == STATUS_OK && slice_starts_with(found, key_slice(&queue)); i++) {
        if (!key_parse_task_ready(found, &agent, &place, &number)) {
            status = STATUS_CORRUPT;
            break;
        }
        if (place >= sum->ready_since_ms) {
            break;
        }
        status = task_read(sum->view->txn, namespace_id, id, &row);
        if (status == STATUS_OK) {
            uint64_t since_ms = life_ready_since_ms(&row);

            sum->ready_since_ms = since_ms < sum->ready_since_ms ? since_ms : sum->ready_since_ms;
            status = cursor_next(cursor, &found, &id);
        }
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* What a deleted namespace had is removed later. */
static enum status look_up_namespace(struct sum *sum, uint64_t id)
{
    struct slice name;
    enum status status;

    if (id == sum->namespace_id) {
        return STATUS_OK;
    }
    status = view_namespace_name(sum->view, id, &name);
    sum->namespace_id = id;
    sum->exists = status == STATUS_OK;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status add_agent(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct sum *sum = data;
    struct agent_counts counts;
    struct agent_row row;
    uint64_t namespace_id;
    struct slice id;
    enum status status = agent_row_decode(payload, &row);

    (void)taken; /* All of them are. */
    if (status == STATUS_OK && !key_parse_id_name(key, KEY_AGENT, &namespace_id, &id)) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        status = look_up_namespace(sum, namespace_id);
    }
    if (status != STATUS_OK || !sum->exists) {
        return status;
    }
    status = agent_read_counts(sum->view->txn, row.object_id, &counts);
    if (status != STATUS_OK || counts.queued == 0 || row.paused_until_ms > sum->now_ms) {
        return status;
    }
    return find_longest_wait(sum, namespace_id, row.object_id, &counts);
}

static enum status walk_agents(struct sum *sum, struct buffer *position)
{
    const struct view_walk walk = {
        .prefix = key_prefix(KEY_AGENT), .order = ORDER_ASC, .take = add_agent, .data = sum};

    sum->namespace_id = 0;
    return view_walk_page(sum->view, &walk, position);
}

/* --- All of it --- */

/* Page by page: a view that stays open keeps LMDB from using freed space. */
static enum status walk_all(struct store *store, struct sum *sum, const atomic_bool *is_stopping,
                            enum status (*walk_page)(struct sum *, struct buffer *),
                            struct error *error)
{
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    do {
        status = view_begin(store, sum->view, error);
        if (status != STATUS_OK) {
            break;
        }
        status = walk_page(sum, &position);
        view_end(sum->view);
        if (status != STATUS_OK) {
            (void)error_set(error, status, "could not add up what the namespaces hold: %s",
                            status_text(status));
        } else if (atomic_load(is_stopping)) {
            status = STATUS_CANCELED;
        }
    } while (status == STATUS_OK && position.size > 0);
    buffer_close(&position);
    return status;
}

enum status totals_add_up(struct store *store, struct view *view, uint64_t now_ms,
                          const atomic_bool *is_stopping, struct totals_sums *sums,
                          struct error *error)
{
    struct totals_sums added = {.longest_wait_ms = 0};
    struct sum sum = {.view = view, .sums = &added, .now_ms = now_ms, .ready_since_ms = now_ms};
    enum status status = walk_all(store, &sum, is_stopping, walk_namespaces, error);

    if (status == STATUS_OK) {
        status = walk_all(store, &sum, is_stopping, walk_agents, error);
    }
    if (status == STATUS_OK) {
        added.longest_wait_ms = now_ms - sum.ready_since_ms;
        *sums = added;
    }
    return status;
}

/* --- The thread --- */

/* The cluster's time goes on while nothing is written, and the state's does not. */
struct clock {
    uint64_t state_ms;
    uint64_t read_ms; /* By clock_ms(), when the state first had that time. */
};

static enum status read_clock(struct store *store, struct view *view, struct clock *clock,
                              struct error *error)
{
    enum status status = view_begin(store, view, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (view->state->time_ms != clock->state_ms) {
        *clock = (struct clock){view->state->time_ms, clock_ms()};
    }
    view_end(view);
    return STATUS_OK;
}

static void add_up(struct totals *totals, struct view *view, struct clock *clock)
{
    struct totals_sums sums;
    struct error error;
    uint64_t now_ms;
    enum status status = read_clock(totals->store, view, clock, &error);

    if (status == STATUS_OK) {
        now_ms = clock->state_ms + clock_ms() - clock->read_ms;
        status = totals_add_up(totals->store, view, now_ms, &totals->is_stopping, &sums, &error);
    }
    if (status != STATUS_OK) {
        if (status != STATUS_CANCELED) {
            log_warn("store", "%s", error.text);
        }
        return;
    }
    CHECK(pthread_mutex_lock(&totals->mutex) == 0);
    totals->sums = sums;
    totals->added_up_ms = clock_ms();
    CHECK(pthread_mutex_unlock(&totals->mutex) == 0);
}

/* False: the thread is to end. */
static bool rest(struct totals *totals, uint64_t took_ms)
{
    uint64_t rest_ms = took_ms * REST_PERIODS > PERIOD_MS ? took_ms * REST_PERIODS : PERIOD_MS;
    uint64_t until_ns = clock_ns() + rest_ms * 1000000;

    CHECK(pthread_mutex_lock(&totals->mutex) == 0);
    while (!atomic_load(&totals->is_stopping) &&
           clock_condition_wait(&totals->wake, &totals->mutex, until_ns)) {
    }
    CHECK(pthread_mutex_unlock(&totals->mutex) == 0);
    return !atomic_load(&totals->is_stopping);
}

static void *run(void *data)
{
    struct totals *totals = data;
    struct clock clock = {0};
    struct view view = {0};
    uint64_t began_ms;

    thread_set_name("totals");
    thread_give_way();
    do {
        began_ms = clock_ms();
        add_up(totals, &view, &clock);
    } while (rest(totals, clock_ms() - began_ms));
    view_close(&view);
    return NULL;
}

enum status totals_open(struct store *store, struct totals **totals, struct error *error)
{
    struct totals *opened = memory_new_zeroed(1, sizeof *opened);
    enum status status;

    opened->store = store;
    CHECK(pthread_mutex_init(&opened->mutex, NULL) == 0);
    clock_condition_init(&opened->wake);
    status = thread_start(&opened->thread, "totals", run, opened, error);
    if (status != STATUS_OK) {
        CHECK(pthread_cond_destroy(&opened->wake) == 0);
        CHECK(pthread_mutex_destroy(&opened->mutex) == 0);
        free(opened);
        return status;
    }
    *totals = opened;
    return STATUS_OK;
}

bool totals_get(struct totals *totals, struct totals_sums *sums)
{
    uint64_t added_up_ms;

    CHECK(pthread_mutex_lock(&totals->mutex) == 0);
    *sums = totals->sums;
    added_up_ms = totals->added_up_ms;
    CHECK(pthread_mutex_unlock(&totals->mutex) == 0);
    if (sums->longest_wait_ms > 0) {
        sums->longest_wait_ms += clock_ms() - added_up_ms;
    }
    return added_up_ms != 0;
}

void totals_close(struct totals *totals)
{
    if (totals == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&totals->mutex) == 0);
    atomic_store(&totals->is_stopping, true);
    CHECK(pthread_cond_signal(&totals->wake) == 0);
    CHECK(pthread_mutex_unlock(&totals->mutex) == 0);
    CHECK(pthread_join(totals->thread, NULL) == 0);
    CHECK(pthread_cond_destroy(&totals->wake) == 0);
    CHECK(pthread_mutex_destroy(&totals->mutex) == 0);
    free(totals);
}
