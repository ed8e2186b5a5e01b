/* The file "exit-reports" in the data directory: the reasons for abnormal exits that no server has
 * accepted yet.
 *
 * It has EXIT_FILE_SLOTS slots of a fixed size, which are written in place. So a process can record
 * its reason from a signal handler, on a full disk, and without a free descriptor. One process has
 * the file open at a time. Any thread. */
#ifndef HOLDFAST_DAEMON_SENTRY_EXIT_FILE_H
#define HOLDFAST_DAEMON_SENTRY_EXIT_FILE_H

#include "base/core/error.h"
#include "daemon/sentry/report.h"

#define EXIT_FILE_NAME       "exit-reports"
#define EXIT_FILE_SLOTS      8u
#define EXIT_FILE_SLOT_BYTES 2048u

struct exit_file {
    int fd;
    int directory_fd;
    unsigned own_slot; /* For the reason of this process. */
    bool has_evicted;  /* That slot held a report, as none was free. */
};

/* Open or create the file, and read the earlier reports. A slot that is empty, damaged or the own
 * one gives a report with the count 0. STATUS_BUSY: another process has the file. */
MUST_USE enum status exit_file_open(struct exit_file *file, const char *directory,
                                    struct report reports[EXIT_FILE_SLOTS], struct error *error);

/* Write @report to @slot; NULL empties it. False, with errno, if that failed. Allowed in a signal
 * handler. */
bool exit_file_write(const struct exit_file *file, unsigned slot, const struct report *report);

/* Make what was written survive a power loss. False, with errno, if that failed. */
bool exit_file_sync(const struct exit_file *file);

/* Log that one of these two has just failed. */
void exit_file_warn(void);

void exit_file_close(struct exit_file *file);

#endif
