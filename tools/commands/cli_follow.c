/* holdfast session events --follow and holdfast watch: print events or changes as they arrive.
 *
 * The command requests a Server-Sent Events stream from one node. If the stream ends, breaks or is
 * silent for SILENT_MS, the command resumes it on the next node, after the last frame received.
 *
 * It ends when an explicit --timeout expires, a node responds with 4xx, or printing fails. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/net/exchange.h"
#include "base/os/clock.h"
#include "storage/json/outline.h"
#include "tools/cli/cli_run.h"
#include "tools/client/authorization.h"
#include "tools/commands/cli_catalog.h"
#include "tools/commands/cli_follow.h"

#define CONNECT_MS 2000
/* Try the next node after this long without data. A healthy node sends at least a keepalive
 * every 15 s. */
#define SILENT_MS 40000u
#define RETURN_MS 200u

struct follower {
    struct cli *cli;
    enum cli_stream stream;
    struct exchange_client *exchange;
    struct buffer frames; /* Received bytes of the next, incomplete frame. */
    uint64_t last_id;     /* The last frame id received; 0 before the first one. */
    uint64_t heard_ms;
    uint64_t end_ms; /* Deadline; UINT64_MAX if there is none. */
    int write_error; /* errno of a failed write to standard output, or 0. */
    size_t n_silent; /* Failed attempts since data was last received. */
};

/* --- Frames --- */

static void print_line(struct follower *follower, struct buffer *line)
{
    buffer_append_byte(line, '\n');
    if (fwrite(line->data, 1, line->size, stdout) < line->size || fflush(stdout) != 0) {
        follower->write_error = errno;
    }
}

static void append_member(struct buffer *line, const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    buffer_append_string(line, "  ");
    text_append_escaped(line, slice_of_string(text == NULL ? "" : text), TEXT_LINE);
}

static void append_integer(struct buffer *line, const json_t *object, const char *name)
{
    buffer_append_format(line, "%" JSON_INTEGER_FORMAT,
                         json_integer_value(json_object_get(object, name)));
}

static void print_event(struct follower *follower, const json_t *event)
{
    struct buffer line = BUFFER_EMPTY;

    append_integer(&line, event, "seq");
    append_member(&line, event, "type");
    append_member(&line, event, "created_at");
    append_member(&line, event, "data");
    print_line(follower, &line);
    buffer_close(&line);
}

/* Print one line for each resource that the revision changed. */
static void print_revision(struct follower *follower, const json_t *revision)
{
    struct buffer line = BUFFER_EMPTY;
    json_t *change;
    size_t i;

    json_array_foreach(json_object_get(revision, "changes"), i, change)
    {
        buffer_clear(&line);
        append_integer(&line, revision, "revision");
        append_member(&line, revision, "time");
        append_member(&line, change, "action");
        append_member(&line, change, "resource");
        print_line(follower, &line);
    }
    buffer_close(&line);
}

static void print_news(struct follower *follower, struct slice data)
{
    static const struct outline outline[] = {OUTLINE_TEXT("data"), {0}};
    struct buffer line = BUFFER_EMPTY;
    json_t *news = NULL;

    if (follower->cli->options->as_json) {
        text_append_escaped(&line, data, TEXT_JSON);
        print_line(follower, &line);
        buffer_close(&line);
    } else if (outline_parse_response(data, outline, &news, NULL) != STATUS_OK) {
        (void)fprintf(stderr, "holdfast: a stream frame is not the expected JSON\n");
    } else if (follower->stream == CLI_STREAM_CHANGES) {
        print_revision(follower, news);
    } else {
        print_event(follower, news);
    }
    json_decref(news);
}

/* Find the line of @frame that starts with @name, and store the rest of it in @value. Returns
 * false if there is no such line. */
static bool find_field(struct slice frame, const char *name, struct slice *value)
{
    size_t size = strlen(name);

    while (frame.size > 0) {
        const uint8_t *end = memchr(frame.data, '\n', frame.size);
        size_t length = end == NULL ? frame.size : (size_t)(end - frame.data);

        if (length >= size && memcmp(frame.data, name, size) == 0) {
            *value = slice_of(frame.data + size, length - size);
            return true;
        }
        frame = slice_from(frame, end == NULL ? length : length + 1);
    }
    return false;
}

