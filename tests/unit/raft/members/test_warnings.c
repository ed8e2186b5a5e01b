/* What operators are told about the cluster: who is meant, and what to do. */
#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/members/warnings.h"

#define MIB (1ull << 20)

struct fixture {
    struct node_status status;
    struct warning list[WARNINGS_MAX];
    unsigned n;
};

/* Node n1 sees two other voters, and all is well. */
static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->status = (struct node_status){
        .id = 1, .leader_id = 2, .free_disk_floor_bytes = 256 * MIB, .n_members = 3};
    for (unsigned i = 0; i < 3; i++) {
        struct node_member *member = &f->status.members[i];

        *member = (struct node_member){.id = i + 1,
                                       .role = NODE_ROLE_VOTER,
                                       .healthy = true,
                                       .watched_ms = 3600000,
                                       .free_disk_bytes = 9000 * MIB};
        (void)snprintf(member->name, sizeof member->name, "n%u", i + 1);
        (void)snprintf(member->peer_address, sizeof member->peer_address, "h%u:7081", i + 1);
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

static void find(struct fixture *f)
{
    f->n = warnings_find(&f->status, f->list);
}

static void kill_member(struct fixture *f, unsigned number, uint64_t silent_ms)
{
    f->status.members[number].last_contact_ms = silent_ms;
    f->status.members[number].unreached_ms = silent_ms;
}

static void a_cluster_that_is_well_has_none(void **state)
{
    struct fixture *f = *state;

    kill_member(f, 2, 4000); /* It restarts. */
    f->status.leaderless_ms = 1000;
    find(f);

    assert_int_equal(f->n, 0);
}

static void a_voter_that_is_short_of_disk_is_named_with_its_space(void **state)
{
    struct fixture *f = *state;

    f->status.members[2].is_short_of_disk = true;
    f->status.members[2].free_disk_bytes = 100 * MIB;
    find(f);

    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_DISK);
    assert_string_equal(
        f->list[0].text,
        "n3 has 100 MiB free, less than 256 MiB: the cluster rejects writes that add data");

    /* The alarm lasts until there is a quarter more. */
    f->status.members[2].free_disk_bytes = 300 * MIB;
    find(f);
    assert_non_null(strstr(f->list[0].text, "n3 has 300 MiB free, less than 320 MiB"));
}

static void a_dead_voter_is_named_and_what_to_do(void **state)
{
    struct fixture *f = *state;

    kill_member(f, 2, 75000);
    f->status.members[2].is_short_of_disk = true; /* As it said last. */
    find(f);

    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_SILENT);
    assert_non_null(strstr(f->list[0].text, "n3 has not been seen for 75 s"));
    assert_non_null(strstr(f->list[0].text, "holdfast member remove n3"));
    assert_non_null(strstr(f->list[0].text, "disk was nearly full"));
}

static void a_standby_that_takes_the_place_of_a_dead_voter_is_named(void **state)
{
    struct fixture *f = *state;

    f->status.replace_dead_ms = 300000;
    f->status.members[f->status.n_members++] = (struct node_member){
        .id = 4, .name = "n4", .role = NODE_ROLE_STANDBY, .wanted = MEMBER_AUTO, .healthy = true};
    kill_member(f, 2, 75000);
    find(f);
    assert_int_equal(f->n, 1);
    assert_non_null(strstr(f->list[0].text, "n4 will replace it after 300 s"));

    f->status.members[3].wanted = MEMBER_STANDBY;
    find(f);
    assert_non_null(strstr(f->list[0].text, "holdfast member remove n3"));
    f->status.members[3].wanted = MEMBER_AUTO;
    f->status.replace_dead_ms = 0;
    find(f);
    assert_non_null(strstr(f->list[0].text, "holdfast member remove n3"));
}

static void nobody_is_silent_for_longer_than_this_node_knows_it(void **state)
{
    struct fixture *f = *state;

    kill_member(f, 2, UINT64_MAX); /* Never heard. */
    f->status.members[2].watched_ms = 3000;
    f->status.members[2].unreached_ms = 3000;
    find(f);
    assert_int_equal(f->n, 0);

    f->status.members[2].watched_ms = 8000;
    find(f);
    assert_int_equal(f->n, 1);
    assert_non_null(strstr(f->list[0].text, "for 8 s"));
}

static void a_lost_majority_comes_first_with_the_names_of_the_missing(void **state)
{
    struct fixture *f = *state;

    kill_member(f, 1, 10000);
    kill_member(f, 2, 10000);
    f->status.leaderless_ms = 9000;
    find(f);

    assert_int_equal(f->n, 3);
    assert_int_equal(f->list[0].kind, WARNING_NO_MAJORITY);
    assert_string_equal(
        f->list[0].text,
        "writes are unavailable: 2 of 3 voters are required, but only 1 is reachable; unreachable: "
        "n2, n3. Restart them or, if their data is permanently lost, see \"holdfast recover\". If "
        "the cluster has already been restored or recovered on another node, stop this one, and "
        "run "
        "\"holdfast member rejoin\" instead");
}

