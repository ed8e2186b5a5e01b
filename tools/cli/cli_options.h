/* What the user of holdfast asked for. Strings point into argv or the environment. One thread. */
#ifndef HOLDFAST_TOOLS_CLI_OPTIONS_H
#define HOLDFAST_TOOLS_CLI_OPTIONS_H

#include "base/core/error.h"
#include "tools/client/authorization.h"
#include "tools/cli/cli_command.h"
#include "tools/client/endpoint.h"
#include "tools/client/node_socket.h"

#define CLI_MAX_REPEATS 256 /* Of a flag that may be repeated. */

enum cli_action { CLI_RUN, CLI_SHOW_HELP, CLI_SHOW_COMMAND_HELP, CLI_SHOW_VERSION };

struct cli_texts {
    const char *list[CLI_MAX_REPEATS];
    size_t count;
};

struct cli_options {
    const struct cli_command *const *catalog;
    const struct cli_command *command; /* NULL: none was named. */
    char **operands;
    size_t n_operands;
    struct endpoints endpoints;
    char socket_path[NODE_SOCKET_BYTES];     /* Likewise. */
    char authorization[AUTHORIZATION_BYTES]; /* What endpoints.authorization points to. */
    const char *directory; /* Of the member on this machine, instead; NULL: the default one. */
    const char *ns;
    bool as_json;
    uint64_t timeout_ms;
    uint64_t ttl_ms; /* 0: none. */
    uint64_t max_age_ms;
    uint64_t pause_ms;
    struct cli_texts endpoint_texts;
    struct cli_texts metadata;
    struct cli_texts event_ids;
    struct cli_texts audiences;
    struct cli_texts origins;
    struct cli_texts sessions;
    struct cli_texts item_prefixes;
    struct cli_texts task_fields;
    /* The last value of each flag; NULL: not given. Of a flag without a value: "". */
    const char *values[N_CLI_FLAGS];
};

static inline bool cli_given(const struct cli_options *options, enum cli_flag flag)
{
    return options->values[flag] != NULL;
}

/* Read the arguments of main(), which are put in another order, and borrowed. STATUS_INVALID with
 * what is wrong. */
MUST_USE enum status cli_options_parse(const struct cli_command *const *catalog, int argc,
                                       char **argv, struct cli_options *options,
                                       enum cli_action *action, struct error *error);

/* As quantity_parse_duration(); a number alone is seconds. STATUS_INVALID for anything else, for 0,
 * and for more than an item's longest life. */
MUST_USE enum status cli_parse_time(const char *text, uint64_t *ms);

/* The value of a quota, such as --max-bytes; "none" is 0. STATUS_INVALID, STATUS_TOO_LARGE. */
MUST_USE enum status cli_parse_quota(enum cli_flag flag, const char *text, uint64_t *limit);

#endif
