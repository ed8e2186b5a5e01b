/* Computes how long a flush may be postponed, and how much to slow execution down during a flush.
 *
 * Entries executed during a flush go into a memtable of limited size. If it filled up before the
 * flush ends, execution would stall, for seconds on a slow disk, and clients would get no
 * responses. So once it is half full, each entry is delayed so that the remaining space lasts until
 * the flush ends, as estimated from the previous flush. The estimate includes a margin: otherwise,
 * if the flush took longer, the last entries would get ever longer delays.
 *
 * Pure functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_THROTTLE_H
#define HOLDFAST_STORAGE_THROTTLE_H

#include <stdint.h>

/* Memtable fill level (0 to 1) above which execution is throttled and the flush becomes urgent. */
#define THROTTLE_FROM 0.5
/* Memtable fill level at which the next flush is due. The space above it is a safety margin. */
#define THROTTLE_AIM 0.7

/* How old the oldest unflushed change may get before a flush of @pages starts. A small flush
 * starts soon, because it is cheap and keeps crash recovery short. A large one starts later, so
 * that more records share each page write. */
uint64_t throttle_flush_delay_ms(uint64_t pages);

/* How long a log checkpoint may wait before it forces a flush of @pages. Under load, the
 * memtable fills up and is flushed anyway within that time, so the checkpoint needs no extra
 * flush. */
uint64_t throttle_checkpoint_delay_ms(uint64_t pages);

/* How long to sleep after executing an entry. @added is the fraction of the memtable that the
 * entry filled, and @used the fraction that is now in use. @took_ns is the time since the previous
 * sleep ended. The current flush has run for @flush_ns, and the previous one took @expected_ns. */
uint64_t throttle_rest_ns(double added, double used, uint64_t took_ns, uint64_t flush_ns,
                          uint64_t expected_ns);

#endif
