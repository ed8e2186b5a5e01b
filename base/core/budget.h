/* How much memory the queues and buffers of a node may take, given the memory that it has.
 *
 * The budget only scales limits whose effect is a delay or a 503, and each of them always holds the
 * largest request. What a command does never depends on it: every node has to execute every
 * committed entry. Pure, any thread. */
#ifndef HOLDFAST_BASE_BUDGET_H
#define HOLDFAST_BASE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* With less, the log and the largest transaction may not fit. With more than BUDGET_FULL_BYTES, all
 * limits are those of limits.h. */
#define BUDGET_LEAST_BYTES (512ull << 20)
#define BUDGET_FULL_BYTES  (2ull << 30)

struct budget {
    uint64_t body_bytes;       /* At most LIMIT_LARGE_BODIES_BYTES. */
    uint64_t answer_bytes;     /* At most LIMIT_LARGE_ANSWERS_BYTES. */
    uint64_t pending_bytes;    /* At most LIMIT_PENDING_BYTES. */
    uint64_t apply_bytes;      /* At most LIMIT_APPLY_BYTES. */
    uint64_t flush_bytes;      /* At most LIMIT_FLUSH_BYTES. */
    uint64_t flush_pages;      /* At most LIMIT_FLUSH_PAGES. */
    uint64_t checkpoint_bytes; /* At most LIMIT_CHECKPOINT_BYTES, unless it is configured. */
    uint64_t kept_bytes;       /* Free memory that malloc() keeps for each thread. */
    /* After an entry that leaves more than flush_bytes, execution waits for its flush. */
    bool waits_for_large_flush;
};

struct budget budget_of(uint64_t memory_bytes);

/* Of @address_bytes of virtual memory, the part that is not for the map of the state file. */
uint64_t budget_unmapped_bytes(uint64_t address_bytes);

#endif
