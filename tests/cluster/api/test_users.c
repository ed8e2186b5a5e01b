/* An app's users on real nodes: their tokens go by the time of the cluster, headers that are meant
 * for others change nothing, and a stream lasts as long as its token. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/stream_client.h"
#include "tests/lib/cluster/users_fixture.h"

#define NS      "/v1/namespaces/default/"
#define HOUR_S  3600
#define GRACE_S 60 /* So much longer nodes take a token. */

static int open_users(void **state)
{
    *state = users_open();
    return 0;
}

static int start_users(void **state)
{
    struct users_fixture *f = users_open();

    users_start(f);
    *state = f;
    return 0;
}

static int close_users(void **state)
{
    users_close(*state);
    return 0;
}

/* --- Time --- */

/* For clock_shift.c. */
static void shift_clock(const struct cluster_node *node, int64_t shift_s)
{
    const int64_t values[2] = {shift_s, 0};
    int fd = open(node->clock_path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, values, sizeof values), sizeof values);
    assert_int_equal(close(fd), 0);
}

/* No node takes the token any more. */
static bool is_over(void *data)
{
    struct users_fixture *f = data;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        if (users_ask(f, i, NS "sessions/s1", f->headers) != 401) {
            return false;
        }
    }
    return true;
}

static void a_node_with_a_wrong_clock_takes_the_same_tokens(void **state)
{
    struct users_fixture *f = *state;

    f->cluster.preload = cluster_clock_shift_library();
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        shift_clock(&f->cluster.nodes[i], i == 1 ? HOUR_S : 0);
    }
    users_start(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_int_equal(users_ask(f, i, NS "sessions/s1", users_headers(f, "ann", 300)), 404);
        assert_int_equal(users_ask(f, i, NS "sessions/s1", users_headers(f, "ann", -300)), 401);
    }
    shift_clock(&f->cluster.nodes[1], -HOUR_S);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_int_equal(users_ask(f, i, NS "sessions/s1", users_headers(f, "bob", 300)), 404);
        assert_int_equal(users_ask(f, i, NS "sessions/s1", users_headers(f, "bob", -300)), 401);
    }
    f->passed = true;
}

static void a_token_ends_also_while_nobody_writes(void **state)
{
    struct users_fixture *f = *state;
    struct patience patience = patience_start();
    int life_s = test_is_full() ? 10 : 2;
    unsigned status;

    /* A token that ended before it arrived is followed by one that lives longer. */
    while ((status = users_ask(f, 0, NS "sessions/s1",
                               users_headers(f, "ann", life_s - GRACE_S))) == 401 &&
           patience_is_left(&patience, 0)) {
        life_s++;
    }
    assert_int_equal(status, 404);
    assert_true(await_condition(is_over, f));
    f->passed = true;
}

/* --- Headers of others --- */

static void headers_that_are_meant_for_others_change_nothing(void **state)
{
    static const char *const foreign[] = {
        "",
        "Authorization: Basic YW5uOnNlY3JldA==\r\n",
        "Authorization: Bearer ya29.a0AfH6SMB\r\n",
        "Authorization: Negotiate YII=\r\n",
    };
    struct users_fixture *f = *state;
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct jwt_issuer other;
    char of_other[1024];

    jwt_issuer_open(&other, "ES256", "k1");
    (void)snprintf(of_other, sizeof of_other, "Authorization: Bearer %s\r\n",
                   jwt_issuer_sign(&other, "{\"iss\":\"https://other.invalid\",\"aud\":\"shop\"}"));
    jwt_issuer_close(&other);
    for (unsigned i = 0; i < sizeof foreign / sizeof *foreign; i++) {
        assert_int_equal(users_ask(f, 0, NS "items", foreign[i]), 401);
    }
    assert_int_equal(users_ask(f, 0, NS "items", of_other), 401);

    /* Who comes without a token of ours may read from now on. */
    expect(&f->answer, &client, 201, "PUT", NS "items/cart/ann/1", users_headers(f, "ann", 300),
           "1");
    expect(&f->answer, &client, 200, "PUT", "/v1/tokens/anonymous", USERS_ADMIN,
           "{\"rights\":[\"read\"]}");
    for (unsigned i = 0; i < sizeof foreign / sizeof *foreign; i++) {
        assert_int_equal(users_ask(f, 0, NS "items", foreign[i]), 200);
    }
    assert_int_equal(users_ask(f, 0, NS "items", of_other), 200);
    http_client_close(&client);
    f->passed = true;
}

