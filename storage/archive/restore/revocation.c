#include "storage/archive/restore/revocation.h"

#include <jansson.h>

#include "base/text/timestamp.h"
#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"

/* --- What was taken --- */

enum loss {
    LOSS_DELETED,
    LOSS_ALL_SECRETS,
    LOSS_REPLACED,
    LOSS_OPENNESS,
    LOSS_SECRET,
    LOSS_RIGHTS,
    LOSS_LIFETIME,
    LOSS_URL,
    LOSS_KEYS,
    LOSS_AUDIENCES,
    LOSS_ORIGINS,
    LOSSES
};

/* After one of the first few losses, nothing is left. */
#define LOSS_LAST_TOTAL LOSS_OPENNESS

static const char *const loss_texts[LOSSES] = {
    [LOSS_DELETED] = "was deleted",
    [LOSS_ALL_SECRETS] = "lost its old secret",
    [LOSS_REPLACED] = "got other keys, audiences or claims",
    [LOSS_OPENNESS] = "began to restrict requests without a token",
    [LOSS_SECRET] = "lost one of its two secrets",
    [LOSS_RIGHTS] = "lost rights",
    [LOSS_LIFETIME] = "got an earlier expiry",
    [LOSS_URL] = "lost its keys_url",
    [LOSS_KEYS] = "lost keys",
    [LOSS_AUDIENCES] = "lost audiences",
    [LOSS_ORIGINS] = "lost origins",
};

struct losses {
    uint64_t now_ms; /* The time of the change that is being looked at. */
    bool has[LOSSES];
    uint64_t first_ms[LOSSES];
    bool has_any;
    bool is_total;
};

static void note_if(struct losses *losses, bool is_lost, enum loss loss)
{
    if (is_lost && !losses->has[loss] && !losses->is_total) {
        losses->has[loss] = true;
        losses->first_ms[loss] = losses->now_ms;
        losses->has_any = true;
        losses->is_total = loss <= LOSS_LAST_TOTAL;
    }
}

static void describe(const char *noun, struct slice name, const struct losses *losses,
                     struct buffer *line)
{
    const char *separator = "";
    char time_text[TIMESTAMP_BYTES];

    buffer_append_format(line, "%s \"%.*s\"", noun, (int)name.size, (const char *)name.data);
    for (enum loss loss = 0; loss < LOSSES; loss++) {
        if (losses->has[loss] && (!losses->is_total || loss <= LOSS_LAST_TOTAL)) {
            timestamp_format(losses->first_ms[loss], time_text);
            buffer_append_format(line, "%s %s at %s", separator, loss_texts[loss], time_text);
            separator = ",";
        }
    }
    if (losses->has[LOSS_ALL_SECRETS] || losses->has[LOSS_REPLACED]) {
        buffer_append_string(line, "; --yes deletes it");
    } else if (losses->has[LOSS_OPENNESS]) {
        buffer_append_string(line, "; --yes leaves them no rights");
    }
}

static void encode(struct operation *operation, struct buffer *bytes)
{
    command_encode(&(struct command){.n_operations = 1, .operations = operation}, bytes);
}

static struct text_field field_if(bool is_set, const struct buffer *value)
{
    return is_set ? (struct text_field){FIELD_SET, buffer_slice(value)} : (struct text_field){0};
}

static void replace(struct buffer *old, struct buffer *kept)
{
    buffer_close(old);
    *old = buffer_take(kept);
}

/* Such a write cannot have changed what existed at the restored point. */
static bool only_creates(const struct operation *operation)
{
    return operation->preconditions.if_none_match.kind == CONDITION_ANY;
}

/* Each restrict_*() function keeps what is also in @limit, and returns true if that is less. */

static bool restrict_rights(struct buffer *rights, struct slice limit)
{
    struct buffer kept = BUFFER_EMPTY;
    const bool is_less = rights_restrict(buffer_slice(rights), limit, &kept);

    replace(rights, &kept);
    return is_less;
}

/* --- Tokens --- */

struct token {
    struct buffer rights;
    struct buffer hashes;
    uint64_t expires_at_ms; /* 0: never. */
    struct losses losses;
};

