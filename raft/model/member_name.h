/* Maps member ids to names for log messages, because operators know members by name. The map is
 * process-wide, like the logger, and thread-safe. */
#ifndef HOLDFAST_RAFT_MEMBER_NAME_H
#define HOLDFAST_RAFT_MEMBER_NAME_H

#include <stdint.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

#define MEMBER_NAME_BYTES (LIMIT_NAME_BYTES + 1)

/* Record @name as the name of member @id. */
void member_name_set(uint64_t id, struct slice name);

/* Write the member's name into @text, or its id in hex if the name is unknown. Returns @text. */
const char *member_name(uint64_t id, char text[MEMBER_NAME_BYTES]);

/* member_name() with a temporary buffer that is valid until the end of the enclosing block. */
#define MEMBER_NAME(id) member_name((id), (char[MEMBER_NAME_BYTES]){0})

#endif
