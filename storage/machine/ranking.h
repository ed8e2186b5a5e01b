/* A list of the highest-scoring namespaces or agents. It stores only names and scores, so readers
 * must look up the current rows. Not thread-safe: each thread uses its own copy. */
#ifndef HOLDFAST_STORAGE_RANKING_H
#define HOLDFAST_STORAGE_RANKING_H

#include "base/core/limits.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

#define RANKING_PLACES 100u

enum ranking_kind {
    RANKING_BYTES,   /* All namespaces, by their size. */
    RANKING_QUOTA,   /* Namespaces with a size or count quota, by the fraction used. */
    RANKING_WAIT,    /* Non-manual agents with a ready task, by the longest wait. */
    RANKING_FAILURE, /* Non-manual agents with a failure, most recent first. */
    RANKING_KINDS
};

struct ranked {
    double score;
    char ns[LIMIT_NAMESPACE_BYTES + 1];
    char agent_id[LIMIT_ID_BYTES];
    size_t agent_id_size; /* 0 if the entry is a namespace. */
};

struct ranking {
    enum ranking_kind kind;
    uint64_t n_offered; /* Number of candidates, including those that did not make the list. */
    unsigned n;
    struct ranked places[RANKING_PLACES]; /* Highest score first; ties in insertion order. */
};

/* Insert a namespace or an agent into the ranking if it qualifies and scores high enough. */
void ranking_offer_namespace(struct ranking *ranking, const struct namespace_row *row,
                             const struct namespace_counters *counters);
/* @wait_ms is used only by RANKING_WAIT: the result of waiting_longest(), or NULL if no task is
 * ready. */
void ranking_offer_agent(struct ranking *ranking, struct slice ns, const struct agent_row *row,
                         const struct agent_counts *counts, const uint64_t *wait_ms);

/* Recompute the listed scores from @view, dropping entries that no longer exist or qualify. */
MUST_USE enum status ranking_refresh(struct ranking *ranking, struct view *view, uint64_t now_ms);

#endif
