/* The apply thread takes work from a queue, in order.
 *
 * 1. applier_push() links the work and wakes the thread.
 * 2. The thread takes all that is queued. It executes each entry, commits, publishes what is
 *    visible, posts the waits that are satisfied, and gives the work back.
 * 3. When enough is unflushed, or it is old enough, or durability is asked for, it freezes that and
 *    wakes the flush thread. throttle.h has the delays.
 * 4. The flush thread flushes, and wakes the apply thread, which gives back the work that asked for
 *    durability before the flush began.
 *
 * When nothing is to be flushed, the flush thread scrubs now and then (scrub.h).
 *
 * If execution is faster than flushing, it slows down (throttle.h), and waits when the room for
 * what is unflushed is full beside the flush that runs. That room shrinks with the free disk space.
 *
 * What can go wrong: any failure of the machine or a flush is told by on_failure() once, and
 * nothing is executed, flushed or given back from then on; the process is about to end. If it
 * closes the applier first, that gives the remaining work back as dropped. */
#include "storage/machine/applier.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/foreground.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "base/os/watchdog.h"
#include "storage/kv/flush/disk_space.h"
#include "storage/kv/flush/last_flush.h"
#include "storage/kv/flush/paced_writes.h"
#include "storage/kv/flush/throttle.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/machine/rates.h"
#include "storage/machine/warm_appends.h"

#define MS_NS 1000000u
#define MEASURE_DISK_NS (100 * MS_NS)
/* A flush of more than this part of the free disk space is worth an additional commit. */
#define LARGE_FLUSH_PARTS 8u

struct applier {
    struct applier_options options;
    struct machine *machine;
    struct warmer *warmer;
    pthread_t thread;

    pthread_t flusher;

    /* Guarded by the mutex. */
    pthread_mutex_t mutex;
    pthread_cond_t wake; /* The apply thread: for work, or after a flush. */
    pthread_cond_t wake_flusher;
    struct queue work;
    struct queue waits; /* struct visibility_wait, in no order. */
    bool closing;
    bool is_flushing; /* From the freeze to the end of the flush. */
    bool has_flushed; /* A flush ended, and the apply thread has not seen it. */
    bool flusher_closing;
    uint64_t frozen_disk_bytes; /* The most that the flush can add to the file: an estimate. */

    /* Written by the apply thread (and queued_* by pushers, flush* by the flusher), read by anyone.
     */
    atomic_size_t queued_bytes;
    atomic_uint_least64_t queued_entries;
    atomic_uint_least64_t visible_index;
    atomic_uint_least64_t visible_revision;
    atomic_uint_least64_t visible_time_ms;
    atomic_uint_least64_t next_due_ms;
    atomic_uint_least64_t entries;
    atomic_uint_least64_t commands;
    atomic_uint_least64_t tasks_ended[TASK_STATUSES];
    atomic_uint_least64_t outage_waits;
    atomic_uint_least64_t flushes;
    atomic_uint_least64_t flush_nanoseconds;
    atomic_uint_least64_t scrubs;
    atomic_uint_least64_t scrub_records;
    atomic_uint_least64_t scrub_progress_records;
    atomic_uint_least64_t scrub_nanoseconds;
    atomic_uint_least64_t scrub_ended_ns;
    atomic_bool failed;
    atomic_uint flush_haste_percent; /* See paced_writes_begin(). */
    atomic_uint_least64_t last_flush_ns;

    struct scrub_schedule scrub; /* The flush thread's own. */

