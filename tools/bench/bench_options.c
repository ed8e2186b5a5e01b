#include "tools/bench/bench_options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/flags.h"
#include "base/text/grammar.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/text/quantity.h"

static const struct {
    const char *name;
    unsigned percent[BENCH_N_OPS];
} workloads[] = {
    {"append", {[BENCH_APPEND] = 100}},
    {"put", {[BENCH_PUT] = 100}},
    {"get", {[BENCH_GET] = 100}},
    {"stale-get", {[BENCH_STALE_GET] = 100}},
    {"mixed", {[BENCH_APPEND] = 15, [BENCH_PUT] = 15, [BENCH_GET] = 50, [BENCH_STALE_GET] = 20}},
    {BENCH_TASKS, {0}},
    {BENCH_TURNS, {0}},
};

#define N_WORKLOADS (sizeof workloads / sizeof workloads[0])

/* Settings that are a number, a size, or a duration, which is kept in milliseconds. */
enum kind { KIND_COUNT, KIND_SIZE, KIND_SECONDS, KIND_MS }; /* The last two: what a number is. */

struct number {
    const char *flag;
    size_t offset;
    uint64_t fallback;
    uint64_t least;
    uint64_t most;
    enum kind kind;
};

#define MOST_VALUE_BYTES ((256u << 10) - 2) /* With its quotes, it fits wherever a load puts it. */

#define FIELD(member) offsetof(struct bench_options, member)

static const struct number numbers[] = {
    {"connections", FIELD(connections), 64, 1, 100000, KIND_COUNT},
    {"pipeline", FIELD(pipeline), 1, 1, 1024, KIND_COUNT},
    {"duration", FIELD(duration_ms), 10000, 0, 86400000, KIND_SECONDS},
    {"warmup", FIELD(warmup_ms), 1000, 0, 3600000, KIND_SECONDS},
    {"value-size", FIELD(value_size), 256, 0, MOST_VALUE_BYTES, KIND_SIZE},
    {"keys", FIELD(keys), 1000000, 1, 1000000000000, KIND_COUNT},
    {"sessions", FIELD(sessions), 10000, 1, 1000000000000, KIND_COUNT},
    {"rate", FIELD(rate), 0, 1, 10000000, KIND_COUNT},
    {"gap", FIELD(gap_ms), 100, 1, 60000, KIND_MS},
    {"attempt-timeout", FIELD(attempt_ms), 1000, 10, 60000, KIND_MS},
    {"task-retention", FIELD(retention_ms), 60000, 0, 86400000, KIND_SECONDS},
};

#define N_NUMBERS (sizeof numbers / sizeof numbers[0])

enum flag {
    FLAG_NUMBER = 256, /* And one more for each of numbers[]. */
    FLAG_ENDPOINT = FLAG_NUMBER + N_NUMBERS,
    FLAG_WORKLOAD,
    FLAG_OUTPUT,
    FLAG_NAMESPACE,
    FLAG_CA,
    FLAG_TOKEN_FILE,
    FLAG_RANDOM_KEYS,
    FLAG_RANDOM_IDS,
    FLAG_NO_EVENT_IDS,
    FLAG_PRINT_TURNS,
    FLAG_PRINT_TEXT,
    FLAG_FILL,
    FLAG_FAILOVER,
    FLAG_HELP,
    FLAG_VERSION
};

static const struct option flags[] = {
    {"connections", required_argument, NULL, FLAG_NUMBER},
    {"pipeline", required_argument, NULL, FLAG_NUMBER + 1},
    {"duration", required_argument, NULL, FLAG_NUMBER + 2},
    {"warmup", required_argument, NULL, FLAG_NUMBER + 3},
    {"value-size", required_argument, NULL, FLAG_NUMBER + 4},
    {"keys", required_argument, NULL, FLAG_NUMBER + 5},
    {"sessions", required_argument, NULL, FLAG_NUMBER + 6},
    {"rate", required_argument, NULL, FLAG_NUMBER + 7},
    {"gap", required_argument, NULL, FLAG_NUMBER + 8},
    {"attempt-timeout", required_argument, NULL, FLAG_NUMBER + 9},
    {"task-retention", required_argument, NULL, FLAG_NUMBER + 10},
    {"endpoint", required_argument, NULL, FLAG_ENDPOINT},
    {"workload", required_argument, NULL, FLAG_WORKLOAD},
    {"output", required_argument, NULL, FLAG_OUTPUT},
    {"namespace", required_argument, NULL, FLAG_NAMESPACE},
    {"ca", required_argument, NULL, FLAG_CA},
    {"token-file", required_argument, NULL, FLAG_TOKEN_FILE},
    {"random-keys", no_argument, NULL, FLAG_RANDOM_KEYS},
    {"random-ids", no_argument, NULL, FLAG_RANDOM_IDS},
    {"no-event-ids", no_argument, NULL, FLAG_NO_EVENT_IDS},
    {"print-turns", no_argument, NULL, FLAG_PRINT_TURNS},
    {"print-text", no_argument, NULL, FLAG_PRINT_TEXT},
    {"fill", no_argument, NULL, FLAG_FILL},
    {"failover", no_argument, NULL, FLAG_FAILOVER},
    {"help", no_argument, NULL, FLAG_HELP},
    {"version", no_argument, NULL, FLAG_VERSION},
    {NULL, 0, NULL, 0},
};

