/* Limits for a node's queues and buffers, scaled to the memory and disk space available.
 *
 * A lower limit can only delay a request or cause a 503, and the largest request always fits. A
 * command's result never depends on the budget, because every node must execute every committed
 * entry. Pure functions, callable from any thread. */
#ifndef HOLDFAST_BASE_BUDGET_H
#define HOLDFAST_BASE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* Below BUDGET_LEAST_BYTES of memory, the log and the largest transaction may not fit. From
 * BUDGET_FULL_BYTES up, all limits have their full values from limits.h, except for flush_bytes
 * and checkpoint_bytes, which reach theirs at BUDGET_AMPLE_BYTES. */
#define BUDGET_LEAST_BYTES (512ull << 20)
#define BUDGET_FULL_BYTES  (2ull << 30)
#define BUDGET_AMPLE_BYTES (4ull << 30)

struct budget {
    uint64_t body_bytes;       /* Large request bodies; at most LIMIT_LARGE_BODIES_BYTES. */
    uint64_t answer_bytes;     /* Large responses; at most LIMIT_LARGE_ANSWERS_BYTES. */
    uint64_t pending_bytes;    /* Commands awaiting their outcome; at most LIMIT_PENDING_BYTES. */
    uint64_t apply_bytes;      /* Entries awaiting execution; at most LIMIT_APPLY_BYTES. */
    uint64_t flush_bytes;      /* Executed but unflushed writes; at most LIMIT_FLUSH_BYTES. */
    uint64_t flush_pages;      /* Pages that one flush may change; at most LIMIT_FLUSH_PAGES. */
    uint64_t checkpoint_bytes; /* Default log size per checkpoint; <= LIMIT_CHECKPOINT_BYTES. */
    uint64_t kept_bytes;       /* Free memory that malloc() keeps for each thread. */
    /* If an entry leaves more than flush_bytes unflushed, execution waits for the flush. */
    bool waits_for_large_flush;
};

struct budget budget_of(uint64_t memory_bytes);

/* @budget with flushes that fit into @free_bytes of disk space, in pages of @page_bytes. */
struct budget budget_on_disk(struct budget budget, uint64_t free_bytes, uint64_t page_bytes);
/* The largest log size per checkpoint that fits into @free_bytes of disk space. */
uint64_t budget_checkpoint_on_disk(uint64_t free_bytes);

/* How much of @address_bytes of address space to keep free when mapping the state file. */
uint64_t budget_unmapped_bytes(uint64_t address_bytes);

#endif
