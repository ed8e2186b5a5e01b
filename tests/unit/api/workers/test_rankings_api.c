/* Lists of namespaces and agents for operators: by prefix, size, quota, wait and failure. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/machine/totals.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/base/patience.h"

#define NAMESPACES "/v1/namespaces"

static void call(struct api_fixture *f, const char *method, const char *body, const char *format,
                 ...) __attribute__((format(printf, 4, 5)));

static void call(struct api_fixture *f, const char *method, const char *body, const char *format,
                 ...)
{
    char target[200];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(target, sizeof target, format, arguments);
    va_end(arguments);
    assert_in_range(api_call(f, method, target, "", body)->status, 200, 204);
}

static bool has_sums(void *totals)
{
    struct totals_sums sums;

    return totals_get(totals, &sums);
}

/* Let the node rank what it holds now. */
static void rank(struct api_fixture *f)
{
    struct error error;

    totals_close(f->node->totals);
    assert_int_equal(totals_open(f->node->state->store, &f->node->totals, &error), STATUS_OK);
    assert_true(await_condition(has_sums, f->node->totals));
}

/* Assert the values of @member in the answer, separated by blanks. */
static void expect_list(struct api_fixture *f, const char *target, const char *member,
                        const char *expected)
{
    const char *text = reply_body(api_expect(f, "GET", target, "", NULL, 200, NULL));
    struct buffer values = BUFFER_EMPTY;
    char lead[32];

    (void)snprintf(lead, sizeof lead, "\"%s\":\"", member);
    while ((text = strstr(text, lead)) != NULL) {
        text += strlen(lead);
        buffer_append_string(&values, values.size == 0 ? "" : " ");
        buffer_append(&values, text, strcspn(text, "\""));
    }
    buffer_append_byte(&values, '\0');
    assert_string_equal((const char *)values.data, expected);
    buffer_close(&values);
}

static void namespaces_are_listed_by_prefix_and_with_stats(void **state)
{
    static const char longest[] = "0123456789012345678901234567890123456789"
                                  "01234567890123456789012";
    struct api_fixture *f = *state;
    char target[200];
    char *cursor;

    call(f, "PUT", "{}", NAMESPACES "/shop");
    call(f, "PUT", "{}", NAMESPACES "/shop-b");
    call(f, "PUT", "123", NAMESPACES "/shop/items/i");
    expect_list(f, NAMESPACES "?prefix=sh&order=asc", "name", "shop shop-b");
    assert_null(strstr(reply_body(f->last), "stats"));
    (void)api_expect(f, "GET", NAMESPACES "?stats", "", NULL, 200, "\"items\":1,\"bytes\":4,");
    expect_list(f, NAMESPACES "?prefix=sh&limit=1", "name", "shop-b");
    cursor = api_next_cursor(f);
    (void)snprintf(target, sizeof target, NAMESPACES "?prefix=sh&cursor=%s", cursor);
    expect_list(f, target, "name", "shop");
    (void)snprintf(target, sizeof target, NAMESPACES "?cursor=%s", cursor);
    api_refuses(f, "GET", target, "", NULL, "invalid-field", "cursor");
    free(cursor);

    (void)snprintf(target, sizeof target, NAMESPACES "?prefix=%s", longest);
    expect_list(f, target, "name", "");
    (void)snprintf(target, sizeof target, NAMESPACES "?prefix=%s3", longest);
    api_refuses(f, "GET", target, "", NULL, "invalid-field", "prefix");
}

static void namespaces_are_ranked_by_size_and_by_quota(void **state)
{
    struct api_fixture *f = *state;

    call(f, "PUT", "{\"quotas\":{\"max_bytes\":1000}}", NAMESPACES "/large");
    call(f, "PUT", "{\"quotas\":{\"max_bytes\":10}}", NAMESPACES "/full");
    call(f, "PUT", "{\"quotas\":{\"writes_per_s\":10}}", NAMESPACES "/slow");
    call(f, "PUT", "1234567890", NAMESPACES "/large/items/i");
    call(f, "PUT", "12345", NAMESPACES "/full/items/i");
    api_refuses(f, "GET", NAMESPACES "?sort=bytes", "", NULL, "not-ready", NULL);
    rank(f);

    expect_list(f, NAMESPACES "?sort=quota", "name", "full large");
    expect_list(f, NAMESPACES "?sort=bytes&limit=3", "name", "large full default");
    assert_non_null(strstr(reply_body(f->last), "\"next_cursor\":null,\"total\":4,\"age_ms\":"));
    call(f, "PUT", "1234567", NAMESPACES "/slow/items/i");
    call(f, "DELETE", NULL, NAMESPACES "/large");
    expect_list(f, NAMESPACES "?sort=bytes", "name", "slow full default");
    api_refuses(f, "GET", NAMESPACES "?sort=name", "", NULL, "invalid-field", "sort");
    api_refuses(f, "GET", NAMESPACES "?sort=bytes&prefix=s", "", NULL, "invalid-field", "sort");
}