const char *bench_op_name(enum bench_op op)
{
    static const char *const names[BENCH_N_OPS] = {"append", "put", "get", "stale-get"};

    return names[op];
}

static char *format(enum kind kind, uint64_t value, char text[QUANTITY_TEXT_BYTES])
{
    if (kind == KIND_SECONDS || kind == KIND_MS) {
        return quantity_format_duration(value, text);
    }
    (void)snprintf(text, QUANTITY_TEXT_BYTES, "%llu", (unsigned long long)value);
    return text;
}

static enum status set_number(struct bench_options *options, const struct number *number,
                              const char *text, struct error *error)
{
    static const char *const expected[] = {[KIND_COUNT] = "a whole number",
                                           [KIND_SIZE] = QUANTITY_SIZES,
                                           [KIND_SECONDS] = QUANTITY_TIMES,
                                           [KIND_MS] = QUANTITY_TIMES};
    char least[QUANTITY_TEXT_BYTES];
    char most[QUANTITY_TEXT_BYTES];
    uint64_t value = 0;
    enum status status;

    if (number->kind == KIND_COUNT) {
        status = quantity_parse_count(text, &value);
    } else if (number->kind == KIND_SIZE) {
        status = quantity_parse_size(text, &value);
    } else {
        status = quantity_parse_duration(
            text, number->kind == KIND_MS ? QUANTITY_MS : QUANTITY_SECOND, &value);
    }
    if (status == STATUS_INVALID) {
        return error_set(error, status, "--%s: \"%s\" is not %s", number->flag, text,
                         expected[number->kind]);
    }
    if (status != STATUS_OK || value < number->least || value > number->most) {
        return error_set(error, STATUS_INVALID, "--%s: %s is out of range (%s to %s)", number->flag,
                         text, format(number->kind, number->least, least),
                         format(number->kind, number->most, most));
    }
    *(uint64_t *)(void *)((char *)options + number->offset) = value;
    return STATUS_OK;
}

static enum status set_workload(struct bench_options *options, const char *name,
                                struct error *error)
{
    for (size_t i = 0; i < N_WORKLOADS; i++) {
        if (strcmp(workloads[i].name, name) == 0) {
            options->workload = workloads[i].name;
            memcpy(options->percent, workloads[i].percent, sizeof options->percent);
            return STATUS_OK;
        }
    }
    return error_set(error, STATUS_INVALID,
                     "--workload: \"%s\" is not one of append, put, get, stale-get, mixed, tasks, "
                     "turns",
                     name);
}

static enum status set_output(struct bench_options *options, const char *name, struct error *error)
{
    options->as_json = strcmp(name, "json") == 0;
    if (!options->as_json && strcmp(name, "text") != 0) {
        return error_set(error, STATUS_INVALID, "--output: \"%s\" is not one of text, json", name);
    }
    return STATUS_OK;
}

static enum status set_namespace(struct bench_options *options, const char *name,
                                 struct error *error)
{
    if (!grammar_is_namespace(slice_of_string(name))) {
        return error_set(
            error, STATUS_INVALID,
            "--namespace: \"%s\" is not a valid namespace: use lower-case letters, digits and -",
            name);
    }
    free(options->ns);
    options->ns = memory_copy_string(name);
    return STATUS_OK;
}

