/* The record of a slow or audited request, and its encoding in reports to other nodes.
 *
 *   record   varints: time, status, the four waits; then the texts, each with a varint length
 *
 * A report is a sequence of records. Decoded strings point into the input. Thread-safe. */
#ifndef HOLDFAST_API_REQUEST_RECORD_H
#define HOLDFAST_API_REQUEST_RECORD_H

#include "base/core/buffer.h"

#define RECORD_TEXT_BYTES 256U /* Longer strings are truncated. */

/* Both enums are part of the wire protocol: never change their order. */
enum record_wait { WAIT_LEADER, WAIT_COMMIT, WAIT_EXECUTION, WAIT_CLIENT, RECORD_WAITS };
enum record_text {
    RECORD_ID,
    RECORD_TOKEN,
    RECORD_METHOD,
    RECORD_ROUTE,
    RECORD_NAMESPACE,
    RECORD_ACTION, /* Action, target and detail are set only for audited requests. */
    RECORD_TARGET,
    RECORD_DETAIL,
    RECORD_TEXTS
};

struct request_record {
    uint64_t at_ms; /* The time of the response, by the node's wall clock. */
    uint64_t status;
    uint64_t waits_ms[RECORD_WAITS];
    struct slice texts[RECORD_TEXTS]; /* A string is empty if it does not apply. */
};

/* Return the request's total duration, the sum of its waits_ms. */
uint64_t request_record_duration_ms(const struct request_record *record);

void request_record_encode(const struct request_record *record, struct buffer *buffer);

/* Decode the first record in *@bytes and advance past it. If there is no valid record, returns
 * false and leaves both arguments unchanged. */
bool request_record_next(struct slice *bytes, struct request_record *record);

#endif
