/* prepare_entry() takes one KEY = VALUE off the text, again and again:
 *
 * - take_key() finds the setting; skip_space() goes over comments, blanks and ends of lines.
 * - A value in quotation marks is copied as it is, for libconfuse to read.
 * - Any other value ends with its line, at a comment, or where the next entry begins. */
#include "daemon/config_text.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/os/saved_text.h"
#include "base/text/utf8.h"
#include "daemon/setting.h"

struct preparer {
    const char *path;
    unsigned line;
    struct slice rest;
    struct buffer *out;
    struct buffer *warnings;
    struct error *error;
    bool is_after_comma;
    unsigned lines[SETTINGS_MAX]; /* Where each setting was met; 0: nowhere yet. */
};

__attribute__((format(printf, 2, 3))) static enum status refuse(struct preparer *preparer,
                                                                const char *format, ...)
{
    char text[ERROR_MAX_TEXT];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args); /* Cut is fine. */
    va_end(args);
    return error_set(preparer->error, STATUS_INVALID, "%s:%u: %s", preparer->path, preparer->line,
                     text);
}

__attribute__((format(printf, 2, 3))) static void warn(struct preparer *preparer,
                                                       const char *format, ...)
{
    char text[ERROR_MAX_TEXT];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args); /* Cut is fine. */
    va_end(args);
    buffer_append_format(preparer->warnings, "%s:%u: %s\n", preparer->path, preparer->line, text);
}

/* --- Between the words --- */

static bool starts_with(struct slice text, const char *start)
{
    return slice_starts_with(text, slice_of_string(start));
}

/* The bytes of what looks like a blank at the start of @text: beside those of ASCII the no-break
 * space, which web pages have, and a byte-order mark, which stands where files were put together.
 */
static size_t measure_blank(struct slice text)
{
    if (text.size > 0 && text.data[0] != '\n' && isspace(text.data[0])) {
        return 1;
    }
    return starts_with(text, "\xc2\xa0") ? 2 : starts_with(text, "\xef\xbb\xbf") ? 3 : 0;
}

static void skip_blanks(struct slice *text)
{
    size_t size;

    while ((size = measure_blank(*text)) > 0) {
        *text = slice_from(*text, size);
    }
}

/* Up to the end of the line, or "*" and "/". 0: @text begins with no comment, or with one that does
 * not end. */
static size_t measure_comment(struct slice text)
{
    const uint8_t *end;

    if (starts_with(text, "/*")) {
        end = memmem(text.data + 2, text.size - 2, "*/", 2);
        return end == NULL ? 0 : (size_t)(end + 2 - text.data);
    }
    if (!starts_with(text, "#") && !starts_with(text, "//")) {
        return 0;
    }
    end = memchr(text.data, '\n', text.size);
    return end == NULL ? text.size : (size_t)(end - text.data);
}

/* Go over @size bytes. Lines end where they did, so that libconfuse counts them right. */
static void advance(struct preparer *preparer, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (preparer->rest.data[i] == '\n') {
            buffer_append_byte(preparer->out, '\n');
            preparer->line++;
        }
    }
    preparer->rest = slice_from(preparer->rest, size);
}

/* Blanks, comments and ends of lines. */
static void skip_space(struct preparer *preparer)
{
    size_t size;

    do {
        skip_blanks(&preparer->rest);
        size = starts_with(preparer->rest, "\n") ? 1 : measure_comment(preparer->rest);
        advance(preparer, size);
    } while (size > 0);
}

/* --- Keys --- */

/* The key at the start of @text, which may be in quotation marks. */
static struct slice measure_key(struct slice text, size_t *size)
{
    bool has_quotes = text.size > 0 && (text.data[0] == '"' || text.data[0] == '\'');
    size_t i = has_quotes;

    while (i < text.size && text.data[i] != '\n' && text.data[i] != '=' &&
           (has_quotes ? text.data[i] != text.data[0]
                       : measure_blank(slice_from(text, i)) == 0 &&
                             measure_comment(slice_from(text, i)) == 0)) {
        i++;
    }
    *size = i + (has_quotes && i < text.size && text.data[i] == text.data[0]);
    return slice_of(text.data + has_quotes, i - has_quotes);
}

/* Is @text the next entry? That is what ends a value, whatever stands on its line. */
static bool begins_entry(struct slice text)
{
    size_t size;
    struct slice key = measure_key(text, &size);

    if (setting_find(key) == NULL) {
        return false;
    }
    text = slice_from(text, size);
    skip_blanks(&text);
    return starts_with(text, "=");
}

static enum status refuse_key(struct preparer *preparer, struct slice key)
{
    int shown = (int)(key.size < 64 ? key.size : 64);
    const char *meant = setting_suggest(key);

