/* The change log: one record per revision, with what it changed and no contents.
 *
 *   record   u8 version, u64 time_ms, u32 number of changes, changes
 *   change   u8 resource, u8 action, u64 namespace id, bytes name, agent_id, user_id
 *
 * An import can make the revision jump (execution_jump()). The first revision that is skipped then
 * has a record of its own kind, KEY_JUMP, which is removed after the one that it names:
 *
 *   jump     u8 version, u64 the next revision
 *
 * So readers continue from change_set.revision, and measure with change_distance().
 *
 * Of at most LIMIT_CHANGES records, and of LIMIT_CHANGES_MS: who asks for older ones is told that
 * they are compacted. The apply thread writes, any thread reads. */
#ifndef HOLDFAST_STORAGE_CHANGE_H
#define HOLDFAST_STORAGE_CHANGE_H

#include "storage/state/execution.h"

struct change {
    enum change_resource resource;
    enum change_action action;
    uint64_t namespace_id; /* 0 with RESOURCE_NAMESPACE. */
    struct slice name;
    struct slice agent_id; /* Empty: none. */
    struct slice user_id;  /* Empty: none. */
};

struct change_set {
    uint64_t revision;
    uint64_t time_ms;
    uint32_t n_changes;
    struct slice changes; /* Borrowed; walk it with change_next(). */
};

/* Whether the changes that were noted for this command fit into one record of a snapshot. */
bool change_set_fits(const struct execution *execution);
/* Whether they fill half of it. A command of the leader, which must not be refused, then leaves the
 * rest of its work to the next command. Always false below FEATURE_LEVEL_CHANGE_LIMIT. */
bool change_set_is_half_full(const struct execution *execution);

/* Append the record of execution->revision, and drop the one that LIMIT_CHANGES pushes out. */
MUST_USE enum status change_append(struct execution *execution);

/* The record of @revision, or the next one if a jump skipped from there. STATUS_NOT_FOUND;
 * STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status change_read(struct txn *txn, uint64_t revision, struct change_set *set);

/* The number of revisions that were made above @seen and up to @newest. A jump that is older than
 * the log is not known any more, and counts with all that it skipped. */
MUST_USE enum status change_distance(struct txn *txn, uint64_t seen, uint64_t newest,
                                     uint64_t *distance);

/* The next change of a set; false behind the last. @walk starts as set->changes. */
bool change_next(struct slice *walk, struct change *change);

/* Call @cb for each change of the revisions above *@seen, up to @newest, which *@seen becomes; in
 * @cb it is the revision before. False: there are more than @most records, or one is not there
 * any more, so changes are left out. */
typedef void (*change_cb)(void *data, const struct change *change);
bool change_catch_up(struct txn *txn, uint64_t *seen, uint64_t newest, uint64_t most, change_cb cb,
                     void *data);

/* The oldest record. STATUS_END if there is none. */
MUST_USE enum status change_oldest(struct txn *txn, struct change_set *set);

/* When a record of @time_ms is to be removed. Some time passes after LIMIT_CHANGES_MS, so that one
 * step removes many. */
uint64_t change_due_ms(uint64_t time_ms);

/* Remove records that are older than LIMIT_CHANGES_MS at @now_ms. */
MUST_USE enum status change_trim(struct txn *txn, uint64_t now_ms, uint32_t *budget);

#endif
