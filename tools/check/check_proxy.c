#include "tools/check/check_proxy.h"

#include <stdio.h>
#include <string.h>

/* Gives the test items a TTL, so that they expire if the command is killed before its cleanup. */
#define TTL_QUERY    "?ttl_ms=600000"
#define STREAM_BYTES (64U << 10)

static enum cli_exit fail_for_header(struct check *check, const char *name, const char *harm)
{
    return cli_fail(&check->cli, CLI_FAILURE,
                    "the header %s does not reach the node, so %s; make the proxy forward it", name,
                    harm);
}

/* Build a request for the item key check->name + @below. @below is already percent-encoded. */
static struct client_request item_request(struct check *check, const char *method,
                                          const char *below)
{
    struct client_request request = cli_request(&check->cli, method, "items/", check->name);

    check->has_items = true;
    buffer_append_string(&request.path, below);
    if (strcmp(method, "PUT") == 0) {
        cli_set_json(&request, json_array());
    }
    return request;
}

static enum cli_exit send_plain(struct check *check, struct client_request request)
{
    struct client_answer answer;
    const enum cli_exit code = cli_send(&check->cli, &request, &answer);

    if (code == CLI_OK) {
        client_answer_close(&answer);
    }
    return code;
}

/* --- Precondition and idempotency headers --- */

enum cli_exit check_conditions(struct check *check)
{
    char task_epoch[sizeof check->name + sizeof "=1"];
    const struct name_value conditions[] = {{"If-None-Match", "*"},
                                            {"If-Match", "\"9007199254740991\""},
                                            {"Task-Epoch", task_epoch},
                                            {"Session-Epoch", "9007199254740991"}};
    enum cli_exit code = send_plain(check, item_request(check, "PUT", "/a" TTL_QUERY));

    /* Cannot be truncated. */
    (void)snprintf(task_epoch, sizeof task_epoch, "%s=1", check->name);
    for (size_t i = 0; i < sizeof conditions / sizeof conditions[0] && code == CLI_OK; i++) {
        struct client_request request;

        if (strcmp(conditions[i].name, "Session-Epoch") == 0) {
            request = cli_request(&check->cli, "PATCH", "sessions/", check->name);
            cli_set_json(&request, json_pack("{s:{}}", "metadata"));
        } else {
            request = item_request(check, "PUT", "/a" TTL_QUERY);
        }
        request.field = conditions[i];
        code = send_plain(check, request);
        if (code == CLI_OK) {
            return fail_for_header(check, conditions[i].name, "a write that must fail succeeds");
        }
        code = code == CLI_CONFLICT ? CLI_OK : code;
    }
    return code;
}

enum cli_exit check_retry(struct check *check)
{
    json_int_t revisions[2];

    for (size_t i = 0; i < 2; i++) {
        struct client_request request = item_request(check, "PUT", "/a" TTL_QUERY);
        json_t *row;
        enum cli_exit code;

        /* Keep the client from generating its own Idempotency-Key header. */
        request.is_idempotent = true;
        request.field = (struct name_value){"Idempotency-Key", check->name};
        code = cli_send_for_json(&check->cli, &request, &row, NULL);
        if (code != CLI_OK) {
            return code;
        }
        revisions[i] = cli_number_of(row, "revision");
        json_decref(row);
    }
    return revisions[0] == revisions[1]
               ? CLI_OK
               : fail_for_header(check, "Idempotency-Key", "a retried write is executed twice");
}

/* --- Item keys in paths --- */

enum cli_exit check_keys(struct check *check)
{
    static const struct {
        const char *path;
        const char *key;
        const char *rule;
    } keys[] = {
        {"/a//b" TTL_QUERY, "/a//b", "merges repeated slashes"},
        {"/%2Fa%2F%2Fb" TTL_QUERY, "//a//b", "decodes or rejects encoded slashes"},
        {"/%2541%20+%3F%23%3B%5C%C3%A9/" TTL_QUERY, "/%41 +?#;\\\xc3\xa9/",
         "decodes, rewrites or rejects encoded characters or a final slash"},
    };

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        struct client_request request = item_request(check, "PUT", keys[i].path);
        json_t *row = NULL;
        const enum cli_exit code = cli_send_for_json(&check->cli, &request, &row, NULL);
        const char *key = code == CLI_OK ? cli_text_of(row, "key") : "";
        const size_t n = strlen(check->name);
        const bool is_same = strncmp(key, check->name, n) == 0 && strcmp(key + n, keys[i].key) == 0;

        json_decref(row);
        if (code == CLI_UNAVAILABLE) {
            return code;
        }
        if (!is_same) {
            return cli_fail(&check->cli, CLI_FAILURE,
                            "the proxy %s in paths, so some keys reach another item or none; make "
                            "it forward paths unchanged",
                            keys[i].rule);
        }
    }
    return CLI_OK;
}

/* --- Resuming a stream --- */

/* Collect the stream's bytes. Returns STATUS_END once the second event has arrived. */
static enum status take_bytes(void *data, const struct exchange_answer *answer, struct slice bytes,
                              struct error *error)
{
    struct buffer *text = data;

    (void)answer;
    buffer_append_slice(text, bytes);
    if (text->size > STREAM_BYTES) {
        return error_set(error, STATUS_TOO_LARGE, "the response is not the session's event stream");
    }
    return check_has_event(text, "second") ? STATUS_END : STATUS_OK;
}

enum cli_exit check_resume(struct check *check)
{
    struct client_request request = cli_request(&check->cli, "GET", "sessions/", check->name);
    struct buffer text = BUFFER_EMPTY;
    char last_id[24];
    enum cli_exit code;

    /* Cannot be truncated. */
    (void)snprintf(last_id, sizeof last_id, "%" JSON_INTEGER_FORMAT, check->first_seq);
    buffer_append_string(&request.path, "/events?after_seq=0");
    request.field = (struct name_value){"Last-Event-ID", last_id};
    code = check_follow(check, &request, take_bytes, &text);
    if (code == CLI_OK && check_has_event(&text, "first")) {
        code = fail_for_header(check, "Last-Event-ID", "browsers get events twice");
    }
    buffer_close(&text);
    return code;
}
