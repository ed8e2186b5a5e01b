/* holdfast member rejoin: a stopped node leaves its old cluster for a restored or recovered one. */
#include <stdlib.h>

#include "base/net/authority_file.h"
#include "base/os/clock.h"
#include "raft/members/ready_probe.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/backup/cli_offline.h"

#define ATTEMPT_MS 5000U
#define PAUSE_MS   200U
#define RECHECK_MS 500U

static enum status parse_url(const struct cli_options *options, struct address *node,
                             struct error *error)
{
    size_t n = 0;

    return address_parse_urls(options->operands[0], node, 1, &n, error);
}

/* Poll until the node at @url is ready or --timeout expires; the node may still be starting. */
static enum cli_exit await_ready(struct cli *cli, struct ready_probe *probe, const char *url)
{
    const uint64_t timeout_ms = cli->options->timeout_ms;
    const uint64_t end_ms = clock_ms() + timeout_ms;
    struct error error;

    probe->timeout_ms = timeout_ms < ATTEMPT_MS ? (unsigned)timeout_ms : ATTEMPT_MS;
    while (ready_probe_run(probe, &error) != STATUS_OK) {
        if (clock_ms() + PAUSE_MS >= end_ms) {
            return cli_fail(cli, CLI_UNAVAILABLE,
                            "nothing was changed, because no node is ready at %s: %s", url,
                            error.text);
        }
        clock_sleep_ms(PAUSE_MS);
    }
    return CLI_OK;
}

/* Check that the node at @url uses the same authority.pem as this one. A mistyped address could
 * belong to an unrelated cluster, which would never accept this node. */
static enum cli_exit check_key(struct cli *cli, const char *directory, struct ready_probe probe,
                               const char *url)
{
    struct error error;
    bool is_trusted;

    probe.node.scheme = ADDRESS_HTTPS;
    is_trusted = ready_probe_run(&probe, &error) == STATUS_OK;
    if (cli_offline_has_authority(directory) ? is_trusted : !probe.is_untrusted) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_CONFLICT,
                    "nothing was changed, because %s does not seem to have the same authority.pem "
                    "as this node (%.160s): check the address. If that node has a certificate of "
                    "its own (--tls-cert), add --force",
                    url, error.text);
}

static void print(struct cli *cli, const struct replacement *replacement, const char *url,
                  bool is_member)
{
    char *old_path = replacement->folder[0] == '\0' ? NULL : cli_replace_old_path(replacement);
    struct buffer *out = &cli->out;

    if (cli->options->as_json) {
        json_t *json = json_pack("{s:s, s:s, s:b, s:s?}", "data_dir", replacement->path, "join",
                                 url, "already_member", is_member, "replaced", old_path);

        cli_print_json(cli, json);
        json_decref(json);
    } else if (is_member) {
        buffer_append_format(
            out,
            "This node already belongs to the cluster of %s. Nothing was changed.\n"
            "If the node was removed, start it once, and run this command again "
            "after it has exited.\n",
            url);
    } else {
        buffer_append_string(out, old_path != NULL ? "The old data has moved to "
                                                   : "There is no old data to move in ");
        text_append_escaped(out, slice_of_string(old_path != NULL ? old_path : replacement->path),
                            TEXT_LINE);
        buffer_append_format(
            out, "\nThe node joins %s at its next start, with its usual settings.\n", url);
    }
    free(old_path);
}

static enum cli_exit leave_old_cluster(struct cli *cli, struct replacement *replacement,
                                       const struct ready_probe *probe, const char *url)
{
    enum cli_exit code = CLI_OK;

    if (!replacement->has_data) {
        return replacement_write_url(replacement, url, &cli->error) == STATUS_OK ? CLI_OK
                                                                                 : CLI_FAILURE;
    }
    if (!cli_given(cli->options, CLI_FORCE)) {
        code = check_key(cli, replacement->path, *probe, url);
    }
    if (code != CLI_OK) {
        return code;
    }
    cli_replace_warn_of_space(replacement->path);
    return replacement_begin(replacement, url, &cli->error) == STATUS_OK
               ? cli_replace_finish(cli, replacement)
               : CLI_FAILURE;
}

static enum cli_exit rejoin(struct cli *cli, struct replacement *replacement)
{
    char *authority = authority_file_locate(replacement->path);
    struct ready_probe probe = {.authority = authority};
    char reason[ERROR_MAX_TEXT];
    char url[ADDRESS_URL_BYTES];
    enum cli_exit code =
        parse_url(cli->options, &probe.node, &cli->error) == STATUS_OK ? CLI_OK : CLI_USAGE;

    (void)address_format_url(&probe.node, url);
    /* Finish an interrupted run first. No probe is needed: that run has already checked its URL. */
    if (code == CLI_OK && replacement->has_begun) {
        cli_warn("finishing an interrupted run first");
        code = cli_replace_finish(cli, replacement);
    }
    if (replacement->cluster_id[0] != '\0' &&
        !identity_read_mark(replacement->path, "removed", reason)) {
        probe.cluster_id = replacement->cluster_id;
        probe.member_id = replacement->self.id;
    }
    if (code == CLI_OK) {
        code = await_ready(cli, &probe, url);
    }
    if (code == CLI_OK && probe.is_same_cluster) {
        /* The probed node reports this one as a member, but may not yet know that it was just
         * removed. Wait, and probe again. */
        clock_sleep_ms(RECHECK_MS);
        code = await_ready(cli, &probe, url);
    }
    if (code == CLI_OK && !probe.is_same_cluster) {
        code = leave_old_cluster(cli, replacement, &probe, url);
    }
    if (code == CLI_OK) {
        print(cli, replacement, url, probe.is_same_cluster);
    }
    free(authority);
    return code;
}

static enum status check_rejoin(const struct cli_options *options, struct error *error)
{
    struct address node;

    return parse_url(options, &node, error);
}

static enum cli_exit run_rejoin(struct cli *cli)
{
    return cli_replace_run(cli, REPLACEMENT_BY_JOINING, rejoin);
}

const struct cli_command cli_rejoin_commands[] = {
    {
        .group = "member",
        .name = "rejoin",
        .operands = "URL",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "let a stopped node join a restored cluster",
        .text =
            "Run this on each other node after a restore or a recovery, or on a node that was "
            "removed. It moves the node's data to DIR/replaced-*, and deletes nothing. The key "
            "and the local archive stay in DIR [/var/lib/holdfast]. At its next start, the node "
            "joins through URL, whatever its settings say, and needs no invitation.\n"
            "\n"
            "URL is the API address of a ready node itself, not of a proxy. Nothing is changed "
            "if this node already belongs to that cluster or, without --force, if that node's "
            "certificate does not come from this node's key.\n"
            "\n"
            "Examples:\n"
            "  sudo holdfast member rejoin http://10.0.0.2:7080\n",
        .flags = CLI_FLAG(DATA_DIR) | CLI_FLAG(FORCE),
        .target = CLI_TARGET_FILES,
        .check = check_rejoin,
        .run = run_rejoin,
    },
    {.name = NULL},
};
