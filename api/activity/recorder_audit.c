/* Stores the records of audited requests, and logs deletions and bulk task actions.
 * access_audit() logs the others: 401s and 403s, backup reads and admin writes. */
#include "api/activity/recorder.h"

#include <jansson.h>

#include "api/access/access.h"
#include "api/dispatch/deletions.h"

#define AGENT_ROUTE   "/v1/namespaces/{ns}/agents/{a}"
#define IMPORT_ROUTE  "/v1/namespaces/{ns}/import"
#define SESSION_ROUTE "/v1/namespaces/{ns}/sessions/{s}"

struct task_action {
    const char *route_end;
    const char *action;
    const char *count; /* The response's JSON member that holds the number of affected tasks. */
};

static const struct task_action task_actions[] = {
    {"/retry", "retry-tasks", "retried"},
    {"/cancel", "cancel-tasks", "cancelled"},
    {"/purge", "purge-tasks", "purged"},
};

static bool is_below(const struct request *request, const char *route)
{
    return request->route != NULL && strncmp(request->route, route, strlen(route)) == 0;
}

/* Returns NULL if @body is empty or not JSON. */
static json_t *parse(struct slice body)
{
    return body.size == 0 ? NULL : json_loadb((const char *)body.data, body.size, 0, NULL);
}

static void log_and_keep(struct recorder *recorder, const struct request *request,
                         const struct request_record *record)
{
    struct traceparent trace = traceparent_of(request);
    struct buffer text = BUFFER_EMPTY;
    struct log_fields fields = {0};

    activity_keep(recorder->activity, ACTIVITY_AUDITED, record);
    recorder_append_fields(&text, record);
    recorder_add_fields(&fields, record, &trace);
    log_fields_add_text(&fields, "event.outcome", access_outcome((unsigned)record->status));
    log_write_with_fields(LOG_INFO, "audit", &fields, "answered a request%.*s", (int)text.size,
                          (const char *)text.data);
    buffer_close(&text);
}

static void audit_deletions(struct recorder *recorder, const struct request *request,
                            const struct response *response)
{
    struct request_record record = recorder_describe(request, response);
    struct slice walk = buffer_slice(&request->deletions);
    struct deletion deletion;

    while (deletions_next(&walk, &deletion)) {
        record.texts[RECORD_ACTION] = deletion.action;
        record.texts[RECORD_TARGET] = deletion.target;
        record.texts[RECORD_DETAIL] = deletion.detail;
        log_and_keep(recorder, request, &record);
    }
}

static const struct task_action *find_task_action(const struct request *request)
{
    if (request->method != METHOD_POST || !is_below(request, AGENT_ROUTE)) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof task_actions / sizeof *task_actions; i++) {
        if (strcmp(request->route + strlen(AGENT_ROUTE), task_actions[i].route_end) == 0) {
            return &task_actions[i];
        }
    }
    return NULL;
}

static void audit_tasks(struct recorder *recorder, const struct request *request,
                        const struct response *response, const struct task_action *action)
{
    struct request_record record = recorder_describe(request, response);
    json_t *body = parse(buffer_slice(&response->body));
    const json_t *count = json_object_get(body, action->count);
    struct buffer detail = BUFFER_EMPTY;

    if (json_is_integer(count)) {
        buffer_append_format(&detail, "%s:%" JSON_INTEGER_FORMAT, action->count,
                             json_integer_value(count));
    }
    record.texts[RECORD_ACTION] = slice_of_string(action->action);
    record.texts[RECORD_TARGET] = request->captures[0];
    record.texts[RECORD_DETAIL] = buffer_slice(&detail);
    log_and_keep(recorder, request, &record);
    buffer_close(&detail);
    json_decref(body);
}

/* Return the id in the path if it names a session, an agent, or a resource outside namespaces.
 * Other ids are omitted: item keys, for example, often contain user ids. */
static struct slice target_of(const struct request *request)
{
    bool is_named = request->route != NULL && request->n_captures > 0 &&
                    (request->ns.size == 0 || is_below(request, SESSION_ROUTE) ||
                     is_below(request, AGENT_ROUTE));

