/* Keeps the keys of issuers that have a keys_url up to date.
 *
 * Each node fetches that URL periodically, and when a token's signature fails. It merges the
 * response with the stored keys (key_merge.h), and writes any change on the condition that the
 * issuer's revision is unchanged. A failed fetch raises JOB_WARNING_KEYS. It leaves the stored keys
 * unchanged, unless the response is a well-formed set without a usable key.
 *
 * The refresher runs on the loop of one api thread. Each fetch runs on a short-lived thread. */
#ifndef HOLDFAST_API_KEY_REFRESHER_H
#define HOLDFAST_API_KEY_REFRESHER_H

#include "base/core/slice.h"

struct api_thread;
struct key_refresher;

/* Call before @thread starts. Running fetches and commands count in thread->outstanding. */
struct key_refresher *key_refresher_new(struct api_thread *thread);
/* Stop the timer and cancel running jobs. Call on the refresher's api thread. */
void key_refresher_stop(struct key_refresher *refresher);
/* Call after all api threads have exited. Accepts NULL. */
void key_refresher_free(struct key_refresher *refresher);

/* Report that the keys of the issuer at @revision did not verify @token, which may trigger a fetch.
 * Callable from any thread. Accepts NULL. */
void key_refresher_note_miss(struct key_refresher *refresher, uint64_t revision,
                             struct slice token);

/* True if a fetch for the issuer at @revision is running, or is scheduled before @until_ms on the
 * clock of api_now_ms(). Callable from any thread. Accepts NULL. */
bool key_refresher_fetches_before(struct key_refresher *refresher, uint64_t revision,
                                  uint64_t until_ms);

/* Return the number of issuers whose last fetch failed. Callable from any thread. Accepts NULL. */
unsigned key_refresher_count_failing(struct key_refresher *refresher);

#endif
