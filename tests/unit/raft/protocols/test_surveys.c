/* A survey ends when all who were asked have answered, or when its time is over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/protocols/surveys.h"

#define START_MS 1000U
#define NUMBER   70U

static struct surveys surveys;
static struct member_survey survey;
static uint64_t unreachable;
static unsigned n_answered;
static struct buffer sent; /* The last frame. */

static bool on_send(void *data, uint64_t peer, const struct frame *frame)
{
    (void)data;
    buffer_clear(&sent);
    return peer != unreachable && frame_encode(frame, &sent);
}

static void on_report(void *data, const struct survey_question *question, struct buffer *report)
{
    (void)data;
    buffer_append_format(report, "own %u %u", question->topic, question->limit);
}

static void on_answer(void *data, struct node_request *request)
{
    (void)data;
    assert_ptr_equal(request, &survey.base);
    n_answered++;
}

static int set_up(void **state)
{
    const struct surveys_options options = {
        .first_number = NUMBER, .send = on_send, .report = on_report, .answer = on_answer};

    (void)state;
    surveys_init(&surveys, &options);
    survey = (struct member_survey){.question = {.topic = 1, .limit = 5}};
    unreachable = 0;
    n_answered = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < survey.n_members; i++) {
        buffer_close(&survey.members[i].report);
    }
    buffer_close(&sent);
    return 0;
}

/* This node is n2; the survey lists n2, n1, n3. */
static void start(void)
{
    static const struct node_status status = {
        .id = 2,
        .n_members = 3,
        .members = {{.id = 1, .name = "n1"}, {.id = 2, .name = "n2"}, {.id = 3, .name = "n3"}}};

    surveys_add(&surveys, &survey, "n2", &status, START_MS);
}

static void hear(uint64_t peer, uint64_t number, const char *report)
{
    const struct frame frame = {.type = FRAME_SURVEY_ANSWER,
                                .survey = {.number = number, .report = slice_of_string(report)}};

    surveys_frame(&surveys, peer, &frame);
}

static void expect_member(unsigned i, const char *name, const char *report)
{
    assert_string_equal(survey.members[i].name, name);
    assert_true(slice_equals_string(buffer_slice(&survey.members[i].report), report));
}

static void each_member_counts_once_and_only_for_its_survey(void **state)
{
    (void)state;
    start();
    hear(1, NUMBER, "first");
    hear(1, NUMBER, "again");
    hear(3, NUMBER + 1, "of another survey");
    hear(9, NUMBER, "of a stranger");
    assert_int_equal(n_answered, 0);
    hear(3, NUMBER, "third");

    assert_int_equal(n_answered, 1);
    assert_int_equal(survey.n_members, 3);
    expect_member(0, "n2", "own 1 5");
    expect_member(1, "n1", "first");
    expect_member(2, "n3", "third");
}

static void a_member_that_cannot_be_asked_is_not_awaited(void **state)
{
    (void)state;
    unreachable = 3;
    start();
    hear(1, NUMBER, "first");

    assert_int_equal(n_answered, 1);
    expect_member(2, "n3", "");
}

static void a_silent_member_is_awaited_for_500_ms(void **state)
{
    (void)state;
    start();
    surveys_expire(&surveys, START_MS + 499);
    assert_int_equal(n_answered, 0);
    surveys_expire(&surveys, START_MS + 500);
    hear(1, NUMBER, "late");

    assert_int_equal(n_answered, 1);
    expect_member(1, "n1", "");
}

static void a_far_member_is_awaited_for_three_more_round_trips(void **state)
{
    static const struct node_status status = {
        .id = 2,
        .n_members = 2,
        .members = {{.id = 1, .round_trip_ms = 200}, {.id = 3, .round_trip_ms = UINT64_MAX}}};

    (void)state;
    surveys_add(&surveys, &survey, "n2", &status, START_MS);
    surveys_expire(&surveys, START_MS + 1099);
    assert_int_equal(n_answered, 0);
    surveys_expire(&surveys, START_MS + 1100);

    assert_int_equal(n_answered, 1);
}

static void a_question_is_answered_with_its_number(void **state)
{
    const struct frame ask = {.type = FRAME_SURVEY_ASK,
                              .survey = {.number = 8, .question = {.topic = 2, .limit = 3}}};
    struct frame answer;

    (void)state;
    surveys_frame(&surveys, 1, &ask);

    assert_int_equal(frame_decode(buffer_slice(&sent), &answer, NULL), STATUS_OK);
    assert_int_equal(answer.type, FRAME_SURVEY_ANSWER);
    assert_int_equal(answer.survey.number, 8);
    assert_true(slice_equals_string(answer.survey.report, "own 2 3"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_member_counts_once_and_only_for_its_survey),
        TEST(a_member_that_cannot_be_asked_is_not_awaited),
        TEST(a_silent_member_is_awaited_for_500_ms),
        TEST(a_far_member_is_awaited_for_three_more_round_trips),
        TEST(a_question_is_answered_with_its_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
