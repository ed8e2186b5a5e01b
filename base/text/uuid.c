#include "base/text/uuid.h"

#include <sys/random.h>

#include "base/core/check.h"
#include "base/text/hex.h"

static void draw(uint8_t bytes[UUID_RAW_BYTES])
{
    /* Once the entropy pool is ready, reads of up to 256 bytes are never short or interrupted. */
    CHECK(getrandom(bytes, UUID_RAW_BYTES, 0) == UUID_RAW_BYTES);
}

void uuid_format(uint8_t bytes[UUID_RAW_BYTES], unsigned version, char text[UUID_TEXT_BYTES + 1])
{
    bytes[6] = (uint8_t)((bytes[6] & 0x0f) | version << 4);
    bytes[8] = (uint8_t)((bytes[8] & 0x3f) | 0x80);
    hex_uuid(bytes, text);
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

uint64_t uuid_time_ms(struct slice text)
{
    static const char form[] = "tttttttt-tttt-7xxx-xxxx-xxxxxxxxxxxx";
    uint64_t time_ms = 0;

    if (text.size != UUID_TEXT_BYTES) {
        return 0;
    }
    for (size_t i = 0; i < UUID_TEXT_BYTES; i++) {
        int digit = hex_digit(text.data[i]);

        if (form[i] == 't' || form[i] == 'x' ? digit < 0 : text.data[i] != (uint8_t)form[i]) {
            return 0;
        }
        if (form[i] == 't') {
            time_ms = time_ms << 4 | (unsigned)digit;
        }
    }
    return time_ms;
}
