/* For tests: a merge patch by trees of jansson, as the programs of feature level 2 were released
 * with it. merge_patch_text() must give the same bytes and statuses for ever. */
#ifndef HOLDFAST_TESTS_LIB_TREE_MERGE_H
#define HOLDFAST_TESTS_LIB_TREE_MERGE_H

#include "base/core/buffer.h"

/* Does merge_patch_text() give the same status and bytes as the merge by trees? */
bool tree_merge_agrees(struct slice target, struct slice patch);

#endif
