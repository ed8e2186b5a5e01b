/* Who belongs to the cluster of a data directory while no node runs on it: what its state says, and
 * what the log has behind that. One thread. */
#ifndef HOLDFAST_RAFT_OFFLINE_MEMBERS_H
#define HOLDFAST_RAFT_OFFLINE_MEMBERS_H

#include "raft/model/identity.h"
#include "storage/kv/store.h"
#include "storage/schema/entry.h"

struct offline_members {
    unsigned n;
    struct identity_member list[LIMIT_MEMBERS];
    /* Private: the ids of those that were removed, which never come back. */
    size_t n_removed;
    uint64_t *removed;
};

/* Those in @store. STATUS_CORRUPT, STATUS_IO. Whatever comes back, the caller ends with
 * offline_members_finish(). */
MUST_USE enum status offline_members_read(struct store *store, struct offline_members *members,
                                          struct error *error);

/* Take what an entry that was not executed yet says of members. As command_decode(). */
MUST_USE enum status offline_members_follow(struct offline_members *members,
                                            const struct entry *entry, struct error *error);

/* Add those of @known, who were members once, unless they were removed: of a cluster that is a
 * moment old, the state knows nothing yet. */
void offline_members_finish(struct offline_members *members, const struct identity *known);

/* NULL: there is none with this id. */
const struct identity_member *offline_members_find(const struct offline_members *members,
                                                   uint64_t id);

#endif
