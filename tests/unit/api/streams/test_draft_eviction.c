/* Which drafts a full table evicts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/model/draft_table.h"
#include "tests/lib/api/api_fixture.h"

#define PART_BYTES 200000
#define OVERFLOW                                                                                   \
    (3 * (LIMIT_DRAFTS_BYTES / PART_BYTES) / 2) /* So many large drafts do not fit.                \
                                                 */
#define PAUSED 257u                             /* More than one step of a sweep. */

static void call(struct api_fixture *f, const char *method, unsigned session, const char *rest,
                 const char *body, unsigned status)
{
    char path[128];

    (void)snprintf(path, sizeof path, NS "/sessions/s%u%s", session, rest);
    (void)api_expect(f, method, path, "", body, status, NULL);
}

static const char *large_draft(void)
{
    static char body[PART_BYTES + 32];

    (void)snprintf(body, sizeof body, "{\"from\":0,\"parts\":[\"%*s\"]}", PART_BYTES, "");
    return body;
}

static void begin_paused(struct api_fixture *f)
{
    for (unsigned i = 0; i < PAUSED; i++) {
        call(f, "PUT", i, "", "{}", 201);
        call(f, "POST", i, "/drafts/e", "{\"from\":0,\"parts\":[1]}", 200);
    }
}

static void add_size(void *data, const struct draft *draft)
{
    *(size_t *)data += draft->parts.size;
}

static void continue_paused(struct api_fixture *f, unsigned status)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < PAUSED; i++) {
        call(f, "POST", i, "/drafts/e", "{\"from\":1,\"parts\":[2]}", status);
    }
    draft_table_walk(f->node->draft_table, add_size, &bytes);
    assert_true(bytes <= LIMIT_DRAFTS_BYTES + LIMIT_DRAFTS_BYTES / 4);
}

/* Overflow the table with drafts in new sessions, each followed by the given request. */
static void overflow(struct api_fixture *f, const char *method, const char *rest, const char *body,
                     unsigned status)
{
    begin_paused(f);
    for (unsigned i = PAUSED; i < PAUSED + OVERFLOW; i++) {
        call(f, "PUT", i, "", "{}", 201);
        call(f, "POST", i, "/drafts/e", large_draft(), 200);
        call(f, method, i, rest, body, status);
    }
}

static void drafts_of_stored_events_evict_no_live_one(void **state)
{
    overflow(*state, "POST", "/events", "{\"events\":[{\"id\":\"e\",\"type\":\"t\",\"data\":1}]}",
             201);
    continue_paused(*state, 200);
}

static void ended_drafts_evict_no_live_one(void **state)
{
    overflow(*state, "POST", "/drafts/e", "{\"from\":0,\"parts\":[]}", 200);
    continue_paused(*state, 200);
}

static void drafts_of_deleted_sessions_evict_no_live_one(void **state)
{
    overflow(*state, "DELETE", "", NULL, 204);
    continue_paused(*state, 200);
}

static void drafts_of_finished_attempts_evict_no_live_one(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/agents/a/instances/i", "", "{}", 201, "\"epoch\":2,");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
    begin_paused(f);
    for (unsigned i = 0; i < OVERFLOW; i++) {
        unsigned long epoch;
        char path[128];
        char text[64];

        (void)api_expect(f, "POST", NS "/agents/a/instances/i/poll", "", "{\"epoch\":2,\"take\":1}",
                         200, "\"epoch\":");
        epoch = strtoul(strstr(reply_body(f->last), "\"epoch\":") + strlen("\"epoch\":"), NULL, 10);
        (void)snprintf(path, sizeof path, NS "/sessions/s0/drafts/d%u", i);
        (void)snprintf(text, sizeof text, "Task-Epoch: t=%lu\r\n", epoch);
        (void)api_expect(f, "POST", path, text, large_draft(), 200, NULL);
        (void)snprintf(text, sizeof text, "{\"epoch\":%lu}", epoch);
        (void)api_expect(f, "POST", NS "/tasks/t/release", "", text, 200, NULL);
    }
    continue_paused(f, 200);
}

static void too_many_live_drafts_evict_the_oldest(void **state)
{
    overflow(*state, "GET", "", NULL, 200);
    continue_paused(*state, 409);
}

static void the_table_stays_bounded_while_the_api_thread_is_stalled(void **state)
{
    struct api_fixture *f = *state;
    struct draft_key key = {.session_id = slice_of_string("s"), .id = slice_of_string("e")};
    struct buffer part = BUFFER_EMPTY;

    begin_paused(f);
    buffer_append_format(&part, "\"%*s\"\n", PART_BYTES, "");
    for (; key.object_id < OVERFLOW; key.object_id++) {
        draft_table_write(f->node->draft_table, &key, &(struct draft_writer){0}, 1, 0,
                          buffer_slice(&part), f->node->state->now_ms);
    }
    buffer_close(&part);
    continue_paused(f, 409);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(drafts_of_stored_events_evict_no_live_one),
        TEST(ended_drafts_evict_no_live_one),
        TEST(drafts_of_deleted_sessions_evict_no_live_one),
        TEST(drafts_of_finished_attempts_evict_no_live_one),
        TEST(too_many_live_drafts_evict_the_oldest),
        TEST(the_table_stays_bounded_while_the_api_thread_is_stalled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
