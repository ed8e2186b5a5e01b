/* What a node remembers of a slow or audited request, and its form in reports to other nodes.
 *
 *   record   varints: time, status, the four waits; then the texts, each with a varint length
 *
 * A report is a sequence of records. Pure, any thread; what is decoded borrows from the bytes. */
#ifndef HOLDFAST_API_REQUEST_RECORD_H
#define HOLDFAST_API_REQUEST_RECORD_H

#include "base/core/buffer.h"

#define RECORD_TEXT_BYTES 256U /* Longer texts are cut. */

/* Sent: never change the order of these two. */
enum record_wait { WAIT_LEADER, WAIT_COMMIT, WAIT_EXECUTION, WAIT_CLIENT, RECORD_WAITS };
enum record_text {
    RECORD_ID,
    RECORD_TOKEN,
    RECORD_METHOD,
    RECORD_ROUTE,
    RECORD_NAMESPACE,
    RECORD_ACTION, /* This and the following: of audited requests. */
    RECORD_TARGET,
    RECORD_DETAIL,
    RECORD_TEXTS
};

struct request_record {
    uint64_t at_ms; /* When it was answered, by the node's wall clock. */
    uint64_t status;
    uint64_t waits_ms[RECORD_WAITS];
    struct slice texts[RECORD_TEXTS]; /* Empty: none. */
};

/* The sum of its waits. */
uint64_t request_record_duration_ms(const struct request_record *record);

void request_record_encode(const struct request_record *record, struct buffer *buffer);

/* Read the first record of *@bytes, and move past it. False, with both untouched: there is no
 * valid one. */
bool request_record_next(struct slice *bytes, struct request_record *record);

#endif
