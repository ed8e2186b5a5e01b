/* Faults of the disk that come without an error code. The state and the log are read through maps
 * of their files, so a page that cannot be read raises SIGBUS. A damaged page can also fail one of
 * LMDB's assertions, or crash it. The thread that meets one of these cannot continue.
 *
 *   an assertion or a crash in LMDB                       damage
 *   a page beyond the end of the file                     damage
 *   a read error                                          noted in DIR/read-errors
 *   a read error at a place that was noted before         damage
 *
 * Damage is marked in the data directory before the process acts on it. */
#ifndef HOLDFAST_DAEMON_BAD_PAGES_H
#define HOLDFAST_DAEMON_BAD_PAGES_H

#include <stdbool.h>

#include "base/core/error.h"

/* From the main thread, which gets SIGUSR1 when another thread has met a bad page. If it meets one
 * itself, @end is called in a signal handler, and must not return. */
void bad_pages_catch(const char *data_directory, void (*end)(void));

/* What was met; NULL: nothing. STATUS_CORRUPT is damage, and STATUS_IO a first read error. */
const struct error *bad_pages_found(void);

/* The start has failed with STATUS_IO. If that is a read error in one of the small files, which are
 * not mapped, and one at the same place was noted before, @error becomes STATUS_CORRUPT. */
void bad_pages_judge_start(struct error *error);

#endif
