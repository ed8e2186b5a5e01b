#include "base/net/address.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <strings.h>

#include "base/core/check.h"
#include "base/text/decimal.h"
#include "base/text/utf8.h"
#include "base/text/word_list.h"

#define PORT_BYTES 6
#define NAME_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

/* --- Parsing: the helpers that return a string return an error message, or NULL on success --- */

static bool starts_with_word(struct slice text, const char *word)
{
    return text.size >= strlen(word) &&
           strncasecmp((const char *)text.data, word, strlen(word)) == 0;
}

static const char *take_scheme(struct slice *text, bool is_url, enum address_scheme *scheme)
{
    static const char http[] = "http://";
    static const char https[] = "https://";
    bool has_scheme = text->size > 0 && memmem(text->data, text->size, "://", 3) != NULL;

    if (!is_url) {
        return has_scheme ? "omit http://" : NULL;
    }
    if (starts_with_word(*text, http)) {
        *text = slice_from(*text, strlen(http));
        *scheme = ADDRESS_HTTP;
    } else if (starts_with_word(*text, https)) {
        *text = slice_from(*text, strlen(https));
        *scheme = ADDRESS_HTTPS;
    } else if (has_scheme) {
        return "only http:// and https:// are supported";
    }
    if (text->size > 0 && text->data[text->size - 1] == '/') {
        text->size--;
    }
    return text->size > 0 && memchr(text->data, '/', text->size) != NULL ? "omit the path" : NULL;
}

static const char *copy_host(struct slice host, struct address *address)
{
    bool is_ipv6 = host.size > 0 && memchr(host.data, ':', host.size) != NULL;
    struct sockaddr_in6 ignored;

    if (host.size == 0) {
        return "the host is missing";
    }
    if (host.size > ADDRESS_HOST_BYTES - (is_ipv6 ? 2 : 0)) { /* Leave room for brackets. */
        return "the host is too long";
    }
    memcpy(address->host, host.data, host.size);
    address->host[host.size] = '\0';
    if (is_ipv6) {
        /* Also check for NULs and invalid UTF-8: libuv accepts any bytes in the zone after "%". */
        return strlen(address->host) == host.size && utf8_is_valid(host) &&
                       uv_ip6_addr(address->host, 0, &ignored) == 0
                   ? NULL
                   : "the host is not a valid IPv6 address";
    }
    return strspn(address->host, NAME_BYTES) == host.size
               ? NULL
               : "a host name may contain only letters, digits, \"-\", \".\" and \"_\"";
}

/* Reject numeric strings that are not valid hosts: a resolver would read "7080" as 0.0.27.168,
 * and would query DNS for "10.0.0.256". */
static const char *check_digits(const char *host, bool has_port)
{
    struct in_addr number;
    bool is_number = inet_aton(host, &number) != 0;
    unsigned dots = 0;

    if (host[strspn(host, "0123456789.")] != '\0') {
        return NULL;
    }
    for (const char *c = host; *c != '\0'; c++) {
        dots += *c == '.';
    }
    if (dots == 0 && is_number && !has_port && ntohl(number.s_addr) - 1 < UINT16_MAX) {
        return "the host is missing before the port, as in 127.0.0.1:7080";
    }
    /* Addresses in 0.0.0.0/8 are invalid, except for the wildcard 0.0.0.0. */
    return (dots == 3 && !is_number) ||
                   (is_number && number.s_addr != 0 && ntohl(number.s_addr) >> 24 == 0)
               ? "the host is not a valid IPv4 address"
               : NULL;
}

bool address_is_wrong_number(const char *host)
{
    return check_digits(host, true) != NULL;
}

/* Parse HOST or [HOST] at the start of @text, and advance @text past it. */
static const char *take_host(struct slice *text, struct address *address)
{
    bool has_bracket = text->size > 0 && text->data[0] == '[';
    struct slice host = has_bracket ? slice_from(*text, 1) : *text;
    const uint8_t *end =
        host.size == 0 ? NULL : memchr(host.data, has_bracket ? ']' : ':', host.size);

    if (end != NULL) {
        host.size = (size_t)(end - host.data);
    } else if (has_bracket) {
        return "the closing bracket is missing";
    }
    *text = slice_from(*text, host.size + (has_bracket ? 2 : 0));
    if (!has_bracket && text->size > 1 && memchr(text->data + 1, ':', text->size - 1) != NULL) {
        return "an IPv6 address must be in brackets, like [::1]:7080";
    }
    return copy_host(host, address);
}

