/* Finds the file that is mapped at an address, so that a SIGBUS handler can distinguish a
 * truncated file from a read error. Allocates nothing and takes no lock. Not thread-safe. */
#ifndef HOLDFAST_BASE_MAPPED_PAGE_H
#define HOLDFAST_BASE_MAPPED_PAGE_H

#include <stdbool.h>
#include <stdint.h>

struct mapped_page {
    const char *path; /* Canonical path; valid until the next call. */
    uint64_t offset;
    bool is_beyond_end; /* @offset is past the end of the file; false if its size is unknown. */
};

/* Returns false if no file is mapped at @address. */
bool mapped_page_find(const void *address, struct mapped_page *page);

#endif
