/* 1. getopt_long() knows the flags of all commands, so flags and words may come in any order.
 * 2. The first words name the command; the rest are its operands.
 * 3. Each flag that was given must be one that the command knows. */
#include "tools/cli/cli_options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/core/limits.h"
#include "base/os/usage.h"
#include "base/text/flags.h"
#include "base/text/quantity.h"
#include "base/text/suggestion.h"
#include "tools/client/environment.h"

#define DEFAULT_TIMEOUT_MS 15000
#define MAX_TIMEOUT_MS     86400000
#define FIRST_FLAG         256 /* Behind all letters. */
#define MAX_LIST           160 /* Longer than any list of words here. */
#define NAME_BYTES         64

enum status cli_parse_time(const char *text, uint64_t *ms)
{
    uint64_t value;

    if (quantity_parse_duration(text, QUANTITY_SECOND, &value) != STATUS_OK || value == 0 ||
        value > LIMIT_TTL_MS) {
        return STATUS_INVALID;
    }
    *ms = value;
    return STATUS_OK;
}

/* Flags whose value is a whole number, with their bounds. */
static const struct {
    enum cli_flag flag;
    uint64_t least;
    uint64_t most;
} counts[] = {
    {CLI_MIN_REVISION, 0, INT64_MAX}, {CLI_LIMIT, 1, LIMIT_PAGE_ROWS},
    {CLI_EXPECTED_SEQ, 0, INT64_MAX}, {CLI_TRUNCATE_AFTER, 0, INT64_MAX},
    {CLI_AFTER, 0, INT64_MAX},        {CLI_BEFORE, 0, INT64_MAX},
    {CLI_LAST, 1, LIMIT_PAGE_ROWS},   {CLI_MAX_REVISION, 0, INT64_MAX},
};

static enum status check_count(enum cli_flag flag, const char *text, struct error *error)
{
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        uint64_t value;

        if (counts[i].flag != flag) {
            continue;
        }
        if (text[0] == '\0' || strspn(text, "0123456789") != strlen(text)) {
            return error_set(error, STATUS_INVALID, "--%s: \"%s\" is not a number",
                             cli_flags[flag].name, text);
        }
        if (quantity_parse_count(text, &value) != STATUS_OK || value < counts[i].least ||
            value > counts[i].most) {
            return error_set(error, STATUS_INVALID, "--%s: %s is out of range (%llu to %llu)",
                             cli_flags[flag].name, text, (unsigned long long)counts[i].least,
                             (unsigned long long)counts[i].most);
        }
    }
    return STATUS_OK;
}

#define MAX_CHOICES 8

/* Flags whose value is one of a few words. */
static const struct {
    enum cli_flag flag;
    const char *words[MAX_CHOICES];
} choices[] = {
    {CLI_OUTPUT, {"table", "json"}},
    {CLI_ORDER, {"asc", "desc"}},
    {CLI_SORT, {"created", "updated", "bytes", "quota", "wait", "failure"}},
    {CLI_MODE, {"open", "read-only"}},
    {CLI_IF_NONE_MATCH, {"", "*"}},
    {CLI_MANUAL, {"", "true", "false"}},
    {CLI_ROLE, {"voter", "standby", "spare"}},
    {CLI_CONTENT_TYPE, {"application/json", "application/octet-stream"}},
};

/* Append @word to @list, which has room for it. */
static void add_word(char list[MAX_LIST], const char *word)
{
    size_t size = strlen(list);

    (void)snprintf(list + size, MAX_LIST - size, "%s%s", size == 0 ? "" : ", ", word);
}

/* Say which values the flag can have. */
static enum status refuse_choice(enum cli_flag flag, const char *const words[MAX_CHOICES],
                                 const char *text, struct error *error)
{
    char list[MAX_LIST] = "";

    for (size_t i = 0; i < MAX_CHOICES && words[i] != NULL; i++) {
        if (words[i][0] != '\0') {
            add_word(list, words[i]);
        }
    }
    return error_set(error, STATUS_INVALID, "--%s: \"%s\" is not one of %s", cli_flags[flag].name,
                     text, list);
}

