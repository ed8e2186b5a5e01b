/* Who is told that it was removed: nobody who may still be needed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "raft/members/members.h"
#include "tests/lib/storage/state.h"

struct fixture {
    struct state_fixture *state;
    struct members *members;
};

static int setup(void **state)
{
    static struct fixture f;

    f.state = state_new();
    f.members = members_open();
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    members_close(f->members);
    state_free(f->state);
    return 0;
}

static void operate(struct fixture *f, enum operation_kind kind, uint64_t id, const char *address)
{
    const struct operation operation = {
        .kind = kind,
        .member = {.id = id,
                   .name = slice_of_string(address),
                   .peer_address = slice_of_string(address),
                   .api_address = slice_of_string(address),
                   .version = slice_of_string("1"),
                   .wanted = MEMBER_AUTO},
    };

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_OK);
    state_commit(f->state);
}

/* Members 1 and 2, of which 2 is to be removed; the table is read. */
static void remove_second(struct fixture *f)
{
    operate(f, OPERATION_MEMBER_ADD, 1, "n1:7081");
    operate(f, OPERATION_MEMBER_ADD, 2, "n2:7081");
    operate(f, OPERATION_MEMBER_REMOVE, 2, "n2:7081");
    assert_int_equal(members_read(f->members, &f->state->view, f->state->store, &f->state->error),
                     STATUS_OK);
}

static void who_is_out_of_table_and_configuration_is_removed(void **state)
{
    struct fixture *f = *state;
    const uint64_t both[] = {1, 2};

    remove_second(f);
    assert_false(members_was_removed(f->members, 2)); /* No configuration is known. */
    members_set_configuration(f->members, both, 2, f->state->index);
    assert_false(members_was_removed(f->members, 2));
    members_set_configuration(f->members, both, 1, f->state->index);
    assert_true(members_was_removed(f->members, 2));
    assert_false(members_was_removed(f->members, 1));
    assert_false(members_was_removed(f->members, 3)); /* Was never there. */
}

/* A node began with a state that says that 2 is to be removed. Its log is not where 2 joined yet,
 * while 2 leads the cluster, and is one of two voters (seed 703214). */
static void a_configuration_from_before_the_table_removes_nobody(void **state)
{
    struct fixture *f = *state;
    const uint64_t first[] = {1};

    remove_second(f);
    members_set_configuration(f->members, first, 1, f->state->index - 1);
    assert_false(members_was_removed(f->members, 2));
    members_set_configuration(f->members, first, 1, f->state->index);
    assert_true(members_was_removed(f->members, 2));
}

static void read_table(struct fixture *f)
{
    assert_int_equal(members_read(f->members, &f->state->view, f->state->store, &f->state->error),
                     STATUS_OK);
}

static bool meet(struct fixture *f, uint64_t id)
{
    const struct frame_hello hello = {
        .id = id, .name = slice_of_string("new"), .peer_address = slice_of_string("new:7081")};

    return members_meet(f->members, &hello);
}

static bool is_known(struct fixture *f, uint64_t id)
{
    char address[LIMIT_ADDRESS_BYTES + 1];

    return members_address(f->members, id, address);
}

/* Members 1 to LIMIT_MEMBERS are in the table. Then as many are met as replace all but one. */
static void fill(struct fixture *f)
{
    char address[32];

    for (unsigned id = 1; id <= LIMIT_MEMBERS; id++) {
        (void)snprintf(address, sizeof address, "n%u:7081", id);
        operate(f, OPERATION_MEMBER_ADD, id, address);
    }
    for (unsigned id = LIMIT_MEMBERS + 1; id <= LIMIT_KNOWN_MEMBERS; id++) {
        read_table(f);
        assert_true(meet(f, id));
    }
}

/* All other members of a full cluster were replaced while this node was away. */
static void a_node_with_a_full_and_outdated_table_accepts_all_new_members(void **state)
{
    struct fixture *f = *state;
    uint64_t ids[LIMIT_KNOWN_MEMBERS];

    fill(f);
    for (unsigned id = 1; id < 2 * LIMIT_MEMBERS; id++) {
        assert_true(is_known(f, id));
    }
    assert_int_equal(members_others(f->members, 1, ids), 2 * (LIMIT_MEMBERS - 1));
}

/* Temporary members that stop while they join never reach the table. They must not keep out a
 * leader that comes later, nor push out a member of the table. */
static void one_node_too_many_replaces_the_one_that_was_met_first(void **state)
{
    struct fixture *f = *state;
    uint64_t ids[LIMIT_KNOWN_MEMBERS];

    fill(f);
    for (unsigned n = 1; n <= 2 * LIMIT_MEMBERS; n++) {
        read_table(f);
        assert_true(meet(f, LIMIT_KNOWN_MEMBERS + n));
        for (unsigned id = 1; id <= LIMIT_KNOWN_MEMBERS + n; id++) {
            assert_int_equal(is_known(f, id), id <= LIMIT_MEMBERS || id > LIMIT_MEMBERS + n);
        }
        assert_int_equal(members_others(f->members, 1, ids), LIMIT_KNOWN_MEMBERS - 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_is_out_of_table_and_configuration_is_removed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_configuration_from_before_the_table_removes_nobody, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            a_node_with_a_full_and_outdated_table_accepts_all_new_members, setup, teardown),
        cmocka_unit_test_setup_teardown(one_node_too_many_replaces_the_one_that_was_met_first,
                                        setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
