/* Keeps the disk reads for a page of events off the event loop (storage/machine/warmer.h). */
#ifndef HOLDFAST_API_COLD_HISTORY_H
#define HOLDFAST_API_COLD_HISTORY_H

#include "api/render/page.h"

/* The events that a request lists. */
struct history_range {
    struct slice session_id;
    uint64_t after_seq;
    uint64_t before_seq;
};

/* Like consistency_read(), but first has the page read from disk if it may not be cached.
 * @range and @query are copied. */
void cold_history_read(struct request *request, const struct history_range *range,
                       const struct page_query *query, reads_serve_cb serve);

#endif
