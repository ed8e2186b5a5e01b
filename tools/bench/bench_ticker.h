/* A timer that is more precise than libuv's, for sending requests at a fixed rate (--rate). */
#ifndef HOLDFAST_TOOLS_BENCH_TICKER_H
#define HOLDFAST_TOOLS_BENCH_TICKER_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct bench_ticker {
    void (*on_due)(struct bench_ticker *ticker);
    void *owner;
    /* Private. */
    int fd;
    bool is_armed;
    uv_poll_t poll;
};

/* Set ticker->on_due before calling this. */
void bench_ticker_init(struct bench_ticker *ticker, uv_loop_t *loop);

/* Call on_due() at @due_ns, but no sooner than 50 us from now. Does nothing if already armed. */
void bench_ticker_arm(struct bench_ticker *ticker, uint64_t now_ns, uint64_t due_ns);

/* Call while the loop runs; call bench_ticker_free() after the loop has ended. */
void bench_ticker_close(struct bench_ticker *ticker);
void bench_ticker_free(struct bench_ticker *ticker);

#endif
