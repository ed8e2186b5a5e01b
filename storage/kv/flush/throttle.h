/* Decides when a flush starts, and slows execution down so that it does not have to stall.
 *
 * Entries executed during a flush go into a memtable of limited size. If it filled up before the
 * flush ends, execution would stall, for seconds on a slow disk, and clients would get no
 * responses. So once it is half full, each entry is delayed so that the remaining space lasts until
 * the flush ends, as estimated from the previous flush. Some space is reserved in case the flush
 * takes longer, because the last entries would otherwise get ever longer delays.
 *
 * Pure functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_THROTTLE_H
#define HOLDFAST_STORAGE_THROTTLE_H

#include <stdint.h>

/* Memtable fill level (0 to 1) above which execution is throttled and the flush becomes urgent. */
#define THROTTLE_FROM 0.5
/* Memtable fill level at which the next flush is due. The remainder is the reserve. */
#define THROTTLE_AIM 0.7

/* Maximum age of the oldest unflushed change, if the flush would write @pages. A small flush is
 * cheap and keeps crash recovery short. A large one is delayed, so that more records share its
 * pages. */
uint64_t throttle_flush_delay_ms(uint64_t pages);

/* How long a log checkpoint may wait for a flush of @pages. Under load, the memtable fills up
 * during that time, so the checkpoint needs no extra flush. */
uint64_t throttle_checkpoint_delay_ms(uint64_t pages);

/* How long to sleep after an entry that raised the memtable's fill level by @added to @used (both
 * from 0 to 1). @took_ns is the time since the previous sleep ended. The current flush has run
 * for @flush_ns, and the previous one took @expected_ns. */
uint64_t throttle_rest_ns(double added, double used, uint64_t took_ns, uint64_t flush_ns,
                          uint64_t expected_ns);

#endif