    /* The apply thread's own. */
    struct applied *current;
    struct budget room;   /* options.budget, reduced to the free disk space. */
    uint64_t room_due_ns; /* When that is measured again. */
    struct maintenance_meter meter;
    struct queue asked;    /* Work that wants durability: for the next flush. */
    uint64_t asked_ns;     /* When the first of it came. */
    bool may_wait;         /* All of it. */
    struct queue promised; /* For the flush that runs. */
    struct queue dropped;  /* After a failure. */
    uint64_t oldest_ns;    /* When the oldest unflushed entry was executed; 0: there is none. */
    unsigned delay_percent; /* Of the flush delay, for the next flush. */
    uint64_t flush_due_ns;  /* See plan_flush_ns(). */
    uint64_t flush_began_ns;
    bool is_behind;      /* Execution was slowed down in the flush before. */
    double used;         /* Of the room for what is unflushed, after the last entry. */
    uint64_t rest_ns;    /* That is owed. */
    uint64_t resumed_ns; /* After the last entry, and its rest. */
    unsigned random;
    struct log_limit lost_workers;
};

/* All nodes execute the same entries at the same time. If they flushed at the same time too, they
 * would do it against each other, where they share a disk. */
static void note_oldest_unflushed(struct applier *applier)
{
    applier->oldest_ns = clock_ns();
    applier->delay_percent = 50 + (unsigned)rand_r(&applier->random) % 51;
}

static void lock(struct applier *applier)
{
    CHECK(pthread_mutex_lock(&applier->mutex) == 0);
}

static void unlock(struct applier *applier)
{
    CHECK(pthread_mutex_unlock(&applier->mutex) == 0);
}

static void fail(struct applier *applier, const struct error *error)
{
    if (!atomic_exchange(&applier->failed, true)) {
        applier->options.on_failure(applier->options.data, error);
    }
}

static void give_to_owner(struct applier *applier, struct applied *work)
{
    if (applier->failed) {
        queue_push(&applier->dropped, &work->link);
    } else if (work->on_done != NULL) {
        work->on_done(work);
    } else {
        applier->options.on_done(applier->options.data, work);
    }
}

/* --- Visibility --- */

static bool is_visible(const struct applier *applier, const struct visibility_wait *wait)
{
    return atomic_load(&applier->visible_index) >= wait->index &&
           atomic_load(&applier->visible_revision) >= wait->revision &&
           atomic_load(&applier->visible_time_ms) >= wait->time_ms;
}

/* Post every wait that is satisfied now. Waits mostly belong to few mailboxes, so neighbours of one
 * mailbox are posted together. The mutex is held. */
static void post_satisfied(struct applier *applier)
{
    struct mailbox *home = NULL;
    struct queue ready;
    struct link *link;
    struct link *next;

    queue_init(&ready);
    for (link = queue_first(&applier->waits); link != NULL; link = next) {
        struct visibility_wait *wait = CONTAINER_OF(link, struct visibility_wait, link);

        next = queue_next(&applier->waits, link);
        if (!is_visible(applier, wait)) {
            continue;
        }
        queue_remove(link);
        if (home != wait->home) {
            if (home != NULL) {
                mailbox_post_all(home, &ready);
            }
            home = wait->home;
        }
        queue_push(&ready, &wait->message.link);
    }
    if (home != NULL) {
        mailbox_post_all(home, &ready);
    }
}

static void publish(struct applier *applier)
{
    lock(applier);
    atomic_store(&applier->visible_time_ms, machine_time_ms(applier->machine));
    atomic_store(&applier->visible_revision, machine_revision(applier->machine));
    atomic_store(&applier->visible_index, machine_applied_index(applier->machine));
    for (unsigned i = 0; i < TASK_STATUSES; i++) {
        atomic_store_explicit(&applier->tasks_ended[i], machine_tasks_ended(applier->machine, i),
                              memory_order_relaxed);
    }
    atomic_store_explicit(&applier->outage_waits, machine_outage_waits(applier->machine),
                          memory_order_relaxed);
    post_satisfied(applier);
    unlock(applier);
}

/* --- Flushing --- */

/* Give back all of @queue. */
static void give_back(struct applier *applier, struct queue *queue)
{
    struct link *link;

    while ((link = queue_pop(queue)) != NULL) {
        atomic_fetch_sub(&applier->queued_entries, 1);
        give_to_owner(applier, CONTAINER_OF(link, struct applied, link));
    }
}

