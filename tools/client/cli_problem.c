#include "tools/client/cli_problem.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "tools/client/cli_retry.h"
#include "tools/client/cli_text.h"

#define MAX_WAIT_MS 3600000

enum cli_exit problem_exit(unsigned status)
{
    if (retry_is_passing(status)) {
        return CLI_UNAVAILABLE;
    }
    switch (status) {
    case 404:
    case 410:
        return CLI_NOT_FOUND;
    case 409:
    case 412:
    case 422:
    case 428:
        return CLI_CONFLICT;
    default:
        return status >= 200 && status <= 299 ? CLI_OK : CLI_FAILURE;
    }
}

static json_t *parse(struct slice body)
{
    json_t *json;

    if (body.size == 0) {
        return NULL;
    }
    json = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(json)) {
        json_decref(json);
        return NULL;
    }
    return json;
}

bool problem_is_from_node(struct slice body)
{
    static const char prefix[] = "/problems/";
    json_t *problem = parse(body);
    const char *type = json_string_value(json_object_get(problem, "type"));
    bool is_from_node = type != NULL && strncmp(type, prefix, strlen(prefix)) == 0;

    json_decref(problem);
    return is_from_node;
}

static void append_text(struct buffer *out, const char *text)
{
    text_append_escaped(out, slice_of_string(text), TEXT_LINE);
}

/* What tells the caller where things stand: " (field /a; revision 8)". */
static void append_facts(struct buffer *out, const json_t *problem)
{
    static const char *const names[] = {"field", "op",     "revision", "last_seq",
                                        "epoch", "holder", "address",  "expires_at",
                                        "needs", "task_id"};
    bool is_first = true;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const json_t *value = json_object_get(problem, names[i]);

        if (!json_is_integer(value) && !json_is_string(value)) {
            continue;
        }
        buffer_append_format(out, "%s%s ", is_first ? " (" : "; ", names[i]);
        is_first = false;
        if (json_is_integer(value)) {
            buffer_append_format(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
        } else {
            append_text(out, json_string_value(value));
        }
    }
    buffer_append_string(out, is_first ? "" : ")");
}

/* "n3 lags; no leader" of a not-ready answer, behind @before. */
static void append_causes(struct buffer *out, const char *before, const json_t *causes)
{
    size_t i;
    json_t *cause;

    json_array_foreach(causes, i, cause)
    {
        if (json_is_string(cause)) {
            buffer_append_string(out, before);
            append_text(out, json_string_value(cause));
            before = "; ";
        }
    }
}

/* --- Problems that the command line knows more about than the server --- */

/* item "a" */
static void append_subject(struct buffer *out, const struct problem_subject *subject)
{
    buffer_append_format(out, "%s \"", subject->kind);
    append_text(out, subject->name);
    buffer_append_byte(out, '"');
}

static void append_missing(struct buffer *out, const struct problem_subject *subject)
{
    append_subject(out, subject);
    buffer_append_string(out, " does not exist");
    if (subject->ns != NULL && strcmp(subject->ns, "default") != 0) {
        buffer_append_string(out, " in namespace \"");
        append_text(out, subject->ns);
        buffer_append_byte(out, '"');
    }
}

static void append_missing_namespace(struct buffer *out, const struct problem_subject *subject)
{
    buffer_append_string(out, "namespace \"");
    append_text(out, subject->ns);
    buffer_append_string(out, "\" does not exist: create it with holdfast namespace create");
}

static void append_deleted(struct buffer *out, const struct problem_subject *subject,
                           const json_t *problem)
{
    const char *at = json_string_value(json_object_get(problem, "deleted_at"));
    const char *by = json_string_value(json_object_get(problem, "deleted_by"));

    append_subject(out, subject);
    buffer_append_string(out, " was deleted");
    if (at != NULL) {
        buffer_append_string(out, " at ");
        append_text(out, at);
    }
    if (by != NULL) {
        buffer_append_string(out, " by \"");
        append_text(out, by);
        buffer_append_byte(out, '"');
    }
    buffer_append_string(out, "; its id can be reused one day after the deletion");
}

