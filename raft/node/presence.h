/* Are the files that this node works with still in its data directory?
 *
 * A process goes on writing to files that were deleted, and what it confirms then is gone when it
 * ends. One thread at a time. */
#ifndef HOLDFAST_RAFT_PRESENCE_H
#define HOLDFAST_RAFT_PRESENCE_H

#include "base/core/error.h"

struct presence;

/* Watch these files, which exist, and stay the same until the node ends; the list ends with NULL.
 * One that cannot be opened is not watched. */
struct presence *presence_open(const char *const paths[]);

/* STATUS_NOT_FOUND: one was removed, or is another file now; with what to do. *@number is its place
 * in the list. */
MUST_USE enum status presence_check(const struct presence *presence, unsigned *number,
                                    struct error *error);

void presence_close(struct presence *presence); /* Accepts NULL. */

#endif
