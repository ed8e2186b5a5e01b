#include "api/activity/activity.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"

/* Status flags that mean that the node is replaying old log entries. Tasks that end during the
 * replay are left out of the task rates. */
#define CATCHING_UP                                                                                \
    (NODE_CAUSE_FORMING | NODE_CAUSE_JOINING | NODE_CAUSE_BEHIND | NODE_CAUSE_NEEDS_STATE)

#define CACHE_LINE_BYTES 64

struct thread_counters {
    struct thread_counters *next;
    struct activity_counters counters;
    uint8_t padding[CACHE_LINE_BYTES]; /* Prevents false sharing between threads. */
};

struct record_ring {
    unsigned oldest;
    struct buffer records[ACTIVITY_RECORDS]; /* Encoded records; unused slots are empty. */
};

struct activity {
    struct thread_counters *threads;
    atomic_uint_least64_t leaderless_at_ms;
    pthread_mutex_t mutex; /* Guards the rings. */
    struct record_ring rings[ACTIVITY_LISTS];
    /* Only the consensus thread uses these: */
    uint64_t sampled[RATE_COUNTS]; /* The totals at the last sample. */
    bool was_up_to_date;
    struct rate_history history;
};

struct activity *activity_new(void)
{
    struct activity *activity = memory_new_zeroed(1, sizeof *activity);

    CHECK(pthread_mutex_init(&activity->mutex, NULL) == 0);
    return activity;
}

void activity_free(struct activity *activity)
{
    if (activity == NULL) {
        return;
    }
    while (activity->threads != NULL) {
        struct thread_counters *thread = activity->threads;

        activity->threads = thread->next;
        free(thread);
    }
    for (unsigned list = 0; list < ACTIVITY_LISTS; list++) {
        for (unsigned i = 0; i < ACTIVITY_RECORDS; i++) {
            buffer_close(&activity->rings[list].records[i]);
        }
    }
    CHECK(pthread_mutex_destroy(&activity->mutex) == 0);
    free(activity);
}

struct activity_counters *activity_add_thread(struct activity *activity)
{
    struct thread_counters *thread = memory_new_zeroed(1, sizeof *thread);

    thread->next = activity->threads;
    activity->threads = thread;
    return &thread->counters;
}

void activity_keep(struct activity *activity, enum activity_list list,
                   const struct request_record *record)
{
    struct record_ring *ring = &activity->rings[list];

    CHECK(pthread_mutex_lock(&activity->mutex) == 0);
    buffer_clear(&ring->records[ring->oldest]);
    request_record_encode(record, &ring->records[ring->oldest]);
    ring->oldest = (ring->oldest + 1) % ACTIVITY_RECORDS;
    CHECK(pthread_mutex_unlock(&activity->mutex) == 0);
}

uint64_t activity_leaderless_at_ms(const struct activity *activity)
{
    return atomic_load_explicit(&activity->leaderless_at_ms, memory_order_relaxed);
}

static void note_leader(struct rate_interval *interval, const struct node_status *status)
{
    interval->term = status->term;
    interval->is_leader = status->state == NODE_LEADER;
    interval->leader[0] = '\0';
    for (unsigned i = 0; i < status->n_members && status->leaderless_ms == 0; i++) {
        if (status->members[i].id == status->leader_id) {
            memcpy(interval->leader, status->members[i].name, sizeof interval->leader);
        }
    }
}

void activity_sample(struct activity *activity, const struct node_status *status,
                     uint64_t tasks_succeeded, uint64_t tasks_failed, uint64_t now_ms)
{
    uint64_t totals[RATE_COUNTS] = {
        [RATE_TASKS_SUCCEEDED] = tasks_succeeded, [RATE_TASKS_FAILED] = tasks_failed};
    bool is_up_to_date = (status->causes & CATCHING_UP) == 0;
    unsigned n_counts =
        is_up_to_date && activity->was_up_to_date ? RATE_COUNTS : RATE_REQUEST_COUNTS;
    struct rate_interval *interval;

    if (status->leader_id == 0 || status->leaderless_ms > 0) {
        atomic_store_explicit(&activity->leaderless_at_ms, now_ms, memory_order_relaxed);
    }
    interval = rate_history_interval(&activity->history, status->time_ms);
    for (const struct thread_counters *t = activity->threads; t != NULL; t = t->next) {
        for (unsigned i = 0; i < RATE_REQUEST_COUNTS; i++) {
            totals[i] += atomic_load_explicit(&t->counters.counts[i], memory_order_relaxed);
        }
    }
    for (unsigned i = 0; i < n_counts; i++) {
        interval->counts[i] += totals[i] - activity->sampled[i];
    }
    memcpy(activity->sampled, totals, sizeof totals);
    activity->was_up_to_date = is_up_to_date;
    note_leader(interval, status);
}

static void report_list(struct activity *activity, enum activity_list list, struct buffer *report)
{
    const struct record_ring *ring = &activity->rings[list];

    CHECK(pthread_mutex_lock(&activity->mutex) == 0);
    for (unsigned i = 0; i < ACTIVITY_RECORDS; i++) {
        buffer_append_slice(report,
                            buffer_slice(&ring->records[(ring->oldest + i) % ACTIVITY_RECORDS]));
    }
    CHECK(pthread_mutex_unlock(&activity->mutex) == 0);
}

void activity_report(struct activity *activity, const struct survey_question *question,
                     struct buffer *report)
{
    switch (question->topic) {
    case TOPIC_RATES:
        rate_history_report(&activity->history, question->limit, report);
        break;
    case TOPIC_SLOW:
        buffer_append_byte(report, ACTIVITY_RECORDS_VERSION);
        report_list(activity, ACTIVITY_SLOW, report);
        break;
    case TOPIC_AUDIT:
        buffer_append_byte(report, ACTIVITY_RECORDS_VERSION);
        report_list(activity, ACTIVITY_REFUSED, report);
        report_list(activity, ACTIVITY_AUDITED, report);
        break;
    default:
        break; /* A topic from a newer version: the requester will list this node as missing. */
    }
}
