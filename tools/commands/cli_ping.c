/* holdfast ping and holdfast status --all: report each node's own view of its health. Requests
 * are neither retried nor failed over, so that no node responds in place of another. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"
#include "tools/commands/cli_ping.h"

#define AGAIN_MS 200

struct probe {
    enum cli_exit code; /* CLI_OK for a 2xx response. */
    struct error error;
    double ms;
    json_t *answer; /* Parsed body; NULL if the request failed or the body is not JSON. */
};

/* --- Probing one node --- */

/* GET @path from @node, once. The remaining time is split among the @n_left nodes still to be
 * probed, including this one. */
static struct probe ask(const struct cli *cli, const struct address *node, size_t n_left,
                        const char *path)
{
    struct endpoints one = {
        .count = 1,
        .list = {*node},
        .ca_file = cli->options->endpoints.ca_file,
        .authorization = cli->options->endpoints.authorization,
        .socket_path = cli->options->endpoints.socket_path,
    };
    struct client *client = client_open(&one, client_share_ms(cli->client, n_left));
    struct client_request request = {.method = "GET", .is_once = true};
    struct probe probe = {.answer = NULL};
    struct client_answer answer;
    uint64_t began_ns = clock_ns();

    buffer_append_string(&request.path, path);
    probe.code = client_send(client, &request, &answer, &probe.error);
    probe.ms = (double)(clock_ns() - began_ns) / 1e6;
    if (probe.code == CLI_OK) {
        probe.answer = json_loadb((const char *)answer.body.data, answer.body.size, 0, NULL);
        client_answer_close(&answer);
    }
    client_request_close(&request);
    client_close(client);
    return probe;
}

/* Run @round once or, with --wait, repeat it until no node is unavailable or the time is up. */
static enum cli_exit repeat(struct cli *cli, enum cli_exit (*round)(struct cli *cli))
{
    size_t start = cli->out.size;
    enum cli_exit code = round(cli);

    while (code == CLI_UNAVAILABLE && cli_given(cli->options, CLI_WAIT) &&
           client_has_time(cli->client)) {
        clock_sleep_ms(AGAIN_MS);
        cli->out.size = start;
        code = round(cli);
    }
    return code;
}

/* --- ping --- */

static void print_ping(struct cli *cli, const char *url, const struct probe *probe, json_t *list)
{
    bool wants_ready = cli_given(cli->options, CLI_READY);

    if (cli->options->as_json) {
        (void)json_array_append_new(
            list,
            json_pack("{s:s, s:b, s:f, s:s?}", "endpoint", url, "ok", (int)(probe->code == CLI_OK),
                      "ms", probe->ms, "error", probe->code == CLI_OK ? NULL : probe->error.text));
    } else if (probe->code == CLI_OK) {
        buffer_append_format(&cli->out, "%s %s (%.1f ms)\n", url,
                             wants_ready ? "is ready" : "answers", probe->ms);
    } else {
        if (strstr(probe->error.text, url) == NULL) {
            buffer_append_format(&cli->out, "%s: ", url);
        }
        text_append_escaped(&cli->out, slice_of_string(probe->error.text), TEXT_LINE);
        buffer_append_byte(&cli->out, '\n');
    }
}

static enum cli_exit ping_all(struct cli *cli)
{
    const struct endpoints *endpoints = &cli->options->endpoints;
    bool wants_ready = cli_given(cli->options, CLI_READY);
    json_t *list = json_array();
    json_t *json = json_pack("{s:o}", "endpoints", list);
    size_t n_failed = 0;

    for (size_t i = 0; i < endpoints->count; i++) {
        struct probe probe =
            ask(cli, &endpoints->list[i], endpoints->count - i, wants_ready ? "/readyz" : "/livez");
        char url[ADDRESS_URL_BYTES];

        n_failed += probe.code == CLI_OK ? 0 : 1;
        print_ping(cli, address_format_url(&endpoints->list[i], url), &probe, list);
        json_decref(probe.answer);
    }
    if (cli->options->as_json) {
        cli_print_json(cli, json);
    }
    json_decref(json);
    return n_failed == 0 ? CLI_OK
                         : cli_fail(cli, CLI_UNAVAILABLE, "%zu of %zu endpoints %s %s", n_failed,
                                    endpoints->count, n_failed == 1 ? "is" : "are",
                                    wants_ready ? "not ready" : "not responding");
}

static enum cli_exit run_ping(struct cli *cli)
{
    return repeat(cli, ping_all);
}

/* --- status --all --- */

/* The nodes to probe: the given endpoints, plus the members that their responses list. */
struct roll {
    struct endpoints endpoints;
    /* Each endpoint's node name, from another node's member list; NULL if unknown. */
    const char *names[ENDPOINTS_MAX];
    json_t *answers[ENDPOINTS_MAX]; /* Responses; they own the strings in @names. */
    size_t n_failed;
};

/* Add the members listed in @cluster to @roll. If @is_secure (the list came over HTTPS), contact
 * them over HTTPS too. */
static void add_members(struct roll *roll, const json_t *cluster, bool is_secure)
{
    size_t i;
    json_t *member;

    json_array_foreach(json_object_get(cluster, "members"), i, member)
    {
        const char *address = json_string_value(json_object_get(member, "api_address"));
        size_t before = roll->endpoints.count;

        /* Skip addresses that are invalid, are duplicates, or exceed ENDPOINTS_MAX. */
        if (address != NULL && before < ENDPOINTS_MAX &&
            endpoints_add(&roll->endpoints, address, NULL) == STATUS_OK &&
            roll->endpoints.count > before) {
            roll->names[before] = json_string_value(json_object_get(member, "name"));
            if (is_secure) {
                endpoints_secure(&roll->endpoints, before);
            }
        }
    }
}

