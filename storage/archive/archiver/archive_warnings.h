/* Derives operator warnings from the status of a node's archivers, when the archive is about to
 * miss one of its guarantees. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_WARNINGS_H
#define HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_WARNINGS_H

#include "storage/archive/archiver/archiver.h"

enum archive_warning {
    ARCHIVE_WARNING_SPACE,     /* The next full backup of a repository may not fit. */
    ARCHIVE_WARNING_RETENTION, /* No repository has room for the configured number of days. */
    ARCHIVE_WARNING_RESTORE,   /* A restore would exceed --archive-restore-target. */
    ARCHIVE_WARNING_EXPOSED,   /* New writes may be unrestorable until the next full backup. */
    ARCHIVE_WARNING_LOWERED,   /* A lowered --archive-retention will delete backups. */
    ARCHIVE_WARNING_DIFFERS,   /* The node that archives has a lower retention than this one. */
    ARCHIVE_WARNING_OVERDUE,   /* Expired backups stay until a test restore succeeds. */
    ARCHIVE_WARNINGS
};

#define ARCHIVE_WARNING_BYTES 1024u

/* Return the machine-readable code of @warning, such as "archive-space-low". */
const char *archive_warning_code(enum archive_warning warning);

/* Return true if @warning applies, and write its message to @text. */
bool archive_warning_find(enum archive_warning warning, const struct archiver_status *statuses,
                          size_t n, char text[ARCHIVE_WARNING_BYTES]);

#endif
