/* Detects the dialect of a cron expression, and assigns its words to fields:
 *
 *   five words    minute hour day month weekday                crontab, Kubernetes, Jenkins
 *   six words     second minute hour day month weekday         Spring, node-cron, Quartz
 *                 minute hour day month weekday year           EventBridge
 *   seven words   second minute hour day month weekday year    Quartz */
#include "base/text/cron/cron_expression.h"

#include "base/text/cron/cron_parser.h"

static bool is_blank(uint8_t character)
{
    return character == ' ' || character == '\t' || character == '\n' || character == '\r';
}

static struct slice trim(struct slice text)
{
    while (text.size > 0 && is_blank(text.data[0])) {
        text = slice_from(text, 1);
    }
    while (text.size > 0 && is_blank(text.data[text.size - 1])) {
        text.size--;
    }
    return text;
}

static struct slice take_word(struct slice *text)
{
    struct slice word;

    *text = trim(*text);
    word = slice_of(text->data, 0);
    while (word.size < text->size && !is_blank(text->data[word.size])) {
        word.size++;
    }
    *text = trim(slice_from(*text, word.size));
    return word;
}

/* --- Fields --- */

static bool is_unrestricted(struct slice word)
{
    return word.data[0] == '*' || word.data[0] == '?' || word.data[0] == '/';
}

/* True if six words are in EventBridge's form, which ends with a year: the last word starts with a
 * year, or there is a "?" where EventBridge has the day or the weekday. If seconds came first,
 * those positions would be the hour and the month, where Quartz and Spring allow no "?". */
static bool ends_with_year(const struct slice words[6])
{
    struct slice last = words[5];
    unsigned number;

    return slice_equals_string(words[2], "?") || slice_equals_string(words[4], "?") ||
           (cron_take_digits(&last, &number) && number >= 1000);
}

/* Infer how weekdays are numbered. Quartz and EventBridge number Sunday as 1, and have "?" as the
 * day if a weekday is given. Spring numbers Sunday as 0, like crontab; it may have that "?", but
 * never a year. So a year or a "?" alone is ambiguous, unless there are only five words. */
static enum cron_numbering numbering_of(const struct slice words[CRON_FIELDS], size_t n_words,
                                        bool has_year)
{
    bool has_question_mark = slice_equals_string(words[CRON_DAY], "?");

    if (has_year) {
        return has_question_mark ? CRON_SUNDAY_IS_1 : CRON_SUNDAY_IS_UNCLEAR;
    }
    return n_words == 6 && has_question_mark ? CRON_SUNDAY_IS_UNCLEAR : CRON_SUNDAY_IS_0;
}

static enum status parse_words(struct cron_parser *parser, const struct slice words[CRON_FIELDS])
{
    struct cron *cron = parser->cron;

    for (enum cron_field kind = 0; kind < CRON_FIELDS; kind++) {
        enum status status = cron_parse_field(parser, kind, words[kind]);

        if (status != STATUS_OK) {
            return status;
        }
    }
    cron->is_hourly = is_unrestricted(words[CRON_HOUR]);
    cron->has_days = !is_unrestricted(words[CRON_DAY]);
    cron->has_weekdays = !is_unrestricted(words[CRON_WEEKDAY]);
    cron->has_years = !slice_equals_string(words[CRON_YEAR], "*");
    if (parser->warnings != NULL && parser->numbering == CRON_SUNDAY_IS_1 &&
        parser->has_weekday_number) {
        buffer_append_string(parser->warnings,
                             "days of the week are interpreted as in Quartz and EventBridge, where "
                             "1 is Sunday; names such as mon-fri mean the same everywhere\n");
    }
    return STATUS_OK;
}

/* Returns the value of cron.shift_reason for the @n words of an expression. */
static const char *find_shift(const struct slice *words, size_t n, bool is_wrapped)
{
    bool has_question_mark = false;

    for (size_t i = 0; n > 5 && i < n; i++) {
        /* People copy this form from block comments, which a step without the space would end. */
        if (i > 0 && slice_equals_string(words[i - 1], "*") && words[i].data[0] == '/') {
            return "the space in \"* /\" splits one field into two, and shifts the other fields; "
                   "remove the space, or write \"* */\" if you mean two fields";
        }
        has_question_mark = has_question_mark || slice_equals_string(words[i], "?");
    }
    if (is_wrapped && n == 6 && !has_question_mark && slice_equals_string(words[5], "*")) {
        return "without a ? in one of its day fields, cron(...) begins with seconds instead of "
               "minutes; add the ?, as in cron(0 9 * * ? *), or omit cron() if you mean seconds";
    }
    return NULL;
}

/* Warn of shifted fields, or else of a "*" as the @first word that makes the schedule run in
 * bursts, as in "* 9 * * *". */
static void warn_of_frequency(const struct cron_parser *parser, struct slice first,
                              bool has_seconds)
{
    const uint64_t all_minutes = (UINT64_C(1) << 60) - 1;
    const uint32_t all_hours = (UINT32_C(1) << 24) - 1;
    const struct cron *cron = parser->cron;

    if (cron->shift_reason != NULL) {
        buffer_append_format(parser->warnings, "%s\n", cron->shift_reason);
    } else if (slice_equals_string(first, "*") &&
               (has_seconds ? cron->minutes != all_minutes : cron->hours != all_hours)) {
        buffer_append_format(parser->warnings,
                             "the first field is *, so the schedule runs every %s; write 0 to run "
                             "once, or 0-59 if you mean all 60 times\n",
                             has_seconds ? "second of each matching minute"
                                         : "minute of each matching hour");
    }
}