/* --- Streams --- */

/* Follow the session of ann until the node ends the answer; it is in f->answer then. */
static void follow(struct users_fixture *f, unsigned node, int ends_in_s, const char *last_id)
{
    struct http_client client = cluster_client(&f->cluster.nodes[node]);
    time_t last_s = time(NULL) + ends_in_s;
    char headers[sizeof f->headers + 128];

    (void)snprintf(headers, sizeof headers,
                   "%sAccept: text/event-stream\r\nLast-Event-ID: %s\r\nConnection: close\r\n",
                   users_headers(f, "ann", ends_in_s), last_id);
    expect(&f->answer, &client, 200, "GET", NS "sessions/s1/events", headers, NULL);
    assert_true(time(NULL) >= last_s + GRACE_S - 1); /* It did not end before. */
    http_client_close(&client);
}

static bool has_event(const struct users_fixture *f, unsigned seq)
{
    char line[32];

    (void)snprintf(line, sizeof line, "\nid: %u\n", seq);
    return strstr((const char *)f->answer.response.body.data, line) != NULL;
}

static void assert_continues_with_second_event(struct users_fixture *f, unsigned node)
{
    struct stream_client stream;
    char request[sizeof f->headers + 256];

    (void)snprintf(request, sizeof request,
                   "GET " NS "sessions/s1/events HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   "Accept: text/event-stream\r\nLast-Event-ID: 1\r\n%s\r\n",
                   users_headers(f, "ann", 300));
    stream_open(&stream, f->cluster.nodes[node].api_port, request);
    stream_expect(&stream, "}\n\n");
    buffer_append_byte(&stream.body, 0);
    assert_null(strstr((const char *)stream.body.data, "\nid: 1\n"));
    assert_non_null(strstr((const char *)stream.body.data, "\nid: 2\n"));
    stream_close(&stream);
}

static void a_stream_ends_with_its_token_and_goes_on_with_a_new_one(void **state)
{
    static const char event[] = "{\"events\":[{\"type\":\"t\",\"data\":1}],\"create\":{}}";
    struct users_fixture *f = *state;
    struct http_client client = cluster_client(&f->cluster.nodes[0]);

    expect(&f->answer, &client, 201, "POST", NS "sessions/s1/events", users_headers(f, "ann", 300),
           event);
    /* Nodes check the token after 10 to 15 s; with rounds, it outlives the first check. */
    follow(f, 0, (test_is_full() ? 20 : 9) - GRACE_S, "");
    assert_true(has_event(f, 1));
    expect(&f->answer, &client, 201, "POST", NS "sessions/s1/events", users_headers(f, "ann", 300),
           event);
    if (test_is_full()) {
        follow(f, 1, 10 - GRACE_S, "1");
        assert_false(has_event(f, 1));
        assert_true(has_event(f, 2));
    }
    assert_continues_with_second_event(f, 1);
    http_client_close(&client);
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_with_a_wrong_clock_takes_the_same_tokens, open_users,
                                        close_users),
        cmocka_unit_test_setup_teardown(a_token_ends_also_while_nobody_writes, start_users,
                                        close_users),
        cmocka_unit_test_setup_teardown(headers_that_are_meant_for_others_change_nothing,
                                        start_users, close_users),
        cmocka_unit_test_setup_teardown(a_stream_ends_with_its_token_and_goes_on_with_a_new_one,
                                        start_users, close_users),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
