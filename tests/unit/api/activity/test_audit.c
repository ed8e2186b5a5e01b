/* Who deleted this: the 410 of a session, and the list of audited requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/activity/recorder.h"
#include "storage/nouns/issuer.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/jwt_issuer.h"

#define APPEND   "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1}]}"
#define OLD_HASH "\"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef\""
#define NEW_HASH "\"fedcba9876543210fedcba9876543210fedcba9876543210fedcba9876543210\""

static struct activity *activity;
static struct recorder recorder;
static struct jwt_issuer issuer;
static char as_ann[2048]; /* The header of a user of the issuer "web". */

static int set_up(void **state)
{
    struct operation put = {
        .kind = OPERATION_ISSUER_PUT,
        .issuer = {.name = slice_of_string("web"),
                   .issuer = given_text("https://id.invalid"),
                   .audience = given_text("shop"),
                   .subject = given_text("sub"),
                   .rights = given_text("own:default write:default/items/cart/{sub}/")}};
    struct api_fixture *f;
    char claims[256];

    if (api_setup(state) != 0) {
        return -1;
    }
    f = *state;
    f->link = LINK_PRIVATE;
    f->recorder = &recorder;
    activity = activity_new();
    recorder_init(&recorder, activity, RECORDER_SLOW_MS);
    jwt_issuer_open(&issuer, "EdDSA", "k");
    put.issuer.keys = given_text(issuer.keys);
    fake_node_operate(f->node, &put);
    (void)snprintf(claims, sizeof claims,
                   "{\"iss\":\"https://id.invalid\",\"aud\":\"shop\",\"sub\":\"ann\",\"exp\":%llu}",
                   STATE_START_MS / 1000 + 600);
    (void)snprintf(as_ann, sizeof as_ann, "Authorization: Bearer %s\r\n",
                   jwt_issuer_sign(&issuer, claims));
    return 0;
}

static int tear_down(void **state)
{
    int result = api_teardown(state);

    jwt_issuer_close(&issuer);
    activity_free(activity);
    return result;
}

static unsigned count_in_last(const struct api_fixture *f, const char *text)
{
    unsigned n = 0;

    for (const char *at = strstr(reply_body(f->last), text); at != NULL;
         at = strstr(at + 1, text)) {
        n++;
    }
    return n;
}

/* How often the list has @text. */
static unsigned count_audited(struct api_fixture *f, const char *text)
{
    struct buffer report = BUFFER_EMPTY;

    activity_report(activity, &(struct survey_question){.topic = TOPIC_AUDIT}, &report);
    f->node->reports[0] = buffer_slice(&report);
    (void)api_expect(f, "GET", "/v1/requests?kind=audit", "", NULL, 200, "\"missing\":[]");
    buffer_close(&report);
    return count_in_last(f, text);
}

static void only_an_administrator_learns_who_deleted_a_session(void **state)
{
    static const char *const requests[][3] = {
        {"GET", NS "/sessions/s", NULL},
        {"GET", NS "/sessions/s/events", NULL},
        {"PUT", NS "/sessions/s", "{}"},
        {"DELETE", NS "/sessions/s", NULL},
        {"POST", NS "/sessions/s/events", APPEND},
        {"POST", NS "/transactions", "{\"ops\":[{\"method\":\"CHECK\",\"path\":\"sessions/s\"}]}"},
    };
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", as_ann, "{}", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/sessions/s", as_ann, NULL, 204, NULL);

    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        const char *const *r = requests[i];

        (void)api_expect(f, r[0], r[1], "", r[2], 410, "Z\",\"deleted_by\":\"web\"");
        (void)api_expect(f, r[0], r[1], as_ann, r[2], 410, "\"deleted_at\":\"20");
        assert_int_equal(count_in_last(f, "deleted_by"), 0);
    }
    assert_int_equal(count_audited(f, "\"action\":\"delete-session\",\"target\":\"s\""), 1);
}

static void a_session_of_an_erased_user_names_the_erasure(void **state)
{
    const struct operation maintain = {.kind = OPERATION_MAINTAIN, .maintain.max_records = 100};
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", as_ann, "{}", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/users/ann", "", NULL, 202, NULL);
    fake_node_operate(f->node, &maintain);

    (void)api_expect(f, "GET", NS "/sessions/s", "", NULL, 410, "\"deleted_by\":\"(erasure)\"");
}

