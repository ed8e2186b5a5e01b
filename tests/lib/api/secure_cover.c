/* A program that has this in it tests the same as without, but over TLS: its servers have an
 * authority, and its clients speak TLS and trust nothing else. */
#include "tests/lib/api/client.h"
#include "tests/lib/api/secure_client.h"
#include "tests/lib/api/server_fixture.h"
#include "tests/lib/base/test_authority.h"

static struct buffer ca;

static int cover(int fd)
{
    return secure_client(
        fd, &(struct secure_client_options){.ca = buffer_slice(&ca), .address = "127.0.0.1"});
}

__attribute__((constructor)) static void begin(void)
{
    server_authority = test_authority_open(&ca);
    client_cover = cover;
}

__attribute__((destructor)) static void end(void)
{
    authority_file_close(server_authority);
    buffer_close(&ca);
}
