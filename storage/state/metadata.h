/* A document's metadata: a small JSON object of strings, which clients replace or patch. Apply
 * thread only. */
#ifndef HOLDFAST_STORAGE_METADATA_H
#define HOLDFAST_STORAGE_METADATA_H

#include "storage/state/execution.h"

#define METADATA_EMPTY "{}"

/* Apply the merge patch @patch to @stored, and append the result to @text. If that is not valid
 * metadata, set a rejection in @result, which borrows from execution->row. Returns STATUS_CORRUPT
 * if @stored is not JSON. */
MUST_USE enum status metadata_merge(struct execution *execution, struct slice stored,
                                    struct slice patch, struct buffer *text,
                                    struct operation_result *result);

#endif
