/* What only clients that speak TLS do to a server: handshakes that are old, late, wrong, or many.
 */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/ssl.h>

#include "api/server/client_socket.h"
#include "api/server/connection.h"
#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/secure_client.h"
#include "tests/lib/api/server_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/split_key_update.h"
#include "tests/lib/base/test_authority.h"

static pthread_mutex_t held = PTHREAD_MUTEX_INITIALIZER;

/* Keeps the whole thread until the test lets go. */
static void hold(struct request *request)
{
    (void)atomic_fetch_add(&server_kept.count, 1);
    (void)pthread_mutex_lock(&held);
    (void)pthread_mutex_unlock(&held);
    server_echo(request);
}

const struct route routes[] = {
    {.pattern = "/hold", .get = {hold, RIGHT_FREE}},
    {.pattern = "/livez", .get = {livez_get, RIGHT_FREE}, .local = true},
    {.pattern = NULL},
};

static struct buffer ca;

static int cover(int fd, int version)
{
    return secure_client(fd, &(struct secure_client_options){.ca = buffer_slice(&ca),
                                                             .address = "127.0.0.1",
                                                             .version = version});
}

static int setup(void **state)
{
    server_authority = test_authority_open(&ca);
    return server_reset(state);
}

static int teardown(void **state)
{
    (void)state;
    authority_file_close(server_authority);
    buffer_close(&ca);
    return 0;
}

static void assert_served(int fd)
{
    struct answers answers = {0};

    client_send(fd, LIVEZ);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
}

static void old_and_new_clients_are_served(void **state)
{
    struct server *server = server_start_plain();

    (void)state;
    assert_served(cover(client_connect(server_port(server)), TLS1_2_VERSION));
    assert_served(cover(client_connect(server_port(server)), TLS1_3_VERSION));
    assert_served(client_connect(server_port(server)));
    server_stop(server);
}

/* The end of the connection, after what the server had to say. */
static void await_end(int fd)
{
    char bytes[256];
    ssize_t got;

    do {
        got = recv(fd, bytes, sizeof bytes, 0);
    } while (got > 0 || (got < 0 && errno == EINTR));
    assert_true(got == 0 || errno == ECONNRESET);
    assert_int_equal(close(fd), 0);
}

static void what_is_no_handshake_ends_its_connection(void **state)
{
    struct server *server = server_start_plain();
    int fd = client_connect(server_port(server));

    (void)state;
    client_send_bytes(fd, "\x16GET / HTTP/1.1\r\n\r\n", 19);
    await_end(fd);
    assert_served(client_connect(server_port(server)));
    server_stop(server);
}

/* The server has to answer while it has only the first record of the KeyUpdate. */
static void a_split_key_update_ends_only_its_connection(void **state)
{
    struct server *server = server_start_plain();
    int other = cover(client_connect(server_port(server)), 0);
    int fd = client_connect(server_port(server));
    SSL *ssl = split_key_update_client(fd);
    struct buffer wire = BUFFER_EMPTY;

    (void)state;
    assert_int_equal(SSL_do_handshake(ssl), 1);
    split_key_update_begin(
        slice_of_string("GET /livez HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n"), &wire);
    client_send_bytes(fd, wire.data, wire.size);
    await_end(fd);
    assert_served(other);
    SSL_free(ssl);
    buffer_close(&wire);
    server_stop(server);
}

/* As headers that do not end. Nobody else is cut off by it. */
static void an_unfinished_handshake_is_cut_off(void **state)
{
    struct connection_times times = server_patient_times();
    struct server *server;
    int silent;
    int fd;

    (void)state;
    times.head_ms = 100;
    server = server_start(&(struct server_options){.times = &times});
    silent = client_connect(server_port(server));
    fd = client_connect(server_port(server));
    client_send_bytes(fd, "\x16\x03\x01\x02\x00\x01", 6);
    await_end(fd);
    assert_served(silent);
    server_stop(server);
}

/* They arrive while the thread is busy, so that it finds all of them at once. */
static void handshakes_that_wait_for_their_turn_are_finished(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fds[4 * CLIENT_SOCKET_HANDSHAKES];
    int holding = client_connect(server_port(server));
    struct patience patience = patience_start();

    (void)state;
    assert_int_equal(pthread_mutex_lock(&held), 0);
    client_send(holding, "GET /hold HTTP/1.1\r\n" HOST "\r\n");
    while (atomic_load(&server_kept.count) == 0) {
        assert_true(patience_is_left(&patience, 0));
        pause_ms(1);
    }
    for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++) {
        fds[i] = cover(client_connect(server_port(server)), 0);
    }
    assert_int_equal(pthread_mutex_unlock(&held), 0);

    assert_int_equal(client_answer(holding, &answers), 200);
    for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++) {
        assert_served(fds[i]);
    }
    client_close(holding, &answers);
    server_stop(server);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(old_and_new_clients_are_served),
        TEST(what_is_no_handshake_ends_its_connection),
        TEST(a_split_key_update_ends_only_its_connection),
        TEST(an_unfinished_handshake_is_cut_off),
        TEST(handshakes_that_wait_for_their_turn_are_finished),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
