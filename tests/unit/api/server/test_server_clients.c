/* The server and clients that are slow, silent, gone, or still waiting when it ends. */
#include <fcntl.h>
#include <malloc.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "api/server/connection.h"
#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/server_fixture.h"
#include "tests/lib/base/patience.h"

#define BIG_BYTES  (1u << 20)
#define HUGE_BYTES (16u << 20)

/* Keeps what was given up reachable for the leak checker. */
static struct request *abandoned;

static void big(struct request *request)
{
    struct response response = {.status = 200};

    memset(buffer_extend(&response.body, BIG_BYTES), 'b', BIG_BYTES);
    request_respond(request, &response);
}

/* More than the system buffers for a client that does not read. */
static void huge(struct request *request)
{
    struct response response = {.status = 200, .is_of_read = true};

    memset(buffer_extend(&response.body, HUGE_BYTES), 'h', HUGE_BYTES);
    request_respond(request, &response);
}

const struct route routes[] = {
    {.pattern = "/echo", .post = {server_echo, RIGHT_FREE}, .put = {server_echo, RIGHT_FREE}},
    {.pattern = "/big", .get = {big, RIGHT_FREE}},
    {.pattern = "/huge", .get = {huge, RIGHT_FREE}},
    {.pattern = "/keep", .get = {server_keep, RIGHT_FREE}},
    {.pattern = "/answer", .post = {server_answer_kept, RIGHT_FREE}},
    {.pattern = "/livez", .get = {livez_get, RIGHT_FREE}, .local = true},
    {.pattern = "/metrics", .get = {metrics_get, RIGHT_FREE}, .local = true},
    {.pattern = NULL},
};

/* Start a server with @times, and connect to it. A TLS handshake has to fit into head_ms, too, so
 * that is doubled until a first request gets through. */
static int connect_in_time(struct connection_times *times, struct server **server)
{
    for (;; times->head_ms *= 2) {
        struct answers answers = {0};
        int fd;

        assert_true(times->head_ms < PATIENCE_MS);
        *server = server_start(&(struct server_options){.times = times});
        fd = client_connect(server_port(*server));
        if (send(fd, LIVEZ, strlen(LIVEZ), MSG_NOSIGNAL) > 0 &&
            client_answer(fd, &answers) == 200) {
            buffer_close(&answers.bytes);
            return fd;
        }
        assert_non_null(client_cover);
        client_close(fd, &answers);
        server_stop(*server);
    }
}

static void slow_requests_time_out(void **state)
{
    static const char *const starts[] = {
        "GET /liv",
        "GET /livez HTTP/1.1\r\nHost:",
        "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 10\r\n\r\na",
        "POST /echo HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n",
    };
    struct connection_times times = server_patient_times();

    (void)state;
    times.head_ms = 100;
    times.body_grace_ms = 100;
    times.body_rate = 1000000;
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        struct answers answers = {0};
        struct server *server;
        int fd = connect_in_time(&times, &server);

        client_send(fd, starts[i]);
        assert_int_equal(client_answer(fd, &answers), 408);
        client_assert_end(fd, &answers);
        client_close(fd, &answers);
        server_stop(server);
    }
}

static void idle_connections_are_closed_without_a_word(void **state)
{
    struct connection_times times = server_patient_times();
    struct server *server;
    struct answers answers = {0};
    int fd;

    (void)state;
    times.idle_ms = 100;
    server = server_start(&(struct server_options){.times = &times});
    fd = client_connect(server_port(server));
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    server_stop(server);
}

static size_t allocated_bytes(void)
{
    struct mallinfo2 info = mallinfo2();

    return info.uordblks + info.hblkhd;
}