static void fit_room_to_disk(struct applier *applier)
{
    const uint64_t now_ns = clock_ns();
    struct store_unflushed unflushed;

    if (now_ns < applier->room_due_ns) {
        return;
    }
    applier->room_due_ns = now_ns + MEASURE_DISK_NS;
    store_unflushed(applier->options.store, &unflushed);
    applier->room = budget_on_disk(applier->options.budget,
                                   disk_space_free_bytes(applier->options.store),
                                   unflushed.page_bytes);
}

/* How much of the room for what is unflushed is used; 1 and more: all of it. */
static double used_room(const struct applier *applier, const struct store_unflushed *unflushed)
{
    double bytes = (double)unflushed->bytes / (double)applier->room.flush_bytes;
    double pages = (double)unflushed->pages / (double)applier->room.flush_pages;

    return bytes > pages ? bytes : pages;
}

/* The pages are sampled only when their estimate would slow execution down or start a flush. */
static void measure_unflushed(struct applier *applier, struct store_unflushed *unflushed)
{
    double least_pages = THROTTLE_FROM * (double)applier->room.flush_pages;
    struct error error;

    if (store_sample_pages(applier->options.store, (size_t)least_pages, &error) != STATUS_OK) {
        fail(applier, &error);
    }
    store_unflushed(applier->options.store, unflushed);
}

/* When the next flush begins, unless the room fills first. UINT64_MAX: there is nothing to do. */
static uint64_t plan_flush_ns(const struct applier *applier, uint64_t pages)
{
    uint64_t due_ns = UINT64_MAX;

    if (applier->oldest_ns != 0) {
        due_ns = applier->oldest_ns +
                 throttle_flush_delay_ms(pages) * MS_NS / 100 * applier->delay_percent;
    }
    if (!queue_is_empty(&applier->asked)) {
        uint64_t delay_ms = applier->may_wait ? throttle_checkpoint_delay_ms(pages) : 0;
        uint64_t asked_ns = applier->asked_ns + delay_ms * MS_NS;

        due_ns = asked_ns < due_ns ? asked_ns : due_ns;
    }
    return due_ns;
}

static bool flush_is_due(const struct applier *applier)
{
    return clock_ns() >= applier->flush_due_ns || applier->used >= THROTTLE_AIM;
}

/* How far the pauses of the running flush must shrink, to end before anything waits for it. */
static unsigned flush_haste_percent(const struct applier *applier)
{
    if (applier->is_behind || (!queue_is_empty(&applier->asked) && !applier->may_wait)) {
        return PACED_WRITES_URGENT;
    }
    return (unsigned)(PACED_WRITES_URGENT * applier->used / THROTTLE_FROM);
}

/* Freeze what is unflushed and have it flushed. Nothing is being flushed. */
static void start_flush(struct applier *applier)
{
    struct store_unflushed unflushed;
    struct error error;
    bool frozen;

    store_unflushed(applier->options.store, &unflushed);
    if (machine_freeze(applier->machine, &frozen, &error) != STATUS_OK) {
        fail(applier, &error);
        return;
    }
    applier->oldest_ns = 0;
    applier->flush_due_ns = UINT64_MAX;
    applier->flush_began_ns = clock_ns();
    applier->used = 0;
    atomic_store(&applier->flush_haste_percent, flush_haste_percent(applier));
    applier->is_behind = false;
    if (!frozen) {
        give_back(applier, &applier->asked);
        return;
    }
    queue_append(&applier->promised, &applier->asked);
    lock(applier);
    applier->is_flushing = true;
    applier->frozen_disk_bytes = unflushed.bytes + unflushed.pages * unflushed.page_bytes;
    CHECK(pthread_cond_signal(&applier->wake_flusher) == 0);
    unlock(applier);
}

