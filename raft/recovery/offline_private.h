/* What a recovery (offline.c) and a restore (offline_restore.c) share. */
#ifndef HOLDFAST_RAFT_OFFLINE_PRIVATE_H
#define HOLDFAST_RAFT_OFFLINE_PRIVATE_H

#include "raft/recovery/offline.h"

/* Draw the ids of the new cluster and its only member. */
void offline_draw_identity(struct offline_made *made, const char *name, const char *peer_address,
                           const char *api_address);

/* Make the state that of @made's cluster, at an index and in a term above @last_index and
 * @last_term. @old_base is the chain from which it was restored, or "". As rebase(). */
MUST_USE enum status offline_rebase(struct store *store, uint64_t last_index, uint64_t last_term,
                                    const char *old_base, struct offline_made *made,
                                    struct error *error);
/* Fill in @made from a @state that an earlier run has rebased to @cluster_id. */
void offline_take_rebased(const struct machine_position *state, const char *cluster_id,
                          struct offline_made *made);

/* Create the log, write the identity, and remove the mark. */
MUST_USE enum status offline_conclude(struct identity_directory *directory,
                                      const struct offline_made *made, struct error *error);

#endif
