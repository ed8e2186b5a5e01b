/* The leases that the leader watches: who has one, and when it ends.
 *
 * A lease ends some time after it was renewed last, never before, and later by LEASE_GRACE_MS, as a
 * renewal may still be on its way. Pure; one thread at a time. */
#ifndef HOLDFAST_RAFT_LEASE_TABLE_H
#define HOLDFAST_RAFT_LEASE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LEASE_GRACE_MS 250u

struct lease {
    uint64_t epoch; /* Of the registration that has it. */
    uint64_t ttl_ms;
    uint64_t end_ms;
    bool is_ending; /* It was given as ended, and not renewed since. */
    bool is_removed;
};

/* Zeroed: empty. */
struct lease_table {
    struct lease *leases; /* By epoch. */
    size_t n;             /* Those that were removed since the last look count. */
    size_t capacity;
};

void lease_table_close(struct lease_table *table);

/* It exists. One that is new here begins now. */
void lease_table_add(struct lease_table *table, uint64_t epoch, uint64_t ttl_ms, uint64_t now_ms);
/* Does nothing if there is none. */
void lease_table_remove(struct lease_table *table, uint64_t epoch);
/* Gives whether it was ending. */
bool lease_table_renew(struct lease_table *table, uint64_t epoch, uint64_t now_ms);
bool lease_table_is_ending(const struct lease_table *table, uint64_t epoch);
/* Nobody could be heard for a while: each gets its full time again, or that time does not count. */
void lease_table_renew_all(struct lease_table *table, uint64_t now_ms);
void lease_table_postpone_all(struct lease_table *table, uint64_t ms);

/* Those that have ended, at most @most of them. They are given again after @again_ms, unless they
 * were removed or renewed. */
size_t lease_table_take_ended(struct lease_table *table, uint64_t now_ms, uint64_t again_ms,
                              uint64_t *epochs, size_t most);

#endif
