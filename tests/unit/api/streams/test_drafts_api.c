/* Drafts as clients write them, and as those see them who follow the session. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/model/draft_table.h"
#include "storage/nouns/draft.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/cluster/event_log_client.h"

#define SESSION NS "/sessions/s"
#define DRAFT   SESSION "/drafts/e1"
#define PIECE   16000u

/* More than a follower looks up for one piece of its body. */
#define MANY 1001u

static unsigned n_lookups; /* Of the events of drafts, in the last read_and_count(). */

enum status __real_draft_was_appended(struct view *view, const struct session_row *session,
                                      struct slice event_id);
enum status __wrap_draft_was_appended(struct view *view, const struct session_row *session,
                                      struct slice event_id);

enum status __wrap_draft_was_appended(struct view *view, const struct session_row *session,
                                      struct slice event_id)
{
    n_lookups++;
    return __real_draft_was_appended(view, session, event_id);
}

static void begin_session(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", SESSION, "", "{}", 201, NULL);
}

static struct reply *follow(struct api_fixture *f)
{
    struct reply *reply =
        api_start(f, "GET", SESSION "/events", "Accept: text/event-stream\r\n", slice_of(NULL, 0));

    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    return reply;
}

static void take_all(struct api_fixture *f, struct reply *reply, struct event_log_client *client)
{
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    do {
        struct buffer bytes = BUFFER_EMPTY;

        assert_true(api_read(reply, PIECE, &bytes));
        event_log_client_take(client, buffer_slice(&bytes));
        buffer_close(&bytes);
    } while (reply->is_resumed);
}

static void expect_draft(const struct event_log_client *client, const char *parts)
{
    assert_true(slice_equals_string(buffer_slice(&client->draft), parts));
}

static void add(struct api_fixture *f, const char *body, const char *answer)
{
    (void)api_expect(f, "POST", DRAFT, "", body, 200, answer);
}

static void parts_come_as_they_are_added_until_the_event_is_there(void **state)
{
    struct api_fixture *f = *state;
    struct event_log_client early = {0};
    struct event_log_client late = {0};
    struct reply *first;
    struct reply *second;

    begin_session(f);
    first = follow(f);
    add(f, "{\"from\":0,\"parts\":[\"Hel\"]}", "{\"parts\":1}");
    take_all(f, first, &early);
    expect_draft(&early, "\"Hel\"\n");
    add(f, "{\"from\":1,\"parts\":[\"lo \" , \"w\\u00f6rld\"]}", "{\"parts\":3}");
    take_all(f, first, &early);
    expect_draft(&early, "\"Hel\"\n\"lo \"\n\"w\xc3\xb6rld\"\n");
    second = follow(f);
    take_all(f, second, &late);
    expect_draft(&late, "\"Hel\"\n\"lo \"\n\"w\xc3\xb6rld\"\n");
    (void)api_expect(f, "POST", SESSION "/events", "",
                     "{\"events\":[{\"id\":\"e1\",\"type\":\"t\",\"data\":1}]}", 201, NULL);
    take_all(f, first, &early);
    assert_int_equal(early.n, 1);
    expect_draft(&early, "");
    api_refuses(f, "POST", DRAFT, "", "{\"from\":3,\"parts\":[1]}", "event-id-reused", NULL);
    api_free(second);
    event_log_client_return(&late);
    second = follow(f); /* The draft is still known, but over. */
    take_all(f, second, &late);
    assert_int_equal(late.n, 1);
    expect_draft(&late, "");
    api_free(first);
    api_free(second);
    event_log_client_close(&early);
    event_log_client_close(&late);
}

static void a_writer_goes_on_where_the_draft_ends(void **state)
{
    struct api_fixture *f = *state;
    struct event_log_client client = {0};
    struct reply *stream;
    struct reply *reply;

    begin_session(f);
    stream = follow(f);
    add(f, "{\"from\":0,\"parts\":[\"a\",\"b\"]}", "{\"parts\":2}");
    reply = api_call(f, "POST", DRAFT, "", "{\"from\":1,\"parts\":[\"b\"]}");
    assert_int_equal(reply->status, 409);
    assert_non_null(strstr(reply_body(reply), "\"parts\":2"));
    take_all(f, stream, &client);
    expect_draft(&client, "\"a\"\n\"b\"\n");
    add(f, "{\"from\":0,\"parts\":[\"c\"]}", "{\"parts\":1}");
    take_all(f, stream, &client);
    expect_draft(&client, "\"c\"\n");
    add(f, "{\"from\":0,\"parts\":[]}", "{\"parts\":0}");
    take_all(f, stream, &client);
    expect_draft(&client, "");
    api_free(stream);
    event_log_client_close(&client);
}

