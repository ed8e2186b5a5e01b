/* holdfast member invite: prints the commands that start a new node of an encrypted cluster.
 * They are generated from the local member's files, so the user must be able to read those. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/net/authority.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "base/text/grammar.h"
#include "raft/model/identity.h"
#include "tools/cli/cli_run.h"
#include "tools/client/node_socket.h"
#include "tools/commands/cli_catalog.h"

#define PEER_PORT 7081 /* Default port of holdfastd --peer-address. */
#define VALID_S   3600
#define ASK_MS    5000
/* Printed for an address that was not given; the user must replace it. */
#define UNKNOWN "ADDRESS"

#define SAME_ARCHIVE "Give the new node the same archive-* settings as the other nodes."

struct new_node {
    struct invitation invitation;
    struct address api, peer; /* The host is empty if the address was not given. */
    struct buffer members;    /* Comma-separated member URLs, NUL-terminated. */
};

/* --- Finding the members through which the new node joins --- */

static void add_url(struct buffer *urls, const char *api_address)
{
    buffer_append_format(urls, "%shttp://%s", urls->size == 0 ? "" : ",", api_address);
}

/* Append the URLs of the members that the local node reports as healthy. */
static void ask_node(const char *directory, struct buffer *urls)
{
    struct endpoints node = {.count = 0};
    struct client_request request = {.method = "GET", .is_once = true};
    struct client_answer answer = {.status = 0};
    char socket_path[NODE_SOCKET_BYTES];
    struct client *client;
    struct error ignored;
    json_t *cluster = NULL;
    json_t *member;
    size_t i;

    if (node_socket_find(directory, socket_path, &ignored) != STATUS_OK ||
        endpoints_add(&node, "localhost", &ignored) != STATUS_OK) {
        return; /* The caller falls back to the identity file. */
    }
    node.socket_path = socket_path;
    client = client_open(&node, ASK_MS);
    buffer_append_string(&request.path, "/v1/cluster");
    if (client_send(client, &request, &answer, &ignored) == CLI_OK) {
        cluster = json_loadb((const char *)answer.body.data, answer.body.size, 0, NULL);
    }
    json_array_foreach(json_object_get(cluster, "members"), i, member)
    {
        const char *api_address = json_string_value(json_object_get(member, "api_address"));

        if (api_address != NULL && json_is_true(json_object_get(member, "healthy"))) {
            add_url(urls, api_address);
        }
    }
    json_decref(cluster);
    client_answer_close(&answer);
    client_request_close(&request);
    client_close(client);
}

/* Collect the URLs to join through. If the local node reports none, fall back to the members
 * recorded in its identity file, which may be outdated. */
static enum cli_exit find_members(struct cli *cli, struct buffer *urls)
{
    /* Too large for the stack. */
    struct identity *identity = memory_new_zeroed(1, sizeof *identity);
    const char *directory = cli_data_directory(cli);
    enum cli_exit code = CLI_OK;

    if (identity_inspect(directory, NULL, identity, &cli->error) != STATUS_OK) {
        code = CLI_FAILURE;
    } else if (identity->stage != IDENTITY_MEMBER) {
        code = cli_fail(cli, CLI_NOT_FOUND,
                        "\"%s\" is not a member's data directory: run this on a member's machine, "
                        "or specify its data directory with -e",
                        directory);
    } else {
        ask_node(directory, urls);
    }
    if (code == CLI_OK && urls->size == 0) {
        for (unsigned i = 0; i < identity->n_members; i++) {
            add_url(urls, identity->members[i].api_address);
        }
    }
    free(identity);
    return code;
}

/* --- Printing the new node's start command --- */

/* Parse the new node's address from @flag, if given. The port defaults to @port. */
static enum cli_exit take_address(struct cli *cli, enum cli_flag flag, uint16_t port,
                                  struct address *address)
{
    const char *text = cli->options->values[flag];

    if (text == NULL || address_parse(slice_of_string(text), ADDRESS_REMOTE, port, address,
                                      &cli->error) == STATUS_OK) {
        return CLI_OK;
    }
    /* Only the error's text is used. */
    (void)error_prefix(&cli->error, "--%s", cli_flags[flag].name);
    return CLI_USAGE;
}

/* Append one setting of the new node, as a configuration file line if @in_file, else as a flag. */
static void append_setting(struct buffer *out, bool in_file, const char *name, const char *value)
{
    if (in_file) {
        buffer_append_format(out, "%s = \"%s\"\n", name, value);
    } else {
        buffer_append_format(out, " --%s %s", name, value);
    }
}

static void append_address(struct buffer *out, bool in_file, const char *name,
                           const struct address *address)
{
    char text[LIMIT_ADDRESS_BYTES + 1];

    append_setting(out, in_file, name,
                   address->host[0] == '\0' ? UNKNOWN : address_format(address, text));
}

