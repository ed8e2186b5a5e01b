#include "api/access/proxies.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/net/address.h"
#include "base/text/word_list.h"

#define BITS 128u

/* An IP prefix. IPv4 networks are mapped into IPv6, as by address_as_ipv6(). */
struct network {
    struct in6_addr address;
    unsigned bits;
};

/* Parse a decimal prefix length. Returns false if it is malformed or above @most. */
static bool read_bits(const char *text, unsigned most, unsigned *bits)
{
    char *end;
    unsigned long number = strtoul(text, &end, 10);

    *bits = (unsigned)number;
    return text[0] >= '0' && text[0] <= '9' && *end == '\0' && number <= most;
}

static bool read_network(struct slice word, struct network *network)
{
    char text[INET6_ADDRSTRLEN + 5];
    struct sockaddr_in four = {.sin_family = AF_INET};
    unsigned most = BITS;
    char *slash;

    if (word.size >= sizeof text) {
        return false;
    }
    memcpy(text, word.data, word.size);
    text[word.size] = '\0';
    slash = strchr(text, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    if (inet_pton(AF_INET, text, &four.sin_addr) == 1) {
        network->address = address_as_ipv6((const struct sockaddr *)&four);
        most = 32;
    } else if (inet_pton(AF_INET6, text, &network->address) != 1) {
        return false;
    }
    network->bits = most;
    if (slash != NULL && !read_bits(slash + 1, most, &network->bits)) {
        return false;
    }
    network->bits += BITS - most;
    return true;
}

enum status proxies_parse(const char *text, struct buffer *proxies, struct error *error)
{
    struct slice list = slice_of_string(text);
    struct network network;
    struct slice word;

    while (word_list_next(&list, &word)) {
        if (!read_network(word, &network)) {
            return error_set(error, STATUS_INVALID,
                             "\"%.*s\" is not an IP address or a network like 10.1.0.0/16",
                             (int)word.size, (const char *)word.data);
        }
        buffer_append(proxies, &network, sizeof network);
    }
    return STATUS_OK;
}

static bool is_in(const struct network *network, const struct in6_addr *address)
{
    unsigned bytes = network->bits / 8;
    unsigned rest = network->bits % 8;

    return memcmp(network->address.s6_addr, address->s6_addr, bytes) == 0 &&
           (rest == 0 ||
            (network->address.s6_addr[bytes] ^ address->s6_addr[bytes]) >> (8 - rest) == 0);
}

bool proxies_include(const struct buffer *proxies, const struct sockaddr *client)
{
    struct in6_addr address = address_as_ipv6(client);
    struct network network;

    for (size_t at = 0; at < proxies->size; at += sizeof network) {
        memcpy(&network, proxies->data + at, sizeof network);
        if (is_in(&network, &address)) {
            return true;
        }
    }
    return false;
}
