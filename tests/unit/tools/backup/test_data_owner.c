/* The owner of a data directory's files. What needs root is in tests/faults/test_file_owners.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/base/scratch.h"
#include "tools/backup/data_owner.h"

static void a_directory_that_is_missing_needs_nothing(void **state)
{
    char directory[SCRATCH_BYTES];

    (void)state;
    scratch_directory(directory, "owner");
    scratch_remove(directory);

    assert_int_equal(data_owner_restore(directory, NULL), STATUS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_that_is_missing_needs_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