static void idle_clients_take_little_memory(void **state)
{
    const size_t body_bytes = 60000;
    const size_t most_bytes = 16384; /* Of one that is idle, with the ends of both sides. */
    struct connection_times times = server_patient_times();
    struct server *server = server_start(&(struct server_options){.times = &times});
    struct buffer request = BUFFER_EMPTY;
    size_t before = allocated_bytes();
    struct patience patience = patience_start();
    int fds[64];

    (void)state;
    buffer_append_format(&request, "POST /echo HTTP/1.1\r\n" HOST "Content-Length: %zu\r\n\r\n",
                         body_bytes);
    memset(buffer_extend(&request, body_bytes), 'a', body_bytes);
    for (unsigned i = 0; i < 64; i++) {
        struct answers answers = {0};

        fds[i] = client_connect(server_port(server));
        client_send_bytes(fds[i], request.data, request.size);
        assert_int_equal(client_answer(fds[i], &answers), 200);
        buffer_close(&answers.bytes);
    }
    buffer_close(&request);
    while (allocated_bytes() > before + 64 * most_bytes) {
        server_turn(server_port(server), &patience);
    }
    for (unsigned i = 0; i < 64; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
    server_stop(server);
}

/* First one that was never used, then the one that was idle for longest. */
static void a_new_client_takes_the_place_of_an_idle_one(void **state)
{
    struct connection_times times = server_patient_times();
    struct answers answers[4] = {0};
    struct server *server;
    int fds[4];

    (void)state;
    times.spare_ms = 0;
    server = server_start(&(struct server_options){.max_connections = 2, .times = &times});
    for (unsigned i = 0; i < 4; i++) {
        fds[i] = client_connect(server_port(server));
        if (i != 1) {
            client_send(fds[i], LIVEZ);
            assert_int_equal(client_answer(fds[i], &answers[i]), 200);
        }
    }
    client_assert_end(fds[1], &answers[1]);
    client_assert_end(fds[0], &answers[0]);
    client_send(fds[2], LIVEZ);
    assert_int_equal(client_answer(fds[2], &answers[2]), 200);
    for (unsigned i = 0; i < 4; i++) {
        client_close(fds[i], &answers[i]);
    }
    server_stop(server);
}

/* The Helm chart's liveness probe relies on this. */
static void a_full_node_answers_livez_on_its_metrics_address(void **state)
{
    struct connection_times times = server_patient_times();
    struct answers answers = {0};
    struct server *server;
    int fd;

    (void)state;
    times.spare_ms = PATIENCE_MS; /* An idle connection then keeps its place, as a stream does. */
    server = server_start(&(struct server_options){
        .max_connections = 1, .metrics_address = "127.0.0.1:0", .times = &times});
    fd = client_connect(server_port(server));
    client_send(fd, LIVEZ);
    assert_int_equal(client_answer(fd, &answers), 200);

    assert_int_equal(client_ask(server_port(server), LIVEZ), 503);
    assert_int_equal(client_ask(server_metrics_port(server), LIVEZ), 200);

    client_close(fd, &answers);
    server_stop(server);
}

#define FILES          256u
#define FILES_FOR_NODE 60u /* Of them, for its log and all that it opens besides. */

/* What the metrics in @answers say. */
static unsigned long shown_limit(const struct answers *answers)
{
    static const char name[] = "\nholdfast_http_connections_limit ";
    const char *line = memmem(answers->body.data, answers->body.size, name, strlen(name));

    assert_non_null(line);
    return strtoul(line + strlen(name), NULL, 10);
}

/* Idle clients of the API or of the metrics. Their ends are files of this process, too. */
static void assert_files_left(bool are_watching)
{
    struct connection_times times = server_patient_times();
    struct answers answers[FILES] = {0};
    int spare[FILES_FOR_NODE];
    struct rlimit before;
    struct server *server;
    int fds[FILES];
    unsigned n = 0;
    unsigned status;
    unsigned port;

    times.spare_ms = PATIENCE_MS;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){FILES, before.rlim_max}), 0);
    server =
        server_start(&(struct server_options){.times = &times, .metrics_address = "127.0.0.1:0"});
    port = are_watching ? server_metrics_port(server) : server_port(server);
    do {
        fds[n] = client_connect(port);
        client_send(fds[n], LIVEZ);
        status = client_answer(fds[n], &answers[n]);
        n++;
    } while (status == 200 && n < FILES);

    assert_int_equal(status, 503);
    assert_true(n > 10);
    if (!are_watching) {
        client_send(fds[0], "GET /metrics HTTP/1.1\r\n" HOST "\r\n");
        assert_int_equal(client_answer(fds[0], &answers[0]), 200);
        /* The other ends, which are here, take descriptors from one or two of them. */
        assert_in_range(shown_limit(&answers[0]), n - 4, n);
        assert_int_equal(client_ask(server_metrics_port(server), LIVEZ), 200);
    }
    for (unsigned i = 0; i < FILES_FOR_NODE; i++) {
        spare[i] = open("/dev/null", O_RDONLY | O_CLOEXEC);
        assert_true(spare[i] >= 0);
    }
    for (unsigned i = 0; i < FILES_FOR_NODE; i++) {
        assert_int_equal(close(spare[i]), 0);
    }
    for (unsigned i = 0; i < n; i++) {
        client_close(fds[i], &answers[i]);
    }
    server_stop(server);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
}

static void clients_leave_files_to_the_node(void **state)
{
    (void)state;
    assert_files_left(false);
    assert_files_left(true);
}

/* It sends requests for 2 GiB and reads nothing: the server stops reading, then cuts it off. */
static void a_client_that_never_reads_is_cut_off(void **state)
{
    static const char request[] = "GET /big HTTP/1.1\r\n" HOST "\r\n";
    struct connection_times times = server_patient_times();
    struct server *server;
    struct patience patience = patience_start();
    int fd;

    (void)state;
    times.write_ms = 100;
    server = server_start(&(struct server_options){.times = &times});
    fd = client_connect(server_port(server));
    for (unsigned sent = 1; send(fd, request, sizeof(request) - 1, MSG_NOSIGNAL) > 0; sent++) {
        assert_int_equal(client_ask(server_port(server), LIVEZ), 200);
        /* A fast machine sends them all within the server's time limit. */
        assert_true(sent < 2048 || patience_pause(&patience, 0));
    }
    assert_int_equal(close(fd), 0);
    server_stop(server);
}

