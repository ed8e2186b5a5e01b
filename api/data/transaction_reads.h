/* A transaction that only reads: nothing goes through the log, and all answers are of one moment.
 */
#ifndef HOLDFAST_API_TRANSACTION_READS_H
#define HOLDFAST_API_TRANSACTION_READS_H

#include "api/thread/reads.h"

/* One GET: its request was resolved, and is never answered by itself. */
struct transaction_read {
    struct request *request;
    reads_serve_cb serve;
};

/* Answer @request with what its @n reads give. */
void transaction_reads_answer(struct request *request, struct view *view,
                              const struct transaction_read *reads, uint32_t n);

#endif
