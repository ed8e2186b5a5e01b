/* A name that occurs twice is found wherever the two are: in memory, or in temporary files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/base/scratch.h"
#include "tools/tenant/name_set.h"

/* Add the numbers below @n as names, and then @again unless it is @n. */
static enum status search(struct name_set *set, uint64_t n, uint64_t again, struct error *error)
{
    enum status status = STATUS_OK;

    for (uint64_t i = 0; status == STATUS_OK && i < n; i++) {
        status = name_set_add(set, slice_of(&i, sizeof i), i, error);
        assert_true(set->entries.size <= NAME_SET_IN_MEMORY * 24u || status != STATUS_OK);
    }
    if (status == STATUS_OK && again < n) {
        status = name_set_add(set, slice_of(&again, sizeof again), n, error);
    }
    status = status == STATUS_OK ? name_set_finish(set, error) : status;
    name_set_close(set);
    return status;
}

static void equal_names_are_found_at_each_size(void **state)
{
    /* The last size is too large for one division. */
    const uint64_t sizes[] = {1, NAME_SET_IN_MEMORY - 1, NAME_SET_IN_MEMORY,
                              (uint64_t)NAME_SET_IN_MEMORY * (NAME_SET_PARTS + 1)};
    char directory[SCRATCH_BYTES];

    (void)state;
    scratch_directory(directory, "names");
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct name_set set = {.work_directory = directory};

        assert_int_equal(search(&set, sizes[i], sizes[i] / 2, NULL), STATUS_EXISTS);
        assert_int_equal(set.twice[0], sizes[i] / 2);
        assert_int_equal(set.twice[1], sizes[i]);
    }
    assert_int_equal(search(&(struct name_set){.work_directory = directory},
                            2 * NAME_SET_IN_MEMORY + 1, UINT64_MAX, NULL),
                     STATUS_OK);
    scratch_remove(directory);
}

static void only_a_large_set_needs_its_directory(void **state)
{
    struct name_set set = {.work_directory = "/nonexistent"};
    struct error error;

    (void)state;
    assert_int_equal(search(&set, NAME_SET_IN_MEMORY, UINT64_MAX, &error), STATUS_OK);
    assert_int_equal(search(&set, NAME_SET_IN_MEMORY + 1, UINT64_MAX, &error), STATUS_NOT_FOUND);
    assert_non_null(strstr(error.text, "--work-dir"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_names_are_found_at_each_size),
        cmocka_unit_test(only_a_large_set_needs_its_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
