/* Steps, waits and signals through the API. In bodies and expected texts, ' stands for ". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/schema/keys.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/state.h"

static unsigned epoch;
static unsigned instance_epoch;

/* Also replaces $ with the task's epoch, and * with @size letters. */
static char *expand(const char *text, size_t size)
{
    struct buffer out = BUFFER_EMPTY;

    for (; *text != '\0'; text++) {
        for (size_t i = 0; *text == '*' && i < size; i++) {
            buffer_append_byte(&out, 'x');
        }
        if (*text == '$') {
            buffer_append_number(&out, epoch);
        } else if (*text != '*') {
            buffer_append_byte(&out, *text == '\'' ? '"' : (uint8_t)*text);
        }
    }
    buffer_append_byte(&out, 0);
    return (char *)out.data;
}

static void call(struct api_fixture *f, const char *method, const char *path, char *body,
                 unsigned status, const char *text)
{
    char *expected = expand(text, 0);
    char target[300];

    (void)snprintf(target, sizeof target, NS "%s", path);
    (void)api_expect(f, method, target, "", body, status, expected);
    free(expected);
    free(body);
}

static void post(struct api_fixture *f, const char *path, const char *body, unsigned status,
                 const char *text)
{
    call(f, "POST", path, expand(body, 0), status, text);
}

static void get(struct api_fixture *f, const char *path, const char *text)
{
    call(f, "GET", path, NULL, 200, text);
}

static unsigned last_epoch(const struct api_fixture *f)
{
    return (unsigned)strtoul(strstr(reply_body(f->last), "\"epoch\":") + 8, NULL, 10);
}

static void take(struct api_fixture *f)
{
    epoch = instance_epoch;
    post(f, "/agents/a/instances/i/poll", "{'epoch':$,'take':1}", 200, "'id':'t'");
    epoch = last_epoch(f);
}

static void register_instance(struct api_fixture *f)
{
    call(f, "PUT", "/agents/a/instances/i", expand("{}", 0), 201, "");
    instance_epoch = last_epoch(f);
}

static struct api_fixture *create(void **state)
{
    register_instance(*state);
    post(*state, "/tasks",
         "{'tasks':[{'id':'t','agent_id':'a','lane':'l','user_id':'u','backoff_ms':0}]}", 201,
         "'steps':0,'step_bytes':0,'suspended_on':null");
    return *state;
}

static struct api_fixture *start(void **state)
{
    take(create(state));
    return *state;
}

static void suspend(struct api_fixture *f, const char *text)
{
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'w','timeout_ms':1000}", 200, text);
    epoch = last_epoch(f);
}

static void maintain(struct api_fixture *f)
{
    fake_node_operate(f->node,
                      &(struct operation){OPERATION_MAINTAIN, .maintain.max_records = 100});
}

/* A step of @size bytes, with its name. */
static void store(struct api_fixture *f, unsigned number, size_t size, unsigned status)
{
    char body[64];

    (void)snprintf(body, sizeof body, "{'epoch':$,'name':'%04u','value':'*'}", number);
    call(f, "POST", "/tasks/t/steps", expand(body, size - 6), status,
         status == 409 ? "steps-full" : "");
}

#define WITH_EFFECT(operation)                                                                     \
    "{'ops':[{'method':'POST'," operation "},{'method':'POST','path':'items/n?add=1'}]}"
#define STEP   "'path':'tasks/t/steps','body':{'epoch':$,'name':'s','value':1e400}"
#define SIGNAL "'path':'tasks/t/signal','body':{'name':'w','value':2}"

static void a_step_commits_once_with_its_effects(void **state)
{
    struct api_fixture *f = start(state);

    post(f, "/transactions", WITH_EFFECT(STEP), 200, "'name':'s','seq':1,'status':'done','error'");
    post(f, "/transactions", WITH_EFFECT(STEP), 409, "step-exists");
    post(f, "/transactions", WITH_EFFECT(STEP ",'else':'skip'"), 400, "/ops/0/else");
    get(f, "/items/n", "1");
    get(f, "/tasks/t", "'steps':1,'step_bytes':6,");
    get(f, "/tasks/t/steps?values", "'value':1e400,");
    post(f, "/tasks/t/release", "{'epoch':$}", 200, "");
    post(f, "/transactions", WITH_EFFECT(STEP), 409, "fenced");
}

static void records_are_listed_by_kind_and_name(void **state)
{
    struct api_fixture *f = start(state);
    char path[200];
    char *cursor;

    post(f, "/tasks/t/signal", "{'name':'a'}", 201, "'kind':'wait'");
    post(f, "/tasks/t/steps", "{'epoch':$,'name':'ab','error':{'type':'E'}}", 201, "'failed'");
    post(f, "/tasks/t/steps", "{'epoch':$,'name':'a'}", 201, "");
    get(f, "/tasks/t/steps?limit=1", "[{'kind':'step','name':'a','seq':3,'status':'done','error'");
    cursor = api_next_cursor(f);
    (void)snprintf(path, sizeof path, "/tasks/t/steps?cursor=%s", cursor);
    free(cursor);
    get(f, path, "[{'kind':'step','name':'ab','seq':2,'status':'failed','error':{'type':'E'");
    get(f, "/tasks/t/steps?kind=wait", "[{'kind':'wait'");
    get(f, "/tasks/t/steps?name=a", "},{'kind':'wait'");
    get(f, "/tasks/t/steps?kind=step&name=a&limit=1", "'next_cursor':null");
    call(f, "GET", "/tasks/t/steps?kind=sleep", NULL, 400, "step or wait");
    call(f, "GET", "/tasks/x/steps", NULL, 404, "the task does not exist");
}

