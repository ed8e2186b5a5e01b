/* Schedules as clients see them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "tests/lib/api/api_fixture.h"

#define SCHEDULE NS "/schedules/report"

static void a_schedule_is_kept_as_it_was_given(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(
        f, "PUT", SCHEDULE, "",
        "{\"cron\":\" 0 9 * * mon-fri \",\"time_zone\":\"Europe/Berlin\","
        "\"task\":{\"agent_id\":\"a\",\"payload\":{\"n\":1e400}}}",
        201,
        "{\"id\":\"report\",\"cron\":\"0 9 * * mon-fri\",\"time_zone\":"
        "\"Europe/Berlin\",\"task\":{\"agent_id\":\"a\",\"type\":null,"
        "\"session_id\":null,\"user_id\":null,\"lane\":\"report\",\"parallel\":1,"
        "\"priority\":0,\"max_attempts\":3,\"backoff_ms\":1000,\"timeout_ms\":null,"
        "\"retention_ms\":86400000,\"when_busy\":\"replace\",\"payload\":{\"n\":1e400}}");
    (void)api_expect(f, "GET", SCHEDULE, "", NULL, 200, ":00:00.000Z\",\"last_at\":null");
    (void)api_expect(f, "PATCH", SCHEDULE, "If-Match: \"2\"\r\n",
                     "{\"paused\":true,\"time_zone\":null}", 200,
                     "\"paused\":true,\"next_at\":null");
    (void)api_expect(f, "GET", NS "/schedules", "", NULL, 200, "\"time_zone\":\"UTC\"");
    api_refuses(f, "DELETE", SCHEDULE, "If-Match: \"2\"\r\n", NULL, "precondition-failed", NULL);
    (void)api_expect(f, "DELETE", SCHEDULE, "", NULL, 204, NULL);
    (void)api_expect(f, "GET", SCHEDULE, "", NULL, 404, "the schedule does not exist");
}

static void what_is_no_schedule_is_refused(void **state)
{
#define TASK "\"task\":{\"agent_id\":\"a\"}"
    static const struct {
        const char *body;
        const char *field;
    } bad[] = {
        {"{" TASK "}", "/cron"},
        {"{\"cron\":\"* * * * *\"}", "/task"},
        {"{\"cron\":\"0 9 * *\"," TASK "}", "/cron"},
        {"{\"cron\":\"TZ=Mars @daily\"," TASK "}", "/cron"},
        {"{\"cron\":\"TZ=UTC\"," TASK "}", "/cron"},
        {"{\"cron\":\"TZ=UTC @daily\",\"time_zone\":\"CET\"," TASK "}", "/time_zone"},
        {"{\"cron\":5," TASK "}", "/cron"},
        {"{\"cron\":\"@daily\",\"time_zone\":\"Europe/Atlantis\"," TASK "}", "/time_zone"},
        {"{\"cron\":\"@daily\",\"paused\":1," TASK "}", "/paused"},
        {"{\"cron\":\"@daily\",\"task\":{}}", "/task/agent_id"},
        {"{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\",\"id\":\"t\"}}", "/task/id"},
        {"{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\",\"priority\":10}}", "/task/priority"},
    };
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        api_refuses(f, "PUT", SCHEDULE, "", bad[i].body, "invalid-field", bad[i].field);
    }
    api_refuses(f, "PUT", NS "/schedules/a%2Fb", "", "{}", "invalid-field", "schedule");
}

/* PUT the schedule with @members and a task. */
static void expect_put(struct api_fixture *f, const char *members, unsigned status,
                       const char *text)
{
    char body[256];

    (void)snprintf(body, sizeof body, "{%s," TASK "}", members);
    (void)api_expect(f, "PUT", SCHEDULE, "", body, status, text);
}

static void only_paused_false_ends_a_pause(void **state)
{
    struct api_fixture *f = *state;

    expect_put(f, "\"cron\":\"@daily\",\"paused\":true", 201, "\"paused\":true");
    expect_put(f, "\"cron\":\"@hourly\"", 200, "\"paused\":true,\"next_at\":null");
    expect_put(f, "\"cron\":\"@hourly\",\"paused\":null", 200, "\"paused\":true");
    expect_put(f, "\"cron\":\"@hourly\",\"paused\":false", 200, "\"paused\":false");
}

static void the_row_has_warnings(void **state)
{
    struct api_fixture *f = *state;

    f->node->status.time_ms = f->node->state->now_ms;
    expect_put(f, "\"cron\":\"*/15 * * * *\"", 201, "\"warnings\":[]");
    expect_put(f, "\"cron\":\"0 0 30 2 *\"", 200, "[\"this schedule will never create a task");
    expect_put(f, "\"cron\":\"0 0 1 1 ? 2020\"", 200, "[\"this schedule will never");
    expect_put(f, "\"cron\":\"*/90 0 30 2 *\"", 200, "use @every\",\"this schedule will never");
    (void)api_expect(f, "GET", NS "/schedules", "", NULL, 200, "\"warnings\":[\"the step of");
}

