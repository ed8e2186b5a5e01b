/* How members are called in the log: by their names, which operators know, and not by the ids that
 * nodes know each other by. For the whole process, as the log is. Any thread. */
#ifndef HOLDFAST_RAFT_MEMBER_NAME_H
#define HOLDFAST_RAFT_MEMBER_NAME_H

#include <stdint.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

#define MEMBER_NAME_BYTES (LIMIT_NAME_BYTES + 1)

/* From now on member @id is called @name. */
void member_name_set(uint64_t id, struct slice name);

/* Write the name into @text, or the id if the name is not known; gives @text. */
const char *member_name(uint64_t id, char text[MEMBER_NAME_BYTES]);

/* The same, for the length of the block around it. */
#define MEMBER_NAME(id) member_name((id), (char[MEMBER_NAME_BYTES]){0})

#endif
