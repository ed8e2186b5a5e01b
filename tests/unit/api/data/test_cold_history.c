/* Pages of events that are not cached. The test's thread is the api thread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/os/usage.h"
#include "storage/machine/warmer.h"
#include "tests/lib/api/api_fixture.h"

#define EVENTS NS "/sessions/s/events"

static int setup(void **state)
{
    struct api_fixture *f;
    char body[512];

    assert_int_equal(api_setup(state), 0);
    f = *state;
    state_make_cold(f->node->state);
    f->thread.store = f->node->state->store;
    f->thread.warmer = warmer_open(f->thread.store, "warm-read");
    api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    for (unsigned i = 0; i < 600; i++) {
        (void)snprintf(body, sizeof body, "{\"events\":[{\"type\":\"t\",\"data\":\"%0400u\"}]}", i);
        api_expect(f, "POST", EVENTS, "", body, 201, NULL);
    }
    state_flush(f->node->state);
    return 0;
}

static int teardown(void **state)
{
    struct api_fixture *f = *state;

    warmer_close(f->thread.warmer);
    return api_teardown(state);
}

/* The page has more than 20 leaves. The checks before the handler may read a few others. */
static void read_cold(struct api_fixture *f, const char *target)
{
    uint64_t faults;

    store_drop_cache(f->thread.store);
    faults = usage_thread_major_faults();
    api_expect(f, "GET", target, "", NULL, 200, NULL);
    assert_in_range(usage_thread_major_faults() - faults, 0, 6);
}

static void the_api_thread_does_not_wait_for_cold_events(void **state)
{
    struct api_fixture *f = *state;
    char target[256];
    char *cursor;

    read_cold(f, EVENTS "?order=desc&limit=200");
    cursor = api_next_cursor(f);
    (void)snprintf(target, sizeof target, EVENTS "?order=desc&limit=200&cursor=%s", cursor);
    free(cursor);
    read_cold(f, target);
    read_cold(f, EVENTS "?order=desc&limit=200&before_seq=300");
}

static void nor_does_it_wait_for_those_of_a_transaction(void **state)
{
    static const char body[] =
        "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/s/events?limit=200\"},"
        "{\"method\":\"GET\",\"path\":\"sessions/none/events\"},"
        "{\"method\":\"GET\",\"path\":\"sessions/s\"},"
        "{\"method\":\"GET\",\"path\":\"sessions/s/events?order=desc&limit=200\"}]}";
    struct api_fixture *f = *state;
    uint64_t faults;

    store_drop_cache(f->thread.store);
    faults = usage_thread_major_faults();
    api_expect(f, "POST", NS "/transactions", "", body, 200, "{\"status\":404}");
    assert_in_range(usage_thread_major_faults() - faults, 0, 6);
    api_expect(f, "POST", NS "/transactions", "",
               "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/s/events?limit=0\"}]}", 400,
               "\"op\":0");
}

static void a_repeated_read_gets_the_same_page_immediately(void **state)
{
    static const char target[] = EVENTS "?consistency=stale";
    struct api_fixture *f = *state;
    struct reply *first = api_start(f, "GET", target, "", slice_of(NULL, 0));
    struct reply *second;

    assert_false(first->is_done);
    api_finish(f, first);
    second = api_start(f, "GET", target, "", slice_of(NULL, 0));

    assert_true(second->is_done);
    assert_string_equal(reply_body(first), reply_body(second));
    api_free(first);
    api_free(second);
}

static void errors_are_those_of_an_ordinary_read(void **state)
{
    struct api_fixture *f = *state;

    api_expect(f, "GET", NS "/sessions/none/events", "", NULL, 404, NULL);
    api_expect(f, "GET", "/v1/namespaces/none/sessions/s/events", "", NULL, 404, NULL);
    api_expect(f, "GET", EVENTS "?consistency=none", "", NULL, 400, NULL);
    api_expect(f, "GET", EVENTS "?limit=0", "", NULL, 400, NULL);
    api_expect(f, "GET", EVENTS "?before_seq=0", "", NULL, 200, "\"items\":[]");
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_api_thread_does_not_wait_for_cold_events),
        TEST(nor_does_it_wait_for_those_of_a_transaction),
        TEST(a_repeated_read_gets_the_same_page_immediately),
        TEST(errors_are_those_of_an_ordinary_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
