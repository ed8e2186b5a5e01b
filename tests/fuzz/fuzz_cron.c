/* Any bytes are refused as a cron expression, or give times that ascend. */
#include "base/core/check.h"
#include "base/os/cron.h"

#define START_MS UINT64_C(1798761600000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice text = slice_of(data, size);
    struct slice zone = slice_of_string("UTC");
    struct buffer warnings = BUFFER_EMPTY;
    struct error error;
    struct cron cron;
    uint64_t next_ms;

    (void)cron_take_zone(&text, &zone); /* Else it is UTC. */
    if (cron_parse(text, slice_of_string("s"), &cron, &error) != STATUS_OK) {
        return 0;
    }
    cron_find_warnings(text, &warnings);
    CHECK(warnings.size == 0 || warnings.data[warnings.size - 1] == '\n');
    buffer_close(&warnings);
    if (cron_next(&cron, zone, START_MS, &next_ms) == STATUS_OK) {
        CHECK(next_ms > START_MS);
    }
    return 0;
}