static bool restrict_hashes(struct buffer *hashes, struct slice limit)
{
    struct buffer kept = BUFFER_EMPTY;
    const size_t size = hashes->size;

    for (size_t at = 0; at < size; at += TOKEN_HASH_BYTES) {
        for (size_t other = 0; other < limit.size; other += TOKEN_HASH_BYTES) {
            if (memcmp(hashes->data + at, limit.data + other, TOKEN_HASH_BYTES) == 0) {
                buffer_append(&kept, hashes->data + at, TOKEN_HASH_BYTES);
            }
        }
    }
    replace(hashes, &kept);
    return hashes->size < size;
}

static void restrict_token(struct token *token, const struct token_operation *given)
{
    struct losses *losses = &token->losses;
    const uint64_t expires_at_ms = losses->now_ms + given->ttl.ms;

    if (given->hashes.kind == FIELD_SET && restrict_hashes(&token->hashes, given->hashes.value)) {
        note_if(losses, true, token->hashes.size == 0 ? LOSS_ALL_SECRETS : LOSS_SECRET);
    }
    if (given->rights.kind == FIELD_SET) {
        note_if(losses, restrict_rights(&token->rights, given->rights.value), LOSS_RIGHTS);
    }
    if (given->ttl.kind == TTL_SET &&
        (token->expires_at_ms == 0 || expires_at_ms < token->expires_at_ms)) {
        token->expires_at_ms = expires_at_ms;
        note_if(losses, true, LOSS_LIFETIME);
    }
}

/* @now_ms is the time at which the command will be executed. */
static void encode_token(const struct token *token, struct slice name, uint64_t now_ms,
                         struct buffer *bytes)
{
    const bool *has = token->losses.has;
    struct operation operation = {.kind = OPERATION_TOKEN_DELETE, .token.name = name};

    if (!token->losses.is_total) {
        operation.kind = OPERATION_TOKEN_PATCH;
        operation.token.rights = field_if(has[LOSS_RIGHTS], &token->rights);
        operation.token.hashes = field_if(has[LOSS_SECRET], &token->hashes);
    }
    if (!token->losses.is_total && has[LOSS_LIFETIME]) {
        const uint64_t ttl_ms = token->expires_at_ms > now_ms ? token->expires_at_ms - now_ms : 1;

        operation.token.ttl = (struct ttl){TTL_SET, ttl_ms < LIMIT_TTL_MS ? ttl_ms : LIMIT_TTL_MS};
    }
    encode(&operation, bytes);
}

/* Without the entry "anonymous", requests without a token have all rights from trusted places, and
 * none from elsewhere. An entry applies everywhere, so only one without rights adds nothing. */
static void close_if_restricted(const struct later_change *changes, size_t n,
                                struct revocation *revocation)
{
    struct losses losses = {.has_any = false};

    for (size_t i = 0; i < n; i++) {
        const struct operation operation = later_operation(&changes[i]);
        const struct text_field *rights = &operation.token.rights;

        losses.now_ms = changes[i].time_ms;
        note_if(&losses,
                rights->kind == FIELD_SET &&
                    !rights_include(rights->value, RIGHT_ADMIN, slice_of(NULL, 0)),
                LOSS_OPENNESS);
    }
    if (losses.has_any) {
        encode(&(struct operation){.kind = OPERATION_TOKEN_PUT,
                                   .token = {.name = changes->name, .rights.kind = FIELD_SET}},
               &revocation->command);
        describe("token", changes->name, &losses, &revocation->description);
    }
}

enum status revocation_of_token(struct view *view, const struct later_change *changes, size_t n,
                                struct revocation *revocation)
{
    const bool is_anonymous = slice_equals_string(changes->name, TOKEN_ANONYMOUS);
    struct token token = {.expires_at_ms = 0};
    struct token_row row;
    const enum status status = view_token(view, changes->name, &row);

