#include "tools/check/check_steps.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/net/exchange.h"
#include "base/os/clock.h"
#include "tools/check/check_proxy.h"

/* TTL of the test session, so that it expires if the command is killed before its cleanup. */
#define SESSION_TTL_MS 600000u
#define POLL_WAIT_MS   2000u
#define AGAIN_MS       20u
#define STREAM_BYTES   (64u << 10) /* Limit on bytes read; two events need far less. */

/* Build a request for the path @nouns (such as "tasks/") + check->name + @below. */
static struct client_request request_for(const struct check *check, const char *method,
                                         const char *nouns, const char *below)
{
    struct client_request request = cli_request(&check->cli, method, nouns, check->name);

    buffer_append_string(&request.path, below);
    return request;
}

static struct client_request instance_request(const struct check *check, const char *method,
                                              const char *below)
{
    struct client_request request = request_for(check, method, "agents/", "/instances/check");

    buffer_append_string(&request.path, below);
    return request;
}

/* Send @request with a body that json_pack() builds from @format. On CLI_OK, stores the response
 * in *@answer unless @answer is NULL. */
static enum cli_exit send_json(struct check *check, struct client_request request, json_t **answer,
                               const char *format, ...)
{
    json_t *got;
    enum cli_exit code;
    va_list args;

    va_start(args, format);
    cli_set_json(&request, json_vpack_ex(NULL, 0, format, args));
    va_end(args);
    code = cli_send_for_json(&check->cli, &request, &got, NULL);
    if (code == CLI_OK && answer != NULL) {
        *answer = got;
    } else if (code == CLI_OK) {
        json_decref(got);
    }
    return code;
}

static const json_t *first_of(const json_t *object, const char *list)
{
    return json_array_get(json_object_get(object, list), 0);
}

/* --- Writing and reading a session --- */

static enum cli_exit append(struct check *check, const char *type)
{
    return send_json(check, request_for(check, "POST", "sessions/", "/events"), NULL,
                     "{s:{s:i}, s:[{s:s, s:s}]}", "create", "ttl_ms", SESSION_TTL_MS, "events",
                     "type", type, "data", "null");
}

static enum cli_exit step_write(struct check *check)
{
    const enum cli_exit code = append(check, "first");

    /* After a failure, skip the cleanup. If the session was created anyway, its TTL removes it. */
    check->has_session = code == CLI_OK;
    return code;
}

static enum cli_exit step_read(struct check *check)
{
    struct client_request request = request_for(check, "GET", "sessions/", "/events");
    json_t *page;
    enum cli_exit code = cli_send_for_json(&check->cli, &request, &page, NULL);

    if (code != CLI_OK) {
        return code;
    }
    check->first_seq = cli_number_of(first_of(page, "items"), "seq");
    if (json_array_size(json_object_get(page, "items")) != 1 ||
        strcmp(cli_text_of(first_of(page, "items"), "type"), "first") != 0) {
        code = cli_fail(&check->cli, CLI_FAILURE,
                        "the session does not contain exactly the event that was written");
    }
    json_decref(page);
    return code;
}

/* --- Following the session's event stream --- */

struct stream {
    struct check *check;
    struct buffer text;
    bool has_appended;
    enum cli_exit code; /* Result of appending the second event. */
};

bool check_has_event(const struct buffer *text, const char *type)
{
    char member[32];
    const int size = snprintf(member, sizeof member, "\"type\":\"%s\"", type);

    return memmem(text->data, text->size, member, (size_t)size) != NULL;
}

/* Collect the stream's bytes. Once the first event has arrived, append a second one, to test live
 * delivery. Returns STATUS_END when the second event has arrived or appending it has failed. */
static enum status take_bytes(void *data, const struct exchange_answer *answer, struct slice bytes,
                              struct error *error)
{
    struct stream *stream = data;

    (void)answer;
    buffer_append_slice(&stream->text, bytes);
    if (stream->text.size > STREAM_BYTES) {
        return error_set(error, STATUS_TOO_LARGE, "the response is not the session's event stream");
    }
    if (!stream->has_appended && check_has_event(&stream->text, "first")) {
        stream->has_appended = true;
        stream->code = append(stream->check, "second");
    }
    return stream->code != CLI_OK || check_has_event(&stream->text, "second") ? STATUS_END
                                                                              : STATUS_OK;
}

static enum cli_exit explain_stream(struct check *check, enum status status,
                                    const struct exchange_answer *answer, const struct error *error)
{
    struct buffer reason = BUFFER_EMPTY;
    enum cli_exit code = CLI_UNAVAILABLE;

    if (status == STATUS_OK && answer->status >= 300) {
        problem_append(&reason, answer->status, buffer_slice(&answer->body), NULL);
        code = problem_exit(answer->status);
    } else if (status == STATUS_OK) {
        buffer_append_string(&reason, "the stream ended before the new event arrived");
    } else if (status == STATUS_TIMEOUT) {
        buffer_append_string(&reason, "timed out waiting for the events; if there is a proxy, "
                                      "disable its response buffering");
    } else {
        buffer_append_string(&reason, error->text);
    }
    code = cli_fail(&check->cli, code, "%.*s", (int)reason.size, (const char *)reason.data);
    buffer_close(&reason);
    return code;
}

