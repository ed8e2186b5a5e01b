/* Keeps the keys of issuers that have a keys_url up to date.
 *
 * Each node fetches that URL periodically, and when a token's signature fails. It merges the
 * response with the stored keys (key_merge.h), and stores a change with a command that requires the
 * issuer to be unchanged since then. A failed fetch changes nothing, and raises JOB_WARNING_KEYS.
 *
 * It runs on the loop of one api thread, and each fetch has a short-lived thread. */
#ifndef HOLDFAST_API_KEY_REFRESHER_H
#define HOLDFAST_API_KEY_REFRESHER_H

#include "base/core/slice.h"

struct api_thread;
struct key_refresher;

/* Before @thread runs. Fetches and commands count as its outstanding messages. */
struct key_refresher *key_refresher_new(struct api_thread *thread);
/* On that thread. */
void key_refresher_stop(struct key_refresher *refresher);
/* After all api threads have ended. Accepts NULL. */
void key_refresher_free(struct key_refresher *refresher);

/* Any thread: the keys of the issuer with this revision did not verify @token. Accepts NULL. */
void key_refresher_note_miss(struct key_refresher *refresher, uint64_t revision,
                             struct slice token);

/* Any thread: does a fetch for the issuer with this revision run, or begin before @until_ms on the
 * clock of api_now_ms()? Accepts NULL. */
bool key_refresher_fetches_before(struct key_refresher *refresher, uint64_t revision,
                                  uint64_t until_ms);

/* Any thread: for how many issuers the last fetch has failed. Accepts NULL. */
unsigned key_refresher_count_failing(struct key_refresher *refresher);

#endif
