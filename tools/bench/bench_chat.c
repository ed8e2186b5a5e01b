#include "tools/bench/bench_chat.h"

#include <stdlib.h>

#include "base/core/memory.h"
#include "base/text/uuid.h"

#define QUESTION_BYTES    200
#define ANSWER_BYTES      2048
#define FILL_EVENT_BYTES  40
#define TURNS_PER_SESSION 10
#define ACTIVE_SESSIONS   20000
#define USERS             1000000

#define FIRST_SESSION_MS 1700000000000U /* Timestamp in the id of session 0. */
#define SESSION_STEP_MS  10

#define TEXT_BYTES   (4U << 20)
#define WORD_BITS    14 /* The vocabulary has 2^14 words. */
#define WORD_BYTES   12
#define COMMON_WORDS 32 /* Number of most frequent words, which are kept short. */

#define AGENT "bench-chat"

/* Element @n of a fixed pseudorandom sequence (SplitMix64). */
static uint64_t scramble(uint64_t n)
{
    uint64_t x = (n + 1) * 0x9e3779b97f4a7c15;

    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
    x = (x ^ x >> 27) * 0x94d049bb133111eb;
    return x ^ x >> 31;
}

static uint64_t draw(struct bench_chat *chat)
{
    return scramble(chat->random++);
}

/* Generate chat->text. Letters have roughly English frequencies, and words follow Zipf's law. */
static void make_text(struct bench_chat *chat)
{
    static const char letters[] = "eeeeeetttttaaaaoooiiinnnsssrrrhhlldcumfpgwyb";
    char(*words)[WORD_BYTES] = memory_new_zeroed(1U << WORD_BITS, sizeof *words);

    for (unsigned i = 0; i < 1U << WORD_BITS; i++) {
        uint64_t length = 2 + draw(chat) % 3;

        length += i < COMMON_WORDS ? 0 : 1 + draw(chat) % 5;
        for (uint64_t k = 0; k < length; k++) {
            words[i][k] = letters[draw(chat) % (sizeof letters - 1)];
        }
    }
    while (chat->text.size < TEXT_BYTES) {
        uint64_t rank = UINT64_C(1) << draw(chat) % WORD_BITS;

        buffer_append_string(&chat->text, words[rank + draw(chat) % rank]);
        buffer_append_byte(&chat->text, ' ');
    }
    free(words);
}

void bench_chat_init(struct bench_chat *chat, const struct bench_options *options, uint64_t seed)
{
    *chat = (struct bench_chat){.options = options};
    bench_options_append_fields(options, &chat->fields);
    make_text(chat);
    chat->random = seed;
}

struct slice bench_chat_text(const struct bench_chat *chat)
{
    return buffer_slice(&chat->text);
}

uint64_t bench_chat_choose_session(struct bench_chat *chat, uint64_t *n_sessions)
{
    uint64_t n_active = *n_sessions < ACTIVE_SESSIONS ? *n_sessions : ACTIVE_SESSIONS;

    if (n_active == 0 || draw(chat) % TURNS_PER_SESSION == 0) {
        return (*n_sessions)++;
    }
    return *n_sessions - 1 - draw(chat) % n_active;
}

/* --- Parts of requests --- */

/* Append a UUID whose random bits are derived from @seed: version 7 with timestamp @time_ms, or
 * version 4 if @time_ms is 0. */
static void add_uuid(struct buffer *out, uint64_t seed, uint64_t time_ms)
{
    uint64_t halves[] = {scramble(2 * seed), scramble(2 * seed + 1)};
    uint8_t bytes[UUID_RAW_BYTES];
    char text[UUID_TEXT_BYTES + 1];

    if (time_ms != 0) {
        halves[0] = time_ms << 16 | halves[0] >> 48;
    }
    for (unsigned i = 0; i < UUID_RAW_BYTES; i++) {
        bytes[i] = (uint8_t)(halves[i / 8] >> (56 - 8 * (i % 8)));
    }
    uuid_format(bytes, time_ms != 0 ? 7 : 4, text);
    buffer_append(out, text, UUID_TEXT_BYTES);
}

static void add_session_id(struct bench_chat *chat, uint64_t session)
{
    add_uuid(&chat->body, USERS + session,
             chat->options->has_random_ids ? 0 : FIRST_SESSION_MS + session * SESSION_STEP_MS);
}

static void add_user_id(struct bench_chat *chat, uint64_t session)
{
    add_uuid(&chat->body, scramble(session) % USERS, 0);
}

/* Append an event's "data" member with @size bytes of text, and close the event object. */
static void add_data(struct bench_chat *chat, size_t size)
{
    buffer_append_string(&chat->body, "\"data\":{\"text\":\"");
    buffer_append(&chat->body, chat->text.data + draw(chat) % (TEXT_BYTES - size), size);
    buffer_append_string(&chat->body, "\"}}");
}

/* Append a transaction operation that adds question events to @session. Leaves the object open. */
static void add_questions(struct bench_chat *chat, uint64_t session, unsigned n_events, size_t size)
{
    struct buffer *body = &chat->body;

    buffer_append_string(body, "{\"method\":\"POST\",\"path\":\"sessions/");
    add_session_id(chat, session);
    buffer_append_string(body, "/events\",\"body\":{\"events\":[");
    for (unsigned i = 0; i < n_events; i++) {
        buffer_append_string(body, i == 0 ? "" : ",");
        buffer_append_string(body, "{\"type\":\"question\",");
        add_data(chat, size);
    }
    buffer_append_string(body, "],\"create\":{\"agent_id\":\"" AGENT "\",\"user_id\":\"");
    add_user_id(chat, session);
    buffer_append_string(body, "\"}}");
}

