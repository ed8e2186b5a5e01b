/* Parses and writes one line of an export (docs/export-format.md). Each line is a JSON object: the
 * header, one object of the namespace, or the end marker.
 *
 * Lines are parsed independently, so the caller must check their order, duplicate names and the
 * checksum. Call only from threads that may block on disk I/O, because parsing a schedule looks up
 * its time zone. */
#ifndef HOLDFAST_STORAGE_EXPORT_LINE_H
#define HOLDFAST_STORAGE_EXPORT_LINE_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "storage/schema/import/record.h"
#include "storage/schema/quota.h"

/* The format version that this program writes. It also reads all earlier versions. */
#define EXPORT_FORMAT 1u

#define EXPORT_SHA256_BYTES 32u

/* The header line. A field is zero or empty if the file omits it, but metadata defaults to {}. */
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
    uint64_t lines; /* Number of lines before the end line. */
    uint8_t sha256[EXPORT_SHA256_BYTES];
};

enum export_line_kind { EXPORT_LINE_HEADER, EXPORT_LINE_RECORD, EXPORT_LINE_END };

/* Only the member selected by @kind is set. */
struct export_line {
    enum export_line_kind kind;
    struct export_header header;
    struct import_record record;
    struct export_end end;
};

/* Why a line was rejected. Both strings are UTF-8; @detail does not repeat the field's name. */
struct export_refusal {
    char field[128]; /* Like "user_id" or "task.priority"; empty if the whole line is at fault. */
    char detail[ERROR_MAX_TEXT];
};

/* Must exceed the number of names and values that parsing one line can decode. */
#define EXPORT_PARSER_BUFFERS 400u

/* Scratch memory that is reused from line to line. Initialize by zeroing. */
struct export_parser {
    /* Private. */
    struct buffer buffers[EXPORT_PARSER_BUFFERS];
    size_t n_used;
};

/* Parse @text, a line without its line feed, and validate it against the API's rules and limits.
 * Omitted fields get their defaults, which are 0 for times, revisions and seq. @line borrows
 * from @text, and from @parser until the next call. On STATUS_INVALID, @refusal has the reason. */
MUST_USE enum status export_line_parse(struct export_parser *parser, struct slice text,
                                       struct export_line *line, struct export_refusal *refusal);

/* Free the parser's memory. The parser can be reused afterwards. */
void export_parser_close(struct export_parser *parser);

/* The "kind" of a record's line, like "event_id". */
const char *export_kind_name(enum import_kind kind);

/* Append a line, without a line feed. @record must have been parsed or read from the state. */
void export_header_write(const struct export_header *header, struct buffer *text);
void export_record_write(const struct import_record *record, struct buffer *text);
void export_end_write(const struct export_end *end, struct buffer *text);

#endif
