#include "tools/check/cli_check.h"

#include <stdio.h>

#include "base/os/clock.h"
#include "tools/check/check_steps.h"
#include "tools/client/interruption.h"

struct report {
    struct cli *cli;
    int url_width;
    json_t *steps;
    size_t n_failed;             /* Number of endpoints that failed. */
    enum cli_exit code;          /* Exit status of the first failure; cli->error has its message. */
    const struct address *first; /* The first endpoint that passed, or NULL. */
    size_t n_same;               /* Endpoints known to be in the same cluster as @first. */
    struct buffer others;        /* URLs of endpoints known to be in another cluster. */
};

/* Print a step's result immediately, because the next step may take a long time. */
static void print_line(const struct report *report, const char *url, const char *step, double ms,
                       const char *cause)
{
    struct buffer line = BUFFER_EMPTY;

    buffer_append_format(&line, "%-*s  %-8s  %-6s  %7.1f ms", report->url_width, url, step,
                         cause == NULL ? "ok" : "FAILED", ms);
    if (cause != NULL) {
        buffer_append_string(&line, "  ");
        text_append_escaped(&line, slice_of_string(cause), TEXT_LINE);
    }
    /* Write errors are ignored: the exit status still reports the result. */
    (void)printf("%.*s\n", (int)line.size, (const char *)line.data);
    (void)fflush(stdout);
    buffer_close(&line);
}

static void add_json(const struct report *report, const char *url, const char *step, double ms,
                     const char *cause)
{
    (void)json_array_append_new(
        report->steps, json_pack("{s:s, s:s, s:b, s:f, s:s?}", "endpoint", url, "step", step, "ok",
                                 (int)(cause == NULL), "ms", ms, "error", cause));
}

static bool run_step(struct report *report, struct check *check, const struct check_step *step)
{
    const struct cli_options *options = report->cli->options;
    const uint64_t began_ns = clock_ns();
    char url[ADDRESS_URL_BYTES];
    const char *where = options->endpoints.socket_path != NULL
                            ? options->endpoints.socket_path
                            : address_format_url(&check->endpoint.list[0], url);
    enum cli_exit code;

    client_renew(check->cli.client, options->timeout_ms);
    code = step->run(check);
    (options->as_json ? add_json : print_line)(report, where, step->name,
                                               (double)(clock_ns() - began_ns) / 1e6,
                                               code == CLI_OK ? NULL : check->cli.error.text);
    if (code != CLI_OK && report->code == CLI_OK) {
        report->code = cli_fail(report->cli, code, "%s through %s: %s", step->name, where,
                                check->cli.error.text);
    }
    return code == CLI_OK;
}

/* Read the session of @check through another endpoint. */
static enum cli_exit read_through(const struct check *check, const struct address *address)
{
    struct endpoints endpoint = check->endpoint;
    struct cli cli = {.options = check->cli.options};
    struct client_request request;
    json_t *session;
    enum cli_exit code;

    endpoint.list[0] = *address;
    cli.client = client_open(&endpoint, cli.options->timeout_ms);
    request = cli_request(&cli, "GET", "sessions/", check->name);
    code = cli_send_for_json(&cli, &request, &session, NULL);
    client_close(cli.client);
    if (code == CLI_OK) {
        json_decref(session);
    }
    return code;
}

/* Test whether @address is in the same cluster as report->first: the session that @check wrote
 * through @address must be readable through report->first. Unlike comparing cluster ids, this
 * needs no extra access right, and distinguishes a cluster from its clone. */
static void compare_cluster(struct report *report, const struct check *check,
                            const struct address *address)
{
    const enum cli_exit code = report->first == NULL ? CLI_OK : read_through(check, report->first);
    char url[ADDRESS_URL_BYTES];

    if (report->first == NULL) {
        report->first = address;
    }
    if (code == CLI_OK) {
        report->n_same++;
    } else if (code == CLI_NOT_FOUND) {
        buffer_append_format(&report->others, "%s%s", report->others.size > 0 ? ", " : "",
                             address_format_url(address, url));
    }
}

