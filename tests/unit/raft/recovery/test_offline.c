/* Data directories on which no node runs: what a survivor has is kept, and an image becomes a
 * cluster. What cuts that off is in test_offline_faults.c. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "tests/lib/raft/offline_fixture.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"

/* --- Looking --- */

static void looking_tells_what_is_there(void **state)
{
    struct offline_fixture *f = *state;

    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
    assert_string_equal(f->facts.identity.name, "n2");
    assert_string_equal(f->facts.identity.cluster_id, OFFLINE_FIXTURE_OLD_CLUSTER);
    assert_int_equal(f->facts.state.applied_index, OFFLINE_FIXTURE_EXECUTED);
    assert_int_equal(f->facts.last_index, OFFLINE_FIXTURE_ENTRIES);
    assert_int_equal(f->facts.last_term, OFFLINE_FIXTURE_TERM);
    assert_int_equal(f->facts.n_entries, OFFLINE_FIXTURE_ENTRIES - OFFLINE_FIXTURE_EXECUTED);
    assert_int_equal(f->facts.time_ms, STATE_START_MS + (OFFLINE_FIXTURE_ENTRIES - 1) * 1000);
    assert_false(f->facts.unfinished.is_there);
}

static void assert_member(const struct offline_members *members, uint64_t id, const char *name)
{
    const struct identity_member *member = offline_members_find(members, id);

    assert_non_null(member);
    assert_string_equal(member->name, name);
}

/* The state knows three; one of those who formed the cluster has said nothing of itself yet. */
static void members_are_those_of_the_state(void **state)
{
    struct offline_fixture *f = *state;

    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
    assert_int_equal(f->facts.members.n, 4);
    assert_member(&f->facts.members, 1, "member");
    assert_member(&f->facts.members, 3, "member");
    assert_member(&f->facts.members, OFFLINE_FIXTURE_OWN_ID, "n2");
}

static void members_change_with_the_entries_behind_the_state(void **state)
{
    struct operation add = {.kind = OPERATION_MEMBER_ADD,
                            .member = {.id = 4,
                                       .name = slice_of_string("n4"),
                                       .peer_address = slice_of_string("h:1"),
                                       .api_address = slice_of_string("h:2"),
                                       .version = slice_of_string("1"),
                                       .wanted = MEMBER_AUTO}};
    struct operation leave = add;
    const struct command commands[] = {{.n_operations = 1, .operations = &add},
                                       {.n_operations = 1, .operations = &leave}};
    const struct identity known = {.n_members = 2, .members = {{1, "n1", "", ""}, {2, "n2", "", ""}}};
    struct state_fixture *made = state_new();
    struct offline_members members = {.n = 0};
    struct entry entry;

    (void)state;
    leave.kind = OPERATION_MEMBER_REMOVE;
    leave.member.id = 1;
    state_make_entry(made, commands, 2);
    assert_int_equal(entry_decode(buffer_slice(&made->entry), &entry, NULL), STATUS_OK);
    assert_int_equal(offline_members_follow(&members, &entry, NULL), STATUS_OK);
    offline_members_finish(&members, &known);
    assert_int_equal(members.n, 2);
    assert_member(&members, 4, "n4");
    assert_member(&members, 2, "n2"); /* Nobody removed it. */
    state_free(made);
}

static void the_newest_log_is_the_one_of_the_highest_term(void **state)
{
    struct offline_facts a = {.last_term = 3, .last_index = 10};
    struct offline_facts b = {.last_term = 2, .last_index = 90};

    (void)state;
    assert_true(offline_is_newer(&a, &b));
    assert_false(offline_is_newer(&b, &a));
    b.last_term = 3;
    assert_true(offline_is_newer(&b, &a));
    assert_false(offline_is_newer(&a, &a));
}

static void what_is_no_node_s_directory_is_told(void **state)
{
    struct offline_fixture *f = *state;

    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_NOT_FOUND);
    assert_int_not_equal(access(f->directory, F_OK), 0); /* Nothing was made. */
    assert_int_equal(mkdir(f->directory, 0700), 0);
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "is not the data directory of a cluster member"));
    assert_int_equal(offline_fixture_recover(f), STATUS_NOT_FOUND);
}

