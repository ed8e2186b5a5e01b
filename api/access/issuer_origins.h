/* The origins configured for all issuers. Web pages from them may call the API (cors.h).
 *
 * Each thread caches the list, and reloads it when the issuers' summary record changes. */
#ifndef HOLDFAST_API_ISSUER_ORIGINS_H
#define HOLDFAST_API_ISSUER_ORIGINS_H

#include <stdbool.h>

#include "base/core/slice.h"

struct api_thread;
struct issuer_origins;

struct issuer_origins *issuer_origins_new(void);
void issuer_origins_free(struct issuer_origins *origins); /* Accepts NULL. */

/* True if an issuer lists @origin, the value of an Origin header. Returns false if
 * thread->issuer_origins is NULL or the state cannot be read. */
bool issuer_origins_have(struct api_thread *thread, struct slice origin);

#endif
