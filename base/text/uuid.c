#include "base/text/uuid.h"

#include <sys/random.h>

#include "base/core/check.h"

#define BYTES 16

static void draw(uint8_t bytes[BYTES])
{
    /* Up to 256 bytes come whole and without interruption once the pool is ready (getrandom(2)). */
    CHECK(getrandom(bytes, BYTES, 0) == BYTES);
}

static void write_text(uint8_t b[BYTES], unsigned version, char text[UUID_TEXT_BYTES + 1])
{
    static const char digits[] = "0123456789abcdef";
    char *at = text;

    b[6] = (uint8_t)((b[6] & 0x0f) | version << 4);
    b[8] = (uint8_t)((b[8] & 0x3f) | 0x80);
    for (unsigned i = 0; i < BYTES; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10) {
            *at++ = '-';
        }
        *at++ = digits[b[i] >> 4];
        *at++ = digits[b[i] & 15];
    }
    *at = '\0';
}

void uuid_make(char text[UUID_TEXT_BYTES + 1])
{
    uint8_t bytes[BYTES];

    draw(bytes);
    write_text(bytes, 4, text);
}

void uuid_make_ordered(uint64_t now_ms, char text[UUID_TEXT_BYTES + 1])
{
    uint8_t bytes[BYTES];

    draw(bytes);
    for (unsigned i = 0; i < 6; i++) {
        bytes[i] = (uint8_t)(now_ms >> (40 - 8 * i));
    }
    write_text(bytes, 7, text);
}
