/* The page of each problem: what it means and what a client should do. */
#include "api/http/problem.h"
#include "base/core/check.h"

static const char *const pages[PROBLEMS] = {
    [PROBLEM_MALFORMED] =
        "The request is not valid HTTP/1.1, or its body is not valid JSON. Nothing was executed. "
        "\"detail\" describes the error. Fix the client: the same request will fail again.",
    [PROBLEM_INVALID_FIELD] = "A body field, query parameter or header is unknown or has an "
                              "invalid value. \"field\" identifies it: a JSON pointer into the "
                              "body, or the name of the parameter or header. Nothing was written.",
    [PROBLEM_UNAUTHENTICATED] =
        "The request has no token, or its token was rejected: \"detail\" gives the reason. "
        "\"needs\" is the right that the token must have. Send the token as \"Authorization: "
        "Bearer holdfast_...\"; an operator creates one with \"holdfast token create\".",
    [PROBLEM_FORBIDDEN] =
        "The token is valid, but does not have the right shown in \"needs\". An operator can grant "
        "it with \"holdfast token set\". If the request had no token, it was a write from a web "
        "page of another origin, or it came from the node's own machine with a Host name that a "
        "web page could use. \"detail\" gives the cause.",
    [PROBLEM_TLS_REQUIRED] =
        "The token was sent over an unencrypted connection, so others may have read it. The node "
        "did not check it. Use an https URL, and replace the token with \"holdfast token rotate\". "
        "The old secret stays valid until you run \"holdfast token rotate --finish\". "
        "If a load balancer terminates TLS for the node, start the node with --proxies and the "
        "balancer's address.",
    [PROBLEM_NOT_FOUND] =
        "The path is unknown, or the resource does not exist: it was never created, was deleted, "
        "or has expired. Check the path for typos, or create the resource. With \"session_id\", an "
        "item's key names that session, which must exist before the item is written.",
    [PROBLEM_NAMESPACE_NOT_FOUND] =
        "The namespace does not exist. Namespaces are not created implicitly: create this one with "
        "PUT /v1/namespaces/NAME, or use \"default\", which always exists.",
    [PROBLEM_METHOD_NOT_ALLOWED] = "The path exists, but does not support this method. The Allow "
                                   "header lists the supported methods.",
    [PROBLEM_REQUEST_TIMEOUT] =
        "The complete request did not arrive within the time limit, so the connection was closed. "
        "The request was not executed: retry on a new connection.",
    [PROBLEM_SEQUENCE_CONFLICT] =
        "The session's log does not end at the request's \"expected_seq\": another client has "
        "appended or removed events. Nothing was written. \"last_seq\" is the current end of the "
        "log. Read the events that you have not seen yet, and if the request still makes sense, "
        "retry with that number.",
    [PROBLEM_EVENT_ID_REUSED] =
        "The log already contains an event with one of the ids in this request, but with a "
        "different type, data or order; or it contains only some of the events in this request. "
        "Nothing was written. A retry must repeat exactly the same events; a new event needs a new "
        "id. A draft ends when its event is appended.",
    [PROBLEM_DRAFT_CONFLICT] =
        "The number of parts in the draft differs from the request's \"from\"; \"parts\" is the "
        "actual number. Nothing was added. Continue from that part. If the draft has more parts "
        "than you sent, another client is writing to it: start over with \"from\" 0, or stop.",
    [PROBLEM_INVALID_VECTOR] =
        "The search has found an item whose vector it cannot compare with the query. \"key\" names "
        "the item, and \"detail\" gives the reason. Correct or delete the item, or search with "
        "\"skip_invalid\" to omit such items.",
    [PROBLEM_OWNED] = "Another live instance owns the session. \"holder\" and \"address\" identify "
                      "it: send the client there. If that address does not respond, claim the "
                      "session again and pass \"epoch\" as \"takeover\".",
    [PROBLEM_OWNER_DIFFERS] =
        "The request names one user, but its session or item, or the session \"session_id\" of its "
        "new task, belongs to another. Or the id of the new task \"task_id\" belongs to a task of "
        "another agent or user. Nothing was written. Use another id. Whatever users share must "
        "have no \"user_id\". To transfer a session, change its \"user_id\" with PATCH. To "
        "transfer an item, write it with If-Match.",
    [PROBLEM_FENCED] =
        "The epoch in the request is not the current one: another process has taken over, or the "
        "task's attempt has ended. For a task, \"reason\" gives the cause. Nothing was written. "
        "Stop working on the task or session; claim a session again if you still need it.",
    [PROBLEM_LEASE_LOST] =
        "The instance that is claiming the session has no lease: it did not poll in time, or it "
        "has been registered again. Poll to renew the lease; if the poll is rejected, register "
        "again. Then claim the session again.",
    [PROBLEM_BUSY] = "The new task's lane has an unfinished task and \"when_busy\" is \"reject\", "
                     "or the task in \"blocks\" may already have started. Nothing was created. "
                     "\"task_id\" identifies the conflicting task.",
    [PROBLEM_STEP_EXISTS] = "The task already has a step with this name, and nothing was stored. "
                            "Read the step, and continue with its stored outcome.",
    [PROBLEM_STEPS_FULL] = "A task can store 4000 steps and waits, with 32 MiB in total. Continue "
                           "in a new task, or store large values as items.",
    [PROBLEM_TASK_FINISHED] = "The task has succeeded, failed or been cancelled, so it accepts no "
                              "signals. Nothing was stored.",
    [PROBLEM_SIGNAL_EXISTS] = "The task already has a signal with this name, and keeps the first "
                              "value. Use a different name for each question.",
    [PROBLEM_WAIT_EXPIRED] = "The signal came after the deadline of its wait, and was not stored. "
                             "The task continues without it.",
    [PROBLEM_SESSION_CLOSED] = "The session's status is \"closed\", so events cannot be appended. "
                               "To reopen the session, set its status to \"active\" with PATCH.",
    [PROBLEM_SESSION_FULL] =
        "The session's log has reached the maximum number of events or bytes. Remove old events "
        "with DELETE on the session's events and \"before_seq\", or start a new session.",
    [PROBLEM_NOT_JSON] =
        "A merge patch cannot be applied because the item's value is binary, not JSON; or nothing "
        "can be added because the value is not an integer. Replace the value with PUT.",
    [PROBLEM_PROTECTED] = "The namespace \"default\" always exists and cannot be deleted. Delete "
                          "the sessions and items in it instead. An agent can be deleted once it "
                          "has no tasks and no live instances. The token \"anonymous\" cannot be "
                          "deleted either; remove its rights instead.",
    [PROBLEM_MEMBER_REFUSED] = "The membership change was rejected because it would put the "
                               "cluster at risk or cannot succeed. Nothing was changed. \"detail\" "
                               "explains why, and \"reason\" is a stable code for programs.",
    [PROBLEM_IMPORT_CONFLICT] =
        "The import cannot start or continue: the namespace already exists, another import is "
        "running, the batch is out of order, or the import has ended. \"detail\" gives the cause. "
        "Nothing was written.",
    [PROBLEM_ERASED_SINCE] = "The import would restore users who were erased after the file was "
                             "created. \"detail\" lists the erasures. To import the file anyway, "
                             "set \"with_erased\", and erase these users again afterwards.",
    [PROBLEM_DELETED] = "The session was deleted less than a day ago. Its id cannot be reused for "
                        "a day after the deletion, so that a client that is unaware of the "
                        "deletion does not recreate the session by mistake. Use another id.",
    [PROBLEM_COMPACTED] = "The changes since the requested revision are no longer available. List "
                          "the resources again, and continue from the revision of that list.",
    [PROBLEM_PRECONDITION_FAILED] =
        "The condition in If-Match or If-None-Match is not met, usually because another client has "
        "changed the resource. Nothing was written. \"revision\" is the current revision, or null "
        "if the resource does not exist. Read the resource, and if the request still makes sense, "
        "retry with the new ETag.",
    [PROBLEM_TOO_LARGE] =
        "The body, or the field named in \"field\", is too large. Nothing was written. Split the "
        "data, or store it elsewhere and keep only a reference to it.",
    [PROBLEM_URI_TOO_LONG] =
        "The request target (path and query) is longer than 8 KiB. Shorten it.",
    [PROBLEM_UNSUPPORTED_MEDIA_TYPE] =
        "A request with a body requires the header Content-Type: application/json. PATCH also "
        "accepts application/merge-patch+json, and PUT of an item also accepts "
        "application/octet-stream. The body must not be compressed or otherwise encoded "
        "(Content-Encoding).",
    [PROBLEM_RANGE_NOT_SATISFIABLE] =
        "The requested range starts after the end of the body. The Content-Range header gives the "
        "size of the body; if you have that many bytes, the download is complete.",
    [PROBLEM_IDEMPOTENCY_KEY_REUSED] =
        "The same Idempotency-Key was used with a different method, target or body within the last "
        "day. Nothing was written. Use a new key for each new request, and reuse a key only to "
        "retry the same request.",
    [PROBLEM_PRECONDITION_REQUIRED] =
        "The resource can only be changed with a precondition, and the request has none. "
        "\"detail\" names the missing header; retry with that header, set to the value that you "
        "last received.",
    [PROBLEM_RATE_LIMITED] = "The namespace or the client has reached its rate limit. Nothing was "
                             "executed. Retry after the time given in Retry-After.",
    [PROBLEM_HEADERS_TOO_LARGE] =
        "The request has more than 32 KiB of headers, or more than 100 headers.",
    [PROBLEM_INTERNAL] = "The server could not complete the request because of a bug or a damaged "
                         "record. Report it together with the node's log. A write may or may not "
                         "have been executed: retry with the same Idempotency-Key.",
    [PROBLEM_NO_LEADER] =
        "The cluster currently has no leader: an election is in progress, or a majority of the "
        "voters is unreachable. The request was not executed. Retry on this node or another.",
    [PROBLEM_OVERLOADED] = "The node's queues are full. The request was not executed. Retry after "
                           "the time given in Retry-After.",
    [PROBLEM_REPLICA_BEHIND] = "The node did not reach the requested \"min_revision\" within a "
                               "second. Retry on this node or another.",
    [PROBLEM_NOT_READY] =
        "The node currently cannot serve this request, or cannot serve all requests. /readyz lists "
        "the reasons in \"causes\". In most cases the node becomes ready on its own; with "
        "\"needs-state\" it must first receive the complete state from another member.",
    [PROBLEM_READ_ONLY] =
        "An operator has made the namespace read-only, usually to move it to another cluster. The "
        "write was not executed. Reads still work. Retry the write later.",
    [PROBLEM_IMPORTING] = "The namespace is unavailable until an import into it has finished. The "
                          "request was not executed. Retry later. If the import was abandoned, an "
                          "operator must import again with --replace, or delete the namespace.",
    [PROBLEM_OUTCOME_UNKNOWN] =
        "The cluster did not confirm the request within 5 seconds: it may or may not have been "
        "executed. Retry with the same Idempotency-Key or the same event ids, so that it is never "
        "executed twice. If the request had neither, read the resource first.",
    [PROBLEM_QUOTA_EXCEEDED] = "The namespace has reached a quota. Reads and deletes still work. "
                               "Delete what you no longer need, or ask the operator for a higher "
                               "quota. The number of issuers in a cluster is also limited.",
    [PROBLEM_STORAGE_FULL] =
        "A node of the cluster is low on disk space, so no data can be added. Reads and deletes "
        "still work. Writes resume as soon as the node has enough free space.",
};

