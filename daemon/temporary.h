/* The data directory of a temporary member (--temporary), which is emptied at each start.
 *
 *   DIR/temporary  an empty file that marks the directory; nothing is deleted without it
 *   DIR/continue   the process starts itself again with a state that it has received: the next
 *                  start keeps the data, once
 *
 * Only what a node writes is deleted; the authority and files of the operator stay. The main
 * thread. */
#ifndef HOLDFAST_DAEMON_TEMPORARY_H
#define HOLDFAST_DAEMON_TEMPORARY_H

#include <stdbool.h>

#include "base/core/error.h"

/* Changes nothing. STATUS_INVALID: the directory holds the data of a permanent member and
 * @is_temporary, or the other way round. *@is_marked: it belongs to a temporary member. */
MUST_USE enum status temporary_check(const char *directory, bool is_temporary, bool *is_marked,
                                     struct error *error);

/* Mark the directory, and empty it unless *@continues. Fails as temporary_check() and
 * identity_lock(). */
MUST_USE enum status temporary_prepare(const char *directory, bool *continues, struct error *error);

/* The next temporary_prepare() keeps the data. */
MUST_USE enum status temporary_keep(const char *directory, struct error *error);

#endif
