#include "storage/archive/retention/retention.h"

#include <stdlib.h>

#include "base/core/memory.h"

static uint64_t age_ms(const struct catalog_full *full, uint64_t now_ms)
{
    return now_ms > full->time_ms ? now_ms - full->time_ms : 0;
}

/* One whose manifest cannot be read may become readable again. It is older than those after it. */
static uint64_t least_age_ms(const struct catalog *catalog, size_t i, uint64_t now_ms)
{
    while (i < catalog->n_fulls && catalog->fulls[i].created_ms == 0 &&
           !catalog->fulls[i].is_whole) {
        i++;
    }
    return i == catalog->n_fulls ? 0 : age_ms(&catalog->fulls[i], now_ms);
}

/* The newest whole full that is older than @ms; n_fulls: none. */
static size_t newest_older_than(const struct catalog *catalog, uint64_t ms, uint64_t now_ms)
{
    size_t found = catalog->n_fulls;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        if (catalog->fulls[i].is_whole && age_ms(&catalog->fulls[i], now_ms) >= ms) {
            found = i;
        }
    }
    return found;
}

static size_t newest_whole(const struct catalog *catalog)
{
    return newest_older_than(catalog, 0, UINT64_MAX);
}

static void drop_full(const struct catalog *catalog, size_t i, struct retention_plan *plan)
{
    if (!plan->drops_full[i] && !catalog->fulls[i].is_pinned) {
        plan->drops_full[i] = true;
        plan->bytes += catalog->fulls[i].bytes;
    }
}

static void drop(enum retention_fate *fate, enum retention_fate becomes, uint64_t bytes,
                 struct retention_plan *plan)
{
    plan->bytes += *fate == RETENTION_STAYS ? bytes : 0;
    *fate = becomes;
}

/* What ends at or before @index. */
static void drop_up_to(const struct catalog *catalog, uint64_t index, struct retention_plan *plan)
{
    for (size_t i = 0; i < catalog->n_deltas && catalog->deltas[i].last_index <= index; i++) {
        drop(&plan->deltas[i], RETENTION_OLD, catalog->deltas[i].bytes, plan);
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (catalog->merged[i].last_index <= index) {
            drop(&plan->merged[i], RETENTION_OLD, catalog->merged[i].bytes, plan);
        }
    }
}

static bool was_merged_by(uint64_t merged_ms, uint64_t then_ms)
{
    return merged_ms != 0 && merged_ms <= then_ms;
}

/* What is in a merged one that was made by then, the oldest first, while there are more than
 * @max_bytes. */
static void drop_twice(const struct catalog *catalog, uint64_t then_ms, uint64_t max_bytes,
                       struct retention_plan *plan)
{
    for (size_t i = 0; i < catalog->n_merged && catalog->bytes - plan->bytes > max_bytes; i++) {
        if (plan->merged[i] == RETENTION_STAYS &&
            was_merged_by(catalog->merged[i].merged_ms, then_ms)) {
            drop(&plan->merged[i], RETENTION_TWICE, catalog->merged[i].bytes, plan);
        }
    }
    for (size_t i = 0; i < catalog->n_deltas && catalog->bytes - plan->bytes > max_bytes; i++) {
        if (plan->deltas[i] == RETENTION_STAYS &&
            was_merged_by(catalog->deltas[i].merged_ms, then_ms)) {
            drop(&plan->deltas[i], RETENTION_TWICE, catalog->deltas[i].bytes, plan);
        }
    }
}

/* Full by full, the oldest first, with the deltas that led from it to the next one. */
static void keep_in_bounds(const struct catalog *catalog, uint64_t max_bytes, size_t kept,
                           struct retention_plan *plan)
{
    drop_twice(catalog, UINT64_MAX, max_bytes, plan);
    for (size_t i = 0; i < kept && catalog->bytes - plan->bytes > max_bytes; i++) {
        drop_full(catalog, i, plan);
        drop_up_to(catalog, catalog->fulls[i + 1].index, plan);
    }
}

/* A segment without a manifest is left over from an archiver that ended, if a full that began later
 * is old. */
static size_t old_orphans(const struct catalog *catalog, uint64_t grace_ms, uint64_t now_ms)
{
    size_t full = newest_older_than(catalog, grace_ms, now_ms);
    size_t n = 0;

    while (full < catalog->n_fulls && n < catalog->n_orphans &&
           catalog->orphans[n].index < catalog->fulls[full].index) {
        n++;
    }
    return n;
}

static void keep(enum retention_fate *fate, uint64_t bytes, struct retention_plan *plan)
{
    plan->bytes -= *fate == RETENTION_STAYS ? 0 : bytes;
    *fate = RETENTION_STAYS;
}

/* Last, so that nothing else is removed in their place. */
static void keep_in_use(const struct catalog *catalog, uint64_t index, struct retention_plan *plan)
{
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        if (catalog->fulls[i].index >= index && plan->drops_full[i]) {
            plan->drops_full[i] = false;
            plan->bytes -= catalog->fulls[i].bytes;
        }
    }
    for (size_t i = 0; i < catalog->n_deltas; i++) {
        if (catalog->deltas[i].last_index > index) {
            keep(&plan->deltas[i], catalog->deltas[i].bytes, plan);
        }
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (catalog->merged[i].last_index > index) {
            keep(&plan->merged[i], catalog->merged[i].bytes, plan);
        }
    }
}

