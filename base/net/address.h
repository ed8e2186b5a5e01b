/* Where a node listens or is reached: HOST:PORT, with a host name, an IPv4 address, or an IPv6
 * address in brackets. Everything that reads an address from people, nodes or files uses this.
 *
 * Parsing and writing are pure. Names are looked up by lookup.h; what is an IP address already
 * needs no lookup. */
#ifndef HOLDFAST_BASE_ADDRESS_H
#define HOLDFAST_BASE_ADDRESS_H

#include <uv.h>

#include "base/core/error.h"
#include "base/core/limits.h"
#include "base/core/slice.h"

#define ADDRESS_HOST_BYTES 255
#define ADDRESS_URL_BYTES  (sizeof "https://" + LIMIT_ADDRESS_BYTES)
#define ADDRESS_API_PORT   7080 /* Of a node's API, where none is given. */

enum address_scheme { ADDRESS_NO_SCHEME, ADDRESS_HTTP, ADDRESS_HTTPS };

struct address {
    char host[ADDRESS_HOST_BYTES + 1]; /* Without brackets. */
    uint16_t port;
    enum address_scheme scheme; /* Of a URL, as it was written. */
};

enum address_kind {
    ADDRESS_LISTEN, /* Port 0 lets the system choose. */
    ADDRESS_REMOTE, /* To connect to: port 0 is refused. */
    ADDRESS_URL     /* As ADDRESS_REMOTE; http://HOST:PORT/ and https:// are understood, too. */
};

/* Read @text, with or without blanks around it. @default_port: if there is none in it; 0: there has
 * to be. STATUS_INVALID, with @text and what is wrong with it. */
MUST_USE enum status address_parse(struct slice text, enum address_kind kind, uint16_t default_port,
                                   struct address *address, struct error *error);

/* Digits and dots that are no IPv4 address: a resolver would take "5432" for 0.0.21.56, and ask the
 * network for "10.0.0.256". address_parse() refuses them. */
bool address_is_wrong_number(const char *host);

/* Append the URLs of APIs in @list (word_list.h) to the @n that are in @addresses, without doubles.
 * STATUS_INVALID, also if there is none, or more than @most; those before the wrong one were added.
 */
MUST_USE enum status address_parse_urls(const char *list, struct address *addresses, size_t most,
                                        size_t *n, struct error *error);

/* Write it as HOST:PORT, and as a URL, with http:// if it has no scheme; both give what they wrote
 * to. */
char *address_format(const struct address *address, char text[LIMIT_ADDRESS_BYTES + 1]);
char *address_format_url(const struct address *address, char url[ADDRESS_URL_BYTES]);

/* The same for a socket's address. */
void address_format_socket(const struct sockaddr *socket, char text[LIMIT_ADDRESS_BYTES + 1]);

unsigned address_port(const struct sockaddr *socket);
void address_set_port(struct sockaddr_storage *socket, uint16_t port);

/* True if the host is an IP address, whose socket address is then filled in. */
bool address_is_literal(const struct address *address, struct sockaddr_storage *socket);

/* The IP address alone: an IPv4 one as it is mapped into IPv6, ::ffff:10.0.0.5, and zeros for a
 * socket that has none. */
struct in6_addr address_as_ipv6(const struct sockaddr *socket);

/* 127.0.0.0/8 and ::1, also as IPv4 mapped into IPv6. */
bool address_is_loopback(const struct sockaddr *socket);

/* 0.0.0.0 and ::, which stand for all addresses of this machine: good to listen on, and useless to
 * others. */
bool address_is_any(const struct address *address);

/* At start only: it may wait for a name server. The first address found. */
MUST_USE enum status address_resolve_blocking(const struct address *address,
                                              struct sockaddr_storage *socket, struct error *error);

/* Do both name the same IP address and port? */
bool address_is_same(const struct sockaddr_storage *a, const struct sockaddr_storage *b);

#endif
