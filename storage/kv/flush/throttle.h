/* When a flush begins, and how execution slows down before it has to stop.
 *
 * What is executed while a flush runs goes into a memtable with limited room. If that were full
 * before the flush ends, execution would stop, on a slow disk for seconds, and clients would get no
 * answers. So once it is half full, each entry is delayed so that the remaining space lasts until
 * the flush ends, as estimated from the previous flush. Some space is reserved for a flush that
 * takes longer, because the last entries would otherwise get ever longer delays.
 *
 * Pure, any thread. */
#ifndef HOLDFAST_STORAGE_THROTTLE_H
#define HOLDFAST_STORAGE_THROTTLE_H

#include <stdint.h>

/* Of the room. Above, the flush is in a hurry, too. */
#define THROTTLE_FROM 0.5
/* Of the room. With so much the next flush is due; the rest is what is kept. */
#define THROTTLE_AIM 0.7

/* How old the oldest unflushed change may become if its flush writes @pages. A small flush is
 * cheap, and keeps a start after a crash short. A large one waits, so that more records share its
 * pages.
 */
uint64_t throttle_flush_delay_ms(uint64_t pages);

/* How long a log checkpoint may wait for a flush of @pages. Under load, the room fills meanwhile,
 * so the checkpoint needs no flush of its own. */
uint64_t throttle_checkpoint_delay_ms(uint64_t pages);

/* How long to rest after an entry that took @added of the room, of which @used is used (both from 0
 * to 1), and ended @took_ns after the rest before it. The flush has run for @flush_ns, and the one
 * before took @expected_ns. */
uint64_t throttle_rest_ns(double added, double used, uint64_t took_ns, uint64_t flush_ns,
                          uint64_t expected_ns);

#endif
