#include "tools/tenant/export_file.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "base/os/files.h"
#include "tools/client/interruption.h"

#define COPY_BYTES (64u << 10)

static const char *shown_name(const struct export_file *file)
{
    return strcmp(file->name, "-") == 0 ? "standard input" : file->name;
}

/* --- Opening --- */

static enum status copy_stream(struct export_file *file, FILE *from, struct error *error)
{
    uint8_t piece[COPY_BYTES];
    enum status status = work_file_open(&file->bytes, file->work_directory, error);

    while (status == STATUS_OK && !feof(from)) {
        const size_t size = fread(piece, 1, sizeof piece, from);

        status = ferror(from) ? files_error("read", shown_name(file), error)
                              : work_file_write(&file->bytes, slice_of(piece, size), error);
        status = status == STATUS_OK ? interruption_check(error) : status;
    }
    return status == STATUS_OK ? work_file_rewind(&file->bytes, error) : status;
}

enum status export_file_open(struct export_file *file, struct error *error)
{
    struct stat facts;
    enum status status;
    FILE *stream;

    if (strcmp(file->name, "-") == 0) {
        return copy_stream(file, stdin, error);
    }
    stream = fopen(file->name, "re");
    if (stream == NULL) {
        return files_error("open", file->name, error);
    }
    if (fstat(fileno(stream), &facts) == 0 && S_ISREG(facts.st_mode)) {
        file->bytes.stream = stream;
        return STATUS_OK;
    }
    status = copy_stream(file, stream, error);
    (void)fclose(stream); /* The stream was only read. */
    return status;
}

/* --- Reading --- */

struct pass {
    struct export_file *file;
    struct export_lines *lines;
    struct export_parser parser;
    export_record_cb cb;
    void *data;
    bool has_cb_failed;
};

static enum status run_pass(struct pass *pass, export_text_cb on_line, struct progress *progress,
                            struct export_end *sum, struct error *error)
{
    enum status status;

    pass->lines = export_lines_open(on_line, pass);
    status = export_lines_read(pass->lines, fileno(pass->file->bytes.stream), progress, error);
    progress_end(progress);
    *sum = export_lines_sum(pass->lines);
    export_lines_close(pass->lines);
    export_parser_close(&pass->parser);
    return status;
}

static enum status keep_header(struct export_file *file, struct export_text text,
                               struct error *error)
{
    struct export_line line;
    enum status status;

    buffer_append_slice(&file->header_text, text.text);
    text.text = buffer_slice(&file->header_text);
    status = export_check_parse(&file->header_parser, &text, &line, error);
    file->header = line.header;
    return status;
}

static enum status check_line(void *data, const struct export_text *text, struct error *error)
{
    struct pass *pass = data;
    struct export_line line;
    enum status status = export_check_parse(&pass->parser, text, &line, error);

    if (status == STATUS_OK) {
        status = export_check_line(&pass->file->check, pass->lines, text->number, &line, error);
    }
    return status == STATUS_OK && line.kind == EXPORT_LINE_HEADER
               ? keep_header(pass->file, *text, error)
               : status;
}

enum status export_file_check(struct export_file *file, bool may_be_edited, struct error *error)
{
    struct pass pass = {.file = file};
    struct progress progress;
    enum status status;

    file->check.may_be_edited = may_be_edited;
    file->check.names.work_directory = file->work_directory;
    progress_begin(&progress, "checking");
    status = run_pass(&pass, check_line, &progress, &file->sum, error);
    if (status == STATUS_OK) {
        status = export_check_finish(&file->check, error);
    }
    export_check_close(&file->check);
    return status == STATUS_OK ? STATUS_OK : error_prefix(error, "%s", shown_name(file));
}

static enum status pass_record(void *data, const struct export_text *text, struct error *error)
{
    struct pass *pass = data;
    struct export_line line;
    enum status status = export_check_parse(&pass->parser, text, &line, error);

    if (status != STATUS_OK || line.kind != EXPORT_LINE_RECORD ||
        (line.record.kind == IMPORT_ANSWER && pass->file->check.is_edited)) {
        return status;
    }
    status = pass->cb(pass->data, &line.record, text, error);
    pass->has_cb_failed = status != STATUS_OK;
    return status;
}

enum status export_file_each(struct export_file *file, struct progress *progress,
                             export_record_cb cb, void *data, struct error *error)
{
    struct pass pass = {.file = file, .cb = cb, .data = data};
    struct export_end sum;
    enum status status = run_pass(&pass, pass_record, progress, &sum, error);

    if (pass.has_cb_failed || status == STATUS_CANCELED) {
        return status;
    }
    if (status == STATUS_INVALID ||
        (status == STATUS_OK && memcmp(sum.sha256, file->sum.sha256, sizeof sum.sha256) != 0)) {
        status = error_set(error, STATUS_MISMATCH, "the file has changed since it was validated");
    }
    return status == STATUS_OK ? STATUS_OK : error_prefix(error, "%s", shown_name(file));
}

void export_file_append_counts(const uint64_t counts[IMPORT_KINDS], struct buffer *out)
{
    static const enum import_kind kinds[] = {IMPORT_SESSION, IMPORT_EVENT, IMPORT_ITEM,
                                             IMPORT_AGENT,   IMPORT_TASK,  IMPORT_STEP,
                                             IMPORT_SCHEDULE};
    const size_t start = out->size;

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const uint64_t n = counts[kinds[i]];

        if (n > 0) {
            buffer_append_format(out, "%s%" PRIu64 " %s%s", out->size > start ? ", " : "", n,
                                 export_kind_name(kinds[i]), n == 1 ? "" : "s");
        }
    }
    if (out->size == start) {
        buffer_append_string(out, "no data");
    }
}

void export_file_close(struct export_file *file)
{
    work_file_close(&file->bytes);
    buffer_close(&file->header_text);
    export_parser_close(&file->header_parser);
}
