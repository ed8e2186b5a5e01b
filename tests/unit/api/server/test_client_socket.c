/* The queues of TLS handshakes. The tests run the loop one iteration at a time, and count what each
 * iteration does. Clients send an incomplete ClientHello, byte by byte, over socket pairs, which
 * deliver at once. A step has run when the server's end has no unread byte. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "api/keys/certificates.h"
#include "api/server/client_socket.h"
#include "base/core/memory.h"
#include "tests/lib/base/test_authority.h"

#define CLIENTS 200u

struct client {
    struct client_socket socket;
    int fd;
    int server_fd;
    bool has_handshake;
    bool is_closed;
    size_t plain_bytes;
};

struct fixture {
    uv_loop_t loop;
    uv_timer_t timer; /* Without a timer, libuv reports no timeout for a loop that would sleep. */
    struct authority_file *authority;
    struct client_sockets sockets;
    struct client clients[CLIENTS];
    unsigned n_clients;
    unsigned n_handshakes;
    unsigned n_closed;
    char room[64];
};

static struct fixture *fixture_of(struct client_socket *socket)
{
    return CONTAINER_OF(socket->shared, struct fixture, sockets);
}

static void close_socket(struct client *client)
{
    if (!client->is_closed) {
        client->is_closed = true;
        client_socket_close(&client->socket, false);
    }
}

static void on_handshake(struct client_socket *socket)
{
    CONTAINER_OF(socket, struct client, socket)->has_handshake = true;
    fixture_of(socket)->n_handshakes++;
}

static uv_buf_t on_room(struct client_socket *socket)
{
    struct fixture *f = fixture_of(socket);

    return uv_buf_init(f->room, sizeof f->room);
}

static void on_read(struct client_socket *socket, ssize_t size, const uv_buf_t *room)
{
    struct client *client = CONTAINER_OF(socket, struct client, socket);

    (void)room;
    if (size < 0) {
        close_socket(client);
    } else {
        client->plain_bytes += (size_t)size;
    }
}

static void on_closed(struct client_socket *socket)
{
    fixture_of(socket)->n_closed++;
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer;
}

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);
    struct buffer ca = BUFFER_EMPTY;
    struct error error;

    f->authority = test_authority_open(&ca);
    buffer_close(&ca);
    assert_int_equal(certificates_open(&(struct certificates_options){.authority = f->authority},
                                       &f->sockets.certificates, &error),
                     STATUS_OK);
    f->sockets.on_handshake = on_handshake;
    f->sockets.on_room = on_room;
    f->sockets.on_read = on_read;
    f->sockets.on_closed = on_closed;
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(uv_timer_init(&f->loop, &f->timer), 0);
    assert_int_equal(uv_timer_start(&f->timer, on_timer, UINT32_MAX, 0), 0);
    client_sockets_init(&f->sockets, &f->loop);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < f->n_clients; i++) {
        close_socket(&f->clients[i]);
        assert_int_equal(close(f->clients[i].fd), 0);
    }
    client_sockets_close(&f->sockets);
    uv_close((uv_handle_t *)&f->timer, NULL);
    assert_int_equal(uv_run(&f->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(f->n_closed, f->n_clients);
    certificates_close(f->sockets.certificates);
    authority_file_close(f->authority);
    free(f);
    return 0;
}

static void iterate(struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        (void)uv_run(&f->loop, UV_RUN_NOWAIT); /* The result says whether handles are left. */
    }
}

static void send_byte(const struct client *client, char byte)
{
    assert_int_equal(send(client->fd, &byte, 1, 0), 1);
}

static struct client *add_client(struct fixture *f, char first_byte)
{
    struct client *client = &f->clients[f->n_clients++];
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends), 0);
    client->fd = ends[0];
    client->server_fd = ends[1];
    assert_true(client_socket_open(&client->socket, &f->sockets, &f->loop, ends[1]));
    assert_true(client_socket_read(&client->socket, true));
    send_byte(client, first_byte);
    return client;
}

/* Connect @count clients that begin TLS, and run the iteration that queues them. */
static void queue_clients(struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        (void)add_client(f, '\x16');
    }
    iterate(f, 1);
}

static unsigned count_unread(const struct fixture *f)
{
    unsigned count = 0;

    for (unsigned i = 0; i < f->n_clients; i++) {
        int bytes = 0;

        assert_int_equal(ioctl(f->clients[i].server_fd, FIONREAD, &bytes), 0);
        count += bytes > 0;
    }
    return count;
}

static unsigned count_polled(const struct fixture *f)
{
    unsigned count = 0;

    for (unsigned i = 0; i < f->n_clients; i++) {
        count += uv_is_active((const uv_handle_t *)&f->clients[i].socket.tcp) != 0;
    }
    return count;
}

static void an_iteration_begins_one_handshake_and_polls_no_waiting_socket(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, CLIENTS);

    for (unsigned i = 0; i <= CLIENTS; i++) {
        assert_int_equal(f->n_handshakes, i);
        assert_int_equal(count_polled(f), i);
        assert_int_equal(count_unread(f), CLIENTS - i);
        iterate(f, 1);
    }
}

