/* A node's recent activity: request rates, slow requests and audited requests. It is kept in memory
 * only, and sent as a report when a member surveys the cluster (raft/model/requests.h).
 *
 * There is one instance per server, shared by the api threads and the consensus thread. */
#ifndef HOLDFAST_API_ACTIVITY_H
#define HOLDFAST_API_ACTIVITY_H

#include <stdatomic.h>

#include "api/activity/rate_intervals.h"
#include "api/activity/request_record.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"

#define ACTIVITY_RECORDS 256U /* The number of records that each list keeps. */

/* The first byte of a report of slow or audited requests, so that an empty list differs from a
 * missing report. */
#define ACTIVITY_RECORDS_VERSION 1U

/* Part of the wire protocol: never change or reuse a number. */
enum activity_topic { TOPIC_RATES = 1, TOPIC_SLOW = 2, TOPIC_AUDIT = 3 };

/* 401s and 403s have their own list, ACTIVITY_REFUSED: any client can cause them, and they must
 * not evict other audit records. */
enum activity_list { ACTIVITY_SLOW, ACTIVITY_AUDITED, ACTIVITY_REFUSED, ACTIVITY_LISTS };

/* Request counts of one api thread since startup. Only that thread writes them. */
struct activity_counters {
    atomic_uint_least64_t counts[RATE_REQUEST_COUNTS];
};

struct activity;

struct activity *activity_new(void);
void activity_free(struct activity *activity); /* Accepts NULL. */

/* Add counters for an api thread. @activity owns them. Call before other threads use @activity. */
struct activity_counters *activity_add_thread(struct activity *activity);

/* Increment the counter @count, an enum rate_count. Call only on the thread that owns @counters. */
static inline void activity_count(struct activity_counters *counters, unsigned count)
{
    atomic_uint_least64_t *number = &counters->counts[count];

    atomic_store_explicit(number, atomic_load_explicit(number, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/* Copy @record into @list, replacing the oldest record if the list is full. Callable from any
 * thread. */
void activity_keep(struct activity *activity, enum activity_list list,
                   const struct request_record *record);

/* Return the monotonic time at which the node last had no leader, or 0 if never. Callable from any
 * thread. */
uint64_t activity_leaderless_at_ms(const struct activity *activity);

/* Update the rates on each tick of the consensus thread. Task counts are totals since startup. */
void activity_sample(struct activity *activity, const struct node_status *status,
                     uint64_t tasks_succeeded, uint64_t tasks_failed, uint64_t now_ms);

/* Append the report for @question, or nothing for an unknown topic. Consensus thread only. */
void activity_report(struct activity *activity, const struct survey_question *question,
                     struct buffer *report);

#endif