static enum status apply(struct bench_options *options, int flag, enum bench_action *action,
                         struct error *error)
{
    if (flag >= FLAG_NUMBER && flag < FLAG_ENDPOINT) {
        return set_number(options, &numbers[flag - FLAG_NUMBER], optarg, error);
    }
    switch (flag) {
    case FLAG_ENDPOINT:
        return endpoints_add(&options->endpoints, optarg, error);
    case FLAG_WORKLOAD:
        return set_workload(options, optarg, error);
    case FLAG_OUTPUT:
        return set_output(options, optarg, error);
    case FLAG_NAMESPACE:
        return set_namespace(options, optarg, error);
    case FLAG_CA:
        options->ca_file = optarg;
        return STATUS_OK;
    case FLAG_TOKEN_FILE:
        options->token_file = optarg;
        return STATUS_OK;
    case FLAG_RANDOM_KEYS:
        options->has_random_keys = true;
        return STATUS_OK;
    case FLAG_RANDOM_IDS:
        options->has_random_ids = true;
        return STATUS_OK;
    case FLAG_PRINT_TURNS:
        options->prints_turns = true;
        return STATUS_OK;
    case FLAG_NO_EVENT_IDS:
        options->omits_event_ids = true;
        return STATUS_OK;
    case FLAG_PRINT_TEXT:
        *action = BENCH_PRINT_TEXT;
        return STATUS_OK;
    case FLAG_FILL:
        options->fill = true;
        return STATUS_OK;
    case FLAG_FAILOVER:
        *action = BENCH_FAILOVER;
        return STATUS_OK;
    case FLAG_HELP:
        *action = BENCH_HELP;
        return STATUS_OK;
    case FLAG_VERSION:
        *action = BENCH_VERSION;
        return STATUS_OK;
    default:
        return STATUS_INVALID;
    }
}

static void set_defaults(struct bench_options *options)
{
    struct error error;

    *options = (struct bench_options){.ns = memory_copy_string("default")};
    for (size_t i = 0; i < N_NUMBERS; i++) {
        *(uint64_t *)(void *)((char *)options + numbers[i].offset) = numbers[i].fallback;
    }
    (void)set_workload(options, "put", &error); /* A name of the table. */
}

static enum status check_schemes(const struct bench_options *options, enum bench_action action,
                                 struct error *error)
{
    for (size_t i = 0; i < options->endpoints.count; i++) {
        if (options->endpoints.list[i].scheme == ADDRESS_HTTPS && action == BENCH_FAILOVER) {
            return error_set(
                error, STATUS_INVALID,
                "--failover does not support TLS: use http://, and only on a trusted network");
        }
    }
    return STATUS_OK;
}

static enum status read_token(struct bench_options *options, struct error *error)
{
    enum status status = authorization_read(options->token_file, options->authorization, error);

    if (status == STATUS_OK) {
        status = authorization_check_private(&options->endpoints, error);
    }
    if (status != STATUS_OK) {
        (void)error_prefix(error, "--token-file"); /* The status stays. */
    }
    return status;
}

static enum status check_turns(const struct bench_options *options, struct error *error)
{
    if (options->pipeline > 1) {
        return error_set(error, STATUS_INVALID, "the turns workload does not support --pipeline");
    }
    if (options->duration_ms == 0 && !options->fill) {
        return error_set(error, STATUS_INVALID,
                         "the turns workload requires --fill or a --duration greater than 0");
    }
    return STATUS_OK;
}

enum status bench_options_parse(int argc, char **argv, struct bench_options *options,
                                enum bench_action *action, struct error *error)
{
    enum status status;
    int flag;

    set_defaults(options);
    *action = BENCH_RUN;
    optind = 0; /* The value by which GNU getopt starts anew. */
    opterr = 0;
    while ((flag = getopt_long(argc, argv, ":", flags, NULL)) != -1) {
        if (flag == ':' || flag == '?') {
            return flags_refuse(flag, argc, argv, flags, error);
        }
        status = flags_check_value(argv, flags, error);
        if (status == STATUS_OK) {
            status = apply(options, flag, action, error);
        }
        if (status != STATUS_OK || *action == BENCH_HELP || *action == BENCH_VERSION) {
            return status;
        }
    }
    if (optind < argc) {
        return error_set(error, STATUS_INVALID, "unexpected argument \"%s\" (try --help)",
                         argv[optind]);
    }
    status = options->endpoints.count > 0 ? STATUS_OK
                                          : endpoints_add_default(&options->endpoints, error);
    if (status == STATUS_OK) {
        status = endpoints_trust(&options->endpoints, options->ca_file, error);
    }
    if (status == STATUS_OK && options->token_file != NULL) {
        status = read_token(options, error);
    }
    if (status == STATUS_OK && strcmp(options->workload, BENCH_TURNS) == 0) {
        status = check_turns(options, error);
    }
    return status == STATUS_OK ? check_schemes(options, *action, error) : status;
}