    if (starts_with(preparer->rest, "/*")) {
        return refuse(preparer, "the comment that begins here does not end");
    }
    if (starts_with(preparer->rest, ";")) {
        return refuse(preparer, "comments begin with \"#\"");
    }
    if (key.size == 0) {
        return refuse(preparer, "the name of a setting is missing");
    }
    if (preparer->is_after_comma && meant == NULL) {
        return refuse(preparer,
                      "no such option '%.*s': if it belongs to the list above, put all of that in "
                      "quotation marks",
                      shown, (const char *)key.data);
    }
    return refuse(preparer, "no such option '%.*s'%s%s%s", shown, (const char *)key.data,
                  meant == NULL ? "" : " (did you mean ", meant == NULL ? "" : meant,
                  meant == NULL ? "" : "?)");
}

static enum status take_key(struct preparer *preparer, const struct setting **setting)
{
    size_t size;
    struct slice key = measure_key(preparer->rest, &size);
    size_t i = 0;

    *setting = setting_find(key);
    if (*setting == NULL) {
        return refuse_key(preparer, key);
    }
    while (setting_at(i) != *setting) {
        i++;
    }
    if (preparer->lines[i] != 0) {
        return refuse(preparer, "%s is set a second time, after line %u: remove one of them",
                      (*setting)->name, preparer->lines[i]);
    }
    preparer->lines[i] = preparer->line;
    buffer_append_string(preparer->out, (*setting)->name);
    advance(preparer, size);
    skip_space(preparer);
    if (!starts_with(preparer->rest, "=")) {
        return refuse(preparer, "\"=\" is missing after %s", (*setting)->name);
    }
    buffer_append_string(preparer->out, " = ");
    advance(preparer, 1);
    return STATUS_OK;
}

/* --- Values --- */

/* A variable that is not set leaves a hole, unless it has a default, as in ${NAME:-DEFAULT}. */
static void check_variable(struct preparer *preparer, struct slice name)
{
    char text[128];

    (void)snprintf(text, sizeof text, "%.*s", (int)name.size, (const char *)name.data);
    if (memmem(name.data, name.size, ":-", 2) == NULL && getenv(text) == NULL) {
        warn(preparer, "the variable %s is not set, so ${%s} is read as nothing", text, text);
    }
}

/* libconfuse would look for the end of ${NAME in all that follows. */
static enum status check_variables(struct preparer *preparer, struct slice value)
{
    const uint8_t *start;

    while ((start = memmem(value.data, value.size, "${", 2)) != NULL) {
        bool is_escaped = start > value.data && start[-1] == '\\';
        const uint8_t *end;

        value = slice_from(value, (size_t)(start + 2 - value.data));
        end = memchr(value.data, '}', value.size);
        if (end == NULL && !is_escaped) {
            return refuse(preparer, "\"}\" is missing after \"${\"");
        }
        if (!is_escaped) {
            check_variable(preparer, slice_of(value.data, (size_t)(end - value.data)));
        }
    }
    return STATUS_OK;
}

/* Other bytes may be meant, as the names of files are bytes. */
static void check_encoding(struct preparer *preparer, struct slice value)
{
    if (!utf8_is_valid(value)) {
        warn(preparer, "the value is not UTF-8, as in files that were saved as Windows-1252 or "
                       "ISO 8859-1; it is used byte for byte");
    }
}

/* Is the next line's entry inside @text? Then the quotation mark at its end is missing. */
static bool has_entry(struct slice text)
{
    struct slice line;

    (void)saved_text_next_line(&text, &line); /* That of the value itself. */
    for (; text.size > 0; (void)saved_text_next_line(&text, &line)) {
        skip_blanks(&text);
        if (begins_entry(text)) {
            return true;
        }
    }
    return false;
}

static enum status copy_quoted(struct preparer *preparer, const struct setting *setting)
{
    struct slice text = preparer->rest;
    uint8_t quote = text.data[0];
    size_t size = 1;
    enum status status = STATUS_OK;

    while (size < text.size && text.data[size] != quote) {
        size += text.data[size] == '\\' && size + 1 < text.size ? 2 : 1;
    }
    if (size >= text.size ||
        (setting->kind != SETTING_NODES && has_entry(slice_of(text.data, size)))) {
        return refuse(preparer, "the quotation mark that begins here has no second one");
    }
    text = slice_of(text.data, size + 1);
    if (quote == '"') {
        status = check_variables(preparer, text);
    }
    check_encoding(preparer, text);
    buffer_append_slice(preparer->out, text);
    for (size_t i = 0; i < text.size; i++) {
        preparer->line += text.data[i] == '\n';
    }
    preparer->rest = slice_from(preparer->rest, text.size);
    return status;
}

