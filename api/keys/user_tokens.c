#include "api/keys/user_tokens.h"

#include <stdlib.h>

#include <openssl/sha.h>

#include "api/keys/known_issuers.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/text/grammar.h"

#define BUCKETS 1024u
#define REFUSED 64u
#define REFUSAL "the token was rejected: "

/* A verified token in the cache. */
struct known_token {
    struct link link;         /* Position in the LRU queue, least recently used first. */
    struct known_token *next; /* The next token in the same hash bucket. */
    uint8_t hash[SHA256_DIGEST_LENGTH];
    const struct known_issuer *issuer;
    struct buffer subject;
    uint64_t expires_at_ms;
    uint64_t key; /* The fingerprint of the key that signed the token. */
};

/* A cached signature failure. The same token often recurs: a request is checked twice before it
 * is rejected, and some clients retry forever. */
struct refused_token {
    bool is_there;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct error error;
};

struct user_tokens {
    uint64_t majority_ms;
    struct known_issuers issuers;
    uint64_t now_ms;
    uint64_t missed_revision;
    unsigned n;
    struct queue used;
    struct known_token *buckets[BUCKETS];
    struct refused_token refused[REFUSED];
};

/* Derive a table index from the token's SHA-256, whose bytes are uniformly distributed. */
static unsigned number_of(const uint8_t hash[SHA256_DIGEST_LENGTH])
{
    return (unsigned)hash[0] << 8 | hash[1];
}

/* --- The cache of verified tokens --- */

static void free_token(struct known_token *token)
{
    buffer_close(&token->subject);
    free(token);
}

static void forget(struct user_tokens *tokens, struct known_token *token)
{
    struct known_token **place = &tokens->buckets[number_of(token->hash) % BUCKETS];

    while (*place != token) {
        place = &(*place)->next;
    }
    *place = token->next;
    queue_remove(&token->link);
    tokens->n--;
    free_token(token);
}

static struct known_token *look_up(struct user_tokens *tokens,
                                   const uint8_t hash[SHA256_DIGEST_LENGTH])
{
    struct known_token *token = tokens->buckets[number_of(hash) % BUCKETS];

    while (token != NULL && memcmp(token->hash, hash, sizeof token->hash) != 0) {
        token = token->next;
    }
    return token;
}

/* Cache @made, taking ownership of its buffer. If full, evicts the least recently used token. */
static struct known_token *remember(struct user_tokens *tokens, const struct known_token *made)
{
    struct known_token **bucket = &tokens->buckets[number_of(made->hash) % BUCKETS];
    struct known_token *token = memory_new(sizeof *token);

    if (tokens->n == USER_TOKENS_KEPT) {
        forget(tokens, CONTAINER_OF(queue_first(&tokens->used), struct known_token, link));
    }
    *token = *made;
    token->next = *bucket;
    *bucket = token;
    queue_push(&tokens->used, &token->link);
    tokens->n++;
    return token;
}

static void on_issuer_gone(void *data, const struct known_issuer *issuer)
{
    struct user_tokens *tokens = data;
    struct link *link = queue_first(&tokens->used);

    while (link != NULL) {
        struct known_token *token = CONTAINER_OF(link, struct known_token, link);

        link = queue_next(&tokens->used, link);
        if (token->issuer == issuer) {
            forget(tokens, token);
        }
    }
}

/* --- Verifying uncached tokens --- */

/* The inputs of one token lookup. */
struct question {
    struct view *view;
    uint64_t now_ms;
    struct slice text;
    uint8_t hash[SHA256_DIGEST_LENGTH];
};

static enum status verify_signature(struct user_tokens *tokens, const struct question *question,
                                    const struct jwt *jwt, struct known_issuer *issuer,
                                    uint64_t *key, struct error *error)
{
    struct refused_token *refused = &tokens->refused[number_of(question->hash) % REFUSED];
    const struct jwt_keys *keys;
    enum status status;

    if (refused->is_there && memcmp(refused->hash, question->hash, sizeof refused->hash) == 0) {
        *error = refused->error;
        return error->status;
    }
    keys = known_issuer_keys(issuer, question->view);
    if (keys == NULL) {
        return error_set(error, STATUS_PERMISSION, "its issuer has no key that this node can use");
    }
    status = jwt_verify(jwt, keys, key, error);
    if (status != STATUS_OK) {
        memcpy(refused->hash, question->hash, sizeof refused->hash);
        refused->error = *error;
        refused->is_there = true;
    }
    return status;
}

/* The subject must be empty or a valid user id. */
static enum status read_subject(const struct jwt *jwt, const struct known_issuer *issuer,
                                struct buffer *subject, struct error *error)
{
    jwt_append_claim(jwt, buffer_slice(&issuer->subject), subject);
    if (subject->size == 0 || grammar_is_label(buffer_slice(subject))) {
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_PERMISSION,
        "its \"%.*s\" is not a valid user id: expected 1 to 128 bytes without control characters",
        (int)issuer->subject.size, (const char *)issuer->subject.data);
}

static enum status judge(struct user_tokens *tokens, const struct question *question,
                         const struct jwt *jwt, struct known_token *made, struct error *error)
{
    struct known_issuer *issuer;
    enum status status = known_issuers_find(&tokens->issuers, jwt, &issuer, error);

    if (status == STATUS_OK) {
        status = jwt_check(jwt, question->now_ms, &made->expires_at_ms, error);
    }
    if (status == STATUS_OK) {
        status = read_subject(jwt, issuer, &made->subject, error);
    }
    if (status == STATUS_OK) {
        status = verify_signature(tokens, question, jwt, issuer, &made->key, error);
        tokens->missed_revision = status == STATUS_OK ? 0 : issuer->revision;
    }
    if (status == STATUS_OK) {
        made->issuer = issuer;
    }
    return status;
}

