#include "base/text/uuid.h"

#include <sys/random.h>

#include "base/core/check.h"

static void draw(uint8_t bytes[UUID_RAW_BYTES])
{
    /* Up to 256 bytes come whole and without interruption once the pool is ready (getrandom(2)). */
    CHECK(getrandom(bytes, UUID_RAW_BYTES, 0) == UUID_RAW_BYTES);
}

void uuid_format(uint8_t bytes[UUID_RAW_BYTES], unsigned version, char text[UUID_TEXT_BYTES + 1])
{
    static const char digits[] = "0123456789abcdef";
    char *at = text;

    bytes[6] = (uint8_t)((bytes[6] & 0x0f) | version << 4);
    bytes[8] = (uint8_t)((bytes[8] & 0x3f) | 0x80);
    for (unsigned i = 0; i < UUID_RAW_BYTES; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10) {
            *at++ = '-';
        }
        *at++ = digits[bytes[i] >> 4];
        *at++ = digits[bytes[i] & 15];
    }
    *at = '\0';
}

void uuid_make(char text[UUID_TEXT_BYTES + 1])
{
    uint8_t bytes[UUID_RAW_BYTES];

    draw(bytes);
    uuid_format(bytes, 4, text);
}

void uuid_make_ordered(uint64_t now_ms, char text[UUID_TEXT_BYTES + 1])
{
    uint8_t bytes[UUID_RAW_BYTES];

    draw(bytes);
    for (unsigned i = 0; i < 6; i++) {
        bytes[i] = (uint8_t)(now_ms >> (40 - 8 * i));
    }
    uuid_format(bytes, 7, text);
}
