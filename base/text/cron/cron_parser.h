/* Private declarations shared by cron_expression.c, cron_field.c and cron_interval.c. */
#ifndef HOLDFAST_BASE_CRON_PARSER_H
#define HOLDFAST_BASE_CRON_PARSER_H

#include <strings.h>

#include "base/text/cron/cron_expression.h"

enum cron_field {
    CRON_SECOND,
    CRON_MINUTE,
    CRON_HOUR,
    CRON_DAY,
    CRON_MONTH,
    CRON_WEEKDAY,
    CRON_YEAR,
    CRON_FIELDS
};

/* How numbers in the day-of-week field are interpreted. */
enum cron_numbering { CRON_SUNDAY_IS_0, CRON_SUNDAY_IS_1, CRON_SUNDAY_IS_UNCLEAR };

struct cron_parser {
    struct cron *cron;
    struct slice name;
    enum cron_numbering numbering;
    bool has_weekday_number;
    struct buffer *warnings; /* May be NULL. */
    bool is_wrapped;         /* The expression is inside EventBridge's "cron(...)". */
    struct error *error;     /* May be NULL. */
};

/* Parse @text into its part of parser->cron. Both return STATUS_INVALID if it is malformed. */
MUST_USE enum status cron_parse_field(struct cron_parser *parser, enum cron_field kind,
                                      struct slice text);
MUST_USE enum status cron_parse_interval(struct cron_parser *parser, struct slice text);

/* The cron_take*() functions below advance @text past the input that they consume. */

/* Parse up to nine digits. Returns false if there are none. */
static inline bool cron_take_digits(struct slice *text, unsigned *number)
{
    size_t size = 0;

    *number = 0;
    while (size < text->size && text->data[size] >= '0' && text->data[size] <= '9' && size < 9) {
        *number = *number * 10 + (unsigned)(text->data[size++] - '0');
    }
    *text = slice_from(*text, size);
    return size > 0;
}

static inline struct slice cron_take_letters(struct slice *text)
{
    struct slice letters = slice_of(text->data, 0);

    while (letters.size < text->size && (text->data[letters.size] | 0x20) >= 'a' &&
           (text->data[letters.size] | 0x20) <= 'z') {
        letters.size++;
    }
    *text = slice_from(*text, letters.size);
    return letters;
}

/* Consume the prefix @start, ignoring case. Returns false if @text does not begin with it. */
static inline bool cron_take(struct slice *text, const char *start)
{
    size_t size = strlen(start);

    if (text->size < size || strncasecmp((const char *)text->data, start, size) != 0) {
        return false;
    }
    *text = slice_from(*text, size);
    return true;
}

static inline bool cron_is_word(struct slice text, const char *word)
{
    return cron_take(&text, word) && text.size == 0;
}

#endif
