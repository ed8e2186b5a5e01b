/* Tells whether the token or the issuers that authorized a request have changed since.
 *
 * A node checks a request's rights in its own state, which may be behind. So the request remembers
 * the revision that it was checked against (struct credential), and that revision is compared in
 * the state that executes or serves it. Callable from any thread. */
#ifndef HOLDFAST_STORAGE_CREDENTIAL_H
#define HOLDFAST_STORAGE_CREDENTIAL_H

#include "storage/kv/store.h"
#include "storage/schema/command.h"

/* Read the current revision of the entry that @credential names. A token that is missing, or has
 * expired by @now_ms, has the revision 0. Errors are those of the store, never STATUS_NOT_FOUND. */
MUST_USE enum status credential_revision(struct txn *txn, const struct credential *credential,
                                         uint64_t now_ms, uint64_t *revision);

/* Set *@is_current to whether the token or the issuers of @command are as its node saw them.
 * *@confirmed remembers the last credential that was, and borrows from its command; zero it before
 * each entry. Errors are those of the store. */
MUST_USE enum status credential_check(struct txn *txn, const struct command *command,
                                      uint64_t now_ms, struct credential *confirmed,
                                      bool *is_current);

#endif
