/* Replacing a directory, when any system call fails: the old or the new contents are always there.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "tests/lib/base/fault.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/scratch.h"

static char place[SCRATCH_BYTES];
static unsigned failing_access; /* The number of the call from now on that fails; 0: none. */

int __real_access(const char *path, int mode);
int __wrap_access(const char *path, int mode);

int __wrap_access(const char *path, int mode)
{
    const bool fails = failing_access == 1;

    if (failing_access > 0) {
        failing_access--;
    }
    if (fails) {
        errno = EIO;
        return -1;
    }
    return __real_access(path, mode);
}

static int setup(void **state)
{
    (void)state;
    scratch_directory(place, "replace");
    return chdir(place);
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(place);
    return 0;
}

static bool has(const char *path)
{
    return __real_access(path, F_OK) == 0;
}

/* Only these files exist, each in its directory. */
static void begin_with(const char *files)
{
    assert_true(process_run("/dev/stderr",
                            "rm -rf own own.replaced next && for file in %s; do "
                            "mkdir -p ${file%%/*} && : >$file; done",
                            files));
}

static void a_failed_replacement_leaves_the_old_or_the_new_directory(void **state)
{
    unsigned n_kept = 0;
    bool struck = true;

    (void)state;
    for (unsigned nth = 1; struck; nth++) {
        enum status status;

        begin_with("own/old next/new");
        fault_arm(nth, EIO);
        status = files_replace("next", "own", NULL);
        struck = fault_disarm();
        assert_true(struck || status == STATUS_OK);
        if (has("own/old")) {
            assert_int_equal(status, STATUS_IO);
            assert_true(has("next/new"));
            n_kept++;
        } else {
            assert_true(has("own/new"));
        }
        assert_int_equal(files_repair("own", NULL), STATUS_OK);
        assert_true(has("own/old") != has("own/new"));
        assert_false(has("own.replaced"));
    }
    assert_true(n_kept >= 2); /* Each of the two renames has failed. */
}

static void after_a_crash_between_the_renames_the_old_directory_returns(void **state)
{
    bool struck = true;

    (void)state;
    for (unsigned nth = 1; struck; nth++) {
        enum status status;

        begin_with("own.replaced/old next/new");
        fault_arm(nth, EIO);
        status = files_repair("own", NULL);
        struck = fault_disarm();
        assert_true(status == STATUS_OK ? has("own/old") : struck);
        assert_int_equal(files_repair("own", NULL), STATUS_OK);
        assert_true(has("own/old") && has("next/new"));
    }
}

static void a_directory_that_cannot_be_looked_up_does_not_count_as_absent(void **state)
{
    (void)state;
    for (unsigned nth = 1; nth <= 2; nth++) {
        begin_with("own.replaced/old");
        failing_access = nth;
        assert_int_equal(files_repair("own", NULL), STATUS_IO);
        assert_true(has("own.replaced/old"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_replacement_leaves_the_old_or_the_new_directory),
        cmocka_unit_test(after_a_crash_between_the_renames_the_old_directory_returns),
        cmocka_unit_test(a_directory_that_cannot_be_looked_up_does_not_count_as_absent),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