struct retention_policy retention_of_days(unsigned days)
{
    return (struct retention_policy){.deltas_ms = days * RETENTION_DAY_MS,
                                     .fulls_ms = days * RETENTION_DAY_MS,
                                     .grace_ms = RETENTION_GRACE_MS};
}

static void open_plan(const struct catalog *catalog, struct retention_plan *plan)
{
    *plan = (struct retention_plan){
        .deltas = memory_new_zeroed(catalog->n_deltas + 1, sizeof *plan->deltas),
        .merged = memory_new_zeroed(catalog->n_merged + 1, sizeof *plan->merged),
        .drops_full = memory_new_zeroed(catalog->n_fulls + 1, sizeof *plan->drops_full)};
}

void retention_plan(const struct catalog *catalog, const struct retention_policy *policy,
                    uint64_t now_ms, struct retention_plan *plan)
{
    size_t newest = newest_whole(catalog);
    size_t anchor = newest_older_than(catalog, policy->deltas_ms + policy->grace_ms, now_ms);
    size_t verified = catalog_newest_verified(catalog);
    size_t kept = verified < newest ? verified : newest; /* With all that follows. */

    open_plan(catalog, plan);
    plan->n_orphans =
        policy->has_no_writer ? catalog->n_orphans : old_orphans(catalog, policy->grace_ms, now_ms);
    if (newest == catalog->n_fulls) {
        return; /* Without one, everything may be needed. */
    }
    if (anchor < catalog->n_fulls && anchor > kept) {
        anchor = kept;
    }
    if (anchor < catalog->n_fulls) {
        drop_up_to(catalog, catalog->fulls[anchor].index, plan);
    }
    if (now_ms >= policy->grace_ms) {
        drop_twice(catalog, now_ms - policy->grace_ms, 0, plan);
    }
    for (size_t i = 0; i < kept; i++) {
        const bool is_old = least_age_ms(catalog, i, now_ms) >= policy->fulls_ms + policy->grace_ms;

        if (is_old && (anchor == catalog->n_fulls ? false : i != anchor)) {
            drop_full(catalog, i, plan);
        }
    }
    if (policy->max_bytes > 0 && policy->max_bytes < catalog->bytes) {
        /* Orphans are on their way in or out: no backup is removed for them. */
        keep_in_bounds(catalog, policy->max_bytes + catalog->orphan_bytes, kept, plan);
    }
    if (policy->in_use_index != 0) {
        keep_in_use(catalog, policy->in_use_index, plan);
    }
}

uint64_t retention_last_time_ms(const struct catalog *catalog)
{
    uint64_t newest_ms = catalog->last_time_ms;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        newest_ms =
            catalog->fulls[i].time_ms > newest_ms ? catalog->fulls[i].time_ms : newest_ms;
    }
    return newest_ms;
}

enum retention_age retention_age_of(const struct catalog *catalog,
                                    const struct retention_policy *policy, uint64_t now_ms)
{
    const uint64_t kept_ms =
        (policy->deltas_ms > policy->fulls_ms ? policy->deltas_ms : policy->fulls_ms) +
        policy->grace_ms;
    const uint64_t newest_ms = retention_last_time_ms(catalog);

    if (now_ms < newest_ms || now_ms - newest_ms < kept_ms) {
        return RETENTION_YOUNG;
    }
    if (catalog->has_damaged_parent && catalog->n_fulls == 0 && newest_ms == 0) {
        return RETENTION_DAMAGED;
    }
    return catalog->n_damaged > 0 || catalog->end_damage[0] != '\0' ? RETENTION_DAMAGED
                                                                    : RETENTION_EXPIRED;
}

void retention_plan_all(const struct catalog *catalog, struct retention_plan *plan)
{
    open_plan(catalog, plan);
    plan->drops_parent = catalog->has_parent || catalog->has_damaged_parent;
    plan->n_orphans = catalog->n_orphans;
    plan->n_retentions = catalog->n_retentions;
    drop_up_to(catalog, UINT64_MAX, plan);
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        drop_full(catalog, i, plan);
    }
}

bool retention_plan_abandoned(const struct catalog *catalog, const struct retention_policy *policy,
                              uint64_t full_index, uint64_t now_ms, struct retention_plan *plan)
{
    if (full_index <= catalog_highest_index(catalog) ||
        retention_age_of(catalog, policy, now_ms) != RETENTION_EXPIRED) {
        return false;
    }
    retention_plan_all(catalog, plan);
    if (plan->bytes == 0 && plan->n_orphans == 0 && plan->n_retentions == 0) {
        retention_plan_close(plan);
        return false;
    }
    return true;
}

void retention_plan_close(struct retention_plan *plan)
{
    free(plan->deltas);
    free(plan->merged);
    free(plan->drops_full);
    *plan = (struct retention_plan){.n_orphans = 0};
}
