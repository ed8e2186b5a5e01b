/* Writes audit log lines: which caller made a request, and why it was rejected, if it was. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <stdlib.h>

#include "api/access/access.h"
#include "api/access/caller.h"
#include "api/http/traceparent.h"
#include "base/os/log.h"
#include "base/text/percent.h"
#include "storage/json/jsontext.h"

/* Paths are truncated to this size, to leave room for the other fields of the log line. */
#define PATH_BYTES 2048u

static bool is_refusal(const struct response *response)
{
    return response->status == 401 || response->status == 403;
}

/* True if another node is continuing a backup download: all parts but the first send If-Match. */
static bool is_next_part(const struct request *request)
{
    struct slice tag;

    return slice_equals_string(slice_of(request->caller, request->caller_size), CALLER_NODE) &&
           request_header(request, "if-match", &tag);
}

/* True for a batch of an import. Batches are not audited, because an import has thousands. */
static bool is_batch(const struct request *request)
{
    return request->route != NULL && strstr(request->route, "/batches/") != NULL;
}

bool access_is_audited(const struct request *request, const struct response *response)
{
    return is_refusal(response) || (request->right == RIGHT_BACKUP && !is_next_part(request)) ||
           (request->right == RIGHT_ADMIN && request->method != METHOD_GET &&
            request->method != METHOD_HEAD && !is_batch(request));
}

/* Return the "detail" of an error response as a quoted JSON string, so that no part of it can be
 * mistaken for another field of the log line. Details never contain a token. */
static struct slice detail_of(const struct response *response)
{
    struct slice detail = slice_of_string("\"\"");
    struct jsontext_inside inside;
    struct jsontext reader;
    struct slice name;

    jsontext_begin(&reader, buffer_slice(&response->body));
    if (jsontext_peek(&reader) == '{') {
        inside = jsontext_enter(&reader);
        while (jsontext_next(&reader, &inside, &name)) {
            struct slice value = jsontext_skip(&reader);

            detail = slice_equals_string(name, "\"detail\"") ? value : detail;
        }
    }
    return jsontext_finish(&reader, NULL) == STATUS_OK ? detail : slice_of_string("\"\"");
}

/* Format @address into @text. Returns an empty slice if the client has no IP address. */
static struct slice format_ip(const struct in6_addr *address, char text[INET6_ADDRSTRLEN])
{
    bool is_v4 = IN6_IS_ADDR_V4MAPPED(address);

    if (IN6_IS_ADDR_UNSPECIFIED(address) ||
        inet_ntop(is_v4 ? AF_INET : AF_INET6, address->s6_addr + (is_v4 ? 12 : 0), text,
                  INET6_ADDRSTRLEN) == NULL) {
        return slice_of(NULL, 0);
    }
    return slice_of_string(text);
}

/* For a request to erase a user, return where the user id begins in the URL; otherwise NULL.
 * Parses the URL itself, because a rejected request may have no route. */
static const uint8_t *find_erased_user(const struct request *request)
{
    static const char base[] = "/v1/namespaces/";
    static const char users[] = "/users/";
    const uint8_t *end = request->target.data + request->target.size;
    const uint8_t *at = memmem(request->target.data, request->target.size, base, strlen(base));

    if (at != NULL) {
        at += strlen(base);
        at = memchr(at, '/', (size_t)(end - at));
    }
    return at != NULL && slice_starts_with(slice_of(at, (size_t)(end - at)), slice_of_string(users))
               ? at + strlen(users)
               : NULL;
}

/* Return the caller's name for the log. For a request to erase a user, the name omits the
 * caller's user id, which may be the one being erased. */
static struct slice caller_of(const struct request *request)
{
    return find_erased_user(request) != NULL ? request_token_name(request)
                                             : slice_of(request->caller, request->caller_size);
}

static struct slice path_of(const struct request *request)
{
    const uint8_t *user = find_erased_user(request);
    size_t size = user == NULL ? request->target.size : (size_t)(user - request->target.data);
    const uint8_t *query = memchr(request->target.data, '?', size);

    if (query != NULL) {
        size = (size_t)(query - request->target.data);
    }
    return slice_of(request->target.data, size < PATH_BYTES ? size : PATH_BYTES);
}

static void add_fields(struct log_fields *fields, const struct request *request,
                       const struct response *response, const char *address)
{
    log_fields_add_text(fields, "http.request.id", slice_of_string(request->id));
    log_fields_add_text(fields, "user.name", caller_of(request));
    if (strcmp(address, "-") != 0) {
        log_fields_add_text(fields, "client.address", slice_of_string(address));
    }
    log_fields_add_text(fields, "http.request.method",
                        slice_of_string(method_name(request->method)));
    log_fields_add_text(fields, "url.path", path_of(request));
    log_fields_add_number(fields, "status", response->status);
    log_fields_add_text(fields, "event.outcome", access_outcome(response->status));
    log_fields_add_number(fields, "revision", response->revision);
}

void access_audit(const struct request *request, const struct response *response,
                  const char *address)
{
    struct slice path = path_of(request);
    struct slice detail = is_refusal(response) ? detail_of(response) : slice_of_string("");
    struct traceparent trace = traceparent_of(request);
    struct buffer caller = BUFFER_EMPTY;
    struct buffer decoded = BUFFER_EMPTY;
    struct log_fields fields = {0};
    char ip[INET6_ADDRSTRLEN];

    add_fields(&fields, request, response, address);
    log_fields_add_text(&fields, "client.ip", format_ip(&request->address, ip));
    if (detail.size > 0 && detail.data[0] == '"') {
        log_fields_add_text(&fields, "error.message", jsontext_decode(detail, &decoded));
    }
    traceparent_add_fields(&trace, &fields);
    /* Percent-encode the caller: a user id may contain spaces, which separate the log's fields. */
    percent_encode(caller_of(request), PERCENT_UNRESERVED "/()", &caller);
    log_write_with_fields(
        LOG_INFO, "audit", &fields,
        "%s token=%.*s address=%s method=%s path=%.*s status=%u revision=%" PRIu64 "%s%.*s%s%s",
        is_refusal(response) ? "refused a request" : "answered a request",
        caller.size == 0 ? 1 : (int)caller.size, caller.size == 0 ? "-" : (const char *)caller.data,
        address, method_name(request->method), (int)path.size, (const char *)path.data,
        response->status, response->revision, detail.size > 0 ? " detail=" : "", (int)detail.size,
        (const char *)detail.data, request->id[0] != '\0' ? " id=" : "", request->id);
    buffer_close(&decoded);
    buffer_close(&caller);
}
