/* Validation of names, ids and keys, shared by the API, the state machine, the settings and the
 * command line. Pure functions.
 *
 * Log entries are validated with these rules when they are read back. So a rule may be relaxed,
 * with a new feature level, but never tightened. */
#ifndef HOLDFAST_BASE_GRAMMAR_H
#define HOLDFAST_BASE_GRAMMAR_H

#include "base/core/slice.h"

/* 1 to 63 characters from a-z, 0-9 and "-", not starting or ending with "-". */
bool grammar_is_namespace(struct slice name);

/* A session or event id: 1 to 128 characters from A-Z, a-z, 0-9 and "._:@-". */
bool grammar_is_id(struct slice id);

/* A label, such as a session's user_id: 1 to 128 bytes of UTF-8 without control characters. */
bool grammar_is_label(struct slice label);

/* True for "." and "..", which cannot be URL path segments. The API rejects them as new ids, but
 * the rules above allow them, because existing logs and states may contain them. */
bool grammar_is_dot_segment(struct slice text);

/* An event type is a label of at most LIMIT_TYPE_BYTES. */
bool grammar_is_event_type(struct slice type);

/* An item's key, or a prefix of keys: 1 to 384 bytes of UTF-8 without NUL. */
bool grammar_is_item_key(struct slice key);

/* 1 to 128 printable ASCII characters. */
bool grammar_is_idempotency_key(struct slice key);

/* The format of a hashed idempotency key: 64 lower-case hex digits. The key of an authenticated
 * request is stored in this form. */
#define GRAMMAR_HASHED_KEY_BYTES 64u
bool grammar_is_hashed_key(struct slice key);

/* Names of nodes, zones and archive master keys: 1 to 63 characters from A-Z, a-z, 0-9, "-_.". */
bool grammar_is_name(struct slice name);
/* Like grammar_is_name(), but the first character must be a letter or digit. */
bool grammar_is_node_name(struct slice name);

#endif
