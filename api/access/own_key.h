/* Idempotency keys belong to their sender: nobody gets the stored answer of another, or uses up
 * another's key.
 *
 * The key of a token or a user is stored as a SHA-256 of the sender's name and the key. A key
 * without a token is stored as it is, unless it looks like such a hash. */
#ifndef HOLDFAST_API_OWN_KEY_H
#define HOLDFAST_API_OWN_KEY_H

#include "api/http/arena.h"
#include "api/http/request.h"

/* The Idempotency-Key @key as the state stores it: @key itself, or a text in @arena. */
struct slice own_key_make(const struct request *request, struct slice key, struct arena *arena);

#endif
