#include "base/text/escape.h"

#include "base/text/utf8.h"

static size_t escape_as_number(uint32_t character, char escaped[ESCAPE_BYTES])
{
    escaped[0] = '\\';
    escaped[1] = 'u';
    for (unsigned i = ESCAPE_BYTES - 1; i >= 2; i--, character >>= 4) {
        escaped[i] = "0123456789abcdef"[character & 0xf];
    }
    return ESCAPE_BYTES;
}

size_t escape_next(struct slice *text, char escaped[ESCAPE_BYTES])
{
    const uint8_t *bytes = text->data;
    uint32_t c = 0;
    size_t size = utf8_decode(*text, &c);
    size_t used = 0;

    *text = slice_from(*text, size == 0 ? 1 : size);
    if (size == 0) {
        return escape_as_number(0xfffd, escaped);
    }
    if (c < 0x20 || (c >= 0x7f && c < 0xa0)) {
        return escape_as_number(c, escaped);
    }
    if (c == '"' || c == '\\') {
        escaped[used++] = '\\';
    }
    memcpy(escaped + used, bytes, size);
    return used + size;
}
