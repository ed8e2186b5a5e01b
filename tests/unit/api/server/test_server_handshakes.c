/* What only clients that speak TLS do to a server: handshakes that are old, late, wrong, or many.
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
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

#define WAITING 16u /* Clients that the server finds at once. */

/* The server's thread blocks in its first request for /hold while the test has held[0], and in its
 * second while the test has held[1]. */
static pthread_mutex_t held[2] = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER};

static void hold(struct request *request)
{
    pthread_mutex_t *mutex = &held[atomic_fetch_add(&server_kept.count, 1)];

    (void)pthread_mutex_lock(mutex);
    (void)pthread_mutex_unlock(mutex);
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

/* --- Clients that wait in the queue --- */

/* Send request @number for /hold, and return its connection. */
static int send_hold(const struct server *server, unsigned number)
{
    int fd = client_connect(server_port(server));

    assert_int_equal(pthread_mutex_lock(&held[number]), 0);
    client_send(fd, "GET /hold HTTP/1.1\r\n" HOST "\r\n");
    return fd;
}

static void await_hold(unsigned number)
{
    struct patience patience = patience_start();

    while (atomic_load(&server_kept.count) <= number) {
        assert_true(patience_pause(&patience, 0));
    }
}

/* Block the server's thread, so that it later finds all that has arrived at once. */
static int block_server(const struct server *server)
{
    int fd = send_hold(server, 0);

    await_hold(0);
    return fd;
}

/* Let request @number for /hold finish, and close its connection @fd. */
static void release_server(int fd, unsigned number)
{
    struct answers answers = {0};

    assert_int_equal(pthread_mutex_unlock(&held[number]), 0);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
}

/* A TLS client whose bytes the test sends and receives itself. It accepts any certificate. */
struct stepper {
    SSL *ssl;
    int fd;
};

/* Connect, and prepare the ClientHello without sending it. */
static struct stepper stepper_connect(unsigned port)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct stepper client = {.ssl = SSL_new(context), .fd = client_connect(port)};

    SSL_CTX_free(context);
    SSL_set_bio(client.ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    assert_int_equal(SSL_connect(client.ssl), -1);
    return client;
}

/* Send at most @most_bytes of what the client has prepared. */
static void stepper_send_part(struct stepper client, int most_bytes)
{
    char bytes[8192];
    int size;

    assert_in_range(most_bytes, 1, sizeof bytes);
    size = BIO_read(SSL_get_wbio(client.ssl), bytes, most_bytes);
    if (size > 0) {
        client_send_bytes(client.fd, bytes, (size_t)size);
    }
}

static void stepper_send(struct stepper client)
{
    stepper_send_part(client, 8192);
}

/* Returns false at the end of the connection. */
static bool stepper_receive(struct stepper client)
{
    char bytes[8192];
    ssize_t got;

    do {
        got = recv(client.fd, bytes, sizeof bytes, 0);
    } while (got < 0 && errno == EINTR);
    if (got <= 0) {
        assert_true(got == 0 || errno == ECONNRESET);
        return false;
    }
    assert_int_equal(BIO_write(SSL_get_rbio(client.ssl), bytes, (int)got), got);
    return true;
}

/* Finish the handshake, and prepare a request. The client's last message is not sent yet. */
static void stepper_prepare_request(struct stepper client)
{
    while (SSL_connect(client.ssl) != 1) {
        stepper_send(client);
        assert_true(stepper_receive(client));
    }
    assert_int_equal(SSL_write(client.ssl, LIVEZ, sizeof LIVEZ - 1), sizeof LIVEZ - 1);
}

static unsigned long stepper_status(struct stepper client)
{
    char head[16] = "";

    while (SSL_read(client.ssl, head, sizeof head - 1) <= 0) {
        assert_true(stepper_receive(client));
    }
    return strtoul(head + strlen("HTTP/1.1 "), NULL, 10);
}

static unsigned long stepper_ask(struct stepper client)
{
    stepper_prepare_request(client);
    stepper_send(client);
    return stepper_status(client);
}

/* Shut down the client's side, and wait until the server's kernel has acknowledged that. */
static void stepper_shut(struct stepper client)
{
    struct patience patience = patience_start();
    struct tcp_info info;
    socklen_t size = sizeof info;

    assert_int_equal(shutdown(client.fd, SHUT_WR), 0);
    do {
        assert_true(patience_pause(&patience, 0));
        assert_int_equal(getsockopt(client.fd, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
    } while (info.tcpi_state != TCP_FIN_WAIT2);
}

static void send_hellos(unsigned port, struct stepper *clients, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        clients[i] = stepper_connect(port);
        stepper_send(clients[i]);
    }
}

static void close_steppers(struct stepper *clients, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        SSL_free(clients[i].ssl);
        assert_int_equal(close(clients[i].fd), 0);
    }
}

static unsigned count_answered(const struct stepper *clients, unsigned count)
{
    unsigned answered = 0;

    for (unsigned i = 0; i < count; i++) {
        answered += poll(&(struct pollfd){.fd = clients[i].fd, .events = POLLIN}, 1, 0) > 0;
    }
    return answered;
}

/* Queue WAITING handshakes, and block the server in a plain request that arrived after them.
 * Returns the connection of that request, which is the second for /hold. */
static int block_with_full_queue(const struct server *server, struct stepper *clients)
{
    int first = block_server(server);
    int second;

    send_hellos(server_port(server), clients, WAITING);
    second = send_hold(server, 1);
    release_server(first, 0);
    await_hold(1);
    return second;
}

static void plain_requests_do_not_wait_for_queued_handshakes(void **state)
{
    struct server *server = server_start_plain();
    struct stepper clients[WAITING];
    int holding = block_with_full_queue(server, clients);
    unsigned answered = count_answered(clients, WAITING);

    (void)state;
    release_server(holding, 1);

    assert_true(answered < WAITING);
    for (unsigned i = 0; i < WAITING; i++) {
        assert_int_equal(stepper_ask(clients[i]), 200);
    }
    close_steppers(clients, WAITING);
    server_stop(server);
}

static void a_shutdown_closes_queued_handshakes(void **state)
{
    struct server *server = server_start_plain();
    struct stepper clients[WAITING];
    int holding = block_with_full_queue(server, clients);
    unsigned answered = 0;

    (void)state;
    server_drain(server);
    release_server(holding, 1);

    for (unsigned i = 0; i < WAITING; i++) {
        answered += stepper_receive(clients[i]);
        while (stepper_receive(clients[i])) {
        }
    }
    assert_true(answered < WAITING);
    close_steppers(clients, WAITING);
    server_close(server, PATIENCE_MS);
}

static void clients_that_have_left_get_no_handshake(void **state)
{
    struct server *server = server_start_plain();
    struct stepper clients[WAITING];
    int holding = block_server(server);

    (void)state;
    send_hellos(server_port(server), clients, WAITING);
    for (unsigned i = 0; i < WAITING; i += 2) {
        stepper_shut(clients[i]);
    }
    release_server(holding, 0);

    for (unsigned i = 0; i < WAITING; i += 2) {
        assert_false(stepper_receive(clients[i]));
        assert_int_equal(stepper_ask(clients[i + 1]), 200);
    }
    close_steppers(clients, WAITING);
    server_stop(server);
}

/* The server finds the end of the handshake, the request and the shutdown at once. */
static void a_client_that_shuts_down_after_its_request_gets_the_response(void **state)
{
    struct server *server = server_start_plain();
    struct stepper client = stepper_connect(server_port(server));
    int holding;

    (void)state;
    stepper_send(client);
    stepper_prepare_request(client);
    holding = block_server(server);
    stepper_send(client);
    stepper_shut(client);
    release_server(holding, 0);

    assert_int_equal(stepper_status(client), 200);
    close_steppers(&client, 1);
    server_stop(server);
}

static void a_client_hello_may_arrive_in_pieces(void **state)
{
    struct server *server = server_start_plain();
    struct stepper client = stepper_connect(server_port(server));

    (void)state;
    for (int size = 1; size <= 64; size *= 4) {
        stepper_send_part(client, size);
        assert_int_equal(client_ask(server_port(server), LIVEZ), 200);
    }
    stepper_send(client);

    assert_int_equal(stepper_ask(client), 200);
    close_steppers(&client, 1);
    server_stop(server);
}

/* The request that blocks the server has one of the connections throughout. */
static void a_queued_client_beyond_the_limit_gets_its_refusal(void **state)
{
    struct connection_times times = server_patient_times();
    struct stepper clients[WAITING];
    struct answers answers = {0};
    struct server *server;
    int holding;

    (void)state;
    times.spare_ms = PATIENCE_MS;
    server = server_start(&(struct server_options){.max_connections = WAITING, .times = &times});
    holding = block_server(server);
    send_hellos(server_port(server), clients, WAITING);
    assert_int_equal(pthread_mutex_unlock(&held[0]), 0);

    for (unsigned i = 0; i < WAITING; i++) {
        assert_int_equal(stepper_ask(clients[i]), i < WAITING - 1 ? 200 : 503);
    }
    client_close(holding, &answers);
    close_steppers(clients, WAITING);
    server_stop(server);
}

static void new_clients_evict_queued_ones_from_a_full_server(void **state)
{
    struct connection_times times = server_patient_times();
    struct stepper queued[WAITING];
    struct stepper later[WAITING];
    struct server *server;
    unsigned answered = 0;
    int holding;

    (void)state;
    times.spare_ms = 0;
    server =
        server_start(&(struct server_options){.max_connections = WAITING + 2, .times = &times});
    holding = block_with_full_queue(server, queued);
    send_hellos(server_port(server), later, WAITING);
    release_server(holding, 1);

    assert_int_equal(stepper_ask(later[WAITING - 1]), 200);
    for (unsigned i = 0; i < WAITING; i++) {
        answered += stepper_receive(queued[i]);
    }
    assert_true(answered < WAITING);
    close_steppers(queued, WAITING);
    close_steppers(later, WAITING);
    server_stop(server);
}

static void a_client_whose_handshake_has_just_begun_is_evicted_last(void **state)
{
    struct connection_times times = server_patient_times();
    struct server *server;
    struct stepper oldest;
    int silent;

    (void)state;
    times.spare_ms = 0;
    server = server_start(&(struct server_options){.max_connections = 2, .times = &times});
    oldest = stepper_connect(server_port(server));
    silent = client_connect(server_port(server));
    stepper_send(oldest);
    stepper_prepare_request(oldest);

    assert_int_equal(client_ask(server_port(server), LIVEZ), 200);

    stepper_send(oldest);
    assert_int_equal(stepper_status(oldest), 200);
    await_end(silent);
    close_steppers(&oldest, 1);
    server_stop(server);
}

static void the_metrics_address_has_its_own_queue(void **state)
{
    struct server *server =
        server_start(&(struct server_options){.metrics_address = "127.0.0.1:0"});
    struct stepper clients[WAITING];
    int holding = block_with_full_queue(server, clients);

    (void)state;
    assert_served(cover(client_connect(server_metrics_port(server)), 0));

    release_server(holding, 1);
    close_steppers(clients, WAITING);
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
        TEST(plain_requests_do_not_wait_for_queued_handshakes),
        TEST(a_shutdown_closes_queued_handshakes),
        TEST(clients_that_have_left_get_no_handshake),
        TEST(a_client_that_shuts_down_after_its_request_gets_the_response),
        TEST(a_client_hello_may_arrive_in_pieces),
        TEST(a_queued_client_beyond_the_limit_gets_its_refusal),
        TEST(new_clients_evict_queued_ones_from_a_full_server),
        TEST(a_client_whose_handshake_has_just_begun_is_evicted_last),
        TEST(the_metrics_address_has_its_own_queue),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
