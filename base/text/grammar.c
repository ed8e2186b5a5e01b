#include "base/text/grammar.h"

#include "base/core/limits.h"
#include "base/text/utf8.h"

static bool is_lower_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

static bool is_letter_or_digit(uint8_t c)
{
    return is_lower_or_digit(c) || (c >= 'A' && c <= 'Z');
}

/* True if @text has 1 to @limit characters, each a letter, a digit or one of @others. */
static bool is_word(struct slice text, size_t limit, const char *others)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        if (!is_letter_or_digit(c) && (c == 0 || strchr(others, c) == NULL)) {
            return false;
        }
    }
    return text.size > 0 && text.size <= limit;
}

bool grammar_is_namespace(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (!is_lower_or_digit(name.data[i]) && name.data[i] != '-') {
            return false;
        }
    }
    return name.size > 0 && name.size <= LIMIT_NAMESPACE_BYTES && name.data[0] != '-' &&
           name.data[name.size - 1] != '-';
}

bool grammar_is_id(struct slice id)
{
    return is_word(id, LIMIT_ID_BYTES, "._:@-");
}

bool grammar_is_label(struct slice label)
{
    if (label.size == 0 || label.size > LIMIT_ID_BYTES) {
        return false;
    }
    while (label.size > 0) {
        uint32_t c;
        size_t size = utf8_decode(label, &c);

        /* Reject invalid UTF-8 and control characters. */
        if (size == 0 || c < 0x20 || (c >= 0x7f && c <= 0x9f)) {
            return false;
        }
        label = slice_from(label, size);
    }
    return true;
}

bool grammar_is_dot_segment(struct slice text)
{
    return slice_equals_string(text, ".") || slice_equals_string(text, "..");
}

bool grammar_is_event_type(struct slice type)
{
    return type.size <= LIMIT_TYPE_BYTES && grammar_is_label(type);
}

bool grammar_is_item_key(struct slice key)
{
    return key.size > 0 && key.size <= LIMIT_ITEM_KEY_BYTES &&
           memchr(key.data, 0, key.size) == NULL && utf8_is_valid(key);
}

bool grammar_is_idempotency_key(struct slice key)
{
    for (size_t i = 0; i < key.size; i++) {
        if (key.data[i] < 0x20 || key.data[i] > 0x7e) {
            return false;
        }
    }
    return key.size > 0 && key.size <= LIMIT_IDEMPOTENCY_KEY_BYTES;
}

bool grammar_is_hashed_key(struct slice key)
{
    if (key.size != GRAMMAR_HASHED_KEY_BYTES) {
        return false;
    }
    for (size_t i = 0; i < key.size; i++) {
        uint8_t c = key.data[i];

        if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) {
            return false;
        }
    }
    return true;
}

bool grammar_is_name(struct slice name)
{
    return is_word(name, LIMIT_NAME_BYTES, "-_.");
}

bool grammar_is_node_name(struct slice name)
{
    return grammar_is_name(name) && is_letter_or_digit(name.data[0]);
}
