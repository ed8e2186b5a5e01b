/* Two members whose names no name server answers any more: each is reached where it was before, or
 * where it came from. */
#include <netdb.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/net/address.h"
#include "tests/lib/raft/peer_fixture.h"

#define SILENT "silent.invalid"

/* Stands in for the resolver. Its threads end with the process. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    (void)port;
    (void)hints;
    (void)results;
    while (strcmp(host, SILENT) == 0) {
        (void)pause();
    }
    return EAI_NONAME;
}

static bool first_is_alone(struct peer_fixture *f)
{
    return !f->nodes[0].is_up;
}

static void meet_and_lose_the_second(struct peer_fixture *f)
{
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    f->nodes[0].looks_up = SILENT;
    peer_close_node(&f->nodes[1]);
    f->nodes[1].is_up = false;
    peer_run_until(f, first_is_alone);
}

static bool first_is_up(struct peer_fixture *f)
{
    return f->nodes[0].is_up;
}

static void a_member_that_restarts_is_reached_where_it_was(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t first = 1;
    char address[LIMIT_ADDRESS_BYTES + 1];

    memcpy(address, f->nodes[1].address, sizeof address);
    meet_and_lose_the_second(f);

    f->nodes[1].looks_up = SILENT; /* It cannot come by itself. */
    peer_open_node(&f->nodes[1], address);
    peers_set(f->nodes[1].peers, &first, 1);
    peer_run_until(f, peer_both_up);
}

static int listener;

/* A dial came, and found nobody. */
static bool was_tried(struct peer_fixture *f)
{
    int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    (void)f;
    if (fd >= 0) {
        (void)close(fd);
    }
    return fd >= 0;
}

static void listen_instead_of(const struct peer_node *node)
{
    struct sockaddr_storage socket_address;
    struct address address;
    int yes = 1;

    assert_int_equal(
        address_parse(slice_of_string(node->address), ADDRESS_REMOTE, 0, &address, NULL),
        STATUS_OK);
    assert_true(address_is_literal(&address, &socket_address));
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&socket_address, sizeof(struct sockaddr_in)),
                     0);
    assert_int_equal(listen(listener, 8), 0);
}

static void a_member_that_is_away_for_longer_is_reached_where_it_was(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t first = 1;
    char address[LIMIT_ADDRESS_BYTES + 1];

    memcpy(address, f->nodes[1].address, sizeof address);
    meet_and_lose_the_second(f);
    listen_instead_of(&f->nodes[1]);
    peer_run_until(f, was_tried);
    peer_run_until(f, was_tried);
    (void)close(listener);

    f->nodes[1].looks_up = SILENT;
    peer_open_node(&f->nodes[1], address);
    peers_set(f->nodes[1].peers, &first, 1);
    peer_run_until(f, peer_both_up);
}

static void a_member_that_moved_is_reached_where_it_came_from(void **state)
{
    struct peer_fixture *f = *state;
    const uint64_t first = 1;

    meet_and_lose_the_second(f);

    peer_open_node(&f->nodes[1], "127.0.0.1:0");
    peers_set(f->nodes[1].peers, &first, 1);
    peer_run_until(f, first_is_up);
}

static void nodes_that_all_restart_find_each_other_where_they_were(void **state)
{
    struct peer_fixture *f = *state;
    struct known_places *places = known_places_open("/nonexistent/addresses");
    struct sockaddr_storage socket_address;
    struct address address;

    assert_int_equal(
        address_parse(slice_of_string(f->nodes[0].address), ADDRESS_REMOTE, 0, &address, NULL),
        STATUS_OK);
    assert_true(address_is_literal(&address, &socket_address));
    known_places_note(places, 1, &socket_address);
    f->nodes[0].looks_up = SILENT;
    f->nodes[1].looks_up = SILENT;
    f->nodes[1].places = places;
    peer_close_node(&f->nodes[1]);
    peer_open_node(&f->nodes[1], "127.0.0.1:0");

    peer_meet(f);
    peer_run_until(f, peer_both_up);
    peer_close_node(&f->nodes[1]);
    known_places_close(places);
}

struct outcome {
    bool is_done;
    uint64_t id; /* Of who welcomed; 0: nobody. */
};

static void on_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                       const struct error *error)
{
    struct outcome *outcome = data;

    (void)error;
    outcome->is_done = true;
    outcome->id = channel == NULL ? 0 : welcome->id;
    channel_close(channel);
}

static unsigned recall_the_second(void *data, uint64_t id,
                                  struct sockaddr_storage sockets[DIAL_RECALLED])
{
    const struct peer_fixture *f = data;
    struct address address;

    assert_int_equal(id, 1);
    assert_int_equal(
        address_parse(slice_of_string(f->nodes[1].address), ADDRESS_REMOTE, 0, &address, NULL),
        STATUS_OK);
    assert_true(address_is_literal(&address, sockets));
    return 1;
}

static void a_node_that_has_the_address_of_another_now_is_passed_over(void **state)
{
    struct peer_fixture *f = *state;
    const struct frame frame = peer_good_hello(PURPOSE_BULK);
    const uint64_t second = 2;
    struct outcome outcome = {.is_done = false};
    const struct dial_options options = {.address = f->nodes[0].address,
                                         .hello = &frame.hello,
                                         .data = &outcome,
                                         .cb = on_dialled,
                                         .recall_data = f,
                                         .recall = recall_the_second};
    struct dial *dial;

    peers_set(f->nodes[0].peers, &second, 1);
    assert_int_equal(dial_start(&f->loop, &options, &dial, NULL), STATUS_OK);
    while (!outcome.is_done) {
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }

    assert_int_equal(outcome.id, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, peer_setup, peer_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_that_restarts_is_reached_where_it_was),
        TEST(a_member_that_is_away_for_longer_is_reached_where_it_was),
        TEST(a_member_that_moved_is_reached_where_it_came_from),
        TEST(nodes_that_all_restart_find_each_other_where_they_were),
        TEST(a_node_that_has_the_address_of_another_now_is_passed_over),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* As in the daemon: libuv writes with write(). */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
