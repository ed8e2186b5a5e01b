/* Event ids that are stored in the order of time: found like all others, and removed with them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/text/uuid.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/storage/event_fixture.h"

#define LEVEL FEATURE_LEVEL_ORDERED_EVENT_IDS
#define MANY  (EVENT_LOG_DELETE_NOW + 1) /* Maintenance deletes so many, after a cut. */

static enum outcome append_id(struct execution_fixture *f, const char *id)
{
    (void)events_prepare(1, NULL);
    events_making.events[0].id = slice_of_string(id);
    return events_run(f);
}

static enum outcome append_nth(struct execution_fixture *f, unsigned n)
{
    char id[UUID_TEXT_BYTES + 1];

    (void)snprintf(id, sizeof id, "018bcfe5-6800-7abc-8def-%012x", n);
    return append_id(f, id);
}

/* The events @from to @to have the ids of their numbers. */
static void append_all(struct execution_fixture *f, unsigned from, unsigned to,
                       enum outcome outcome)
{
    for (unsigned n = from; n <= to; n++) {
        assert_int_equal(append_nth(f, n), outcome);
        assert_int_equal(events_appended(f).first_seq, n);
    }
}

static void expect_records(struct execution_fixture *f, unsigned ordered, unsigned by_session)
{
    execution_maintain_all(f);
    assert_int_equal(execution_count(f, KEY_ORDERED_EVENT_ID), ordered);
    assert_int_equal(execution_count(f, KEY_EVENT_ID), by_session);
}

static void delete_session(struct execution_fixture *f)
{
    assert_int_equal(events_run_session(f, OPERATION_SESSION_DELETE, NULL), OUTCOME_NO_CONTENT);
    expect_records(f, 0, 0);
}

static void ids_of_both_levels_are_found(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL - 1;
    append_all(f, 1, 2, OUTCOME_CREATED);
    f->execution.feature_level = LEVEL;
    append_all(f, 3, 5, OUTCOME_CREATED);
    expect_records(f, 3, 2);
    append_all(f, 1, 5, OUTCOME_OK);
    delete_session(f);
}

static void only_version_7_in_lower_case_is_ordered(void **state)
{
    static const char *const ids[] = {
        "018bcfe5-6800-7abc-8def-0123456789ab", "018bcfe5-6800-7abc-8def-0123456789aB",
        "018bcfe5-6800-4abc-8def-0123456789ab", "018bcfe5-6800-7abc-8def-0123456789ab0",
        "018bcfe5-6800-7abc-8def-0123456789a",
    };
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL;
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        assert_int_equal(append_id(f, ids[i]), OUTCOME_CREATED);
        assert_int_equal(append_id(f, ids[i]), OUTCOME_OK);
    }
    expect_records(f, 1, 4);
}

static void an_id_belongs_to_one_session(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL;
    assert_int_equal(append_id(f, "018bcfe5-6800-7abc-8def-0123456789ab"), OUTCOME_CREATED);
    events_making.operation.append.session_id = slice_of_string("other");
    assert_int_equal(events_run(f), OUTCOME_CREATED);
    assert_int_equal(events_run_session(f, OPERATION_SESSION_DELETE, NULL), OUTCOME_NO_CONTENT);
    expect_records(f, 1, 0);
}

static void the_ids_of_removed_events_stay_with_their_session(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL;
    append_all(f, 1, MANY + 5, OUTCOME_CREATED);
    (void)events_trim_before(f, 3);
    (void)events_rewind_after(f, 5);
    append_all(f, 1, MANY + 5, OUTCOME_OK);
    expect_records(f, 3, MANY + 2);
    append_all(f, 1, MANY + 5, OUTCOME_OK);
    delete_session(f);
}

static void nothing_stays_if_the_session_goes_before_a_cut_is_purged(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL;
    append_all(f, 1, 2 * MANY + 1, OUTCOME_CREATED);
    (void)events_trim_before(f, MANY + 1);
    (void)events_rewind_after(f, MANY + 1);
    assert_true(execution_maintain(f, 10).more);
    delete_session(f);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(ids_of_both_levels_are_found),
        TEST(only_version_7_in_lower_case_is_ordered),
        TEST(an_id_belongs_to_one_session),
        TEST(the_ids_of_removed_events_stay_with_their_session),
        TEST(nothing_stays_if_the_session_goes_before_a_cut_is_purged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
