/* Idempotency keys belong to their sender: nobody gets the stored answer of another, or uses up
 * another's key.
 *
 * The key of a token or a user is stored as a SHA-256 of the sender's name and the key. A key
 * without a token is stored as it is, unless it looks like such a hash. A hash has no order, so
 * the command also gets the time of a key that is a UUID of version 7 (nouns/idempotency.h). */
#ifndef HOLDFAST_API_OWN_KEY_H
#define HOLDFAST_API_OWN_KEY_H

#include "api/http/arena.h"
#include "api/http/request.h"
#include "storage/schema/command.h"

/* Give @command the Idempotency-Key @key as the state stores it: as it is, or a text in @arena. */
void own_key_set(const struct request *request, struct slice key, struct arena *arena,
                 struct command *command);

#endif
