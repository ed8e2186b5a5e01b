#include "tools/tenant/export_lines.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "storage/snapshot/image.h"
#include "tools/client/interruption.h"

#define PIECE_BYTES     (128u << 10)
#define SIGNATURE_BYTES 4u
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define DROPPED_BYTES   4u /* Most bytes stripped from a line: the byte-order mark and a CR. */

struct export_lines {
    export_text_cb cb;
    void *data;
    struct buffer head; /* The first bytes, buffered until compression can be detected. */
    bool has_begun;
    ZSTD_DStream *zstd; /* NULL if the file is not compressed. */
    bool is_in_frame;
    struct buffer plain;
    struct buffer line; /* Received part of the current, incomplete line. */
    uint64_t number;    /* Count of complete lines, including empty ones. */
    uint64_t n_summed;
    EVP_MD_CTX *sum;
};

/* --- Lines --- */

/* If @start has the signature of another known format, such as gzip, return a message with advice.
 * Returns NULL if the file may be an export. */
static const char *foreign_content(struct slice start)
{
    static const struct {
        const char *signature;
        const char *advice;
    } known[] = {
        {"\xff\xfe", "is in UTF-16: save it as UTF-8"},
        {"\xfe\xff", "is in UTF-16: save it as UTF-8"},
        {"\x1f\x8b",
         "is compressed with gzip: decompress it first, because only zstd is supported"},
        {"PK\x03\x04", "is a ZIP archive: extract it first"},
        {IMAGE_MAGIC, "is a cluster snapshot: use holdfast namespace restore"},
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (slice_starts_with(start, slice_of_string(known[i].signature))) {
            return known[i].advice;
        }
    }
    if (slice_starts_with(start, slice_of("{\0", 2)) ||
        slice_starts_with(start, slice_of("\0{", 2))) {
        return known[0].advice; /* UTF-16 without a byte-order mark. */
    }
    return NULL;
}

static enum status check_start(const struct export_lines *lines, struct slice line,
                               struct error *error)
{
    const char *advice = lines->number == 0 ? foreign_content(line) : NULL;

    return advice == NULL ? STATUS_OK : error_set(error, STATUS_INVALID, "the file %s", advice);
}

static enum status refuse_length(const struct export_lines *lines, struct error *error)
{
    return error_set(error, STATUS_INVALID, "line %" PRIu64 ": the line is longer than %u MiB",
                     lines->number + 1, LIMIT_EXPORT_LINE_BYTES >> 20);
}

static enum status end_line(struct export_lines *lines, struct slice text, bool is_unfinished,
                            struct error *error)
{
    const struct slice mark = slice_of_string(BYTE_ORDER_MARK);
    enum status status = check_start(lines, text, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (lines->number == 0 && slice_starts_with(text, mark)) {
        text = slice_from(text, mark.size);
    }
    if (text.size > 0 && text.data[text.size - 1] == '\r') {
        text.size--;
    }
    if (text.size > LIMIT_EXPORT_LINE_BYTES) {
        return refuse_length(lines, error);
    }
    lines->number++;
    if (slice_trim(text).size == 0) {
        return STATUS_OK;
    }
    status =
        lines->cb(lines->data, &(struct export_text){text, lines->number, is_unfinished}, error);
    CHECK(EVP_DigestUpdate(lines->sum, text.data, text.size) == 1);
    CHECK(EVP_DigestUpdate(lines->sum, "\n", 1) == 1);
    lines->n_summed++;
    return status;
}

static enum status split(struct export_lines *lines, struct slice bytes, struct error *error)
{
    enum status status = STATUS_OK;

    while (status == STATUS_OK && bytes.size > 0) {
        const uint8_t *feed = memchr(bytes.data, '\n', bytes.size);
        struct slice part = slice_of(bytes.data, feed ? (size_t)(feed - bytes.data) : bytes.size);

        bytes = slice_from(bytes, feed ? part.size + 1 : part.size);
        if (feed == NULL || lines->line.size > 0) {
            buffer_append_slice(&lines->line, part);
            part = buffer_slice(&lines->line);
        }
        if (feed != NULL) {
            status = end_line(lines, part, false, error);
            buffer_clear(&lines->line);
        } else if (part.size > LIMIT_EXPORT_LINE_BYTES + DROPPED_BYTES) {
            status = check_start(lines, part, error);
            status = status == STATUS_OK ? refuse_length(lines, error) : status;
        }
    }
    return status;
}

/* --- Compression --- */

static enum status decompress(struct export_lines *lines, struct slice bytes, struct error *error)
{
    ZSTD_inBuffer in = {bytes.data, bytes.size, 0};
    enum status status = STATUS_OK;
    bool has_more = false; /* The output buffer was full, so more output may be pending. */

