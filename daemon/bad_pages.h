/* Handles disk faults that produce no error code. The state and the log are memory-mapped, so an
 * unreadable page raises SIGBUS. A damaged page can also fail an assertion in LMDB, or crash it.
 * The thread that hits such a fault cannot continue. Faults are classified as follows:
 *
 *   an assertion or a crash in LMDB         damage (STATUS_CORRUPT)
 *   a page beyond the end of the file       damage (STATUS_CORRUPT)
 *   any other unreadable page               read error (STATUS_IO)
 *
 * Damage is recorded in a marker file in the data directory before the process exits or restarts,
 * unless it was found while writing a snapshot for another member. */
#ifndef HOLDFAST_DAEMON_BAD_PAGES_H
#define HOLDFAST_DAEMON_BAD_PAGES_H

#include <stdbool.h>

#include "base/core/error.h"
#include "raft/model/data_directory.h"

/* Advice that is appended to the message of a read error. */
#define BAD_PAGES_ADVICE(part)                                                                     \
    "check the disk, and start this node again. If the error persists while the other voters are " \
    "healthy, move " part " out of the data directory to start a repair"
#define BAD_PAGES_STATE_ADVICE BAD_PAGES_ADVICE("state/")
#define BAD_PAGES_LOG_ADVICE   BAD_PAGES_ADVICE("the unreadable log segment")

struct bad_page {
    struct error error; /* STATUS_CORRUPT for damage, STATUS_IO for a read error. */
    enum data_part part;
    bool is_in_snapshot; /* Found while writing a snapshot for another member. */
};

/* Install the handlers; call this from the main thread. If another thread hits a bad page, the
 * main thread gets SIGUSR1. If the main thread hits one, @end is called, possibly in a signal
 * handler, and must not return. */
void bad_pages_catch(const char *data_directory, void (*end)(void));

/* Returns the first bad page that was hit, or NULL if there was none. */
const struct bad_page *bad_pages_found(void);

#endif