    return is_named ? request->captures[0] : slice_of(NULL, 0);
}

static void keep_refusal(struct recorder *recorder, const struct request *request,
                         const struct response *response)
{
    struct request_record record = recorder_describe(request, response);
    json_t *problem = parse(buffer_slice(&response->body));
    const char *detail = json_string_value(json_object_get(problem, "detail"));

    record.texts[RECORD_ACTION] = slice_of_string("refused");
    record.texts[RECORD_TARGET] = target_of(request);
    record.texts[RECORD_DETAIL] = slice_of_string(detail == NULL ? "" : detail);
    activity_keep(recorder->activity, ACTIVITY_REFUSED, &record);
    json_decref(problem);
}

/* Append " name:value" if @value is a setting's number, boolean, word or null. */
static void append_setting(struct buffer *text, const char *name, const json_t *value)
{
    const char *space = text->size > 0 ? " " : "";

    if (json_is_integer(value)) {
        buffer_append_format(text, "%s%s:%" JSON_INTEGER_FORMAT, space, name,
                             json_integer_value(value));
    } else if (json_is_boolean(value)) {
        buffer_append_format(text, "%s%s:%s", space, name, json_is_true(value) ? "true" : "false");
    } else if (json_is_string(value) || json_is_null(value)) {
        buffer_append_format(text, "%s%s:%s", space, name,
                             json_is_null(value) ? "none" : json_string_value(value));
    }
}

/* Append the first digits of a token's hashes, which tell the steps of a rotation apart. */
static void append_hashes(struct buffer *text, const json_t *hashes)
{
    for (size_t i = 0; i < json_array_size(hashes); i++) {
        const char *hash = json_string_value(json_array_get(hashes, i));

        buffer_append_format(text, "%s%.8s", i == 0 ? "sha256:" : ",", hash == NULL ? "" : hash);
    }
}

/* Describe what a PATCH of a member, a namespace or a token has set. Other fields may hold users'
 * data. */
static void describe_settings(const struct request *request, struct buffer *text)
{
    static const char *const names[] = {"drained", "role", "mode", "quotas"};
    json_t *body = parse(request->body);
    const char *name;
    json_t *limit;

    append_hashes(text, json_object_get(body, "sha256"));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        append_setting(text, names[i], json_object_get(body, names[i]));
    }
    json_object_foreach(json_object_get(body, "quotas"), name, limit)
    {
        append_setting(text, name, limit);
    }
    json_decref(body);
}

static void keep_administration(struct recorder *recorder, const struct request *request,
                                const struct response *response)
{
    struct request_record record = recorder_describe(request, response);
    const char *action = request->right == RIGHT_BACKUP ? "backup" : "administer";
    struct buffer detail = BUFFER_EMPTY;

    if (request->method == METHOD_PATCH) {
        describe_settings(request, &detail);
    }
    if (request->method == METHOD_DELETE && request->ns.size > 0 &&
        !is_below(request, IMPORT_ROUTE)) {
        action = "delete-namespace";
    }
    record.texts[RECORD_ACTION] = slice_of_string(action);
    record.texts[RECORD_TARGET] = request->ns.size > 0 ? request->ns : target_of(request);
    record.texts[RECORD_DETAIL] = buffer_slice(&detail);
    activity_keep(recorder->activity, ACTIVITY_AUDITED, &record);
    buffer_close(&detail);
}

void recorder_audit(struct recorder *recorder, const struct request *request,
                    const struct response *response)
{
    /* Count a 504 as having had an effect, because the request may have been executed. */
    bool had_effect = (response->status < 300 && !request->is_replayed) || response->status == 504;
    const struct task_action *action = had_effect ? find_task_action(request) : NULL;

    if (response->status == 401 || response->status == 403) {
        keep_refusal(recorder, request, response);
    } else if (request->deletions.size > 0) {
        audit_deletions(recorder, request, response);
    } else if (action != NULL) {
        audit_tasks(recorder, request, response, action);
    } else if (had_effect && access_is_audited(request, response)) {
        keep_administration(recorder, request, response);
    }
}
