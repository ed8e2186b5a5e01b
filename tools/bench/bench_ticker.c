#include "tools/bench/bench_ticker.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include "base/core/check.h"

#define TICK_NS 50000u

static void on_tick(uv_poll_t *poll, int rv, int events)
{
    struct bench_ticker *ticker = poll->data;
    uint64_t expirations;

    (void)events;
    CHECK(rv == 0);
    /* If there is nothing to read, the timer has not expired yet and will fire later. */
    if (read(ticker->fd, &expirations, sizeof expirations) < 0) {
        return;
    }
    ticker->is_armed = false;
    ticker->on_due(ticker);
}

void bench_ticker_init(struct bench_ticker *ticker, uv_loop_t *loop)
{
    ticker->fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(ticker->fd >= 0);
    CHECK(uv_poll_init(loop, &ticker->poll, ticker->fd) == 0);
    ticker->poll.data = ticker;
    CHECK(uv_poll_start(&ticker->poll, UV_READABLE, on_tick) == 0);
}

void bench_ticker_arm(struct bench_ticker *ticker, uint64_t now_ns, uint64_t due_ns)
{
    uint64_t wait_ns = due_ns > now_ns + TICK_NS ? due_ns - now_ns : TICK_NS;
    struct itimerspec when = {0};

    if (ticker->is_armed) {
        return;
    }
    when.it_value.tv_sec = (time_t)(wait_ns / 1000000000u);
    when.it_value.tv_nsec = (long)(wait_ns % 1000000000u);
    CHECK(timerfd_settime(ticker->fd, 0, &when, NULL) == 0);
    ticker->is_armed = true;
}

static void on_closed(uv_handle_t *handle)
{
    (void)handle;
}

void bench_ticker_close(struct bench_ticker *ticker)
{
    uv_close((uv_handle_t *)&ticker->poll, on_closed);
}

void bench_ticker_free(struct bench_ticker *ticker)
{
    (void)close(ticker->fd); /* A timerfd has no data to lose. */
}
