/* Scopes idempotency keys to their caller, so that no caller can read another's stored response or
 * use up another's key.
 *
 * An authenticated caller's key is stored as the SHA-256 of the caller's name and the key. An
 * anonymous key is stored unchanged, unless it looks like such a hash. Hashing loses the time order
 * of UUIDv7 keys, so the command also carries the key's timestamp (nouns/idempotency.h). */
#ifndef HOLDFAST_API_OWN_KEY_H
#define HOLDFAST_API_OWN_KEY_H

#include "api/http/arena.h"
#include "api/http/request.h"
#include "storage/schema/command.h"

/* Set the idempotency key of @command to @key itself, or to its hash, allocated in @arena. */
void own_key_set(const struct request *request, struct slice key, struct arena *arena,
                 struct command *command);

#endif
