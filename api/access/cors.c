#include "api/access/cors.h"

#include <ctype.h>
#include <strings.h>

#include "api/access/issuer_origins.h"
#include "base/text/word_list.h"

/* Headers that web pages may send and read, in addition to the CORS-safelisted ones. */
#define REQUEST_HEADERS                                                                            \
    "Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, If-Range, "            \
    "Last-Event-ID, Range, Session-Epoch, Task-Epoch"
#define RESPONSE_HEADERS                                                                           \
    "Accept-Ranges, Content-Disposition, Content-Range, ETag, Holdfast-Expires-At, "               \
    "Holdfast-Problem, Holdfast-Request-Id, Holdfast-Revision, Idempotency-Replayed, Location, "   \
    "Retry-After, WWW-Authenticate"

static bool is_origin(struct slice text)
{
    const uint8_t *host = memmem(text.data, text.size, "://", 3);
    size_t scheme = host == NULL ? 0 : (size_t)(host - text.data);

    if (scheme == 0 || text.size == scheme + 3) {
        return slice_equals_string(text, "*");
    }
    for (size_t i = 0; i < text.size; i++) {
        bool is_mark = i >= scheme && i < scheme + 3;

        if (!is_mark && !isalnum(text.data[i]) && strchr("-.:[]_+", text.data[i]) == NULL) {
            return false;
        }
    }
    return true;
}

/* Strip trailing slashes and the default port from an origin, as browsers do. */
static struct slice as_sent(struct slice text)
{
    static const char *const usual[][2] = {{"http://", ":80"}, {"https://", ":443"}};

    while (text.size > 0 && text.data[text.size - 1] == '/') {
        text.size--;
    }
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++) {
        size_t scheme = strlen(usual[i][0]);
        size_t port = strlen(usual[i][1]);

        if (text.size > scheme + port &&
            strncasecmp((const char *)text.data, usual[i][0], scheme) == 0 &&
            memcmp(text.data + text.size - port, usual[i][1], port) == 0) {
            text.size -= port;
        }
    }
    return text;
}

enum status cors_append_origin(struct slice text, struct buffer *origins, struct error *error)
{
    struct slice origin = as_sent(text);

    if (!is_origin(origin)) {
        return error_set(error, STATUS_INVALID,
                         "\"%.*s\" is not an origin: expected a value like https://app.example.com",
                         (int)text.size, (const char *)text.data);
    }
    for (size_t i = 0; i < origin.size; i++) {
        buffer_append_byte(origins, (uint8_t)tolower(origin.data[i]));
    }
    return STATUS_OK;
}

enum status cors_parse(const char *text, struct buffer *origins, struct error *error)
{
    struct slice list = slice_of_string(text);
    struct slice origin;

    while (word_list_next(&list, &origin)) {
        enum status status = cors_append_origin(origin, origins, error);

        if (status != STATUS_OK) {
            return status;
        }
        buffer_append_byte(origins, ',');
    }
    return STATUS_OK;
}

static bool is_allowed(const struct buffer *origins, struct slice origin)
{
    struct slice list = buffer_slice(origins);
    struct slice one;

    while (word_list_next(&list, &one)) {
        if (slice_equals(one, origin) || slice_equals_string(one, "*")) {
            return true;
        }
    }
    return false;
}

static bool is_preflight(const struct request *request, struct slice *method)
{
    return request->method == METHOD_OPTIONS &&
           request_header(request, "access-control-request-method", method);
}

/* True if --cors-origin allows the request. That option allows only GET and HEAD. */
static bool may_read(const struct buffer *origins, const struct request *request,
                     struct slice origin)
{
    struct slice method;

    if (!is_preflight(request, &method)) {
        method = slice_of_string(method_name(request->method));
    }
    return (slice_equals_string(method, "GET") || slice_equals_string(method, "HEAD")) &&
           is_allowed(origins, origin);
}

/* Replace @response with the CORS preflight response. It is the same for every path, so that the
 * page can read the error for a wrong path. All requested headers are allowed, because libraries
 * add their own, for tracing or cache control. */
static void answer_preflight(const struct request *request, bool may_write,
                             struct response *response)
{
    struct slice asked = slice_of_string("");

    (void)request_header(request, "access-control-request-headers", &asked);
    response_close(response);
    *response = (struct response){.status = 204};
    response_header(response, "Access-Control-Allow-Methods", "GET, HEAD%s",
                    may_write ? ", PUT, POST, PATCH, DELETE" : "");
    response_header(response, "Access-Control-Allow-Headers", "%.*s%s" REQUEST_HEADERS,
                    (int)asked.size, (const char *)asked.data, asked.size > 0 ? ", " : "");
    /* Disable preflight caching for read-only origins. POST is a CORS-safelisted method, so a
     * cached preflight for GET would also let the page POST with the allowed headers. */
    response_header(response, "Access-Control-Max-Age", "%s", may_write ? "600" : "0");
}

void cors_answer(const struct buffer *origins, const struct request *request,
                 struct response *response)
{
    struct slice origin;
    struct slice method;
    bool has_origin = request_header(request, "origin", &origin);
    bool may_write = has_origin && issuer_origins_have(request->thread, origin);
    bool may = may_write || (has_origin && may_read(origins, request, origin));

    if (may && is_preflight(request, &method)) {
        answer_preflight(request, may_write, response);
    }
    if (may) {
        response_header(response, "Access-Control-Allow-Origin", "%.*s", (int)origin.size,
                        (const char *)origin.data);
        response_header(response, "Access-Control-Expose-Headers", RESPONSE_HEADERS);
    }
    /* Caches must not serve this response to a different origin. */
    if (may || response->is_cacheable) {
        response_header(response, "Vary", "Origin");
    }
}