static void below_level_3_a_deletion_is_audited_but_not_stored(void **state)
{
    const struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = 2};
    struct api_fixture *f = *state;
    struct state_fixture *newest = f->node->state;

    f->node->state = state_new();
    f->thread.store = f->node->state->store;
    fake_node_operate(f->node, &raise);
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/sessions/s", "", NULL, 204, NULL);

    (void)api_expect(f, "GET", NS "/sessions/s", "", NULL, 410, NULL);
    assert_int_equal(count_in_last(f, "deleted_"), 0);
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 410, NULL);
    assert_int_equal(count_in_last(f, "deleted_"), 0);
    assert_int_equal(count_audited(f, "delete-session"), 1);
    state_free(newest);
}

static void a_transaction_is_audited_for_what_it_did_once(void **state)
{
    static const char body[] =
        "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"sessions/absent\",\"else\":\"skip\"},"
        "{\"method\":\"DELETE\",\"path\":\"sessions/s/events?before_seq=2\"},"
        "{\"method\":\"DELETE\",\"path\":\"sessions/s\"}]}";
    static const char refused[] = "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"sessions/s\"},"
                                  "{\"method\":\"DELETE\",\"path\":\"sessions/absent\"}]}";
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", NS "/sessions/s/events", "", APPEND, 201, NULL);
    (void)api_expect(f, "POST", NS "/transactions", "", refused, 404, NULL);
    (void)api_expect(f, "POST", NS "/transactions", "Idempotency-Key: k\r\n", body, 200, NULL);
    (void)api_expect(f, "POST", NS "/transactions", "Idempotency-Key: k\r\n", body, 200, NULL);

    assert_int_equal(count_audited(f, "\"action\""), 2);
    assert_int_equal(
        count_in_last(f, "\"delete-events\",\"target\":\"s\",\"detail\":\"before_seq:2\""), 1);
    (void)api_expect(f, "GET", NS "/sessions/s", "", NULL, 410, "\"deleted_by\":\"anonymous\"");
}

static void a_deletion_with_an_unknown_outcome_is_audited(void **state)
{
    struct api_fixture *f = *state;

    f->node->outcome = STATUS_NO_LEADER;
    (void)api_expect(f, "DELETE", NS "/sessions/s", "", NULL, 503, NULL);
    f->node->outcome = STATUS_UNCERTAIN;
    (void)api_expect(f, "DELETE", NS "/sessions/s", "", NULL, 504, NULL);

    assert_int_equal(count_audited(f, "\"action\""), 1);
    assert_int_equal(count_in_last(f, "\"status\":504,\"action\":\"delete-session\""), 1);
}

static void no_record_has_the_id_of_a_user(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", as_ann, "{}", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/items?prefix=cart/ann/", as_ann, NULL, 200, NULL);
    (void)api_expect(f, "DELETE", NS "/items?prefix=cache/", "", NULL, 200, NULL);
    (void)api_expect(f, "GET", NS "/items/secret/ann", as_ann, NULL, 403, NULL);
    (void)api_expect(f, "DELETE", NS "/users/ann", as_ann, NULL, 403, NULL);
    (void)api_expect(f, "DELETE", NS "/users/ann", "", NULL, 202, NULL);

    assert_int_equal(count_audited(f, "ann"), 0);
    assert_int_equal(count_in_last(f, "\"token\":\"web\""), 3);
    assert_int_equal(count_in_last(f, "\"delete-prefix\",\"target\":\"cache/\""), 1);
    assert_int_equal(count_in_last(f, "\"erase-user\",\"target\":null,\"detail\":\"erasure:"), 1);
}

