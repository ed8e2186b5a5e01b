/* Importing the steps, waits and children of tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/export/line.h"
#include "tests/lib/storage/import_fixture.h"

#define TASK                                                                                       \
    "{'kind':'task','id':'t','agent_id':'a','lane':'l','suspended_on':'w','run_at'"                \
    ":" IMPORT_IN_MINUTE "}\n"
#define WAIT "{'kind':'step','task_id':'t','step_kind':'wait','name':'w','until':" IMPORT_IN_MINUTE
#define STEP "{'kind':'step','task_id':'t','name':'w','value':[1]}\n"

static struct import_fixture *begin(void **state)
{
    import_do(*state, (struct operation){OPERATION_FEATURE_RAISE, .feature_level = 5});
    import_begin(*state, IMPORT_CREATE);
    return *state;
}

static enum outcome send_signal(struct import_fixture *f)
{
    return import_run(
        f, (struct operation){OPERATION_TASK_SIGNAL,
                              .task = {slice_of_string("t"), .name = slice_of_string("w")}});
}

static void a_wait_continues_and_keeps_its_lane(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, STEP TASK STEP WAIT
                 ",'status':'waiting'}\n{'kind':'task','id':'n','agent_id':'a','lane':'l'}");
    import_assert_skipped(f, "1 expired");
    import_assert_refused(f, STEP, 1, "name");
    import_end(f);
    assert_int_equal(import_task_row(f, "t").steps, 2);
    assert_int_equal(import_task_row(f, "t").step_bytes, 5);
    assert_int_equal(import_task_row(f, "n").place, PLACE_LANE);
    assert_int_equal(send_signal(f), OUTCOME_CREATED);
    assert_int_equal(import_task_row(f, "t").place, PLACE_READY);

    import_do(f, (struct operation){OPERATION_NAMESPACE_DELETE,
                                    .ns.name = slice_of_string(IMPORT_NAMESPACE)});
    import_wait_ms(f, 1);
    assert_int_equal(state_count(f->state, KEY_STEP), 0);
}

static void a_deadline_may_come_before_its_record(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, TASK);
    import_wait_ms(f, 60000);
    import_lines(f, WAIT ",'status':'waiting'}");
    import_end(f);
    assert_int_equal(import_task_row(f, "t").place, PLACE_READY);
    assert_int_equal(send_signal(f), OUTCOME_WAIT_EXPIRED);
}

static void a_timeout_holds_on_an_earlier_clock(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, "{'kind':'task','id':'t','agent_id':'a'}\n" WAIT ",'status':'timed_out'}");
    import_end(f);
    assert_int_equal(send_signal(f), OUTCOME_WAIT_EXPIRED);
}

static void records_beyond_the_limit_are_refused(void **state)
{
    struct import_fixture *f = begin(state);
    char line[64];

    import_lines(f, TASK);
    for (unsigned i = 0; i < LIMIT_TASK_STEPS; i++) {
        (void)snprintf(line, sizeof line, "{'kind':'step','task_id':'t','name':'%u'}", i);
        import_lines(f, line);
        import_assert_skipped(f, "");
    }
    import_assert_refused(f, "{'kind':'step','task_id':'t','name':'last'}", 1, "task_id");
}

#define PARENT                                                                                     \
    "{'kind':'task','id':'t','agent_id':'a','lane':'l','suspended_on':'w','waits_for_children':"   \
    "true,'children':7,'run_at':" IMPORT_IN_MINUTE "}\n"
#define CHILD(id, more) "{'kind':'task','id':'" id "','agent_id':'a','parent':'t'" more "}\n"

static void the_count_of_children_is_rebuilt_in_any_order(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, CHILD("early", "") PARENT CHILD("late", ",'session_id':'s'")
                        CHILD("old", ",'status':'succeeded','ended_at':" IMPORT_MONTH_AGO));
    import_assert_skipped(f, "");
    import_end(f);
    assert_int_equal(import_task_row(f, "t").children, 2);
    assert_true(import_task_row(f, "t").is_active);
    import_do(f, (struct operation){OPERATION_TASK_CANCEL, .task.id = slice_of_string("early")});
    assert_int_equal(import_task_row(f, "t").place, PLACE_NONE);
    import_do(f, (struct operation){OPERATION_TASK_CANCEL, .task.id = slice_of_string("late")});
    assert_int_equal(import_task_row(f, "t").place, PLACE_READY);
}

static void a_child_that_ends_with_its_import_wakes_the_parent(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, PARENT CHILD("c", ",'status':'running','cancelling':true"));
    import_end(f);
    assert_int_equal(import_task_row(f, "t").place, PLACE_READY);
}

static void children_of_an_ended_parent_are_cancelled_and_a_cycle_is_broken(void **state)
{
    struct import_fixture *f = begin(state);

    import_lines(f, CHILD("early", "") "{'kind':'task','id':'t','agent_id':'a','status':'failed','"
                                       "parent':'early'}\n" CHILD("late", ""));
    import_end(f);
    import_wait_ms(f, 2);
    assert_int_equal(import_task_row(f, "t").parent.size, 0);
    assert_int_equal(import_task_row(f, "early").status, TASK_CANCELLED);
    assert_int_equal(import_task_row(f, "late").status, TASK_CANCELLED);
}

static void a_status_must_agree_with_the_other_fields(void **state)
{
    static const char *const members[] = {
        "\"status\":\"timed_out\"", "\"step_kind\":\"wait\",\"status\":\"failed\"",
        "\"step_kind\":\"wait\",\"status\":\"waiting\"", "\"status\":\"failed\",\"value\":1",
        "\"error\":{\"type\":\"E\"}"};
    struct export_parser parser = {0};
    struct export_refusal refusal;
    struct export_line line;
    char text[128];

    (void)state;
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        (void)snprintf(text, sizeof text, "{\"kind\":\"step\",\"task_id\":\"t\",\"name\":\"s\",%s}",
                       members[i]);
        assert_int_equal(export_line_parse(&parser, slice_of_string(text), &line, &refusal),
                         STATUS_INVALID);
        assert_string_equal(refusal.field, "status");
    }
    export_parser_close(&parser);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, import_setup, import_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_wait_continues_and_keeps_its_lane),
        TEST(a_deadline_may_come_before_its_record),
        TEST(a_timeout_holds_on_an_earlier_clock),
        TEST(records_beyond_the_limit_are_refused),
        TEST(the_count_of_children_is_rebuilt_in_any_order),
        TEST(a_child_that_ends_with_its_import_wakes_the_parent),
        TEST(children_of_an_ended_parent_are_cancelled_and_a_cycle_is_broken),
        TEST(a_status_must_agree_with_the_other_fields),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