/* One letter for each member's zone: upper case for a voter, and "-" for a voter without a zone. */
static void place(struct fixture *f, const char *zones)
{
    f->status.n_members = (unsigned)strlen(zones);
    for (unsigned i = 0; i < f->status.n_members; i++) {
        struct node_member *member = &f->status.members[i];

        *member =
            (struct node_member){.id = i + 1,
                                 .zone = {(char)(zones[i] == '-' ? 0 : tolower(zones[i]))},
                                 .role = islower(zones[i]) ? NODE_ROLE_STANDBY : NODE_ROLE_VOTER,
                                 .wanted = MEMBER_AUTO,
                                 .healthy = true};
        (void)snprintf(member->name, sizeof member->name, "n%u", i + 1);
    }
    find(f);
}

static void a_zone_with_a_majority_is_named_if_one_exchange_helps(void **state)
{
    static const char *const quiet[] = {"ABCa", "AAB",    "AABb",   "AABa",    "AAAb",
                                        "--Bc", "AABBCd", "AAABBb", "AAAABcd", "Ab"};
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof quiet / sizeof *quiet; i++) {
        place(f, quiet[i]);
        assert_int_equal(f->n, 0);
    }
    place(f, "AAABCc");
    assert_non_null(strstr(f->list[0].text, "3 of 5 voters are in zone a"));
    place(f, "AABc");
    assert_int_equal(f->n, 1);
    assert_string_equal(warning_code(f->list[0].kind), "zone-has-majority");
    assert_string_equal(
        f->list[0].text,
        "2 of 3 voters are in zone a, so its loss would stop the cluster: run "
        "holdfast member promote n4, and then holdfast member demote n1, which then "
        "no longer replaces a dead voter");
    f->status.members[3].wanted = MEMBER_STANDBY;
    find(f);
    assert_int_equal(f->n, 0);
    f->status.members[3].wanted = MEMBER_AUTO;
    f->status.members[3].healthy = false;
    find(f);
    assert_int_equal(f->n, 0);
}

static void a_missing_leader_is_told_though_all_are_there(void **state)
{
    struct fixture *f = *state;

    f->status.leaderless_ms = 12000;
    find(f);

    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_NO_LEADER);
    assert_non_null(strstr(f->list[0].text, "no leader for 12 s"));
}

static void states_that_differ_are_told_with_whose(void **state)
{
    struct fixture *f = *state;

    f->status.warnings = NODE_WARNING_STATE_DIFFERS;
    f->status.members[2].state_differs = true;
    find(f);

    assert_int_equal(f->n, 1);
    assert_string_equal(warning_code(f->list[0].kind), "state-differs");
    assert_non_null(strstr(f->list[0].text, "differs from that of n3"));
}

static void a_member_with_a_wrong_address_is_told_with_it(void **state)
{
    struct fixture *f = *state;

    f->status.members[2].unreached_ms = 6000; /* It is heard. */
    find(f);
    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_UNREACHED);
    assert_non_null(strstr(f->list[0].text, "h3:7081"));

    /* The other way round: it is this node's address that is wrong. */
    f->status.members[2].unreached_ms = 0;
    f->status.members[2].last_contact_ms = 6000;
    find(f);
    assert_int_equal(f->n, 1);
    assert_non_null(strstr(f->list[0].text, "h1:7081"));
}

static void every_kind_has_a_word_for_programs(void **state)
{
    (void)state;
    for (int kind = 0; kind < WARNING_KINDS; kind++) {
        assert_non_null(warning_code((enum warning_kind)kind));
    }
}

static void what_lasts_is_logged_once_a_minute(void **state)
{
    struct fixture *f = *state;
    struct warnings_log log = {.n = 0};

    kill_member(f, 2, 10000);
    warnings_log(&log, &f->status, 1000);
    assert_int_equal(log.n, 1);
    assert_int_equal(log.told[0].told_ms, 1000);
    warnings_log(&log, &f->status, 60999);
    assert_int_equal(log.told[0].told_ms, 1000);
    warnings_log(&log, &f->status, 61000);
    assert_int_equal(log.told[0].told_ms, 61000);

    kill_member(f, 2, 0);
    warnings_log(&log, &f->status, 62000);
    assert_int_equal(log.n, 0);
}

