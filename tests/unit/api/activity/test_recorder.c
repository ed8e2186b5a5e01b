/* Which requests are counted and slow, and what they waited for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/activity/recorder.h"

#define NS_PER_MS UINT64_C(1000000)
#define START_MS  5000U

static struct activity *activity;
static struct recorder recorder;
static struct unsent_record unsent;
static struct buffer report;
static struct request_record newest;

static int set_up(void **state)
{
    (void)state;
    activity = activity_new();
    recorder_init(&recorder, activity, RECORDER_SLOW_MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_close(&report);
    activity_free(activity);
    return 0;
}

static struct request request_of(enum method method, const char *route)
{
    return (struct request){.method = method, .route = route, .started_ns = START_MS * NS_PER_MS};
}

static void answer(struct request *request, const struct response *response, uint64_t after_ms)
{
    recorder_name(&recorder, 0x0a1b2c3d4e5f6071, request);
    recorder_answered(&recorder, request, response, (START_MS + after_ms) * NS_PER_MS, &unsent);
}

static void answer_ok(struct request request, uint64_t after_ms)
{
    answer(&request, &(struct response){.status = 200}, after_ms);
}

/* Also sets newest. */
static unsigned count_slow(void)
{
    struct slice rest;
    unsigned n = 0;

    buffer_clear(&report);
    activity_report(activity, &(struct survey_question){.topic = TOPIC_SLOW}, &report);
    rest = slice_from(buffer_slice(&report), 1);
    while (request_record_next(&rest, &newest)) {
        n++;
    }
    assert_int_equal(rest.size, 0);
    return n;
}

static void expect_waits(uint64_t leader, uint64_t commit, uint64_t execution, uint64_t client)
{
    assert_true(count_slow() > 0);
    assert_int_equal(newest.waits_ms[WAIT_LEADER], leader);
    assert_int_equal(newest.waits_ms[WAIT_COMMIT], commit);
    assert_int_equal(newest.waits_ms[WAIT_EXECUTION], execution);
    assert_int_equal(newest.waits_ms[WAIT_CLIENT], client);
}

static uint64_t counted(unsigned count)
{
    return atomic_load(&recorder.counters->counts[count]);
}

static void an_id_begins_with_the_member_and_differs_after_a_restart(void **state)
{
    struct request requests[3] = {0};

    (void)state;
    answer(&requests[0], &(struct response){.status = 200}, 0);
    answer(&requests[1], &(struct response){.status = 200}, 0);
    recorder_init(&recorder, activity, RECORDER_SLOW_MS);
    answer(&requests[2], &(struct response){.status = 200}, 0);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(strlen(requests[i].id), 24);
        assert_memory_equal(requests[i].id, "0a1b2c3d", 8);
        assert_string_not_equal(requests[i].id, requests[(i + 1) % 3].id);
    }
}

static void a_request_is_slow_after_500_ms(void **state)
{
    (void)state;
    answer_ok(request_of(METHOD_GET, "/v1/a"), 500);
    assert_int_equal(count_slow(), 0);
    answer_ok(request_of(METHOD_GET, "/v1/a"), 501);
    expect_waits(0, 0, 501, 0);
}

static void the_last_256_are_kept_and_few_are_logged(void **state)
{
    (void)state;
    for (unsigned i = 1; i <= 257; i++) {
        answer_ok(request_of(METHOD_GET, "/v1/a"), 500 + i);
    }

    assert_int_equal(count_slow(), 256);
    assert_int_equal(request_record_duration_ms(&newest), 757);
    assert_int_equal(recorder.log_limit.held_back, 257 - LOG_BURST);
}

static void a_write_waits_for_a_leader_as_long_as_there_is_none(void **state)
{
    static const struct node_status leaderless = {.leaderless_ms = 1};
    struct request request = request_of(METHOD_PUT, "/v1/a");

    (void)state;
    request.waits = (struct request_waits){
        .client_ms = 7, .submitted_ms = START_MS + 10, .committed_ms = START_MS + 610};
    activity_sample(activity, &leaderless, 0, 0, START_MS - 1);
    answer_ok(request, 700);
    expect_waits(0, 600, 100, 7);

    activity_sample(activity, &leaderless, 0, 0, START_MS + 410);
    answer_ok(request, 700);
    expect_waits(400, 200, 100, 7);
}

