/* One line of an export (docs/export-format.md): a JSON object that describes the file, one object
 * of the namespace, or the end of the file.
 *
 * A line is parsed without context. The order of lines, names that occur twice and the checksum are
 * checked by whoever reads the file. Any thread that may wait for a disk: the time zone of a
 * schedule is looked up. */
#ifndef HOLDFAST_STORAGE_EXPORT_LINE_H
#define HOLDFAST_STORAGE_EXPORT_LINE_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "storage/schema/import/record.h"
#include "storage/schema/quota.h"

/* The format that this program writes. It reads this one and all earlier ones. */
#define EXPORT_FORMAT 1u

#define EXPORT_SHA256_BYTES 32u

/* Zero or empty: not given. The metadata is always a JSON object. */
struct export_header {
    struct slice name;
    struct slice metadata;
    uint64_t quotas[QUOTAS];
    struct slice cluster_id;
    uint64_t revision;
    uint64_t time_ms;
    bool is_read_only;
};

struct export_end {
    uint64_t lines; /* Before this one. */
    uint8_t sha256[EXPORT_SHA256_BYTES];
};

enum export_line_kind { EXPORT_LINE_HEADER, EXPORT_LINE_RECORD, EXPORT_LINE_END };

/* Only the member that @kind names is set. */
struct export_line {
    enum export_line_kind kind;
    struct export_header header;
    struct import_record record;
    struct export_end end;
};

/* Both are UTF-8. The detail is a sentence of its own, which does not repeat the field. */
struct export_refusal {
    char field[128]; /* Like "user_id" or "task.priority"; empty: the line as a whole. */
    char detail[ERROR_MAX_TEXT];
};

/* More than the names and values that are converted before a line is accepted or refused. */
#define EXPORT_PARSER_BUFFERS 400u

/* Memory that is reused from line to line. A zeroed struct is ready. */
struct export_parser {
    /* Private. */
    struct buffer buffers[EXPORT_PARSER_BUFFERS];
    size_t n_used;
};

/* Parse @text, a line without its line feed, and check it against the rules and limits of the API.
 * Fields that are left out get their defaults; times, revisions and seq stay 0. @line borrows from
 * @text, and from @parser until its next call. STATUS_INVALID: @refusal says why. */
MUST_USE enum status export_line_parse(struct export_parser *parser, struct slice text,
                                       struct export_line *line, struct export_refusal *refusal);

/* Release its memory; it can be used again. */
void export_parser_close(struct export_parser *parser);

/* The "kind" of a record's line, like "event_id". */
const char *export_kind_name(enum import_kind kind);

/* Append a line, without a line feed. @record is one that was parsed or read from a state. */
void export_header_write(const struct export_header *header, struct buffer *text);
void export_record_write(const struct import_record *record, struct buffer *text);
void export_end_write(const struct export_end *end, struct buffer *text);

#endif