/* Give back what the flush that ended has made durable. */
static void finish_flush(struct applier *applier)
{
    bool has_flushed;

    lock(applier);
    has_flushed = applier->has_flushed;
    applier->has_flushed = false;
    unlock(applier);
    if (has_flushed) {
        applier->room_due_ns = 0;
        give_back(applier, &applier->promised);
    }
}

static void wait_for_flush(struct applier *applier)
{
    atomic_store(&applier->flush_haste_percent, PACED_WRITES_URGENT);
    lock(applier);
    while (applier->is_flushing && !applier->failed) {
        CHECK(pthread_cond_wait(&applier->wake, &applier->mutex) == 0);
    }
    unlock(applier);
    finish_flush(applier);
}

/* An entry took @added of the room while a flush runs. */
static void slow_down(struct applier *applier, double added)
{
    uint64_t now_ns = clock_ns();
    unsigned haste_percent;

    applier->is_behind = applier->is_behind || applier->used > THROTTLE_FROM;
    haste_percent = flush_haste_percent(applier);
    if (haste_percent > atomic_load(&applier->flush_haste_percent)) {
        atomic_store(&applier->flush_haste_percent, haste_percent);
    }
    applier->rest_ns +=
        throttle_rest_ns(added, applier->used, now_ns - applier->resumed_ns,
                         now_ns - applier->flush_began_ns, atomic_load(&applier->last_flush_ns));
    if (applier->rest_ns >= MS_NS) {
        clock_sleep_ms(applier->rest_ns / MS_NS);
        applier->rest_ns %= MS_NS;
    }
    applier->resumed_ns = clock_ns();
}

/* A flush holds its records twice, in the memtable and in LMDB's dirty pages. Where memory is
 * short, the next large transaction must not add a third copy. Where disk space is short, it must
 * not be executed before the space that this flush leaves is known. */
static bool is_flush_too_large(const struct applier *applier,
                               const struct store_unflushed *unflushed)
{
    const struct budget *budget = &applier->room;

    return budget->waits_for_large_flush && unflushed->bytes > budget->flush_bytes;
}

/* Start a flush if one is due; wait for the one that runs if it is due even so. */
static void keep_flushing(struct applier *applier)
{
    struct store_unflushed unflushed;
    double used;
    double added;
    bool is_flushing;

    if (applier->failed) {
        finish_flush(applier);
        return;
    }
    fit_room_to_disk(applier);
    measure_unflushed(applier, &unflushed);
    applier->flush_due_ns = plan_flush_ns(applier, unflushed.pages);
    used = used_room(applier, &unflushed);
    added = used - applier->used;
    finish_flush(applier);
    lock(applier);
    is_flushing = applier->is_flushing;
    unlock(applier);
    applier->used = used;
    if (applier->failed) {
        return;
    }
    if (is_flushing && used < 1) {
        slow_down(applier, added);
        return;
    }
    if (!flush_is_due(applier)) {
        return;
    }
    if (is_flushing) {
        wait_for_flush(applier);
    }
    if (!applier->failed) {
        start_flush(applier);
        if (is_flush_too_large(applier, &unflushed)) {
            wait_for_flush(applier);
        }
    }
}

static enum status prepare_disk(const struct applier *applier, struct error *error)
{
    const struct applier_options *options = &applier->options;
    const uint64_t free_bytes = disk_space_free_bytes(options->store);
    const uint64_t needed_bytes = applier->frozen_disk_bytes;

    if (options->make_room.call != NULL) {
        options->make_room.call(options->make_room.data,
                                free_bytes > needed_bytes ? free_bytes - needed_bytes : 0);
    }
    return needed_bytes > free_bytes / LARGE_FLUSH_PARTS
               ? disk_space_reuse_freed_pages(options->store, error)
               : STATUS_OK;
}

