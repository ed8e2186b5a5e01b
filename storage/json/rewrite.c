#include "storage/json/rewrite.h"

#include "storage/json/document.h"
#include "storage/json/jsontext.h"

enum token_use { TOKEN_AS_VALUE, TOKEN_AS_NAME };

/* Rewrite a string, a number, true, false or null. */
static bool rewrite_token(struct slice token, enum token_use use, struct buffer *rewritten)
{
    json_t *value;
    bool is_good;

    if (document_parse(token, &value, NULL) != STATUS_OK) {
        return false;
    }
    /* Reject a name that contains U+0000, as jansson does when it parses a whole object. */
    is_good =
        use == TOKEN_AS_VALUE || strlen(json_string_value(value)) == json_string_length(value);
    document_write(value, rewritten);
    json_decref(value);
    return is_good;
}

/* Recursive; jsontext_enter() limits the depth. */
static bool rewrite_value(struct jsontext *reader, struct buffer *rewritten)
{
    uint8_t first = jsontext_peek(reader);
    struct jsontext_inside inside;
    struct slice name;
    bool is_good = true;

    if (first != '{' && first != '[') {
        return rewrite_token(jsontext_skip(reader), TOKEN_AS_VALUE, rewritten);
    }
    buffer_append_byte(rewritten, first);
    inside = jsontext_enter(reader);
    for (size_t n = 0; is_good && jsontext_next(reader, &inside, &name); n++) {
        buffer_append_string(rewritten, n == 0 ? "" : ",");
        if (first == '{') {
            is_good = rewrite_token(name, TOKEN_AS_NAME, rewritten);
            buffer_append_byte(rewritten, ':');
        }
        is_good = is_good && rewrite_value(reader, rewritten);
    }
    buffer_append_byte(rewritten, inside.end);
    return is_good;
}

bool rewrite_document(struct slice text, struct buffer *rewritten)
{
    struct jsontext reader;
    bool is_good;

    jsontext_begin(&reader, text);
    is_good = rewrite_value(&reader, rewritten);
    return jsontext_finish(&reader, NULL) == STATUS_OK && is_good;
}
