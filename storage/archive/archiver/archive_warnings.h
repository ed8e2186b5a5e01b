/* Warnings that the archive is going to break a promise, from the status of a node's archivers.
 * Pure. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_WARNINGS_H
#define HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_WARNINGS_H

#include "storage/archive/archiver/archiver.h"

enum archive_warning {
    ARCHIVE_WARNING_SPACE,     /* The next full backup of a repository will not fit. */
    ARCHIVE_WARNING_RETENTION, /* No repository has room for the configured number of days. */
    ARCHIVE_WARNING_RESTORE,   /* A restore from a repository would exceed the target. */
    ARCHIVE_WARNING_EXPOSED,   /* New writes cannot be restored before the next full backup. */
    ARCHIVE_WARNING_LOWERED,   /* A lower retention is going to delete backups. */
    ARCHIVE_WARNING_DIFFERS,   /* The node that archives has a lower retention than this one. */
    ARCHIVE_WARNING_OVERDUE,   /* Expired backups stay until a test restore succeeds. */
    ARCHIVE_WARNINGS
};

#define ARCHIVE_WARNING_BYTES 1024u

/* The word for programs. */
const char *archive_warning_code(enum archive_warning warning);

/* True if @warning applies; @text is then its sentence. */
bool archive_warning_find(enum archive_warning warning, const struct archiver_status *statuses,
                          size_t n, char text[ARCHIVE_WARNING_BYTES]);

#endif
