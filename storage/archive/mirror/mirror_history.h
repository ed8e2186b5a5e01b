/* Checks that a mirror's position belongs to this cluster's history. If all nodes' disks are rolled
 * back, the cluster keeps its id, and reuses the lost revisions for other changes.
 *
 * Within one history, a revision has the same time on all nodes, and time never decreases. So the
 * times in a position identify its history. Both functions can fail with STATUS_CORRUPT or
 * STATUS_UNSUPPORTED, and may run on any thread. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_MIRROR_HISTORY_H
#define HOLDFAST_STORAGE_ARCHIVE_MIRROR_HISTORY_H

#include "storage/archive/mirror/mirror_tables.h"
#include "storage/state/view.h"

/* Set the times of a @position that is about to be committed. */
MUST_USE enum status mirror_history_stamp(struct view *view, struct mirror_position *position);

/* Return STATUS_MISMATCH if @position is from another history. A node that is merely behind
 * @position never gets this error. */
MUST_USE enum status mirror_history_check(struct view *view,
                                          const struct mirror_position *position);

#endif
