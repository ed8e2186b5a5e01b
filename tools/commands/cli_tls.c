/* holdfast tls: manages authority.pem, the cluster's key file. No node is contacted: running nodes
 * reload the file by themselves. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/net/authority_file.h"
#include "base/os/files.h"
#include "base/text/shell.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

/* Print @path, quoted for a shell, followed by @text. */
static void say(struct cli *cli, const char *path, const char *text)
{
    struct buffer word = BUFFER_EMPTY;

    shell_append_word(&word, path);
    text_append_escaped(&cli->out, buffer_slice(&word), TEXT_LINE);
    buffer_append_string(&cli->out, text);
    buffer_close(&word);
}

static enum cli_exit exit_of(enum status status)
{
    return status == STATUS_NOT_FOUND ? CLI_NOT_FOUND : CLI_FAILURE;
}

enum cli_exit cli_read_authority(struct cli *cli, const char *path, struct authority **authority)
{
    char *own = authority_file_locate(cli_data_directory(cli));
    bool is_given = path != NULL;
    enum status status;

    path = path == NULL ? own : strcmp(path, "-") == 0 ? "/dev/stdin" : path;
    status = authority_file_read(path, authority, &cli->error);
    if (status == STATUS_OK && authority_file_is_exposed(path)) {
        (void)fprintf(stderr,
                      "holdfast: warning: other users of this machine can read this file and use "
                      "it to impersonate the cluster; run:\n"
                      "  chmod 600 %s\n",
                      path);
    }
    if (!is_given && (status == STATUS_NOT_FOUND || status == STATUS_PERMISSION)) {
        struct error cause = cli->error;

        /* Only sets the message; the exit status is chosen below. */
        (void)cli_fail(cli, CLI_FAILURE, "%s; %s", cause.text,
                       status == STATUS_PERMISSION
                           ? "run this with sudo or as the node's user"
                           : "specify a member's data directory with -e. A cluster without this "
                             "file is not encrypted; after a restore, copy the old cluster's "
                             "authority.pem there, or create one with \"holdfast tls new\"");
    }
    free(own);
    return status == STATUS_OK ? CLI_OK : exit_of(status);
}

static enum cli_exit store(struct cli *cli, const char *path, const struct authority *authority)
{
    return authority_file_store(path, authority, &cli->error) == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

/* --- tls new --- */

static enum cli_exit run_tls_new(struct cli *cli)
{
    const char *path = cli->options->operands[0];
    struct authority *authority;
    enum cli_exit code;

    if (strcmp(path, "-") == 0) {
        authority = authority_new();
        authority_write(authority, &cli->out);
        authority_release(authority);
        return CLI_OK;
    }
    if (access(path, F_OK) == 0) {
        return cli_fail(
            cli, CLI_CONFLICT,
            "\"%s\" already exists and will not be overwritten: if nodes use it, replace its key "
            "with \"holdfast tls rotate\"; otherwise choose another name",
            path);
    }
    authority = authority_new();
    code = store(cli, path, authority);
    authority_release(authority);
    if (code == CLI_OK) {
        say(cli, path,
            " contains the cluster key. Copy it to every node, as authority.pem in its\n"
            "data directory, or start the nodes with --authority FILE. Keep it secret: anyone who "
            "has\n"
            "this file can impersonate the cluster.\n");
    }
    return code;
}

/* --- tls ca --- */

static enum cli_exit run_tls_ca(struct cli *cli)
{
    const char *path = cli->options->n_operands > 0 ? cli->options->operands[0] : NULL;
    struct authority *authority;
    enum cli_exit code = cli_read_authority(cli, path, &authority);

