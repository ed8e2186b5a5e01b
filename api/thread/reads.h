/* Reads: from the arrival of a GET to the moment at which the state may be looked at.
 *
 * The linearizable reads of one loop turn share one ReadIndex ticket, one wait until that index is
 * visible here, and one view. Stale reads look at once; those with min_revision wait for it. One
 * reads per api thread. */
#ifndef HOLDFAST_API_READS_H
#define HOLDFAST_API_READS_H

#include "api/http/request.h"
#include "storage/state/view.h"

struct reads;
struct api_thread;

struct reads *reads_new(struct api_thread *thread);

/* Send off what this loop turn collected. At the end of every turn, before and after polling. */
void reads_flush(struct reads *reads);

/* Nothing may be outstanding. */
void reads_free(struct reads *reads);

/* Answers the request out of @view, which is open during the call only. */
typedef void (*reads_serve_cb)(struct request *request, struct view *view);

/* Call @serve once, when this node has all that was acknowledged before now; or answer 503. */
void reads_linearizable(struct request *request, reads_serve_cb serve);

/* The same when this node has @min_revision. @serve may run before this returns. */
void reads_stale(struct request *request, uint64_t min_revision, reads_serve_cb serve);

/* Respond with 503 and return true if this node is a spare, unless @request came through the
 * socket. A spare learns of no erasure and no revocation, so it must not serve its old state. */
bool reads_refuse_on_spare(struct request *request);

/* For a read that looked at the state later, with @now_ms of its first view, and found @awaited_ms
 * set there: call @serve again when the state has that time. No view may be open. */
void reads_again(struct request *request, reads_serve_cb serve, uint64_t now_ms,
                 uint64_t awaited_ms);

/* A look at the local state as it is, within one call: NULL if it cannot be opened. May be used
 * while reads are served. */
struct view *reads_view_begin(struct reads *reads);
void reads_view_end(struct reads *reads);

#endif
