/* Lets background work leave the disk to clients for the few milliseconds in which they need it.
 *
 * A backup keeps a slow disk busy even with a short queue. A chat turn makes about ten requests one
 * after another, and each would wait in that queue. But a log write predicts further requests: the
 * pages that its entry changes, and the client's next call. So background work pauses briefly after
 * each log write and each execution, and only the turn's first request finds a queue.
 *
 * Callable from any thread. In a process that serves no clients, nothing ever pauses. */
#ifndef HOLDFAST_BASE_FOREGROUND_H
#define HOLDFAST_BASE_FOREGROUND_H

/* How long the disk is left to the clients after foreground_note(). */
#define FOREGROUND_HOLD_MS 2u
/* A thread pauses for at most one part in so many of its time, so that its work still ends under
 * full load. It can save up FOREGROUND_BURST_MS of that. */
#define FOREGROUND_SHARE_PARTS 3u
#define FOREGROUND_BURST_MS    20u

/* A client is waiting for the disk, or is about to. */
void foreground_note(void);

/* For background work, before a step that may use the disk. It is cheap enough for each record. */
void foreground_yield(void);

#endif