static void take_frame(struct follower *follower, struct slice frame)
{
    struct slice event = slice_of(NULL, 0);
    struct slice data;
    struct slice id;
    char number[24];

    if (!find_field(frame, "data: ", &data)) {
        return; /* Ignore a frame without data: an SSE comment or a "retry:" field. */
    }
    if (find_field(frame, "id: ", &id) && id.size < sizeof number) {
        memcpy(number, id.data, id.size);
        number[id.size] = '\0';
        follower->last_id = strtoull(number, NULL, 10);
    }
    if (!find_field(frame, "event: ", &event)) {
        print_news(follower, data);
    } else if (slice_equals_string(event, "reset")) {
        (void)fprintf(stderr, "holdfast: changes before revision %" PRIu64 " were missed\n",
                      follower->last_id);
    } else if (slice_equals_string(event, "rewind")) {
        (void)fprintf(stderr, "holdfast: events after %" PRIu64 " were removed\n",
                      follower->last_id);
    }
}

static enum status take_bytes(void *data, const struct exchange_answer *answer, struct slice bytes,
                              struct error *error)
{
    struct follower *follower = data;
    /* Resume the search for a frame separator ("\n\n") at the last buffered byte. The buffer
     * contains no whole separator, but that byte may start one. */
    size_t searched = follower->frames.size > 0 ? follower->frames.size - 1 : 0;
    struct slice rest;
    const uint8_t *end;

    (void)answer;
    (void)error;
    follower->heard_ms = clock_ms();
    follower->n_silent = 0;
    buffer_append_slice(&follower->frames, bytes);
    rest = buffer_slice(&follower->frames);
    while (rest.size > searched &&
           (end = memmem(rest.data + searched, rest.size - searched, "\n\n", 2)) != NULL) {
        size_t size = (size_t)(end - rest.data);

        take_frame(follower, slice_of(rest.data, size));
        rest = slice_from(rest, size + 2);
        searched = 0;
    }
    buffer_consume(&follower->frames, follower->frames.size - rest.size);
    return follower->write_error == 0 ? STATUS_OK : STATUS_CANCELED;
}

/* --- Connecting and failing over --- */

static bool is_over(void *data)
{
    const struct follower *follower = data;
    uint64_t now_ms = clock_ms();

    return follower->write_error != 0 || now_ms >= follower->end_ms ||
           now_ms > follower->heard_ms + SILENT_MS;
}

/* Count a failed attempt. When all endpoints have failed in a row, print the reason once; the
 * caller keeps retrying. */
static void note_silence(struct follower *follower, const char *node, enum status status,
                         const struct exchange_answer *answer, const struct error *error)
{
    struct buffer reason = BUFFER_EMPTY;

    if (is_over(follower) || ++follower->n_silent != follower->cli->options->endpoints.count) {
        return;
    }
    if (status == STATUS_OK) {
        problem_append(&reason, answer->status, buffer_slice(&answer->body), NULL);
    } else {
        text_append_escaped(&reason, slice_of_string(error->text), TEXT_LINE);
    }
    (void)fprintf(stderr, "holdfast: no node has responded yet; last tried %s: %.*s\n", node,
                  (int)reason.size, (const char *)reason.data);
    buffer_close(&reason);
}

/* Follow the stream on @node until it ends. Returns CLI_OK if the next node should be tried. */
static enum cli_exit follow_node(struct follower *follower, const struct address *node,
                                 const struct client_request *asked)
{
    struct cli *cli = follower->cli;
    char last_id[24];
    const char *authorization = authorization_for(&cli->options->endpoints, node);
    struct name_value fields[4] = {{"User-Agent", "holdfast/" HOLDFAST_VERSION},
                                   {"Accept", "text/event-stream"}};
    struct exchange_request request = {
        .method = "GET", .fields = fields, .n_fields = 2, .write = take_bytes, .data = follower};
    struct exchange_answer answer;
    struct buffer reason = BUFFER_EMPTY;
    struct buffer url = BUFFER_EMPTY;
    enum cli_exit code = CLI_OK;
    char address[ADDRESS_URL_BYTES];
    struct error error;
    enum status status;

    (void)snprintf(last_id, sizeof last_id, "%" PRIu64, follower->last_id);
    if (follower->last_id != 0) {
        fields[request.n_fields++] = (struct name_value){"Last-Event-ID", last_id};
    }
    if (authorization != NULL) {
        fields[request.n_fields++] = (struct name_value){"Authorization", authorization};
    }
    buffer_append_string(&url, address_format_url(node, address));
    buffer_append_slice(&url, buffer_slice(&asked->path));
    /* Repeat the id in the query, because a proxy may strip the Last-Event-ID header. */
    if (follower->last_id != 0) {
        buffer_append_format(&url, "%clastEventId=%s",
                             memchr(url.data, '?', url.size) == NULL ? '?' : '&', last_id);
    }
    buffer_append_byte(&url, '\0');
    request.url = (const char *)url.data;
    follower->heard_ms = clock_ms();
    buffer_clear(&follower->frames);
    status = exchange_run(follower->exchange, &request, &answer, &error);
    if (status == STATUS_OK && answer.status >= 400 && answer.status < 500) {
        problem_append(&reason, answer.status, buffer_slice(&answer.body), &asked->subject);
        code = cli_fail(cli, problem_exit(answer.status), "%.*s", (int)reason.size,
                        (const char *)reason.data);
    } else if (status != STATUS_OK || answer.status >= 500) {
        note_silence(follower, address, status, &answer, &error);
    }
    exchange_answer_close(&answer);
    buffer_close(&reason);
    buffer_close(&url);
    return code;
}