static void a_ranking_has_the_first_hundred(void **state)
{
    struct api_fixture *f = *state;

    for (unsigned i = 1; i < RANKING_PLACES; i++) {
        call(f, "PUT", "{}", NAMESPACES "/n%u", i);
        call(f, "PUT", "1", NAMESPACES "/n%u/items/i", i);
    }
    rank(f);
    (void)api_expect(f, "GET", NAMESPACES "?sort=bytes", "", NULL, 200, "\"default\"");
    call(f, "PUT", "{}", NAMESPACES "/z");
    call(f, "PUT", "12", NAMESPACES "/z/items/i");
    rank(f);

    (void)api_expect(f, "GET", NAMESPACES "?sort=bytes&limit=500", "", NULL, 200, "\"total\":101");
    assert_null(strstr(reply_body(f->last), "\"default\""));
    expect_list(f, NAMESPACES "?sort=bytes&limit=1", "name", "z");
}

static void fail_a_task(struct api_fixture *f, const char *agent)
{
    const char *epoch;
    char body[200];

    (void)snprintf(body, sizeof body,
                   "{\"tasks\":[{\"agent_id\":\"%s\",\"id\":\"%s\",\"max_attempts\":1}]}", agent,
                   agent);
    call(f, "POST", body, NS "/tasks");
    call(f, "PUT", "{}", NS "/agents/%s/instances/i", agent);
    epoch = strstr(reply_body(f->last), "\"epoch\":");
    assert_non_null(epoch);
    (void)snprintf(body, sizeof body, "{%.*s,\"take\":1}", (int)strcspn(epoch, ","), epoch);
    call(f, "POST", body, NS "/agents/%s/instances/i/poll", agent);
    epoch = strstr(reply_body(f->last), "\"epoch\":");
    assert_non_null(epoch);
    (void)snprintf(body, sizeof body, "{%.*s}", (int)strcspn(epoch, ","), epoch);
    call(f, "POST", body, NS "/tasks/%s/fail", agent);
    fake_node_pass(f->node, 1000);
}

static void agents_are_ranked_over_all_namespaces(void **state)
{
    struct api_fixture *f = *state;
    struct totals_sums sums;

    call(f, "PUT", "{\"manual\":true}", NS "/agents/people");
    call(f, "POST", "{\"tasks\":[{\"agent_id\":\"people\"}]}", NS "/tasks");
    fake_node_pass(f->node, 3600000);
    call(f, "PUT", "{}", NAMESPACES "/shop");
    call(f, "PUT", "{\"metadata\":{\"a\":\"private\"}}", NAMESPACES "/shop/agents/mailer");
    call(f, "POST", "{\"tasks\":[{\"agent_id\":\"mailer\"}]}", NAMESPACES "/shop/tasks");
    fail_a_task(f, "earlier");
    fail_a_task(f, "later");
    call(f, "POST", "{\"tasks\":[{\"agent_id\":\"coder\"}]}", NS "/tasks");
    rank(f);

    expect_list(f, "/v1/agents?sort=wait", "id", "mailer coder");
    expect_list(f, "/v1/agents?sort=wait", "namespace", "shop default");
    assert_null(strstr(reply_body(f->last), "private"));
    expect_list(f, "/v1/agents?sort=failure", "id", "later earlier");
    api_refuses(f, "GET", "/v1/agents", "", NULL, "invalid-field", "sort");
    assert_true(totals_get(f->node->totals, &sums));
    assert_in_range(sums.longest_wait_ms, 2000, 3599999);
}

static int teardown(void **state)
{
    struct api_fixture *f = *state;

    totals_close(f->node->totals);
    return api_teardown(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(namespaces_are_listed_by_prefix_and_with_stats),
        TEST(namespaces_are_ranked_by_size_and_by_quota),
        TEST(a_ranking_has_the_first_hundred),
        TEST(agents_are_ranked_over_all_namespaces),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
