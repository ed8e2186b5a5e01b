/* Which names, ids and keys are valid: one rule each, for the API, the state machine, the settings
 * and the command line. Pure.
 *
 * Entries of the log are judged by these rules when they are read back, so a rule may become wider,
 * with a feature level, but never narrower. */
#ifndef HOLDFAST_BASE_GRAMMAR_H
#define HOLDFAST_BASE_GRAMMAR_H

#include "base/core/slice.h"

/* 1 to 63 of a-z, 0-9 and "-", which is not at an end. */
bool grammar_is_namespace(struct slice name);

/* Of a session or an event: 1 to 128 of A-Z, a-z, 0-9 and "._:@-". */
bool grammar_is_id(struct slice id);

/* agent_id and user_id: 1 to 128 bytes of UTF-8 without control characters. */
bool grammar_is_label(struct slice label);

/* "." or "..": URLs cannot have it as a segment. The API refuses such an id when it is created; the
 * rules above allow it, because logs and states may have one. */
bool grammar_is_dot_segment(struct slice text);

/* A label of at most LIMIT_TYPE_BYTES. */
bool grammar_is_event_type(struct slice type);

/* An item's key, or a prefix of keys: 1 to 384 bytes of UTF-8 without NUL. */
bool grammar_is_item_key(struct slice key);

/* 1 to 128 printable ASCII characters. */
bool grammar_is_idempotency_key(struct slice key);

/* An idempotency key in the form that those of tokens are stored in: lower-case hex digits. */
#define GRAMMAR_HASHED_KEY_BYTES 64u
bool grammar_is_hashed_key(struct slice key);

/* Of a node, its zone, or a master key of archives: 1 to 63 of A-Z, a-z, 0-9 and "-_.". */
bool grammar_is_name(struct slice name);
/* A name that begins with a letter or digit, as names of running nodes do. */
bool grammar_is_node_name(struct slice name);

#endif