static void attempts_count_from_the_last_step(void **state)
{
    struct api_fixture *f = start(state);

    for (unsigned i = 0; i < 5; i++) {
        store(f, i, 10, 201);
        post(f, "/tasks/t/fail", "{'epoch':$}", 200, "'status':'queued','attempt':1");
        take(f);
    }
    post(f, "/tasks/t/signal", "{'name':'w'}", 201, "");
    post(f, "/tasks/t/fail", "{'epoch':$}", 200, "'attempt':2");
}

static void only_a_holder_stores_steps_or_ends_a_task_that_has_some(void **state)
{
    static const char *const paths[] = {"/tasks/t/complete", "/tasks/t/fail", "/tasks/t/release",
                                        "/tasks/t/progress"};
    struct api_fixture *f = create(state);

    post(f, "/tasks/t/steps", "{'epoch':0,'name':'s'}", 409, "'no-holder'");
    post(f, "/tasks/t/suspend", "{'epoch':0,'name':'w','timeout_ms':1}", 409, "'no-holder'");
    post(f, "/tasks/t/signal", "{'name':'early'}", 201, "");
    post(f, "/tasks/t/progress", "{'epoch':0}", 200, "");
    take(f);
    register_instance(f);
    maintain(f);
    get(f, "/tasks/t", "worker-lost");
    store(f, 1, 10, 201);
    suspend(f, "'error':null");
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        post(f, paths[i], "{'epoch':$}", 409, "'no-holder'");
    }
}

static void only_the_first_signal_of_its_wait_wakes_a_task(void **state)
{
    struct api_fixture *f = start(state);

    suspend(f, "'suspended_on':'w'");
    post(f, "/tasks/t/signal", "{'name':'other'}", 201, "");
    get(f, "/tasks/t", "'waiting':{'reason':'suspended','until':");
    fake_node_pass(f->node, 999);
    post(f, "/tasks/t/signal", "{'name':'w','value':1}", 201, "'seq':1,'status':'done'");
    take(f);
    post(f, "/transactions", WITH_EFFECT(SIGNAL), 409, "signal-exists");
    post(f, "/transactions", WITH_EFFECT(SIGNAL ",'else':'skip'"), 200, "409,'skipped':true");
    get(f, "/items/n", "1");
    get(f, "/tasks/t/steps?name=w&values", "'value':1,");
    suspend(f, "'suspended_on':null");
    take(f);
    post(f, "/tasks/t/complete", "{'epoch':$}", 200, "");
    post(f, "/transactions", WITH_EFFECT(SIGNAL), 409, "task-finished");
    post(f, "/transactions", WITH_EFFECT(SIGNAL ",'else':'skip'"), 200, "409,'skipped':true");
    post(f, "/tasks/x/signal", "{'name':'w'}", 404, "");
}

static void a_deadline_never_moves_and_its_timeout_is_stored(void **state)
{
    struct api_fixture *f = start(state);

    suspend(f, "'suspended_on':'w'");
    fake_node_pass(f->node, 500);
    post(f, "/tasks/t/retry", "{'now':true}", 200, "'suspended_on':null");
    take(f);
    suspend(f, "'suspended_on':'w'");
    fake_node_pass(f->node, 500);
    post(f, "/transactions", WITH_EFFECT(SIGNAL), 409, "wait-expired");
    get(f, "/tasks/t/steps", "'timed_out'");
    post(f, "/transactions", WITH_EFFECT(SIGNAL ",'else':'skip'"), 200, "409,'skipped':true");
    take(f);
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'x','timeout_ms':-5}", 200, "_on':null");
    get(f, "/tasks/t/steps?name=x", "'timed_out'");
}

static void a_task_with_a_record_keeps_its_lane_and_is_never_replaced(void **state)
{
    struct api_fixture *f = create(state);

    post(f, "/tasks/t/signal", "{'name':'early'}", 201, "");
    post(f, "/tasks", "{'tasks':[{'id':'n','agent_id':'a','lane':'l','when_busy':'replace'}]}", 201,
         "");
    take(f);
    suspend(f, "'suspended_on':'w'");
    get(f, "/tasks/n", "'reason':'lane'");
    post(f, "/tasks", "{'tasks':[{'agent_id':'a','lane':'l','when_busy':'interrupt'}]}", 200,
         "'id':'n'");
    get(f, "/tasks/t", "'cancelled'");
    post(f, "/tasks/t/retry", "{}", 200, "'steps':2,'step_bytes':6,'suspended_on':null");
}