enum cli_exit check_follow(struct check *check, struct client_request *request,
                           exchange_write_cb take, void *data)
{
    struct client *client = client_open(&check->endpoint, check->cli.options->timeout_ms);
    struct exchange_answer answer;
    struct error error;
    const enum status status = client_stream(client, request, take, data, &answer, &error);
    const enum cli_exit code =
        status == STATUS_END ? CLI_OK : explain_stream(check, status, &answer, &error);

    exchange_answer_close(&answer);
    client_close(client);
    client_request_close(request);
    return code;
}

static enum cli_exit step_stream(struct check *check)
{
    struct client_request request = request_for(check, "GET", "sessions/", "/events?after_seq=0");
    struct stream stream = {.check = check};
    const enum cli_exit code = check_follow(check, &request, take_bytes, &stream);

    buffer_close(&stream.text);
    return code == CLI_OK ? stream.code : code;
}

/* --- Running a task --- */

static enum cli_exit take_task(struct check *check, json_int_t *task_epoch)
{
    enum cli_exit code = CLI_OK;

    *task_epoch = 0;
    while (code == CLI_OK && *task_epoch == 0) {
        json_t *poll;

        if (!client_has_time(check->cli.client)) {
            return cli_fail(&check->cli, CLI_UNAVAILABLE,
                            "timed out waiting for the worker to receive its task");
        }
        code = send_json(check, instance_request(check, "POST", "/poll"), &poll,
                         "{s:I, s:{}, s:i, s:i}", "epoch", check->epoch, "holding", "take", 1,
                         "wait_ms", POLL_WAIT_MS);
        if (code == CLI_OK) {
            *task_epoch = cli_number_of(first_of(poll, "tasks"), "epoch");
            json_decref(poll);
        }
    }
    return code;
}

static enum cli_exit complete_task(struct check *check, json_int_t task_epoch)
{
    json_t *row;
    enum cli_exit code = send_json(check, request_for(check, "POST", "tasks/", "/complete"), &row,
                                   "{s:I}", "epoch", task_epoch);

    if (code != CLI_OK) {
        return code;
    }
    if (strcmp(cli_text_of(row, "status"), "succeeded") != 0) {
        code = cli_fail(&check->cli, CLI_FAILURE, "the completed task has the status \"%s\"",
                        cli_text_of(row, "status"));
    }
    json_decref(row);
    return code;
}

static enum cli_exit step_task(struct check *check)
{
    json_int_t task_epoch;
    json_t *instance;
    enum cli_exit code = send_json(check, instance_request(check, "PUT", ""), &instance, "{}");

    check->has_agent = true;
    if (code != CLI_OK) {
        return code;
    }
    check->epoch = cli_number_of(instance, "epoch");
    json_decref(instance);
    code = send_json(check, cli_request(&check->cli, "POST", "tasks", NULL), NULL,
                     "{s:[{s:s, s:s, s:i}]}", "tasks", "id", check->name, "agent_id", check->name,
                     "retention_ms", 0);
    if (code == CLI_OK) {
        code = take_task(check, &task_epoch);
    }
    return code == CLI_OK ? complete_task(check, task_epoch) : code;
}

const struct check_step check_steps[] = {
    {"write", step_write}, {"read", step_read},           {"stream", step_stream},
    {"task", step_task},   {"headers", check_conditions}, {"retry", check_retry},
    {"keys", check_keys},  {"resume", check_resume},      {NULL, NULL},
};

/* --- Cleaning up --- */

/* Send a cleanup request. "Not found" counts as success. */
static enum cli_exit remove_by(struct check *check, struct client_request request)
{
    struct client_answer answer;
    const enum cli_exit code = cli_send(&check->cli, &request, &answer);

    if (code == CLI_OK) {
        client_answer_close(&answer);
    }
    return code == CLI_NOT_FOUND ? CLI_OK : code;
}

static enum cli_exit remove_agent(struct check *check)
{
    enum cli_exit code = CLI_OK;

    if (check->epoch != 0) {
        struct client_request leave = instance_request(check, "DELETE", "");

        buffer_append_format(&leave.path, "?epoch=%" JSON_INTEGER_FORMAT, check->epoch);
        code = remove_by(check, leave);
    }
    if (code == CLI_OK) {
        code = remove_by(check, request_for(check, "POST", "tasks/", "/cancel"));
    }
    /* Retry on conflict: the agent cannot be deleted until its finished task has been removed. */
    while (code == CLI_OK) {
        code = remove_by(check, request_for(check, "DELETE", "agents/", ""));
        if (code != CLI_CONFLICT || !client_has_time(check->cli.client)) {
            break;
        }
        clock_sleep_ms(AGAIN_MS);
        code = CLI_OK;
    }
    return code;
}

enum cli_exit check_clean_up(struct check *check)
{
    enum cli_exit code = check->has_agent ? remove_agent(check) : CLI_OK;

    if (code == CLI_OK && check->has_items) {
        struct client_request request = cli_request(&check->cli, "DELETE", "items", NULL);

        cli_add_query(&request, "prefix", check->name);
        code = remove_by(check, request);
    }
    return code == CLI_OK ? remove_by(check, request_for(check, "DELETE", "sessions/", "")) : code;
}
