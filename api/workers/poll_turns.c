#include "api/workers/poll_turns.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <xxhash.h>

#include "base/core/memory.h"

#define PLACES 1024u
/* Rounds per revision that the table can tell apart; see find(). */
#define ROUNDS 64u
/* poll_turn_go_alone() returns true for this many calls, however much time they span. */
#define LEAST_ALONE 32u
#define TAKEN_BITS  16u
#define MOST_TAKEN  ((1u << TAKEN_BITS) - 1)

/* All arrays are indexed by the agent's hash. An entry of @places has the number of reserved tasks
 * in its low TAKEN_BITS. The other bits identify the agent, revision and round to which that
 * number belongs. */
struct poll_turns {
    atomic_uint_least64_t places[PLACES];
    /* Until this time, assume that no other node competes for the agent's tasks. Agents whose
     * hashes collide share an entry. */
    atomic_uint_least64_t alone_until_ms[PLACES];
    atomic_uint times_alone[PLACES]; /* Calls counted toward LEAST_ALONE. */
};

struct poll_turns *poll_turns_new(void)
{
    return memory_new_zeroed(1, sizeof(struct poll_turns));
}

void poll_turns_free(struct poll_turns *turns)
{
    free(turns);
}

static uint64_t hash_of(const struct poll_turn *turn)
{
    return XXH3_64bits_withSeed(turn->agent_id.data, turn->agent_id.size, turn->namespace_id);
}

static atomic_uint_least64_t *find(const struct poll_turn *turn, uint64_t *mark)
{
    uint64_t hash = hash_of(turn);

    *mark = (hash + turn->revision * ROUNDS + turn->round) << TAKEN_BITS;
    return &turn->turns->places[hash % PLACES];
}

static uint32_t taken_in(uint64_t place, uint64_t mark)
{
    return (place & ~(uint64_t)MOST_TAKEN) == mark ? (uint32_t)(place & MOST_TAKEN) : 0;
}

uint32_t poll_turn_taken(const struct poll_turn *turn)
{
    const atomic_uint_least64_t *place;
    uint64_t mark;

    if (turn->turns == NULL) {
        return 0;
    }
    place = find(turn, &mark);
    return taken_in(atomic_load(place), mark);
}

uint32_t poll_turn_take(const struct poll_turn *turn, uint32_t n_ready, uint32_t wanted)
{
    atomic_uint_least64_t *place;
    uint64_t before;
    uint64_t mark;
    uint32_t taken;
    uint32_t n;

    if (turn->turns == NULL) {
        return wanted < n_ready ? wanted : n_ready;
    }
    place = find(turn, &mark);
    before = atomic_load(place);
    do {
        taken = taken_in(before, mark);
        n = n_ready > taken ? n_ready - taken : 0;
        n = wanted < n ? wanted : n;
    } while (!atomic_compare_exchange_weak(place, &before, mark | (taken + n)));
    return n;
}

static void set_alone(const struct poll_turn *turn, uint64_t until_ms, unsigned times)
{
    if (turn->turns != NULL) {
        const uint64_t place = hash_of(turn) % PLACES;

        atomic_store(&turn->turns->alone_until_ms[place], until_ms);
        atomic_store(&turn->turns->times_alone[place], times);
    }
}

void poll_turn_note_alone(const struct poll_turn *turn, uint64_t until_ms)
{
    set_alone(turn, until_ms, 0);
}

void poll_turn_note_others(const struct poll_turn *turn)
{
    set_alone(turn, 0, LEAST_ALONE);
}

bool poll_turn_go_alone(const struct poll_turn *turn, uint64_t now_ms)
{
    const uint64_t place = hash_of(turn) % PLACES;
    atomic_uint *times;

    if (turn->turns == NULL) {
        return false;
    }
    times = &turn->turns->times_alone[place];
    return (atomic_load(times) < LEAST_ALONE && atomic_fetch_add(times, 1) < LEAST_ALONE) ||
           now_ms < atomic_load(&turn->turns->alone_until_ms[place]);
}
