/* What a node remembers of its recent work: rates, slow requests and audited requests. It is kept
 * in memory only, and given out as reports for surveys (raft/model/requests.h).
 *
 * One for a server. Functions say which thread may call them. */
#ifndef HOLDFAST_API_ACTIVITY_H
#define HOLDFAST_API_ACTIVITY_H

#include <stdatomic.h>

#include "api/activity/rate_steps.h"
#include "api/activity/request_record.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"

#define ACTIVITY_RECORDS 256U /* Of each list. */

/* The first byte of a report of records, so that an empty list differs from no report. */
#define ACTIVITY_RECORDS_VERSION 1U

/* Sent: never change or reuse a number. */
enum activity_topic { TOPIC_RATES = 1, TOPIC_SLOW = 2, TOPIC_AUDIT = 3 };

/* Anybody can cause refusals, so they have their own list and cannot displace deletions. */
enum activity_list { ACTIVITY_SLOW, ACTIVITY_AUDITED, ACTIVITY_REFUSED, ACTIVITY_LISTS };

/* The requests of one api thread since the start. Only that thread changes them. */
struct activity_counters {
    atomic_uint_least64_t counts[RATE_REQUEST_COUNTS];
};

struct activity;

struct activity *activity_new(void);
void activity_free(struct activity *activity); /* Accepts NULL. */

/* Before other threads use @activity, which owns the counters: those for one more api thread. */
struct activity_counters *activity_add_thread(struct activity *activity);

/* The thread of @counters. @count is an enum rate_count. */
static inline void activity_count(struct activity_counters *counters, unsigned count)
{
    atomic_uint_least64_t *number = &counters->counts[count];

    atomic_store_explicit(number, atomic_load_explicit(number, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/* Any thread. @record is copied. */
void activity_keep(struct activity *activity, enum activity_list list,
                   const struct request_record *record);

/* Any thread: when the node last had no leader, by the monotonic clock; 0: never. */
uint64_t activity_leaderless_at_ms(const struct activity *activity);

/* The consensus thread, at each tick. The numbers of tasks are those since the start. */
void activity_sample(struct activity *activity, const struct node_status *status,
                     uint64_t tasks_succeeded, uint64_t tasks_failed, uint64_t now_ms);

/* The consensus thread: append the report; nothing for an unknown topic. */
void activity_report(struct activity *activity, const struct survey_question *question,
                     struct buffer *report);

#endif
