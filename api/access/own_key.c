#include "api/access/own_key.h"

#include <openssl/sha.h>

#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "base/text/grammar.h"
#include "base/text/hex.h"
#include "base/text/uuid.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/feature.h"

/* True if the anonymous @key must stay unhashed: the cluster is below
 * FEATURE_LEVEL_USER_PRIVACY, or @key has a response that was stored below that level. A request
 * that is retried during or after an upgrade must still find its stored response. */
static bool is_of_earlier_level(struct view *view, struct slice ns, struct slice key)
{
    struct idempotency_record record;
    struct namespace_row row;
    unsigned level;

    if (feature_level_read(view->txn, &level) == STATUS_OK && level < FEATURE_LEVEL_USER_PRIVACY) {
        return true;
    }
    /* Responses count toward a namespace's quota from QUOTA_ANSWERS_LEVEL on, which equals
     * FEATURE_LEVEL_USER_PRIVACY. So an uncounted response was stored below that level. */
    return view_namespace(view, ns, &row) == STATUS_OK &&
           idempotency_find(view->txn, row.id, key, view->state->time_ms, &record) == STATUS_OK &&
           !record.is_counted;
}

static bool stays_as_sent(const struct request *request, struct slice key)
{
    struct view *view;
    bool stays;

    if (key.size == 0 || request->caller_size > 0) {
        return key.size == 0;
    }
    if (!grammar_is_hashed_key(key) || request->right == RIGHT_ADMIN) {
        /* Keep a key that cannot collide with a hashed one, or any key on an admin route: admins
         * may see all stored responses. */
        return true;
    }
    view = reads_view_begin(request->thread->reads);
    if (view == NULL) {
        return false; /* The error is already logged, and hashing the key is the safe choice. */
    }
    stays = is_of_earlier_level(view, request->ns, key);
    reads_view_end(request->thread->reads);
    return stays;
}

static struct slice hash_with_caller(const struct request *request, struct slice key,
                                     struct arena *arena)
{
    struct buffer owned = BUFFER_EMPTY;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char text[GRAMMAR_HASHED_KEY_BYTES + 1];

    buffer_append(&owned, request->caller, request->caller_size);
    buffer_append_byte(&owned, 0);
    buffer_append_slice(&owned, key);
    (void)SHA256(owned.data, owned.size, hash); /* SHA256() just returns @hash. */
    buffer_close(&owned);
    hex_text(hash, sizeof hash, text);
    return arena_copy(arena, slice_of_string(text));
}

/* True at FEATURE_LEVEL_ORDERED_KEYS or above. Once that level is reached, commands built for a
 * lower one can fail with OUTCOME_OUTDATED. The thread's cached level can be 100 ms old, so also
 * read the level from the state; then only commands that are already in flight fail. */
static bool orders_keys(struct api_thread *thread)
{
    unsigned level = api_feature_level(thread);
    struct view *view;

    if (level >= FEATURE_LEVEL_ORDERED_KEYS) {
        return true;
    }
    view = reads_view_begin(thread->reads);
    if (view == NULL) {
        return false; /* Error already logged. Execution rejects a wrongly built command. */
    }
    if (feature_level_read(view->txn, &level) != STATUS_OK) {
        level = FEATURE_LEVEL_FIRST; /* Execution rejects the command if this guess is wrong. */
    }
    reads_view_end(thread->reads);
    return level >= FEATURE_LEVEL_ORDERED_KEYS;
}

void own_key_set(const struct request *request, struct slice key, struct arena *arena,
                 struct command *command)
{
    command->idempotency_key =
        stays_as_sent(request, key) ? key : hash_with_caller(request, key, arena);
    command->has_key_time =
        grammar_is_hashed_key(command->idempotency_key) && orders_keys(request->thread);
    command->key_time_ms = command->has_key_time ? uuid_time_ms(key) : 0;
}
