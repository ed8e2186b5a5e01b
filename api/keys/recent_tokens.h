/* A per-thread cache of token rows (storage/nouns/token.h). An entry is valid for one applied
 * index only, but requests that arrive together see the same state, so most can skip the lookup. */
#ifndef HOLDFAST_API_RECENT_TOKENS_H
#define HOLDFAST_API_RECENT_TOKENS_H

#include "base/core/buffer.h"
#include "storage/nouns/token.h"
#include "storage/state/view.h"

#define RECENT_TOKENS 64u /* Cache slots. The last is reserved for the token "anonymous". */

struct recent_token {
    uint64_t applied_index; /* The applied index when the row was read; 0 if the slot is empty. */
    uint8_t hash[TOKEN_HASH_BYTES];
    enum status status;
    struct token_row row; /* Its name and rights point into @texts. */
    struct buffer texts;
};

/* A zeroed struct is an empty cache. */
struct recent_tokens {
    struct recent_token tokens[RECENT_TOKENS];
};

/* A cached view_token_by_hash(). If @hash is NULL, looks up the token "anonymous". The strings
 * in @row are valid until the next call. */
MUST_USE enum status recent_tokens_find(struct recent_tokens *recent, struct view *view,
                                        const uint8_t hash[TOKEN_HASH_BYTES],
                                        struct token_row *row);

void recent_tokens_close(struct recent_tokens *recent);

#endif
