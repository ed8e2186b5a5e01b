/* The first bytes of clients that speak TLS, before anybody knows who they are: as they come, or a
 * real handshake with some bytes changed. Whatever it is, the server asks for more or ends it, and
 * says nothing that only a client with a finished handshake may hear. */
#include <arpa/inet.h>
#include <netinet/in.h>

#include "api/keys/certificates.h"
#include "base/core/check.h"
#include "tests/lib/base/test_authority.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct certificates *certificates;
static struct buffer hello; /* What a real client begins with. */

static void prepare(void)
{
    struct buffer ca = BUFFER_EMPTY;
    const struct certificates_options options = {.authority = test_authority_open(&ca)};
    struct tls_trust *trust = NULL;
    struct buffer plain = BUFFER_EMPTY;
    struct tls *client;

    buffer_close(&ca);
    CHECK(certificates_open(&options, &certificates, NULL) == STATUS_OK);
    CHECK(tls_trust_open(NULL, &trust, NULL) == STATUS_OK);
    client = tls_connect_server(trust, "n1.invalid");
    CHECK(tls_take(client, slice_of(NULL, 0), &plain, &hello, NULL) == STATUS_OK);
    buffer_close(&plain);
    tls_close(client);
    tls_trust_close(trust);
}

static struct certificate *choose(void *data, const char *name)
{
    const struct sockaddr_in reached = {.sin_family = AF_INET,
                                        .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};

    (void)data;
    return certificates_choose(certificates, name, (const struct sockaddr *)&reached);
}

/* Three bytes of @changes each: where, and what is there instead. */
static void change(struct buffer *bytes, struct slice changes)
{
    CHECK(bytes->size > 0);
    for (; changes.size >= 3; changes = slice_from(changes, 3)) {
        size_t place = changes.data[0] * 256u + changes.data[1];

        bytes->data[place % bytes->size] = changes.data[2];
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer plain = BUFFER_EMPTY;
    struct buffer wire = BUFFER_EMPTY;
    enum status status = STATUS_OK;
    struct slice rest;
    struct tls *tls;
    size_t step;

    if (size < 2) {
        return 0;
    }
    if (certificates == NULL) {
        prepare();
    }
    step = 1 + data[0] * 8u;
    if (data[1] % 2 == 0) {
        buffer_append(&bytes, data + 2, size - 2);
    } else {
        buffer_append_slice(&bytes, buffer_slice(&hello));
        change(&bytes, slice_of(data + 2, size - 2));
    }
    tls = tls_accept_client(choose, NULL);
    for (rest = buffer_slice(&bytes); rest.size > 0 && status == STATUS_OK;) {
        size_t piece = rest.size < step ? rest.size : step;

        status = tls_take(tls, slice_of(rest.data, piece), &plain, &wire, NULL);
        rest = slice_from(rest, piece);
    }
    CHECK(status == STATUS_OK || status == STATUS_PERMISSION);
    CHECK(!tls_is_ready(tls) && plain.size == 0);
    tls_close(tls);
    buffer_close(&bytes);
    buffer_close(&plain);
    buffer_close(&wire);
    return 0;
}
