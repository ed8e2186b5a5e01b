/* Enforces the writes_per_s quota of namespaces (quota.h) on this node.
 *
 * Every node executes all writes, so it can measure the cluster-wide rate and reject its own
 * clients' excess writes without any message or log entry. Each namespace has a token bucket that
 * holds one second's writes. If several nodes admit writes at once, the bucket's level goes below
 * 0, and writes are rejected until it has refilled. So the rate holds across the cluster, whichever
 * node is the leader.
 *
 * Thread-safe. Times are in milliseconds; @now_ms is from the monotonic clock. */
#ifndef HOLDFAST_STORAGE_RATES_H
#define HOLDFAST_STORAGE_RATES_H

#include "base/core/error.h"
#include "base/core/slice.h"

struct command;
struct rates;

struct rates *rates_new(void);
void rates_free(struct rates *rates); /* Accepts NULL. */

/* Return how many writes @command counts as: one per operation that adds data. Deletes, polls,
 * renewals and import batches count as 0. So does a whole command that ends a task, so that a
 * worker cannot lose its lease because of the rate limit. No side effects. */
uint32_t rates_weigh(const struct command *command);

/* Count @command, which the apply thread is executing. @per_s is its namespace's quota (0 if
 * unlimited), and @entry_ms the cluster time of its log entry. Old entries that are replayed, as
 * after a restart, are counted at their original time. */
void rates_on_command(struct rates *rates, const struct command *command, uint64_t per_s,
                      uint64_t now_ms, uint64_t entry_ms);

/* A reservation for an admitted command, held until its outcome is known. */
struct rates_ticket {
    uint64_t key; /* 0 if nothing was reserved. */
    uint32_t writes;
};

/* Decide whether a client of this node may send @writes to @ns now. If so, return 0 and fill
 * in @ticket, which must be passed to rates_settle(). Otherwise return the milliseconds to wait. */
uint64_t rates_admit(struct rates *rates, struct slice ns, uint32_t writes, uint64_t now_ms,
                     struct rates_ticket *ticket);
void rates_settle(struct rates *rates, const struct rates_ticket *ticket);

#endif
