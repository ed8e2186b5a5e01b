/* The leader's timed work: expiring leases and running schedules (storage/tasks).
 *
 * Polls renew a lease without a log entry: each node forwards its renewals to the leader. The
 * timekeeper thread tracks the leases in the state, and finds expired leases and due schedules. The
 * consensus thread proposes the resulting commands.
 *
 * A lease never expires early. A new leader, or one that could not receive renewals for a while,
 * restarts the TTL of every lease. */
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
/* Start the thread that periodically calls timekeeper_look(). STATUS_IO if that fails. */
MUST_USE enum status timekeeper_start(struct timekeeper *keeper, struct error *error);
/* Check leases and schedules once. Call this directly only if the thread was not started. */
void timekeeper_look(struct timekeeper *keeper, uint64_t now_ms);
void timekeeper_close(struct timekeeper *keeper); /* Accepts NULL. */

/* Consensus thread only. Set the term in which this node leads, or 0 if it is not the leader. */
void timekeeper_lead(struct timekeeper *keeper, uint64_t term);
/* Consensus thread only. Set the time that decides which schedules are due. @time_ms was sampled
 * at the monotonic time @now_ms. If @time_ms is 0, no schedule runs. */
void timekeeper_set_time(struct timekeeper *keeper, uint64_t time_ms, uint64_t now_ms);

/* Renew these leases; callable from any thread while this node leads. Returns true if
 * timekeeper_take() may already have returned a command that ends one of them. */
bool timekeeper_renew(struct timekeeper *keeper, const uint64_t *epochs, size_t n, uint64_t now_ms);

/* Append the next command to be proposed to @command, or return false if there is none. The
 * command never ends a lease that was renewed before this call. Work that a command fails to do is
 * returned again later. The consensus thread must call this at least ten times a second. */
bool timekeeper_take(struct timekeeper *keeper, uint64_t now_ms, struct buffer *command);

/* Get the time zone that this leader lacks for a due schedule, or "". Callable from any thread. */
void timekeeper_missing_zone(struct timekeeper *keeper, char zone[MEMBER_TIME_ZONE_BYTES + 1]);

#endif
