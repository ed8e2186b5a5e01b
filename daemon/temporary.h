/* The data directory of a temporary member (--temporary), which is emptied at each start.
 *
 *   DIR/temporary  an empty file that marks the directory; nothing is deleted without it
 *   DIR/continue   written when the process restarts itself to load a received state; the next
 *                  start keeps the data, and removes this file
 *
 * Only files that a node writes are deleted; the authority file and the operator's files stay. Main
 * thread only. */
#ifndef HOLDFAST_DAEMON_TEMPORARY_H
#define HOLDFAST_DAEMON_TEMPORARY_H

#include <stdbool.h>

#include "base/core/error.h"

/* Check the directory without changing it. Sets *@is_marked if it belongs to a temporary member.
 * Returns STATUS_INVALID if @is_temporary is set but the directory has a permanent member's data,
 * or if it is not set but the directory is marked. */
MUST_USE enum status temporary_check(const char *directory, bool is_temporary, bool *is_marked,
                                     struct error *error);

/* Mark the directory as temporary, and empty it. After temporary_keep(), keeps the data instead
 * and sets *@continues. Returns the errors of temporary_check() and identity_lock(). */
MUST_USE enum status temporary_prepare(const char *directory, bool *continues, struct error *error);

/* Make the next temporary_prepare() keep the data. */
MUST_USE enum status temporary_keep(const char *directory, struct error *error);

#endif
