#include "base/core/budget.h"

#include <sys/param.h>

#include "base/core/limits.h"

/* The range of budget.kept_bytes, the free memory that malloc() keeps in a heap (M_TOP_PAD).
 * More avoids page faults in busy threads. Stay below 32 MiB: LMDB allocates a table of that size
 * in each test restore of a backup, and a table that fits in the padding is never returned to the
 * system. */
#define MOST_KEPT_BYTES  (24u << 20)
#define LEAST_KEPT_BYTES (1u << 20)
/* Minimum flush limits. Smaller flushes would rewrite the same B-tree pages more often. */
#define LEAST_FLUSH_BYTES (48U << 20)
#define LEAST_FLUSH_PAGES (LIMIT_FLUSH_PAGES / 4)
/* The minimum log size per checkpoint. A smaller value would force more flushes. A larger one
 * would need more memory, because libraft keeps the log entries of two checkpoint intervals. */
#define LEAST_CHECKPOINT_BYTES (16U << 20)
/* The limits at BUDGET_FULL_BYTES. With more memory, only the bytes of a flush grow, and not its
 * pages: more records share each page, and the worst flush makes no more disk requests. */
#define FULL_FLUSH_BYTES      (128U << 20)
#define FULL_CHECKPOINT_BYTES (64U << 20)
/* A flush writes every changed record to new pages, and the next flush is collected meanwhile. The
 * log holds two checkpoint intervals. So these three take a quarter of the free disk space each. */
#define DISK_FLUSH_PARTS       4U
#define DISK_CHECKPOINT_PARTS  8U
#define DISK_LEAST_FLUSH_BYTES (16U << 20)
/* One file of the log, which is removed only as a whole. */
#define DISK_LEAST_CHECKPOINT_BYTES (8U << 20)

/* How much of @range a machine with @memory_bytes gets: none up to @from_bytes, all from @to_bytes
 * on, and in proportion between them. */
static uint64_t part_of(uint64_t range, uint64_t memory_bytes, uint64_t from_bytes,
                        uint64_t to_bytes)
{
    if (memory_bytes <= from_bytes) {
        return 0;
    }
    return memory_bytes >= to_bytes ? range
                                    : range * (memory_bytes - from_bytes) / (to_bytes - from_bytes);
}

/* Interpolate linearly from @least at BUDGET_LEAST_BYTES to @most at BUDGET_FULL_BYTES. */
static uint64_t scale(uint64_t memory_bytes, uint64_t least, uint64_t most)
{
    return least + part_of(most - least, memory_bytes, BUDGET_LEAST_BYTES, BUDGET_FULL_BYTES);
}

/* Like scale() up to @full, and then linearly to @most at BUDGET_AMPLE_BYTES. */
static uint64_t scale_further(uint64_t memory_bytes, uint64_t least, uint64_t full, uint64_t most)
{
    return scale(memory_bytes, least, full) +
           part_of(most - full, memory_bytes, BUDGET_FULL_BYTES, BUDGET_AMPLE_BYTES);
}

struct budget budget_of(uint64_t memory_bytes)
{
    /* The minimum body_bytes fits two request bodies, each of which may take twice its size
     * because buffers grow by doubling. The minimum answer_bytes allows for the last row of a read,
     * which may exceed LIMIT_READ_BYTES. */
    return (struct budget){
        .body_bytes = scale(memory_bytes, 4ull * LIMIT_BODY_BYTES, LIMIT_LARGE_BODIES_BYTES),
        .answer_bytes = scale(memory_bytes, 2ull * LIMIT_READ_BYTES, LIMIT_LARGE_ANSWERS_BYTES),
        .pending_bytes = scale(memory_bytes, 2ull * LIMIT_COMMAND_BYTES, LIMIT_PENDING_BYTES),
        .apply_bytes = scale(memory_bytes, 2ull * LIMIT_UNEXECUTED_BYTES, LIMIT_APPLY_BYTES),
        .flush_bytes =
            scale_further(memory_bytes, LEAST_FLUSH_BYTES, FULL_FLUSH_BYTES, LIMIT_FLUSH_BYTES),
        .flush_pages = scale(memory_bytes, LEAST_FLUSH_PAGES, LIMIT_FLUSH_PAGES),
        .checkpoint_bytes = scale_further(memory_bytes, LEAST_CHECKPOINT_BYTES,
                                          FULL_CHECKPOINT_BYTES, LIMIT_CHECKPOINT_BYTES),
        .kept_bytes = scale(memory_bytes, LEAST_KEPT_BYTES, MOST_KEPT_BYTES),
        .waits_for_large_flush = memory_bytes < BUDGET_FULL_BYTES,
    };
}

struct budget budget_on_disk(struct budget budget, uint64_t free_bytes, uint64_t page_bytes)
{
    const uint64_t flush_bytes = MAX(free_bytes / DISK_FLUSH_PARTS, DISK_LEAST_FLUSH_BYTES);

    budget.waits_for_large_flush = budget.waits_for_large_flush || flush_bytes < budget.flush_bytes;
    budget.flush_bytes = MIN(budget.flush_bytes, flush_bytes);
    budget.flush_pages = MIN(budget.flush_pages, flush_bytes / page_bytes);
    return budget;
}

uint64_t budget_checkpoint_on_disk(uint64_t free_bytes)
{
    return MAX(free_bytes / DISK_CHECKPOINT_PARTS, DISK_LEAST_CHECKPOINT_BYTES);
}

/* Returns BUDGET_LEAST_BYTES, clamped to between 1/4 and 3/4 of @address_bytes. */
uint64_t budget_unmapped_bytes(uint64_t address_bytes)
{
    uint64_t quarter = address_bytes / 4;

    if (quarter > BUDGET_LEAST_BYTES) {
        return quarter;
    }
    return 3 * quarter < BUDGET_LEAST_BYTES ? 3 * quarter : BUDGET_LEAST_BYTES;
}
