/* What all namespaces hold together, for the metrics, and their rankings.
 *
 * Each namespace and each agent has counts of its own, kept at write time. A thread adds them up
 * every few seconds: its work grows with the number of namespaces and agents, not with that of
 * sessions and tasks, and who asks for the sums never waits for a disk. */
#ifndef HOLDFAST_STORAGE_TOTALS_H
#define HOLDFAST_STORAGE_TOTALS_H

#include <stdatomic.h>

#include "storage/machine/ranking.h"

struct totals;

#define TOTALS_NAMED 8u

/* The namespaces in one mode. */
struct totals_mode {
    uint64_t count;
    uint64_t ids[TOTALS_NAMED]; /* Of the first ones. */
};

struct totals_sums {
    uint64_t sessions_by_status[SESSION_STATUSES];
    uint64_t tasks_by_status[TASK_STATUSES];
    uint64_t answer_bytes;
    /* For how long a task has been ready and no worker took it; 0: none is. Agents that are paused
     * or manual are left out. */
    uint64_t longest_wait_ms;
    double quota_used; /* The used part of the quota that is the fullest; 0: there is none. */
    struct ranking rankings[RANKING_KINDS];
    struct totals_mode modes[NAMESPACE_MODES];
};

/* Add up @store at @now_ms of the cluster's time. It is read in several views, between which it may
 * change. STATUS_CANCELED: @is_stopping became true. */
MUST_USE enum status totals_add_up(struct store *store, struct view *view, uint64_t now_ms,
                                   const atomic_bool *is_stopping, struct totals_sums *sums,
                                   struct error *error);

/* Start the thread. STATUS_IO. */
MUST_USE enum status totals_open(struct store *store, struct totals **totals, struct error *error);

/* Any thread: the sums of a few seconds ago. False: there are none yet. */
bool totals_get(struct totals *totals, struct totals_sums *sums);
bool totals_get_ranking(struct totals *totals, enum ranking_kind kind, struct ranking *ranking,
                        uint64_t *age_ms);

void totals_close(struct totals *totals); /* Accepts NULL. */

#endif