/* Put the word as it is written here into @text, in whatever letter case it was given. */
static enum status choose(enum cli_flag flag, const char *const words[MAX_CHOICES],
                          const char **text, struct error *error)
{
    for (size_t i = 0; i < MAX_CHOICES && words[i] != NULL; i++) {
        if (strcasecmp(words[i], *text) == 0) {
            *text = words[i];
            return STATUS_OK;
        }
    }
    return refuse_choice(flag, words, *text, error);
}

static enum status check_choice(enum cli_flag flag, const char **text, struct error *error)
{
    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++) {
        if (choices[i].flag == flag) {
            return choose(flag, choices[i].words, text, error);
        }
    }
    return STATUS_OK;
}

/* The values of --status depend on the command, which is found after the flags are read. */
static enum status check_status(struct cli_options *options, struct error *error)
{
    static const char *const of_session[MAX_CHOICES] = {"active", "paused", "closed"};
    static const char *const of_task[MAX_CHOICES] = {"queued", "running", "succeeded", "failed",
                                                     "cancelled"};
    const struct cli_command *command = options->command;
    bool is_session = command->group != NULL && strcmp(command->group, "session") == 0;

    if (!cli_given(options, CLI_STATUS) || !cli_flag_fits(CLI_STATUS, command)) {
        return STATUS_OK;
    }
    return choose(CLI_STATUS, is_session ? of_session : of_task, &options->values[CLI_STATUS],
                  error);
}

static enum status set_time(enum cli_flag flag, const char *text, uint64_t most, uint64_t *ms,
                            struct error *error)
{
    if (cli_parse_time(text, ms) != STATUS_OK || *ms > most) {
        return error_set(error, STATUS_INVALID, "--%s: \"%s\" is not " QUANTITY_TIMES,
                         cli_flags[flag].name, text);
    }
    return STATUS_OK;
}

/* Unlike other times, an age may be 0. */
static enum status set_age(const char *text, uint64_t *ms, struct error *error)
{
    if (quantity_parse_duration(text, QUANTITY_SECOND, ms) == STATUS_OK && *ms == 0) {
        return STATUS_OK;
    }
    return set_time(CLI_MAX_AGE, text, LIMIT_TTL_MS, ms, error);
}

static enum status add_text(struct cli_texts *texts, enum cli_flag flag, const char *text,
                            struct error *error)
{
    if (texts->count == CLI_MAX_REPEATS) {
        return error_set(error, STATUS_INVALID, "--%s is given too many times",
                         cli_flags[flag].name);
    }
    texts->list[texts->count++] = text;
    return STATUS_OK;
}

static enum status check_revision(const char *text, struct error *error)
{
    if (strcmp(text, "*") != 0 && (text[0] == '\0' || strspn(text, "0123456789") != strlen(text))) {
        return error_set(error, STATUS_INVALID, "--if-match: \"%s\" is neither a revision nor *",
                         text);
    }
    return STATUS_OK;
}

static bool is_size(enum cli_flag quota)
{
    return quota == CLI_MAX_BYTES || quota == CLI_MAX_ANSWER_BYTES;
}

enum status cli_parse_quota(enum cli_flag flag, const char *text, uint64_t *limit)
{
    enum status status;

    *limit = 0;
    if (strcasecmp(text, "none") == 0) {
        return STATUS_OK;
    }
    status = is_size(flag) ? quantity_parse_size(text, limit) : quantity_parse_count(text, limit);
    return status == STATUS_OK && (*limit == 0 || *limit > INT64_MAX) ? STATUS_INVALID : status;
}

static enum status check_quota(enum cli_flag flag, const char *text, struct error *error)
{
    uint64_t limit;

    if (cli_parse_quota(flag, text, &limit) == STATUS_OK) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_INVALID, "--%s: \"%s\" is neither %s nor \"none\"",
                     cli_flags[flag].name, text,
                     is_size(flag) ? QUANTITY_SIZES : "a positive integer");
}

