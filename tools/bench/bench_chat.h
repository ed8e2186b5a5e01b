/* Builds the requests of a chat turn, as the client libraries and the examples send them.
 *
 * Sessions are numbered in creation order. A session's id and user are derived from its number, so
 * a run can continue the sessions of an earlier run. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_BENCH_CHAT_H
#define HOLDFAST_TOOLS_BENCH_CHAT_H

#include "base/core/buffer.h"
#include "base/core/limits.h"
#include "tools/bench/bench_options.h"

#define BENCH_CHAT_FILL_EVENTS 8  /* Events per session stored by bench_chat_fill(). */
#define BENCH_CHAT_READ_EVENTS 20 /* Number of newest events that bench_chat_read() requests. */

struct bench_chat {
    /* Private. */
    const struct bench_options *options;
    struct buffer fields; /* End of the request line, and the headers common to all requests. */
    struct buffer text;
    struct buffer body;
    uint64_t random;
};

/* A task that a poll has returned. */
struct bench_chat_task {
    char id[LIMIT_ID_BYTES + 1];
    char session_id[LIMIT_ID_BYTES + 1];
    uint64_t epoch;
};

/* @options is borrowed. Runs with different values of @seed use different idempotency keys. */
void bench_chat_init(struct bench_chat *chat, const struct bench_options *options, uint64_t seed);

/* The text from which messages are taken: invented words that compress about as well as English.
 * Identical in every run. */
struct slice bench_chat_text(const struct bench_chat *chat);

/* Choose the session for the next turn. One turn in ten, at random, starts a new session and
 * increments *@n_sessions; the others continue one of the newest 20 000. */
uint64_t bench_chat_choose_session(struct bench_chat *chat, uint64_t *n_sessions);

/* Each of these functions appends one complete HTTP request to @out. All are safe to retry. */
void bench_chat_stats(struct bench_chat *chat, struct buffer *out);
void bench_chat_fill(struct bench_chat *chat, uint64_t first_session, uint64_t n_sessions,
                     struct buffer *out);
void bench_chat_register(struct bench_chat *chat, uint64_t worker, struct buffer *out);
void bench_chat_ask(struct bench_chat *chat, uint64_t session, uint64_t wall_ms,
                    struct buffer *out);
void bench_chat_poll(struct bench_chat *chat, uint64_t worker, uint64_t epoch, struct buffer *out);
void bench_chat_read(struct bench_chat *chat, const struct bench_chat_task *task,
                     struct buffer *out);
void bench_chat_answer(struct bench_chat *chat, const struct bench_chat_task *task,
                       uint64_t wall_ms, struct buffer *out);

void bench_chat_close(struct bench_chat *chat);

#endif
