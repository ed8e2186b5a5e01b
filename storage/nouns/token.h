/* Tokens: by which secret a client is known, and what it may do (rights.h).
 *
 * The state has only the SHA-256 of a secret, so nobody who reads a snapshot, an archive or a log
 * can use a token. A token has a second hash while one secret replaces the other.
 *
 * The entry "anonymous" is for requests without a token. It has no secret and never expires. As
 * long as there is no such entry, these requests may do everything; so it can be changed, but not
 * deleted. */
#ifndef HOLDFAST_STORAGE_TOKEN_H
#define HOLDFAST_STORAGE_TOKEN_H

#include "storage/schema/rights.h"
#include "storage/state/execution.h"
#include "storage/state/view.h"

#define TOKEN_HASHES 2u

struct token_row {
    struct slice name;
    struct slice rights; /* With blanks between them; empty: none. */
    uint32_t n_hashes;
    uint8_t hashes[TOKEN_HASHES][TOKEN_HASH_BYTES];
    uint64_t revision;
    uint64_t created_at_ms;
    uint64_t ttl_ms;        /* 0: null. */
    uint64_t expires_at_ms; /* 0: null. */
};

void token_row_encode(const struct token_row *row, struct buffer *buffer);
MUST_USE enum status token_row_decode(struct slice bytes, struct token_row *row);

/* STATUS_NOT_FOUND; also when it has expired. */
MUST_USE enum status view_token(struct view *view, struct slice name, struct token_row *row);
/* The token with a secret of this hash. */
MUST_USE enum status view_token_by_hash(struct view *view, const uint8_t sha256[TOKEN_HASH_BYTES],
                                        struct token_row *row);

typedef bool (*token_row_cb)(void *data, const struct token_row *row);
MUST_USE enum status view_tokens(struct view *view, enum list_order order, struct buffer *position,
                                 token_row_cb cb, void *data);

/* In a new cluster: requests without a token may do nothing. */
MUST_USE enum status token_close_cluster(struct execution *execution);

/* Upkeep; see noun.h. */
MUST_USE enum status token_expire(struct execution *execution, uint64_t namespace_id,
                                  struct slice name, uint32_t *budget);

#endif
