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

/* Parse the response body. Returns NULL if it is empty or not JSON. */
static json_t *parse_body(const struct response *response)
{
    const struct buffer *body = &response->body;

    return body->size == 0 ? NULL : json_loadb((const char *)body->data, body->size, 0, NULL);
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
    json_t *body = parse_body(response);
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
    json_t *problem = parse_body(response);
    const char *detail = json_string_value(json_object_get(problem, "detail"));

    record.texts[RECORD_ACTION] = slice_of_string("refused");
    record.texts[RECORD_TARGET] = target_of(request);
    record.texts[RECORD_DETAIL] = slice_of_string(detail == NULL ? "" : detail);
    activity_keep(recorder->activity, ACTIVITY_REFUSED, &record);
    json_decref(problem);
}

static void keep_administration(struct recorder *recorder, const struct request *request,
                                const struct response *response)
{
    struct request_record record = recorder_describe(request, response);
    const char *action = request->right == RIGHT_BACKUP ? "backup" : "administer";

    if (request->method == METHOD_DELETE && request->ns.size > 0 &&
        !is_below(request, IMPORT_ROUTE)) {
        action = "delete-namespace";
    }
    record.texts[RECORD_ACTION] = slice_of_string(action);
    record.texts[RECORD_TARGET] = request->ns.size > 0 ? request->ns : target_of(request);
    activity_keep(recorder->activity, ACTIVITY_AUDITED, &record);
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
