/* The page of each problem: what it means and what a client should do. */
#include "api/http/problem.h"
#include "base/core/check.h"

static const char *const pages[PROBLEMS] = {
    [PROBLEM_MALFORMED] =
        "The request is not valid HTTP/1.1, or its body is not valid JSON. Nothing was executed. "
        "\"detail\" says what is wrong. Correct the client: the same request will fail again.",
    [PROBLEM_INVALID_FIELD] =
        "A field of the body, a query parameter or a header is unknown or has a value that is not "
        "allowed. \"field\" says which one: a JSON pointer into the body, or the name of the "
        "parameter or header. Nothing was written.",
    [PROBLEM_UNAUTHENTICATED] =
        "The request has no token, or one that is refused: \"detail\" says why. \"needs\" is the "
        "right that the token must have. Send it as \"Authorization: Bearer holdfast_...\"; an "
        "operator makes one with \"holdfast token create\".",
    [PROBLEM_FORBIDDEN] =
        "The token is good, but does not have the right that \"needs\" names. An operator can "
        "change that with \"holdfast token set\". Without a token, the request was a write from a "
        "web page of another origin, or it came from the node's own machine with a name in Host "
        "that a web page could have. \"detail\" says which.",
    [PROBLEM_TLS_REQUIRED] =
        "The token came over a connection that is not encrypted, so others may have read it. It "
        "was "
        "not looked at any further. Use an https URL, and have the token replaced with \"holdfast "
        "token rotate\". If a balancer ends TLS for the node, start the node with --proxies and "
        "the "
        "balancer's address.",
    [PROBLEM_NOT_FOUND] =
        "The path is unknown, or the resource does not exist: it was never created, was deleted, "
        "or has expired. Check the path for a typing mistake, or create the resource.",
    [PROBLEM_NAMESPACE_NOT_FOUND] =
        "The namespace does not exist. Namespaces are not created implicitly: create this one with "
        "PUT /v1/namespaces/NAME, or use \"default\", which always exists.",
    [PROBLEM_METHOD_NOT_ALLOWED] = "The path exists, but does not support this method. The header "
                                   "Allow lists the methods that it supports.",
    [PROBLEM_REQUEST_TIMEOUT] =
        "The request did not arrive completely within the time limit, so the connection was "
        "closed. The request was not executed: send it again on a new connection.",
    [PROBLEM_SEQUENCE_CONFLICT] =
        "The session's log does not end at the \"expected_seq\" of the request: another client has "
        "appended or removed events. Nothing was written. \"last_seq\" is the current end of the "
        "log. Read the events that you do not know yet, and if the request still makes sense, send "
        "it again with that number.",
    [PROBLEM_EVENT_ID_REUSED] =
        "The log already has an event with one of the ids in this request, but with a different "
        "type, data or order; or it has only some of the events in this request. Nothing was "
        "written. A retry must repeat exactly the same events; a new event needs a new id. A draft "
        "ends when its event is appended.",
    [PROBLEM_DRAFT_CONFLICT] =
        "The draft has another number of parts than the \"from\" of the request says; \"parts\" is "
        "that number. Nothing was added. Go on with that part. If it is more than you have sent, "
        "somebody else writes this draft: begin anew with \"from\" 0, or stop.",
    [PROBLEM_OWNED] =
        "Another live instance owns the session. \"holder\" and \"address\" say who and where: "
        "send the client there. If nobody answers there, claim the session again with \"epoch\" "
        "as \"takeover\".",
    [PROBLEM_FENCED] =
        "The epoch in the request is not the current one: another process has taken over, or the "
        "attempt of the task has ended. For a task, \"reason\" says what happened. Nothing was "
        "written. Stop working on the task or session; claim a session again if you still need it.",
    [PROBLEM_LEASE_LOST] =
        "The instance that is to own the session has no lease: it has not polled in time, or was "
        "registered again since. Poll, which revives the lease; if that is refused, register "
        "again. Then claim the session again.",
    [PROBLEM_BUSY] = "The lane of a new task has an unfinished one, and \"when_busy\" is "
                     "\"reject\"; or the task in "
                     "\"blocks\" may have started already. Nothing was created. \"task_id\" names "
                     "the task that is "
                     "in the way.",
    [PROBLEM_SESSION_CLOSED] = "The session's status is \"closed\", so events cannot be appended. "
                               "To reopen the session, set its status to \"active\" with PATCH.",
    [PROBLEM_SESSION_FULL] =
        "The session's log has reached the maximum number of events or bytes. Remove old events "
        "with DELETE on the session's events and \"before_seq\", or start a new session.",
    [PROBLEM_NOT_JSON] = "The item's value is not JSON but bytes, so a merge patch cannot be "
                         "applied; or it is not a whole number, so nothing can be added to it. "
                         "Replace the value with PUT.",
    [PROBLEM_PROTECTED] = "The namespace \"default\" always exists and cannot be deleted. Delete "
                          "the sessions and items in it instead. An agent can be deleted once it "
                          "has no tasks and no live instances.",
    [PROBLEM_MEMBER_REFUSED] = "The membership change was refused, because it would put the "
                               "cluster at risk or cannot work. Nothing was changed. \"detail\" "
                               "says why, and \"reason\" is a fixed word for programs.",
    [PROBLEM_IMPORT_CONFLICT] =
        "The import cannot begin or continue: the namespace exists, another import is running, the "
        "batch is not the next one, or the import has ended. \"detail\" says which. Nothing was "
        "written.",
    [PROBLEM_ERASED_SINCE] =
        "The import would bring back users who were erased since the file was made. \"detail\" "
        "names the erasures. To import the file anyway, set \"with_erased\", and erase these users "
        "again afterwards.",
    [PROBLEM_DELETED] = "The session was deleted less than a day ago. Its id cannot be used again "
                        "for a day after the deletion, so that a client that has not heard of the "
                        "deletion does not recreate the session by mistake. Use another id.",
    [PROBLEM_COMPACTED] = "The changes since the requested revision are no longer kept. List the "
                          "resources again, and continue from the revision of that list.",
    [PROBLEM_PRECONDITION_FAILED] =
        "The condition in If-Match or If-None-Match is not met, usually because another client has "
        "changed the resource. Nothing was written. \"revision\" is the current revision, or null "
        "if the resource does not exist. Read the resource, and if the request still makes sense, "
        "send it again with the new ETag.",
    [PROBLEM_TOO_LARGE] =
        "The body, or the field that \"field\" names, is larger than allowed. Nothing was written. "
        "Split the data, or keep it elsewhere and store a reference to it.",
    [PROBLEM_URI_TOO_LONG] =
        "The request target (path and query) is longer than 8 KiB. Shorten it.",
    [PROBLEM_UNSUPPORTED_MEDIA_TYPE] =
        "A request with a body needs the header Content-Type: application/json. PATCH also accepts "
        "application/merge-patch+json, and PUT of an item application/octet-stream. The body must "
        "not be compressed or encoded otherwise (Content-Encoding).",
    [PROBLEM_RANGE_NOT_SATISFIABLE] =
        "The requested range starts after the end of the body. The header Content-Range gives the "
        "size of the body; if you have that many bytes, the download is complete.",
    [PROBLEM_IDEMPOTENCY_KEY_REUSED] =
        "The same Idempotency-Key came with a different method, target or body within the last "
        "day. Nothing was written. Use a new key for each new request, and repeat a key only to "
        "retry the same request.",
    [PROBLEM_PRECONDITION_REQUIRED] =
        "The resource can only be changed with a precondition, and the request has none. "
        "\"detail\" names the missing header; send the request again with that header and the "
        "value that you know.",
    [PROBLEM_RATE_LIMITED] =
        "The namespace has reached its limit of requests. Nothing was executed. Wait as long as "
        "Retry-After says, and send the request again.",
    [PROBLEM_HEADERS_TOO_LARGE] =
        "The request has more than 32 KiB of headers, or more than 100 of them.",
    [PROBLEM_INTERNAL] = "The server could not complete the request because of a bug or a damaged "
                         "record. Report it together with the node's log. A write may or may not "
                         "have been executed: send it again with the same Idempotency-Key.",
    [PROBLEM_NO_LEADER] = "The cluster has no leader at the moment: an election is in progress, or "
                          "a majority of the voters cannot be reached. The request was not "
                          "executed. Send it again, to this node or another.",
    [PROBLEM_OVERLOADED] = "The node's queues are full. The request was not executed. Wait as long "
                           "as Retry-After says, and send it again.",
    [PROBLEM_REPLICA_BEHIND] = "The node did not reach the requested \"min_revision\" within a "
                               "second. Send the request again, or send it to another node.",
    [PROBLEM_NOT_READY] =
        "The node cannot serve this request, or not all requests, at the moment. /readyz lists the "
        "reasons in \"causes\". The node becomes ready without help in most cases; with "
        "\"needs-state\" it first has to receive the whole state from another member.",
    [PROBLEM_READ_ONLY] =
        "An operator has made the namespace read-only, usually to move it to another cluster. The "
        "write was not executed. Reads still work. Send the write again later.",
    [PROBLEM_IMPORTING] =
        "The namespace is closed until an import into it has finished. The request was not "
        "executed. Send it again later. If the import was abandoned, an operator has to import "
        "again with --replace, or delete the namespace.",
    [PROBLEM_OUTCOME_UNKNOWN] =
        "The cluster did not confirm the request within 5 seconds: it may or may not have been "
        "executed. Send it again with the same Idempotency-Key or the same event ids, which never "
        "executes it twice. If it had neither, read the resource first.",
    [PROBLEM_QUOTA_EXCEEDED] =
        "The namespace has used up a quota. Reads and deletes still work. Delete what you no "
        "longer need, or ask the operator for a higher quota. A cluster also has a limit of "
        "issuers.",
    [PROBLEM_STORAGE_FULL] =
        "A node of the cluster is short of disk space, so nothing can be added. Reads and deletes "
        "still work. Writes work again as soon as the node has enough free space.",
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
