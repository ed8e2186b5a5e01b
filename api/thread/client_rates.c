/* The generic cell rate algorithm (GCRA). Each client has a timestamp in the table, which each
 * request advances by 1/rate seconds, starting from now if it is in the past. A request that would
 * move the timestamp more than a second into the future is refused.
 *
 * Clients that hash to the same slot share one limit. With 1000 clients, this affects one in 65. */
#include "api/thread/client_rates.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <xxhash.h>

#include "api/http/request.h"
#include "api/thread/context.h"
#include "api/thread/late_refusal.h"
#include "base/core/memory.h"

#define PLACES    65536u
#define SECOND_NS 1000000000ull
#define MS_NS     1000000ull

struct client_rates {
    uint64_t cost_ns; /* The time that one request adds to its client's slot. */
    uint64_t seed;    /* Random, so that a client cannot force a collision with another. */
    atomic_uint_least64_t paid_ns[PLACES];
};

struct client_rates *client_rates_new(uint64_t per_second)
{
    struct client_rates *rates;

    if (per_second == 0) {
        return NULL;
    }
    rates = memory_new_zeroed(1, sizeof *rates);
    rates->cost_ns = per_second > SECOND_NS ? 1 : SECOND_NS / per_second;
    CHECK(uv_random(NULL, NULL, &rates->seed, sizeof rates->seed, 0, NULL) == 0);
    return rates;
}

void client_rates_free(struct client_rates *rates)
{
    free(rates);
}

uint64_t client_rates_admit(struct client_rates *rates, struct slice client, uint64_t now_ns)
{
    uint64_t hash = XXH3_64bits_withSeed(client.data, client.size, rates->seed);
    atomic_uint_least64_t *place = &rates->paid_ns[hash % PLACES];
    uint64_t paid_ns = atomic_load(place);
    uint64_t next_ns;

    do {
        next_ns = (paid_ns > now_ns ? paid_ns : now_ns) + rates->cost_ns;
        if (next_ns > now_ns + SECOND_NS) {
            return (next_ns - now_ns - SECOND_NS) / MS_NS + 1;
        }
    } while (!atomic_compare_exchange_weak(place, &paid_ns, next_ns));
    return 0;
}

bool client_rates_allow(struct request *request)
{
    struct slice client = request->caller_size > 0
                              ? slice_of(request->caller, request->caller_size)
                              : slice_of(&request->address, sizeof request->address);
    uint64_t wait_ms;

    if (request->right == RIGHT_FREE || request->link == LINK_SOCKET ||
        request->thread->client_rates == NULL) {
        return true;
    }
    wait_ms = client_rates_admit(request->thread->client_rates, client, request->started_ns);
    if (wait_ms > 0) {
        late_refusal(request, wait_ms,
                     "this client is sending more requests than --client-rate allows; this request "
                     "was not executed");
    }
    return wait_ms == 0;
}