/* These could be taken for lists, and dropping the first value would lock users out. */
static enum status check_single(const struct cli_options *options, enum cli_flag flag,
                                const char *text, struct error *error)
{
    if ((flag == CLI_KEYS || flag == CLI_ISSUER || flag == CLI_AUDIENCE_CLAIM) &&
        cli_given(options, flag) && strcmp(options->values[flag], text) != 0) {
        return error_set(
            error, STATUS_INVALID, "--%s is given twice, but accepts only one value: %s",
            cli_flags[flag].name,
            flag == CLI_KEYS ? "put all keys in one file" : "create one issuer for each value");
    }
    return STATUS_OK;
}

static enum status apply(struct cli_options *options, enum cli_flag flag, const char *text,
                         struct error *error)
{
    enum status status = check_count(flag, text, error);

    if (status == STATUS_OK) {
        status = check_choice(flag, &text, error);
    }
    if (status == STATUS_OK) {
        status = check_single(options, flag, text, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    options->values[flag] = text;
    switch (flag) {
    case CLI_ENDPOINT:
        return add_text(&options->endpoint_texts, flag, text, error);
    case CLI_TIMEOUT:
        return set_time(flag, text, MAX_TIMEOUT_MS, &options->timeout_ms, error);
    case CLI_TTL:
        return set_time(flag, text, LIMIT_TTL_MS, &options->ttl_ms, error);
    case CLI_MAX_AGE:
        return set_age(text, &options->max_age_ms, error);
    case CLI_PAUSE:
        return set_time(flag, text, LIMIT_TTL_MS, &options->pause_ms, error);
    case CLI_METADATA:
        return add_text(&options->metadata, flag, text, error);
    case CLI_EVENT_ID:
        return add_text(&options->event_ids, flag, text, error);
    case CLI_AUDIENCE:
        return add_text(&options->audiences, flag, text, error);
    case CLI_ORIGINS:
        return add_text(&options->origins, flag, text, error);
    case CLI_SESSION:
        return add_text(&options->sessions, flag, text, error);
    case CLI_ITEMS:
        return add_text(&options->item_prefixes, flag, text, error);
    case CLI_SET:
        return add_text(&options->task_fields, flag, text, error);
    case CLI_IF_MATCH:
        return check_revision(text, error);
    case CLI_MAX_BYTES:
    case CLI_MAX_TASKS:
    case CLI_MAX_RUNNING:
    case CLI_MAX_STARTS:
    case CLI_WRITES_PER_S:
    case CLI_MAX_ANSWER_BYTES:
        return check_quota(flag, text, error);
    default:
        return STATUS_OK;
    }
}

static enum status parse_flags(int argc, char **argv, struct cli_options *options,
                               struct error *error)
{
    struct option flags[N_CLI_FLAGS + 3] = {
        /* Released abbreviations, which --set and --values would make ambiguous. */
        [N_CLI_FLAGS] = {"se", required_argument, NULL, FIRST_FLAG + CLI_SESSION},
        {"v", no_argument, NULL, FIRST_FLAG + CLI_VERSION}};
    char letters[2 * N_CLI_FLAGS + 2] = ":";
    enum status status;
    int found;

    for (int i = 0; i < N_CLI_FLAGS; i++) {
        flags[i].name = cli_flags[i].name;
        flags[i].has_arg = cli_flags[i].value == VALUE_NONE       ? no_argument
                           : cli_flags[i].value == VALUE_OPTIONAL ? optional_argument
                                                                  : required_argument;
        flags[i].val = FIRST_FLAG + i;
        if (cli_flags[i].letter != 0) {
            size_t end = strlen(letters);

            letters[end] = cli_flags[i].letter;
            letters[end + 1] = cli_flags[i].value == VALUE_NONE ? '\0' : ':';
        }
    }
    optind = 0; /* The value by which GNU getopt starts anew. */
    opterr = 0;
    while ((found = getopt_long(argc, argv, letters, flags, NULL)) != -1) {
        for (int i = 0; i < N_CLI_FLAGS && found < FIRST_FLAG; i++) {
            found = found == cli_flags[i].letter ? FIRST_FLAG + i : found;
        }
        if (found < FIRST_FLAG) {
            return flags_refuse(found, argc, argv, flags, error);
        }
        status = flags_check_value(argv, flags, error);
        if (status == STATUS_OK) {
            status = apply(options, (enum cli_flag)(found - FIRST_FLAG),
                           optarg == NULL ? "" : optarg, error);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    options->operands = argv + optind;
    options->n_operands = (size_t)(argc - optind);
    return STATUS_OK;
}

static void drop_operands(struct cli_options *options, size_t n)
{
    options->operands += n;
    options->n_operands -= n;
}

/* Say what can follow the first word of a command. */
static enum status refuse_group(const struct cli_command *const *catalog, const char *group,
                                struct error *error)
{
    const struct cli_command *command;
    char list[MAX_LIST] = "";

    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        if (command->group != NULL && strcmp(command->group, group) == 0) {
            add_word(list, command->name);
        }
    }
    return error_set(error, STATUS_INVALID, "\"%s\" requires a subcommand: %s", group, list);
}

/* What hands type that are used to other programs. */
static const char *translate(const char *name)
{
    static const char *const words[][2] = {
        {"ls", "list"},   {"rm", "delete"},   {"del", "delete"},    {"remove", "delete"},
        {"set", "put"},   {"cat", "get"},     {"show", "get"},      {"backup", "snapshot"},
        {"ps", "status"}, {"info", "status"}, {"health", "status"}, {"leader", "status"},
    };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(name, words[i][0]) == 0) {
            return words[i][1];
        }
    }
    return name;
}

/* @group: NULL, or the first word, which is right. */
static enum status refuse_command(const struct cli_command *const *catalog, const char *group,
                                  const char *name, struct error *error)
{
    const struct cli_command *command;
    struct suggestion suggestion;
    const char *meant;

    suggestion_start(&suggestion, slice_of_string(translate(name)));
    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        const char *own = command->group;

        if (group == NULL) {
            suggestion_consider(&suggestion, own == NULL ? command->name : own);
        } else if (own != NULL && strcmp(own, group) == 0) {
            suggestion_consider(&suggestion, command->name);
        }
    }
    meant = suggestion_best(&suggestion);
    return error_set(error, STATUS_INVALID, "unknown command \"%s%s%s\"%s%s%s",
                     group == NULL ? "" : group, group == NULL ? "" : " ", name,
                     meant == NULL ? " (try --help)" : ": did you mean ",
                     meant == NULL ? "" : meant, meant == NULL ? "" : "?");
}

