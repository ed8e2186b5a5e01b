/* Allocation that cannot fail: what holds unbounded amounts is bounded by limits.h, so running out
 * is the machine's trouble, and the process logs the cause and exits with status 1. Any thread. */
#ifndef HOLDFAST_BASE_MEMORY_H
#define HOLDFAST_BASE_MEMORY_H

#include <stddef.h>

/* @size bytes (at least 1 is allocated), released by free(). */
void *memory_new(size_t size) __attribute__((malloc, returns_nonnull));

/* @count times @size zeroed bytes. Ends the process if the product overflows. */
void *memory_new_zeroed(size_t count, size_t size) __attribute__((malloc, returns_nonnull));

/* As aligned_alloc(), but never gives NULL. */
void *memory_new_aligned(size_t alignment, size_t size) __attribute__((malloc, returns_nonnull));

/* As realloc(), but never gives NULL; @size may not be 0. */
void *memory_resize(void *old, size_t size) __attribute__((returns_nonnull));

/* A copy of @string that the caller frees. */
char *memory_copy_string(const char *string) __attribute__((malloc, returns_nonnull));

/* MEMORY_LARGE_PAGE_BYTES that the system gives as one page if it can: for tables that are searched
 * all the time, as a processor remembers where a few hundred pages are. Not zeroed; released by
 * memory_free_large_page(), which keeps a few for the next calls. */
#define MEMORY_LARGE_PAGE_BYTES (2u << 20)
void *memory_new_large_page(void) __attribute__((returns_nonnull));
void memory_free_large_page(void *page);

#endif
