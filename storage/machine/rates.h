/* How fast namespaces with a quota of writes_per_s (quota.h) are written to, as this node sees it.
 *
 * Each node executes the writes of all nodes, so each counts them by itself, and refuses what its
 * own clients send beyond the rate: no message and no log entry is spent on that. A namespace has a
 * token bucket with the writes of one second. What several nodes let in at the same moment goes
 * beyond it, and is made up by a debt: so the rate holds over the cluster, whoever leads.
 *
 * Any thread. Times in milliseconds: @now_ms by the monotonic clock. */
#ifndef HOLDFAST_STORAGE_RATES_H
#define HOLDFAST_STORAGE_RATES_H

#include "base/core/error.h"
#include "base/core/slice.h"

struct command;
struct rates;

struct rates *rates_new(void);
void rates_free(struct rates *rates); /* Accepts NULL. */

/* How many writes @command counts as: its operations that add something. Deletes, polls, renewals
 * and whatever ends a task count nothing, so that no lease is lost. Pure. */
uint32_t rates_weigh(const struct command *command);

/* The apply thread: @command is executed, in a namespace that may have @per_s writes (0: any
 * number), in an entry of the cluster's time @entry_ms. Entries that are executed long after they
 * were written, as after a restart, count for then. */
void rates_on_command(struct rates *rates, const struct command *command, uint64_t per_s,
                      uint64_t now_ms, uint64_t entry_ms);

/* A write that was let in, until its outcome is known. */
struct rates_ticket {
    uint64_t key; /* 0: nobody counts. */
    uint32_t writes;
};

/* May a client of this node send @writes to @ns now? Gives 0 and the ticket for rates_settle(), or
 * in how many milliseconds it may. */
uint64_t rates_admit(struct rates *rates, struct slice ns, uint32_t writes, uint64_t now_ms,
                     struct rates_ticket *ticket);
void rates_settle(struct rates *rates, const struct rates_ticket *ticket);

#endif