static void invalid_records_store_nothing(void **state)
{
    struct api_fixture *f = start(state);

    post(f, "/tasks/t/steps", "{'epoch':$}", 400, "'/name'");
    post(f, "/tasks/t/steps", "{'name':'s'}", 400, "'/epoch'");
    post(f, "/tasks/t/steps", "{'epoch':$,'name':'s','value':1,'error':{}}", 400, "'/error'");
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'w'}", 400, "'/timeout_ms'");
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'w','timeout_ms':1000000000001}", 400, "");
    post(f, "/tasks/t/signal", "{'name':'a\\n'}", 400, "'/name'");
    call(f, "POST", "/tasks/t/signal", expand("{'name':'*'}", 129), 400, "'/name'");
    call(f, "POST", "/tasks/t/signal", expand("{'name':'w','value':'*'}", LIMIT_TASK_BYTES - 1),
         400, "'/value'");
    get(f, "/tasks/t", "'steps':0");
    call(f, "POST", "/tasks/t/signal", expand("{'name':'*'}", 128), 201, "");
    call(f, "POST", "/tasks/t/signal", expand("{'name':'w','value':'*'}", LIMIT_TASK_BYTES - 2),
         201, "");
}

static void a_full_task_still_takes_the_signal_of_its_wait(void **state)
{
    struct api_fixture *f = start(state);

    for (unsigned i = 1; i < LIMIT_TASK_STEPS; i++) {
        store(f, i, 10, 201);
    }
    suspend(f, "'steps':4000,");
    post(f, "/tasks/t/signal", "{'name':'x'}", 409, "steps-full");
    post(f, "/tasks/t/signal", "{'name':'w'}", 201, "");
    take(f);
    store(f, 0, 10, 409);
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'x','timeout_ms':1}", 409, "steps-full");
}

static void large_steps_are_limited_and_an_erasure_waits_for_their_purge(void **state)
{
    const size_t size = LIMIT_TASK_STEP_BYTES / 16;
    struct api_fixture *f = start(state);
    unsigned rounds = 0;

    for (unsigned i = 1; i < 16; i++) {
        store(f, i, size, 201);
    }
    store(f, 0, size + 1, 409);
    store(f, 0, size, 201);
    get(f, "/tasks/t/steps?values", "'next_cursor':'");
    call(f, "DELETE", "/users/u", NULL, 202, "");
    do {
        assert_true(++rounds < 30);
        maintain(f);
        call(f, "GET", "/tasks/t/steps", NULL, 404, "");
        get(f, "/erasures", "'purged_at'");
    } while (strstr(reply_body(f->last), "\"purged_at\":null") != NULL);
    assert_true(rounds >= 16);
    assert_int_equal(state_count(f->node->state, KEY_STEP), 0);
}

static void the_storage_quota_does_not_keep_a_task_from_waiting(void **state)
{
    struct api_fixture *f = start(state);

    call(f, "PATCH", "", expand("{'quotas':{'max_bytes':1}}", 0), 200, "");
    store(f, 1, 10, 507);
    suspend(f, "'steps':1,");
    post(f, "/tasks/t/signal", "{'name':'w','value':1}", 507, "quota-exceeded");
    get(f, "/tasks/t", "'suspended_on':'w'");
}

static void children_have_no_lane(void **state)
{
    struct api_fixture *f = start(state);
    const char *child = "{'tasks':[{'id':'c','agent_id':'b','parent':'t','session_id':'s'}]}";

    post(f, "/tasks", "{'tasks':[{'agent_id':'b','parent':'t','lane':'l'}]}", 400,
         "'/tasks/0/lane'");
    post(f, "/tasks", "{'tasks':[{'agent_id':'b','parent':'t','blocks':'t'}]}", 400,
         "'/tasks/0/blocks'");
    post(f, "/tasks", "{'tasks':[{'agent_id':'b','parent':'x'}]}", 400,
         "named in parent does not exist");
    post(f, "/tasks", child, 201, "'lane':null");
    get(f, "/tasks?parent=t", "{'items':[{'id':'c'");
    get(f, "/tasks?parent=c", "{'items':[]");
    post(f, "/tasks/t/suspend", "{'epoch':$,'name':'w','timeout_ms':9,'children':true}", 200,
         "'children':1,'waits_for_children':true");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_step_commits_once_with_its_effects),
        TEST(records_are_listed_by_kind_and_name),
        TEST(attempts_count_from_the_last_step),
        TEST(only_a_holder_stores_steps_or_ends_a_task_that_has_some),
        TEST(only_the_first_signal_of_its_wait_wakes_a_task),
        TEST(a_deadline_never_moves_and_its_timeout_is_stored),
        TEST(a_task_with_a_record_keeps_its_lane_and_is_never_replaced),
        TEST(children_have_no_lane),
        TEST(invalid_records_store_nothing),
        TEST(a_full_task_still_takes_the_signal_of_its_wait),
        TEST(large_steps_are_limited_and_an_erasure_waits_for_their_purge),
        TEST(the_storage_quota_does_not_keep_a_task_from_waiting),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