static void a_directory_in_use_is_left_alone(void **state)
{
    struct offline_fixture *f = *state;
    struct identity_directory *directory;
    struct identity identity;

    assert_int_equal(identity_open(f->directory, "n2", &directory, &identity, &f->error),
                     STATUS_OK);
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_BUSY);
    assert_int_equal(offline_fixture_recover(f), STATUS_BUSY);
    identity_close(directory);
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
}

/* --- Recovering --- */

static void a_survivor_keeps_its_state_and_its_log(void **state)
{
    struct offline_fixture *f = *state;
    const uint64_t began_s = clock_wall_ms() / 1000;

    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    assert_string_equal(f->made.old_cluster_id, OFFLINE_FIXTURE_OLD_CLUSTER);
    assert_string_equal(f->made.identity.name, "n2");
    assert_string_equal(f->made.identity.members[0].peer_address, "127.0.0.1:3");
    assert_int_equal(f->made.index, OFFLINE_FIXTURE_ENTRIES + 1);
    assert_int_equal(f->made.term, OFFLINE_FIXTURE_TERM + 2);
    assert_true(f->made.revision > f->made.old_revision);
    assert_true(f->made.revision >= began_s << 20);
    offline_fixture_check(f, "n2", true);
}

static void make_received(struct offline_fixture *f, unsigned n_entries)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/received", f->directory);
    offline_fixture_make_state(path, n_entries);
}

static void assert_no_received(const struct offline_fixture *f)
{
    char path[128];

    (void)snprintf(path, sizeof path, "%s/received", f->directory);
    assert_int_not_equal(access(path, F_OK), 0);
}

/* The node's next start would have put it in the place of its own. */
static void a_newer_state_that_was_received_is_the_one_to_keep(void **state)
{
    struct offline_fixture *f = *state;

    f->n_entries = OFFLINE_FIXTURE_ENTRIES + 2;
    make_received(f, f->n_entries);
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
    assert_true(f->facts.has_received);
    assert_int_equal(f->facts.last_index, OFFLINE_FIXTURE_ENTRIES + 2);
    assert_int_equal(f->facts.n_entries, 0);
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    assert_no_received(f);
    offline_fixture_check(f, "n2", true);
}

static void an_older_state_that_was_received_is_none_of_the_new_cluster_s(void **state)
{
    struct offline_fixture *f = *state;

    make_received(f, 3);
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_OK);
    assert_false(f->facts.has_received);
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    assert_no_received(f);
    offline_fixture_check(f, "n2", true);
}

static void it_can_be_recovered_once_more(void **state)
{
    struct offline_fixture *f = *state;
    struct offline_made first;

    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    first = f->made;
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    assert_string_equal(f->made.old_cluster_id, first.identity.cluster_id);
    assert_true(f->made.index > first.index && f->made.term > first.term);
    assert_int_equal(f->made.old_revision, first.revision);
    offline_fixture_check(f, "n2", false);
}

static void a_log_that_lost_entries_is_not_recovered(void **state)
{
    struct offline_fixture *f = *state;
    char path[160];

    (void)snprintf(path, sizeof path, "%s/raft/open-1", f->directory);
    assert_int_equal(unlink(path), 0); /* It ends at 4, and 6 were stored. */
    assert_int_equal(offline_fixture_recover(f), STATUS_MISMATCH);
    assert_non_null(strstr(f->error.text, "this node had acknowledged entries up to"));
}

static void a_damaged_log_is_not_recovered(void **state)
{
    struct offline_fixture *f = *state;
    char path[160];
    int fd;

    (void)snprintf(path, sizeof path, "%s/raft/0000000000000001-0000000000000004", f->directory);
    fd = open(path, O_RDWR);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, "x", 1, 60), 1);
    assert_int_equal(close(fd), 0);
    assert_int_equal(offline_fixture_recover(f), STATUS_CORRUPT);
    assert_int_equal(offline_inspect(f->directory, &f->facts, &f->error), STATUS_CORRUPT);
}

/* --- Restoring --- */

static void an_image_becomes_a_cluster_of_one(void **state)
{
    struct offline_fixture *f = *state;

    assert_int_equal(offline_fixture_restore(f), STATUS_OK);
    assert_string_equal(f->made.old_cluster_id, OFFLINE_FIXTURE_OLD_CLUSTER);
    assert_string_equal(f->made.identity.members[0].peer_address, "127.0.0.1:5");
    offline_fixture_check(f, "n7", true);
}

