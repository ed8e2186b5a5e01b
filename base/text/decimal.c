#include "base/text/decimal.h"

bool decimal_parse(struct slice text, uint64_t *number)
{
    uint64_t value = 0;

    if (text.size == 0) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        const unsigned digit = (unsigned)text.data[i] - '0';

        if (digit > 9 || value > (UINT64_MAX - digit) / 10) {
            return false;
        }
        value = value * 10 + digit;
    }
    *number = value;
    return true;
}

bool decimal_parse_canonical(struct slice text, uint64_t *number)
{
    return (text.size < 2 || text.data[0] != '0') && decimal_parse(text, number);
}
