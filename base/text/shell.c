#include "base/text/shell.h"

#include <string.h>

void shell_append_word(struct buffer *out, const char *text)
{
    static const char harmless[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                   "-_./:,=@%+";

    if (text[0] != '\0' && strspn(text, harmless) == strlen(text)) {
        buffer_append_string(out, text);
        return;
    }
    buffer_append_byte(out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'') {
            buffer_append_string(out, "'\\''");
        } else {
            buffer_append_byte(out, (uint8_t)*text);
        }
    }
    buffer_append_byte(out, '\'');
}
