#include "tests/lib/base/random_json.h"

#include "tests/lib/base/deadline.h"

static const char *pick(uint64_t *random, const char *const *texts, size_t n)
{
    return texts[random_next(random) % n];
}

static const char *space(uint64_t *random)
{
    static const char *const spaces[] = {"", "", "", " ", "\n\t"};

    return pick(random, spaces, sizeof spaces / sizeof *spaces);
}

static void append_scalar(uint64_t *random, struct buffer *text)
{
    static const char *const scalars[] = {"0",
                                          "-1",
                                          "12.5",
                                          "1e5",
                                          "-0.25",
                                          "1234567",
                                          "true",
                                          "false",
                                          "null",
                                          "null",
                                          "\"\"",
                                          "\"a b\"",
                                          "\"\\n\"",
                                          "\"\\/\"",
                                          "\"\\\\\"",
                                          "\"\\u0000\"",
                                          "\"\xc3\xbc\"",
                                          "\"\\u00e9\"",
                                          "\"\\ud83d\\ude00\""};

    buffer_append_string(text, pick(random, scalars, sizeof scalars / sizeof *scalars));
}

void random_json(uint64_t *random, unsigned depth, struct buffer *text)
{
    static const char *const names[] = {"\"a\"", "\"\\u0062\"", "\"c d\"", "\"\xc3\xbc\"", "\"\""};
    unsigned kind = (unsigned)(random_next(random) % 4);
    size_t n = random_next(random) % (sizeof names / sizeof *names);

    buffer_append_string(text, space(random));
    if (depth == 0 || kind == 0) {
        append_scalar(random, text);
        return;
    }
    buffer_append_string(text, kind == 1 ? "[" : "{");
    for (size_t i = 0; i < n; i++) {
        buffer_append_string(text, i == 0 ? "" : ",");
        buffer_append_string(text, space(random));
        if (kind != 1) {
            buffer_append_string(text, names[i]);
            buffer_append_string(text, space(random));
            buffer_append_byte(text, ':');
        }
        random_json(random, depth - 1, text);
        buffer_append_string(text, space(random));
    }
    buffer_append_string(text, kind == 1 ? "]" : "}");
}