static void begin_request(const struct bench_chat *chat, const char *method, const char *path,
                          struct buffer *out)
{
    buffer_append_string(out, method);
    buffer_append_string(out, " /v1/namespaces/");
    buffer_append_string(out, chat->options->ns);
    buffer_append_byte(out, '/');
    buffer_append_string(out, path);
}

/* Append everything after the request target: the headers and chat->body. Unless @key_ms is 0,
 * add an idempotency key with that timestamp. */
static void end_request(struct bench_chat *chat, uint64_t key_ms, struct buffer *out)
{
    buffer_append_slice(out, buffer_slice(&chat->fields));
    if (key_ms != 0) {
        buffer_append_string(out, "Idempotency-Key: ");
        add_uuid(out, draw(chat), chat->options->has_random_keys ? 0 : key_ms);
        buffer_append_string(out, "\r\n");
    }
    if (chat->body.size > 0) {
        buffer_append_string(out, "Content-Type: application/json\r\nContent-Length: ");
        buffer_append_number(out, chat->body.size);
        buffer_append_string(out, "\r\n");
    }
    buffer_append_string(out, "\r\n");
    buffer_append_slice(out, buffer_slice(&chat->body));
    buffer_clear(&chat->body);
}

/* --- Requests --- */

void bench_chat_stats(struct bench_chat *chat, struct buffer *out)
{
    begin_request(chat, "GET", "stats", out);
    end_request(chat, 0, out);
}

/* The request is safe to retry because If-None-Match skips existing sessions. It has no
 * idempotency key, which would make the cluster store the large response for a day. */
void bench_chat_fill(struct bench_chat *chat, uint64_t first_session, uint64_t n_sessions,
                     struct buffer *out)
{
    buffer_append_string(&chat->body, "{\"ops\":[");
    for (uint64_t i = 0; i < n_sessions; i++) {
        buffer_append_string(&chat->body, i == 0 ? "" : ",");
        add_questions(chat, first_session + i, BENCH_CHAT_FILL_EVENTS, FILL_EVENT_BYTES);
        buffer_append_string(&chat->body,
                             ",\"headers\":{\"If-None-Match\":\"*\"},\"else\":\"skip\"}");
    }
    buffer_append_string(&chat->body, "]}");
    begin_request(chat, "POST", "transactions", out);
    end_request(chat, 0, out);
}

void bench_chat_register(struct bench_chat *chat, uint64_t worker, struct buffer *out)
{
    buffer_append_string(&chat->body, "{\"ttl_ms\":60000}");
    begin_request(chat, "PUT", "agents/" AGENT "/instances/w", out);
    buffer_append_number(out, worker);
    end_request(chat, 0, out);
}

void bench_chat_ask(struct bench_chat *chat, uint64_t session, uint64_t wall_ms, struct buffer *out)
{
    struct buffer *body = &chat->body;

    buffer_append_string(body, "{\"ops\":[");
    add_questions(chat, session, 1, QUESTION_BYTES);
    buffer_append_string(body, "},{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":[{"
                               "\"agent_id\":\"" AGENT "\",\"session_id\":\"");
    add_session_id(chat, session);
    buffer_append_string(body, "\",\"user_id\":\"");
    add_user_id(chat, session);
    buffer_append_string(body, "\",\"retention_ms\":");
    buffer_append_number(body, chat->options->retention_ms);
    buffer_append_string(body, "}]}}]}");
    begin_request(chat, "POST", "transactions", out);
    end_request(chat, wall_ms, out);
}

void bench_chat_poll(struct bench_chat *chat, uint64_t worker, uint64_t epoch, struct buffer *out)
{
    buffer_append_string(&chat->body, "{\"epoch\":");
    buffer_append_number(&chat->body, epoch);
    buffer_append_string(&chat->body, ",\"holding\":{},\"take\":1,\"wait_ms\":1000}");
    begin_request(chat, "POST", "agents/" AGENT "/instances/w", out);
    buffer_append_number(out, worker);
    buffer_append_string(out, "/poll");
    end_request(chat, 0, out);
}

void bench_chat_read(struct bench_chat *chat, const struct bench_chat_task *task,
                     struct buffer *out)
{
    begin_request(chat, "GET", "sessions/", out);
    buffer_append_string(out, task->session_id);
    buffer_append_string(out, "/events?order=desc&limit=");
    buffer_append_number(out, BENCH_CHAT_READ_EVENTS);
    end_request(chat, 0, out);
}

void bench_chat_answer(struct bench_chat *chat, const struct bench_chat_task *task,
                       uint64_t wall_ms, struct buffer *out)
{
    struct buffer *body = &chat->body;

    buffer_append_string(body, "{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/");
    buffer_append_string(body, task->session_id);
    buffer_append_string(body, "/events\",\"body\":{\"events\":[{");
    if (!chat->options->omits_event_ids) {
        buffer_append_string(body, "\"id\":\"");
        add_uuid(body, draw(chat), wall_ms);
        buffer_append_string(body, "\",");
    }
    buffer_append_string(body, "\"type\":\"answer\",");
    add_data(chat, ANSWER_BYTES);
    buffer_append_string(body, "]}},{\"method\":\"POST\",\"path\":\"tasks/");
    buffer_append_string(body, task->id);
    buffer_append_string(body, "/complete\",\"body\":{\"epoch\":");
    buffer_append_number(body, task->epoch);
    buffer_append_string(body, "}}]}");
    begin_request(chat, "POST", "transactions", out);
    end_request(chat, wall_ms, out);
}

void bench_chat_close(struct bench_chat *chat)
{
    buffer_close(&chat->fields);
    buffer_close(&chat->text);
    buffer_close(&chat->body);
}
