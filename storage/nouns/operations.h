/* The functions that execute operations on items, sessions, events, namespaces, tokens, issuers and
 * members. Apply thread only. */
#ifndef HOLDFAST_STORAGE_NOUNS_OPERATIONS_H
#define HOLDFAST_STORAGE_NOUNS_OPERATIONS_H

#include "storage/state/execution.h"

NOUN_OPERATION_LIST(EXECUTION_DECLARE)

#endif