static void large_answers_that_nobody_reads_are_bounded(void **state)
{
    static const char request[] = "GET /huge HTTP/1.1\r\n" HOST "\r\n";
    struct connection_times times = server_patient_times();
    struct server *server = server_start(
        &(struct server_options){.times = &times, .max_answer_bytes = HUGE_BYTES + 1000});
    unsigned port = server_port(server);
    int fd = client_connect(port);
    struct patience patience = patience_start();
    char first;

    (void)state;
    client_send(fd, request);
    assert_int_equal(recv(fd, &first, 1, 0), 1);

    assert_int_equal(client_ask(port, request), 503);
    assert_int_equal(client_ask(port, "GET /big HTTP/1.1\r\n" HOST "\r\n"), 200);
    assert_int_equal(close(fd), 0);
    while (client_ask(port, request) != 200) {
        assert_true(patience_is_left(&patience, 0));
    }
    server_stop(server);
}

static void a_client_that_is_done_sending_is_answered(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, KEEP LIVEZ);
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    server_answer_when_kept(server_port(server));

    assert_int_equal(client_answer(fd, &answers), 200);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    server_stop(server);
}

static void a_request_that_is_cut_short_is_malformed(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, "PUT /echo HTTP/1.1\r\n" HOST "Content-Length: 9\r\n\r\nabc");
    assert_int_equal(shutdown(fd, SHUT_WR), 0);

    assert_int_equal(client_answer(fd, &answers), 400);
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    server_stop(server);
}

static void a_request_outlives_its_client(void **state)
{
    const struct linger hard = {.l_onoff = 1, .l_linger = 0};
    struct server *server = server_start_plain();
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, KEEP);
    server_await(server_port(server), &server_kept.count, 1);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &hard, sizeof(hard)), 0);
    assert_int_equal(close(fd), 0); /* A reset, before the next connection is made. */
    server_await(server_port(server), &server_kept.n_gone, 1);
    server_answer_when_kept(server_port(server));

    assert_true(atomic_load(&server_kept.was_gone));
    assert_int_equal(atomic_load(&server_kept.n_gone), 1);
    server_stop(server);
}

static void what_is_in_flight_is_answered_before_the_end(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct answers answers = {0};
    struct answers idle_answers = {0};
    struct answers other_answers = {0};
    int fd = client_connect(port);
    int idle = client_connect(port);
    int other = client_connect(port);

    (void)state;
    client_send(other, LIVEZ "POST /answer HT");
    assert_int_equal(client_answer(other, &other_answers), 200);
    client_send(fd, KEEP LIVEZ);
    server_await(port, &server_kept.count, 1);
    server_drain(server);
    client_assert_end(idle, &idle_answers);
    assert_int_equal(client_connect(port), -1);
    client_send(other, "TP/1.1\r\n" HOST "\r\n");

    assert_int_equal(client_answer(other, &other_answers), 204);
    assert_true(answers_head_has(&other_answers, "Connection: close\r\n"));
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_true(slice_equals_string(answers.body, "kept"));
    assert_true(answers_head_has(&answers, "Connection: close\r\n"));
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    client_close(idle, &idle_answers);
    client_close(other, &other_answers);
    server_close(server, PATIENCE_MS);
}

/* Its memory stays, as the handler may still answer. */
static void a_request_that_is_never_answered_does_not_hold_up_the_end(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, KEEP);
    server_await(server_port(server), &server_kept.count, 1);
    server_drain(server);
    server_close(server, 50);

    client_assert_end(fd, &answers);
    assert_true(request_is_gone(server_kept.newest));
    abandoned = server_kept.newest;
    client_close(fd, &answers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(slow_requests_time_out, server_reset),
        cmocka_unit_test_setup(idle_connections_are_closed_without_a_word, server_reset),
        cmocka_unit_test_setup(a_new_client_takes_the_place_of_an_idle_one, server_reset),
        cmocka_unit_test_setup(a_full_node_answers_livez_on_its_metrics_address, server_reset),
        cmocka_unit_test_setup(a_client_that_never_reads_is_cut_off, server_reset),
        cmocka_unit_test_setup(large_answers_that_nobody_reads_are_bounded, server_reset),
        cmocka_unit_test_setup(a_client_that_is_done_sending_is_answered, server_reset),
        cmocka_unit_test_setup(a_request_that_is_cut_short_is_malformed, server_reset),
        cmocka_unit_test_setup(what_is_in_flight_is_answered_before_the_end, server_reset),
        cmocka_unit_test_setup(a_request_that_is_never_answered_does_not_hold_up_the_end,
                               server_reset),
    };
    /* The threads that speak TLS for clients use this process's memory and files, and do not pass
     * a reset on. */
    const struct CMUnitTest without_tls[] = {
        cmocka_unit_test_setup(idle_clients_take_little_memory, server_reset),
        cmocka_unit_test_setup(clients_leave_files_to_the_node, server_reset),
        cmocka_unit_test_setup(a_request_outlives_its_client, server_reset),
    };
    int n_failed;

    /* The daemon ignores it too: a broken connection is a status. */
    (void)signal(SIGPIPE, SIG_IGN);
    n_failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (client_cover == NULL) {
        n_failed += cmocka_run_group_tests(without_tls, NULL, NULL);
    }
    return n_failed;
}