void bench_options_append_fields(const struct bench_options *options, struct buffer *request)
{
    char host[LIMIT_ADDRESS_BYTES + 1];

    buffer_append_format(request, " HTTP/1.1\r\nHost: %s\r\n",
                         address_format(&options->endpoints.list[0], host));
    if (options->authorization[0] != '\0') {
        buffer_append_format(request, "Authorization: %s\r\n", options->authorization);
    }
}

const char *bench_options_help(void)
{
    return "holdfast-bench measures the throughput and latency of a Holdfast cluster.\n"
           "\n"
           "usage: holdfast-bench [FLAG...]\n"
           "\n"
           "  --endpoint URL        API address of a node; comma-separated or repeated for\n"
           "                        several nodes\n"
           "                        [HOLDFAST_ENDPOINTS, else " ENDPOINT_DEFAULT "]\n"
           "  --ca FILE             for https://: CA certificates to trust instead of the\n"
           "                        system's (the cluster's ca.pem)\n"
           "  --token-file FILE     read the token from FILE\n"
           "  --workload NAME       append: append an event to a session, which is created\n"
           "                        if necessary\n"
           "                        put: write an item\n"
           "                        get: read an item (linearizable)\n"
           "                        stale-get: read an item from the node's local state\n"
           "                        mixed: 15% append, 15% put, 50% get, 20% stale-get\n"
           "                        tasks: workers claim and complete tasks from an equal\n"
           "                        number of producers\n"
           "                        turns: chat turns of four requests: ask, poll, read the\n"
           "                        session, answer\n"
           "                        [put]\n"
           "  --connections N       number of connections or workers, spread over all\n"
           "                        endpoints [64]\n"
           "  --pipeline N          requests in flight per connection [1]\n"
           "  --duration TIME       how long to measure (default unit: seconds); 0 runs only\n"
           "                        --fill [10s]\n"
           "  --warmup TIME         how long to run before measuring (default unit: seconds)\n"
           "                        [1s]\n"
           "  --rate N              open loop: start N requests or turns per second. Each is\n"
           "                        timed from when it was due, so waiting for a free\n"
           "                        connection counts as latency\n"
           "                        [closed loop: send the next request after each response]\n"
           "  --value-size SIZE     characters per value or event [256]\n"
           "  --keys N              number of items to read and write at random [1000000]\n"
           "  --sessions N          number of sessions to append to at random [10000]\n"
           "  --fill                first write all items (put, get), all sessions (append),\n"
           "                        or both (mixed); turns: add sessions with 8 events until\n"
           "                        the namespace has as many as --sessions\n"
           "  --namespace NAME      namespace to use; it must exist [default]\n"
           "  --output text|json    output format [text]\n"
           "\n"
           "  --task-retention TIME\n"
           "                        turns: how long finished tasks are kept [60s]\n"
           "  --random-keys         turns: use UUIDv4 instead of UUIDv7 idempotency keys\n"
           "  --random-ids          turns: the same for session ids; also use it with --fill\n"
           "  --no-event-ids        turns: append answers without an event id\n"
           "  --print-turns         turns: print a line for each turn, with the Unix time of\n"
           "                        its end and its latency, both in milliseconds\n"
           "  --print-text          print the source text of the chat messages and exit\n"
           "\n"
           "  --failover            instead of a workload, write with one client while you\n"
           "                        stop nodes, and print each pause between acknowledged\n"
           "                        writes as a line of JSON\n"
           "  --gap TIME            with --failover: shortest pause to print (default unit:\n"
           "                        milliseconds) [100ms]\n"
           "  --attempt-timeout TIME\n"
           "                        with --failover: how long to wait before trying the next\n"
           "                        node [1000ms]\n"
           "\n"
           "  --help, --version     print this help or the version and exit\n"
           "\n"
           "Examples:\n"
           "  holdfast-bench --workload append --connections 64 --duration 10\n"
           "  holdfast-bench --workload get --fill --keys 100000 --output json\n"
           "  holdfast-bench --failover --duration 30 --endpoint n1:7080,n2:7080,n3:7080\n"
           "\n"
           "Exit status: 0 success, 1 errors occurred or the benchmark could not run,\n"
           "2 usage error.\n";
}

void bench_options_close(struct bench_options *options)
{
    free(options->ns);
    options->ns = NULL;
}
