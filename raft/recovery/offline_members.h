/* Determines the cluster's members from the data directory of a stopped node: the member table in
 * its state, plus the changes in log entries that are not applied yet. Not thread-safe. */
#ifndef HOLDFAST_RAFT_OFFLINE_MEMBERS_H
#define HOLDFAST_RAFT_OFFLINE_MEMBERS_H

#include "raft/model/identity.h"
#include "storage/kv/store.h"
#include "storage/schema/entry.h"

struct offline_members {
    unsigned n;
    struct identity_member list[LIMIT_MEMBERS];
    /* Private: the ids of removed members, which can never be added again. */
    size_t n_removed;
    uint64_t *removed;
};

/* Read the members from @store. Fails with STATUS_CORRUPT or STATUS_IO. The caller must call
 * offline_members_finish(), even after a failure. */
MUST_USE enum status offline_members_read(struct store *store, struct offline_members *members,
                                          struct error *error);

/* Apply the membership changes in the unapplied log @entry. Fails like command_decode(). */
MUST_USE enum status offline_members_follow(struct offline_members *members,
                                            const struct entry *entry, struct error *error);

/* Add each member from the identity @known that is missing and was not removed. This is needed
 * because a just-formed cluster's state lists no members yet. Frees the list of removed ids. */
void offline_members_finish(struct offline_members *members, const struct identity *known);

/* Return the member with this @id, or NULL if there is none. */
const struct identity_member *offline_members_find(const struct offline_members *members,
                                                   uint64_t id);

#endif
