#include "tests/lib/tools/stopped_clock.h"

#include "base/net/exchange.h"
#include "tests/lib/base/patience.h"

/* Of the test's thread, which runs the command. Servers keep the real clock. */
static _Thread_local struct {
    bool is_stopped;
    uint64_t now_ms;
    unsigned n_requests;
    unsigned unanswered;
} stopped;

uint64_t __real_clock_ms(void);
uint64_t __wrap_clock_ms(void);
void __real_clock_sleep_ms(uint64_t ms);
void __wrap_clock_sleep_ms(uint64_t ms);
enum status __real_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error);
enum status __wrap_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error);

uint64_t __wrap_clock_ms(void)
{
    return stopped.is_stopped ? stopped.now_ms : __real_clock_ms();
}

void __wrap_clock_sleep_ms(uint64_t ms)
{
    if (stopped.is_stopped) {
        stopped.now_ms += ms;
    } else {
        __real_clock_sleep_ms(ms);
    }
}

enum status __wrap_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error)
{
    struct exchange_request sent = *request;

    if (stopped.is_stopped && ++stopped.n_requests == stopped.unanswered) {
        stopped.now_ms += request->timeout_ms;
    } else if (stopped.is_stopped) {
        sent.timeout_ms = PATIENCE_MS;
    }
    return __real_exchange_run(client, &sent, answer, error);
}

void stopped_clock_begin(unsigned unanswered)
{
    stopped.is_stopped = true;
    stopped.now_ms = __real_clock_ms();
    stopped.n_requests = 0;
    stopped.unanswered = unanswered;
}

void stopped_clock_end(void)
{
    stopped.is_stopped = false;
}
