/* Dispatches an operation to the function that executes it. Apply thread only. */
#ifndef HOLDFAST_STORAGE_OPERATION_TABLE_H
#define HOLDFAST_STORAGE_OPERATION_TABLE_H

#include "storage/state/execution.h"

/* Call the function that OPERATION_LIST names for the kind of @operation, which must be known. */
MUST_USE enum status operation_table_execute(struct execution *execution,
                                             const struct operation *operation,
                                             struct operation_result *result);

#endif
