/* Applies merge patches (RFC 7396) to documents that are stored as JSON text. From
 * FEATURE_LEVEL_JSON_TEXT on, numbers keep all their digits and strings their exact contents, in
 * both target and patch. The exception is an item from feature level 1 that contains NUL bytes. */
#ifndef HOLDFAST_STORAGE_MERGE_H
#define HOLDFAST_STORAGE_MERGE_H

#include "base/core/buffer.h"
#include "storage/kv/store.h"

/* Apply @patch to @target, and append the result as compact JSON. All nodes must produce identical
 * bytes, so while the feature level in @txn is below FEATURE_LEVEL_JSON_TEXT, this merges like the
 * oldest release, which parses and reformats numbers.
 *
 * Returns STATUS_CORRUPT if the target is not JSON, or STATUS_INVALID if the patch is not. */
MUST_USE enum status merge_patch(struct txn *txn, struct slice target, struct slice patch,
                                 struct buffer *merged);

/* The merge that merge_patch() uses from FEATURE_LEVEL_JSON_TEXT on: one pass, no tree of the
 * target. */
MUST_USE enum status merge_patch_text(struct slice target, struct slice patch,
                                      struct buffer *merged);

/* Like document_check_metadata(), but takes JSON text and uses bounded memory. */
MUST_USE enum status merge_check_metadata(struct slice text, struct buffer *pointer,
                                          struct error *error);

/* Like merge_check_metadata(), for the members that @patch sets. Members that it removes with
 * null are not checked, and do not count toward the limits. */
MUST_USE enum status merge_check_metadata_patch(struct slice patch, struct buffer *pointer,
                                                struct error *error);

/* merge_patch(), followed by merge_check_metadata() on the result. Returns STATUS_INVALID if the
 * patch is not JSON, or if the result is invalid; the error's JSON pointer is then appended
 * to @pointer. */
MUST_USE enum status merge_metadata(struct txn *txn, struct slice target, struct slice patch,
                                    struct buffer *merged, struct buffer *pointer);

#endif
