/* Warms the sessions that a committed entry appends to, so that their page faults overlap instead
 * of following each other on the apply thread. Any thread. */
#ifndef HOLDFAST_STORAGE_WARM_APPENDS_H
#define HOLDFAST_STORAGE_WARM_APPENDS_H

#include "storage/machine/warmer.h"

/* @entry is copied. Nothing is read once the state has executed @index. */
void warm_appends(struct warmer *warmer, uint64_t index, struct slice entry);

#endif
