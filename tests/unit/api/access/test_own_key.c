/* The idempotency keys of tokens: stored in the order of time, and executed once in an upgrade. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "api/access/own_key.h"
#include "base/text/hex.h"
#include "base/text/uuid.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/walked_counters.h"

#define ANN     "holdfast_test-a"
#define BOB     "holdfast_test-b"
#define ORDERED "018bcfe5-6800-7abc-8def-0123456789ab"
#define RANDOM  "018bcfe5-6800-4abc-8def-0123456789ab"
#define COUNTER NS "/items/n?add=1"

/* While true, commands are built as they were at level 2, and as old logs hold them. */
static bool is_at_level_2;

void __real_own_key_set(const struct request *request, struct slice key, struct arena *arena,
                        struct command *command);
void __wrap_own_key_set(const struct request *request, struct slice key, struct arena *arena,
                        struct command *command);

void __wrap_own_key_set(const struct request *request, struct slice key, struct arena *arena,
                        struct command *command)
{
    __real_own_key_set(request, key, arena, command);
    if (is_at_level_2) {
        if (request->caller_size == 0) {
            command->idempotency_key = key;
        }
        command->has_key_time = false;
        command->key_time_ms = 0;
    }
}

static void set_level(struct api_fixture *f, uint8_t level)
{
    fake_node_operate(f->node,
                      &(struct operation){.kind = OPERATION_FEATURE_RAISE, .feature_level = level});
}

static void add_token(struct api_fixture *f, const char *target, const char *secret)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char digits[2 * sizeof hash + 1];
    char body[160];

    hex_text(SHA256((const uint8_t *)secret, strlen(secret), hash), sizeof hash, digits);
    (void)snprintf(body, sizeof body, "{\"rights\":[\"write:default\"],\"sha256\":[\"%s\"]}",
                   digits);
    (void)api_expect(f, "PUT", target, "", body, 201, NULL);
}

/* A cluster at level 2. */
static int set_up(void **state)
{
    struct api_fixture *f;

    if (api_setup(state) != 0) {
        return -1;
    }
    f = *state;
    f->link = LINK_PRIVATE;
    state_free(f->node->state);
    f->node->state = state_new();
    f->thread.store = f->node->state->store;
    is_at_level_2 = true;
    set_level(f, 2);
    add_token(f, "/v1/tokens/ann", ANN);
    add_token(f, "/v1/tokens/bob", BOB);
    return 0;
}

static void upgrade(struct api_fixture *f)
{
    set_level(f, FEATURE_LEVEL_ORDERED_KEYS);
    is_at_level_2 = false;
}

static const char *sent_by(const char *secret, const char *key)
{
    static char headers[256];

    (void)snprintf(headers, sizeof headers, "Authorization: Bearer %s\r\nIdempotency-Key: %s\r\n",
                   secret, key);
    return headers;
}

static void expect_count(struct api_fixture *f, const char *secret, const char *key,
                         const char *count, bool is_replayed)
{
    struct reply *reply = api_call(f, "POST", COUNTER, sent_by(secret, key), NULL);

    assert_in_range(reply->status, 200, 201);
    assert_non_null(strstr(reply_body(reply), count));
    assert_int_equal(reply_header(reply, "Idempotency-Replayed") != NULL, is_replayed);
}

static void a_request_from_before_the_upgrade_is_not_executed_again(void **state)
{
    struct api_fixture *f = *state;

    expect_count(f, ANN, ORDERED, "\"value\":1", false);
    expect_count(f, ANN, RANDOM, "\"value\":2", false);
    upgrade(f);
    expect_count(f, ANN, ORDERED, "\"value\":1", true);
    expect_count(f, ANN, RANDOM, "\"value\":2", true);
    api_refuses(f, "POST", NS "/items/other?add=1", sent_by(ANN, ORDERED), NULL,
                "idempotency-key-reused", NULL);
}

static void an_anonymous_key_from_before_the_upgrade_is_still_found(void **state)
{
    static const char key[] =
        "Idempotency-Key: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08\r\n";
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", COUNTER, key, NULL, 201, NULL);
    upgrade(f);
    (void)api_expect(f, "POST", COUNTER, key, NULL, 201, NULL);
    assert_non_null(reply_header(f->last, "Idempotency-Replayed"));
}

/* Two repetitions are made at level 2, and executed after a request of level 3. */
static void a_node_that_has_not_seen_the_upgrade_executes_nothing_twice(void **state)
{
    struct api_fixture *f = *state;
    struct reply *of_old;
    struct reply *of_new;

    expect_count(f, BOB, ORDERED, "\"value\":1", false);
    f->node->holds_submissions = true;
    of_old = api_start(f, "POST", COUNTER, sent_by(BOB, ORDERED), slice_of(NULL, 0));
    of_new = api_start(f, "POST", COUNTER, sent_by(ANN, ORDERED), slice_of(NULL, 0));
    f->node->holds_submissions = false;
    upgrade(f);
    expect_count(f, ANN, ORDERED, "\"value\":2", false);

    fake_node_release(f->node);
    api_finish(f, of_old);
    api_finish(f, of_new);
    assert_non_null(reply_header(of_old, "Idempotency-Replayed"));
    assert_int_equal(of_new->status, 503);
    assert_non_null(strstr(reply_body(of_new), "not-ready"));
    api_free(of_old);
    api_free(of_new);
    expect_count(f, ANN, ORDERED, "\"value\":2", true);
    (void)api_expect(f, "GET", NS "/items/n", "", NULL, 200, "2");
}