static void append_html(struct buffer *page, const char *text)
{
    for (; *text != '\0'; text++) {
        switch (*text) {
        case '<':
            buffer_append_string(page, "&lt;");
            break;
        case '&':
            buffer_append_string(page, "&amp;");
            break;
        default:
            buffer_append_byte(page, (uint8_t)*text);
        }
    }
}

static void append_json_page(struct buffer *page, enum problem problem)
{
    buffer_append_format(page, "{\"type\":\"/problems/%s\",\"status\":%u,\"title\":",
                         problem_name(problem), problem_status(problem));
    problem_append_text(page, slice_of_string(problem_title(problem)));
    buffer_append_string(page, ",\"explanation\":");
    problem_append_text(page, slice_of_string(pages[problem]));
    buffer_append_byte(page, '}');
}

static void append_html_page(struct buffer *page, enum problem problem)
{
    buffer_append_format(page,
                         "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
                         "<title>%s</title>\n<h1>%s</h1>\n<p><code>%s</code>, status %u</p>\n<p>",
                         problem_title(problem), problem_title(problem), problem_name(problem),
                         problem_status(problem));
    append_html(page, pages[problem]);
    buffer_append_string(page, "</p>\n</html>\n");
}

void problem_page(enum problem problem, bool as_json, struct response *response)
{
    CHECK(problem < PROBLEMS);
    CHECK(pages[problem] != NULL);
    if (as_json) {
        response->content_type = "application/json";
        append_json_page(&response->body, problem);
    } else {
        response->content_type = "text/html; charset=utf-8";
        append_html_page(&response->body, problem);
    }
}
