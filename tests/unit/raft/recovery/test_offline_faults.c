/* A recovery and a restore whose first system call fails, then the second, until none is left: no
 * node starts on what they leave, and they can be run again. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "storage/kv/compact.h"
#include "tests/lib/base/fault.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/raft/offline_fixture.h"

/* A node does not start on it, or finds what it was, or all of what it was to be (true): only the
 * last flush failed. */
static bool assert_not_half_changed(struct offline_fixture *f)
{
    struct identity_directory *directory;
    struct identity identity;
    enum status status = identity_open(f->directory, "n2", &directory, &identity, &f->error);

    if (status != STATUS_OK) {
        assert_int_equal(status, STATUS_INVALID);
        assert_non_null(strstr(f->error.text, "\"holdfast recover\" was interrupted"));
        return false;
    }
    identity_close(directory);
    if (strcmp(identity.cluster_id, OFFLINE_FIXTURE_OLD_CLUSTER) != 0) {
        return true;
    }
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
    assert_int_equal(f->facts.state.applied_index, OFFLINE_FIXTURE_EXECUTED);
    assert_int_equal(f->facts.n_entries, OFFLINE_FIXTURE_ENTRIES - OFFLINE_FIXTURE_EXECUTED);
    return false;
}

static void a_recovery_that_is_cut_off_anywhere_is_run_again(void **state)
{
    struct offline_fixture *f = *state;
    unsigned nth = 0;
    bool has_struck;

    offline_fixture_run("cp -a %s/d %s/copy", f->base);
    do {
        enum status status;

        fault_arm(++nth, EIO);
        status = offline_fixture_recover(f);
        has_struck = fault_disarm();
        if (status != STATUS_OK) {
            assert_true(has_struck);
            assert_string_not_equal(f->error.text, "");
            if (!assert_not_half_changed(f) && offline_fixture_recover(f) != STATUS_OK) {
                fail_msg("after the failure of call %u, %s: %s", nth, fault_name(), f->error.text);
            }
        }
        offline_fixture_check(f, "n2", true);
        offline_fixture_run("cd %s && rm -r d && cp -a copy d", f->base);
    } while (has_struck);
    assert_true(nth > 30);
}

static void a_restore_that_is_cut_off_anywhere_is_run_again(void **state)
{
    struct offline_fixture *f = *state;
    unsigned nth = 0;
    bool has_struck;

    do {
        enum status status;

        fault_arm(++nth, EIO);
        status = offline_fixture_restore(f);
        has_struck = fault_disarm();
        if (status != STATUS_OK) {
            struct identity_directory *directory;
            struct identity identity;

            assert_true(has_struck);
            if (identity_open(f->directory, "n7", &directory, &identity, &f->error) == STATUS_OK) {
                /* Nothing was begun, or all was done but for the last flush. */
                identity_close(directory);
                scratch_remove(f->directory);
            } else {
                assert_non_null(strstr(f->error.text, "\"holdfast restore\" was interrupted"));
            }
            if (offline_fixture_restore(f) != STATUS_OK) {
                fail_msg("after the failure of call %u, %s: %s", nth, fault_name(), f->error.text);
            }
        }
        offline_fixture_check(f, "n7", true);
        scratch_remove(f->directory);
    } while (has_struck);
    assert_true(nth > 30);
}

static void a_compaction_that_is_cut_off_anywhere_keeps_the_node(void **state)
{
    struct offline_fixture *f = *state;
    struct compaction compaction = {0}; /* The state is too small for a progress report. */
    struct machine_position before;
    unsigned nth = 0;
    bool has_struck;

    assert_false(assert_not_half_changed(f));
    before = f->facts.state;
    assert_true(before.stored > 0);
    do {
        enum status status;

        fault_arm(++nth, EIO);
        status = offline_compact(f->directory, &compaction, &f->error);
        has_struck = fault_disarm();
        assert_true(status == STATUS_OK || has_struck);
        assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
        assert_false(f->facts.unfinished.is_there);
        assert_int_equal(f->facts.state.stored, before.stored);
    } while (has_struck);
    assert_true(nth > 5);
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    offline_fixture_check(f, "n2", true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_compaction_that_is_cut_off_anywhere_keeps_the_node,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_recovery_that_is_cut_off_anywhere_is_run_again,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_restore_that_is_cut_off_anywhere_is_run_again,
                                        offline_fixture_setup_image, offline_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
