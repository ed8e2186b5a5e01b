#include "base/text/flags.h"

#include <string.h>

#include "base/text/suggestion.h"

static bool is_short(const char *word)
{
    return word[0] == '-' && word[1] != '-' && word[1] != '\0';
}

/* Find the argument that getopt_long() rejected. Usually optind is already past it. But in a
 * cluster of short options, like "-name", optind advances only after the last letter. */
static const char *find_word(int argc, char **argv)
{
    const char *last = argv[optind - 1];
    bool is_last = is_short(last) && last[strlen(last) - 1] == (char)optopt;

    return optopt != 0 && !is_last && optind < argc && is_short(argv[optind]) &&
                   strchr(argv[optind], optopt) != NULL
               ? argv[optind]
               : last;
}

enum status flags_refuse(int found, int argc, char **argv, const struct option *known,
                         struct error *error)
{
    const char *word = find_word(argc, argv);
    const char *name = word + strspn(word, "-");
    struct slice text = slice_of(name, strcspn(name, "="));
    struct suggestion suggestion;

    if (found == ':') {
        return error_set(error, STATUS_INVALID, "%s: missing value", word);
    }
    suggestion_start(&suggestion, text);
    for (; known->name != NULL; known++) {
        if (!is_short(word) && slice_equals_string(text, known->name)) {
            return error_set(error, STATUS_INVALID, "--%s takes no value", known->name);
        }
        suggestion_consider(&suggestion, known->name);
    }
    name = suggestion_best(&suggestion);
    return name == NULL ? error_set(error, STATUS_INVALID,
                                    "unknown flag \"%s\" (try --help; -- ends the flags)", word)
                        : error_set(error, STATUS_INVALID,
                                    "unknown flag \"%s\": did you mean --%s?", word, name);
}

static bool is_known(const char *name, const struct option *known)
{
    struct slice text = slice_of(name, strcspn(name, "="));

    while (known->name != NULL && !slice_equals_string(text, known->name)) {
        known++;
    }
    return known->name != NULL;
}

enum status flags_check_value(char **argv, const struct option *known, struct error *error)
{
    const char *word = argv[optind - 1];

    if (optarg == word && strncmp(word, "--", 2) == 0 && is_known(word + 2, known)) {
        return error_set(error, STATUS_INVALID, "%s: missing value before %s", argv[optind - 2],
                         word);
    }
    if (optarg == word + 2 && is_short(word) && is_known(word + 1, known)) {
        return error_set(error, STATUS_INVALID, "unknown flag \"%.*s\": did you mean -%.*s?",
                         (int)strcspn(word, "="), word, (int)strcspn(word, "="), word);
    }
    return STATUS_OK;
}