static enum status parse_fields(struct cron_parser *parser, struct slice text)
{
    struct slice words[CRON_FIELDS] = {
        [CRON_SECOND] = slice_of_string("0"), [CRON_YEAR] = slice_of_string("*")};
    struct slice given[CRON_FIELDS];
    size_t n = 0;
    bool has_seconds;
    enum status status;

    for (text = trim(text); text.size > 0; n++) {
        given[n % CRON_FIELDS] = take_word(&text);
    }
    if (n < 5 || n > CRON_FIELDS) {
        return error_set(parser->error, STATUS_INVALID,
                         "cron has %zu %s, but needs five, like \"0 9 * * mon-fri\": minute, hour, "
                         "day of the month, month, day of the week; seconds may come before them, "
                         "and a year after them",
                         n, n == 1 ? "field" : "fields");
    }
    has_seconds = n == 7 || (n == 6 && !ends_with_year(given));
    memcpy(&words[has_seconds ? CRON_SECOND : CRON_MINUTE], given, n * sizeof *given);
    parser->numbering = numbering_of(words, n, n == (has_seconds ? 7 : 6));
    status = parse_words(parser, words);
    if (status != STATUS_OK && n > 5) {
        (void)error_prefix(parser->error, "with %zu fields, %s", n,
                           has_seconds ? "seconds come first" : "the year comes last");
    }
    if (status == STATUS_OK && n > 5 && parser->cron->has_days && parser->cron->has_weekdays) {
        return error_set(parser->error, STATUS_INVALID,
                         "cron has both a day of the month and a day of the week; with more than "
                         "five fields, some programs require both to match and others either: set "
                         "one to *, or write a day such as mon#1");
    }
    parser->cron->shift_reason = find_shift(given, n, parser->is_wrapped);
    if (status == STATUS_OK && parser->warnings != NULL) {
        warn_of_frequency(parser, given[0], has_seconds);
    }
    return status;
}

/* --- Whole expressions --- */

static enum status parse_shorthand(struct cron_parser *parser, struct slice word, struct slice rest)
{
    static const struct {
        const char *name;
        const char *fields;
    } shorthands[] = {
        {"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
        {"@weekly", "0 0 * * 0"},   {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
        {"@annually", "0 0 1 1 *"},
    };

    if (cron_is_word(word, "@every")) {
        return cron_parse_interval(parser, rest);
    }
    if (cron_is_word(word, "@reboot")) {
        return error_set(parser->error, STATUS_INVALID,
                         "@reboot is not supported, because a cluster keeps running when a node "
                         "restarts; create a task when your program starts");
    }
    for (size_t i = 0; i < sizeof shorthands / sizeof *shorthands; i++) {
        if (!cron_is_word(word, shorthands[i].name)) {
            continue;
        }
        if (rest.size > 0) {
            return error_set(parser->error, STATUS_INVALID, "unexpected text after %s in cron",
                             shorthands[i].name);
        }
        return parse_fields(parser, slice_of_string(shorthands[i].fields));
    }
    return error_set(parser->error, STATUS_INVALID,
                     "unknown macro \"%.*s\"; expected @hourly, @daily, @midnight, @weekly, "
                     "@monthly, @yearly, @annually, or @every with an interval, as in @every 5m",
                     (int)word.size, (const char *)word.data);
}

/* Strip EventBridge's "cron(...)" or "rate(...)" around @text. Returns false if it is absent. */
static bool unwrap(struct slice *text, const char *opening)
{
    if (text->size == 0 || text->data[text->size - 1] != ')' || !cron_take(text, opening)) {
        return false;
    }
    text->size--;
    *text = trim(*text);
    return true;
}

static enum status parse(struct cron_parser *parser, struct slice text)
{
    struct slice word;

    *parser->cron = (struct cron){0};
    for (size_t i = 0; i < text.size; i++) {
        if ((text.data[i] < ' ' && !is_blank(text.data[i])) || text.data[i] > '~') {
            return error_set(parser->error, STATUS_INVALID,
                             "character %zu of cron is not printable ASCII; it may be a "
                             "typographic dash or a non-breaking space",
                             i + 1);
        }
    }
    text = trim(text);
    if (unwrap(&text, "rate(")) {
        return cron_parse_interval(parser, text);
    }
    parser->is_wrapped = unwrap(&text, "cron(");
    if (text.size == 0 || text.data[0] != '@') {
        return parse_fields(parser, text);
    }
    word = take_word(&text);
    return parse_shorthand(parser, word, text);
}

enum status cron_parse(struct slice text, struct slice name, struct cron *cron, struct error *error)
{
    struct cron_parser parser = {.cron = cron, .name = name, .error = error};

    return parse(&parser, text);
}

void cron_find_warnings(struct slice text, struct buffer *lines)
{
    struct cron cron;
    struct cron_parser parser = {.cron = &cron, .name = slice_of_string(""), .warnings = lines};

    (void)parse(&parser, text); /* The caller has validated @text. */
}

bool cron_take_zone(struct slice *text, struct slice *zone)
{
    struct slice rest = trim(*text);

    if (!cron_take(&rest, "CRON_TZ=") && !cron_take(&rest, "TZ=")) {
        return false;
    }
    *zone = take_word(&rest);
    if (zone->size >= 2 && (zone->data[0] == '"' || zone->data[0] == '\'') &&
        zone->data[zone->size - 1] == zone->data[0]) {
        *zone = slice_of(zone->data + 1, zone->size - 2);
    }
    *text = rest;
    return true;
}
