#include "storage/archive/retention/forecast.h"

#define IMPORT_BYTES_PER_MS       50000u
#define REPLAY_BYTES_PER_MS       6000u
#define LARGE_REPLAY_BYTES_PER_MS 2500u
/* Ignore a test restore with less expected work than this, because fixed costs dominate it. */
#define LEAST_MEASURED_MS 2000u

#define STEP_COMPRESSION      3u
#define RECORD_OVERHEAD_BYTES 20u /* A record's checksum and LMDB node header. */

static const struct catalog_full *newest_full(const struct catalog *catalog)
{
    size_t i = catalog_find_full(catalog, UINT64_MAX, UINT64_MAX, UINT64_MAX);

    return i < catalog->n_fulls ? &catalog->fulls[i] : NULL;
}

static uint64_t at_most(double number, uint64_t most)
{
    return number < (double)most ? (uint64_t)number : most;
}

static double larger(double a, double b)
{
    return a > b ? a : b;
}

uint64_t forecast_replay_bytes(const struct catalog *catalog, uint64_t from_index,
                               uint64_t to_index)
{
    return STEP_COMPRESSION * catalog_step_bytes(catalog, from_index, to_index);
}

/* --- Sizes --- */

struct forecast_sizes forecast_sizes(const struct catalog *catalog,
                                     const struct store_statistics *state)
{
    const uint64_t state_bytes = state->used_bytes + state->unflushed_bytes;
    const struct catalog_full *last = newest_full(catalog);
    uint64_t imported_bytes;
    uint64_t full_bytes;
    uint64_t copy_bytes;

    if (last == NULL) {
        return (struct forecast_sizes){.full_bytes = state_bytes, .copy_bytes = state_bytes};
    }
    /* Add an eighth for the unused ends of pages. */
    imported_bytes = (last->content_bytes + last->records * RECORD_OVERHEAD_BYTES) / 8 * 9;
    full_bytes = last->bytes + catalog_step_bytes(catalog, last->index, UINT64_MAX);
    copy_bytes = imported_bytes + forecast_replay_bytes(catalog, last->index, UINT64_MAX);
    copy_bytes = copy_bytes < state_bytes ? copy_bytes : state_bytes;
    /* The copy is at least as large as the imported backup, even if data was deleted since. */
    return (struct forecast_sizes){
        .full_bytes = full_bytes < state_bytes ? full_bytes : state_bytes,
        .copy_bytes = copy_bytes > imported_bytes ? copy_bytes : imported_bytes};
}

/* --- Restores --- */

/* Estimate the bytes that the test restore of full backup @i replayed. Only the revision that it
 * reached is recorded, so assume that all revisions up to the next full backup have equal size. */
static uint64_t tested_replay_bytes(const struct catalog *catalog, size_t i)
{
    const struct catalog_full *full = &catalog->fulls[i];
    const struct catalog_full *next = i + 1 < catalog->n_fulls ? full + 1 : NULL;
    const uint64_t end_revision = next != NULL ? next->revision : catalog->last_revision;
    const uint64_t bytes =
        forecast_replay_bytes(catalog, full->index, next != NULL ? next->index : UINT64_MAX);

    if (full->verified.revision <= full->revision || end_revision <= full->revision) {
        return 0;
    }
    return at_most((double)bytes * (double)(full->verified.revision - full->revision) /
                       (double)(end_revision - full->revision),
                   bytes);
}

/* Return the ratio of the last test restore's duration to its duration at the typical rates. */
static double measured_factor(const struct catalog *catalog, uint64_t replay_rate)
{
    const size_t i = catalog_last_verified(catalog);
    uint64_t typical_ms;

    if (i == catalog->n_fulls) {
        return 1;
    }
    typical_ms = catalog->fulls[i].content_bytes / IMPORT_BYTES_PER_MS +
                 tested_replay_bytes(catalog, i) / replay_rate;
    return typical_ms < LEAST_MEASURED_MS
               ? 1
               : (double)catalog->fulls[i].verified.took_ms / (double)typical_ms;
}

struct forecast_restore forecast_restore(const struct catalog *catalog, uint64_t replay_bytes,
                                         bool is_large)
{
    const uint64_t replay_rate = is_large ? LARGE_REPLAY_BYTES_PER_MS : REPLAY_BYTES_PER_MS;
    const double factor = measured_factor(catalog, replay_rate);
    const struct catalog_full *last = newest_full(catalog);
    const uint64_t import_ms = last == NULL ? 0 : last->content_bytes / IMPORT_BYTES_PER_MS;
    const uint64_t replay_ms = replay_bytes / replay_rate;

    return (struct forecast_restore){
        .import_ms = at_most(factor * (double)import_ms, NAMES_MAX_TOOK_MS),
        .replay_ms = at_most(factor * (double)replay_ms, NAMES_MAX_TOOK_MS)};
}

/* --- Retention --- */

/* Return the chain's growth in bytes per millisecond. A chain younger than a day counts as a day
 * old, so that an initial bulk load is not mistaken for the usual rate. The measured span does not
 * start at a pinned backup, which may be much older than the rest. */
static double growth_rate(const struct catalog *catalog, const struct forecast_plan *plan)
{
    const struct catalog_full *first = NULL;
    double span_ms = RETENTION_DAY_MS;
    double full_bytes = 0;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        if (first != NULL) {
            full_bytes += (double)full->bytes;
        } else if (full->is_whole && !full->is_pinned) {
            first = full;
            span_ms = larger(span_ms, (double)plan->now_ms - (double)full->created_ms);
        }
    }
    return larger(full_bytes / span_ms, (double)plan->full_bytes / (double)plan->full_ms) +
           (double)catalog_step_bytes(catalog, first == NULL ? 0 : first->index, UINT64_MAX) /
               span_ms;
}

uint64_t forecast_retention_ms(const struct catalog *catalog, const struct forecast_plan *plan)
{
    const double rate = growth_rate(catalog, plan);
    /* Set aside room for one more full backup, from which the oldest point is restored. */
    uint64_t fixed_bytes = plan->full_bytes;

    if (plan->capacity_bytes == UINT64_MAX || rate <= 0) {
        return plan->wanted_ms;
    }
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        fixed_bytes += catalog->fulls[i].is_pinned ? catalog->fulls[i].bytes : 0;
    }
    return plan->capacity_bytes <= fixed_bytes
               ? 0
               : at_most((double)(plan->capacity_bytes - fixed_bytes) / rate, plan->wanted_ms);
}

uint64_t forecast_reach_ms(const struct catalog *catalog, uint64_t now_ms)
{
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        /* A new cluster's first full backup may precede its first time. */
        if (full->is_whole && !full->is_pinned && full->time_ms != 0) {
            return now_ms > full->time_ms ? now_ms - full->time_ms : 0;
        }
    }
    return 0;
}

uint64_t forecast_auto_bytes(uint64_t used_bytes, uint64_t spare_bytes)
{
    const uint64_t least_bytes = 10ull << 30;
    const uint64_t half = used_bytes / 2 + spare_bytes / 2;

    return half > least_bytes ? half : least_bytes;
}