static void flush(struct applier *applier)
{
    struct error error;
    uint64_t start = clock_ns();
    enum status status;

    if (applier->options.journal != NULL) {
        /* Before the state: what a crash takes from the journal is then executed again. */
        journal_sync(applier->options.journal);
    }
    status = prepare_disk(applier, &error);
    paced_writes_begin(&applier->flush_haste_percent);
    if (status == STATUS_OK) {
        /* A smaller file needs no list of its writes, because a start scrubs all of it. */
        status = last_flush_write(applier->options.store, SCRUB_SMALL_BYTES, &error);
    }
    paced_writes_end();
    if (status != STATUS_OK) {
        applier->scrub.due_ns = UINT64_MAX; /* Its sum includes records that were not written. */
        fail(applier, &error);
        return;
    }
    atomic_store(&applier->last_flush_ns, clock_ns() - start);
    atomic_fetch_add(&applier->flushes, 1);
    atomic_fetch_add(&applier->flush_nanoseconds, atomic_load(&applier->last_flush_ns));
}

static void tell_of_scrubs(struct applier *applier)
{
    const struct scrub_schedule *scrub = &applier->scrub;

    atomic_store(&applier->scrub_records, scrub->records);
    atomic_store(&applier->scrub_progress_records, scrub->progress_records);
    atomic_store(&applier->scrub_nanoseconds, scrub->took_ns);
    atomic_store(&applier->scrub_ended_ns, scrub->ended_ns);
    atomic_store(&applier->scrubs, scrub->completed);
}

static void scrub(struct applier *applier)
{
    struct error error;

    if (scrub_turn(&applier->scrub, applier->options.store, clock_ns, &error) != STATUS_OK) {
        applier->scrub.due_ns = UINT64_MAX;
        fail(applier, &error);
    }
    tell_of_scrubs(applier);
}

/* Wait until something is to be flushed, a scrub is due, or the end. The mutex is held. */
static void wait_for_flushing(struct applier *applier)
{
    (void)clock_condition_wait(&applier->wake_flusher, &applier->mutex, applier->scrub.due_ns);
}

static void *run_flusher(void *data)
{
    struct applier *applier = data;

    thread_set_name("flush");
    lock(applier);
    while (!applier->flusher_closing) {
        if (!applier->is_flushing && clock_ns() < applier->scrub.due_ns) {
            wait_for_flushing(applier);
            continue;
        }
        if (!applier->is_flushing) {
            unlock(applier);
            scrub(applier);
            lock(applier);
            continue;
        }
        unlock(applier);
        flush(applier);
        lock(applier);
        applier->is_flushing = false;
        applier->has_flushed = !applier->failed;
        CHECK(pthread_cond_signal(&applier->wake) == 0);
    }
    unlock(applier);
    return NULL;
}

/* --- Execution --- */

static void on_result(void *data, uint32_t bundle, uint32_t command, struct slice result)
{
    struct applier *applier = data;

    maintenance_meter_result(&applier->meter, result);
    atomic_fetch_add_explicit(&applier->commands, 1, memory_order_relaxed);
    if (applier->current->on_done == NULL) {
        applier->options.on_result(applier->options.data, applier->current, bundle, command,
                                   result);
    }
}

static void on_command(void *data, const struct command *command, uint64_t writes_per_s,
                       uint64_t time_ms)
{
    struct applier *applier = data;

    maintenance_meter_command(&applier->meter, command);
    if (applier->options.rates != NULL) {
        rates_on_command(applier->options.rates, command, writes_per_s, clock_ms(), time_ms);
    }
}

static void on_worker_lost(void *data, struct slice ns, const struct task_row *task)
{
    struct applier *applier = data;

    if (log_limit_allows(&applier->lost_workers, clock_ms())) {
        log_warn("tasks",
                 "a task lost its worker namespace=%.*s task=%.*s agent=%.*s instance=%.*s "
                 "attempt=%llu",
                 (int)ns.size, (const char *)ns.data, (int)task->id.size,
                 (const char *)task->id.data, (int)task->agent_id.size,
                 (const char *)task->agent_id.data, (int)task->holder.size,
                 (const char *)task->holder.data, (unsigned long long)task->attempt);
    }
}

