#include "daemon/sentry/line.h"

struct line line_in(char *text, size_t size)
{
    text[0] = '\0';
    return (struct line){.text = text, .size = size};
}

void line_add_part(struct line *line, const char *text, size_t most)
{
    for (size_t i = 0; i < most && text[i] != '\0' && line->used + 1 < line->size; i++) {
        line->text[line->used++] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    }
    line->text[line->used] = '\0';
}

void line_add(struct line *line, const char *text)
{
    line_add_part(line, text, SIZE_MAX);
}

void line_add_hex(struct line *line, uint64_t number)
{
    char digits[2 * sizeof number];
    size_t first = sizeof digits;

    do {
        digits[--first] = "0123456789abcdef"[number % 16];
        number /= 16;
    } while (number > 0);
    line_add(line, "0x");
    line_add_part(line, digits + first, sizeof digits - first);
}

void line_copy(char *to, size_t size, const char *text)
{
    struct line line = line_in(to, size);

    line_add(&line, text);
}
