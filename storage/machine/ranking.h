/* The namespaces or agents with the highest scores. A ranking has only their names, so that its
 * reader shows present rows. Any thread, each with its own. */
#ifndef HOLDFAST_STORAGE_RANKING_H
#define HOLDFAST_STORAGE_RANKING_H

#include "base/core/limits.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

#define RANKING_PLACES 100u

enum ranking_kind {
    RANKING_BYTES,   /* All namespaces, by their size. */
    RANKING_QUOTA,   /* Those with a quota of a size or a count, by its used part. */
    RANKING_WAIT,    /* Agents with a ready task, by its wait; none that is manual. */
    RANKING_FAILURE, /* Agents with a failure, the latest first; likewise. */
    RANKING_KINDS
};

struct ranked {
    double score;
    char ns[LIMIT_NAMESPACE_BYTES + 1];
    char agent_id[LIMIT_ID_BYTES];
    size_t agent_id_size; /* 0: this is a namespace. */
};

struct ranking {
    enum ranking_kind kind;
    uint64_t n_offered; /* Also those that got no place. */
    unsigned n;
    struct ranked places[RANKING_PLACES]; /* With equal scores, in the order of the offers. */
};

/* Give a namespace or an agent its place, if it has one. */
void ranking_offer_namespace(struct ranking *ranking, const struct namespace_row *row,
                             const struct namespace_counters *counters);
/* @wait_ms: of waiting_longest(); NULL: no task is ready. */
void ranking_offer_agent(struct ranking *ranking, struct slice ns, const struct agent_row *row,
                         const struct agent_counts *counts, const uint64_t *wait_ms);

/* Score the places again by @view. What no longer exists or qualifies loses its place. */
MUST_USE enum status ranking_refresh(struct ranking *ranking, struct view *view, uint64_t now_ms);

#endif