static enum status execute(struct applier *applier, struct applied *work, struct error *error)
{
    struct machine *machine = applier->machine;

    machine_set_stored(machine, work->stored);
    if (work->kind == APPLIED_SKIP) {
        return machine_skip_to(machine, work->index, work->term, error);
    }
    CHECK(work->kind == APPLIED_ENTRY);
    applier->current = work;
    work->revision_before = machine_revision(machine);
    maintenance_meter_begin(&applier->meter, applier->options.store, &work->maintenance);
    atomic_fetch_add(&applier->entries, 1);
    return machine_execute(machine, work->index, work->term, buffer_slice(&work->entry), on_result,
                           applier, error);
}

/* Before the commit, as the transaction that is open can look. */
static enum status note_due(struct applier *applier, struct error *error)
{
    uint64_t due_ms;
    enum status status = machine_next_due(applier->machine, &due_ms, error);

    if (status == STATUS_OK) {
        atomic_store(&applier->next_due_ms, due_ms);
    }
    return status;
}

/* What was executed, now that it is committed, behind index @before. */
static void note_step(struct applier *applier, const struct applied *work, uint64_t before)
{
    const struct machine *machine = applier->machine;
    struct step step = {
        .first_index = work->kind == APPLIED_ENTRY ? work->index : before + 1,
        .index = work->index,
        .term = work->term,
        .revision = machine_revision(machine),
        .time_ms = machine_time_ms(machine),
        .hash = {work->state_hash[0], work->state_hash[1]},
        .entry = buffer_slice(&work->entry),
    };

    if (applier->options.journal != NULL && work->index > before) {
        journal_append(applier->options.journal, &step);
    }
}

static void run_one(struct applier *applier, struct applied *work)
{
    uint64_t before = machine_applied_index(applier->machine);
    size_t bytes = work->entry.size;
    enum status status = STATUS_OK;
    struct error error;

    if (!applier->failed) {
        foreground_note();
        status = execute(applier, work, &error);
        status = status == STATUS_OK ? note_due(applier, &error) : status;
        status = status == STATUS_OK ? machine_commit(applier->machine, &error) : status;
        if (status != STATUS_OK) {
            fail(applier, &error);
        }
    }
    if (!applier->failed) {
        if (applier->oldest_ns == 0) {
            note_oldest_unflushed(applier);
        }
        work->state_index = machine_applied_index(applier->machine);
        machine_state_hash(applier->machine, work->state_hash);
        work->state_time_ms = machine_time_ms(applier->machine);
        note_step(applier, work, before);
        publish(applier);
        foreground_note();
    }
    atomic_fetch_sub(&applier->queued_bytes, bytes);
    atomic_fetch_sub(&applier->queued_entries, 1);
    give_to_owner(applier, work);
}

static void ask_for_durability(struct applier *applier, struct applied *work)
{
    CHECK(applier->failed || machine_applied_index(applier->machine) >= work->index);
    machine_set_stored(applier->machine, work->stored);
    if (queue_is_empty(&applier->asked)) {
        applier->asked_ns = clock_ns();
        applier->may_wait = true;
    }
    applier->may_wait = applier->may_wait && work->may_wait;
    queue_push(&applier->asked, &work->link);
}

/* Wait until there is work, a flush should begin or has ended, or the end. The mutex is held. */
static void wait_for_work(struct applier *applier)
{
    while (queue_is_empty(&applier->work) && !applier->closing && !applier->has_flushed) {
        uint64_t until_ns =
            applier->is_flushing || applier->failed ? UINT64_MAX : applier->flush_due_ns;

        if (!clock_condition_wait(&applier->wake, &applier->mutex, until_ns)) {
            return;
        }
    }
}

static void run_taken(struct applier *applier, struct queue *taken)
{
    struct link *link;

    while ((link = queue_pop(taken)) != NULL) {
        struct applied *work = CONTAINER_OF(link, struct applied, link);

        watchdog_progress();
        if (work->kind == APPLIED_DURABLE) {
            ask_for_durability(applier, work);
        } else {
            run_one(applier, work);
        }
        keep_flushing(applier);
    }
}