/* Take the words that name the command from the operands. */
static enum status find_command(struct cli_options *options, struct error *error)
{
    const struct cli_command *command;
    const char *first = options->operands[0];
    const char *second = options->n_operands > 1 ? options->operands[1] : "";
    bool is_group = false;

    for (size_t i = 0; (command = cli_command_at(options->catalog, i)) != NULL; i++) {
        const char *name = command->group == NULL ? first : second;

        if (command->group != NULL && strcmp(command->group, first) != 0) {
            continue;
        }
        is_group = is_group || command->group != NULL;
        if (strcmp(command->name, name) == 0) {
            options->command = command;
            drop_operands(options, command->group == NULL ? 1 : 2);
            return STATUS_OK;
        }
    }
    if (is_group && second[0] == '\0') {
        return refuse_group(options->catalog, first, error);
    }
    return refuse_command(options->catalog, is_group ? first : NULL, is_group ? second : first,
                          error);
}

/* The command as it is typed: "task create". */
static const char *full_name(const struct cli_command *command, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, "%s%s%s", command->group == NULL ? "" : command->group,
                   command->group == NULL ? "" : " ", command->name);
    return name;
}

static enum status check_operands(const struct cli_options *options, struct error *error)
{
    const struct cli_command *command = options->command;
    char name[NAME_BYTES];

