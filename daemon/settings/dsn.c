#include "daemon/settings/dsn.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/core/slice.h"
#include "base/net/address.h"

#define DIGITS     "0123456789"
#define KEY_BYTES  DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-._~"
#define PATH_BYTES KEY_BYTES "/%+=:,"

#define HTTP_PORT  80
#define HTTPS_PORT 443

/* Each part points into a copy of the text, which is split in place. */
struct parts {
    const char *scheme;
    const char *key;
    const char *secret; /* Empty if the DSN has no secret. */
    const char *host;   /* Includes the port, if there is one. */
    const char *prefix; /* The path before the project, without leading or trailing slash. */
    const char *project;
};

static bool consists_of(const char *text, const char *allowed)
{
    return text[strspn(text, allowed)] == '\0';
}

/* End a string at @separator, and return the rest; an empty string if @separator is NULL. */
static const char *split_at(char *separator)
{
    if (separator == NULL) {
        return "";
    }
    *separator = '\0';
    return separator + 1;
}

static void split_location(char *location, struct parts *parts)
{
    size_t size = strcspn(location, "?#"); /* Ignore a query, which held options for old SDKs. */
    char *first;
    char *last;

    while (size > 0 && location[size - 1] == '/') {
        size--;
    }
    location[size] = '\0';
    first = strchr(location, '/');
    last = strrchr(location, '/');
    parts->host = location;
    parts->project = split_at(last);
    parts->prefix = first == last ? "" : split_at(first);
}

/* Split @text into @parts in place. Returns an error message, or NULL on success. */
static const char *split(char *text, struct parts *parts)
{
    char *credentials;
    char *at;

    if (strncasecmp(text, "https://", strlen("https://")) == 0) {
        parts->scheme = "https";
    } else if (strncasecmp(text, "http://", strlen("http://")) == 0) {
        parts->scheme = "http";
    } else {
        return "it must start with https:// or http://";
    }
    credentials = text + strlen(parts->scheme) + strlen("://");
    at = strrchr(credentials, '@');
    if (at == NULL) {
        return "the key is missing";
    }
    *at = '\0';
    parts->key = credentials;
    parts->secret = split_at(strchr(credentials, ':'));
    split_location(at + 1, parts);
    return NULL;
}

static const char *check(const struct parts *parts)
{
    if (parts->key[0] == '\0') {
        return "the key is missing";
    }
    if (!consists_of(parts->key, KEY_BYTES) || !consists_of(parts->secret, KEY_BYTES)) {
        return "the key contains an invalid character";
    }
    if (parts->host[0] == '\0') {
        return "the host is missing";
    }
    /* Reject "%" here, because address_parse() would accept any bytes as an IPv6 zone. */
    if (strchr(parts->host, '%') != NULL) {
        return "the host contains an invalid character";
    }
    if (parts->project[0] == '\0') {
        return "the project ID is missing";
    }
    if (!consists_of(parts->project, DIGITS)) {
        return "the project ID at the end is not a number";
    }
    if (!consists_of(parts->prefix, PATH_BYTES)) {
        return "the path contains an invalid character";
    }
    return NULL;
}

enum status dsn_parse(const char *text, struct dsn *dsn, struct error *error)
{
    char copy[DSN_MAX_BYTES + 1];
    char host[LIMIT_ADDRESS_BYTES + 1];
    struct parts parts = {"", "", "", "", "", ""};
    struct address address;
    const char *mistake;

    if (snprintf(copy, sizeof copy, "%s", text) > (int)DSN_MAX_BYTES) {
        return error_set(error, STATUS_INVALID, "the DSN is longer than %u bytes", DSN_MAX_BYTES);
    }
    mistake = split(copy, &parts);
    if (mistake == NULL) {
        mistake = check(&parts);
    }
    if (mistake != NULL) {
        return error_set(error, STATUS_INVALID,
                         "the DSN is not valid: %s (expected https://KEY@HOST/PROJECT_ID)",
                         mistake);
    }
    if (address_parse(slice_of_string(parts.host), ADDRESS_REMOTE,
                      strcmp(parts.scheme, "https") == 0 ? HTTPS_PORT : HTTP_PORT, &address,
                      error) != STATUS_OK) {
        (void)error_prefix(error, "the DSN is not valid"); /* The status is returned below. */
        return STATUS_INVALID;
    }
    /* Neither can be truncated: both buffers have room for the whole DSN and the fixed text. */
    (void)snprintf(dsn->url, sizeof dsn->url, "%s://%s/%s%sapi/%s/envelope/", parts.scheme,
                   address_format(&address, host), parts.prefix, parts.prefix[0] == '\0' ? "" : "/",
                   parts.project);
    (void)snprintf(dsn->auth, sizeof dsn->auth, "Sentry sentry_version=7, sentry_key=%s%s%s",
                   parts.key, parts.secret[0] == '\0' ? "" : ", sentry_secret=", parts.secret);
    return STATUS_OK;
}
