/* Which file is mapped at an address, so that a handler of SIGBUS can tell a file that is too short
 * from a read error. It allocates nothing and takes no lock. One thread at a time. */
#ifndef HOLDFAST_BASE_MAPPED_PAGE_H
#define HOLDFAST_BASE_MAPPED_PAGE_H

#include <stdbool.h>
#include <stdint.h>

struct mapped_page {
    const char *path; /* Canonical. It is valid until the next call. */
    uint64_t offset;
    bool is_beyond_end; /* False also if the size of the file is unknown. */
};

/* False: no file is mapped there. */
bool mapped_page_find(const void *address, struct mapped_page *page);

#endif
