/* What a chat turn writes to LMDB and keeps there, counted in pages.
 *
 * A turn is a question with a task, a poll, and an answer that completes the task, sent with a
 * token as the client libraries send them. The turns of the first day are followed by as many on
 * the second day, so that an old idempotency key expires for each new one. That is the steady
 * state, and its flushes and its growth are counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>
#include <lmdb.h>
#include <openssl/sha.h>
#include <xxhash.h>

#include "base/text/hex.h"
#include "base/text/uuid.h"
#include "storage/schema/keys.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/base/patience.h"

#define SECRET          "holdfast_test"
#define TURN_MS         50
#define TURNS_PER_FLUSH 120
#define TURNS_PER_CHAT  10 /* On average. */
#define QUESTION_BYTES  200
#define ANSWER_BYTES    2048
#define TEXT_BYTES      (1u << 20)
#define PAGE_BYTES      4096

#define MOST_FLUSHED_PAGES 8
#define MOST_KEPT_BYTES    2600

struct chats {
    struct api_fixture *f;
    uint64_t draws;
    uint64_t n_open; /* Sessions in use at a time. */
    uint64_t n_turns;
    uint64_t worker_epoch;
    uint64_t flushed_bytes;
    char text[TEXT_BYTES];
};

static uint64_t scramble(uint64_t number, uint64_t seed)
{
    return XXH3_64bits_withSeed(&number, sizeof number, seed);
}

static uint64_t draw(struct chats *chats)
{
    return scramble(chats->draws++, 0);
}

/* Words with the frequencies of Zipf's law, which compress like English. */
static void make_text(struct chats *chats)
{
    static const char letters[] = "eeeeeetttttaaaaoooiiinnnsssrrrhhlldcumfpgwyb";
    size_t size = 0;

    while (size < TEXT_BYTES - 16) {
        uint64_t band = (uint64_t)1 << draw(chats) % 14;
        uint64_t word = band + draw(chats) % band;
        uint64_t length = 2 + scramble(word, 1) % 3 + (word < 32 ? 0 : 1 + scramble(word, 2) % 5);

        for (uint64_t i = 0; i < length; i++) {
            chats->text[size++] = letters[scramble(word, 3 + i) % (sizeof letters - 1)];
        }
        chats->text[size++] = ' ';
    }
}

static const char *some_text(struct chats *chats)
{
    return chats->text + draw(chats) % (TEXT_BYTES - 2 * ANSWER_BYTES);
}

/* A UUID of version 7. */
static void make_id(uint64_t time_ms, uint64_t random, char id[UUID_TEXT_BYTES + 1])
{
    (void)snprintf(id, UUID_TEXT_BYTES + 1, "%08x-%04x-7%03x-8%03x-%012llx",
                   (uint32_t)(time_ms >> 16), (uint16_t)time_ms, (unsigned)(random >> 52),
                   (unsigned)(scramble(random, 1) >> 52),
                   (unsigned long long)random & 0xffffffffffff);
}

static const char *post(struct chats *chats, const char *target, bool has_key, const char *body)
{
    char headers[160] = "Authorization: Bearer " SECRET "\r\n";
    char key[UUID_TEXT_BYTES + 1];
    struct reply *reply;

    if (has_key) {
        make_id(chats->f->node->state->now_ms, draw(chats), key);
        (void)snprintf(headers, sizeof headers,
                       "Authorization: Bearer " SECRET "\r\nIdempotency-Key: %s\r\n", key);
    }
    reply = api_call(chats->f, "POST", target, headers, body);
    if (reply->status != 200) {
        fail_msg("%s: %s", target, reply_body(reply));
    }
    return reply_body(reply);
}

static const char *after(const char *json, const char *name)
{
    const char *found = strstr(json, name);

    assert_non_null(found);
    return found + strlen(name);
}

