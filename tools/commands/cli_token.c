/* holdfast token: secrets are generated locally, and only their hashes are sent to the cluster. */
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/core/check.h"
#include "base/text/hex.h"
#include "tools/client/authorization.h"
#include "tools/commands/cli_access.h"
#include "tools/commands/cli_catalog.h"
#include "tools/commands/cli_resource.h"

#define ANONYMOUS "anonymous"

struct secret {
    char token[sizeof TOKEN_PREFIX + TOKEN_DIGITS];
    char sha256[2 * SHA256_DIGEST_LENGTH + 1];
};

static void make_secret(struct secret *secret)
{
    uint8_t random[TOKEN_DIGITS / 2];
    uint8_t hash[SHA256_DIGEST_LENGTH];

    CHECK(getrandom(random, sizeof random, 0) == sizeof random);
    memcpy(secret->token, TOKEN_PREFIX, sizeof TOKEN_PREFIX);
    hex_text(random, sizeof random, secret->token + strlen(TOKEN_PREFIX));
    /* The return value is just @hash. */
    (void)SHA256((const uint8_t *)secret->token, strlen(secret->token), hash);
    hex_text(hash, sizeof hash, secret->sha256);
}

/* Add the rights given in the operands after the token's name. */
static void add_rights(const struct cli *cli, json_t *document)
{
    CHECK(json_object_set_new(document, "rights", cli_access_rights(cli)) == 0);
}

/* Print the new token; with -o json, as a member of @document. Releases @document. */
static void print_secret(struct cli *cli, const struct secret *secret, json_t *document)
{
    if (cli->options->as_json) {
        CHECK(json_object_set_new(document, "token", json_string(secret->token)) == 0);
        cli_print_json(cli, document);
    } else {
        buffer_append_format(&cli->out, "%s\n", secret->token);
    }
    json_decref(document);
    if (cli->is_terminal) {
        (void)fprintf(stderr, "Save this token: it cannot be shown again.\n");
    }
}

/* --- token create --- */

static enum cli_exit run_token_create(struct cli *cli)
{
    struct client_request request;
    struct secret secret;
    json_t *document;
    enum cli_exit code;

    if (strcmp(cli->options->operands[0], ANONYMOUS) == 0) {
        return cli_fail(cli, CLI_USAGE,
                        "\"" ANONYMOUS "\" represents requests without a token: change their "
                        "rights with \"holdfast token set\"");
    }
    make_secret(&secret);
    document = json_pack("{s:[s]}", "sha256", secret.sha256);
    add_rights(cli, document);
    if (cli->options->ttl_ms > 0) {
        CHECK(json_object_set_new(document, "ttl_ms",
                                  json_integer((json_int_t)cli->options->ttl_ms)) == 0);
    }
    request = cli_resource_request(cli, "PUT");
    request.if_none_match = "*";
    cli_set_json(&request, document);
    code = cli_send_for_json(cli, &request, &document, NULL);
    if (code == CLI_OK) {
        print_secret(cli, &secret, document);
        cli_access_check_namespaces(cli);
    } else if (code == CLI_CONFLICT) {
        const char *name = cli->options->operands[0];

        return cli_fail(cli, code,
                        "token \"%s\" already exists: \"holdfast token rotate %s\" generates a new "
                        "secret for it, and \"holdfast token set\" changes its rights",
                        name, name);
    }
    return code;
}

/* --- token set --- */

static enum cli_exit run_token_set(struct cli *cli)
{
    /* Use PUT for "anonymous", because PATCH needs an existing entry, and a cluster that has always
     * allowed requests without a token has none. */
    bool is_anonymous = strcmp(cli->options->operands[0], ANONYMOUS) == 0;
    struct client_request request = cli_resource_request(cli, is_anonymous ? "PUT" : "PATCH");
    json_t *document = json_object();
    enum cli_exit code;

    add_rights(cli, document);
    cli_set_json(&request, document);
    cli_add_flags(cli, &request);
    code = cli_send_for_json(cli, &request, &document, NULL);
    if (code == CLI_OK) {
        cli_access_print(cli, "changed", document);
        cli_access_check_namespaces(cli);
    }
    return code;
}

/* --- token rotate --- */

/* Replace the hashes of *@token, provided that its revision is unchanged, and set *@token to the
 * updated document. Takes ownership of @hashes. */
static enum cli_exit put_hashes(struct cli *cli, json_t **token, json_t *hashes)
{
    struct client_request request = cli_resource_request(cli, "PATCH");
    json_int_t revision = json_integer_value(json_object_get(*token, "revision"));
    json_t *changed;
    enum cli_exit code;

    buffer_append_format(&request.if_match, "\"%lld\"", (long long)revision);
    buffer_append_byte(&request.if_match, '\0');
    cli_set_json(&request, json_pack("{s:o}", "sha256", hashes));
    code = cli_send_for_json(cli, &request, &changed, NULL);
    if (code == CLI_OK) {
        json_decref(*token);
        *token = changed;
    }
    return code;
}

static enum cli_exit begin_rotation(struct cli *cli, json_t *token)
{
    const char *name = cli->options->operands[0];
    json_t *hashes = json_object_get(token, "sha256");
    struct secret secret;
    enum cli_exit code;

    if (json_array_size(hashes) > 1) {
        code = cli_fail(cli, CLI_CONFLICT,
                        "\"%s\" already has a second secret: revoke the old one with \"holdfast "
                        "token rotate %s --finish\", or the new one with --undo (if it was lost or "
                        "never printed)",
                        name, name);
    } else {
        make_secret(&secret);
        code =
            put_hashes(cli, &token, json_pack("[s,O]", secret.sha256, json_array_get(hashes, 0)));
    }
    if (code == CLI_OK) {
        print_secret(cli, &secret, json_incref(token));
    }
    json_decref(token);
    return code;
}