static json_t *one_cluster_json(const struct report *report)
{
    if (report->others.size > 0) {
        return json_false();
    }
    return report->n_same == report->cli->options->endpoints.count ? json_true() : json_null();
}

static void warn_of_other_clusters(const struct report *report)
{
    char url[ADDRESS_URL_BYTES];

    if (report->others.size > 0) {
        cli_warn("the endpoints belong to different clusters: %s does not have the data that was "
                 "written through %.*s",
                 address_format_url(report->first, url), (int)report->others.size,
                 (const char *)report->others.data);
    }
}

static bool check_endpoint(struct report *report, const struct address *address)
{
    static const struct check_step clean_up = {"clean up", check_clean_up};
    const struct cli_options *options = report->cli->options;
    struct check check = {
        .cli.options = options, .endpoint = options->endpoints, .name = CHECK_NAME_PREFIX};
    bool is_good = true;

    check.endpoint.count = 1;
    check.endpoint.list[0] = *address;
    check.cli.client = client_open(&check.endpoint, options->timeout_ms);
    uuid_make_ordered(clock_wall_ms(), check.name + strlen(CHECK_NAME_PREFIX));
    for (const struct check_step *step = check_steps;
         is_good && step->name != NULL && interruption_check(NULL) == STATUS_OK; step++) {
        is_good = run_step(report, &check, step);
    }
    if (is_good && interruption_check(NULL) == STATUS_OK) {
        compare_cluster(report, &check, address);
    }
    if (check.has_session) {
        is_good = run_step(report, &check, &clean_up) && is_good;
    }
    client_close(check.cli.client);
    return is_good;
}

static int widest_url(const struct endpoints *endpoints)
{
    size_t widest = 0;

    for (size_t i = 0; i < endpoints->count; i++) {
        char url[ADDRESS_URL_BYTES];
        const size_t width = strlen(address_format_url(&endpoints->list[i], url));

        widest = width > widest ? width : widest;
    }
    return (int)widest;
}

static enum cli_exit run_check(struct cli *cli)
{
    const struct endpoints *endpoints = &cli->options->endpoints;
    struct report report = {.cli = cli, .url_width = widest_url(endpoints), .steps = json_array()};
    json_t *json = json_pack("{s:o}", "steps", report.steps);

    interruption_catch();
    for (size_t i = 0; i < endpoints->count; i++) {
        report.n_failed += check_endpoint(&report, &endpoints->list[i]) ? 0 : 1;
    }
    if (report.code != CLI_OK) {
        (void)error_prefix(&cli->error, "%zu of %zu endpoints failed", report.n_failed,
                           endpoints->count); /* The exit status remains that of the failed step. */
    } else if (interruption_check(&cli->error) != STATUS_OK) {
        report.code = CLI_FAILURE;
    }
    if (cli->options->as_json) {
        (void)json_object_set_new(json, "ok", json_boolean(report.code == CLI_OK));
        (void)json_object_set_new(json, "one_cluster", one_cluster_json(&report));
        cli_print_json(cli, json);
    }
    warn_of_other_clusters(&report);
    buffer_close(&report.others);
    json_decref(json);
    return report.code;
}

const struct cli_command cli_check_commands[] = {
    {
        .name = "check",
        .operands = "",
        .summary = "run a smoke test through each endpoint",
        .text =
            "Through each endpoint, writes an event, reads it, follows a stream, completes a "
            "task, and then cleans up. To find a wrong proxy, it also verifies that conditions, "
            "idempotency keys, unusual item keys and Last-Event-ID arrive unchanged. Prints one "
            "line per step, and fails with the cause of "
            "the first failed step. Requires the write right for the namespace. --timeout "
            "applies to each step.\n"
            "\n"
            "Warns if the endpoints belong to different clusters, without changing the exit "
            "status. In JSON, one_cluster is then false; it is null if an endpoint could not be "
            "compared.\n"
            "\n"
            "Examples:\n"
            "  holdfast check\n"
            "  holdfast check -e n1:7080,n2:7080,n3:7080 -n smoke -o json\n",
        .run = run_check,
    },
    {.name = NULL},
};
