#include "base/text/percent.h"

#include "base/text/hex.h"

/* Avoid isalnum(), which depends on the locale. */
static bool is_plain(uint8_t c, const char *plain)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != 0 && strchr(plain, c) != NULL);
}

void percent_encode(struct slice text, const char *plain, struct buffer *encoded)
{
    for (size_t i = 0; i < text.size; i++) {
        if (is_plain(text.data[i], plain)) {
            buffer_append_byte(encoded, text.data[i]);
        } else {
            buffer_append_format(encoded, "%%%02X", text.data[i]);
        }
    }
}

bool percent_decode(struct slice text, bool plus_is_blank, struct buffer *decoded)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        if (c == '%') {
            int high = text.size - i > 2 ? hex_digit(text.data[i + 1]) : -1;
            int low = text.size - i > 2 ? hex_digit(text.data[i + 2]) : -1;

            if (high < 0 || low < 0) {
                return false;
            }
            c = (uint8_t)(high << 4 | low);
            i += 2;
        } else if (c == '+' && plus_is_blank) {
            c = ' ';
        }
        buffer_append_byte(decoded, c);
    }
    return true;
}
