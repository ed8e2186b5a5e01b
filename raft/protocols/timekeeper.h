/* What the leader does when a time has come: it ends leases, and runs schedules (storage/tasks).
 *
 * Polls renew a lease without a log entry: each node tells the leader. A thread follows the state
 * for leases that begin or end, and finds those that were not renewed in time, and schedules that
 * are due; the consensus thread proposes what follows from that.
 *
 * A lease never ends early. A new leader, and one that did not hear anybody for a while, gives each
 * its full time again. */
#ifndef HOLDFAST_RAFT_TIMEKEEPER_H
#define HOLDFAST_RAFT_TIMEKEEPER_H

#include <stddef.h>
#include <stdint.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "raft/model/status.h"

struct store;
struct timekeeper;

struct timekeeper *timekeeper_open(struct store *store);
/* Have a thread look. STATUS_IO. */
MUST_USE enum status timekeeper_start(struct timekeeper *keeper, struct error *error);
/* Look once, where there is no thread. */
void timekeeper_look(struct timekeeper *keeper, uint64_t now_ms);
void timekeeper_close(struct timekeeper *keeper); /* Accepts NULL. */

/* The consensus thread: this node leads in @term; 0: it does not lead. */
void timekeeper_lead(struct timekeeper *keeper, uint64_t term);
/* The same thread: the time by which schedules run, as of @now_ms. With 0, none runs. */
void timekeeper_set_time(struct timekeeper *keeper, uint64_t time_ms, uint64_t now_ms);

/* Any thread, while this node leads: these leases were renewed now. True: the end of one of them
 * may have been taken already. */
bool timekeeper_renew(struct timekeeper *keeper, const uint64_t *epochs, size_t n, uint64_t now_ms);

/* The consensus thread, at least ten times a second: append the command that is to be proposed;
 * false: there is none. It ends no lease that was renewed before this call. What is in it comes
 * again after a while if nothing becomes of it. */
bool timekeeper_take(struct timekeeper *keeper, uint64_t now_ms, struct buffer *command);

/* Any thread: the time zone of a schedule that is due and that this leader cannot run; else "". */
void timekeeper_missing_zone(struct timekeeper *keeper, char zone[MEMBER_TIME_ZONE_BYTES + 1]);

#endif
