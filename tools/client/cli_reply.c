#include "tools/client/cli_reply.h"

#include <jansson.h>
#include <string.h>

/* The part of the path after /v1/namespaces/NAME; empty if the path has a different prefix. */
static struct slice below_namespace(const struct client_request *request)
{
    const struct slice prefix = slice_of_string("/v1/namespaces/");
    struct slice path = buffer_slice(&request->path);
    const uint8_t *slash;

    if (!slice_starts_with(path, prefix)) {
        return slice_of_string("");
    }
    path = slice_from(path, prefix.size);
    slash = memchr(path.data, '/', path.size);
    return slice_from(path, slash == NULL ? path.size : (size_t)(slash - path.data));
}

static bool is_below(const struct client_request *request, const char *nouns)
{
    return slice_starts_with(below_namespace(request), slice_of_string(nouns));
}

static bool has_own_field(const struct exchange_answer *answer)
{
    return exchange_field(answer, "Holdfast-Revision").size > 0;
}

/* True if the ETag is a revision, such as "12" or W/"12". Allows the suffix that a compressing
 * proxy adds. */
static bool has_revision_as_tag(const struct exchange_answer *answer)
{
    char tag[64] = "";
    const char *digits =
        exchange_copy_field(answer, "ETag", tag, sizeof tag) ? strchr(tag, '"') : NULL;
    const size_t n = digits == NULL ? 0 : strspn(digits + 1, "0123456789");

    return n > 0 && (digits[n + 1] == '"' || digits[n + 1] == '-');
}

/* True if the body is a JSON object with one of the fields below. Every successful JSON response of
 * a node under /v1 has at least one of them, except an item's value. */
static bool has_known_member(const struct exchange_answer *answer)
{
    static const char *const members[] = {
        "revision", "items",   "results",    "tasks", "epoch",  "last_seq", "seq",          "parts",
        "more",     "deleted", "next_batch", "done",  "rights", "steps",    "repositories", NULL};
    json_t *body = json_loadb((const char *)answer->body.data, answer->body.size,
                              JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
    bool has = false;

    for (const char *const *member = members; *member != NULL && !has; member++) {
        has = json_object_get(body, *member) != NULL;
    }
    json_decref(body);
    return has;
}

bool reply_is_from_node(const struct client_request *request, const struct exchange_answer *answer)
{
    const bool is_read = strcmp(request->method, "GET") == 0;

    if (has_own_field(answer) ||
        !slice_starts_with(buffer_slice(&request->path), slice_of_string("/v1/"))) {
        return true;
    }
    if (is_read && is_below(request, "/items/")) {
        return has_revision_as_tag(answer);
    }
    if (answer->body.size == 0) {
        return answer->status == 204 && !is_read && strcmp(request->method, "PUT") != 0;
    }
    return has_known_member(answer);
}

bool reply_ignores_condition(const struct client_request *request, unsigned status)
{
    return status == 200 && request->if_none_match != NULL &&
           strcmp(request->if_none_match, "*") == 0 && strcmp(request->method, "PUT") == 0 &&
           (is_below(request, "/items/") || is_below(request, "/sessions/") ||
            is_below(request, "/schedules/"));
}