    if (code == CLI_OK) {
        authority_write_public(authority, &cli->out);
        authority_release(authority);
    }
    return code;
}

/* --- tls rotate --- */

/* Add a second key. The old key is still accepted and still used for signing. */
static enum cli_exit begin_rotation(struct cli *cli, const char *path,
                                    const struct authority *authority)
{
    struct authority *next;
    enum cli_exit code;

    if (authority_count(authority) > 1) {
        return cli_fail(cli, CLI_CONFLICT,
                        "\"%s\" already has a second key: once all members have this file and all "
                        "clients have the new ca.pem, run \"holdfast tls rotate %s --finish\"",
                        path, path);
    }
    if (authority_extend(authority, &next, &cli->error) != STATUS_OK) {
        return CLI_CONFLICT;
    }
    code = store(cli, path, next);
    authority_release(next);
    if (code == CLI_OK) {
        say(cli, path,
            " has a second key.\n"
            "Copy it to all members: they reload it within 10 seconds and log that they did. Then\n"
            "copy the output of \"holdfast tls ca\" to all clients. When they all have it, run:\n");
        buffer_append_string(&cli->out, "  holdfast tls rotate ");
        say(cli, path, " --finish\n");
    }
    return code;
}

static enum cli_exit finish_rotation(struct cli *cli, const char *path,
                                     const struct authority *authority)
{
    struct authority *next;
    enum cli_exit code;

    if (authority_count(authority) == 1) {
        return cli_fail(cli, CLI_CONFLICT,
                        "\"%s\" has only one key: run \"holdfast tls rotate\" without --finish "
                        "first",
                        path);
    }
    if (authority_reduce(authority, &next, &cli->error) != STATUS_OK) {
        return CLI_CONFLICT;
    }
    code = store(cli, path, next);
    authority_release(next);
    if (code == CLI_OK) {
        say(cli, path,
            " has only the new key.\n"
            "Copy it to all members: each member rejects the old key once it has this file.\n");
    }
    return code;
}

static enum cli_exit run_tls_rotate(struct cli *cli)
{
    const char *given = cli->options->operands[0];
    char *path = realpath(given, NULL); /* Update a symlink's target, not the link itself. */
    struct authority *authority;
    enum cli_exit code;

    if (path == NULL) {
        return exit_of(files_error("read", given, &cli->error));
    }
    code = cli_read_authority(cli, path, &authority);
    if (code == CLI_OK) {
        code = cli_given(cli->options, CLI_FINISH) ? finish_rotation(cli, path, authority)
                                                   : begin_rotation(cli, path, authority);
        authority_release(authority);
    }
    free(path);
    return code;
}

const struct cli_command cli_tls_commands[] = {
    {
        .group = "tls",
        .name = "new",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "generate the TLS key for a new cluster",
        .text = "The key encrypts the cluster's traffic. All nodes need the same file, either as "
                "authority.pem in their data directory or at the path given with holdfastd "
                "--authority. Anyone who has it can impersonate the cluster. An existing file is "
                "never overwritten.\n"
                "\n"
                "Examples:\n"
                "  holdfast tls new authority.pem\n",
        .target = CLI_TARGET_FILES,
        .run = run_tls_new,
    },
    {
        .group = "tls",
        .name = "ca",
        .operands = "[FILE]",
        .most_operands = 1,
        .summary = "print the cluster's CA certificate for clients",
        .text = "The certificate is not secret, but distribute it over a trusted channel, because "
                "clients trust any server that it vouches for. Without FILE, it is read from the "
                "member on this machine, whose data directory you specify with -e "
                "[/var/lib/holdfast].\n"
                "\n"
                "Examples:\n"
                "  sudo holdfast tls ca >ca.pem\n"
                "  holdfast tls ca -e data/n1 >ca.pem\n"
                "  holdfast tls ca authority.pem >ca.pem\n",
        .target = CLI_TARGET_DIRECTORY,
        .run = run_tls_ca,
    },
    {
        .group = "tls",
        .name = "rotate",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "rotate the cluster key, in two steps",
        .text = "The first step adds a second key to FILE, which is a copy of the cluster's "
                "authority.pem; members and clients then accept both keys. The second step, "
                "--finish, removes the old key. Copy the file to all members after each step. "
                "Rotation causes no downtime.\n"
                "\n"
                "Examples:\n"
                "  holdfast tls rotate authority.pem\n"
                "  holdfast tls rotate authority.pem --finish\n",
        .flags = CLI_FLAG(FINISH),
        .target = CLI_TARGET_FILES,
        .run = run_tls_rotate,
    },
    {.name = NULL},
};
