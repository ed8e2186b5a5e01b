#include "api/access/own_key.h"

#include <openssl/sha.h>

#include "api/thread/context.h"
#include "api/thread/reads.h"
#include "base/text/hex.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/feature.h"

#define HASH_DIGITS (2 * (size_t)SHA256_DIGEST_LENGTH)

static bool looks_like_hash(struct slice key)
{
    for (size_t i = 0; i < key.size; i++) {
        if (key.data[i] == 0 || strchr("0123456789abcdef", key.data[i]) == NULL) {
            return false;
        }
    }
    return key.size == HASH_DIGITS;
}

/* Nodes of earlier feature levels store all keys without a token as they are. A request that is
 * repeated during or after an upgrade must still find its answer. */
static bool is_of_earlier_level(struct view *view, struct slice ns, struct slice key)
{
    struct idempotency_record record;
    struct namespace_row row;
    unsigned level;

    if (feature_level_read(view->txn, &level) == STATUS_OK && level < FEATURE_LEVEL_USER_PRIVACY) {
        return true;
    }
    /* Only answers from before that level are not counted. */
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
    if (!looks_like_hash(key) || request->right == RIGHT_ADMIN) {
        return true; /* Nothing is hidden from an admin. */
    }
    view = reads_view_begin(request->thread->reads);
    if (view == NULL) {
        return false; /* It is logged, and the hash is safe. */
    }
    stays = is_of_earlier_level(view, request->ns, key);
    reads_view_end(request->thread->reads);
    return stays;
}

struct slice own_key_make(const struct request *request, struct slice key, struct arena *arena)
{
    struct buffer owned = BUFFER_EMPTY;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char text[HASH_DIGITS + 1];

    if (stays_as_sent(request, key)) {
        return key;
    }
    buffer_append(&owned, request->caller, request->caller_size);
    buffer_append_byte(&owned, 0);
    buffer_append_slice(&owned, key);
    (void)SHA256(owned.data, owned.size, hash); /* Gives @hash. */
    buffer_close(&owned);
    hex_text(hash, sizeof hash, text);
    return arena_copy(arena, slice_of_string(text));
}
