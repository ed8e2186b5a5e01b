/* Usage totals over all namespaces, for the metrics, and the rankings of namespaces and agents.
 *
 * Each namespace and agent has its own counters, updated on every write. A background thread sums
 * them every few seconds. Its work therefore grows with the number of namespaces and agents, not of
 * sessions and tasks, and readers of the totals never wait for the disk. */
#ifndef HOLDFAST_STORAGE_TOTALS_H
#define HOLDFAST_STORAGE_TOTALS_H

#include <stdatomic.h>

#include "storage/machine/ranking.h"

struct totals;

#define TOTALS_NAMED 8u

/* The namespaces that have one namespace_mode, such as read-only. */
struct totals_mode {
    uint64_t count;
    uint64_t ids[TOTALS_NAMED]; /* Ids of the first few of these namespaces. */
};

struct totals_sums {
    uint64_t sessions_by_status[SESSION_STATUSES];
    uint64_t tasks_by_status[TASK_STATUSES];
    uint64_t answer_bytes;
    /* The longest time that a ready task has been waiting for a worker; 0 if none is waiting.
     * Paused and manual agents are excluded. */
    uint64_t longest_wait_ms;
    /* Used fraction of the fullest quota other than writes_per_s; 0 if none is set. */
    double quota_used;
    struct ranking rankings[RANKING_KINDS];
    struct totals_mode modes[NAMESPACE_MODES];
};

/* Compute the totals of @store at cluster time @now_ms. Uses several views, so the result is not a
 * consistent snapshot. Returns STATUS_CANCELED if @is_stopping becomes true. */
MUST_USE enum status totals_add_up(struct store *store, struct view *view, uint64_t now_ms,
                                   const atomic_bool *is_stopping, struct totals_sums *sums,
                                   struct error *error);

/* Start the background thread. Returns STATUS_IO if that fails. */
MUST_USE enum status totals_open(struct store *store, struct totals **totals, struct error *error);

/* Copy the latest results, which are normally a few seconds old. Returns false if there are none
 * yet. Thread-safe. */
bool totals_get(struct totals *totals, struct totals_sums *sums);
bool totals_get_ranking(struct totals *totals, enum ranking_kind kind, struct ranking *ranking,
                        uint64_t *age_ms);

void totals_close(struct totals *totals); /* Accepts NULL. */

#endif
