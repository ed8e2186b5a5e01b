/* Which fulls and deltas of a chain are not needed any more. Pure.
 *
 * - Every point of the last @deltas_ms can be restored: the newest full from before is kept, and
 *   all deltas behind it.
 * - Fulls are kept for @fulls_ms.
 * - What is in a merged one need not be there twice.
 * - With @max_bytes, what is there twice goes first, until the rest fits. Then, with @expiry_ms,
 *   fulls are thinned: one is removed if an earlier one and merged backups have all of its points.
 *   Last, the oldest full goes, with the deltas up to the next one that stays.
 * - With @expiry_ms, the oldest full and its deltas go at that age, so that thinning keeps no
 *   erased data longer. This can cost up to a quarter of @deltas_ms, and at most 7.5 days.
 * - A full that is pinned is kept, and, whatever else, the newest whole one with all deltas behind
 *   it; and the newest one that was verified, in the same way.
 *
 * Nothing is unneeded at once when a policy says so: it is a @grace_ms later, so that who began to
 * read before goes on; only @max_bytes does not wait. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RETENTION_H
#define HOLDFAST_STORAGE_ARCHIVE_RETENTION_H

#include "storage/archive/backup/catalog.h"

struct retention_policy {
    uint64_t deltas_ms;
    uint64_t fulls_ms;
    uint64_t grace_ms;
    uint64_t max_bytes; /* 0: as much as there is. */
    uint64_t expiry_ms; /* More than @fulls_ms plus @grace_ms; 0: fulls are never thinned. */
    /* A running restore reads the full at this log index, and all that follows; 0: none does. */
    uint64_t in_use_index;
    bool has_no_writer; /* Nobody can be creating a full, so all orphans are left over. */
};

#define RETENTION_DAY_MS (24ull * 3600 * 1000)
/* Every point of so many days. */
#define RETENTION_DAYS     30u
#define RETENTION_GRACE_MS RETENTION_DAY_MS

/* What becomes of a delta, or of a merged one. */
enum retention_fate {
    RETENTION_STAYS,
    RETENTION_OLD,   /* Goes. */
    RETENTION_TWICE, /* Goes if the merged one that has it (catalog_find_whole()) is sound. */
};

struct retention_plan {
    /* Of the catalog's, one by one: */
    enum retention_fate *deltas;
    enum retention_fate *merged;
    bool *drops_full;
    size_t n_orphans; /* So many of the orphans, from the first. */
    size_t n_retentions; /* The same of the retention marks. */
    bool drops_parent;
    uint64_t bytes;   /* Of all that goes, but for orphans. */
};

/* Every point of @days days. */
struct retention_policy retention_of_days(unsigned days);

/* @now_ms: cluster time. The caller ends with retention_plan_close(). */
void retention_plan(const struct catalog *catalog, const struct retention_policy *policy,
                    uint64_t now_ms, struct retention_plan *plan);

/* Of a whole chain, which nobody continues. */
enum retention_age {
    RETENTION_YOUNG,   /* The policy still keeps its last point. */
    RETENTION_DAMAGED, /* The age of a damaged object is unknown, and the damage may be temporary. */
    RETENTION_EXPIRED,
};
enum retention_age retention_age_of(const struct catalog *catalog,
                                    const struct retention_policy *policy, uint64_t now_ms);
/* The cluster time of that point; 0: the chain has none. */
uint64_t retention_last_time_ms(const struct catalog *catalog);

/* Plan to remove the whole chain, except pinned fulls. It may be the last copy of its data. */
void retention_plan_all(const struct catalog *catalog, struct retention_plan *plan);
/* The same if it has expired, has something to remove, and another chain of its cluster has a later
 * full, at @full_index. Otherwise false, and there is no plan. */
bool retention_plan_abandoned(const struct catalog *catalog, const struct retention_policy *policy,
                              uint64_t full_index, uint64_t now_ms, struct retention_plan *plan);
void retention_plan_close(struct retention_plan *plan);

#endif