static void who_may_not_append_the_event_may_not_draft_it(void **state)
{
    static const char body[] = "{\"from\":0,\"parts\":[1]}";
    struct api_fixture *f = *state;

    api_refuses(f, "POST", DRAFT, "", body, "not-found", NULL);
    begin_session(f);
    api_refuses(f, "POST", DRAFT, "Session-Epoch: 5\r\n", body, "fenced", NULL);
    api_refuses(f, "POST", DRAFT, "Task-Epoch: t1=5\r\n", body, "fenced", NULL);
    api_refuses(f, "POST", DRAFT, "", "{\"from\":1,\"parts\":[]}", "invalid-field", "/parts");
    api_refuses(f, "POST", DRAFT, "", "{\"from\":0,\"parts\":\"a\"}", "invalid-field", "/parts");
    api_refuses(f, "POST", DRAFT, "", "{\"parts\":[1]}", "invalid-field", "/from");
    f->node->draft_status = STATUS_BUSY;
    api_refuses(f, "POST", DRAFT, "", body, "overloaded", NULL);
    f->node->draft_status = STATUS_OK;
    (void)api_expect(f, "PATCH", SESSION, "", "{\"status\":\"closed\"}", 200, NULL);
    api_refuses(f, "POST", DRAFT, "", body, "session-closed", NULL);
}

/* As long as the longest event; it comes in several frames. */
static void a_draft_is_as_large_as_an_event_may_be(void **state)
{
    struct api_fixture *f = *state;
    struct event_log_client client = {0};
    struct buffer body = BUFFER_EMPTY;
    struct reply *stream;

    begin_session(f);
    for (unsigned from = 0; from < 250; from += 50) {
        buffer_clear(&body);
        buffer_append_format(&body, "{\"from\":%u,\"parts\":[", from);
        for (unsigned i = 0; i < 50; i++) {
            buffer_append_string(&body, i == 0 ? "\"" : ",\"");
            memset(buffer_extend(&body, 1000), 'x', 1000);
            buffer_append_byte(&body, '"');
        }
        buffer_append(&body, "]}", 3);
        (void)api_expect(f, "POST", DRAFT, "", (const char *)body.data, 200, NULL);
    }
    stream = follow(f);
    take_all(f, stream, &client);
    assert_int_equal(client.n_parts, 250);
    assert_int_equal(client.draft.size, 250 * 1003);
    memcpy(body.data, "{\"from\":250", 11);
    api_refuses(f, "POST", DRAFT, "", (const char *)body.data, "too-large", NULL);
    buffer_close(&body);
    api_free(stream);
    event_log_client_close(&client);
}

/* --- Many drafts --- */

static void add_to(struct api_fixture *f, unsigned number, unsigned from)
{
    char target[96];
    char body[64];

    (void)snprintf(target, sizeof target, SESSION "/drafts/e%u", number);
    (void)snprintf(body, sizeof body, "{\"from\":%u,\"parts\":[%u]}", from, number);
    (void)api_expect(f, "POST", target, "", body, 200, NULL);
}

/* Begin the session, follow it, and add MANY drafts. */
static struct reply *follow_many_drafts(struct api_fixture *f)
{
    struct reply *stream;

    begin_session(f);
    stream = follow(f);
    for (unsigned i = 0; i < MANY; i++) {
        add_to(f, i, 0);
    }
    return stream;
}

static void append(struct api_fixture *f, unsigned number)
{
    char body[96];

    (void)snprintf(body, sizeof body, "{\"events\":[{\"id\":\"e%u\",\"type\":\"t\",\"data\":1}]}",
                   number);
    (void)api_expect(f, "POST", SESSION "/events", "", body, 201, NULL);
}

