#include "tools/client/cli_retry.h"

#include "base/core/backoff.h"

#define BACKOFF_FIRST_MS 50u
#define BACKOFF_MOST_MS  2000u
#define LEAST_SHARE_MS   200u
#define LEAST_POLL_MS    200u
#define MOST_POLL_MS     30000u

void retry_init(struct retry *retry, size_t n_endpoints, uint64_t deadline_ms)
{
    *retry = (struct retry){.deadline_ms = deadline_ms, .n_endpoints = n_endpoints};
}

bool retry_is_passing(unsigned status)
{
    return status == 408 || status == 429 || status == 502 || status == 503 || status == 504 ||
           (status >= 520 && status <= 527) || status == 530;
}

/* 503, 507, 429 and 408 say that nothing was executed. */
static bool leaves_doubt(enum attempt attempt, unsigned status)
{
    return attempt == ATTEMPT_LOST ||
           (attempt == ATTEMPT_ANSWERED && status >= 500 && status != 503 && status != 507);
}

/* It counts rounds over all endpoints. */
static uint64_t backoff(const struct retry *retry, uint64_t dice)
{
    size_t round = (retry->attempts - 1) / retry->n_endpoints;

    return backoff_ms(BACKOFF_FIRST_MS, BACKOFF_MOST_MS, (unsigned)round + 1, dice);
}

bool retry_next(struct retry *retry, enum attempt attempt, unsigned status, uint64_t retry_after_ms,
                uint64_t now_ms, uint64_t dice, uint64_t *wait_ms)
{
    uint64_t wait = 0;

    if (attempt == ATTEMPT_ANSWERED && !retry_is_passing(status)) {
        retry->may_have_acted = leaves_doubt(attempt, status); /* Otherwise this settles it. */
        return false;
    }
    retry->attempts++;
    retry->may_have_acted = retry->may_have_acted || leaves_doubt(attempt, status);
    if (attempt == ATTEMPT_ANSWERED || retry->attempts >= retry->n_endpoints) {
        wait = backoff(retry, dice);
    } /* Else another node may be well: ask it at once. */
    if (attempt == ATTEMPT_ANSWERED && retry_after_ms > wait) {
        wait = retry_after_ms;
    }
    if (now_ms >= retry->deadline_ms || wait >= retry->deadline_ms - now_ms) {
        return false;
    }
    *wait_ms = wait;
    return true;
}

uint64_t retry_share_ms(uint64_t now_ms, uint64_t deadline_ms, size_t n)
{
    uint64_t share_ms = now_ms < deadline_ms ? (deadline_ms - now_ms) / n : 0;

    return share_ms < LEAST_SHARE_MS ? LEAST_SHARE_MS : share_ms;
}

uint64_t retry_poll_ms(uint64_t waited_ms)
{
    uint64_t wait_ms = waited_ms / 16;

    return wait_ms < LEAST_POLL_MS  ? LEAST_POLL_MS
           : wait_ms > MOST_POLL_MS ? MOST_POLL_MS
                                    : wait_ms;
}

bool retry_may_have_acted(const struct retry *retry)
{
    return retry->may_have_acted;
}
