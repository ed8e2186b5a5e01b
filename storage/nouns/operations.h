/* Declares the functions that execute the operations of NOUN_OPERATION_LIST, such as those on
 * items, sessions, namespaces and members. Apply thread only. */
#ifndef HOLDFAST_STORAGE_NOUNS_OPERATIONS_H
#define HOLDFAST_STORAGE_NOUNS_OPERATIONS_H

#include "storage/state/execution.h"

NOUN_OPERATION_LIST(EXECUTION_DECLARE)

#endif
