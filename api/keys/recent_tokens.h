/* Tokens (storage/nouns/token.h) as they are in the state that was looked at last. Requests that
 * come together see the same state, so most of them need not look for their token there. One
 * recent_tokens per api thread. */
#ifndef HOLDFAST_API_RECENT_TOKENS_H
#define HOLDFAST_API_RECENT_TOKENS_H

#include "base/core/buffer.h"
#include "storage/nouns/token.h"
#include "storage/state/view.h"

#define RECENT_TOKENS 64u /* The last one is for "anonymous". */

struct recent_token {
    uint64_t applied_index; /* Of the state that it was read from; 0: none. */
    uint8_t hash[TOKEN_HASH_BYTES];
    enum status status;
    struct token_row row; /* Its texts are in ... */
    struct buffer texts;
};

/* Zeros are none. */
struct recent_tokens {
    struct recent_token tokens[RECENT_TOKENS];
};

/* As view_token_by_hash() and, with NULL, as view_token() for "anonymous". @row borrows until the
 * next call. */
MUST_USE enum status recent_tokens_find(struct recent_tokens *recent, struct view *view,
                                        const uint8_t hash[TOKEN_HASH_BYTES],
                                        struct token_row *row);

void recent_tokens_close(struct recent_tokens *recent);

#endif
