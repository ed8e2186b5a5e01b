#include "api/access/foreign_pages.h"

#include <strings.h>

#include "api/access/issuer_origins.h"
#include "api/http/problem.h"
#include "base/text/word_list.h"

/* True if the request may change data. A POST that only reads does not count, because the
 * browser hides its response from a page of another origin. */
static bool is_write(const struct request *request)
{
    return request->method != METHOD_GET && request->method != METHOD_HEAD &&
           request->right != RIGHT_FREE && request->right != RIGHT_READ;
}

/* True if the Host value @host names the server of @origin. The scheme is not compared, because
 * a proxy may have terminated TLS. */
static bool is_host_of(struct slice origin, struct slice host)
{
    bool is_secure = slice_starts_with(origin, slice_of_string("https://"));
    struct slice scheme = slice_of_string(is_secure ? "https://" : "http://");
    struct slice server;

    if (!slice_starts_with(origin, scheme)) {
        return false; /* For example "null", the origin of a sandboxed page or a local file. */
    }
    server = slice_from(origin, scheme.size);
    if (host.size < server.size ||
        strncasecmp((const char *)host.data, (const char *)server.data, server.size) != 0) {
        return false;
    }
    return host.size == server.size ||
           slice_equals_string(slice_from(host, server.size), is_secure ? ":443" : ":80");
}

/* True if the request is addressed to @origin's own server. X-Forwarded-Host can be trusted
 * here, because a page cannot send it to another origin without a preflight. */
static bool is_sent_to(const struct request *request, struct slice origin)
{
    struct slice hosts;
    struct slice host;

    if (request_header(request, "x-forwarded-host", &hosts) && word_list_next(&hosts, &host) &&
        is_host_of(origin, host)) {
        return true;
    }
    return request_header(request, "host", &host) && is_host_of(origin, host);
}

static bool is_foreign(const struct request *request)
{
    struct slice origin;
    struct slice site;
    bool has_origin = request_header(request, "origin", &origin);

    if (has_origin && issuer_origins_have(request->thread, origin)) {
        return false;
    }
    if (request_header(request, "sec-fetch-site", &site)) {
        return !slice_equals_string(site, "same-origin") && !slice_equals_string(site, "none");
    }
    return has_origin && !is_sent_to(request, origin);
}

bool foreign_pages_allow(struct request *request)
{
    if (request->caller_size > 0 || !is_write(request) || !is_foreign(request)) {
        return true;
    }
    request_fail(
        request, PROBLEM_FORBIDDEN,
        "a web page from another origin cannot write without a token; if the page and the API have "
        "the same origin, the proxy must forward the Host or X-Forwarded-Host header");
    return false;
}
