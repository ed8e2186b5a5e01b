/* Which of the two states a node keeps when it starts with one that it has received. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/recovery/received.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/raft/offline_fixture.h"

#define OWN_ENTRIES 6U

static char place[SCRATCH_BYTES];

static int setup(void **state)
{
    (void)state;
    scratch_directory(place, "received");
    assert_int_equal(chdir(place), 0);
    offline_fixture_make_state("own", OWN_ENTRIES);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(place);
    return 0;
}

static uint64_t own_index(void)
{
    const struct store_options options = {.directory = "own"};
    struct machine_position position;
    struct store *store;

    assert_int_equal(store_open(&options, &store, NULL), STATUS_OK);
    assert_int_equal(machine_position(store, &position, NULL), STATUS_OK);
    store_close(store);
    return position.applied_index;
}

static void only_a_newer_state_replaces_the_own_one(void **state)
{
    const uint64_t before = own_index();

    (void)state;
    for (unsigned n = OWN_ENTRIES - 1; n <= OWN_ENTRIES + 1; n++) {
        offline_fixture_make_state("received", n);
        assert_int_equal(received_install("received", "own", NULL), STATUS_OK);
        assert_int_equal(own_index(), n > OWN_ENTRIES ? before + 1 : before);
        assert_int_not_equal(access("received", F_OK), 0);
    }
}

static void after_a_crash_between_the_renames_the_newer_state_is_installed(void **state)
{
    const uint64_t before = own_index();

    (void)state;
    offline_fixture_make_state("received", OWN_ENTRIES + 1);
    assert_int_equal(rename("own", "own.replaced"), 0);
    assert_int_equal(received_install("received", "own", NULL), STATUS_OK);
    assert_int_equal(own_index(), before + 1);
    assert_int_not_equal(access("own.replaced", F_OK), 0);
}

static void a_damaged_state_does_not_replace_the_own_one(void **state)
{
    const uint64_t before = own_index();

    (void)state;
    offline_fixture_make_state("received", OWN_ENTRIES + 1);
    offline_fixture_run("dd if=/dev/zero of=%s/data.mdb bs=8192 count=1 conv=notrunc status=none",
                        "received");
    assert_int_equal(received_install("received", "own", NULL), STATUS_OK); /* It is not whole. */
    assert_int_equal(own_index(), before);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(only_a_newer_state_replaces_the_own_one),
        TEST(after_a_crash_between_the_renames_the_newer_state_is_installed),
        TEST(a_damaged_state_does_not_replace_the_own_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
