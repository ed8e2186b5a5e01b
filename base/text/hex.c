#include "base/text/hex.h"

#include <endian.h>

void hex_text(const uint8_t *bytes, size_t size, char *text)
{
    static const char digits[] = "0123456789abcdef";

    for (size_t i = 0; i < size; i++) {
        text[2 * i] = digits[bytes[i] >> 4];
        text[2 * i + 1] = digits[bytes[i] & 15];
    }
    text[2 * size] = '\0';
}

void hex_number(uint64_t number, char text[HEX_NUMBER_BYTES])
{
    uint64_t bytes = htobe64(number);

    hex_text((const uint8_t *)&bytes, sizeof bytes, text);
}

uint64_t hex_read_number(struct slice text)
{
    uint64_t number = 0;

    if (text.size != HEX_NUMBER_BYTES - 1) {
        return 0;
    }
    for (size_t i = 0; i < text.size; i++) {
        const int digit = hex_digit(text.data[i]);

        if (digit < 0 || (text.data[i] >= 'A' && text.data[i] <= 'F')) {
            return 0;
        }
        number = number << 4 | (uint64_t)digit;
    }
    return number;
}

int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    c |= 0x20; /* Lower case. */
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

bool hex_read(const char *text, uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        int high = hex_digit((uint8_t)text[2 * i]);
        int low = high < 0 ? -1 : hex_digit((uint8_t)text[2 * i + 1]);

        if (low < 0) {
            return false;
        }
        bytes[i] = (uint8_t)(high << 4 | low);
    }
    return text[2 * size] == '\0';
}

static bool follows_hyphen(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

void hex_uuid(const uint8_t bytes[UUID_RAW_BYTES], char text[UUID_TEXT_BYTES + 1])
{
    for (size_t i = 0; i < UUID_RAW_BYTES; i++) {
        if (follows_hyphen(i)) {
            *text++ = '-';
        }
        hex_text(&bytes[i], 1, text);
        text += 2;
    }
}

static int lower_digit(uint8_t c)
{
    return c >= 'A' && c <= 'F' ? -1 : hex_digit(c);
}

bool hex_read_uuid(struct slice text, uint8_t bytes[UUID_RAW_BYTES])
{
    const uint8_t *at = text.data;

    if (text.size < UUID_TEXT_BYTES) {
        return false;
    }
    for (size_t i = 0; i < UUID_RAW_BYTES; i++, at += 2) {
        if ((follows_hyphen(i) && *at++ != '-') || lower_digit(at[0]) < 0 ||
            lower_digit(at[1]) < 0) {
            return false;
        }
        bytes[i] = (uint8_t)(hex_digit(at[0]) * 16 + hex_digit(at[1]));
    }
    return true;
}