static void actions_on_many_tasks_and_administration_are_audited(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/agents/a", "", "{}", 201, NULL);
    (void)api_expect(f, "POST", NS "/agents/a/retry", "", "{}", 200, NULL);
    (void)api_expect(f, "POST", NS "/agents/a/cancel", "", "{\"max_revision\":1}", 200, NULL);
    (void)api_expect(f, "POST", NS "/agents/a/purge", "",
                     "{\"status\":\"failed\",\"max_revision\":1}", 200, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/shop", "", "{}", 201, NULL);
    (void)api_expect(f, "DELETE", "/v1/namespaces/shop", "", NULL, 204, NULL);

    assert_int_equal(count_audited(f, "\"action\""), 5);
    assert_int_equal(count_in_last(f, "\"cancelled:0\"") + count_in_last(f, "\"purged:0\""), 2);
    assert_int_equal(count_in_last(f, "\"retry-tasks\",\"target\":\"a\",\"detail\":\"retried:0\""),
                     1);
    assert_int_equal(count_in_last(f, "\"delete-namespace\",\"target\":\"shop\""), 1);
}

static void a_patch_is_audited_with_its_settings_but_not_its_metadata(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", NS, "",
                     "{\"metadata\":{\"owner\":\"ann\"},\"mode\":\"read-only\","
                     "\"quotas\":{\"max_bytes\":1024,\"max_tasks\":null}}",
                     200, NULL);

    assert_int_equal(count_audited(f, "\"mode:read-only max_bytes:1024 max_tasks:none\""), 1);
}

static void a_rotation_is_audited_with_the_beginnings_of_its_hashes(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", "/v1/tokens/t", "", "{\"rights\":[],\"sha256\":[" OLD_HASH "]}", 201,
                     NULL);
    (void)api_expect(f, "PATCH", "/v1/tokens/t", "", "{\"sha256\":[" NEW_HASH "," OLD_HASH "]}",
                     200, NULL);

    assert_int_equal(count_audited(f, "\"detail\":\"sha256:fedcba98,01234567\""), 1);
}

static void refusals_do_not_displace_deletions(void **state)
{
    struct api_fixture *f = *state;

    for (unsigned i = 0; i < 257; i++) {
        (void)api_expect(f, "DELETE", NS "/items?prefix=a", "", NULL, 200, NULL);
    }
    for (unsigned i = 0; i < 257; i++) {
        (void)api_expect(f, "GET", "/v1/requests?kind=audit", as_ann, NULL, 403, "admin");
    }

    assert_int_equal(count_audited(f, "\"delete-prefix\""), 256);
    assert_int_equal(count_in_last(f, "\"refused\",\"target\":null,\"detail\":\"the token"), 256);
}

static void members_without_a_valid_report_are_missing(void **state)
{
    struct api_fixture *f = *state;

    f->node->n_reports = 4;
    f->node->reports[0] = slice_of_string("\001");
    f->node->reports[2] = slice_of_string("\001cut");
    f->node->reports[3] = slice_of_string("\002");
    (void)api_expect(f, "GET", "/v1/requests?kind=slow", "", NULL, 200,
                     "{\"items\":[],\"missing\":[\"n2\",\"n3\",\"n4\"]}");
}

static void parameters_and_rights_are_checked(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "GET", "/v1/requests", "", NULL, "invalid-field", "kind");
    api_refuses(f, "GET", "/v1/requests?kind=all", "", NULL, "invalid-field", "kind");
    api_refuses(f, "GET", "/v1/cluster/rates?steps=0", "", NULL, "invalid-field", "steps");
    api_refuses(f, "GET", "/v1/cluster/rates?steps=361", "", NULL, "invalid-field", "steps");
    (void)api_expect(f, "GET", "/v1/cluster/rates?steps=360", "", NULL, 200, "\"steps\":[]");
    assert_int_equal(f->node->question.limit, 360);
    (void)api_expect(f, "GET", "/v1/cluster/rates", as_ann, NULL, 403, "monitor");
    f->node->survey_status = STATUS_BUSY;
    api_refuses(f, "GET", "/v1/cluster/rates", "", NULL, "overloaded", NULL);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(only_an_administrator_learns_who_deleted_a_session),
        TEST(a_session_of_an_erased_user_names_the_erasure),
        TEST(below_level_3_a_deletion_is_audited_but_not_stored),
        TEST(a_transaction_is_audited_for_what_it_did_once),
        TEST(a_deletion_with_an_unknown_outcome_is_audited),
        TEST(no_record_has_the_id_of_a_user),
        TEST(actions_on_many_tasks_and_administration_are_audited),
        TEST(a_patch_is_audited_with_its_settings_but_not_its_metadata),
        TEST(a_rotation_is_audited_with_the_beginnings_of_its_hashes),
        TEST(refusals_do_not_displace_deletions),
        TEST(members_without_a_valid_report_are_missing),
        TEST(parameters_and_rights_are_checked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
