/* The functions that execute the operations of an import. Apply thread only. */
#ifndef HOLDFAST_STORAGE_IMPORT_OPERATIONS_H
#define HOLDFAST_STORAGE_IMPORT_OPERATIONS_H

#include "storage/state/execution.h"

IMPORT_OPERATION_LIST(EXECUTION_DECLARE)

#endif
