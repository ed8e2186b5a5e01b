/* How searches run and end. clients/typescript/test/search.test.js checks their results. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/search/handlers.h"
#include "api/search/ranking.h"
#include "base/os/usage.h"
#include "storage/machine/warmer.h"
#include "storage/nouns/token.h"
#include "tests/lib/api/api_fixture.h"

#define SEARCH     NS "/search/items"
#define BODY(more) "{\"prefix\":\"m/\",\"field\":\"v\",\"vector\":[1,0]" more "}"
#define JSON       "Content-Type: application/json\r\n"

/* Items from m/@first on, whose values have @bytes each. */
static void put_items(struct api_fixture *f, unsigned first, unsigned n, int bytes)
{
    struct buffer value = BUFFER_EMPTY;
    char key[32];

    buffer_append_format(&value, "{\"v\":[1,1],\"t\":\"%0*u\"}%c", bytes - 18, 0, '\0');
    for (unsigned i = first; i < first + n; i++) {
        struct operation put;

        (void)snprintf(key, sizeof key, "m/%06u", i);
        put = item_put(key, (const char *)value.data);
        fake_node_operate(f->node, &put);
    }
    buffer_close(&value);
}

/* It is running afterwards, unless it was refused, and has had no slice yet. */
static struct reply *start(struct api_fixture *f, const char *ns, const char *body)
{
    char target[96];

    (void)snprintf(target, sizeof target, "/v1/namespaces/%s/search/items?consistency=stale", ns);
    return api_start(f, "POST", target, JSON, slice_of_string(body));
}

static void expect_end(struct api_fixture *f, struct reply *reply, unsigned status,
                       const char *text)
{
    api_finish(f, reply);
    assert_int_equal(reply->status, status);
    assert_non_null(strstr(reply_body(reply), text));
    api_free(reply);
}

/* For a search that is large on purpose, and may be slow under a sanitizer. */
static struct reply *without_deadline(struct reply *reply)
{
    ((struct search_query *)reply->request.state)->deadline_ms = UINT64_MAX;
    return reply;
}

static void search_large(struct api_fixture *f, const char *body, unsigned status, const char *text)
{
    expect_end(f, without_deadline(start(f, "default", body)), status, text);
}

static void a_prefix_may_have_so_many_items(void **state)
{
    struct api_fixture *f = *state;

    put_items(f, 0, RANKING_ITEMS, 20);
    search_large(f, BODY(""), 200, "\"scanned\":100000");
    put_items(f, RANKING_ITEMS, 1, 20);
    search_large(f, BODY(""), 413, "more than 100000 items; use a longer prefix");
}

static void values_and_rows_may_have_so_many_bytes(void **state)
{
    struct api_fixture *f = *state;
    struct reply *replies[6];
    unsigned n_refused = 0;

    put_items(f, 0, 4, 4 << 20);
    search_large(f, BODY(",\"limit\":3,\"filter\":{\"a\":null,\"b\":null}"), 200, "\"scanned\":4");
    search_large(f, BODY(",\"limit\":4"), 413, "the best rows have more than 16 MiB");
    search_large(f, BODY(",\"filter\":{\"a\":1,\"b\":1,\"c\":1}"), 413, "more than 8 MiB");
    for (unsigned first = 4; first < 64; first += 10) {
        put_items(f, first, 10, 4 << 20);
        state_flush(f->node->state);
    }
    for (size_t n = 5; n <= 6; n++) { /* Each holds 12 MiB. */
        for (size_t i = 0; i < n; i++) {
            replies[i] = without_deadline(start(f, "default", BODY(",\"limit\":3")));
        }
        for (size_t i = 0; i < n; i++) {
            api_finish(f, replies[i]);
            n_refused += replies[i]->status == 503;
            api_free(replies[i]);
        }
        assert_int_equal(n_refused, n - 5);
    }
    search_large(f, BODY(",\"values\":false"), 200, "\"scanned\":64");
    put_items(f, 64, 1, 20);
    search_large(f, BODY(",\"values\":false"), 413, "more than 256 MiB of values");
}

static void a_thread_and_a_namespace_may_have_so_many_searches(void **state)
{
    struct api_fixture *f = *state;
    struct reply *replies[SEARCHES_OF_THREAD];

    api_expect(f, "PUT", "/v1/namespaces/b", "", "{}", 201, NULL);
    api_expect(f, "PUT", "/v1/namespaces/c", "", "{}", 201, NULL);
    for (unsigned i = 0; i < SEARCHES_OF_THREAD; i++) {
        if (i == SEARCHES_OF_NAMESPACE) {
            expect_end(f, start(f, "default", BODY("")), 503, "too many searches");
        }
        replies[i] = start(f, i < SEARCHES_OF_NAMESPACE ? "default" : "b", BODY(""));
    }
    expect_end(f, start(f, "c", BODY("")), 503, "too many searches");
    api_turn(f);
    api_turn(f);
    assert_true(replies[0]->is_done &&
                replies[SEARCHES_OF_NAMESPACE]->is_done); /* They take turns. */
    assert_false(replies[1]->is_done);
    for (unsigned i = 0; i < SEARCHES_OF_THREAD; i++) {
        expect_end(f, replies[i], 200, "\"scanned\":0");
    }
}