    if (options->n_operands < command->least_operands) {
        return error_set(error, STATUS_INVALID, "\"%s\" requires %s (try --help)",
                         full_name(command, name), command->operands);
    }
    if (options->n_operands > command->most_operands) {
        return error_set(error, STATUS_INVALID, "unexpected argument \"%s\" (try --help)",
                         options->operands[command->most_operands]);
    }
    return STATUS_OK;
}

static enum status check_together(const struct cli_options *options, struct error *error)
{
    char name[NAME_BYTES];

    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if (cli_given(options, (enum cli_flag)flag) &&
            !cli_flag_fits((enum cli_flag)flag, options->command)) {
            return error_set(error, STATUS_INVALID,
                             "--%s is not a valid flag for \"%s\" (try --help)",
                             cli_flags[flag].name, full_name(options->command, name));
        }
    }
    if (cli_given(options, CLI_STALE) && cli_given(options, CLI_MIN_REVISION)) {
        return error_set(error, STATUS_INVALID,
                         "--stale and --min-revision cannot be used together");
    }
    if (cli_given(options, CLI_MAX_AGE) && cli_given(options, CLI_MIN_REVISION)) {
        return error_set(error, STATUS_INVALID,
                         "--max-age and --min-revision cannot be used together");
    }
    if (cli_given(options, CLI_LAST) &&
        (cli_given(options, CLI_ORDER) || cli_given(options, CLI_LIMIT) ||
         cli_given(options, CLI_ALL) || cli_given(options, CLI_CURSOR))) {
        return error_set(error, STATUS_INVALID,
                         "--last cannot be used with --order, --limit, --cursor or --all");
    }
    if (cli_given(options, CLI_FOLLOW) &&
        (cli_given(options, CLI_LAST) || cli_given(options, CLI_BEFORE) ||
         cli_given(options, CLI_ORDER) || cli_given(options, CLI_LIMIT) ||
         cli_given(options, CLI_ALL) || cli_given(options, CLI_CURSOR))) {
        return error_set(error, STATUS_INVALID, "--follow can only be combined with --after");
    }
    return options->command->check == NULL ? STATUS_OK : options->command->check(options, error);
}

static bool asks_no_node(const struct cli_options *options)
{
    enum cli_target target = options->command->target;

    return target == CLI_TARGET_FILES || cli_given(options, CLI_FROM) ||
           (target == CLI_TARGET_OPERAND_OR_NODE && options->n_operands > 0);
}

/* A data directory stands for the node that runs there. */
static enum status use_socket(struct cli_options *options, const char *directory,
                              struct error *error)
{
    enum status status;

    if (options->endpoint_texts.count > 1) {
        return error_set(error, STATUS_INVALID,
                         "--endpoint: the data directory \"%s\" refers to the node on this machine "
                         "and cannot be combined with other endpoints",
                         directory);
    }
    status = node_socket_find(directory, options->socket_path, error);
    if (status != STATUS_OK) {
        return error_prefix(error, "--endpoint");
    }
    options->endpoints.socket_path = options->socket_path;
    return endpoints_add(&options->endpoints, "http://localhost", error);
}

static enum status set_endpoints(struct cli_options *options, struct error *error)
{
    const char *variable = environment_get(ENVIRONMENT_ENDPOINTS);
    enum status status = STATUS_OK;