/* Sleep before the next attempt, but not past the deadline. */
static void pause_until_next(const struct follower *follower)
{
    uint64_t now_ms = clock_ms();
    uint64_t left_ms = follower->end_ms > now_ms ? follower->end_ms - now_ms : 0;

    clock_sleep_ms(left_ms < RETURN_MS ? left_ms : RETURN_MS);
}

enum cli_exit cli_follow(struct cli *cli, struct client_request *request, enum cli_stream stream)
{
    const struct endpoints *endpoints = &cli->options->endpoints;
    struct follower follower = {.cli = cli, .stream = stream, .end_ms = UINT64_MAX};
    enum cli_exit code = CLI_OK;

    if (cli_given(cli->options, CLI_TIMEOUT)) {
        follower.end_ms = clock_ms() + cli->options->timeout_ms;
    }
    follower.exchange =
        exchange_open(&(struct exchange_options){.connect_ms = CONNECT_MS,
                                                 .is_direct = true,
                                                 .ca_file = endpoints->ca_file,
                                                 .socket_path = endpoints->socket_path,
                                                 .is_canceled = is_over,
                                                 .data = &follower});
    for (size_t i = 0; code == CLI_OK && clock_ms() < follower.end_ms && follower.write_error == 0;
         i++) {
        code = follow_node(&follower, &endpoints->list[i % endpoints->count], request);
        if (code == CLI_OK) {
            pause_until_next(&follower);
        }
    }
    if (follower.write_error != 0) {
        code = cli_fail(cli, CLI_FAILURE, "could not write to standard output: %s",
                        strerror(follower.write_error));
    }
    exchange_close(follower.exchange);
    buffer_close(&follower.frames);
    client_request_close(request);
    return code;
}

static enum cli_exit run_watch(struct cli *cli)
{
    const char *const *values = cli->options->values;
    struct client_request request = cli_request(cli, "GET", "changes", NULL);

    if (cli->options->n_operands > 0) {
        cli_add_query(&request, "prefix", cli->options->operands[0]);
    }
    if (values[CLI_AFTER] != NULL) {
        cli_add_query(&request, "after", values[CLI_AFTER]);
    }
    if (values[CLI_AGENT] != NULL) {
        cli_add_query(&request, "agent_id", values[CLI_AGENT]);
    }
    if (values[CLI_USER] != NULL) {
        cli_add_query(&request, "user_id", values[CLI_USER]);
    }
    return cli_follow(cli, &request, CLI_STREAM_CHANGES);
}

const struct cli_command cli_watch_commands[] = {
    {
        .name = "watch",
        .operands = "[PREFIX]",
        .most_operands = 1,
        .summary = "print changes as they happen, until Ctrl-C",
        .text = "PREFIX is a resource path prefix, such as items/web/, sessions/s1 or tasks/. "
                "Contents are not shown.\n"
                "\n"
                "Examples:\n"
                "  holdfast watch\n"
                "  holdfast watch tasks/ --agent coder\n"
                "  holdfast watch items/settings/ --after 41 -o json\n",
        .flags = CLI_FLAG(AGENT) | CLI_FLAG(USER) | CLI_FLAG(AFTER),
        .run = run_watch,
    },
    {.name = NULL},
};
