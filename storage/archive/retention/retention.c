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

/* Remove everything before full @end, except pinned fulls. */
static void drop_before(const struct catalog *catalog, size_t end, struct retention_plan *plan)
{
    for (size_t i = 0; i < end; i++) {
        drop_full(catalog, i, plan);
    }
    drop_up_to(catalog, catalog->fulls[end].index, plan);
}

/* The first whole full from @i on; n_fulls if there is none. */
static size_t next_whole(const struct catalog *catalog, size_t i)
{
    while (i < catalog->n_fulls && !catalog->fulls[i].is_whole) {
        i++;
    }
    return i;
}

/* --- Thinning: removing fulls from between others --- */

/* The longest time between two fulls that thinning may leave. */
static uint64_t longest_span_ms(const struct retention_policy *policy)
{
    const uint64_t most_ms = RETENTION_DAYS * RETENTION_DAY_MS;

    return (policy->deltas_ms < most_ms ? policy->deltas_ms : most_ms) / 4;
}

static bool are_close(const struct catalog_full *from, const struct catalog_full *to,
                      const struct retention_policy *policy)
{
    return age_ms(from, to->time_ms) <= longest_span_ms(policy);
}

static bool is_verified(const struct catalog_full *full)
{
    return full->is_whole && full->verified.when_ms != 0;
}

/* True if merged backups that stay hold all entries after @index, up to @end_index. The names of
 * deltas cannot show this, but a merged backup never spans a gap or an unreadable delta. */
static bool is_merged_between(const struct catalog *catalog, const struct retention_plan *plan,
                              uint64_t index, uint64_t end_index)
{
    for (size_t i = 0; i < catalog->n_merged && catalog->merged[i].first_index <= index + 1; i++) {
        if (plan->merged[i] == RETENTION_STAYS && catalog->merged[i].last_index > index) {
            index = catalog->merged[i].last_index;
        }
    }
    return index >= end_index;
}

/* True if @from and a bounded replay can replace @full. A verified full must follow @full. */
static bool can_replace(const struct catalog *catalog, const struct retention_policy *policy,
                        const struct retention_plan *plan, const struct catalog_full *from,
                        const struct catalog_full *full)
{
    const struct catalog_full *to = full + 1;

    if (policy->in_use_index != 0 && full->index >= policy->in_use_index) {
        return false;
    }
    while (!is_verified(to)) {
        to++;
    }
    return is_verified(from) && are_close(from, to, policy) &&
           is_merged_between(catalog, plan, from->index, full->index) &&
           catalog_step_bytes(catalog, from->index, to->index) <= from->bytes / 2;
}

/* Remove fulls whose points can be restored from an earlier one, the oldest first. The newest two
 * stay, and so do the newest verified one and those after it. */
static void thin(const struct catalog *catalog, const struct retention_policy *policy,
                 uint64_t max_bytes, struct retention_plan *plan)
{
    const size_t verified = catalog_newest_verified(catalog);
    const struct catalog_full *from = NULL;

    if (policy->expiry_ms == 0 || verified == catalog->n_fulls) {
        return;
    }
    for (size_t i = 0;
         i < verified && i + 2 < catalog->n_fulls && catalog->bytes - plan->bytes > max_bytes;
         i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        if (from != NULL && can_replace(catalog, policy, plan, from, full)) {
            drop_full(catalog, i, plan);
        }
        if (full->is_whole && !plan->drops_full[i]) {
            from = full;
        }
    }
}

static void keep_in_bounds(const struct catalog *catalog, const struct retention_policy *policy,
                           uint64_t max_bytes, size_t kept, struct retention_plan *plan)
{
    drop_twice(catalog, UINT64_MAX, max_bytes, plan);
    thin(catalog, policy, max_bytes, plan);
    for (size_t i = 0; i <= kept && catalog->bytes - plan->bytes > max_bytes; i++) {
        if (catalog->fulls[i].is_whole && !plan->drops_full[i]) {
            drop_before(catalog, i, plan);
        }
    }
}

/* --- Expiry where fulls may have been thinned --- */

/* True if no full before @next, and no parent, is followed by a delta or a merged backup. An
 * interrupted pruning leaves such deltas behind, because it removes their full first. */
static bool has_no_base_before(const struct catalog *catalog, size_t next)
{
    const uint64_t delta = catalog->n_deltas == 0 ? UINT64_MAX : catalog->deltas[0].first_index;
    const uint64_t merged = catalog->n_merged == 0 ? UINT64_MAX : catalog->merged[0].first_index;
    const uint64_t first_index = delta < merged ? delta : merged;

    return !catalog->has_damaged_parent &&
           !(catalog->has_parent && catalog->parent.index + 1 >= first_index) &&
           !(next > 0 && catalog->fulls[next - 1].index + 1 >= first_index);
}

/* True if deltas before @to may have reached expiry_ms. Their time is not in the catalog, but it is
 * at most one span before that of @to, or of their merged backup. */
static bool may_have_expired(const struct catalog *catalog, const struct retention_policy *policy,
                             const struct catalog_full *to, uint64_t now_ms)
{
    const uint64_t merged_ms = catalog->n_merged == 0 ? UINT64_MAX : catalog->merged[0].created_ms;
    const uint64_t known_ms = merged_ms < to->time_ms ? merged_ms : to->time_ms;

    return now_ms + longest_span_ms(policy) >= known_ms + policy->expiry_ms;
}

/* When @full last had the current state. For an idle cluster, time_ms is that of the last write. A
 * full that began before its cluster had a time lacks created_ms. */
static uint64_t current_ms(const struct catalog_full *full)
{
    return full->created_ms > full->time_ms ? full->created_ms : full->time_ms;
}

/* Remove @anchor and its deltas at expiry_ms, although they still have points of the retention. */
static void expire(const struct catalog *catalog, const struct retention_policy *policy,
                   size_t anchor, size_t kept, uint64_t now_ms, struct retention_plan *plan)
{
    const struct catalog_full *from = anchor < catalog->n_fulls ? &catalog->fulls[anchor] : NULL;
    const size_t next = next_whole(catalog, from == NULL ? 0 : anchor + 1);
    const struct catalog_full *to = &catalog->fulls[next];

    if (policy->expiry_ms == 0 || next > kept) {
        return;
    }
    if (from != NULL && now_ms >= current_ms(from) + policy->expiry_ms &&
        are_close(from, to, policy)) {
        drop_before(catalog, next, plan);
    } else if (has_no_base_before(catalog, next) && may_have_expired(catalog, policy, to, now_ms)) {
        drop_up_to(catalog, to->index, plan);
    }
}

/* --- The plan --- */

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
    expire(catalog, policy, anchor, kept, now_ms, plan);
    if (policy->max_bytes > 0 && policy->max_bytes < catalog->bytes) {
        /* Orphans are on their way in or out: no backup is removed for them. */
        keep_in_bounds(catalog, policy, policy->max_bytes + catalog->orphan_bytes, kept, plan);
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
