/* Keeps the disk reads for pages of events off the event loop (storage/machine/warmer.h). */
#ifndef HOLDFAST_API_COLD_HISTORY_H
#define HOLDFAST_API_COLD_HISTORY_H

#include "api/render/page.h"

/* The events that a request lists. */
struct history_range {
    struct slice session_id;
    uint64_t after_seq;
    uint64_t before_seq;
};

/* The pages that one request will read. */
struct cold_reads;

/* Like consistency_read(), but first has the pages read from disk that may not be cached. Gives
 * NULL if the state fits in memory, and the read has begun. Otherwise the caller adds the pages,
 * and finishes. */
struct cold_reads *cold_reads_begin(struct request *request, reads_serve_cb serve);
/* @range and @query are copied. */
void cold_reads_add(struct cold_reads *reads, const struct history_range *range,
                    const struct page_query *query);
/* Takes @reads. */
void cold_reads_finish(struct cold_reads *reads);

/* Add the page that @request, a GET of events in a transaction, asks for (events.c). */
void events_add_cold_read(struct cold_reads *reads, struct request *request);

#endif
