#include "storage/machine/credential.h"

#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"

enum status credential_revision(struct txn *txn, const struct credential *credential,
                                uint64_t now_ms, uint64_t *revision)
{
    const struct slice name = credential->token;

    if (credential->kind == CREDENTIAL_ISSUERS) {
        return issuers_revision(txn, revision);
    }
    return token_revision(txn, name.size > 0 ? name : slice_of_string(TOKEN_ANONYMOUS), now_ms,
                          revision);
}
