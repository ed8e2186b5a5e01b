/* Turns the kernel's read-ahead for a mapped file on or off.
 *
 * On a page fault, the kernel reads the surrounding 128 KiB. That quickly loads a file that fits in
 * memory. For a larger file, each record read would evict 31 pages that may still be needed. */
#ifndef HOLDFAST_STORAGE_READ_AHEAD_H
#define HOLDFAST_STORAGE_READ_AHEAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct read_ahead {
    void *map; /* NULL if the mapping was not found; read-ahead is then left unchanged. */
    size_t size;
    size_t page_bytes;  /* The running kernel's page size. */
    atomic_bool is_off; /* May be read from any thread. */
};

/* Find the mapping that contains the address @place. */
struct read_ahead read_ahead_of(const void *place);

/* Disable read-ahead if a file of @file_bytes may not fit in @memory_bytes (0 if unknown), and
 * enable it otherwise. */
void read_ahead_adjust(struct read_ahead *read_ahead, uint64_t file_bytes, uint64_t memory_bytes);

/* Disable read-ahead regardless of the file's size. */
void read_ahead_disable(struct read_ahead *read_ahead);

#endif
