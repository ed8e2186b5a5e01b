#include "base/net/node_token.h"

#include <openssl/crypto.h>

#include "base/text/hex.h"

#define PREFIX  "holdfast_"
#define PURPOSE "holdfast node token"

static void make(const struct authority *authority, unsigned key, char token[NODE_TOKEN_BYTES])
{
    uint8_t secret[TLS_SECRET_BYTES];

    authority_derive(authority, key, PURPOSE, secret);
    memcpy(token, PREFIX, sizeof PREFIX);
    hex_text(secret, sizeof secret, token + sizeof PREFIX - 1);
}

void node_token_make(const struct authority *authority, char token[NODE_TOKEN_BYTES])
{
    make(authority, 0, token);
}

bool node_token_is_good(const struct authority *authority, struct slice token)
{
    char good[NODE_TOKEN_BYTES];

    for (unsigned key = 0; key < authority_count(authority); key++) {
        make(authority, key, good);
        if (token.size == sizeof good - 1 && CRYPTO_memcmp(token.data, good, token.size) == 0) {
            return true;
        }
    }
    return false;
}
