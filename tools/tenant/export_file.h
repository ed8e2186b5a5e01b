/* An export file that is read in several passes: first to validate it, then for its records.
 * Errors in its contents are prefixed with the file name. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_EXPORT_FILE_H
#define HOLDFAST_TOOLS_EXPORT_FILE_H

#include "tools/tenant/export_check.h"

/* Initialize by zeroing, then set name and work_directory. Always call export_file_close(), even
 * after a failure. */
struct export_file {
    const char *name; /* A path, or "-" for standard input. */
    const char *work_directory;
    /* The content: either the named file, or a temporary file that has been filled and rewound. */
    struct work_file bytes;
    /* Set by export_file_check(). */
    struct buffer header_text;
    struct export_header header;
    struct export_check check;
    /* Private. */
    struct export_parser header_parser;
    struct export_end sum;
};

/* Open file->name. Anything but a regular file, such as a pipe, is copied to a temporary file. */
MUST_USE enum status export_file_open(struct export_file *file, struct error *error);

/* Validate the whole file. A STATUS_INVALID error names the offending line and field, if any. */
MUST_USE enum status export_file_check(struct export_file *file, bool may_be_edited,
                                       struct error *error);

/* Pass each record to @cb, skipping stored responses (IMPORT_ANSWER) if the file was edited. If
 * @cb fails, stop and return its error unchanged. Returns STATUS_MISMATCH, possibly only after the
 * last record, if the file has changed since export_file_check(). */
typedef enum status (*export_record_cb)(void *data, const struct import_record *record,
                                        const struct export_text *line, struct error *error);
MUST_USE enum status export_file_each(struct export_file *file, struct progress *progress,
                                      export_record_cb cb, void *data, struct error *error);

/* Append @counts as text, such as "3 sessions, 20 events, 1 item" or "no data". */
void export_file_append_counts(const uint64_t counts[IMPORT_KINDS], struct buffer *out);

void export_file_close(struct export_file *file);

#endif