static void *run(void *data)
{
    struct applier *applier = data;
    struct queue taken;
    bool closing;

    thread_set_name("apply");
    /* An exit would not help: each node executes the same entry, and again after a restart. */
    watchdog_enter("apply", WATCHDOG_REPORT);
    queue_init(&taken);
    do {
        watchdog_progress();
        lock(applier);
        wait_for_work(applier);
        queue_append(&taken, &applier->work);
        closing = applier->closing;
        unlock(applier);

        run_taken(applier, &taken);
        keep_flushing(applier);
    } while (!closing);
    watchdog_leave();

    wait_for_flush(applier);
    if (!applier->failed) {
        start_flush(applier);
        wait_for_flush(applier);
    }
    return NULL;
}

/* --- The life --- */

/* The apply thread has ended, or was not started. */
static void end_flusher(struct applier *applier)
{
    lock(applier);
    applier->flusher_closing = true;
    CHECK(pthread_cond_signal(&applier->wake_flusher) == 0);
    unlock(applier);
    CHECK(pthread_join(applier->flusher, NULL) == 0);
}

static void release(struct applier *applier)
{
    warmer_close(applier->warmer);
    machine_close(applier->machine);
    CHECK(pthread_cond_destroy(&applier->wake_flusher) == 0);
    CHECK(pthread_cond_destroy(&applier->wake) == 0);
    CHECK(pthread_mutex_destroy(&applier->mutex) == 0);
    free(applier);
}

enum status applier_open(const struct applier_options *options, struct applier **applier,
                         struct error *error)
{
    struct applier *a = memory_new_zeroed(1, sizeof *a);
    struct machine_position position;
    enum status status;

    a->options = *options;
    status = machine_position(options->store, &position, error);
    if (status != STATUS_OK) {
        goto err_after_alloc;
    }
    status = machine_open(options->store, options->feature_level, &a->machine, error);
    if (status != STATUS_OK) {
        goto err_after_alloc;
    }
    a->warmer = warmer_open(options->store, "warm-append");
    machine_watch_workers(a->machine, on_worker_lost, a);
    machine_watch(a->machine, on_command, a);
    if (options->budget.flush_bytes == 0) {
        a->options.budget = budget_of(UINT64_MAX);
    }
    a->random = (unsigned)clock_ns();
    a->flush_due_ns = UINT64_MAX;
    scrub_schedule_init(&a->scrub, options->scrub_interval_s, clock_ns(),
                        (unsigned)rand_r(&a->random));
    scrub_schedule_resume(&a->scrub, options->store, clock_ns());
    tell_of_scrubs(a);
    queue_init(&a->work);
    queue_init(&a->waits);
    queue_init(&a->asked);
    queue_init(&a->promised);
    queue_init(&a->dropped);
    atomic_store(&a->visible_index, position.applied_index);
    atomic_store(&a->visible_revision, position.revision);
    atomic_store(&a->visible_time_ms, position.time_ms);
    CHECK(pthread_mutex_init(&a->mutex, NULL) == 0);
    clock_condition_init(&a->wake);
    clock_condition_init(&a->wake_flusher);
    status = note_due(a, error);
    if (status != STATUS_OK) {
        goto err_after_machine;
    }
    status = thread_start(&a->flusher, "flush", run_flusher, a, error);
    if (status != STATUS_OK) {
        goto err_after_machine;
    }
    status = thread_start(&a->thread, "apply", run, a, error);
    if (status != STATUS_OK) {
        goto err_after_flusher;
    }
    *applier = a;
    return STATUS_OK;

err_after_flusher:
    end_flusher(a);
err_after_machine:
    release(a);
    return status;
err_after_alloc:
    free(a);
    return status;
}