/* Parse ":PORT". @text may be empty if *@port holds a nonzero default. */
static const char *take_port(struct slice text, bool may_be_0, uint16_t *port)
{
    uint64_t value;

    if (text.size == 0) {
        return *port == 0 ? "the port is missing" : NULL;
    }
    if (text.data[0] != ':' || !decimal_parse(slice_from(text, 1), &value) || value > UINT16_MAX ||
        (value == 0 && !may_be_0)) {
        return may_be_0 ? "the port must be a number from 0 to 65535"
                        : "the port must be a number from 1 to 65535";
    }
    *port = (uint16_t)value;
    return NULL;
}

/* True for ":PORT" and "*:PORT", which other programs accept as the wildcard address. */
static bool is_any_in_other_programs(struct slice text)
{
    size_t size = text.size > 0 && text.data[0] == '*';

    return text.size > size + 1 && text.data[size] == ':' && text.data[size + 1] != ':';
}

enum status address_parse(struct slice text, enum address_kind kind, uint16_t default_port,
                          struct address *address, struct error *error)
{
    struct address parsed = {.port = default_port};
    struct slice given = slice_trim(text);
    struct slice rest = given;
    const char *mistake = take_scheme(&rest, kind == ADDRESS_URL, &parsed.scheme);

    if (kind == ADDRESS_LISTEN && is_any_in_other_programs(given)) {
        mistake = "0.0.0.0 means all addresses of this machine";
    }
    if (mistake == NULL) {
        mistake = take_host(&rest, &parsed);
    }
    if (mistake == NULL) {
        mistake = check_digits(parsed.host, rest.size > 0);
    }
    if (mistake == NULL) {
        mistake = take_port(rest, kind == ADDRESS_LISTEN, &parsed.port);
    }
    if (mistake != NULL) {
        return error_set(error, STATUS_INVALID, "\"%.*s\" is not %sHOST:PORT: %s",
                         (int)(given.size < LIMIT_ADDRESS_BYTES ? given.size : LIMIT_ADDRESS_BYTES),
                         (const char *)given.data, kind == ADDRESS_URL ? "http://" : "", mistake);
    }
    *address = parsed;
    return STATUS_OK;
}

static bool contains(const struct address *addresses, size_t n, const struct address *address)
{
    for (size_t i = 0; i < n; i++) {
        if (addresses[i].port == address->port && strcmp(addresses[i].host, address->host) == 0) {
            return true;
        }
    }
    return false;
}

static enum status add_url(struct slice text, struct address *addresses, size_t most, size_t *n,
                           struct error *error)
{
    struct address address = {.port = 0};
    enum status status = address_parse(text, ADDRESS_URL, ADDRESS_API_PORT, &address, error);

    if (status != STATUS_OK || contains(addresses, *n, &address)) {
        return status;
    }
    if (*n == most) {
        return error_set(error, STATUS_INVALID, "there are more than %zu addresses", most);
    }
    addresses[(*n)++] = address;
    return STATUS_OK;
}

enum status address_parse_urls(const char *list, struct address *addresses, size_t most, size_t *n,
                               struct error *error)
{
    struct slice rest = slice_of_string(list);
    struct slice word;
    enum status status = STATUS_OK;

    if (!word_list_next(&rest, &word)) {
        return error_set(error, STATUS_INVALID, "the list of addresses is empty");
    }
    do {
        status = add_url(word, addresses, most, n, error);
    } while (status == STATUS_OK && word_list_next(&rest, &word));
    return status;
}

/* --- Formatting and resolving --- */

char *address_format(const struct address *address, char text[LIMIT_ADDRESS_BYTES + 1])
{
    bool is_ipv6 = strchr(address->host, ':') != NULL;
    int written = snprintf(text, LIMIT_ADDRESS_BYTES + 1, is_ipv6 ? "[%s]:%u" : "%s:%u",
                           address->host, (unsigned)address->port);

    CHECK(written > 0 && written <= (int)LIMIT_ADDRESS_BYTES);
    return text;
}

char *address_format_url(const struct address *address, char url[ADDRESS_URL_BYTES])
{
    char text[LIMIT_ADDRESS_BYTES + 1];

    (void)snprintf(url, ADDRESS_URL_BYTES, "%s%s", /* Cannot be truncated. */
                   address->scheme == ADDRESS_HTTPS ? "https://" : "http://",
                   address_format(address, text));
    return url;
}

void address_format_socket(const struct sockaddr *socket, char text[LIMIT_ADDRESS_BYTES + 1])
{
    struct address address = {.port = (uint16_t)address_port(socket)};

    CHECK(uv_ip_name(socket, address.host, sizeof address.host) == 0);
    (void)address_format(&address, text);
}

