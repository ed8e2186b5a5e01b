/* The system calls in this file are only advisory. If one fails, reads are slower but return the
 * same bytes, so errors are ignored. */
#include "storage/kv/prefetch.h"

#include <string.h>
#include <sys/mman.h>

#include "storage/kv/store_private.h"

/* A run (prefetch.h) is prefetched only once its credit has reached this many pages. */
#define MIN_CREDIT 8u
/* An access that is more than this many pages from every run starts a new run. */
#define MAX_GAP_PAGES 64u
/* A run's credit drops by one for this many pages that it skips. So a run that reads less than a
 * fifth of its pages is not prefetched. It would gain too little to justify the cache space, since
 * a cloud disk transfers about ten pages in the time of one I/O operation. */
#define SKIPS_PER_CREDIT 4u
/* Maximum size of one madvise() request. Linux truncates a request to the device's read-ahead
 * size, which is 128 KiB by default. */
#define REQUEST_BYTES (128u << 10)

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* --- Prefetching --- */

static void request(const struct read_ahead *file, size_t first_page, size_t end_page)
{
    size_t end = smaller(end_page * file->page_bytes, file->size);

    for (size_t at = first_page * file->page_bytes; at < end; at += REQUEST_BYTES) {
        (void)madvise((char *)file->map + at, smaller(end - at, REQUEST_BYTES), MADV_WILLNEED);
    }
}

/* True if @page belongs to @run. Pages shortly before the run's position count too, because a leaf
 * precedes its overflow pages. */
static bool is_near(const struct prefetch_run *run, size_t page)
{
    return run->next != 0 && page + MAX_GAP_PAGES >= run->next && page <= run->next + MAX_GAP_PAGES;
}

/* Return the run that @page belongs to, after moving it to runs[0]. If there is none, start a
 * new run, which replaces the least recently used one. */
static struct prefetch_run *find_run(struct prefetch *prefetch, size_t page)
{
    struct prefetch_run *runs = prefetch->runs;
    struct prefetch_run run;
    size_t i = 0;

    while (i < PREFETCH_RUNS - 1 && !is_near(&runs[i], page)) {
        i++;
    }
    run = is_near(&runs[i], page) ? runs[i] : (struct prefetch_run){.next = page};
    memmove(runs + 1, runs, i * sizeof *runs);
    runs[0] = run;
    return runs;
}

/* Add an access to the pages [@first, @end) to @run. If run->credit is at least MIN_CREDIT, also
 * prefetch that many pages beyond @end. */
static void extend(struct prefetch_run *run, const struct read_ahead *file, size_t first,
                   size_t end)
{
    size_t penalty = first > run->next ? (first - run->next) / SKIPS_PER_CREDIT : 0;
    size_t credit = run->credit - smaller(run->credit, penalty);
    size_t ahead = credit >= MIN_CREDIT ? credit : 0;
    size_t from = run->requested > first ? run->requested : first;

    /* Do not request a single page: the page fault will read it. */
    if (from < end + ahead && end + ahead > first + 1) {
        size_t least = smaller(ahead, REQUEST_BYTES / file->page_bytes);

        run->requested = end + ahead > from + least ? end + ahead : from + least;
        request(file, from, run->requested);
    }
    run->credit = smaller(credit + end - first, PREFETCH_WINDOW_BYTES / file->page_bytes);
    run->next = end;
}

void prefetch_access(struct prefetch *prefetch, const struct store *store, struct slice bytes)
{
    const struct read_ahead *file = &store->read_ahead;
    size_t offset = (uintptr_t)bytes.data - (uintptr_t)file->map;
    struct prefetch_run *run;
    size_t first;
    size_t end;

    if (!file->is_off || offset >= file->size) {
        return;
    }
    first = offset / file->page_bytes;
    end = (offset + bytes.size + file->page_bytes - 1) / file->page_bytes;
    run = find_run(prefetch, first);
    if (end > run->next) {
        extend(run, file, first, end);
    } else if (end > first + 1) {
        request(file, first, end);
    }
}

void prefetch_bytes(const struct store *store, struct slice bytes)
{
    const struct read_ahead *file = &store->read_ahead;
    const size_t offset = (uintptr_t)bytes.data - (uintptr_t)file->map;

    if (file->is_off && offset < file->size) {
        request(file, offset / file->page_bytes,
                (offset + bytes.size + file->page_bytes - 1) / file->page_bytes);
    }
}

/* --- Dropping pages from the cache --- */

/* Of the runs with prefetched but still unread pages at or after @page, return the one that
 * comes first in the file; NULL if there is none. */
static const struct prefetch_run *next_window(const struct prefetch *prefetch, size_t page)
{
    const struct prefetch_run *lowest = NULL;

    for (size_t i = 0; i < PREFETCH_RUNS; i++) {
        const struct prefetch_run *run = &prefetch->runs[i];

        if (run->requested > run->next && run->requested > page &&
            (lowest == NULL || run->next < lowest->next)) {
            lowest = run;
        }
    }
    return lowest;
}

void prefetch_drop_behind(struct prefetch *prefetch, const struct store *store, size_t size_bytes)
{
    const struct read_ahead *file = &store->read_ahead;
    const struct prefetch_run *run;
    size_t page = 0;

    prefetch->walked_bytes += size_bytes;
    if (prefetch->walked_bytes < PREFETCH_DROP_BYTES) {
        return;
    }
    prefetch->walked_bytes = 0;
    while ((run = next_window(prefetch, page)) != NULL) {
        store_drop_range(store, page * file->page_bytes, (run->next - 1) * file->page_bytes);
        page = run->requested;
    }
    store_drop_range(store, page * file->page_bytes, file->size);
}
