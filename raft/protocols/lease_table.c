#include "raft/protocols/lease_table.h"

#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/core/mutation.h"

#define FIRST_CAPACITY 64u

void lease_table_close(struct lease_table *table)
{
    free(table->leases);
    *table = (struct lease_table){0};
}

/* Return the index of the first lease with an epoch of at least @epoch. Epochs increase, so new
 * leases normally go at the end. */
static size_t find(const struct lease_table *table, uint64_t epoch)
{
    size_t low = 0;
    size_t high = table->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (table->leases[middle].epoch < epoch) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct lease *find_exact(const struct lease_table *table, uint64_t epoch)
{
    size_t place = find(table, epoch);

    return place < table->n && table->leases[place].epoch == epoch &&
                   !table->leases[place].is_removed
               ? &table->leases[place]
               : NULL;
}

static void make_room(struct lease_table *table, size_t place)
{
    if (table->n == table->capacity) {
        table->capacity = table->capacity == 0 ? FIRST_CAPACITY : 2 * table->capacity;
        table->leases = memory_resize(table->leases, table->capacity * sizeof *table->leases);
    }
    memmove(&table->leases[place + 1], &table->leases[place],
            (table->n - place) * sizeof *table->leases);
    table->n++;
}

void lease_table_add(struct lease_table *table, uint64_t epoch, uint64_t ttl_ms, uint64_t now_ms)
{
    size_t place = find(table, epoch);

    if (place < table->n && table->leases[place].epoch == epoch) {
        if (!table->leases[place].is_removed) {
            return;
        }
    } else {
        make_room(table, place);
    }
    table->leases[place] = (struct lease){.epoch = epoch, .ttl_ms = ttl_ms};
    table->leases[place].end_ms = now_ms + ttl_ms + LEASE_GRACE_MS;
    if (MUTATION(leases_begin_in_the_past)) {
        table->leases[place].end_ms = now_ms;
    }
}

void lease_table_remove(struct lease_table *table, uint64_t epoch)
{
    struct lease *lease = find_exact(table, epoch);

    if (lease != NULL) {
        lease->is_removed = true;
    }
}

bool lease_table_is_ending(const struct lease_table *table, uint64_t epoch)
{
    const struct lease *lease = find_exact(table, epoch);

    return lease != NULL && lease->is_ending;
}

bool lease_table_renew(struct lease_table *table, uint64_t epoch, uint64_t now_ms)
{
    struct lease *lease = find_exact(table, epoch);
    bool was_ending;

    if (lease == NULL || MUTATION(leases_not_renewed)) {
        return false;
    }
    was_ending = lease->is_ending;
    lease->is_ending = false;
    lease->end_ms = now_ms + lease->ttl_ms + LEASE_GRACE_MS;
    return was_ending;
}

void lease_table_renew_all(struct lease_table *table, uint64_t now_ms)
{
    for (size_t i = 0; i < table->n; i++) {
        table->leases[i].end_ms = now_ms + table->leases[i].ttl_ms + LEASE_GRACE_MS;
    }
}

void lease_table_postpone_all(struct lease_table *table, uint64_t ms)
{
    for (size_t i = 0; i < table->n; i++) {
        table->leases[i].end_ms += ms;
    }
}

/* Compact the array in one pass, because many leases may have been removed at once. */
static void drop_removed(struct lease_table *table)
{
    size_t n = 0;

    for (size_t i = 0; i < table->n; i++) {
        if (!table->leases[i].is_removed) {
            table->leases[n++] = table->leases[i];
        }
    }
    table->n = n;
}

size_t lease_table_take_ended(struct lease_table *table, uint64_t now_ms, uint64_t again_ms,
                              uint64_t *epochs, size_t most)
{
    size_t n = 0;

    drop_removed(table);
    for (size_t i = 0; i < table->n && n < most; i++) {
        if (table->leases[i].end_ms <= now_ms) {
            epochs[n++] = table->leases[i].epoch;
            table->leases[i].end_ms = now_ms + again_ms;
            table->leases[i].is_ending = true;
        }
    }
    return n;
}
