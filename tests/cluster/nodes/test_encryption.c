/* The keys of a cluster come, and are replaced, while clients write: no write fails. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/ssl.h>

#include "base/net/authority_file.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define HANDSHAKES test_rounds(500, 3000)
#define RATE_MS    1 /* One in each millisecond. */
#define YEAR_S     31557600ll

#define ENCRYPTED "encrypted=yes"

/* How often nodes have connected encrypted, and how often they should have. */
struct connections {
    struct cluster *cluster;
    unsigned wanted[CLUSTER_NODES];
};

/* Each node is to connect to both others from now on. */
static struct connections expect_connections(struct cluster *cluster)
{
    struct connections connections = {.cluster = cluster};

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        connections.wanted[i] =
            cluster_log_count(&cluster->nodes[i], ENCRYPTED) + CLUSTER_NODES - 1;
    }
    return connections;
}

static void await_connections(struct connections *connections)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_log_lines_soon(&connections->cluster->nodes[i], ENCRYPTED, connections->wanted[i]);
    }
}

static void an_open_cluster_is_encrypted_and_its_key_replaced(void **state)
{
    struct under_load *f = *state;
    struct cluster *cluster = &f->cluster;
    struct connections connections = expect_connections(cluster);
    struct authority *first = authority_new();
    struct authority *both;
    struct authority *second;

    assert_int_equal(authority_extend(first, &both, NULL), STATUS_OK);
    assert_int_equal(authority_reduce(both, &second, NULL), STATUS_OK);
    cluster_give_authority(cluster, first);
    await_connections(&connections);
    under_load_goes_on(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f, i, NULL); /* From now on it takes no plain connection. */
    }

    cluster_give_authority(cluster, both);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_log_soon(&cluster->nodes[i], "reloaded the authority keys=2");
    }
    connections = expect_connections(cluster);
    cluster_give_authority(cluster, second);
    await_connections(&connections);
    under_load_goes_on(f);
    under_load_verify(f);
    authority_release(second);
    authority_release(both);
    authority_release(first);
    f->passed = true;
}

/* --- Strangers --- */

static void greet(struct buffer *bytes)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    BIO *out = BIO_new(BIO_s_mem());
    char *text;
    long size;

    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), out);
    assert_int_equal(SSL_connect(ssl), -1); /* It waits for an answer. */
    size = BIO_get_mem_data(out, &text);
    buffer_append(bytes, text, (size_t)size);
    SSL_free(ssl);
    SSL_CTX_free(context);
}

static void knock(const struct cluster_node *node, const struct buffer *greeting)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)node->peer_port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    (void)send(fd, greeting->data, greeting->size, MSG_NOSIGNAL); /* It may have been cut. */
    assert_int_equal(close(fd), 0);
}

static void strangers_at_the_door_part_no_members(void **state)
{
    struct under_load *f = *state;
    struct buffer greeting = BUFFER_EMPTY;
    unsigned lost[CLUSTER_NODES];

    greet(&greeting);
    under_load_goes_on(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        lost[i] = cluster_log_count(&f->cluster.nodes[i], "lost connection");
    }
    for (unsigned i = 0; i < HANDSHAKES; i++) {
        knock(&f->cluster.nodes[f->leader], &greeting);
        pause_ms(RATE_MS);
    }
    under_load_goes_on(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_int_equal(cluster_log_count(&f->cluster.nodes[i], "lost connection"), lost[i]);
    }
    under_load_verify(f);
    buffer_close(&greeting);
    f->passed = true;
}

/* --- Clocks --- */

/* For clock_shift.c. */
static void shift_clock(const struct cluster_node *node, int64_t shift_s)
{
    const int64_t values[2] = {shift_s, 0};
    int fd = open(node->clock_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, values, sizeof values), sizeof values);
    assert_int_equal(close(fd), 0);
}

/* Nothing that nodes show each other has a date. */
static void nodes_of_different_years_agree(void **state)
{
    struct under_load *f = *state;

    f->cluster.preload = cluster_clock_shift_library();
    shift_clock(&f->cluster.nodes[0], -7 * YEAR_S);
    shift_clock(&f->cluster.nodes[2], 34 * YEAR_S);
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    under_load_goes_on(f);
    under_load_verify(f);
    f->passed = true;
}

/* --- Fixtures --- */

static int set_up_open(void **state)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = test_is_full() ? NULL : "--reload-interval=1";
    }
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    return 0;
}

static int set_up_encrypted(void **state)
{
    struct under_load *f;

    assert_int_equal(setenv("HOLDFAST_TEST_AUTHORITY", "1", 1), 0);
    f = under_load_open(NULL);
    assert_int_equal(unsetenv("HOLDFAST_TEST_AUTHORITY"), 0);
    *state = f;
    return 0;
}

static int prepare_encrypted(void **state)
{
    assert_int_equal(setenv("HOLDFAST_TEST_AUTHORITY", "1", 1), 0);
    *state = under_load_prepare();
    assert_int_equal(unsetenv("HOLDFAST_TEST_AUTHORITY"), 0);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_open_cluster_is_encrypted_and_its_key_replaced,
                                        set_up_open, under_load_teardown),
        cmocka_unit_test_setup_teardown(strangers_at_the_door_part_no_members, set_up_encrypted,
                                        under_load_teardown),
        cmocka_unit_test_setup_teardown(nodes_of_different_years_agree, prepare_encrypted,
                                        under_load_teardown),
    };

    (void)unsetenv("HOLDFAST_TEST_AUTHORITY"); /* Each test says itself what there is. */

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
