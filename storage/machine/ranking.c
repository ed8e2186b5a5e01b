#include "storage/machine/ranking.h"

#include "storage/schema/quota.h"
#include "storage/tasks/task_view.h"
#include "storage/tasks/waiting.h"

static void offer(struct ranking *ranking, double score, struct slice ns, struct slice agent_id)
{
    struct ranked ranked = {.score = score, .agent_id_size = agent_id.size};
    unsigned at = ranking->n;

    ranking->n_offered++;
    if (ns.size >= sizeof ranked.ns || agent_id.size > sizeof ranked.agent_id) {
        return; /* Skip a name that is too long to be valid: no request could refer to it. */
    }
    if (at < RANKING_PLACES) {
        ranking->n++;
    } else if (ranking->places[--at].score >= score) {
        return;
    }
    for (; at > 0 && ranking->places[at - 1].score < score; at--) {
        ranking->places[at] = ranking->places[at - 1];
    }
    memcpy(ranked.ns, ns.data, ns.size);
    if (agent_id.size > 0) {
        memcpy(ranked.agent_id, agent_id.data, agent_id.size);
    }
    ranking->places[at] = ranked;
}

/* The used fraction of the fullest quota, ignoring the write rate; negative if none is set. */
static double used_part(const struct namespace_row *row, const struct namespace_counters *counters)
{
    double fullest = -1;

    for (enum quota quota = 0; quota < QUOTAS; quota++) {
        if (quota != QUOTA_WRITES && row->quotas[quota] != 0) {
            double used = (double)quota_used(quota, counters) / (double)row->quotas[quota];

            fullest = used > fullest ? used : fullest;
        }
    }
    return fullest;
}

void ranking_offer_namespace(struct ranking *ranking, const struct namespace_row *row,
                             const struct namespace_counters *counters)
{
    double score =
        ranking->kind == RANKING_BYTES ? (double)counters->bytes : used_part(row, counters);

    if (score >= 0) {
        offer(ranking, score, row->name, slice_of(NULL, 0));
    }
}

void ranking_offer_agent(struct ranking *ranking, struct slice ns, const struct agent_row *row,
                         const struct agent_counts *counts, const uint64_t *wait_ms)
{
    if (row->is_manual) {
        return;
    }
    if (ranking->kind == RANKING_WAIT && wait_ms != NULL) {
        offer(ranking, (double)*wait_ms, ns, row->id);
    } else if (ranking->kind == RANKING_FAILURE && counts->last_failed_at_ms != 0) {
        offer(ranking, (double)counts->last_failed_at_ms, ns, row->id);
    }
}

/* --- Recomputing the scores of a ranking --- */

static enum status offer_agent_again(struct ranking *ranking, struct view *view,
                                     const struct namespace_row *ns, struct slice id,
                                     uint64_t now_ms)
{
    struct agent_counts counts;
    struct agent_row row;
    uint64_t wait_ms = 0;
    enum status status = view_agent(view, ns->id, id, &row, &counts);

    if (status != STATUS_OK) {
        return status;
    }
    status = waiting_longest(view, ns->id, &row, &counts, now_ms, &wait_ms);
    ranking_offer_agent(ranking, ns->name, &row, &counts, status == STATUS_OK ? &wait_ms : NULL);
    return status;
}

static enum status offer_again(struct ranking *ranking, struct view *view,
                               const struct ranked *ranked, uint64_t now_ms)
{
    struct namespace_counters counters;
    struct namespace_row ns;
    enum status status = view_namespace(view, slice_of_string(ranked->ns), &ns);

    if (status != STATUS_OK) {
        return status;
    }
    if (ranked->agent_id_size > 0) {
        return offer_agent_again(ranking, view, &ns,
                                 slice_of(ranked->agent_id, ranked->agent_id_size), now_ms);
    }
    status = view_counters(view, ns.id, &counters);
    if (status == STATUS_OK) {
        ranking_offer_namespace(ranking, &ns, &counters);
    }
    return status;
}

enum status ranking_refresh(struct ranking *ranking, struct view *view, uint64_t now_ms)
{
    const uint64_t n_offered = ranking->n_offered;
    const unsigned n = ranking->n;

    ranking->n = 0;
    for (unsigned i = 0; i < n; i++) {
        /* Rebuilding in place is safe: offer_again() never writes beyond index i. */
        const struct ranked ranked = ranking->places[i];
        enum status status = offer_again(ranking, view, &ranked, now_ms);

        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    ranking->n_offered = n_offered - (n - ranking->n);
    return STATUS_OK;
}
