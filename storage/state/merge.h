/* Merge patches (RFC 7396) of documents that are stored as text: what a patch does not change keeps
 * its digits and escapes, and so does what it brings. */
#ifndef HOLDFAST_STORAGE_MERGE_H
#define HOLDFAST_STORAGE_MERGE_H

#include "base/core/buffer.h"
#include "storage/kv/store.h"

/* Append @target, changed by @patch, as compact JSON. Nodes must agree on every byte, so a cluster
 * below JSONTEXT_LEVEL, which @txn tells, merges as its oldest programs do: they parse the numbers.
 *
 * STATUS_CORRUPT: the target is not JSON. STATUS_INVALID: the patch is not. */
MUST_USE enum status merge_patch(struct txn *txn, struct slice target, struct slice patch,
                                 struct buffer *merged);

/* The same at JSONTEXT_LEVEL, in one pass over the target and without a tree of it. */
MUST_USE enum status merge_patch_text(struct slice target, struct slice patch,
                                      struct buffer *merged);

/* document_check_metadata() for @text, in bounded memory. */
MUST_USE enum status merge_check_metadata(struct slice text, struct buffer *pointer,
                                          struct error *error);

/* The same for what @patch adds. It may remove any number of names. */
MUST_USE enum status merge_check_metadata_patch(struct slice patch, struct buffer *pointer,
                                                struct error *error);

/* merge_patch() for metadata, of which the result must be as document_check_metadata() says.
 * STATUS_INVALID: it is not, and the place is appended to @pointer; or the patch is not JSON. */
MUST_USE enum status merge_metadata(struct txn *txn, struct slice target, struct slice patch,
                                    struct buffer *merged, struct buffer *pointer);

#endif
