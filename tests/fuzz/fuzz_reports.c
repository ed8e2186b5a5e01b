/* The reports of other nodes: what is decoded has one encoding, and any report can be summed. */
#include <stdlib.h>

#include "api/activity/rate_intervals.h"
#include "api/activity/request_record.h"
#include "base/core/check.h"
#include "base/core/memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_records(struct slice bytes)
{
    struct buffer again = BUFFER_EMPTY;
    struct request_record record;
    struct slice rest = bytes;

    while (request_record_next(&rest, &record)) {
        request_record_encode(&record, &again);
    }
    CHECK(slice_equals(buffer_slice(&again), slice_of(bytes.data, bytes.size - rest.size)));
    buffer_close(&again);
}

static void check_intervals(struct slice bytes)
{
    struct rate_sum *sum = memory_new(sizeof *sum);
    struct buffer again = BUFFER_EMPTY;
    struct rate_interval interval;
    struct slice rest = bytes;

    while (rate_interval_next(&rest, &interval)) {
        rate_interval_encode(&interval, &again);
    }
    CHECK(slice_equals(buffer_slice(&again), slice_of(bytes.data, bytes.size - rest.size)));
    rate_sum_init(sum, bytes, RATE_INTERVALS);
    CHECK(!rate_sum_add(sum, bytes) || rest.size == 0);
    CHECK(sum->first <= sum->n_intervals);
    buffer_close(&again);
    free(sum);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_records(slice_of(data, size));
    check_intervals(slice_of(data, size));
    return 0;
}
