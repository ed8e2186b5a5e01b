#include "base/net/acceptor.h"

#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <netinet/in.h>

#include "tests/lib/api/client.h"

struct fixture {
    uv_loop_t loop;
    struct acceptor acceptor;
    int accepted; /* -1: none yet. */
    bool is_closed;
};

static void on_connection(void *data, int fd)
{
    struct fixture *f = data;

    assert_int_equal(f->accepted, -1);
    f->accepted = fd;
}

static void on_closed(void *data)
{
    struct fixture *f = data;

    f->is_closed = true;
}

static void open_fixture(struct fixture *f)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct error error;

    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof address), 0);
    f->accepted = -1;
    f->is_closed = false;
    f->acceptor.data = f;
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(acceptor_open(&f->acceptor, &f->loop, fd, 8, on_connection, &error),
                     STATUS_OK);
}

static void close_fixture(struct fixture *f)
{
    acceptor_close(&f->acceptor, on_closed);
    assert_int_equal(uv_run(&f->loop, UV_RUN_DEFAULT), 0);
    assert_true(f->is_closed);
    assert_int_equal(uv_loop_close(&f->loop), 0);
}

/* The lowest one that is free. */
static int next_descriptor(void)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
    return fd;
}

static void a_connection_without_a_descriptor_waits_and_is_taken_later(void **state)
{
    struct fixture f;
    struct rlimit before;
    struct pollfd events;
    char byte = 'a';
    int client;

    (void)state;
    open_fixture(&f);
    client = client_connect(acceptor_port(&f.acceptor));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)next_descriptor(), before.rlim_max}), 0);
    (void)uv_run(&f.loop, UV_RUN_ONCE);
    assert_int_equal(f.accepted, -1);
    /* The loop sleeps until the time has come, whatever the client does. */
    events = (struct pollfd){.fd = uv_backend_fd(&f.loop), .events = POLLIN};
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    assert_int_equal(poll(&events, 1, 0), 0);

    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    while (f.accepted < 0) {
        assert_int_not_equal(uv_run(&f.loop, UV_RUN_ONCE), 0);
    }
    assert_int_equal(write(f.accepted, &byte, 1), 1);
    assert_int_equal(read(client, &byte, 1), 1);
    assert_int_equal(close(f.accepted), 0);
    assert_int_equal(close(client), 0);
    close_fixture(&f);
}

static void what_cannot_listen_is_told(void **state)
{
    struct acceptor acceptor = {0};
    struct error error;
    uv_loop_t loop;
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(acceptor_open(&acceptor, &loop, fd, 8, on_connection, &error), STATUS_IO);
    acceptor_close(&acceptor, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_without_a_descriptor_waits_and_is_taken_later),
        cmocka_unit_test(what_cannot_listen_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
