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

enum status credential_check(struct txn *txn, const struct command *command, uint64_t now_ms,
                             struct credential *confirmed, bool *is_current)
{
    const struct credential *given = &command->credential;
    uint64_t revision = given->revision;
    enum status status = STATUS_OK;

    if (given->kind != CREDENTIAL_NONE &&
        (given->kind != confirmed->kind || given->revision != confirmed->revision ||
         !slice_equals(given->token, confirmed->token))) {
        status = credential_revision(txn, given, now_ms, &revision);
    }
    *is_current = revision == given->revision;
    /* Only a command outside of a namespace can change a token or an issuer. */
    *confirmed = *is_current && command->ns.size > 0 ? *given : (struct credential){0};
    return status;
}
