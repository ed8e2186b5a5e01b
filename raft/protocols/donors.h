/* State transfer decisions based on the roster: which members ("donors") to ask for a state, and
 * whether to retain the log and journal for members that receive one. No I/O. */
#ifndef HOLDFAST_RAFT_DONORS_H
#define HOLDFAST_RAFT_DONORS_H

#include "raft/protocols/roster.h"

/* Fill @ids with the recently heard nodes that have executed view->needed_index and need no
 * state transfer themselves, best donor first. Returns their number. */
unsigned donors_choose(const struct roster *roster, const struct seam_view *view, uint64_t now_ms,
                       uint64_t ids[LIMIT_MEMBERS]);

/* True if this node must retain its log, because a member needed a state transfer within the
 * last LIMIT_HOLD_MS. After the transfer, that member needs the log to catch up. */
bool donors_must_hold_log(const struct roster *roster, uint64_t now_ms);

/* True if any member may need this node's journal (journal_need.h). */
bool donors_must_hold_journal(const struct roster *roster, uint64_t now_ms);

#endif
