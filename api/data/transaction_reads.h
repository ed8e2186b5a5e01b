/* Transactions that contain only GETs. They bypass the Raft log, and their reads share one view. */
#ifndef HOLDFAST_API_TRANSACTION_READS_H
#define HOLDFAST_API_TRANSACTION_READS_H

#include "api/thread/reads.h"

/* One GET in a transaction. Its request is already routed, and gets no HTTP response of its own. */
struct transaction_read {
    struct request *request;
    reads_serve_cb serve;
};

/* Run the @n @reads on @view, and respond to @request with their combined results. */
void transaction_reads_answer(struct request *request, struct view *view,
                              const struct transaction_read *reads, uint32_t n);

#endif
