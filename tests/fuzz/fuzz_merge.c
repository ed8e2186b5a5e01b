/* The merge of texts gives the same status and bytes as the merge by trees. The input is a target,
 * a zero byte, and a patch. */
#include "base/core/check.h"
#include "tests/lib/storage/tree_merge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
    struct slice whole = slice_of(data, size);
    struct slice first = end == NULL ? whole : slice_of(data, (size_t)(end - data));
    struct slice second = end == NULL ? whole : slice_from(whole, first.size + 1);

    CHECK(tree_merge_agrees(first, second));
    CHECK(tree_merge_agrees(second, first));
    return 0;
}