/* End the rotation: keep only the new secret or, with --undo, only the old one. */
static enum cli_exit end_rotation(struct cli *cli, json_t *token, bool is_undone)
{
    const char *name = cli->options->operands[0];
    json_t *hashes = json_object_get(token, "sha256");
    enum cli_exit code;

    if (json_array_size(hashes) < 2) {
        code = cli_fail(cli, CLI_CONFLICT,
                        "\"%s\" has only one secret: run \"holdfast token rotate %s\" first", name,
                        name);
    } else {
        code = put_hashes(cli, &token, json_pack("[O]", json_array_get(hashes, is_undone ? 1 : 0)));
    }
    if (code == CLI_OK && cli->options->as_json) {
        cli_print_json(cli, token);
    } else if (code == CLI_OK) {
        text_append_escaped(&cli->out, slice_of_string(name), TEXT_LINE);
        buffer_append_format(&cli->out, " has only the %s secret\n", is_undone ? "old" : "new");
    }
    json_decref(token);
    return code;
}

static enum cli_exit run_token_rotate(struct cli *cli)
{
    bool is_finished = cli_given(cli->options, CLI_FINISH);
    bool is_undone = cli_given(cli->options, CLI_UNDO);
    struct client_request request;
    json_t *token;
    enum cli_exit code;

    if (is_finished && is_undone) {
        return cli_fail(cli, CLI_USAGE, "--finish and --undo cannot be used together");
    }
    if (strcmp(cli->options->operands[0], ANONYMOUS) == 0) {
        return cli_fail(cli, CLI_USAGE, "\"" ANONYMOUS "\" has no secret");
    }
    request = cli_resource_request(cli, "GET");
    code = cli_send_for_json(cli, &request, &token, NULL);
    if (code != CLI_OK) {
        return code;
    }
    return is_finished || is_undone ? end_rotation(cli, token, is_undone)
                                    : begin_rotation(cli, token);
}

/* --- token show, token list --- */

static enum cli_exit run_token_show(struct cli *cli)
{
    json_t *document;
    enum cli_exit code = cli_resource_get(cli, &document);

    if (code != CLI_OK) {
        return code;
    }
    cli_resource_print(cli, document);
    return CLI_OK;
}

static void add_row(struct table *table, const json_t *row)
{
    char count[24];

    (void)snprintf(count, sizeof count, "%zu", json_array_size(json_object_get(row, "sha256")));
    cli_add_cell(table, row, "name");
    cli_add_time(table, row, "created_at");
    cli_add_time(table, row, "expires_at");
    table_add_string(table, count);
    cli_access_add_cell(table, row, "rights");
}

static void print_tokens(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"NAME", "CREATED", "EXPIRES", "SECRETS", "RIGHTS", NULL};

    cli_resource_print_page(cli, page, names, add_row);
}

static enum cli_exit run_token_list(struct cli *cli)
{
    return cli_resource_list(cli, NULL, print_tokens);
}

const struct cli_command cli_token_commands[] = {
    {
        .group = "token",
        .name = "create",
        .operands = "NAME RIGHT...",
        .least_operands = 2,
        .most_operands = SIZE_MAX,
        .summary = "create a token and print it",
        .text =
            "The token grants the given rights: read:shop or write:shop for one namespace, read or "
            "write for all namespaces, monitor, backup, admin, or none. The cluster does not store "
            "the token itself, so save the output. An existing token is not replaced.\n"
            "\n"
            "Examples:\n"
            "  holdfast token create web write:shop monitor >web.token\n"
            "  holdfast token create ann admin --ttl 30d\n"
            "  holdfast status --token-file web.token\n",
        .flags = CLI_FLAG(TTL),
        .run = run_token_create,
    },
    {
        .group = "token",
        .name = "list",
        .operands = "",
        .summary = "list tokens and their rights",
        .text = "The rights of \"anonymous\" apply to requests without a token. If it is not "
                "listed, those requests have full access.\n"
                "\n"
                "Examples:\n"
                "  holdfast token list\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS,
        .run = run_token_list,
    },
    {
        .group = "token",
        .name = "show",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a token's rights and timestamps",
        .text = "Examples:\n"
                "  holdfast token show web\n",
        .flags = CLI_READ_FLAGS,
        .run = run_token_show,
    },
    {
        .group = "token",
        .name = "set",
        .operands = "NAME RIGHT...",
        .least_operands = 2,
        .most_operands = SIZE_MAX,
        .summary = "replace the rights of a token",
        .text = "The token's secret and expiry time do not change. \"anonymous\" represents "
                "requests without a token.\n"
                "\n"
                "Examples:\n"
                "  holdfast token set web read:shop\n"
                "  holdfast token set anonymous none\n",
        .flags = CLI_FLAG(IF_MATCH),
        .run = run_token_set,
    },
    {
        .group = "token",
        .name = "rotate",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "rotate a token, in two steps",
        .text = "The first step prints a new token; the old one remains valid. Distribute the new "
                "token, then revoke the old one with --finish. To revoke the new token instead, "
                "use --undo.\n"
                "\n"
                "Examples:\n"
                "  holdfast token rotate web >web.token\n"
                "  holdfast token rotate web --finish\n",
        .flags = CLI_FLAG(UNDO) | CLI_FLAG(FINISH),
        .run = run_token_rotate,
    },
    {
        .group = "token",
        .name = "delete",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete a token",
        .text = "Examples:\n"
                "  holdfast token delete web\n",
        .flags = CLI_FLAG(IF_MATCH),
        .run = cli_resource_delete,
    },
    {.name = NULL},
};
