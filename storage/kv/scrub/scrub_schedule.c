/* Schedules and paces the steps of a scrub. */
#include "storage/kv/scrub/scrub.h"

#include "base/os/usage.h"
#include "storage/kv/store_private.h"

#define SECOND_NS 1000000000ull
/* A scrub alternates between working for WORK_NS and pausing for REST_NS. */
#define WORK_NS 5000000ull
#define REST_NS 45000000ull

/* This thread's disk reads so far. A prefetched page causes no fault, so bytes count too. */
static uint64_t disk_reads(void)
{
    return usage_thread_major_faults() + usage_thread_read_bytes() / SCRUB_READ_BYTES;
}

void scrub_schedule_init(struct scrub_schedule *schedule, uint64_t interval_s, uint64_t now_ns,
                         unsigned random)
{
    uint64_t interval_ns = interval_s * SECOND_NS;

    *schedule = (struct scrub_schedule){
        .interval_ns = interval_ns, .due_ns = UINT64_MAX, .ended_ns = now_ns};
    if (interval_ns > 0) {
        schedule->due_ns = now_ns + interval_ns / 100 * (50 + random % 51);
    }
}

void scrub_schedule_resume(struct scrub_schedule *schedule, const struct store *store,
                           uint64_t now_ns)
{
    if (schedule->interval_ns > 0 && store->scrub.is_running) {
        schedule->due_ns = now_ns;
        schedule->progress_records = store->scrub.progress.records;
    }
}

static void finish(struct scrub_schedule *schedule, uint64_t records, uint64_t now_ns)
{
    uint64_t next_ns = schedule->begun_ns + schedule->interval_ns;

    schedule->is_running = false;
    schedule->completed++;
    schedule->records = records;
    schedule->ended_ns = now_ns;
    schedule->took_ns = now_ns - schedule->begun_ns;
    schedule->due_ns = next_ns > now_ns + REST_NS ? next_ns : now_ns + REST_NS;
}

enum status scrub_turn(struct scrub_schedule *schedule, struct store *store,
                       uint64_t (*clock_ns)(void), struct error *error)
{
    uint64_t now_ns = clock_ns();
    struct scrub_progress progress;
    enum status status;
    uint64_t earliest_ns;
    uint64_t reads;

    if (now_ns < schedule->due_ns) {
        return STATUS_OK;
    }
    if (!schedule->is_running) {
        schedule->is_running = true;
        schedule->begun_ns = now_ns;
        schedule->rest_ns = now_ns + WORK_NS;
    } else if (now_ns >= schedule->rest_ns + REST_NS) {
        schedule->rest_ns = now_ns + WORK_NS; /* The pause is over: start a new work period. */
    }
    reads = disk_reads();
    status = scrub_step(store, &progress, error);
    if (status != STATUS_OK) {
        return status;
    }
    reads = disk_reads() - reads;
    earliest_ns = now_ns + reads * SECOND_NS / SCRUB_FAULTS_PER_SECOND;
    schedule->progress_records = progress.is_complete ? 0 : progress.records;
    now_ns = clock_ns();
    if (progress.is_complete) {
        finish(schedule, progress.records, now_ns);
    } else {
        schedule->due_ns = now_ns < schedule->rest_ns ? now_ns : now_ns + REST_NS;
    }
    if (schedule->due_ns < earliest_ns) {
        schedule->due_ns = earliest_ns;
    }
    return STATUS_OK;
}
