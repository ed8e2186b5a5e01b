/* Tells when the next request of an open loop is due, more exactly than a timer of libuv. */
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

/* Set the callback first. */
void bench_ticker_init(struct bench_ticker *ticker, uv_loop_t *loop);

/* Call on_due() once @due_ns has come, at most every 50 us. Does nothing if it is armed already. */
void bench_ticker_arm(struct bench_ticker *ticker, uint64_t now_ns, uint64_t due_ns);

/* In the loop; then bench_ticker_free() after it. */
void bench_ticker_close(struct bench_ticker *ticker);
void bench_ticker_free(struct bench_ticker *ticker);

#endif