/* A slice reads at least one item, however slow the machine is. */
static void the_oldest_search_of_a_burst_gets_half_of_the_turns(void **state)
{
    struct api_fixture *f = *state;
    struct reply *replies[16];

    put_items(f, 0, 16, 4 << 20);
    for (size_t i = 0; i < 16; i++) {
        replies[i] = without_deadline(start(f, "default", BODY(",\"values\":false")));
    }
    for (unsigned i = 0; i < 2 * 16 + 1; i++) {
        api_turn(f);
    }
    assert_true(replies[0]->is_done);
    for (size_t i = 0; i < 16; i++) {
        expect_end(f, replies[i], 200, "\"scanned\":16");
    }
}

static void an_end_user_may_have_so_many_searches(void **state)
{
    struct api_fixture *f = *state;
    struct reply *replies[SEARCHES_OF_USER + 2];

    for (size_t i = 0; i < SEARCHES_OF_USER + 2; i++) {
        replies[i] = api_start(f, "POST", SEARCH, JSON, slice_of_string(BODY("")));
        memcpy(replies[i]->request.caller, i == 0 ? "web/bob" : "web/ann", 7);
        replies[i]->request.caller_size = 7;
    }
    for (size_t i = 0; i < SEARCHES_OF_USER + 2; i++) {
        expect_end(f, replies[i], i <= SEARCHES_OF_USER ? 200 : 429, "");
    }
}

static void a_search_needs_the_right_for_its_prefix(void **state)
{
    struct api_fixture *f = *state;
    const struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {
            .name = slice_of_string(TOKEN_ANONYMOUS),
            .rights = {.kind = FIELD_SET, .value = slice_of_string("read:default/items/m/")}}};

    fake_node_operate(f->node, &put);
    api_expect(f, "POST", SEARCH, "", BODY(""), 200, NULL);
    api_refuses(f, "POST", SEARCH, "", "{\"prefix\":\"m\",\"field\":\"v\",\"vector\":[1]}",
                "forbidden", NULL);
}

static void an_interrupted_search_gives_no_part_of_its_answer(void **state)
{
    struct api_fixture *f = *state;
    const struct operation remove = {.kind = OPERATION_NAMESPACE_DELETE,
                                     .ns.name = slice_of_string("b")};
    struct reply *reply = start(f, "default", BODY(""));

    assert_int_equal(((struct search_query *)reply->request.state)->deadline_ms,
                     api_now_ms(&f->thread) + 5000);
    ((struct search_query *)reply->request.state)->deadline_ms = api_now_ms(&f->thread) - 1;
    expect_end(f, reply, 503, "within 5 s");

    reply = start(f, "default", BODY(""));
    reply->request.is_gone = true;
    expect_end(f, reply, 503, "");

    api_expect(f, "PUT", "/v1/namespaces/b", "", "{}", 201, NULL);
    reply = start(f, "b", BODY(""));
    fake_node_operate(f->node, &remove);
    expect_end(f, reply, 503, "deleted or replaced");

    reply = start(f, "default", BODY(""));
    f->thread.is_draining = true;
    expect_end(f, reply, 503, "shutting down");
}

static void an_expired_item_is_omitted_only_after_the_log_has_ended_it(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    put_items(f, 0, 1000, 20);
    api_expect(f, "PUT", NS "/items/m/z?ttl_ms=1000", "", "{\"v\":[1,0]}", 201, NULL);
    f->node->ahead_ms = 999;
    api_expect(f, "POST", SEARCH, "", BODY(""), 200, "\"scanned\":1001");
    f->node->ahead_ms = 1000;
    reply = api_start(f, "POST", SEARCH, JSON, slice_of_string(BODY("")));
    for (unsigned i = 0; i < 1100; i++) {
        api_turn(f);
    }
    assert_false(reply->is_done);
    fake_node_pass(f->node, 1000);
    expect_end(f, reply, 200, "\"scanned\":1000");
}

static void the_api_thread_does_not_wait_for_cold_items(void **state)
{
    struct api_fixture *f = *state;
    uint64_t faults;

    state_make_cold(f->node->state);
    f->thread.store = f->node->state->store;
    f->thread.warmer = warmer_open(f->thread.store, "warm-read");
    put_items(f, 0, 1000, 2200);
    state_flush(f->node->state);
    store_drop_cache(f->thread.store);
    faults = usage_thread_major_faults();
    search_large(f, BODY(""), 200, "\"scanned\":1000");
    faults = usage_thread_major_faults() - faults;
    print_message("major faults: %u\n", (unsigned)faults);
    assert_in_range(faults, 0, 10);
    warmer_close(f->thread.warmer);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_prefix_may_have_so_many_items),
        TEST(values_and_rows_may_have_so_many_bytes),
        TEST(a_thread_and_a_namespace_may_have_so_many_searches),
        TEST(the_oldest_search_of_a_burst_gets_half_of_the_turns),
        TEST(an_end_user_may_have_so_many_searches),
        TEST(a_search_needs_the_right_for_its_prefix),
        TEST(an_interrupted_search_gives_no_part_of_its_answer),
        TEST(an_expired_item_is_omitted_only_after_the_log_has_ended_it),
        TEST(the_api_thread_does_not_wait_for_cold_items),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