static void a_read_waits_for_the_leader_to_confirm_it(void **state)
{
    struct request request = request_of(METHOD_GET, "/v1/a");

    (void)state;
    request.waits.confirmation_ms = 590;
    answer_ok(request, 600);
    expect_waits(590, 0, 10, 0);
}

static void an_answer_above_64_kib_waits_for_its_client(void **state)
{
    struct request request = request_of(METHOD_GET, "/v1/a");
    struct response response = {.status = 200};

    (void)state;
    memset(buffer_extend(&response.body, 65536), ' ', 65536);
    answer(&request, &response, 2);
    recorder_sent(&recorder, &unsent, START_MS + 900);
    assert_int_equal(count_slow(), 0);

    buffer_append_byte(&response.body, ' ');
    answer(&request, &response, 2);
    recorder_sent(&recorder, &unsent, START_MS + 900);
    expect_waits(0, 0, 2, 898);
    response_close(&response);
}

static void streams_and_long_polls_are_counted_but_not_timed(void **state)
{
    struct request request = request_of(METHOD_GET, "/v1/a");
    struct body_source source = {0};

    (void)state;
    answer(&request, &(struct response){.status = 200, .source = &source}, 9000);
    request.is_long_poll = true;
    answer_ok(request, 9000);

    assert_int_equal(count_slow(), 0);
    assert_int_equal(counted(RATE_READS), 2);
    assert_int_equal(counted(rate_bucket(9000 * NS_PER_MS)), 0);
}

static void only_requests_of_the_api_are_counted(void **state)
{
    static const char *const others[] = {"/livez", "/readyz", "/metrics", "/ui/{file...}", NULL};
    struct request request = request_of(METHOD_POST, "/v1/a");

    (void)state;
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        struct request other = request_of(METHOD_GET, others[i]);

        answer(&other, &(struct response){.status = 503}, 0);
    }
    answer(&request, &(struct response){.status = 499}, 0);
    answer(&request, &(struct response){.status = 500}, 0);
    request.right = RIGHT_READ;
    answer_ok(request, 0);

    assert_int_equal(counted(RATE_READS), 1);
    assert_int_equal(counted(RATE_WRITES), 2);
    assert_int_equal(counted(RATE_ERRORS), 1);
    assert_int_equal(counted(RATE_FIRST_BUCKET), 3);
}

static void a_text_cannot_forge_a_field_of_the_log(void **state)
{
    struct request_record record = {.status = 200};
    struct buffer line = BUFFER_EMPTY;

    (void)state;
    record.texts[RECORD_TARGET] = slice_of_string("a token=b\n\033[2J");
    recorder_append_fields(&line, &record);

    assert_true(slice_equals_string(buffer_slice(&line),
                                    " token=- target=a%20token%3Db%0A%1B%5B2J status=200"));
    buffer_close(&line);
}

static void a_text_is_cut_after_256_bytes(void **state)
{
    struct request_record record = {0};
    char text[257];

    (void)state;
    memset(text, 'a', sizeof text);
    record.texts[RECORD_TARGET] = slice_of(text, sizeof text);
    activity_keep(activity, ACTIVITY_SLOW, &record);

    assert_int_equal(count_slow(), 1);
    assert_int_equal(newest.texts[RECORD_TARGET].size, 256);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(an_id_begins_with_the_member_and_differs_after_a_restart),
        TEST(a_request_is_slow_after_500_ms),
        TEST(the_last_256_are_kept_and_few_are_logged),
        TEST(a_write_waits_for_a_leader_as_long_as_there_is_none),
        TEST(a_read_waits_for_the_leader_to_confirm_it),
        TEST(an_answer_above_64_kib_waits_for_its_client),
        TEST(streams_and_long_polls_are_counted_but_not_timed),
        TEST(only_requests_of_the_api_are_counted),
        TEST(a_text_cannot_forge_a_field_of_the_log),
        TEST(a_text_is_cut_after_256_bytes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