/* Does the log say that the disk of n3 has recovered, if that member changes to @after? */
static bool logs_recovery(struct fixture *f, const struct node_member *after)
{
    struct warnings_log log = {.n = 0};
    const int saved = dup(STDERR_FILENO);
    FILE *file = tmpfile();
    char text[4096] = "";

    assert_non_null(file);
    f->status.members[2] = (struct node_member){.id = 3, .is_short_of_disk = true};
    warnings_log(&log, &f->status, 1000);
    f->status.members[2] = *after;
    assert_int_equal(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
    warnings_log(&log, &f->status, 2000);
    assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
    assert_true(pread(fileno(file), text, sizeof text - 1, 0) >= 0);
    assert_int_equal(close(saved) | fclose(file), 0);
    return strstr(text, "enough free disk space again") != NULL;
}

static void a_hidden_warning_is_not_logged_as_solved(void **state)
{
    struct fixture *f = *state;
    struct node_member member = f->status.members[2];

    assert_true(logs_recovery(f, &member));
    member.is_short_of_disk = true;
    member.is_leaving = true;
    assert_false(logs_recovery(f, &member));
    member.is_leaving = false;
    member.trouble.has_diverged = true;
    assert_false(logs_recovery(f, &member));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void a_member_that_is_reached_without_encryption_is_named(void **state)
{
    struct fixture *f = *state;

    f->status.members[1].link = NODE_LINK_ENCRYPTED;
    f->status.members[2].link = NODE_LINK_PLAIN;
    find(f);
    assert_int_equal(f->n, 0); /* It is to be so, without an authority. */

    f->status.has_authority = true;
    find(f);
    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_PLAIN);
    assert_int_equal(f->list[0].member, 3);
    assert_non_null(strstr(f->list[0].text, "the connection to n3 is not encrypted"));
}

static void a_member_that_is_ten_seconds_behind_is_named(void **state)
{
    struct fixture *f = *state;

    f->status.members[2].lag = 50000;
    f->status.members[2].lag_ms = 9999;
    find(f);
    assert_int_equal(f->n, 0);

    f->status.members[2].lag_ms++;
    find(f);
    assert_int_equal(f->n, 1);
    assert_string_equal(warning_code(f->list[0].kind), "member-lags");
    assert_non_null(strstr(f->list[0].text, "n3 is 10 s behind, and lacks 50000 committed"));

    f->status.members[2].role = NODE_ROLE_SPARE;
    find(f);
    assert_int_equal(f->n, 0);
}

static void a_member_that_catches_up_too_slowly_is_named(void **state)
{
    struct fixture *f = *state;

    f->status.members[2].needs_state = true;
    f->status.members[2].receiving = (struct state_progress){.donor = 2, .missing_steps = 7000};
    find(f);
    assert_int_equal(f->n, 0);

    f->status.members[2].receiving.is_falling_behind = true;
    find(f);
    assert_int_equal(f->n, 1);
    assert_string_equal(warning_code(f->list[0].kind), "member-falls-behind");
    assert_non_null(
        strstr(f->list[0].text,
               "n3 is catching up more slowly than clients write, and is 7000 entries behind"));
}

/* Nobody has to repeat what may be meant so. */
static void an_api_that_is_open_to_other_machines_is_told_once(void **state)
{
    struct fixture *f = *state;
    struct warnings_log log = {.n = 0};

    f->status.needs_no_token = true;
    find(f);
    assert_int_equal(f->n, 0); /* Only this machine reaches it. */
    f->status.is_api_exposed = true;
    find(f);
    assert_int_equal(f->n, 1);
    assert_int_equal(f->list[0].kind, WARNING_OPEN);
    assert_non_null(strstr(f->list[0].text, "holdfast token set anonymous none"));

    warnings_log(&log, &f->status, 1000);
    warnings_log(&log, &f->status, 3600000);
    assert_int_equal(log.n, 1);
    assert_int_equal(log.told[0].told_ms, 1000);
    f->status.needs_no_token = false;
    warnings_log(&log, &f->status, 3601000);
    assert_int_equal(log.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cluster_that_is_well_has_none),
        TEST(a_voter_that_is_short_of_disk_is_named_with_its_space),
        TEST(a_dead_voter_is_named_and_what_to_do),
        TEST(a_standby_that_takes_the_place_of_a_dead_voter_is_named),
        TEST(nobody_is_silent_for_longer_than_this_node_knows_it),
        TEST(a_lost_majority_comes_first_with_the_names_of_the_missing),
        TEST(a_zone_with_a_majority_is_named_if_one_exchange_helps),
        TEST(a_missing_leader_is_told_though_all_are_there),
        TEST(states_that_differ_are_told_with_whose),
        TEST(a_member_with_a_wrong_address_is_told_with_it),
        TEST(a_member_that_is_reached_without_encryption_is_named),
        TEST(a_member_that_is_ten_seconds_behind_is_named),
        TEST(a_member_that_catches_up_too_slowly_is_named),
        TEST(an_api_that_is_open_to_other_machines_is_told_once),
        TEST(every_kind_has_a_word_for_programs),
        TEST(what_lasts_is_logged_once_a_minute),
        TEST(a_hidden_warning_is_not_logged_as_solved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
