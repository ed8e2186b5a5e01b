#include "api/http/request.h"

#include <stdarg.h>
#include <stdio.h>

#include "api/http/http.h"
#include "api/http/problem.h"
#include "base/core/check.h"

/* Most values of header fields are shorter, and are formatted only once. */
#define USUAL_VALUE_BYTES 128

const char *method_name(enum method method)
{
    static const char *const names[METHODS] = {
        [METHOD_GET] = "GET",         [METHOD_HEAD] = "HEAD",   [METHOD_PUT] = "PUT",
        [METHOD_POST] = "POST",       [METHOD_PATCH] = "PATCH", [METHOD_DELETE] = "DELETE",
        [METHOD_OPTIONS] = "OPTIONS", [METHOD_OTHER] = "OTHER",
    };

    CHECK(method < METHODS);
    return names[method];
}

bool request_header(const struct request *request, const char *name, struct slice *value)
{
    return request->http != NULL && http_header(request->http, request->message, name, value);
}

bool request_parameter(const struct request *request, const char *name, struct slice *value)
{
    for (unsigned i = 0; i < request->n_parameters; i++) {
        if (slice_equals_string(request->parameters[i].name, name)) {
            *value = request->parameters[i].value;
            return true;
        }
    }
    return false;
}

static bool is_listed(struct slice name, const char *const *names)
{
    for (; *names != NULL; names++) {
        if (slice_equals_string(name, *names)) {
            return true;
        }
    }
    return false;
}

bool request_allows_parameters(struct request *request, const char *const *names)
{
    char field[64];

    for (unsigned i = 0; i < request->n_parameters; i++) {
        struct slice name = request->parameters[i].name;

        if (!is_listed(name, names)) {
            (void)snprintf(field, sizeof(field), "%.*s", (int)name.size,
                           name.size == 0 ? "" : (const char *)name.data);
            request_fail_field(request, PROBLEM_INVALID_FIELD, field, "unknown query parameter");
            return false;
        }
    }
    return true;
}

const char *request_detail_not_found(const struct request *request)
{
    const char *route = request->route == NULL ? "" : request->route;

    if (strstr(route, "/items/") != NULL) {
        return "the item does not exist, or has expired";
    }
    if (strstr(route, "/sessions/") != NULL) {
        return "the session does not exist, or has expired";
    }
    if (strstr(route, "/tasks/") != NULL) {
        return "the task does not exist, or its retention_ms has elapsed";
    }
    if (strstr(route, "/instances/") != NULL) {
        return "the instance is not registered, or its lease has ended";
    }
    if (strstr(route, "/agents/") != NULL) {
        return "the agent does not exist: an agent is created with its first task or instance";
    }
    if (strstr(route, "/schedules/") != NULL) {
        return "the schedule does not exist";
    }
    if (strstr(route, "/tokens/") != NULL) {
        return "the token does not exist, or has expired";
    }
    if (strstr(route, "/issuers/") != NULL) {
        return "the issuer does not exist";
    }
    if (strstr(route, "/import") != NULL) {
        return "nothing was imported into the namespace";
    }
    if (strstr(route, "/erasures/") != NULL) {
        return "the erasure does not exist; erasures are recorded for 400 days";
    }
    return "the resource does not exist, or has expired";
}

struct slice request_token_name(const struct request *request)
{
    const char *slash = memchr(request->caller, '/', request->caller_size);

    return slice_of(request->caller,
                    slash == NULL ? request->caller_size : (size_t)(slash - request->caller));
}

bool request_is_gone(const struct request *request)
{
    return request->is_gone;
}

void response_header(struct response *response, const char *name, const char *format, ...)
{
    struct buffer *headers = &response->headers;
    size_t room = USUAL_VALUE_BYTES;
    char *value;
    int size;

    buffer_append_string(headers, name);
    buffer_append(headers, ": ", 2);
    for (;;) {
        va_list args;

        value = (char *)buffer_reserve(headers, room);
        va_start(args, format);
        size = vsnprintf(value, room, format, args);
        va_end(args);
        CHECK(size >= 0);
        if ((size_t)size < room) {
            break;
        }
        room = (size_t)size + 1;
    }
    for (int i = 0; i < size; i++) {
        if (value[i] == '\r' || value[i] == '\n' || value[i] == '\0') {
            value[i] = ' ';
        }
    }
    (void)buffer_extend(headers, (size_t)size); /* The bytes are there already. */
    buffer_append(headers, "\r\n", 2);
}

void response_close(struct response *response)
{
    buffer_close(&response->headers);
    buffer_close(&response->body);
    if (response->source != NULL) {
        response->source->close(response->source);
        response->source = NULL;
    }
}

void request_respond(struct request *request, struct response *response)
{
    CHECK(request->respond != NULL);
    CHECK(response->status >= 200 && response->status <= 599);
    request->respond(request, response);
}