/* At the same moment, too. */
static void an_image_that_is_restored_twice_gives_different_numbers(void **state)
{
    struct offline_fixture *f = *state;
    struct offline_made first;

    assert_int_equal(offline_fixture_restore(f), STATUS_OK);
    first = f->made;
    scratch_remove(f->directory);
    assert_int_equal(offline_fixture_restore(f), STATUS_OK);
    assert_int_equal(f->made.old_revision, first.old_revision);
    assert_int_not_equal(f->made.revision, first.revision);
    assert_string_not_equal(f->made.identity.cluster_id, first.identity.cluster_id);
}

static void a_directory_that_one_command_left_is_not_for_another(void **state)
{
    struct offline_fixture *f = *state;
    struct identity_directory *directory;
    struct identity identity;
    struct identity_unfinished unfinished;

    assert_int_equal(offline_fixture_restore(f), STATUS_OK);
    assert_int_equal(identity_open_offline(f->directory, "holdfast recover", &directory, &identity,
                                           &unfinished, &f->error),
                     STATUS_OK);
    assert_false(unfinished.is_there);
    assert_int_equal(identity_begin_change(directory, "holdfast recover", &f->error), STATUS_OK);
    identity_close(directory);
    assert_int_equal(offline_fixture_restore(f), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "\"holdfast recover\" was interrupted"));
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    offline_fixture_check(f, "n7", false);
}

static void an_image_is_restored_into_nothing_only(void **state)
{
    struct offline_fixture *f = *state;
    char path[128];

    assert_int_equal(mkdir(f->directory, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/precious", f->directory);
    assert_int_equal(close(open(path, O_WRONLY | O_CREAT, 0600)), 0);
    assert_int_equal(offline_fixture_restore(f), STATUS_EXISTS);
    assert_non_null(strstr(f->error.text, "it contains \"precious\""));
    (void)snprintf(path, sizeof path, "%s/lock", f->directory);
    assert_int_not_equal(access(path, F_OK), 0); /* Not even that was made. */

    offline_fixture_run("rm %s/precious && mkdir %s/lost+found", f->directory);
    assert_int_equal(offline_fixture_restore(f), STATUS_OK);
    assert_int_equal(offline_fixture_restore(f), STATUS_EXISTS);
    offline_fixture_check(f, "n7", true);
}

static void a_damaged_image_is_not_restored(void **state)
{
    struct offline_fixture *f = *state;
    int fd = open(f->image, O_RDWR);
    uint8_t byte;

    assert_true(fd >= 0);
    assert_int_equal(pread(fd, &byte, 1, 300), 1);
    byte ^= 4;
    assert_int_equal(pwrite(fd, &byte, 1, 300), 1);
    assert_int_equal(offline_fixture_restore(f), STATUS_CORRUPT);
    byte ^= 4;
    assert_int_equal(pwrite(fd, &byte, 1, 300), 1);
    assert_int_equal(close(fd), 0);
    assert_int_equal(offline_fixture_restore(f),
                     STATUS_OK); /* It goes on where the first one was cut off. */
    offline_fixture_check(f, "n7", true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(looking_tells_what_is_there, offline_fixture_setup_survivor,
                                        offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(members_are_those_of_the_state,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test(members_change_with_the_entries_behind_the_state),
        cmocka_unit_test(the_newest_log_is_the_one_of_the_highest_term),
        cmocka_unit_test_setup_teardown(what_is_no_node_s_directory_is_told, offline_fixture_setup,
                                        offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_directory_in_use_is_left_alone,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_survivor_keeps_its_state_and_its_log,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_newer_state_that_was_received_is_the_one_to_keep,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(
            an_older_state_that_was_received_is_none_of_the_new_cluster_s,
            offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(it_can_be_recovered_once_more,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_log_that_lost_entries_is_not_recovered,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_log_is_not_recovered,
                                        offline_fixture_setup_survivor, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_image_becomes_a_cluster_of_one,
                                        offline_fixture_setup_image, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_image_that_is_restored_twice_gives_different_numbers,
                                        offline_fixture_setup_image, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_directory_that_one_command_left_is_not_for_another,
                                        offline_fixture_setup_image, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_image_is_restored_into_nothing_only,
                                        offline_fixture_setup_image, offline_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_image_is_not_restored,
                                        offline_fixture_setup_image, offline_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
