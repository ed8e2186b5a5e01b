/* Whether the system reads more of a mapped file than is asked for.
 *
 * It reads 128 KiB around each page that is not in memory. That is good for a file that fits into
 * memory: it is there soon. Of one that does not fit, each read of a record would drive out 31
 * pages that others may need. */
#ifndef HOLDFAST_STORAGE_READ_AHEAD_H
#define HOLDFAST_STORAGE_READ_AHEAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct read_ahead {
    void *map; /* NULL: the system does not say where it is, and goes on as it does. */
    size_t size;
    size_t page_bytes;  /* Of the running kernel. */
    atomic_bool is_off; /* Any thread may read it. */
};

/* @place is any one within the map. */
struct read_ahead read_ahead_of(const void *place);

/* The file has @file_bytes, and there are @memory_bytes (0: not known). */
void read_ahead_adjust(struct read_ahead *read_ahead, uint64_t file_bytes, uint64_t memory_bytes);

/* Turn it off, whatever the size of the file. */
void read_ahead_disable(struct read_ahead *read_ahead);

#endif
