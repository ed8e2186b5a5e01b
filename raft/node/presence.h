/* Detects that files which this node uses were deleted from its data directory.
 *
 * A process can keep writing to a deleted file, but the writes that it then acknowledges are lost
 * when it exits. Not thread-safe. */
#ifndef HOLDFAST_RAFT_PRESENCE_H
#define HOLDFAST_RAFT_PRESENCE_H

#include "base/core/error.h"

struct presence;

/* Watch the files in the NULL-terminated list @paths. They must exist, and the node must never
 * replace them. A file that cannot be opened is not watched. */
struct presence *presence_open(const char *const paths[]);

/* Returns STATUS_NOT_FOUND if a watched file was removed or replaced. *@number is then its index in
 * the list, and @error includes advice for the operator. */
MUST_USE enum status presence_check(const struct presence *presence, unsigned *number,
                                    struct error *error);

void presence_close(struct presence *presence); /* Accepts NULL. */

#endif