    if (status == STATUS_NOT_FOUND && is_anonymous) {
        close_if_restricted(changes, n, revocation);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    buffer_append_slice(&token.rights, row.rights);
    buffer_append(&token.hashes, row.hashes, (size_t)row.n_hashes * TOKEN_HASH_BYTES);
    token.expires_at_ms = row.expires_at_ms;
    for (size_t i = 0; i < n; i++) {
        const struct operation operation = later_operation(&changes[i]);

        token.losses.now_ms = changes[i].time_ms;
        if (operation.kind == OPERATION_TOKEN_DELETE) {
            note_if(&token.losses, !is_anonymous, LOSS_DELETED);
        } else if (!only_creates(&operation)) {
            restrict_token(&token, &operation.token);
        }
    }
    if (token.losses.has_any) {
        encode_token(&token, changes->name, view->state->time_ms, &revocation->command);
        describe("token", changes->name, &token.losses, &revocation->description);
    }
    buffer_close(&token.rights);
    buffer_close(&token.hashes);
    return STATUS_OK;
}

/* --- Issuers --- */

struct issuer {
    struct issuer_row row; /* At the restored point. */
    struct buffer audience;
    struct buffer keys;
    struct buffer rights;
    struct buffer origins;
    struct losses losses;
};

static bool has_word(struct slice words, char separator, struct slice word)
{
    while (words.size > 0) {
        if (slice_equals(slice_take_until(&words, separator), word)) {
            return true;
        }
    }
    return false;
}

static bool restrict_words(struct buffer *words, char separator, struct slice limit)
{
    struct slice rest = buffer_slice(words);
    struct buffer kept = BUFFER_EMPTY;
    bool is_less = false;

    while (rest.size > 0) {
        const struct slice word = slice_take_until(&rest, separator);

        if (!has_word(limit, separator, word)) {
            is_less = true;
            continue;
        }
        buffer_append(&kept, &separator, kept.size > 0 ? 1 : 0);
        buffer_append_slice(&kept, word);
    }
    replace(words, &kept);
    return is_less;
}

/* Compares only the members that make up the key, because a key with a new label is not revoked. */
static bool is_same_key(const json_t *a, const json_t *b)
{
    static const char *const members[] = {"kty", "crv", "n", "e", "x", "y", "k"};

    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        const json_t *of_a = json_object_get(a, members[i]);
        const json_t *of_b = json_object_get(b, members[i]);

        if (of_a != of_b && !json_equal(of_a, of_b)) {
            return false;
        }
    }
    return true;
}

static bool has_key(const json_t *set, const json_t *key)
{
    const json_t *list = json_object_get(set, "keys");

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (is_same_key(json_array_get(list, i), key)) {
            return true;
        }
    }
    return false;
}

static int append_json(const char *text, size_t size, void *data)
{
    buffer_append(data, text, size);
    return 0;
}

/* @keys becomes empty if no key is left. A set that cannot be parsed has no keys. */
static bool restrict_keys(struct buffer *keys, struct slice limit)
{
    json_t *set = json_loadb((const char *)keys->data, keys->size, 0, NULL);
    json_t *allowed = json_loadb((const char *)limit.data, limit.size, 0, NULL);
    json_t *list = json_object_get(set, "keys");
    const size_t n = json_array_size(list);
    bool is_less;

    for (size_t i = n; i > 0; i--) {
        if (!has_key(allowed, json_array_get(list, i - 1))) {
            (void)json_array_remove(list, i - 1); /* The index is valid. */
        }
    }
    is_less = json_array_size(list) < n;
    if (is_less) {
        buffer_clear(keys);
    }
    if (is_less && json_array_size(list) > 0 &&
        (json_dump_callback(set, append_json, keys, JSON_COMPACT) != 0 ||
         keys->size > LIMIT_ISSUER_KEYS_BYTES)) {
        buffer_clear(keys);
    }
    json_decref(allowed);
    json_decref(set);
    return is_less;
}

/* True if the operation gives the field a value, which may be the default. */
static bool sets(const struct text_field *field, bool is_put)
{
    return is_put || field->kind != FIELD_ABSENT;
}

static bool changes_text(const struct text_field *field, bool is_put, const char *otherwise,
                         struct slice old)
{
    return sets(field, is_put) &&
           !slice_equals(field->kind == FIELD_SET ? field->value : slice_of_string(otherwise), old);
}

/* The nodes refresh the keys from the issuer's URL, so keys count only once that URL is given up.
 */
