/* All of a state for a mirror that has nothing, or not enough: namespaces, sessions with their
 * events, items, agents and tasks, out of many short views.
 *
 * Between slices, the walk applies the change log (mirror_round.h), so it may last longer than the
 * change log reaches back. A sink that receives everything from the walk, and then the changes
 * after mirror_walk_end(), has the state. One thread. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_MIRROR_WALK_H
#define HOLDFAST_STORAGE_ARCHIVE_MIRROR_WALK_H

#include "storage/archive/mirror/mirror_round.h"

struct mirror_walk;

/* The walk applies the change log when it is this far behind, or limits->revisions. Doing so after
 * each slice would leave many more versions of busy rows in the copy's transaction. */
#define MIRROR_WALK_LAG_MS 60000u

/* @limits is copied. */
struct mirror_walk *mirror_walk_open(const struct mirror_limits *limits);

/* Read as much as fits out of @view into @sink; again with a later view, until @is_done.
 * Fails as mirror_round_read(). */
MUST_USE enum status mirror_walk_read(struct mirror_walk *walk, struct view *view,
                                      const struct mirror_sink *sink, bool *is_done);

/* Where changes begin, and how new rows are, so far. */
void mirror_walk_end(const struct mirror_walk *walk, struct mirror_end *end);

void mirror_walk_close(struct mirror_walk *walk); /* Accepts NULL. */

#endif