    while (status == STATUS_OK && (in.pos < in.size || has_more)) {
        ZSTD_outBuffer out = {buffer_reserve(&lines->plain, PIECE_BYTES), PIECE_BYTES, 0};
        const size_t result = ZSTD_decompressStream(lines->zstd, &out, &in);

        if (ZSTD_isError(result)) {
            return error_set(error, STATUS_INVALID,
                             "line %" PRIu64 ": cannot decompress the rest of the file: %s",
                             lines->number + 1, ZSTD_getErrorName(result));
        }
        lines->is_in_frame = result != 0;
        has_more = lines->is_in_frame && out.pos == out.size;
        status = split(lines, slice_of(out.dst, out.pos), error);
    }
    return status;
}

static enum status take(struct export_lines *lines, struct slice bytes, struct error *error)
{
    return lines->zstd != NULL ? decompress(lines, bytes, error) : split(lines, bytes, error);
}

/* True if @head starts a zstd frame, or a skippable frame (RFC 8878, section 3.1). Files written by
 * pzstd begin with the latter. */
static bool is_zstd(struct slice head)
{
    return head.size >= SIGNATURE_BYTES &&
           (memcmp(head.data, "\x28\xb5\x2f\xfd", SIGNATURE_BYTES) == 0 ||
            ((head.data[0] & 0xf0) == 0x50 && memcmp(head.data + 1, "\x2a\x4d\x18", 3) == 0));
}

static enum status begin(struct export_lines *lines, struct error *error)
{
    lines->has_begun = true;
    if (is_zstd(buffer_slice(&lines->head))) {
        lines->zstd = ZSTD_createDStream();
        CHECK(lines->zstd != NULL);
    }
    return take(lines, buffer_slice(&lines->head), error);
}

/* --- Public functions --- */

struct export_lines *export_lines_open(export_text_cb cb, void *data)
{
    struct export_lines *lines = memory_new_zeroed(1, sizeof *lines);

    lines->cb = cb;
    lines->data = data;
    lines->sum = EVP_MD_CTX_new();
    CHECK(lines->sum != NULL && EVP_DigestInit_ex(lines->sum, EVP_sha256(), NULL) == 1);
    return lines;
}

enum status export_lines_feed(struct export_lines *lines, struct slice bytes, struct error *error)
{
    if (lines->has_begun) {
        return take(lines, bytes, error);
    }
    buffer_append_slice(&lines->head, bytes);
    return lines->head.size < SIGNATURE_BYTES ? STATUS_OK : begin(lines, error);
}

enum status export_lines_finish(struct export_lines *lines, struct error *error)
{
    const enum status status = lines->has_begun ? STATUS_OK : begin(lines, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (lines->is_in_frame) {
        return error_set(error, STATUS_INVALID,
                         "line %" PRIu64 ": the file is truncated: the compressed data ends here",
                         lines->number + 1);
    }
    return end_line(lines, buffer_slice(&lines->line), true, error);
}

enum status export_lines_read(struct export_lines *lines, int fd, struct progress *progress,
                              struct error *error)
{
    uint8_t *piece = memory_new(PIECE_BYTES);
    struct stat facts;
    const uint64_t file_bytes = fstat(fd, &facts) == 0 ? (uint64_t)facts.st_size : 0;
    enum status status = STATUS_OK;
    uint64_t offset = 0;
    ssize_t size;

    while (status == STATUS_OK && (size = pread(fd, piece, PIECE_BYTES, (off_t)offset)) != 0) {
        status = size < 0
                     ? error_set(error, STATUS_IO, "could not read the file: %s", strerror(errno))
                     : interruption_check(error);
        if (status == STATUS_OK) {
            status = export_lines_feed(lines, slice_of(piece, (size_t)size), error);
            offset += (uint64_t)size;
            progress_show(progress, offset, file_bytes);
        }
    }
    free(piece);
    return status == STATUS_OK ? export_lines_finish(lines, error) : status;
}

struct export_end export_lines_sum(const struct export_lines *lines)
{
    struct export_end end = {.lines = lines->n_summed};
    EVP_MD_CTX *copy = EVP_MD_CTX_new();

    CHECK(copy != NULL && EVP_MD_CTX_copy_ex(copy, lines->sum) == 1);
    CHECK(EVP_DigestFinal_ex(copy, end.sha256, NULL) == 1);
    EVP_MD_CTX_free(copy);
    return end;
}

void export_lines_close(struct export_lines *lines)
{
    if (lines == NULL) {
        return;
    }
    (void)ZSTD_freeDStream(lines->zstd); /* Accepts NULL; fails only for a static stream. */
    EVP_MD_CTX_free(lines->sum);
    buffer_close(&lines->head);
    buffer_close(&lines->plain);
    buffer_close(&lines->line);
    free(lines);
}