/* Two clients arrive for each that is served, so the queue only grows. */
static void the_oldest_and_the_newest_take_turns(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 8);

    for (unsigned oldest = 0; oldest < 8; oldest++) {
        unsigned newest;

        assert_false(f->clients[oldest].has_handshake);
        queue_clients(f, 2);
        assert_true(f->clients[oldest].has_handshake);
        newest = f->n_clients - 1;
        assert_false(f->clients[newest].has_handshake);
        queue_clients(f, 2);
        assert_true(f->clients[newest].has_handshake);
    }
}

static void later_steps_have_their_own_limit(void **state)
{
    const unsigned begun = CLIENT_SOCKET_STEPS + 1;
    struct fixture *f = *state;

    queue_clients(f, begun);
    iterate(f, begun);
    for (unsigned i = 0; i < begun; i++) {
        send_byte(&f->clients[i], '\x03');
    }
    queue_clients(f, 3);
    assert_int_equal(count_polled(f), 0);

    iterate(f, 1);
    assert_int_equal(f->n_handshakes, begun + 1);
    assert_int_equal(count_unread(f), 1 + 2);
    iterate(f, 1);
    assert_int_equal(f->n_handshakes, begun + 2);
    assert_int_equal(count_unread(f), 1);
}

static void departed_clients_get_no_handshake_and_have_their_own_limit(void **state)
{
    const unsigned departed = CLIENT_SOCKET_DEPARTURES + 1;
    struct fixture *f = *state;

    queue_clients(f, departed);
    for (unsigned i = 0; i < departed; i++) {
        assert_int_equal(shutdown(f->clients[i].fd, SHUT_WR), 0);
    }

    iterate(f, 1);
    assert_int_equal(f->n_closed, CLIENT_SOCKET_DEPARTURES);
    iterate(f, 1);
    assert_int_equal(f->n_closed, departed);
    assert_int_equal(f->n_handshakes, 0);
}

static void a_departed_client_does_not_use_up_the_turn(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 3);
    assert_int_equal(shutdown(f->clients[0].fd, SHUT_WR), 0);

    iterate(f, 1);

    assert_true(f->clients[0].is_closed);
    assert_true(f->clients[1].has_handshake);
    assert_int_equal(f->n_handshakes, 1);
}

static void a_closed_socket_leaves_its_queue(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 1);
    iterate(f, 1);
    send_byte(&f->clients[0], '\x03');
    queue_clients(f, 2);

    close_socket(&f->clients[0]);
    close_socket(&f->clients[1]);
    iterate(f, 2);

    assert_false(f->clients[1].has_handshake);
    assert_true(f->clients[2].has_handshake);
}

static void a_socket_that_stops_reading_waits_until_it_reads_again(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 1);

    assert_true(client_socket_read(&f->clients[0].socket, false));
    iterate(f, 2);
    assert_int_equal(f->n_handshakes, 0);
    assert_true(client_socket_read(&f->clients[0].socket, true));
    iterate(f, 2);
    assert_int_equal(f->n_handshakes, 1);
}

static void the_loop_sleeps_only_when_no_socket_is_queued(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 3);
    iterate(f, 1);
    assert_int_equal(uv_backend_timeout(&f->loop), 0);

    close_socket(&f->clients[1]);
    close_socket(&f->clients[2]);
    iterate(f, 1);
    assert_true(uv_backend_timeout(&f->loop) > 0);
}

static void the_wait_for_the_first_step_has_no_timeout(void **state)
{
    struct fixture *f = *state;

    queue_clients(f, 2);
    iterate(f, 1);

    assert_true(client_socket_is_stuck(&f->clients[0].socket, uv_now(&f->loop) + 101, 100));
    assert_false(client_socket_is_stuck(&f->clients[1].socket, uv_now(&f->loop) + 101, 100));
}

static void nothing_is_queued_without_certificates(void **state)
{
    struct fixture *f = *state;
    struct error error;

    certificates_close(f->sockets.certificates);
    assert_int_equal(
        certificates_open(&(struct certificates_options){0}, &f->sockets.certificates, &error),
        STATUS_OK);

    queue_clients(f, 2);

    assert_int_equal(f->clients[0].plain_bytes, 1);
    assert_int_equal(f->clients[1].plain_bytes, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_iteration_begins_one_handshake_and_polls_no_waiting_socket),
        TEST(the_oldest_and_the_newest_take_turns),
        TEST(later_steps_have_their_own_limit),
        TEST(departed_clients_get_no_handshake_and_have_their_own_limit),
        TEST(a_departed_client_does_not_use_up_the_turn),
        TEST(a_closed_socket_leaves_its_queue),
        TEST(a_socket_that_stops_reading_waits_until_it_reads_again),
        TEST(the_loop_sleeps_only_when_no_socket_is_queued),
        TEST(the_wait_for_the_first_step_has_no_timeout),
        TEST(nothing_is_queued_without_certificates),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
