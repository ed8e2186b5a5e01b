#include "tools/client/cli_text.h"

#include <stdio.h>
#include <wchar.h>

#include "base/text/utf8.h"

static bool is_unsafe(uint32_t c, enum text_kind kind)
{
    if (kind != TEXT_LINE && (c == '\n' || c == '\t')) {
        return false;
    }
    return c < 0x20 || (c >= 0x7f && c <= 0x9f) ||     /* C0, DEL, C1 */
           c == 0x61c || c == 0x200e || c == 0x200f || /* marks of direction */
           (c >= 0x2028 && c <= 0x202e) ||             /* separators, embeddings, overrides */
           (c >= 0x2066 && c <= 0x2069) || c == 0xfeff;
}

void text_append_escaped(struct buffer *out, struct slice text, enum text_kind kind)
{
    while (text.size > 0) {
        uint32_t c = 0;
        size_t size = utf8_decode(text, &c);

        if (size == 0) {
            /* JSON knows no bytes: the replacement character stands for it. */
            buffer_append_format(out, kind == TEXT_JSON ? "\\ufffd" : "\\x%02x", text.data[0]);
            size = 1;
        } else if (kind == TEXT_JSON && c == '\r') {
            /* White space between tokens; inside a string it cannot stand. */
        } else if (is_unsafe(c, kind)) {
            buffer_append_format(out, c == '\n' ? "\\n" : c == '\t' ? "\\t" : "\\u%04x", c);
        } else {
            buffer_append(out, text.data, size);
        }
        text = slice_from(text, size);
    }
}

/* The columns of one character; what the C library does not know counts as one. */
static size_t columns_of(uint32_t c)
{
    int width = wcwidth((wchar_t)c);

    return width < 0 ? 1 : (size_t)width;
}

struct slice text_cut(struct slice text, size_t columns)
{
    struct slice rest = text;

    while (rest.size > 0) {
        uint32_t c = 0;
        size_t size = utf8_decode(rest, &c);
        size_t wide = size == 0 ? 1 : columns_of(c);

        if (wide > columns) {
            break;
        }
        columns -= wide;
        rest = slice_from(rest, size == 0 ? 1 : size);
    }
    return slice_of(text.data, text.size - rest.size);
}

size_t text_width(struct slice text)
{
    size_t width = 0;

    while (text.size > 0) {
        uint32_t c = 0;
        size_t size = utf8_decode(text, &c);

        width += size == 0 ? 1 : columns_of(c);
        text = slice_from(text, size == 0 ? 1 : size);
    }
    return width;
}

void text_time(uint64_t ms, char text[TEXT_TIME_BYTES])
{
    if (ms == 0) {
        (void)snprintf(text, TEXT_TIME_BYTES, "-");
    } else {
        timestamp_format(ms, text);
    }
}
