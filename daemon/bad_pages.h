/* Faults of the disk that come without an error code. The state and the log are read through maps
 * of their files, so a page that cannot be read raises SIGBUS. A damaged page can also fail one of
 * LMDB's assertions, or crash it. The thread that meets one of these cannot continue.
 *
 *   an assertion or a crash in LMDB         damage
 *   a page beyond the end of the file       damage
 *   a read error                            never damage
 *
 * Damage is marked in the data directory before the process acts on it, unless it was met by a
 * snapshot for another member. */
#ifndef HOLDFAST_DAEMON_BAD_PAGES_H
#define HOLDFAST_DAEMON_BAD_PAGES_H

#include <stdbool.h>

#include "base/core/error.h"
#include "raft/model/data_directory.h"

/* Follows the message of a read error. */
#define BAD_PAGES_ADVICE(part)                                                                     \
    "check the disk, and start this node again. If the error persists while the other voters are " \
    "healthy, move " part " out of the data directory to start a repair"
#define BAD_PAGES_STATE_ADVICE BAD_PAGES_ADVICE("state/")
#define BAD_PAGES_LOG_ADVICE   BAD_PAGES_ADVICE("the unreadable log segment")

struct bad_page {
    struct error error; /* STATUS_CORRUPT is damage, and STATUS_IO a read error. */
    enum data_part part;
    bool is_in_snapshot; /* For another member. */
};

/* From the main thread, which gets SIGUSR1 when another thread has met a bad page. If it meets one
 * itself, @end is called in a signal handler, and must not return. */
void bad_pages_catch(const char *data_directory, void (*end)(void));

/* What was met; NULL: nothing. */
const struct bad_page *bad_pages_found(void);

#endif
