/* Events: appending, recognising what was appended before, rewinding and trimming.
 *
 * Each event id that a client gave is remembered for the life of its session, with the append that
 * it came with: so a repeated append is answered as the first time, also after its events were
 * rewound or trimmed. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_EVENT_H
#define HOLDFAST_STORAGE_EVENT_H

#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* The session with @row is gone: queue what hangs off it for purging. */
MUST_USE enum status event_abandon(struct txn *txn, const struct session_row *row);

/* Remove events with from_seq <= seq < below_seq, which were rewound or trimmed; with 0 and
 * UINT64_MAX the session is gone, and its event ids go too. See purge_add_events() and, for the
 * rest, noun.h. */
MUST_USE enum status event_purge(struct execution *execution, const struct purge *purge,
                                 uint32_t *budget, bool *done);

#endif
