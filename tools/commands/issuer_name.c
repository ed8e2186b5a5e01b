#include "tools/commands/issuer_name.h"

#include <string.h>
#include <strings.h>

/* Placeholder in the issuer name of Microsoft Entra's multi-tenant configurations. */
#define TENANT     "{tenantid}"
#define WELL_KNOWN "/.well-known/"

enum cli_exit issuer_name_check(struct cli *cli, const char *name)
{
    if (strcasestr(name, TENANT) == NULL) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_USAGE,
                    "the issuer \"%s\" is a template that matches no token: use your tenant id in "
                    "the configuration URL or in --issuer",
                    name);
}

/* True if the expected issuer @meant equals the configuration's issuer @named. A TENANT
 * placeholder in @named matches any path segment. */
static bool is_instance(const char *named, const char *meant)
{
    const char *tenant = strcasestr(named, TENANT);
    size_t before = tenant == NULL ? 0 : (size_t)(tenant - named);

    if (tenant == NULL) {
        return strcmp(named, meant) == 0;
    }
    return strncmp(named, meant, before) == 0 &&
           strcmp(tenant + strlen(TENANT), meant + before + strcspn(meant + before, "/")) == 0;
}

static struct slice without_slashes(struct slice url)
{
    while (url.size > 0 && url.data[url.size - 1] == '/') {
        url.size--;
    }
    return url;
}

/* Length of the origin (scheme, host and port) of @url; 0 if it is not a URL. */
static size_t origin_size(const char *url)
{
    const char *host = strstr(url, "://");

    return host == NULL ? 0 : (size_t)(host + 3 - url) + strcspn(host + 3, "/?#");
}

/* True if @url is the issuer @named with /.well-known/NAME inserted after or before its path
 * (RFC 8414). If @url has no /.well-known/, only the origins are compared. */
static bool is_published_at(const char *named, const char *url)
{
    const char *mark = strstr(url, WELL_KNOWN);
    size_t origin = origin_size(url);
    struct buffer path = BUFFER_EMPTY;
    const char *rest;
    bool is_same;

    if (origin_size(named) != origin || strncasecmp(named, url, origin) != 0) {
        return false;
    }
    if (mark == NULL || mark < url + origin) {
        return true;
    }
    rest = mark + strlen(WELL_KNOWN);
    rest += strcspn(rest, "/?#");
    buffer_append_slice(&path,
                        without_slashes(slice_of(url + origin, (size_t)(mark - url) - origin)));
    buffer_append_slice(&path, without_slashes(slice_of(rest, strcspn(rest, "?#"))));
    is_same = slice_equals(buffer_slice(&path), without_slashes(slice_of_string(named + origin)));
    buffer_close(&path);
    return is_same;
}

enum cli_exit issuer_name_compare(struct cli *cli, const char *named, const char *from,
                                  const char *meant)
{
    if (meant != NULL) {
        return is_instance(named, meant)
                   ? CLI_OK
                   : cli_fail(cli, CLI_FAILURE,
                              "the configuration belongs to the issuer \"%s\", not \"%s\"; nothing "
                              "was changed. If its keys are correct, pass its jwks_uri as --keys",
                              named, meant);
    }
    if (issuer_name_check(cli, named) != CLI_OK) {
        return CLI_FAILURE;
    }
    if (origin_size(from) == 0 || is_published_at(named, from)) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_FAILURE,
                    "the configuration at %s names a different issuer, \"%s\": if that is the "
                    "\"iss\" of your tokens, confirm it with --issuer",
                    from, named);
}
