/* The change feed of a namespace: who listed something hears of every change since. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/nouns/token.h"
#include "storage/schema/feature.h"
#include "storage/state/change.h"
#include "tests/lib/api/api_fixture.h"

#define FEED  NS "/changes"
#define PIECE 16000u
#define MANY  100000u

static void turn(struct api_fixture *f)
{
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
}

static struct reply *follow(struct api_fixture *f, const char *query, const char *headers)
{
    char target[160];
    struct reply *reply;

    (void)snprintf(target, sizeof target, FEED "%s", query);
    reply = api_start(f, "GET", target, headers, slice_of(NULL, 0));
    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    assert_non_null(reply->source);
    return reply;
}

/* All that there is at the moment, without the time to return; valid until the next call. */
static const char *take(struct api_fixture *f, struct reply *reply, size_t size)
{
    static struct buffer text;

    buffer_clear(&text);
    turn(f);
    do {
        assert_true(api_read(reply, size, &text));
    } while (reply->is_resumed);
    buffer_append_byte(&text, 0);
    return strncmp((const char *)text.data, "retry: ", 7) == 0
               ? strchr((const char *)text.data, '\n') + 1
               : (const char *)text.data;
}

static void put(struct api_fixture *f, const char *target)
{
    (void)api_expect(f, "PUT", target, "", "{}", 201, NULL);
}

static unsigned long long revision(struct api_fixture *f)
{
    return strtoull(reply_header(f->last, "Holdfast-Revision"), NULL, 10);
}

static void each_change_comes_with_its_revision(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "", "");
    char expected[64];

    assert_non_null(strstr(take(f, reply, PIECE), "event: mark\n")); /* Where it begins. */
    put(f, NS "/items/web%2Ftitle");
    (void)snprintf(expected, sizeof expected, "id: %llu\ndata: {\"revision\":", revision(f));
    assert_int_equal(strncmp(take(f, reply, PIECE), expected, strlen(expected)), 0);
    put(f, NS "/items/web%2Ftitle2");
    put(f, NS "/sessions/s1");
    assert_non_null(strstr(take(f, reply, 7), /* However slowly it is read. */
                           "\"changes\":[{\"resource\":\"sessions/s1\",\"action\":\"put\"}]}\n\n"));
    api_free(reply);
}

static void a_filter_leaves_out_the_others(void **state)
{
    struct api_fixture *f = *state;
    struct reply *items = follow(f, "?prefix=items/web/&after=0", "");
    struct reply *user = follow(f, "?user_id=u1&after=0", "");
    const char *text;

    put(f, NS "/items/web%2Fa");
    put(f, NS "/items/other");
    (void)api_expect(f, "PUT", NS "/sessions/s1", "", "{\"user_id\":\"u1\"}", 201, NULL);
    text = take(f, items, PIECE);
    assert_non_null(strstr(text, "items/web/a"));
    assert_null(strstr(text, "other"));
    assert_null(strstr(text, "sessions"));
    text = take(f, user, PIECE);
    assert_non_null(strstr(text, "sessions/s1"));
    assert_null(strstr(text, "items"));
    api_free(items);
    api_free(user);
}

static void who_returns_misses_nothing(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    char headers[64];
    const char *text;

    put(f, NS "/items/a");
    (void)snprintf(headers, sizeof headers, "Last-Event-ID: %llu\r\n", revision(f));
    put(f, NS "/items/b");
    put(f, NS "/items/c");
    reply = follow(f, "", headers);
    text = take(f, reply, PIECE);
    assert_null(strstr(text, "items/a"));
    assert_non_null(strstr(text, "items/b"));
    assert_non_null(strstr(text, "items/c"));
    api_free(reply);
}

/* Of thousands of revisions none fits, and the client comes to the newest one all the same. */
static void a_filter_that_fits_nothing_goes_on(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    char expected[64];

    for (unsigned i = 0; i < 5000; i++) {
        (void)api_expect(f, "PUT", NS "/items/a", "", "1", i == 0 ? 201 : 200, NULL);
    }
    (void)snprintf(expected, sizeof expected, "id: %llu\nevent: mark\n", revision(f) / 2000 * 2000);
    reply = follow(f, "?prefix=tasks/&after=0", "");
    assert_non_null(strstr(take(f, reply, PIECE), expected));
    api_free(reply);
}

static void a_position_that_the_log_does_not_have_is_reset(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "?after=1000000", "");

    assert_non_null(strstr(take(f, reply, PIECE), "event: reset\n"));
    put(f, NS "/items/a");
    assert_non_null(strstr(take(f, reply, PIECE), "items/a"));
    api_free(reply);
}