/* True if one of the first @n responses came from the node @name. The caller then skips the
 * duplicate: one node can be reached under several addresses. */
static bool was_asked(const struct roll *roll, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        const char *other = json_string_value(json_object_get(roll->answers[i], "name"));

        if (name != NULL && other != NULL && strcmp(name, other) == 0) {
            return true;
        }
    }
    return false;
}

static void add_node(struct table *table, const char *address, const json_t *cluster,
                     const char *name, const char *state)
{
    table_add_string(table, address);
    if (cluster == NULL) {
        table_add_string(table, name == NULL ? "-" : name);
    } else {
        cli_add_cell(table, cluster, "name");
    }
    cli_add_cell(table, cluster, "leader");
    cli_add_cell(table, cluster, "term");
    cli_add_cell(table, cluster, "revision");
    cli_add_cell(table, cluster, "applied_index");
    table_add_string(table, state);
}

static void warn_of(struct buffer *warnings, const char *address, const struct error *error)
{
    buffer_append_string(warnings, "warning: ");
    if (strstr(error->text, address) == NULL) {
        buffer_append_format(warnings, "%s: ", address);
    }
    text_append_escaped(warnings, slice_of_string(error->text), TEXT_LINE);
    buffer_append_byte(warnings, '\n');
}

static void ask_node(struct cli *cli, struct roll *roll, size_t i, struct table *table,
                     struct buffer *warnings, json_t *list)
{
    const struct address *node = &roll->endpoints.list[i];
    struct probe cluster = ask(cli, node, roll->endpoints.count - i, "/v1/cluster");
    struct probe ready = {.code = CLI_UNAVAILABLE};
    char address[LIMIT_ADDRESS_BYTES + 1];

    (void)address_format(node, address);
    if (cluster.code == CLI_OK &&
        was_asked(roll, i, json_string_value(json_object_get(cluster.answer, "name")))) {
        json_decref(cluster.answer);
        return;
    }
    roll->answers[i] = cluster.answer;
    if (cluster.code == CLI_OK) {
        add_members(roll, cluster.answer, node->scheme == ADDRESS_HTTPS);
        ready = ask(cli, node, roll->endpoints.count - i, "/readyz");
        json_decref(ready.answer);
    }
    add_node(table, address, cluster.answer, roll->names[i],
             cluster.code != CLI_OK ? "no response"
             : ready.code == CLI_OK ? "ready"
                                    : "not ready");
    if (ready.code != CLI_OK) {
        roll->n_failed++;
        warn_of(warnings, address, cluster.code != CLI_OK ? &cluster.error : &ready.error);
    }
    (void)json_array_append_new(list, json_pack("{s:s, s:b, s:s?, s:O?}", "endpoint", address,
                                                "ready", (int)(ready.code == CLI_OK), "error",
                                                ready.code == CLI_OK     ? NULL
                                                : cluster.code == CLI_OK ? ready.error.text
                                                                         : cluster.error.text,
                                                "cluster", cluster.answer));
}

static enum cli_exit ask_all(struct cli *cli)
{
    static const char *const heading[] = {"ADDRESS",  "NODE",     "LEADER", "TERM",
                                          "REVISION", "EXECUTED", "STATE",  NULL};
    /* Too large for the stack. */
    struct roll *roll = memory_new_zeroed(1, sizeof *roll);
    struct buffer warnings = BUFFER_EMPTY;
    json_t *list = json_array();
    json_t *json = json_pack("{s:o}", "nodes", list);
    struct table table;
    size_t n_failed;
    size_t start;

    roll->endpoints = cli->options->endpoints;
    table_init(&table, heading);
    for (size_t i = 0; i < roll->endpoints.count; i++) { /* ask_node() may add endpoints. */
        ask_node(cli, roll, i, &table, &warnings, list);
    }
    if (cli->options->as_json) {
        cli_print_json(cli, json);
        table_close(&table);
    } else {
        cli_print_table(cli, &table);
        start = cli->out.size;
        buffer_append_slice(&cli->out, buffer_slice(&warnings));
        cli_wrap_lines(cli, start);
    }
    for (size_t i = 0; i < roll->endpoints.count; i++) {
        json_decref(roll->answers[i]);
    }
    n_failed = roll->n_failed;
    json_decref(json);
    buffer_close(&warnings);
    free(roll);
    return n_failed == 0 ? CLI_OK
                         : cli_fail(cli, CLI_UNAVAILABLE, "%zu node%s not ready", n_failed,
                                    n_failed == 1 ? " is" : "s are");
}

enum cli_exit run_status_all(struct cli *cli)
{
    return repeat(cli, ask_all);
}

const struct cli_command cli_ping_commands[] = {
    {
        .name = "ping",
        .operands = "",
        .summary = "check whether nodes respond",
        .text = "Contacts each endpoint once. With --ready, each node must also have a leader and "
                "have caught up. The exit status is 5 if any node fails the check.\n"
                "\n"
                "Examples:\n"
                "  holdfast ping\n"
                "  holdfast ping --ready --wait --timeout 1m   # until all are ready\n",
        .flags = CLI_FLAG(READY) | CLI_FLAG(WAIT),
        .run = run_ping,
    },
    {.name = NULL},
};