static void a_time_zone_is_stored_in_its_usual_spelling(void **state)
{
    struct api_fixture *f = *state;

    expect_put(f, "\"cron\":\"CRON_TZ=asia/tokyo 0 9 * * *\"", 201,
               "\"cron\":\"0 9 * * *\",\"time_zone\":\"Asia/Tokyo\"");
    expect_put(f, "\"cron\":\"@daily\",\"time_zone\":\"utc\"", 200, "\"time_zone\":\"UTC\"");
    expect_put(f, "\"cron\":\"0 9 L * *\",\"time_zone\":\"UTC+2\"", 200, "\"+02:00\"");
}

static void a_new_interval_needs_a_unit_for_each_number(void **state)
{
    struct api_fixture *f = *state;

    expect_put(f, "\"cron\":\"@every 1h30\"", 400, "as in @every 1h30m");
    expect_put(f, "\"cron\":\"@every 1h30m\"", 201, NULL);
    api_refuses(f, "PATCH", SCHEDULE, "", "{\"cron\":\"@every 1h30\"}", "invalid-field", "/cron");
}

static void a_new_expression_with_shifted_fields_is_refused(void **state)
{
    struct api_fixture *f = *state;

    expect_put(f, "\"cron\":\"30 * /2 * * *\"", 400, "remove the space");
    expect_put(f, "\"cron\":\"TZ=UTC cron(30 6 1 * * *)\"", 400, "add the ?");
    expect_put(f, "\"cron\":\"cron(30 6 1 * ? *)\"", 201, "T06:30:00.000Z");
    api_refuses(f, "PATCH", SCHEDULE, "", "{\"cron\":\"* /5 * * * *\"}", "invalid-field", "/cron");
}

static void a_stored_expression_with_shifted_fields_runs_and_has_a_warning(void **state)
{
    struct api_fixture *f = *state;
    struct operation stored = {
        .kind = OPERATION_SCHEDULE_PATCH,
        .schedule = {.id = slice_of_string("report"), .cron = slice_of_string("30 * /2 * * *")}};

    expect_put(f, "\"cron\":\"@daily\"", 201, NULL);
    fake_node_operate(f->node, &stored);

    (void)api_expect(f, "GET", SCHEDULE, "", NULL, 200, ":30.000Z\",\"last_at\"");
    (void)api_expect(f, "PATCH", SCHEDULE, "", "{\"paused\":true}", 200,
                     "\"warnings\":[\"the space in");
}

/* Each response with the row shows @lane. */
static void expect_lane(struct api_fixture *f, const char *lane)
{
    char text[64];

    (void)snprintf(text, sizeof text, "\"lane\":%s,", lane);
    (void)api_expect(f, "GET", SCHEDULE, "", NULL, 200, text);
    (void)api_expect(f, "GET", NS "/schedules", "", NULL, 200, text);
    (void)api_expect(f, "PATCH", SCHEDULE, "", "{\"paused\":true}", 200, text);
}

static void the_row_shows_the_sessions_lane(void **state)
{
#define IN_CHAT "{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\",\"session_id\":\"chat\""
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", SCHEDULE, "", IN_CHAT "}}", 201, "\"lane\":\"chat\"");
    expect_lane(f, "\"chat\"");
    (void)api_expect(f, "PUT", SCHEDULE, "", IN_CHAT "}}", 200, "\"lane\":\"chat\"");
    (void)api_expect(f, "PUT", SCHEDULE, "", IN_CHAT ",\"lane\":\"own\"}}", 200, NULL);
    expect_lane(f, "\"own\"");
    (void)api_expect(f, "PUT", SCHEDULE, "", IN_CHAT ",\"lane\":null}}", 200, NULL);
    expect_lane(f, "null");
}

static void a_write_that_the_level_does_not_allow_names_the_cause(void **state)
{
    struct api_fixture *f = *state;
    struct node_status *status = &f->node->status;

    status->feature_level = FEATURE_LEVEL_BASE - 1;
    expect_put(f, "\"cron\":\"@daily\"", 503, "has not reached feature level 8 yet");

    f->node->outcome = STATUS_UNSUPPORTED; /* As for a command of a level above the base. */
    status->feature_level = FEATURE_LEVEL_BASE;
    status->causes = NODE_CAUSE_BEHIND;
    status->n_members = 2;
    status->members[0] = (struct node_member){.name = "n1", .feature_level = FEATURE_LEVEL};
    status->members[1] = (struct node_member){.name = "n2"};
    f->thread.status_expires_ms = 0;
    expect_put(f, "\"cron\":\"@daily\"", 503, "has not enabled this request yet");
    status->members[1].feature_level = FEATURE_LEVEL_BASE;
    expect_put(f, "\"cron\":\"@daily\"", 503, "upgrade the remaining members, such as n2");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_schedule_is_kept_as_it_was_given, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_schedule_is_refused, api_setup, api_teardown),
        TEST(only_paused_false_ends_a_pause),
        TEST(the_row_has_warnings),
        TEST(a_time_zone_is_stored_in_its_usual_spelling),
        TEST(a_new_interval_needs_a_unit_for_each_number),
        TEST(a_new_expression_with_shifted_fields_is_refused),
        TEST(a_stored_expression_with_shifted_fields_runs_and_has_a_warning),
        TEST(the_row_shows_the_sessions_lane),
        TEST(a_write_that_the_level_does_not_allow_names_the_cause),
    };

    return cmocka_run_group_tests_name("schedules_api", tests, NULL, NULL);
}