unsigned address_port(const struct sockaddr *socket)
{
    return ntohs(socket->sa_family == AF_INET6
                     ? ((const struct sockaddr_in6 *)(const void *)socket)->sin6_port
                     : ((const struct sockaddr_in *)(const void *)socket)->sin_port);
}

void address_set_port(struct sockaddr_storage *socket, uint16_t port)
{
    if (socket->ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)socket)->sin6_port = htons(port);
    } else {
        ((struct sockaddr_in *)socket)->sin_port = htons(port);
    }
}

bool address_is_literal(const struct address *address, struct sockaddr_storage *socket)
{
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;

    if (uv_ip4_addr(address->host, address->port, &ipv4) == 0) {
        memset(socket, 0, sizeof *socket);
        memcpy(socket, &ipv4, sizeof ipv4);
        return true;
    }
    if (uv_ip6_addr(address->host, address->port, &ipv6) == 0) {
        memset(socket, 0, sizeof *socket);
        memcpy(socket, &ipv6, sizeof ipv6);
        return true;
    }
    return false;
}

struct in6_addr address_as_ipv6(const struct sockaddr *socket)
{
    struct in6_addr address = {0};

    if (socket->sa_family == AF_INET) {
        address.s6_addr[10] = 0xff;
        address.s6_addr[11] = 0xff;
        memcpy(address.s6_addr + 12, &((const struct sockaddr_in *)(const void *)socket)->sin_addr,
               sizeof(struct in_addr));
    } else if (socket->sa_family == AF_INET6) {
        address = ((const struct sockaddr_in6 *)(const void *)socket)->sin6_addr;
    }
    return address;
}

bool address_is_loopback(const struct sockaddr *socket)
{
    if (socket->sa_family == AF_INET) {
        const struct sockaddr_in *ipv4 = (const struct sockaddr_in *)(const void *)socket;

        return ntohl(ipv4->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    }
    if (socket->sa_family == AF_INET6) {
        const struct in6_addr *host =
            &((const struct sockaddr_in6 *)(const void *)socket)->sin6_addr;

        return IN6_IS_ADDR_LOOPBACK(host) ||
               (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr[12] == IN_LOOPBACKNET);
    }
    return false;
}

bool address_is_any(const struct address *address)
{
    struct sockaddr_in6 ipv6;
    struct in_addr ipv4;

    if (inet_aton(address->host, &ipv4) != 0) { /* Unlike inet_pton(), accepts "0". */
        return ipv4.s_addr == htonl(INADDR_ANY);
    }
    return uv_ip6_addr(address->host, 0, &ipv6) == 0 && IN6_IS_ADDR_UNSPECIFIED(&ipv6.sin6_addr);
}

static struct addrinfo lookup_hints(void)
{
    return (struct addrinfo){.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
}

enum status address_resolve_blocking(const struct address *address, struct sockaddr_storage *socket,
                                     struct error *error)
{
    struct addrinfo hints = lookup_hints();
    struct addrinfo *results;
    char port[PORT_BYTES];
    int rv;

    if (address_is_literal(address, socket)) {
        return STATUS_OK;
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)address->port); /* Cannot be truncated. */
    hints.ai_flags = AI_PASSIVE;
    rv = getaddrinfo(address->host, port, &hints, &results);
    if (rv != 0) {
        return error_set(error, STATUS_NOT_FOUND, "could not look up host \"%s\": %s",
                         address->host, gai_strerror(rv));
    }
    memset(socket, 0, sizeof *socket);
    memcpy(socket, results->ai_addr, results->ai_addrlen);
    freeaddrinfo(results);
    return STATUS_OK;
}

bool address_is_same(const struct sockaddr_storage *a, const struct sockaddr_storage *b)
{
    const struct sockaddr_in6 *a6 = (const struct sockaddr_in6 *)a;
    const struct sockaddr_in6 *b6 = (const struct sockaddr_in6 *)b;

    if (a->ss_family != b->ss_family ||
        address_port((const struct sockaddr *)a) != address_port((const struct sockaddr *)b)) {
        return false;
    }
    if (a->ss_family == AF_INET6) {
        return memcmp(&a6->sin6_addr, &b6->sin6_addr, sizeof a6->sin6_addr) == 0 &&
               a6->sin6_scope_id == b6->sin6_scope_id;
    }
    return ((const struct sockaddr_in *)a)->sin_addr.s_addr ==
           ((const struct sockaddr_in *)b)->sin_addr.s_addr;
}
