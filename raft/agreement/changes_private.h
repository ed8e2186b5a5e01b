/* What the files that implement changes.h share. */
#ifndef HOLDFAST_RAFT_CHANGES_PRIVATE_H
#define HOLDFAST_RAFT_CHANGES_PRIVATE_H

#include "raft/agreement/changes.h"

/* changes.c. */

/* Leads, and knows all that earlier leaders had agreed upon. */
bool changes_may_judge(const struct changes *changes);
/* The last command that this leader proposed is not in the table yet. */
bool changes_is_proposing(const struct changes *changes);
/* The members as this leader knows them. */
void changes_look(const struct changes *changes, struct membership_view *view);
/* The operation that makes @change for the member @id. It borrows from @change and the table. */
void changes_operation_of(const struct changes *changes, const struct member_change *change,
                          uint64_t id, struct operation *operation);
/* One command on members or the feature level at a time. */
void changes_propose(struct changes *changes, struct operation *operations, uint32_t n);
/* Begin what was judged to be allowed. */
void changes_carry_out(struct changes *changes, const struct member_change *change,
                       const struct membership_judgement *judgement);

/* changes_joining.c: dial the node that @change is to add; one at a time. */
void changes_begin_dial(struct changes *changes, uint64_t asker, const struct member_change *change,
                        struct membership_judgement *judgement);

/* changes_temporary.c: at each tick, remove the temporary members that have stopped or are silent.
 */
void changes_remove_expired(struct changes *changes);
/* Make room for the new node that was dialled. True: it has to wait, and is asked for again. */
bool changes_make_room(struct changes *changes, const struct membership_view *view);

/* changes_features.c: at each tick, raise the feature level if it is time. */
void changes_raise_level(struct changes *changes);

#endif