    if (options->command->target == CLI_TARGET_DIRECTORY) {
        options->directory = options->values[CLI_ENDPOINT];
        if (options->directory == NULL && options->n_operands == 0 && variable != NULL &&
            node_socket_is_meant(variable)) {
            options->directory = variable;
        }
        return STATUS_OK;
    }
    if (options->endpoint_texts.count == 0 && asks_no_node(options)) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < options->endpoint_texts.count; i++) {
        if (node_socket_is_meant(options->endpoint_texts.list[i])) {
            return use_socket(options, options->endpoint_texts.list[i], error);
        }
        if (endpoints_add(&options->endpoints, options->endpoint_texts.list[i], error) !=
            STATUS_OK) {
            return STATUS_INVALID;
        }
    }
    if (options->endpoints.count == 0 && variable != NULL && node_socket_is_meant(variable)) {
        return use_socket(options, variable, error);
    }
    if (options->endpoints.count == 0) {
        status = endpoints_add_default(&options->endpoints, error);
    }
    return status == STATUS_OK
               ? endpoints_trust(&options->endpoints,
                                 cli_given(options, CLI_CA) ? options->values[CLI_CA] : NULL, error)
               : status;
}

/* A token that was named must reach the cluster; one of the environment may be for another one. */
static enum status set_authorization(struct cli_options *options, struct error *error)
{
    const char *path = options->values[CLI_TOKEN_FILE];
    enum status status = authorization_read(path, options->authorization, error);

    if (status != STATUS_OK) {
        return path == NULL ? status : error_prefix(error, "--token-file");
    }
    options->endpoints.authorization =
        options->authorization[0] == '\0' ? NULL : options->authorization;
    if (path != NULL && authorization_check_private(&options->endpoints, error) != STATUS_OK) {
        return error_prefix(error, "--token-file");
    }
    return STATUS_OK;
}

/* Restores size their buffers as a node does. */
static enum status set_memory_limit(struct error *error)
{
    const char *text = environment_get(ENVIRONMENT_MEMORY_LIMIT);
    uint64_t bytes = 0;

    if (text == NULL) {
        return STATUS_OK;
    }
    if (quantity_parse_size(text, &bytes) != STATUS_OK) {
        return error_set(error, STATUS_INVALID, "HOLDFAST_MEMORY_LIMIT must be " QUANTITY_SIZES);
    }
    usage_configure_memory_limit(bytes);
    return STATUS_OK;
}

static enum status set_defaults(struct cli_options *options, struct error *error)
{
    const char *ns = environment_get(ENVIRONMENT_NAMESPACE);
    enum status status;

    options->as_json =
        cli_given(options, CLI_OUTPUT) && strcmp(options->values[CLI_OUTPUT], "json") == 0;
    options->ns = cli_given(options, CLI_NAMESPACE) ? options->values[CLI_NAMESPACE]
                  : ns != NULL                      ? ns
                                                    : "default";
    status = set_memory_limit(error);
    status = status == STATUS_OK ? set_endpoints(options, error) : status;
    return status == STATUS_OK ? set_authorization(options, error) : status;
}

enum status cli_options_parse(const struct cli_command *const *catalog, int argc, char **argv,
                              struct cli_options *options, enum cli_action *action,
                              struct error *error)
{
    enum status status;

    *options = (struct cli_options){.catalog = catalog, .timeout_ms = DEFAULT_TIMEOUT_MS};
    *action = CLI_RUN;
    status = parse_flags(argc, argv, options, error);
    if (status != STATUS_OK) {
        return status;
    }
    if (cli_given(options, CLI_VERSION)) {
        *action = CLI_SHOW_VERSION;
        return STATUS_OK;
    }
    if (options->n_operands > 0 && strcmp(options->operands[0], "help") == 0) {
        options->values[CLI_HELP] = "";
        drop_operands(options, 1);
    }
    if (options->n_operands == 0) {
        *action = CLI_SHOW_HELP;
        return cli_given(options, CLI_HELP)
                   ? STATUS_OK
                   : error_set(error, STATUS_INVALID, "missing command (try --help)");
    }
    status = find_command(options, error);
    if (cli_given(options, CLI_HELP)) {
        *action = status == STATUS_OK ? CLI_SHOW_COMMAND_HELP : CLI_SHOW_HELP;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = check_operands(options, error);
    }
    if (status == STATUS_OK) {
        status = check_status(options, error);
    }
    if (status == STATUS_OK) {
        status = check_together(options, error);
    }
    return status == STATUS_OK ? set_defaults(options, error) : status;
}
