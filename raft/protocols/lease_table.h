/* The leader's table of leases and their expiry times.
 *
 * A lease lasts for at least TTL + LEASE_GRACE_MS from its last renewal. The grace period covers a
 * renewal that is still in transit. No I/O; not thread-safe. */
#ifndef HOLDFAST_RAFT_LEASE_TABLE_H
#define HOLDFAST_RAFT_LEASE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LEASE_GRACE_MS 250u

struct lease {
    uint64_t epoch; /* Identifies the instance registration that holds the lease. */
    uint64_t ttl_ms;
    uint64_t end_ms;
    bool is_ending; /* lease_table_take_ended() returned it, and no renewal has followed. */
    bool is_removed;
};

/* A zero-initialized table is empty. */
struct lease_table {
    struct lease *leases; /* Sorted by epoch. */
    size_t n;             /* Includes removed leases until lease_table_take_ended() drops them. */
    size_t capacity;
};

void lease_table_close(struct lease_table *table);

/* Add a lease whose TTL starts at @now_ms. Does nothing if the lease is already in the table. */
void lease_table_add(struct lease_table *table, uint64_t epoch, uint64_t ttl_ms, uint64_t now_ms);
/* Does nothing if the lease is not in the table. */
void lease_table_remove(struct lease_table *table, uint64_t epoch);
/* Restart the lease's TTL. Returns true if the lease was marked is_ending. */
bool lease_table_renew(struct lease_table *table, uint64_t epoch, uint64_t now_ms);
bool lease_table_is_ending(const struct lease_table *table, uint64_t epoch);
/* Make up for a period in which no renewal could arrive. The first function restarts every TTL;
 * the second extends every lease by @ms. */
void lease_table_renew_all(struct lease_table *table, uint64_t now_ms);
void lease_table_postpone_all(struct lease_table *table, uint64_t ms);

/* Fill @epochs with up to @most expired leases, and return their number. Each is returned again
 * after @again_ms, unless it is removed or renewed first. */
size_t lease_table_take_ended(struct lease_table *table, uint64_t now_ms, uint64_t again_ms,
                              uint64_t *epochs, size_t most);

#endif
