/* State transfer as the roster sees it: whom this node asks for a state, and what it keeps for
 * members that receive one. Pure. */
#ifndef HOLDFAST_RAFT_DONORS_H
#define HOLDFAST_RAFT_DONORS_H

#include "raft/protocols/roster.h"

/* The members that have executed view->needed_index, the best to ask first; returns their number.
 */
unsigned donors_choose(const struct roster *roster, const struct seam_view *view, uint64_t now_ms,
                       uint64_t ids[LIMIT_MEMBERS]);

/* A member that gets a state continues from it with this node's log, if that still reaches so far.
 * Does one get a state, or did it a moment ago? */
bool donors_must_hold_log(const struct roster *roster, uint64_t now_ms);

/* May a member need the journal of this node (journal_need.h)? */
bool donors_must_hold_journal(const struct roster *roster, uint64_t now_ms);

#endif