/* What word processors make of quotation marks. */
static bool has_typographic_quote(struct slice text)
{
    static const char *const marks[] = {"\xe2\x80\x9c", "\xe2\x80\x9d", "\xe2\x80\x9e",
                                        "\xe2\x80\x98", "\xe2\x80\x99", "\xc2\xab",
                                        "\xc2\xbb"};

    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (starts_with(text, marks[i])) {
            return true;
        }
    }
    return false;
}

/* The end of the word at the start of @text: a blank, the end of the line, or a comment that
 * follows without a blank, except in URLs. */
static size_t measure_word(struct slice text, bool *has_comment)
{
    bool is_url = false;
    size_t i = 0;

    *has_comment = false;
    while (i < text.size && text.data[i] != '\n' && measure_blank(slice_from(text, i)) == 0) {
        struct slice here = slice_from(text, i);

        is_url = is_url || starts_with(here, "://");
        if (!is_url &&
            (here.data[0] == '#' || starts_with(here, "//") || starts_with(here, "/*"))) {
            *has_comment = true;
            break;
        }
        i++;
    }
    return i;
}

/* Up to the last word that belongs to it. In a list of nodes, NAME= is no entry. */
static size_t measure_value(struct slice text, bool is_nodes, bool *has_comment)
{
    struct slice rest = text;
    size_t size = 0;

    do {
        size_t word = measure_word(rest, has_comment);

        rest = slice_from(rest, word);
        size = text.size - rest.size;
        skip_blanks(&rest);
    } while (!*has_comment && rest.size > 0 && rest.data[0] != '\n' && measure_comment(rest) == 0 &&
             (is_nodes || !begins_entry(rest)));
    return size;
}

/* What ends an entry in other languages. */
static bool is_terminator(uint8_t c)
{
    return c == ';' || c == ',';
}

static enum status copy_unquoted(struct preparer *preparer, const struct setting *setting)
{
    bool has_comment;
    bool has_end;
    struct slice value = preparer->rest;

    value.size = measure_value(value, setting->kind == SETTING_NODES, &has_comment);
    has_end = value.size > 1 && is_terminator(value.data[value.size - 1]);
    value.size -= has_end; /* take_terminator() goes over it. */
    if (setting->kind == SETTING_PATH && (has_comment || has_end)) {
        return refuse(preparer,
                      "%s: put the path in quotation marks, as it is not clear whether the \"%c\" "
                      "after \"%.*s\" belongs to it",
                      setting->name, preparer->rest.data[value.size], (int)value.size,
                      (const char *)value.data);
    }
    if (has_typographic_quote(value) || memchr(value.data, '"', value.size) != NULL) {
        return refuse(preparer, "%s: put the whole value in plain quotation marks, like \"this\"",
                      setting->name);
    }
    if (check_variables(preparer, value) != STATUS_OK) {
        return STATUS_INVALID;
    }
    check_encoding(preparer, value);
    buffer_append_byte(preparer->out, '"');
    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] == '\\') {
            buffer_append_byte(preparer->out, '\\');
        }
        buffer_append_byte(preparer->out, value.data[i]);
    }
    buffer_append_byte(preparer->out, '"');
    advance(preparer, value.size);
    return STATUS_OK;
}

static void take_terminator(struct preparer *preparer)
{
    skip_blanks(&preparer->rest);
    preparer->is_after_comma = starts_with(preparer->rest, ",");
    if (preparer->rest.size > 0 && is_terminator(preparer->rest.data[0])) {
        advance(preparer, 1);
    }
}

static enum status take_value(struct preparer *preparer, const struct setting *setting)
{
    skip_blanks(&preparer->rest);
    if (setting->kind != SETTING_PATH || !starts_with(preparer->rest, "//")) {
        skip_space(preparer);
    }
    if (preparer->rest.size == 0 || begins_entry(preparer->rest)) {
        buffer_append_string(preparer->out, "\"\""); /* It may be in a line below; that is fine. */
        return STATUS_OK;
    }
    return preparer->rest.data[0] == '"' || preparer->rest.data[0] == '\''
               ? copy_quoted(preparer, setting)
               : copy_unquoted(preparer, setting);
}

enum status config_text_prepare(struct slice text, const char *path, struct buffer *out,
                                struct buffer *warnings, struct error *error)
{
    struct preparer preparer = {
        .path = path, .line = 1, .rest = text, .out = out, .warnings = warnings, .error = error};
    const struct setting *setting;
    enum status status = STATUS_OK;

    if (text.size == 0) {
        return STATUS_OK; /* Nothing can be added to a pointer that may be NULL. */
    }
    skip_space(&preparer);
    while (status == STATUS_OK && preparer.rest.size > 0) {
        status = take_key(&preparer, &setting);
        if (status == STATUS_OK) {
            status = take_value(&preparer, setting);
        }
        if (status == STATUS_OK) {
            take_terminator(&preparer);
        }
        buffer_append_byte(out, ' ');
        skip_space(&preparer);
    }
    return status;
}
