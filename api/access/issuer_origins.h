/* The origins of all issuers: their web pages may call the API (cors.h).
 *
 * A thread remembers them until an issuer changes, which one small record of the state tells. */
#ifndef HOLDFAST_API_ISSUER_ORIGINS_H
#define HOLDFAST_API_ISSUER_ORIGINS_H

#include <stdbool.h>

#include "base/core/slice.h"

struct api_thread;
struct issuer_origins;

struct issuer_origins *issuer_origins_new(void);
void issuer_origins_free(struct issuer_origins *origins); /* Accepts NULL. */

/* Is @origin, as a browser sends it, one of them? Asks thread->issuer_origins; without these and
 * without a state, none is. */
bool issuer_origins_have(struct api_thread *thread, struct slice origin);

#endif
