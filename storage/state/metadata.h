/* The metadata of a document: an object of a few strings, which clients replace or patch. Only the
 * apply thread. */
#ifndef HOLDFAST_STORAGE_METADATA_H
#define HOLDFAST_STORAGE_METADATA_H

#include "storage/state/execution.h"

#define METADATA_EMPTY "{}"

/* Append to @text what becomes of @stored by the merge patch @patch. Sets the refusal in @result if
 * that is no metadata; it borrows from execution->row. STATUS_CORRUPT: @stored is not JSON. */
MUST_USE enum status metadata_merge(struct execution *execution, struct slice stored,
                                    struct slice patch, struct buffer *text,
                                    struct operation_result *result);

#endif
