#include "storage/machine/rates.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/schema/command.h"

#define FIRST_SLOTS 64u
/* A bucket's level can fall below 0 by at most this many seconds' worth of tokens. Such debt
 * arises when writes are admitted before earlier ones are counted, for example before the
 * namespace's first write is executed. */
#define MOST_DEBT_S 5

#define MOST_PER_S 1000000000u /* Higher rates count as unlimited, which prevents overflow. */

/* Tokens per write. This scale makes the refill an integer: per_s tokens per millisecond. */
#define UNIT 1000

struct bucket {
    uint64_t key;   /* Hash of the namespace's name; 0 if the slot is empty. */
    uint64_t per_s; /* The writes_per_s quota; 0 after forget(), which disables the limit. */
    int64_t level;  /* Tokens available at @filled_ms; negative for a debt. */
    uint64_t filled_ms;
    int64_t let_in; /* Tokens reserved by rates_admit() and not yet freed by rates_settle(). */
};

struct rates {
    atomic_size_t n; /* Occupied slots. While 0, rates_admit() skips the mutex. */
    pthread_mutex_t mutex;
    size_t n_slots; /* A power of 2. */
    struct bucket *slots;
    /* Offset from the monotonic clock to cluster time: the largest seen so far. */
    uint64_t ahead_ms;
};

struct rates *rates_new(void)
{
    struct rates *rates = memory_new_zeroed(1, sizeof *rates);

    CHECK(pthread_mutex_init(&rates->mutex, NULL) == 0);
    rates->n_slots = FIRST_SLOTS;
    rates->slots = memory_new_zeroed(FIRST_SLOTS, sizeof *rates->slots);
    return rates;
}

void rates_free(struct rates *rates)
{
    if (rates != NULL) {
        CHECK(pthread_mutex_destroy(&rates->mutex) == 0);
        free(rates->slots);
        free(rates);
    }
}

static bool ends_task(enum operation_kind kind)
{
    return kind == OPERATION_TASK_COMPLETE || kind == OPERATION_TASK_FAIL ||
           kind == OPERATION_TASK_RELEASE;
}

uint32_t rates_weigh(const struct command *command)
{
    uint32_t writes = 0;

    for (uint32_t i = 0; i < command->n_operations; i++) {
        enum operation_kind kind = command->operations[i].kind;

        if (ends_task(kind) || kind == OPERATION_IMPORT_PUT) {
            return 0;
        }
        writes += operation_type(kind)->adds ? 1 : 0;
    }
    return command->ns.size == 0 ? 0 : writes;
}

/* --- Token buckets; accessed with the mutex held --- */

static void lock(struct rates *rates)
{
    CHECK(pthread_mutex_lock(&rates->mutex) == 0);
}

static void unlock(struct rates *rates)
{
    CHECK(pthread_mutex_unlock(&rates->mutex) == 0);
}

static uint64_t key_of(struct slice ns)
{
    uint64_t key = XXH3_64bits(ns.data, ns.size);

    return key == 0 ? 1 : key;
}

/* Return the bucket for @key, or the empty slot where it belongs. */
static struct bucket *find(struct rates *rates, uint64_t key)
{
    size_t i = key & (rates->n_slots - 1);

    while (rates->slots[i].key != 0 && rates->slots[i].key != key) {
        i = (i + 1) & (rates->n_slots - 1);
    }
    return &rates->slots[i];
}

static int64_t capacity_of(const struct bucket *bucket)
{
    return (int64_t)bucket->per_s * UNIT;
}

static void fill(struct bucket *bucket, uint64_t time_ms)
{
    int64_t capacity = capacity_of(bucket);
    uint64_t passed_ms = time_ms > bucket->filled_ms ? time_ms - bucket->filled_ms : 0;

    /* Cap the elapsed time to prevent overflow. Any bucket is full after this long anyway. */
    if (passed_ms > (MOST_DEBT_S + 1) * 1000u) {
        passed_ms = (MOST_DEBT_S + 1) * 1000u;
    }
    bucket->level += (int64_t)(passed_ms * bucket->per_s);
    if (bucket->level > capacity) {
        bucket->level = capacity;
    }
    if (time_ms > bucket->filled_ms) {
        bucket->filled_ms = time_ms;
    }
}

/* True if @bucket must be kept when the table is rebuilt. A full bucket without reserved tokens
 * need not be, because the next write recreates it as full. */
static bool is_needed(struct bucket *bucket, uint64_t time_ms)
{
    if (bucket->key == 0 || bucket->per_s == 0) {
        return false;
    }
    fill(bucket, time_ms);
    return bucket->let_in > 0 || bucket->level < capacity_of(bucket);
}