static void take_turn(struct chats *chats)
{
    uint64_t number = chats->n_turns++ / TURNS_PER_CHAT + draw(chats) % chats->n_open;
    char session[UUID_TEXT_BYTES + 1];
    char user[UUID_TEXT_BYTES + 1];
    char draft[UUID_TEXT_BYTES + 1];
    char body[2 * ANSWER_BYTES];
    const char *task;

    make_id(STATE_START_MS + number * TURNS_PER_CHAT * TURN_MS, scramble(number, 2), session);
    make_id(scramble(number, 3), scramble(number, 4), user);
    (void)snprintf(body, sizeof body,
                   "{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/%s/events\",\"body\":{"
                   "\"create\":{\"agent_id\":\"chat\",\"user_id\":\"%s\"},\"events\":[{\"type\":"
                   "\"message\",\"data\":{\"role\":\"user\",\"text\":\"%.*s\"}}]}},{\"method\":"
                   "\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":[{\"agent_id\":\"chat\","
                   "\"session_id\":\"%s\",\"user_id\":\"%s\",\"retention_ms\":60000}]}}]}",
                   session, user, QUESTION_BYTES, some_text(chats), session, user);
    (void)post(chats, NS "/transactions", true, body);

    (void)snprintf(body, sizeof body, "{\"epoch\":%llu,\"holding\":{},\"take\":1}",
                   (unsigned long long)chats->worker_epoch);
    task = post(chats, NS "/agents/chat/instances/w/poll", false, body);

    make_id(chats->f->node->state->now_ms, draw(chats), draft);
    (void)snprintf(body, sizeof body,
                   "{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/%s/events\",\"body\":{"
                   "\"events\":[{\"id\":\"%s\",\"type\":\"message\","
                   "\"data\":{\"role\":\"assistant\",\"text\":"
                   "\"%.*s\"}}]}},{\"method\":\"POST\",\"path\":\"tasks/%.36s/complete\",\"body\":{"
                   "\"epoch\":%llu}}]}",
                   session, draft, ANSWER_BYTES, some_text(chats), after(task, "\"id\":\""),
                   strtoull(after(task, "\"epoch\":"), NULL, 10));
    (void)post(chats, NS "/transactions", true, body);
}

/* What this thread has passed to write calls. */
static uint64_t written_bytes(void)
{
    FILE *file = fopen("/proc/thread-self/io", "re");
    char text[512] = "";

    assert_non_null(file);
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    assert_int_equal(fclose(file), 0);
    return strtoull(after(text, "wchar: "), NULL, 10);
}

static void flush(struct chats *chats)
{
    struct state_fixture *state = chats->f->node->state;
    uint64_t before;

    (void)state_maintain(state, LIMIT_MAINTENANCE_RECORDS);
    before = written_bytes();
    state_flush(state);
    chats->flushed_bytes += written_bytes() - before;
}

static void take_turns(struct chats *chats, uint64_t n)
{
    for (uint64_t i = 1; i <= n; i++) {
        chats->f->node->state->now_ms += TURN_MS;
        take_turn(chats);
        if (i % TURNS_PER_FLUSH == 0 || i == n) {
            flush(chats);
        }
    }
}

/* The pages that hold records, however full they are. */
static uint64_t stored_bytes(const struct state_fixture *state)
{
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi tree;
    MDB_stat stat;

    assert_int_equal(mdb_env_create(&env), 0);
    assert_int_equal(mdb_env_set_maxdbs(env, 2), 0);
    assert_int_equal(mdb_env_open(env, state->directory, MDB_RDONLY | MDB_NOLOCK, 0), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, MDB_RDONLY, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, "state", 0, &tree), 0);
    assert_int_equal(mdb_stat(txn, tree, &stat), 0);
    mdb_txn_abort(txn);
    mdb_env_close(env);
    return (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) * stat.ms_psize;
}

static void begin(struct chats *chats)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char digits[2 * sizeof hash + 1];
    char body[160];
    struct reply *reply;

    make_text(chats);
    chats->f->link = LINK_PRIVATE;
    (void)SHA256((const uint8_t *)SECRET, strlen(SECRET), hash);
    hex_text(hash, sizeof hash, digits);
    (void)snprintf(body, sizeof body, "{\"rights\":[\"write:default\"],\"sha256\":[\"%s\"]}",
                   digits);
    (void)api_expect(chats->f, "PUT", "/v1/tokens/app", "", body, 201, NULL);
    reply = api_expect(chats->f, "PUT", NS "/agents/chat/instances/w", "", "{}", 201, NULL);
    chats->worker_epoch = strtoull(after(reply_body(reply), "\"epoch\":"), NULL, 10);
    (void)api_expect(chats->f, "PUT", "/v1/tokens/anonymous", "", "{\"rights\":[]}", 201, NULL);
}

static void a_turn_flushes_few_pages_and_keeps_few_bytes(void **state)
{
    const uint64_t turns_per_day = test_rounds(15000, 50000);
    struct chats *chats;
    struct state_fixture *stored;
    double flushed_pages;
    uint64_t first_day_bytes;
    uint64_t second_day_bytes;
    uint64_t kept_bytes;

    if (sysconf(_SC_PAGESIZE) != PAGE_BYTES) {
        skip(); /* LMDB has the pages of the system. */
    }
    chats = calloc(1, sizeof *chats);
    assert_non_null(chats);
    chats->f = *state;
    chats->n_open = turns_per_day / TURNS_PER_CHAT;
    stored = chats->f->node->state;
    begin(chats);
    take_turns(chats, turns_per_day);
    first_day_bytes = stored_bytes(stored);

    stored->now_ms += LIMIT_IDEMPOTENCY_MS - turns_per_day * TURN_MS;
    flush(chats);
    chats->flushed_bytes = 0;
    take_turns(chats, turns_per_day);
    flushed_pages = (double)chats->flushed_bytes / PAGE_BYTES / (double)turns_per_day;
    assert_int_equal(state_count(stored, KEY_IDEMPOTENCY), 2 * turns_per_day);
    second_day_bytes = stored_bytes(stored);
    kept_bytes = (second_day_bytes - first_day_bytes) / turns_per_day;

    stored->now_ms += LIMIT_IDEMPOTENCY_MS;
    flush(chats);
    assert_int_equal(state_counters(stored).events, 2 * chats->n_turns);
    assert_int_equal(state_counters(stored).answer_bytes, 0);

    print_message("per turn: %.1f pages flushed, %llu bytes kept, and %llu more for up to a day\n",
                  flushed_pages, (unsigned long long)kept_bytes,
                  (unsigned long long)((second_day_bytes - stored_bytes(stored)) / turns_per_day));
    assert_true(flushed_pages > 0 && flushed_pages <= MOST_FLUSHED_PAGES);
    assert_in_range(kept_bytes, 1, MOST_KEPT_BYTES);
    free(chats);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_turn_flushes_few_pages_and_keeps_few_bytes, api_setup,
                                        api_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
