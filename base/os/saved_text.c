#include "base/os/saved_text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "base/text/utf8.h"

#define SAVE_AS_UTF8 "save it as UTF-8"

static const uint8_t utf8_mark[] = {0xef, 0xbb, 0xbf};
static const uint8_t utf32_little_mark[] = {0xff, 0xfe, 0, 0};
static const uint8_t utf32_big_mark[] = {0, 0, 0xfe, 0xff};

/* --- UTF-16 --- */

/* The UTF-16 code unit at byte offset @i. */
static uint32_t unit_at(struct slice text, size_t i, bool is_big)
{
    return is_big ? (uint32_t)text.data[i] << 8 | text.data[i + 1]
                  : (uint32_t)text.data[i + 1] << 8 | text.data[i];
}

/* Detect UTF-16 by its byte-order mark, or by two leading code units that are ASCII. Each of
 * these has a NUL byte, at a position where other encodings have none. */
static bool is_utf16(struct slice text, bool is_big)
{
    if (text.size < 2) {
        return false;
    }
    if (unit_at(text, 0, is_big) == 0xfeff) {
        return true;
    }
    for (size_t i = 0; i < 4; i += 2) {
        uint32_t unit = text.size >= 4 ? unit_at(text, i, is_big) : 0;

        if (unit == 0 || unit >= 0x80) {
            return false;
        }
    }
    return true;
}

static void append_character(struct buffer *out, uint32_t c)
{
    if (c < 0x80) {
        buffer_append_byte(out, (uint8_t)c);
        return;
    }
    if (c < 0x800) {
        buffer_append_byte(out, (uint8_t)(0xc0 | c >> 6));
    } else {
        if (c < 0x10000) {
            buffer_append_byte(out, (uint8_t)(0xe0 | c >> 12));
        } else {
            buffer_append_byte(out, (uint8_t)(0xf0 | c >> 18));
            buffer_append_byte(out, (uint8_t)(0x80 | (c >> 12 & 0x3f)));
        }
        buffer_append_byte(out, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
    }
    buffer_append_byte(out, (uint8_t)(0x80 | (c & 0x3f)));
}

static bool is_surrogate(uint32_t unit, uint32_t first)
{
    return unit >= first && unit < first + 0x400;
}

/* Returns false if @text is not valid UTF-16. */
static bool decode_utf16(struct slice text, bool is_big, struct buffer *out)
{
    size_t i = unit_at(text, 0, is_big) == 0xfeff ? 2 : 0;

    /* Reserve once, because reallocating would leave copies of secret keys in freed memory. */
    (void)buffer_reserve(out, text.size / 2 * 3 + 1);
    for (; i + 1 < text.size; i += 2) {
        uint32_t c = unit_at(text, i, is_big);

        if (is_surrogate(c, 0xd800) && i + 3 < text.size) {
            uint32_t low = unit_at(text, i + 2, is_big);

            if (is_surrogate(low, 0xdc00)) {
                c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
                i += 2;
            }
        }
        if (c >= 0xd800 && c < 0xe000) {
            return false; /* Unpaired surrogate. */
        }
        append_character(out, c);
    }
    return i == text.size;
}

enum status saved_text_decode(struct buffer *text, const char *name, struct error *error)
{
    struct slice given = buffer_slice(text);
    bool is_big = is_utf16(given, true);
    struct buffer decoded = BUFFER_EMPTY;

    if (slice_starts_with(given, slice_of(utf8_mark, sizeof utf8_mark))) {
        buffer_consume(text, sizeof utf8_mark);
        return STATUS_OK;
    }
    if (slice_starts_with(given, slice_of(utf32_little_mark, sizeof utf32_little_mark)) ||
        slice_starts_with(given, slice_of(utf32_big_mark, sizeof utf32_big_mark))) {
        return error_set(error, STATUS_INVALID, "%s is encoded as UTF-32: " SAVE_AS_UTF8, name);
    }
    if (!is_big && !is_utf16(given, false)) {
        return STATUS_OK;
    }
    if (!decode_utf16(given, is_big, &decoded)) {
        buffer_close(&decoded);
        return error_set(error, STATUS_INVALID, "%s is not valid UTF-16: " SAVE_AS_UTF8, name);
    }
    explicit_bzero(text->data, text->size); /* The text may contain secret keys. */
    buffer_close(text);
    *text = decoded;
    return STATUS_OK;
}

/* --- Validation --- */

enum status saved_text_check(struct slice text, const char *name, struct error *error)
{
    size_t line = 1;

    while (text.size > 0) {
        uint32_t c;
        size_t size = utf8_decode(text, &c);

        if (size == 0) {
            return error_set(error, STATUS_INVALID,
                             "%s is not UTF-8: line %zu contains the byte 0x%02x (the file may "
                             "have been saved as Windows-1252 or ISO 8859-1); " SAVE_AS_UTF8,
                             name, line, text.data[0]);
        }
        if (c == 0) {
            return error_set(error, STATUS_INVALID, "%s is not text: line %zu contains a NUL byte",
                             name, line);
        }
        line += c == '\n';
        text = slice_from(text, size);
    }
    return STATUS_OK;
}

/* --- Files --- */

static enum status read_all(int fd, const char *path, size_t most, struct buffer *text,
                            struct error *error)
{
    ssize_t got = 1;

    /* Reserve once, because reallocating would leave copies of secret keys in freed memory. */
    (void)buffer_reserve(text, most + 1);
    while (got != 0 && text->size <= most) {
        got = read(fd, text->data + text->size, most + 1 - text->size);
        if (got < 0 && errno != EINTR) {
            return files_error("read", path, error);
        }
        (void)buffer_extend(text, got > 0 ? (size_t)got : 0); /* read() has filled these bytes. */
    }
    return text->size <= most
               ? STATUS_OK
               : error_set(error, STATUS_TOO_LARGE,
                           "could not read \"%s\": it is larger than %zu KiB", path, most / 1024);
}

enum status saved_text_read(const char *path, size_t most, struct buffer *text, struct error *error)
{
    struct buffer found = BUFFER_EMPTY;
    enum status status;
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return files_error("read", path, error);
    }
    status = read_all(fd, path, most, &found, error);
    (void)close(fd); /* Nothing was written. */
    if (status == STATUS_OK) {
        status = saved_text_decode(&found, path, error);
    }
    if (status != STATUS_OK) {
        explicit_bzero(found.data, found.size); /* The text may contain secret keys. */
        buffer_close(&found);
        return status;
    }
    *text = found;
    return STATUS_OK;
}

bool saved_text_next_line(struct slice *text, struct slice *line)
{
    size_t size = 0;
    size_t end;

    if (text->size == 0) {
        return false;
    }
    while (size < text->size && text->data[size] != '\n' && text->data[size] != '\r') {
        size++;
    }
    end = size < text->size ? size + 1 : size;
    if (end < text->size && text->data[size] == '\r' && text->data[end] == '\n') {
        end++;
    }
    *line = slice_of(text->data, size);
    *text = slice_from(*text, end);
    return true;
}

char *saved_text_unquote(const char *value)
{
    size_t size = strcspn(value, "\r\n");
    bool has_quotes =
        size >= 2 && (value[0] == '"' || value[0] == '\'') && value[size - 1] == value[0];
    char *copy = memory_copy_string(value + has_quotes);

    if (has_quotes) {
        copy[size - 2] = '\0';
    }
    return copy;
}