static void restrict_issuer_keys(struct issuer *issuer, const struct issuer_operation *given)
{
    const bool has_keys = given->keys.kind == FIELD_SET;
    const struct slice url = issuer->row.keys_url;

    if (url.size > 0 && !changes_text(&given->keys_url, has_keys, "", url)) {
        return;
    }
    note_if(&issuer->losses, url.size > 0, LOSS_URL);
    if (has_keys && restrict_keys(&issuer->keys, given->keys.value)) {
        note_if(&issuer->losses, true, issuer->keys.size == 0 ? LOSS_REPLACED : LOSS_KEYS);
    }
}

static void restrict_issuer(struct issuer *issuer, const struct issuer_operation *given,
                            bool is_put)
{
    const struct issuer_row *row = &issuer->row;
    struct losses *losses = &issuer->losses;

    note_if(losses,
            changes_text(&given->issuer, is_put, "", row->issuer) ||
                changes_text(&given->subject, is_put, ISSUER_SUBJECT, row->subject) ||
                changes_text(&given->audience_claim, is_put, ISSUER_AUDIENCE,
                             issuer_audience_claim(row)),
            LOSS_REPLACED);
    if (sets(&given->audience, is_put) &&
        restrict_words(&issuer->audience, ISSUER_AUDIENCE_SEPARATOR, given->audience.value)) {
        note_if(losses, true, issuer->audience.size == 0 ? LOSS_REPLACED : LOSS_AUDIENCES);
    }
    if (sets(&given->rights, is_put)) {
        note_if(losses, restrict_rights(&issuer->rights, given->rights.value), LOSS_RIGHTS);
    }
    if (sets(&given->origins, is_put)) {
        note_if(losses, restrict_words(&issuer->origins, ' ', given->origins.value), LOSS_ORIGINS);
    }
    restrict_issuer_keys(issuer, given);
}

static void encode_issuer(const struct issuer *issuer, struct buffer *bytes)
{
    const bool *has = issuer->losses.has;
    struct operation operation = {.kind = OPERATION_ISSUER_DELETE, .issuer.name = issuer->row.name};

    if (!issuer->losses.is_total) {
        operation.kind = OPERATION_ISSUER_PATCH;
        operation.issuer.audience = field_if(has[LOSS_AUDIENCES], &issuer->audience);
        operation.issuer.rights = field_if(has[LOSS_RIGHTS], &issuer->rights);
        operation.issuer.origins = field_if(has[LOSS_ORIGINS], &issuer->origins);
        /* Setting the keys also clears the URL. */
        operation.issuer.keys = field_if(has[LOSS_KEYS] || has[LOSS_URL], &issuer->keys);
    }
    encode(&operation, bytes);
}

enum status revocation_of_issuer(struct view *view, const struct later_change *changes, size_t n,
                                 struct revocation *revocation)
{
    struct issuer issuer = {.losses.has_any = false};
    const enum status status = view_issuer(view, changes->name, &issuer.row);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    buffer_append_slice(&issuer.audience, issuer.row.audience);
    buffer_append_slice(&issuer.keys, issuer.row.keys);
    buffer_append_slice(&issuer.rights, issuer.row.rights);
    buffer_append_slice(&issuer.origins, issuer.row.origins);
    for (size_t i = 0; i < n && !issuer.losses.is_total; i++) {
        const struct operation operation = later_operation(&changes[i]);

        issuer.losses.now_ms = changes[i].time_ms;
        if (operation.kind == OPERATION_ISSUER_DELETE) {
            note_if(&issuer.losses, true, LOSS_DELETED);
        } else if (!only_creates(&operation)) {
            restrict_issuer(&issuer, &operation.issuer, operation.kind == OPERATION_ISSUER_PUT);
        }
    }
    if (issuer.losses.has_any) {
        encode_issuer(&issuer, &revocation->command);
        describe("issuer", changes->name, &issuer.losses, &revocation->description);
    }
    buffer_close(&issuer.audience);
    buffer_close(&issuer.keys);
    buffer_close(&issuer.rights);
    buffer_close(&issuer.origins);
    return STATUS_OK;
}