static void two_tokens_with_one_key_get_their_own_answers(void **state)
{
    struct api_fixture *f = *state;

    upgrade(f);
    expect_count(f, ANN, ORDERED, "\"value\":1", false);
    expect_count(f, BOB, ORDERED, "\"value\":2", false);
    expect_count(f, ANN, ORDERED, "\"value\":1", true);
    expect_count(f, BOB, ORDERED, "\"value\":2", true);
}

static void answers_are_stored_in_the_order_of_their_keys(void **state)
{
    struct api_fixture *f = *state;
    struct state_fixture *stored = f->node->state;
    struct key prefix = key_prefix_of_id(KEY_IDEMPOTENCY, state_default_id(stored));
    struct idempotency_record record;
    char key[UUID_TEXT_BYTES + 1];
    uint64_t expires_at_ms = 0;
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    struct txn *txn;

    upgrade(f);
    for (unsigned i = 0; i < 300; i++) {
        uuid_make_ordered(++stored->now_ms, key);
        expect_count(f, i % 2 == 0 ? ANN : BOB, key, "value", false);
    }
    txn = state_view(stored)->txn;
    assert_int_equal(cursor_open(txn, &cursor), STATUS_OK);
    assert_int_equal(cursor_seek(cursor, key_slice(&prefix), &found, &payload), STATUS_OK);
    for (unsigned i = 0; i < 300; i++) {
        struct slice name;
        uint64_t id;

        assert_true(key_parse_id_name(found, KEY_IDEMPOTENCY, &id, &name));
        assert_int_equal(idempotency_find(txn, id, name, 0, &record), STATUS_OK);
        assert_true(record.expires_at_ms > expires_at_ms);
        expires_at_ms = record.expires_at_ms;
        assert_int_equal(cursor_next(cursor, &found, &payload), STATUS_OK);
    }
    cursor_close(cursor);
    state_view_end(stored);
}

static void a_key_can_be_used_again_after_a_day(void **state)
{
    struct api_fixture *f = *state;
    struct state_fixture *stored = f->node->state;
    char difference[700];

    expect_count(f, ANN, ORDERED, "\"value\":1", false);
    upgrade(f);
    stored->now_ms += LIMIT_IDEMPOTENCY_MS;
    expect_count(f, ANN, ORDERED, "\"value\":2", false);
    stored->now_ms += LIMIT_IDEMPOTENCY_MS - 1;
    expect_count(f, ANN, ORDERED, "\"value\":2", true);
    stored->now_ms++;
    expect_count(f, ANN, ORDERED, "\"value\":3", false);
    assert_true(counters_are_exact(state_view(stored)->txn, difference, sizeof difference));
    state_view_end(stored);

    fake_node_pass(f->node, LIMIT_IDEMPOTENCY_MS);
    assert_int_equal(state_count(stored, KEY_IDEMPOTENCY), 0);
    assert_int_equal(state_counters(stored).answer_bytes, 0);
}

static void only_a_uuid_of_version_7_has_a_time(void **state)
{
    static const char *const others[] = {
        RANDOM,
        "018bcfe5-6800-7abc-8def-0123456789ab0",
        "018bcfe5-6800-7abc-8def-0123456789a",
        "018bcfe5-6800-7abc-8def-0123456789ag",
        "018bcfe5_6800-7abc-8def-0123456789ab",
        "",
    };

    (void)state;
    assert_int_equal(uuid_time_ms(slice_of_string(ORDERED)), 0x018bcfe56800);
    assert_int_equal(uuid_time_ms(slice_of_string("FFFFFFFF-FFFF-7ABC-8DEF-0123456789AB")),
                     0xffffffffffff);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_int_equal(uuid_time_ms(slice_of_string(others[i])), 0);
    }
}

static enum status decode_with_time(const char *key, uint64_t time_ms)
{
    struct operation operation = item_delete("a");
    struct command command = {.ns = slice_of_string("default"),
                              .idempotency_key = slice_of_string(key),
                              .n_operations = 1,
                              .operations = &operation,
                              .has_key_time = true,
                              .key_time_ms = time_ms};
    struct buffer bytes = BUFFER_EMPTY;
    enum status status;

    command_encode(&command, &bytes);
    status = command_decode(buffer_slice(&bytes), &command, NULL);
    if (status == STATUS_OK) {
        assert_int_equal(command.key_time_ms, time_ms);
        command_close(&command);
    }
    buffer_close(&bytes);
    return status;
}

static void a_command_has_a_time_of_48_bits_only_with_a_hash(void **state)
{
    static const char hash[] = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";

    (void)state;
    assert_int_equal(decode_with_time(hash, 0xffffffffffff), STATUS_OK);
    assert_int_equal(decode_with_time(hash, 0xffffffffffff + 1), STATUS_CORRUPT);
    assert_int_equal(decode_with_time(hash + 1, 1), STATUS_CORRUPT);
    assert_int_equal(decode_with_time("", 1), STATUS_CORRUPT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_request_from_before_the_upgrade_is_not_executed_again),
        TEST(an_anonymous_key_from_before_the_upgrade_is_still_found),
        TEST(a_node_that_has_not_seen_the_upgrade_executes_nothing_twice),
        TEST(two_tokens_with_one_key_get_their_own_answers),
        TEST(answers_are_stored_in_the_order_of_their_keys),
        TEST(a_key_can_be_used_again_after_a_day),
        cmocka_unit_test(only_a_uuid_of_version_7_has_a_time),
        cmocka_unit_test(a_command_has_a_time_of_48_bits_only_with_a_hash),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