static void make_room(struct rates *rates, uint64_t time_ms)
{
    struct bucket *old = rates->slots;
    size_t n_old = rates->n_slots;
    size_t n = 0;

    if (atomic_load(&rates->n) < n_old / 2) {
        return;
    }
    for (size_t i = 0; i < n_old; i++) {
        n += is_needed(&old[i], time_ms) ? 1 : 0;
    }
    while (rates->n_slots < 4 * n) {
        rates->n_slots *= 2;
    }
    rates->slots = memory_new_zeroed(rates->n_slots, sizeof *rates->slots);
    for (size_t i = 0; i < n_old; i++) {
        if (is_needed(&old[i], time_ms)) {
            *find(rates, old[i].key) = old[i];
        }
    }
    atomic_store(&rates->n, n);
    free(old);
}

/* --- Counting and admitting writes --- */

static uint64_t cluster_time(struct rates *rates, uint64_t now_ms, uint64_t entry_ms)
{
    if (entry_ms > now_ms + rates->ahead_ms) {
        rates->ahead_ms = entry_ms - now_ms;
    }
    return now_ms + rates->ahead_ms;
}

static void count(struct rates *rates, struct slice ns, uint64_t per_s, uint32_t writes,
                  uint64_t now_ms, uint64_t entry_ms)
{
    struct bucket *bucket;
    uint64_t time_ms;

    if (per_s == 0 || per_s > MOST_PER_S || writes == 0) {
        return;
    }
    lock(rates);
    time_ms = cluster_time(rates, now_ms, entry_ms);
    make_room(rates, time_ms);
    bucket = find(rates, key_of(ns));
    if (bucket->key == 0) {
        *bucket = (struct bucket){.key = key_of(ns)};
        atomic_fetch_add(&rates->n, 1);
    }
    if (bucket->per_s != per_s) {
        bucket->per_s = per_s;
        bucket->level = capacity_of(bucket);
        bucket->filled_ms = time_ms;
    }
    fill(bucket, time_ms);
    bucket->level -= (int64_t)writes * UNIT;
    if (bucket->level < -MOST_DEBT_S * capacity_of(bucket)) {
        bucket->level = -MOST_DEBT_S * capacity_of(bucket);
    }
    unlock(rates);
}

/* Disable the rate limit of @ns, because its quota may have been changed or removed. If the
 * namespace still has a quota, its next executed write enables the limit again. */
static void forget(struct rates *rates, struct slice ns)
{
    if (atomic_load(&rates->n) == 0) {
        return;
    }
    lock(rates);
    find(rates, key_of(ns))->per_s = 0; /* Harmless if this is an empty slot. */
    unlock(rates);
}

void rates_on_command(struct rates *rates, const struct command *command, uint64_t per_s,
                      uint64_t now_ms, uint64_t entry_ms)
{
    if (command->ns.size > 0) {
        count(rates, command->ns, per_s, rates_weigh(command), now_ms, entry_ms);
        return;
    }
    for (uint32_t i = 0; i < command->n_operations; i++) {
        enum operation_kind kind = command->operations[i].kind;

        if (kind == OPERATION_NAMESPACE_PUT || kind == OPERATION_NAMESPACE_PATCH) {
            forget(rates, command->operations[i].ns.name);
        }
    }
}

uint64_t rates_admit(struct rates *rates, struct slice ns, uint32_t writes, uint64_t now_ms,
                     struct rates_ticket *ticket)
{
    struct bucket *bucket;
    uint64_t wait_ms = 0;

    *ticket = (struct rates_ticket){0};
    if (writes == 0 || atomic_load(&rates->n) == 0) {
        return 0;
    }
    lock(rates);
    bucket = find(rates, key_of(ns));
    if (bucket->key != 0 && bucket->per_s != 0) {
        int64_t left;

        fill(bucket, now_ms + rates->ahead_ms);
        left = bucket->level - bucket->let_in;
        if (left >= UNIT) {
            /* Admit the command if there are tokens for one write, even if it has more writes.
             * Later commands then wait until the bucket has made up the difference. */
            *ticket = (struct rates_ticket){.key = bucket->key, .writes = writes};
            bucket->let_in += (int64_t)writes * UNIT;
        } else {
            wait_ms = (uint64_t)(UNIT - left) / bucket->per_s + 1;
        }
    }
    unlock(rates);
    return wait_ms;
}

void rates_settle(struct rates *rates, const struct rates_ticket *ticket)
{
    struct bucket *bucket;

    if (ticket->key == 0) {
        return;
    }
    lock(rates);
    bucket = find(rates, ticket->key);
    bucket->let_in -= (int64_t)ticket->writes * UNIT;
    if (bucket->let_in < 0) {
        bucket->let_in = 0; /* The bucket was dropped or recreated in the meantime. */
    }
    unlock(rates);
}
