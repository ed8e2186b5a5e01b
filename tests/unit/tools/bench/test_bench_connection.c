/* The benchmark's connections to a TLS server that does not respond. */
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tools/bench/bench_connection.h"

#define CONNECTIONS (3 * BENCH_HANDSHAKES_PER_TURN + 1)

struct fixture {
    uv_loop_t loop;
    int listener;
    struct sockaddr_in address;
    struct endpoints endpoints;
    struct bench_connections all;
    struct bench_connection connections[CONNECTIONS];
};

static void on_broken(struct bench_connection *connection, enum bench_breach breach)
{
    (void)connection;
    fail_msg("a connection broke: %d", (int)breach);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    socklen_t size = sizeof f->address;
    struct sockaddr *address;
    struct error error;

    assert_non_null(f);
    address = (struct sockaddr *)&f->address;
    f->address.sin_family = AF_INET;
    f->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    f->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(f->listener, address, size), 0);
    assert_int_equal(listen(f->listener, CONNECTIONS), 0);
    assert_int_equal(getsockname(f->listener, address, &size), 0);
    f->endpoints.count = 1;
    f->endpoints.list[0] = (struct address){.scheme = ADDRESS_HTTPS, .host = "127.0.0.1"};
    assert_int_equal(uv_loop_init(&f->loop), 0);
    f->all.loop = &f->loop;
    f->all.on_broken = on_broken;
    bench_connections_init(&f->all);
    assert_int_equal(bench_connections_trust(&f->all, &f->endpoints, &error), STATUS_OK);
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        bench_connection_open(&f->connections[i], &f->all, address, &f->endpoints.list[0]);
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < CONNECTIONS; i++) {
        bench_connection_close(&f->connections[i]);
    }
    assert_int_equal(uv_run(&f->loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        bench_connection_free(&f->connections[i]);
    }
    bench_connections_free(&f->all);
    assert_int_equal(close(f->listener), 0);
    free(f);
    return 0;
}

static unsigned count_begun(const struct fixture *f)
{
    unsigned n = 0;

    for (unsigned i = 0; i < CONNECTIONS; i++) {
        n += f->connections[i].tls != NULL ? 1 : 0;
    }
    return n;
}

static void run_until_begun(struct fixture *f, unsigned n)
{
    struct patience patience = patience_start();

    for (unsigned before = count_begun(f); before < n; before = count_begun(f)) {
        assert_true(patience_pause(&patience, before));
        (void)uv_run(&f->loop, UV_RUN_NOWAIT); /* One turn. */
        assert_in_range(count_begun(f) - before, 0, BENCH_HANDSHAKES_PER_TURN);
    }
}

static void all_handshakes_begin_but_only_a_few_in_each_turn(void **state)
{
    run_until_begun(*state, CONNECTIONS);
}

static void closing_the_first_waiting_connection_does_not_stop_the_others(void **state)
{
    struct fixture *f = *state;
    struct link *first;

    run_until_begun(f, 1);
    first = queue_first(&f->all.waiting);
    assert_non_null(first);
    bench_connection_close(CONTAINER_OF(first, struct bench_connection, link));
    run_until_begun(f, CONNECTIONS - 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_handshakes_begin_but_only_a_few_in_each_turn),
        TEST(closing_the_first_waiting_connection_does_not_stop_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
