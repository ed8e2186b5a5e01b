/* Which member writes to a shared repository or to the mirror, and how far these are behind.
 *
 * Each node decides from what the members report (struct member_duties). It does no harm if two
 * nodes choose themselves for a while. Pure. */
#ifndef HOLDFAST_RAFT_WRITERS_H
#define HOLDFAST_RAFT_WRITERS_H

#include "raft/model/status.h"

/* The id of the repository or mirror at @url, which has no secrets in it. */
uint64_t writers_target_id(enum target_kind kind, const char *url);

/* What @member reports about the target @id; NULL: it does not have it, or reports nothing. */
const struct shared_target *writers_find(const struct node_member *member, uint64_t id);

/* The member that should write to the target @id; NULL: none can. */
const struct node_member *writers_chosen(const struct node_status *status, uint64_t id);

/* The same, unless that member fails and another one writes in its place. */
const struct node_member *writers_current(const struct node_status *status, uint64_t id);

/* The largest lag of all targets of @kind that any member has. */
uint64_t writers_lag_ms(const struct node_status *status, enum target_kind kind);

/* Does another member have a target of @kind that @member lacks? */
bool writers_lacks_target(const struct node_status *status, const struct node_member *member,
                          enum target_kind kind);

#endif
