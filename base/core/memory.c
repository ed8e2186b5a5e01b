#include "base/core/memory.h"

#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/core/check.h"
#include "base/core/shortage.h"

#define CACHED_BYTES 1024u /* malloc() has blocks up to this size at hand for each thread. */

__attribute__((noreturn, cold)) static void out_of_memory(size_t size)
{
    char failure[64];

    (void)snprintf(failure, sizeof failure, "could not allocate %zu bytes", size); /* It fits. */
    shortage_exit(failure);
}

void *memory_new(size_t size)
{
    void *p = malloc(size == 0 ? 1 : size);

    if (p == NULL) {
        out_of_memory(size);
    }
    return p;
}

void *memory_new_zeroed(size_t count, size_t size)
{
    void *p;

    /* The calloc() of glibc 2.36 does not use the thread's cache of small blocks. And the compiler
     * would make a calloc() of malloc() and memset(). */
    if (count == 1 && size <= CACHED_BYTES) {
        p = memory_new(size);
        explicit_bzero(p, size);
        return p;
    }
    p = calloc(count == 0 ? 1 : count, size == 0 ? 1 : size);
    if (p == NULL) {
        out_of_memory(size);
    }
    return p;
}

void *memory_new_aligned(size_t alignment, size_t size)
{
    void *p = aligned_alloc(alignment, size == 0 ? alignment : size);

    if (p == NULL) {
        out_of_memory(size);
    }
    return p;
}

void *memory_resize(void *old, size_t size)
{
    void *p;

    CHECK(size > 0);
    p = realloc(old, size);
    if (p == NULL) {
        out_of_memory(size);
    }
    return p;
}

char *memory_copy_string(const char *string)
{
    size_t size = strlen(string) + 1;

    return memcpy(memory_new(size), string, size);
}

/* Large pages that were released. The system would clear each before it gave it out again. */
#define SPARE_PAGES 16u
static void *_Atomic spare_pages[SPARE_PAGES];

/* The system aligns such a mapping to small pages only. */
static void *map_large_page(void)
{
    size_t size = MEMORY_LARGE_PAGE_BYTES;
    uint8_t *mapped =
        mmap(NULL, 2 * size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    size_t before;

    if (mapped == MAP_FAILED) {
        out_of_memory(size);
    }
    before = size - (uintptr_t)mapped % size;
    CHECK(munmap(mapped, before) == 0);
    if (before < size) {
        CHECK(munmap(mapped + before + size, size - before) == 0);
    }
    (void)madvise(mapped + before, size, MADV_HUGEPAGE); /* Small ones do, too. */
    return mapped + before;
}

void *memory_new_large_page(void)
{
    for (unsigned i = 0; i < SPARE_PAGES; i++) {
        void *page = atomic_exchange(&spare_pages[i], NULL);

        if (page != NULL) {
            return page;
        }
    }
    return map_large_page();
}

void memory_free_large_page(void *page)
{
    for (unsigned i = 0; i < SPARE_PAGES; i++) {
        void *none = NULL;

        if (atomic_compare_exchange_strong(&spare_pages[i], &none, page)) {
            return;
        }
    }
    CHECK(munmap(page, MEMORY_LARGE_PAGE_BYTES) == 0);
}
