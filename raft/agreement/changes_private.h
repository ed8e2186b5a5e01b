/* Internal declarations, shared by the files that implement changes.h. */
#ifndef HOLDFAST_RAFT_CHANGES_PRIVATE_H
#define HOLDFAST_RAFT_CHANGES_PRIVATE_H

#include "raft/agreement/changes.h"

/* Defined in changes.c. */

/* True if this node is the leader, and its member table has all changes of earlier leaders. */
bool changes_may_judge(const struct changes *changes);
/* True if this leader's last command is pending, so that the member table does not show it yet. */
bool changes_is_proposing(const struct changes *changes);
/* Fill @view with this leader's current knowledge of the members. */
void changes_look(const struct changes *changes, struct membership_view *view);
/* Build the operation that applies @change to member @id. It points into @change and the table. */
void changes_operation_of(const struct changes *changes, const struct member_change *change,
                          uint64_t id, struct operation *operation);
/* Propose a command with @operations. Must not be called while changes_is_proposing() is true. */
void changes_propose(struct changes *changes, struct operation *operations, uint32_t n);
/* Start a change that @judgement allows. */
void changes_carry_out(struct changes *changes, const struct member_change *change,
                       const struct membership_judgement *judgement);

/* changes_joining.c: connect to the node that @change adds. Only one dial runs at a time. */
void changes_begin_dial(struct changes *changes, uint64_t asker, const struct member_change *change,
                        struct membership_judgement *judgement);

/* changes_temporary.c: remove temporary members that have stopped or are silent. Call each tick. */
void changes_remove_expired(struct changes *changes);
/* Remove a temporary member if the joining node cannot be added otherwise. Returns true if that
 * node must wait for a removal; its request is then resent. */
bool changes_make_room(struct changes *changes, const struct membership_view *view);

/* changes_features.c: raise the feature level if that is due. Call at each tick. */
void changes_raise_level(struct changes *changes);

#endif
