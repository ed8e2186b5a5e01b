#include "api/keys/recent_tokens.h"

#include <string.h>

static struct recent_token *place_of(struct recent_tokens *recent,
                                     const uint8_t hash[TOKEN_HASH_BYTES])
{
    return &recent->tokens[hash == NULL ? RECENT_TOKENS - 1 : hash[0] % (RECENT_TOKENS - 1)];
}

static bool is_of_state(const struct recent_token *token, const struct state *state,
                        const uint8_t hash[TOKEN_HASH_BYTES])
{
    return token->applied_index == state->applied_index && token->applied_index > 0 &&
           (hash == NULL || memcmp(token->hash, hash, TOKEN_HASH_BYTES) == 0);
}

static void keep(struct recent_token *token, const struct state *state,
                 const uint8_t hash[TOKEN_HASH_BYTES], enum status status,
                 const struct token_row *row)
{
    size_t name_size = status == STATUS_OK ? row->name.size : 0;

    token->applied_index = state->applied_index;
    if (hash != NULL) {
        memcpy(token->hash, hash, TOKEN_HASH_BYTES);
    }
    token->status = status;
    if (status == STATUS_OK) {
        buffer_clear(&token->texts);
        buffer_append_slice(&token->texts, row->name);
        buffer_append_slice(&token->texts, row->rights);
        token->row = *row;
        token->row.name = slice_of(token->texts.data, name_size);
        token->row.rights = slice_from(buffer_slice(&token->texts), name_size);
    }
}

enum status recent_tokens_find(struct recent_tokens *recent, struct view *view,
                               const uint8_t hash[TOKEN_HASH_BYTES], struct token_row *row)
{
    struct recent_token *token = place_of(recent, hash);
    enum status status;

    if (!is_of_state(token, view->state, hash)) {
        status = hash == NULL ? view_token(view, slice_of_string(TOKEN_ANONYMOUS), row)
                              : view_token_by_hash(view, hash, row);
        /* Do not cache errors or unknown tokens, which could evict valid ones. The absence of
         * "anonymous" is cached, in its own slot. */
        if (status != STATUS_OK && (hash != NULL || status != STATUS_NOT_FOUND)) {
            return status;
        }
        keep(token, view->state, hash, status, row);
    }
    if (token->status != STATUS_OK) {
        return token->status;
    }
    if (view_has_expired(view, token->row.expires_at_ms)) {
        return STATUS_NOT_FOUND;
    }
    *row = token->row;
    return STATUS_OK;
}

void recent_tokens_close(struct recent_tokens *recent)
{
    for (unsigned i = 0; i < RECENT_TOKENS; i++) {
        buffer_close(&recent->tokens[i].texts);
    }
}
