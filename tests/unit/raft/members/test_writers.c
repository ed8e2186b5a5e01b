/* Who writes to shared repositories and the mirror, and what each node knows about their lag. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "raft/members/warnings.h"
#include "raft/members/writers.h"

#define BUCKET 11
#define SHARE  12
#define TABLES 13

/* Three healthy voters, with the ids 1 to 3 and without targets. The first one leads. */
static int setup(void **state)
{
    struct node_status *status = calloc(1, sizeof *status);

    assert_non_null(status);
    *status = (struct node_status){.id = 3, .leader_id = 1, .n_members = 3};
    for (unsigned i = 0; i < 3; i++) {
        struct node_member *member = &status->members[i];

        *member = (struct node_member){
            .id = i + 1, .role = NODE_ROLE_VOTER, .healthy = true, .duties.is_known = true};
        (void)snprintf(member->name, sizeof member->name, "n%u", i + 1);
    }
    *state = status;
    return 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

static struct shared_target *give(struct node_status *status, unsigned member, uint64_t id)
{
    struct member_duties *duties = &status->members[member - 1].duties;
    struct shared_target *target = &duties->targets[duties->n_targets++];

    *target =
        (struct shared_target){.id = id, .kind = id == TABLES ? TARGET_MIRROR : TARGET_ARCHIVE};
    return target;
}

static uint64_t id_of(const struct node_member *member)
{
    return member == NULL ? 0 : member->id;
}

/* Is there a warning with @code and @words? */
static bool warns(const struct node_status *status, const char *code, const char *words)
{
    struct warning *list = calloc(WARNINGS_MAX, sizeof *list);
    bool is_found = false;

    assert_non_null(list);
    for (unsigned n = warnings_find(status, list); n > 0 && !is_found; n--) {
        is_found = strcmp(warning_code(list[n - 1].kind), code) == 0 &&
                   strstr(list[n - 1].text, words) != NULL;
    }
    free(list);
    return is_found;
}

static void each_target_is_written_by_a_member_that_has_it(void **state)
{
    struct node_status *status = *state;

    give(status, 1, BUCKET);
    give(status, 1, SHARE);
    give(status, 3, SHARE);
    give(status, 2, TABLES);
    give(status, 3, TABLES);

    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 1);
    assert_int_equal(id_of(writers_chosen(status, SHARE)), 3);
    assert_int_equal(id_of(writers_chosen(status, TABLES)), 2);
}

static void an_unhealthy_member_writes_only_if_no_other_can(void **state)
{
    struct node_status *status = *state;

    give(status, 2, BUCKET);
    give(status, 2, SHARE);
    give(status, 1, SHARE);
    status->members[1].healthy = false;
    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 2);
    assert_int_equal(id_of(writers_chosen(status, SHARE)), 1);

    status->members[1].needs_state = true;
    assert_null(writers_chosen(status, BUCKET));
}

static void an_earlier_program_is_chosen_only_if_it_chooses_itself(void **state)
{
    struct node_status *status = *state;

    give(status, 1, BUCKET);
    status->members[2].duties.is_known = false;
    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 1);

    status->members[1].duties.is_known = false;
    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 2);
    assert_false(warns(status, "archives-differ", ""));
}

static void a_member_that_takes_over_is_named(void **state)
{
    struct node_status *status = *state;
    struct shared_target *chosen = give(status, 2, BUCKET);
    struct shared_target *other = give(status, 3, BUCKET);

    assert_int_equal(id_of(writers_current(status, BUCKET)), 2);
    other->is_writing = true;
    assert_int_equal(id_of(writers_current(status, BUCKET)), 3);
    chosen->is_writing = true;
    assert_int_equal(id_of(writers_current(status, BUCKET)), 2);
}

static void a_member_that_lags_does_not_write(void **state)
{
    struct node_status *status = *state;

    (void)give(status, 2, BUCKET);
    (void)give(status, 3, BUCKET);
    status->members[1].lag_ms = 9999;
    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 2);

    status->members[1].lag_ms++;
    assert_int_equal(id_of(writers_chosen(status, BUCKET)), 3);
}

static void the_lag_is_that_of_the_member_that_knows_most(void **state)
{
    struct node_status *status = *state;
    struct shared_target *watched = give(status, 1, BUCKET);
    struct shared_target *written = give(status, 2, BUCKET);

    watched->position = 10;
    watched->lag_ms = 70000;
    written->position = 20;
    written->lag_ms = 3000;
    assert_int_equal(writers_lag_ms(status, TARGET_ARCHIVE), 3000);

    written->position = 0; /* It has restarted, and cannot reach the repository. */
    assert_int_equal(writers_lag_ms(status, TARGET_ARCHIVE), 70000);
    assert_int_equal(writers_lag_ms(status, TARGET_MIRROR), 0);
}

static void the_lag_grows_while_the_only_writer_is_silent(void **state)
{
    struct node_status *status = *state;

    give(status, 2, TABLES);
    status->members[1].last_contact_ms = 90000;
    assert_int_equal(writers_lag_ms(status, TARGET_MIRROR), 0);

    status->applied_index = 1;
    assert_int_equal(writers_lag_ms(status, TARGET_MIRROR), 90000);
}

static void members_that_lack_a_target_are_named(void **state)
{
    struct node_status *status = *state;

    give(status, 1, BUCKET);
    assert_true(warns(status, "archives-differ", "not configured on n2, n3,"));
    assert_false(warns(status, "mirrors-differ", ""));

    give(status, 2, BUCKET);
    give(status, 3, BUCKET);
    give(status, 3, TABLES);
    assert_false(warns(status, "archives-differ", ""));
    assert_true(warns(status, "mirrors-differ", "not configured on n1, n2,"));
}

static void every_node_warns_if_the_leader_lacks_a_time_zone(void **state)
{
    struct node_status *status = *state;

    (void)snprintf(status->members[0].duties.missing_time_zone, MEMBER_TIME_ZONE_BYTES,
                   "Europe/Kyiv");
    assert_true(warns(status, "time-zone-missing", "Europe/Kyiv"));
    status->leader_id = 2;
    assert_false(warns(status, "time-zone-missing", ""));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_target_is_written_by_a_member_that_has_it),
        TEST(an_unhealthy_member_writes_only_if_no_other_can),
        TEST(an_earlier_program_is_chosen_only_if_it_chooses_itself),
        TEST(a_member_that_takes_over_is_named),
        TEST(a_member_that_lags_does_not_write),
        TEST(the_lag_is_that_of_the_member_that_knows_most),
        TEST(the_lag_grows_while_the_only_writer_is_silent),
        TEST(members_that_lack_a_target_are_named),
        TEST(every_node_warns_if_the_leader_lacks_a_time_zone),
    };

    return cmocka_run_group_tests_name("writers", tests, NULL, NULL);
}