static void append_settings(const struct new_node *node, bool in_file, struct buffer *out)
{
    char text[INVITATION_TEXT_BYTES];

    append_setting(out, in_file, "name", node->invitation.name);
    append_address(out, in_file, "api-address", &node->api);
    append_address(out, in_file, "peer-address", &node->peer);
    append_setting(out, in_file, "join", (const char *)node->members.data);
    invitation_write(&node->invitation, text);
    append_setting(out, in_file, "invitation", text);
    explicit_bzero(text, sizeof text);
}

/* Print shell commands that configure and restart holdfast.service. They remove any earlier
 * invitation from the settings file and comment out conflicting settings. */
static void print_for_service(struct cli *cli, const struct new_node *node, const char *rest)
{
    buffer_append_format(&cli->out,
                         "# Run this on the machine of %s within an hour%s:\n"
                         "# " SAME_ARCHIVE "\n"
                         "sudo sed -i '/^# Invitation /,/^invitation /d' " CLI_SERVICE_FILE "\n"
                         "sudo sed -i -E 's/^\\s*(initial.cluster|name|(api|peer).address|join|"
                         "invitation)\\s*=/# &/I' " CLI_SERVICE_FILE "\n"
                         "sudo tee -a " CLI_SERVICE_FILE " >/dev/null <<END\n"
                         "# Invitation of %s\n",
                         node->invitation.name, rest, node->invitation.name);
    append_settings(node, true, &cli->out);
    buffer_append_string(&cli->out, "END\n"
                                    "sudo systemctl enable holdfast\n"
                                    "sudo systemctl restart holdfast\n");
}

static void print(struct cli *cli, const struct new_node *node)
{
    bool is_whole = node->peer.host[0] != '\0' && node->api.host[0] != '\0';
    const char *rest =
        is_whole ? "" : ". Replace " UNKNOWN " with an address that the other nodes can reach";
    struct buffer start = BUFFER_EMPTY;
    char ends[TEXT_TIME_BYTES];

    buffer_append_string(&start, "holdfastd");
    append_settings(node, false, &start);
    buffer_append_byte(&start, '\0');
    if (cli->options->as_json) {
        json_t *json;

        text_time(node->invitation.ends_s * 1000, ends);
        json = json_pack("{s:s, s:s, s:s}", "name", node->invitation.name, "expires_at", ends,
                         "start", (const char *)start.data);
        cli_print_json(cli, json);
        json_decref(json);
    } else if (cli_is_service(cli_data_directory(cli))) {
        /* This member runs as a service, so the new node probably will too. */
        print_for_service(cli, node, rest);
    } else {
        buffer_append_format(&cli->out,
                             SAME_ARCHIVE
                             "\nStart %s by running this command on its machine within an hour%s:\n"
                             "\n"
                             "  %s\n",
                             node->invitation.name, rest, (const char *)start.data);
    }
    buffer_close(&start);
}

static enum cli_exit invite(struct cli *cli, struct new_node *node)
{
    struct authority *authority;
    enum cli_exit code = take_address(cli, CLI_PEER_ADDRESS, PEER_PORT, &node->peer);

    if (code == CLI_OK) {
        node->api = node->peer;
        node->api.port = ADDRESS_API_PORT;
        code = take_address(cli, CLI_API_ADDRESS, ADDRESS_API_PORT, &node->api);
    }
    if (code == CLI_OK) {
        code = find_members(cli, &node->members);
        buffer_append_byte(&node->members, '\0');
    }
    if (code == CLI_OK) {
        code = cli_read_authority(cli, cli->options->values[CLI_AUTHORITY], &authority);
    }
    if (code != CLI_OK) {
        return code;
    }
    invitation_make(authority, cli->options->operands[0], clock_wall_ms() / 1000 + VALID_S,
                    &node->invitation);
    authority_release(authority);
    print(cli, node);
    return CLI_OK;
}

static enum cli_exit run_member_invite(struct cli *cli)
{
    const char *name = cli->options->operands[0];
    struct new_node node = {.members = BUFFER_EMPTY};
    enum cli_exit code;

    if (!grammar_is_node_name(slice_of_string(name))) {
        return cli_fail(cli, CLI_USAGE,
                        "\"%s\" is not a valid name: use letters, digits, -, _ or .", name);
    }
    code = invite(cli, &node);
    buffer_close(&node.members);
    return code;
}

const struct cli_command cli_invite_commands[] = {
    {
        .group = "member",
        .name = "invite",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "print the command that starts a new node",
        .text =
            "For clusters with an authority.pem. Run this on a member's machine, and specify the "
            "member's data directory with -e [/var/lib/holdfast]. The printed command contains an "
            "invitation that lets one node with this name join the cluster within an hour.\n"
            "\n"
            "Examples:\n"
            "  sudo holdfast member invite n2 --peer-address 10.0.0.2\n",
        .flags = CLI_FLAG(PEER_ADDRESS) | CLI_FLAG(API_ADDRESS) | CLI_FLAG(AUTHORITY),
        .target = CLI_TARGET_DIRECTORY,
        .run = run_member_invite,
    },
    {.name = NULL},
};