/* @n items change, as far as the change log tells. */
static void change_items(struct api_fixture *f, unsigned n)
{
    struct state_fixture *state = f->node->state;
    struct execution execution = {.now_ms = state->now_ms, .ns.id = state_default_id(state)};
    struct slice none = slice_of(NULL, 0);

    machine_close(state->machine);
    assert_int_equal(txn_begin_write(state->store, &execution.txn, &state->error), STATUS_OK);
    for (unsigned i = 0; i < n; i++) {
        execution.revision = ++txn_state(execution.txn)->revision;
        buffer_clear(&execution.changes);
        execution.n_changes = 0;
        execution_note_change(&execution, RESOURCE_ITEM, CHANGE_PUT, slice_of_string("a"), none,
                              none);
        assert_int_equal(change_append(&execution), STATUS_OK);
    }
    txn_commit(execution.txn);
    execution_close(&execution);
    assert_int_equal(machine_open(state->store, FEATURE_LEVEL, &state->machine, &state->error),
                     STATUS_OK);
    state_flush(state);
}

/* The id of the last frame. */
static void note_position(const char *text, char *header, size_t size)
{
    unsigned long long id = 0;

    while ((text = strstr(text, "id: ")) != NULL) {
        text += 4;
        id = strtoull(text, NULL, 10);
    }
    (void)snprintf(header, size, "Last-Event-ID: %llu\r\n", id);
}

/* The client is told how far it is, though nothing fits, and so it can return. */
static void a_filter_that_fits_none_of_two_million_changes_resumes(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "?prefix=tasks/", "");
    char first[64];
    char last[64];
    const char *text;

    note_position(take(f, reply, PIECE), first, sizeof first);
    for (unsigned i = 0; i < 2 * LIMIT_CHANGES; i += MANY) {
        change_items(f, MANY);
        text = take(f, reply, PIECE);
        assert_null(strstr(text, "event: reset\n"));
    }
    note_position(text, last, sizeof last);
    api_free(reply);
    change_items(f, MANY);
    reply = follow(f, "?prefix=tasks/", last);
    assert_null(strstr(take(f, reply, PIECE), "event: reset\n"));
    api_free(reply);
    reply = follow(f, "?prefix=tasks/", first);
    assert_non_null(strstr(take(f, reply, PIECE), "event: reset\n"));
    api_free(reply);
}

static void a_position_from_before_a_restore_is_reset(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "", "");
    char position[64];

    put(f, NS "/items/a");
    note_position(take(f, reply, PIECE), position, sizeof position);
    api_free(reply);
    state_rebase(f->node->state, 1ull << 50);
    reply = follow(f, "", position);
    assert_non_null(strstr(take(f, reply, PIECE), "event: reset\n"));
    put(f, NS "/items/b");
    assert_non_null(strstr(take(f, reply, PIECE), "items/b"));
    api_free(reply);
}

static void wrong_questions_are_refused(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "GET", "/v1/namespaces/none/changes", "", NULL, "namespace-not-found", NULL);
    api_refuses(f, "GET", FEED "?after=x", "", NULL, "invalid-field", "after");
    api_refuses(f, "GET", FEED "?limit=1", "", NULL, "invalid-field", "limit");
}

/* As long as its client may read, a feed stays open. */
static void it_ends_when_the_right_is_gone(void **state)
{
    struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS),
                  .rights = {.kind = FIELD_SET, .value = slice_of_string("read:default")}},
    };
    struct api_fixture *f = *state;
    struct buffer text = BUFFER_EMPTY;
    struct reply *reply;

    f->thread.rights_wait_ms = 1;
    fake_node_operate(f->node, &put);
    reply = follow(f, "", "");
    for (unsigned i = 0; i < 1000; i++) {
        (void)take(f, reply, PIECE);
    }
    put.token.rights.value = slice_of_string("read:other");
    fake_node_operate(f->node, &put);
    while (reply->source != NULL) {
        api_turn(f);
        (void)api_read(reply, PIECE, &text);
    }
    buffer_close(&text);
    api_free(reply);
}

static void nothing_is_sent_that_follows_the_loss_of_the_right(void **state)
{
    struct operation rights = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS),
                  .rights = {.kind = FIELD_SET, .value = slice_of_string("write:other")}},
    };
    struct api_fixture *f = *state;
    struct buffer text = BUFFER_EMPTY;
    struct reply *reply = follow(f, "", "");

    (void)take(f, reply, PIECE);
    put(f, NS "/items/unsent");
    fake_node_operate(f->node, &rights);
    turn(f);

    assert_false(api_read(reply, PIECE, &text));
    assert_int_equal(text.size, 0);
    buffer_close(&text);
    api_free(reply);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(each_change_comes_with_its_revision),
        TEST(a_filter_leaves_out_the_others),
        TEST(who_returns_misses_nothing),
        TEST(a_filter_that_fits_nothing_goes_on),
        TEST(a_position_that_the_log_does_not_have_is_reset),
        TEST(a_filter_that_fits_none_of_two_million_changes_resumes),
        TEST(a_position_from_before_a_restore_is_reset),
        TEST(it_ends_when_the_right_is_gone),
        TEST(nothing_is_sent_that_follows_the_loss_of_the_right),
        TEST(wrong_questions_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
