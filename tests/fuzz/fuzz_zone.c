/* Any bytes are refused as a time zone file or as its rule, or give an offset at any time. */
#include "base/core/check.h"
#include "base/os/zone.h"

#define MOST_OFFSET_S (26 * 3600)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_offset(int32_t offset_s)
{
    CHECK(offset_s >= -MOST_OFFSET_S);
    CHECK(offset_s <= MOST_OFFSET_S);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const int64_t times[] = {-86400, 0, 1798761600, 1814400000, 253402300799};
    struct zone_rule rule;
    struct zone zone;
    bool is_zone = zone_parse(slice_of(data, size), &zone);
    bool is_rule = zone_rule_parse(slice_of(data, size), &rule);

    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        check_offset(is_zone ? zone_offset(&zone, times[i]) : 0);
        check_offset(is_rule ? zone_rule_offset(&rule, times[i]) : 0);
    }
    return 0;
}
