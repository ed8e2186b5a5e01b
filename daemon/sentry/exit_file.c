/* A slot is text, filled up with NULs. Its lines are:
 *
 *   1            the version of this format
 *   ID           32 hexadecimal digits
 *   TIME         milliseconds since 1970 as 0x..., 0x0 if unknown
 *   VERSION      of the program that exited
 *   SUBJECT
 *   MESSAGE
 *   BACKTRACE    may be empty */
#include "daemon/sentry/exit_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os/files.h"
#include "base/os/log.h"
#include "daemon/sentry/line.h"

#define FORMAT       "1"
#define LAST_TIME_MS 253402300799999u /* The end of the year 9999. */

enum field {
    FIELD_FORMAT,
    FIELD_ID,
    FIELD_TIME,
    FIELD_VERSION,
    FIELD_SUBJECT,
    FIELD_MESSAGE,
    FIELD_BACKTRACE,
    N_FIELDS
};

_Static_assert(sizeof(struct report) + 64 <= EXIT_FILE_SLOT_BYTES, "a report fits in a slot");

static void encode(const struct report *report, char slot[EXIT_FILE_SLOT_BYTES])
{
    char time[24];
    struct line line = line_in(time, sizeof time);
    const char *fields[N_FIELDS] = {FORMAT,           report->id,      time,
                                    report->version,  report->subject, report->message,
                                    report->backtrace};

    line_add_hex(&line, report->time_ms);
    for (size_t i = 0; i < N_FIELDS; i++) {
        slot = stpcpy(slot, fields[i]);
        *slot++ = '\n';
    }
}

/* Leaves @report untouched unless @slot holds one. */
static void decode(char slot[EXIT_FILE_SLOT_BYTES], struct report *report)
{
    const char *fields[N_FIELDS];
    uint64_t time_ms;

    slot[EXIT_FILE_SLOT_BYTES - 1] = '\0';
    for (size_t i = 0; i < N_FIELDS; i++) {
        fields[i] = strsep(&slot, "\n");
        if (slot == NULL) {
            return;
        }
    }
    time_ms = strtoull(fields[FIELD_TIME], NULL, 16);
    if (strcmp(fields[FIELD_FORMAT], FORMAT) != 0 || strlen(fields[FIELD_ID]) != REPORT_ID_BYTES ||
        strspn(fields[FIELD_ID], "0123456789abcdef") != REPORT_ID_BYTES || time_ms > LAST_TIME_MS) {
        return;
    }
    report_init(report, true, fields[FIELD_SUBJECT], fields[FIELD_MESSAGE],
                fields[FIELD_BACKTRACE]);
    line_copy(report->id, sizeof report->id, fields[FIELD_ID]);
    line_copy(report->version, sizeof report->version, fields[FIELD_VERSION]);
    report->time_ms = time_ms;
}

/* A free slot, else one that repeats a cause, else the last: the first failure explains most. */
static unsigned choose_slot(const struct report reports[EXIT_FILE_SLOTS])
{
    unsigned chosen = EXIT_FILE_SLOTS - 1;

    for (unsigned i = 0; i < EXIT_FILE_SLOTS; i++) {
        if (reports[i].count == 0) {
            return i;
        }
        for (unsigned earlier = 0; earlier < i; earlier++) {
            if (report_has_same_cause(&reports[earlier], &reports[i])) {
                chosen = i;
            }
        }
    }
    return chosen;
}

static bool read_slots(int fd, struct report reports[EXIT_FILE_SLOTS])
{
    for (unsigned i = 0; i < EXIT_FILE_SLOTS; i++) {
        char slot[EXIT_FILE_SLOT_BYTES] = "";

        if (pread(fd, slot, sizeof slot, (off_t)i * EXIT_FILE_SLOT_BYTES) < 0) {
            return false;
        }
        reports[i] = (struct report){.count = 0};
        decode(slot, &reports[i]);
    }
    return true;
}

enum status exit_file_open(struct exit_file *file, const char *directory,
                           struct report reports[EXIT_FILE_SLOTS], struct error *error)
{
    struct exit_file opened = {.directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    enum status status;

    if (opened.directory_fd < 0) {
        return files_error("open", directory, error);
    }
    opened.fd = openat(opened.directory_fd, EXIT_FILE_NAME,
                       O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (opened.fd < 0 || flock(opened.fd, LOCK_EX | LOCK_NB) != 0 ||
        !read_slots(opened.fd, reports)) {
        status = files_error("use the file " EXIT_FILE_NAME " in", directory, error);
        exit_file_close(&opened);
        return status;
    }
    opened.own_slot = choose_slot(reports);
    opened.has_evicted = reports[opened.own_slot].count > 0;
    reports[opened.own_slot].count = 0;
    *file = opened;
    return STATUS_OK;
}

bool exit_file_write(const struct exit_file *file, unsigned slot, const struct report *report)
{
    char bytes[EXIT_FILE_SLOT_BYTES] = "";

    if (report != NULL) {
        encode(report, bytes);
    }
    errno = ENOSPC; /* The cause of a short write. */
    return pwrite(file->fd, bytes, sizeof bytes, (off_t)slot * EXIT_FILE_SLOT_BYTES) ==
           (ssize_t)sizeof bytes;
}

bool exit_file_sync(const struct exit_file *file)
{
    return fdatasync(file->fd) == 0 && fsync(file->directory_fd) == 0;
}

void exit_file_warn(void)
{
    log_warn("sentry", "could not write the file exit-reports: %s", strerror(errno));
}

void exit_file_close(struct exit_file *file)
{
    /* Only exit_file_sync() promises that writes are durable. */
    if (file->fd >= 0) {
        (void)close(file->fd);
    }
    (void)close(file->directory_fd);
}
