/* Memory that is zeroed, and memory in large pages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/memory.h"

#define PAGES 21u /* More than are kept when they are released. */

static void a_block_that_was_used_before_is_zeroed(void **state)
{
    static const uint8_t zeros[2048];

    (void)state;
    for (size_t size = 1; size <= sizeof zeros; size++) {
        uint8_t *block = memory_new_zeroed(1, size);

        assert_memory_equal(block, zeros, size);
        memset(block, 0xff, size);
        assert_memory_not_equal(block, zeros, size); /* Or the compiler leaves out the filling. */
        free(block);
    }
}

static void use_large_pages(void)
{
    uint8_t *pages[PAGES];

    for (unsigned i = 0; i < PAGES; i++) {
        pages[i] = memory_new_large_page();
        assert_int_equal((uintptr_t)pages[i] % MEMORY_LARGE_PAGE_BYTES, 0);
        memset(pages[i], (int)i, MEMORY_LARGE_PAGE_BYTES);
    }
    for (unsigned i = 0; i < PAGES; i++) {
        assert_int_equal(pages[i][0], i);
        assert_int_equal(pages[i][MEMORY_LARGE_PAGE_BYTES - 1], i);
        memory_free_large_page(pages[i]);
    }
}

static void large_pages_are_whole_and_apart(void **state)
{
    (void)state;
    use_large_pages();
    use_large_pages(); /* Now some are those that were released. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_block_that_was_used_before_is_zeroed),
        cmocka_unit_test(large_pages_are_whole_and_apart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