/* Read all that the stream has now, and count how often @text is in it. */
static unsigned read_and_count(struct api_fixture *f, struct reply *stream, const char *text)
{
    struct buffer bytes = BUFFER_EMPTY;
    unsigned n_pieces = 0;
    unsigned n = 0;

    api_turn(f);
    n_lookups = 0;
    do {
        assert_true(n_pieces++ < 100); /* It does not repeat itself. */
        assert_true(api_read(stream, PIECE, &bytes));
    } while (stream->is_resumed);
    buffer_append_byte(&bytes, 0);
    for (const char *at = (const char *)bytes.data; (at = strstr(at, text)) != NULL; at++) {
        n++;
    }
    buffer_close(&bytes);
    return n;
}

static void each_drafted_answer_costs_a_follower_the_same(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;

    begin_session(f);
    stream = follow(f);
    for (unsigned i = 0; i < 100; i++) {
        add_to(f, i, 0);
        assert_int_equal(read_and_count(f, stream, "event: draft"), 1);
        assert_int_equal(n_lookups, 1);
        append(f, i);
        assert_int_equal(read_and_count(f, stream, "event: draft"), 0);
        assert_int_equal(n_lookups, 0);
    }
    /* It has forgotten them, or it would tell of their end now. */
    draft_table_expire(f->node->draft_table, f->node->state->now_ms + DRAFT_LIFE_MS);
    assert_int_equal(read_and_count(f, stream, "event: draft"), 0);
    api_free(stream);
}

static void many_open_drafts_are_each_sent_once(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream = follow_many_drafts(f);

    assert_int_equal(read_and_count(f, stream, "\"from\":0,"), MANY);
    for (unsigned i = 0; i < MANY; i++) {
        add_to(f, MANY - 1 - i, 1);
    }
    assert_int_equal(read_and_count(f, stream, "\"from\":1,"), MANY);
    add_to(f, 7, 2);
    assert_int_equal(read_and_count(f, stream, "{\"id\":\"e7\",\"from\":2,\"parts\":[7]}"), 1);
    assert_int_equal(n_lookups, 0);
    api_free(stream);
}

static void ended_drafts_are_looked_up_once_for_all_followers(void **state)
{
    struct api_fixture *f = *state;

    begin_session(f);
    for (unsigned i = 0; i < 2 * MANY; i++) {
        add_to(f, i, 0);
        append(f, i);
    }
    add_to(f, 2 * MANY, 0);
    for (unsigned i = 0; i < 2; i++) {
        struct reply *stream = follow(f);

        assert_int_equal(read_and_count(f, stream, "event: draft"), 1);
        assert_int_equal(n_lookups, i == 0 ? 2 * MANY + 1 : 1);
        api_free(stream);
    }
}

static void a_draft_ends_when_its_event_was_rewound_before_it_was_sent(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;

    begin_session(f);
    stream = follow(f);
    add_to(f, 1, 0);
    assert_int_equal(read_and_count(f, stream, "event: draft"), 1);
    append(f, 1);
    (void)api_expect(f, "DELETE", SESSION "/events?after_seq=0", "", NULL, 200, NULL);
    draft_table_expire(f->node->draft_table, f->node->state->now_ms + DRAFT_LIFE_MS);
    assert_int_equal(read_and_count(f, stream, "{\"id\":\"e1\",\"from\":0,\"parts\":[]}"), 1);
    api_free(stream);
}

static void a_slow_follower_is_told_of_drafts_that_the_table_has_removed(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream = follow_many_drafts(f);

    assert_int_equal(read_and_count(f, stream, "event: draft"), MANY);
    draft_table_expire(f->node->draft_table, f->node->state->now_ms + DRAFT_LIFE_MS);
    draft_table_expire(f->node->draft_table, f->node->state->now_ms + 2 * DRAFT_LIFE_MS);
    add_to(f, MANY, 0);
    assert_int_equal(read_and_count(f, stream, "\"parts\":[]"), MANY);
    api_free(stream);
}

/* --- The table --- */

static struct draft_key key_of(const char *id)
{
    return (struct draft_key){.namespace_id = 1,
                              .object_id = 1,
                              .session_id = slice_of_string("s"),
                              .id = slice_of_string(id)};
}

