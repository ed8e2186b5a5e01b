/* Prefetches pages of events, to keep disk reads off the event loop (storage/machine/warmer.h). */
#ifndef HOLDFAST_API_COLD_HISTORY_H
#define HOLDFAST_API_COLD_HISTORY_H

#include "api/render/page.h"

/* The range of events that a request lists. */
struct history_range {
    struct slice session_id;
    uint64_t after_seq;
    uint64_t before_seq;
};

/* The pending prefetches of one request. */
struct cold_reads;

/* Like consistency_read(), but with prefetching. If the state fits in memory, starts the read
 * directly and returns NULL. Otherwise the caller adds each page with cold_reads_add(), and then
 * calls cold_reads_finish(). */
struct cold_reads *cold_reads_begin(struct request *request, reads_serve_cb serve);
/* Prefetch one page of events. @range and @query are copied. */
void cold_reads_add(struct cold_reads *reads, const struct history_range *range,
                    const struct page_query *query);
/* Start the read once all prefetches are done. Takes ownership of @reads. */
void cold_reads_finish(struct cold_reads *reads);

/* Prefetch the page for @request, a GET of events within a transaction. Defined in events.c. */
void events_add_cold_read(struct cold_reads *reads, struct request *request);

#endif