void applier_push(struct applier *applier, struct applied *work)
{
    if (store_exceeds_memory(applier->options.store)) {
        warm_appends(applier->warmer, work->index, buffer_slice(&work->entry));
    }
    atomic_fetch_add(&applier->queued_bytes, work->entry.size);
    atomic_fetch_add(&applier->queued_entries, 1);
    lock(applier);
    CHECK(!applier->closing);
    queue_push(&applier->work, &work->link);
    unlock(applier);
    CHECK(pthread_cond_signal(&applier->wake) == 0);
}

size_t applier_queued_bytes(const struct applier *applier)
{
    return atomic_load(&applier->queued_bytes);
}

bool applier_has_failed(const struct applier *applier)
{
    return atomic_load(&applier->failed);
}

void applier_visible(const struct applier *applier, struct applier_visible *visible)
{
    visible->index = atomic_load(&applier->visible_index);
    visible->revision = atomic_load(&applier->visible_revision);
    visible->time_ms = atomic_load(&applier->visible_time_ms);
}

uint64_t applier_next_due_ms(const struct applier *applier)
{
    return atomic_load(&applier->next_due_ms);
}

bool applier_wait_visible(struct applier *applier, struct visibility_wait *wait)
{
    bool visible;

    if (is_visible(applier, wait)) {
        return true;
    }
    lock(applier);
    visible = is_visible(applier, wait);
    if (!visible) {
        queue_push(&applier->waits, &wait->link);
    }
    unlock(applier);
    return visible;
}

bool applier_wait_cancel(struct applier *applier, struct visibility_wait *wait)
{
    bool waiting = false;

    lock(applier);
    for (struct link *link = queue_first(&applier->waits); link != NULL && !waiting;
         link = queue_next(&applier->waits, link)) {
        waiting = link == &wait->link;
    }
    if (waiting) {
        queue_remove(&wait->link);
    }
    unlock(applier);
    return waiting;
}

void applier_statistics(const struct applier *applier, struct applier_statistics *statistics)
{
    statistics->entries = atomic_load(&applier->entries);
    statistics->commands = atomic_load(&applier->commands);
    for (unsigned i = 0; i < TASK_STATUSES; i++) {
        statistics->tasks_ended[i] = atomic_load(&applier->tasks_ended[i]);
    }
    statistics->outage_waits = atomic_load(&applier->outage_waits);
    statistics->flushes = atomic_load(&applier->flushes);
    statistics->flush_nanoseconds = atomic_load(&applier->flush_nanoseconds);
    statistics->queued_entries = atomic_load(&applier->queued_entries);
    statistics->queued_bytes = atomic_load(&applier->queued_bytes);
    statistics->scrubs = atomic_load(&applier->scrubs);
    statistics->scrub_records = atomic_load(&applier->scrub_records);
    statistics->scrub_progress_records = atomic_load(&applier->scrub_progress_records);
    statistics->scrub_nanoseconds = atomic_load(&applier->scrub_nanoseconds);
    statistics->scrub_age_nanoseconds = clock_ns() - atomic_load(&applier->scrub_ended_ns);
    statistics->executed_index = atomic_load(&applier->visible_index);
}

/* Both threads have ended. Work with its own on_done() is left out, because its owner is gone. */
static void give_back_dropped(struct applier *applier)
{
    struct link *link;

    queue_append(&applier->dropped, &applier->promised);
    queue_append(&applier->dropped, &applier->asked);
    while ((link = queue_pop(&applier->dropped)) != NULL) {
        struct applied *work = CONTAINER_OF(link, struct applied, link);

        if (work->on_done == NULL) {
            work->is_dropped = true;
            applier->options.on_done(applier->options.data, work);
        }
    }
}

void applier_close(struct applier *applier)
{
    lock(applier);
    applier->closing = true;
    CHECK(pthread_cond_signal(&applier->wake) == 0);
    unlock(applier);
    CHECK(pthread_join(applier->thread, NULL) == 0);
    end_flusher(applier);
    give_back_dropped(applier);
    release(applier);
}
