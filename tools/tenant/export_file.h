/* An export that is read several times: once to check all of it, and then for its records.
 * Each message begins with the file's name. One thread. */
#ifndef HOLDFAST_TOOLS_EXPORT_FILE_H
#define HOLDFAST_TOOLS_EXPORT_FILE_H

#include "tools/tenant/export_check.h"

/* Zero it, and set the first two members. After any result: export_file_close(). */
struct export_file {
    const char *name; /* A path; "-": standard input. */
    const char *work_directory;
    /* The bytes: the file itself, or a temporary one that somebody has filled and rewound. */
    struct work_file bytes;
    /* From export_file_check(). */
    struct buffer header_text;
    struct export_header header;
    struct export_check check;
    /* Private. */
    struct export_parser header_parser;
    struct export_end sum;
};

/* What is no regular file, such as a pipe, is copied to a temporary one. */
MUST_USE enum status export_file_open(struct export_file *file, struct error *error);

/* STATUS_INVALID names the line and the field. */
MUST_USE enum status export_file_check(struct export_file *file, bool may_be_edited,
                                       struct error *error);

/* Pass each record to @cb, except for the answers of an edited file. A failure of @cb
 * ends that, with its own message. STATUS_MISMATCH, at the end: the file
 * has changed since it was checked. */
typedef enum status (*export_record_cb)(void *data, const struct import_record *record,
                                        const struct export_text *line, struct error *error);
MUST_USE enum status export_file_each(struct export_file *file, struct progress *progress,
                                      export_record_cb cb, void *data, struct error *error);

/* Append "3 sessions, 20 events, 1 item", or "no data". */
void export_file_append_counts(const uint64_t counts[IMPORT_KINDS], struct buffer *out);

void export_file_close(struct export_file *file);

#endif