static void append_unmet(struct buffer *out, const struct problem_subject *subject,
                         const json_t *revision)
{
    if (!json_is_integer(revision)) {
        append_missing(out, subject);
        return;
    }
    append_subject(out, subject);
    buffer_append_format(out, "%s revision %" JSON_INTEGER_FORMAT,
                         subject->must_be_new ? " already exists at" : " was modified: it is at",
                         json_integer_value(revision));
}

void problem_append_no_leader(struct buffer *out, const struct problem_subject *subject)
{
    buffer_append_string(out, "the cluster has no leader: an election is in progress, or a "
                              "majority of the voters is unreachable");
    if (subject != NULL && subject->may_be_stale) {
        buffer_append_string(out, "; use --stale to read from one node without a leader");
    }
}

static bool is_type(const json_t *problem, const char *type)
{
    const char *found = json_string_value(json_object_get(problem, "type"));

    return found != NULL && strcmp(found, type) == 0;
}

/* False, and nothing is appended, if the server's own words are the best. */
static bool append_known(struct buffer *out, const json_t *problem,
                         const struct problem_subject *subject)
{
    if (is_type(problem, "/problems/no-leader")) {
        problem_append_no_leader(out, subject);
    } else if (is_type(problem, "/problems/not-ready") &&
               json_array_size(json_object_get(problem, "causes")) > 0) {
        buffer_append_string(out, "the node is not ready");
        append_causes(out, ": ", json_object_get(problem, "causes"));
    } else if (subject == NULL) {
        return false;
    } else if (is_type(problem, "/problems/namespace-not-found") && subject->ns != NULL) {
        append_missing_namespace(out, subject);
    } else if (subject->kind == NULL) {
        return false;
    } else if (is_type(problem, "/problems/not-found") ||
               is_type(problem, "/problems/namespace-not-found")) {
        append_missing(out, subject);
    } else if (is_type(problem, "/problems/deleted")) {
        append_deleted(out, subject, problem);
    } else if (is_type(problem, "/problems/precondition-failed")) {
        append_unmet(out, subject, json_object_get(problem, "revision"));
    } else {
        return false;
    }
    return true;
}

void problem_append(struct buffer *out, unsigned status, struct slice body,
                    const struct problem_subject *subject)
{
    json_t *problem = parse(body);
    const char *title = json_string_value(json_object_get(problem, "title"));
    const char *detail = json_string_value(json_object_get(problem, "detail"));

    if (title == NULL && detail == NULL) {
        buffer_append_format(out, "the server returned HTTP status %u", status);
        buffer_append_string(out, status >= 300 && status <= 400
                                      ? ", and the response is not from a Holdfast node: check the "
                                        "endpoint and whether it requires https://"
                                      : "");
    } else if (!append_known(out, problem, subject)) {
        append_text(out, title == NULL ? detail : title);
        if (title != NULL && detail != NULL && strcmp(title, detail) != 0) {
            buffer_append_string(out, ": ");
            append_text(out, detail);
        }
        append_facts(out, problem);
        append_causes(out, "; ", json_object_get(problem, "causes"));
    }
    json_decref(problem);
}

uint64_t problem_retry_after_ms(struct slice body)
{
    json_t *problem = parse(body);
    json_int_t ms = json_integer_value(json_object_get(problem, "retry_after_ms"));

    json_decref(problem);
    return ms <= 0 ? 0 : ms > MAX_WAIT_MS ? MAX_WAIT_MS : (uint64_t)ms;
}

void problem_reason(struct slice body, char reason[PROBLEM_REASON_BYTES])
{
    json_t *problem = json_loadb((const char *)body.data, body.size, 0, NULL);
    const char *text = json_string_value(json_object_get(problem, "reason"));

    (void)snprintf(reason, PROBLEM_REASON_BYTES, "%s", text == NULL ? "" : text); /* Cut is fine. */
    json_decref(problem);
}
