#include "storage/state/metadata.h"

#include "storage/state/merge.h"

enum status metadata_merge(struct execution *execution, struct slice stored, struct slice patch,
                           struct buffer *text, struct operation_result *result)
{
    struct buffer *pointer = &execution->row;
    enum status status;

    buffer_clear(pointer);
    buffer_append_string(pointer, "/metadata");
    status = merge_metadata(execution->txn, stored, patch, text, pointer);
    if (status == STATUS_INVALID) {
        result->outcome = OUTCOME_INVALID_FIELD;
        result->text = buffer_slice(pointer);
        return STATUS_OK;
    }
    return status;
}