static void old_drafts_go(void **state)
{
    struct draft_table *table = draft_table_open(4000);
    struct slice part =
        slice_of_string("\"a part of some hundred bytes, which is much for one\"\n");
    struct draft_key first = key_of("0");
    struct draft_key last = key_of("99");
    struct draft draft;

    (void)state;
    for (unsigned i = 0; i < 100; i++) {
        char id[8];
        struct draft_key key;

        (void)snprintf(id, sizeof id, "%u", i);
        key = key_of(id);
        draft_table_write(table, &key, &(struct draft_writer){0}, 1, 0, part, 1000);
    }
    assert_false(draft_table_find(table, &first, &draft) && draft.n_parts > 0);
    assert_true(draft_table_find(table, &last, &draft));
    assert_int_equal(draft.n_parts, 1);
    draft_table_expire(table, 999 + DRAFT_LIFE_MS);
    assert_true(draft_table_find(table, &last, &draft) && draft.n_parts == 1);
    draft_table_expire(table, 1000 + DRAFT_LIFE_MS);
    assert_true(draft_table_find(table, &last, &draft) && draft.n_parts == 0);
    draft_table_expire(table, 1000 + 2 * DRAFT_LIFE_MS);
    assert_false(draft_table_find(table, &last, &draft));
    draft_table_close(table);
}

#define INSTANCE NS "/agents/a/instances/i"

/* A worker runs the task t, which has no session, and drafts an answer that @client sees. */
static struct reply *follow_a_worker(struct api_fixture *f, struct event_log_client *client)
{
    struct reply *stream;

    begin_session(f);
    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":3,");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":3,\"take\":1}", 200,
                     "\"epoch\":5,");
    stream = follow(f);
    (void)api_expect(f, "POST", DRAFT, "Task-Epoch: t=5\r\n", "{\"from\":0,\"parts\":[1]}", 200,
                     NULL);
    (void)api_expect(f, "POST", NS "/tasks/t/progress", "", "{\"epoch\":5,\"progress\":1}", 200,
                     NULL);
    take_all(f, stream, client);
    expect_draft(client, "1\n");
    return stream;
}

/* Takes @stream and @client. Neither they nor a new follower show the draft. */
static void expect_no_draft(struct api_fixture *f, struct reply *stream,
                            struct event_log_client *client)
{
    take_all(f, stream, client);
    expect_draft(client, "");
    api_free(stream);
    event_log_client_return(client);
    stream = follow(f);
    take_all(f, stream, client);
    expect_draft(client, "");
    api_free(stream);
    event_log_client_close(client);
}

static void a_draft_ends_with_the_epoch_of_its_task(void **state)
{
    struct api_fixture *f = *state;
    struct event_log_client client = {0};
    struct reply *stream = follow_a_worker(f, &client);

    (void)api_expect(f, "POST", NS "/tasks/t/release", "", "{\"epoch\":5}", 200, "\"epoch\":7,");

    expect_no_draft(f, stream, &client);
    (void)api_expect(f, "POST", DRAFT, "Task-Epoch: t=7\r\n", "{\"from\":1,\"parts\":[2]}", 409,
                     "\"parts\":0");
}

static void a_draft_ends_when_its_worker_is_lost(void **state)
{
    const struct operation maintain = {.kind = OPERATION_MAINTAIN, .maintain.max_records = 100};
    struct api_fixture *f = *state;
    struct event_log_client client = {0};
    struct reply *stream = follow_a_worker(f, &client);

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, NULL);
    fake_node_operate(f->node, &maintain);

    expect_no_draft(f, stream, &client);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(parts_come_as_they_are_added_until_the_event_is_there),
        TEST(a_writer_goes_on_where_the_draft_ends),
        TEST(who_may_not_append_the_event_may_not_draft_it),
        TEST(a_draft_is_as_large_as_an_event_may_be),
        TEST(each_drafted_answer_costs_a_follower_the_same),
        TEST(many_open_drafts_are_each_sent_once),
        TEST(ended_drafts_are_looked_up_once_for_all_followers),
        TEST(a_draft_ends_when_its_event_was_rewound_before_it_was_sent),
        TEST(a_slow_follower_is_told_of_drafts_that_the_table_has_removed),
        cmocka_unit_test(old_drafts_go),
        TEST(a_draft_ends_with_the_epoch_of_its_task),
        TEST(a_draft_ends_when_its_worker_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
