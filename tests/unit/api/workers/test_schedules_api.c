/* Schedules as clients see them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define SCHEDULE NS "/schedules/report"

static void a_schedule_is_kept_as_it_was_given(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", SCHEDULE, "",
                     "{\"cron\":\" 0 9 * * mon-fri \",\"time_zone\":\"Europe/Berlin\","
                     "\"task\":{\"agent_id\":\"a\",\"payload\":{\"n\":1e400}}}",
                     201,
                     "{\"id\":\"report\",\"cron\":\"0 9 * * mon-fri\",\"time_zone\":"
                     "\"Europe/Berlin\",\"task\":{\"agent_id\":\"a\",\"type\":null,\"payload\":"
                     "{\"n\":1e400},\"session_id\":null,\"user_id\":null,\"lane\":\"report\","
                     "\"parallel\":1,\"when_busy\":\"replace\",");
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_schedule_is_kept_as_it_was_given, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_schedule_is_refused, api_setup, api_teardown),
    };

    return cmocka_run_group_tests_name("schedules_api", tests, NULL, NULL);
}