/* Verify the token and add it to the cache. On success, @token points to the cache entry. */
static enum status verify(struct user_tokens *tokens, const struct question *question,
                          struct known_token **token, struct error *error)
{
    struct known_token made = {0};
    struct jwt jwt;
    enum status status;

    if (jwt_read(question->text, &jwt, error) != STATUS_OK) {
        (void)error_prefix(error, "it is not a signed JWT, and does not begin with holdfast_");
        return STATUS_NOT_FOUND;
    }
    memcpy(made.hash, question->hash, sizeof made.hash);
    status = judge(tokens, question, &jwt, &made, error);
    jwt_close(&jwt);
    if (status != STATUS_OK) {
        buffer_close(&made.subject);
        return status;
    }
    *token = remember(tokens, &made);
    return STATUS_OK;
}

/* --- Lookup --- */

void user_tokens_set_time(struct user_tokens *tokens, uint64_t majority_ms, uint64_t now_ms)
{
    tokens->majority_ms = majority_ms;
    tokens->now_ms = now_ms;
}

/* Return the time for expiry checks: the majority clock if known. Otherwise it is cluster time,
 * taken from @view if that has a current time, and never earlier than the state's time. */
static uint64_t time_now(const struct user_tokens *tokens, const struct view *view)
{
    uint64_t now_ms = view->now_ms != 0 ? view->now_ms : tokens->now_ms;

    if (tokens->majority_ms != 0) {
        return tokens->majority_ms;
    }
    return now_ms > view->state->time_ms ? now_ms : view->state->time_ms;
}

static enum status refresh_issuers(struct user_tokens *tokens, struct view *view)
{
    uint64_t revision = tokens->issuers.revision;
    enum status status = known_issuers_refresh(&tokens->issuers, view, on_issuer_gone, tokens);

    if (tokens->issuers.revision != revision) {
        /* The keys may have changed, so the cached signature failures are stale. */
        memset(tokens->refused, 0, sizeof tokens->refused);
    }
    return status;
}

enum status user_tokens_find(struct user_tokens *tokens, struct view *view, struct slice text,
                             struct user *user, struct error *error)
{
    struct question question = {.view = view, .now_ms = time_now(tokens, view), .text = text};
    struct known_token *token;
    struct error reason;
    enum status status = refresh_issuers(tokens, view);

    if (status != STATUS_OK) {
        return status;
    }
    if (tokens->issuers.n == 0) {
        return error_set(error, STATUS_NOT_FOUND,
                         REFUSAL "it does not begin with holdfast_, and the cluster has no issuer");
    }
    (void)SHA256(text.data, text.size, question.hash); /* SHA256() returns question.hash. */
    token = look_up(tokens, question.hash);
    if (token != NULL && jwt_has_expired(token->expires_at_ms, question.now_ms)) {
        forget(tokens, token);
        token = NULL; /* verify() then rejects the expired token with the usual error. */
    }
    if (token == NULL) {
        status = verify(tokens, &question, &token, &reason);
    }
    if (status != STATUS_OK) {
        return status != STATUS_PERMISSION && status != STATUS_NOT_FOUND
                   ? status
                   : error_set(error, status, REFUSAL "%s", reason.text);
    }
    queue_remove(&token->link);
    queue_push(&tokens->used, &token->link);
    *user = (struct user){
        .issuer = buffer_slice(&token->issuer->name),
        .subject = buffer_slice(&token->subject),
        .claim = buffer_slice(&token->issuer->subject),
        .rights = buffer_slice(&token->issuer->rights),
        .revision = token->issuer->revision,
        .expires_at_ms = token->expires_at_ms,
        .voucher = {.terms = token->issuer->terms, .key = token->key},
    };
    return STATUS_OK;
}

bool user_tokens_is_vouched(struct user_tokens *tokens, struct view *view, struct slice name,
                            struct request_voucher voucher)
{
    if (refresh_issuers(tokens, view) != STATUS_OK) {
        return false;
    }
    for (unsigned i = 0; i < tokens->issuers.n; i++) {
        struct known_issuer *issuer = tokens->issuers.list[i];

        if (issuer->terms == voucher.terms && slice_equals(buffer_slice(&issuer->name), name)) {
            const struct jwt_keys *keys = known_issuer_keys(issuer, view);

            return keys != NULL && jwt_keys_have(keys, voucher.key);
        }
    }
    return false;
}

uint64_t user_tokens_take_miss(struct user_tokens *tokens)
{
    uint64_t revision = tokens->missed_revision;

    tokens->missed_revision = 0;
    return revision;
}

/* --- Creation and destruction --- */

struct user_tokens *user_tokens_create(void)
{
    struct user_tokens *tokens = memory_new_zeroed(1, sizeof *tokens);

    queue_init(&tokens->used);
    return tokens;
}

void user_tokens_destroy(struct user_tokens *tokens)
{
    if (tokens == NULL) {
        return;
    }
    for (unsigned i = 0; i < BUCKETS; i++) {
        struct known_token *token = tokens->buckets[i];

        while (token != NULL) {
            struct known_token *next = token->next;

            free_token(token);
            token = next;
        }
    }
    known_issuers_close(&tokens->issuers);
    free(tokens);
}
