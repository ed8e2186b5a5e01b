/* Chooses which member writes to each target (a shared repository or the mirror), and computes how
 * far the targets lag.
 *
 * Each node decides on its own, from the members' reports (struct member_duties). It is harmless if
 * two nodes choose themselves for a while. Pure functions. */
#ifndef HOLDFAST_RAFT_WRITERS_H
#define HOLDFAST_RAFT_WRITERS_H

#include "raft/model/status.h"

/* The id of the repository or mirror at @url. The URL must not contain secrets. */
uint64_t writers_target_id(enum target_kind kind, const char *url);

/* The report of @member about the repository or mirror @id; NULL if it has reported none. */
const struct shared_target *writers_find(const struct node_member *member, uint64_t id);

/* The member that should write to the repository or mirror @id; NULL if no member can. */
const struct node_member *writers_chosen(const struct node_status *status, uint64_t id);

/* Like writers_chosen(), but if that member is not writing and another is, returns the other. */
const struct node_member *writers_current(const struct node_status *status, uint64_t id);

/* The largest lag among all members' shared repositories or mirrors, depending on @kind. */
uint64_t writers_lag_ms(const struct node_status *status, enum target_kind kind);

/* True if another member has a shared repository or mirror (@kind) that @member lacks. */
bool writers_lacks_target(const struct node_status *status, const struct node_member *member,
                          enum target_kind kind);

#endif
