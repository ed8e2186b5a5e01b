/* Pages that follow sessions on all nodes while leaders are killed: each sees each event once and
 * in order, and ends with the log as it is, and with the draft of what is being written. None is
 * ever told what a browser gives up on. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <cmocka.h>
#include <jansson.h>
#include <llhttp.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/event_log_client.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/load/under_load.h"

#define NS            "/v1/namespaces/default/sessions/"
#define FOLLOWERS     100u
#define KILLS         test_rounds(2, 6)
#define ANSWERS       test_rounds(1, 4) /* That are written before a kill, ... */
#define ANSWERS_AFTER test_rounds(1, 2) /* ... and after it. */
#define CHANGE_MS     20u               /* Between two changes of the log that is also cut. */
#define PARTS         30u               /* Of a draft, before its event is appended. */
#define RETURN_MS     100u
#define READ_SIZE     65536u

struct follower {
    const char *session;
    unsigned node;
    struct http_client wire;
    bool is_there;
    uint64_t return_ms;
    unsigned n_connections;
    llhttp_t parser;
    struct event_log_client client;
};

struct page_test {
    struct under_load *load;
    struct follower followers[FOLLOWERS];
    struct pollfd polled[FOLLOWERS];
    llhttp_settings_t settings;
    uint64_t random;
    uint64_t newest; /* Event of the log that is cut. */
    unsigned answer; /* The number of the event that is being written, ... */
    unsigned parts;  /* ... and how many parts its draft has. */
};

/* --- Followers --- */

static int on_head(llhttp_t *parser)
{
    if (parser->status_code != 200) {
        fail_msg("a browser gives up on the status %u", (unsigned)parser->status_code);
    }
    return 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct follower *follower = parser->data;

    event_log_client_take(&follower->client, slice_of((const uint8_t *)at, size));
    return 0;
}

/* A node without a leader ends the stream and keeps the connection open. A browser reconnects. */
static int on_end(llhttp_t *parser)
{
    (void)parser;
    return HPE_PAUSED;
}

static void go_away(struct follower *follower)
{
    http_client_close(&follower->wire);
    event_log_client_return(&follower->client);
    follower->is_there = false;
    follower->node = (follower->node + 1) % CLUSTER_NODES;
    follower->return_ms = now_ms() + RETURN_MS;
}

static void come(struct page_test *test, struct follower *follower)
{
    char request[256];
    int size = snprintf(request, sizeof request,
                        "GET " NS "%s/events HTTP/1.1\r\nHost: h\r\nAccept: text/event-stream\r\n"
                        "Last-Event-ID: %llu\r\n\r\n",
                        follower->session, (unsigned long long)follower->client.last_id);

    follower->wire = cluster_client(&test->load->cluster.nodes[follower->node]);
    follower->is_there =
        http_connect(&follower->wire) &&
        http_send(&follower->wire, slice_of((const uint8_t *)request, (size_t)size));
    if (!follower->is_there) {
        go_away(follower);
        return;
    }
    follower->n_connections++;
    llhttp_init(&follower->parser, HTTP_RESPONSE, &test->settings);
    follower->parser.data = follower;
}

static void read_more(struct follower *follower)
{
    static char bytes[READ_SIZE];
    ssize_t got = recv(follower->wire.fd, bytes, sizeof bytes, MSG_DONTWAIT);

    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (got <= 0 || llhttp_execute(&follower->parser, bytes, (size_t)got) != HPE_OK) {
        go_away(follower);
    }
}

/* A while of what all of them do. */
static void follow(struct page_test *test, unsigned duration_ms)
{
    uint64_t end = now_ms() + duration_ms;

    while (now_ms() < end) {
        for (unsigned i = 0; i < FOLLOWERS; i++) {
            struct follower *follower = &test->followers[i];

            if (!follower->is_there && now_ms() >= follower->return_ms) {
                come(test, follower);
            }
            test->polled[i] = (struct pollfd){.fd = follower->is_there ? follower->wire.fd : -1,
                                              .events = POLLIN};
        }
        assert_true(poll(test->polled, FOLLOWERS, 5) >= 0 || errno == EINTR);
        for (unsigned i = 0; i < FOLLOWERS; i++) {
            if (test->polled[i].revents != 0) {
                read_more(&test->followers[i]);
            }
        }
    }
}

/* --- The log that is cut --- */

/* Which fails now and then, as the node or its leader was killed. */
static void change_log(struct page_test *test)
{
    unsigned draw = (unsigned)(random_next(&test->random) >> 16);
    struct http_client client = cluster_client(&test->load->cluster.nodes[draw % CLUSTER_NODES]);
    struct http_response response = {0};
    uint64_t back = draw / 8 % 5;
    char target[128];
    const char *last;

    (void)snprintf(target, sizeof target, NS "cut/events?%s=%llu",
                   draw % 2 == 0 ? "after_seq" : "before_seq",
                   (unsigned long long)(test->newest > back ? test->newest - back : 0));
    if (draw / 64 % 4 == 0
            ? http_call(&client, &response, "DELETE", target, NULL, NULL) == HTTP_ANSWERED
            : http_call(&client, &response, "POST", NS "cut/events", NULL,
                        "{\"events\":[{\"type\":\"t\",\"data\":1}]}") == HTTP_ANSWERED) {
        last = strstr((const char *)response.body.data, "\"last_seq\":");
        test->newest = last == NULL ? test->newest : strtoull(last + 11, NULL, 10);
    }
    http_response_close(&response);
    http_client_close(&client);
}

/* --- What is being written --- */

static void append_parts(struct buffer *body, const struct page_test *test, unsigned from,
                         unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        buffer_append_format(body, "%s\"%u.%u\"", i == from ? "" : ",", test->answer, i);
    }
}

/* One more part, or the event. If no answer comes, the same is sent again. */
static void write_more(struct page_test *test)
{
    unsigned draw = (unsigned)(random_next(&test->random) >> 16);
    struct http_client client = cluster_client(&test->load->cluster.nodes[draw % CLUSTER_NODES]);
    bool is_whole = test->parts >= PARTS;
    struct http_response response = {0};
    struct buffer body = BUFFER_EMPTY;
    char target[128];
    const char *n_parts;

    if (is_whole) {
        (void)snprintf(target, sizeof target, NS "written/events");
        buffer_append_format(&body, "{\"events\":[{\"id\":\"a%u\",\"type\":\"t\",\"data\":[",
                             test->answer);
        append_parts(&body, test, 0, PARTS);
        buffer_append_string(&body, "]}]}");
    } else {
        (void)snprintf(target, sizeof target, NS "written/drafts/a%u", test->answer);
        buffer_append_format(&body, "{\"from\":%u,\"parts\":[", test->parts);
        append_parts(&body, test, test->parts, test->parts + 1);
        buffer_append_string(&body, "]}");
    }
    buffer_append_byte(&body, 0);
    if (http_call(&client, &response, "POST", target, NULL, (const char *)body.data) ==
        HTTP_ANSWERED) {
        n_parts = strstr((const char *)response.body.data, "\"parts\":");
        test->parts = n_parts == NULL ? test->parts : (unsigned)strtoul(n_parts + 8, NULL, 10);
        if (is_whole && response.status < 300) {
            test->answer++;
            test->parts = 0;
        }
    }
    buffer_close(&body);
    http_response_close(&response);
    http_client_close(&client);
}

static unsigned count_rewinds(const struct page_test *test)
{
    unsigned n = 0;

    for (unsigned i = 0; i < FOLLOWERS; i++) {
        n += test->followers[i].client.n_rewinds;
    }
    return n;
}

/* Work until @n_answers more are written, and a page has seen a rewind. */
static void live(struct page_test *test, unsigned n_answers)
{
    struct patience patience = patience_start();
    unsigned last = test->answer + n_answers;

    while (test->answer < last || count_rewinds(test) == 0) {
        change_log(test);
        write_more(test);
        follow(test, CHANGE_MS);
        if (!patience_is_left(&patience,
                              test->answer < last ? test->answer * PARTS + test->parts : 0)) {
            fail_msg("no progress at part %u of answer %u, with %u rewinds", test->parts,
                     test->answer, count_rewinds(test));
        }
    }
}

/* --- At the end --- */

static json_t *read_log(struct page_test *test, const char *session)
{
    struct http_client client = cluster_client(&test->load->cluster.nodes[0]);
    struct answer answer = {0};
    char target[128];
    json_t *page;

    (void)snprintf(target, sizeof target, NS "%s/events?limit=500&order=desc", session);
    expect(&answer, &client, 200, "GET", target, NULL, NULL);
    page = json_incref(answer.body);
    answer_close(&answer);
    http_client_close(&client);
    return page;
}

/* Does it end with the events of @page, which is newest first? */
static bool has_log(const struct follower *follower, const json_t *page)
{
    const json_t *items = json_object_get(page, "items");
    size_t n = json_array_size(items);

    for (size_t i = 0; i < n; i++) {
        uint64_t seq =
            (uint64_t)json_integer_value(json_object_get(json_array_get(items, i), "seq"));

        if (i >= follower->client.n || follower->client.seqs[follower->client.n - 1 - i] != seq) {
            return false;
        }
    }
    return true;
}

static void all_end_with(struct page_test *test, const char *session)
{
    json_t *page = read_log(test, session);
    struct patience patience = patience_start();

    for (unsigned i = 0; i < FOLLOWERS; i++) {
        const struct follower *follower = &test->followers[i];

        while (strcmp(follower->session, session) == 0 && !has_log(follower, page)) {
            if (!patience_is_left(&patience, 0)) {
                fail_msg("follower %u has %zu events of %s, the last is %llu", i,
                         follower->client.n, session,
                         (unsigned long long)(follower->client.n == 0
                                                  ? 0
                                                  : follower->client.seqs[follower->client.n - 1]));
            }
            follow(test, 50);
        }
    }
    json_decref(page);
}

/* The leader is killed before the text is whole: what it has acknowledged is there. */
static void all_see_the_draft(struct page_test *test)
{
    struct cluster *cluster = &test->load->cluster;
    unsigned leader = cluster_find_leader(cluster, CLUSTER_NOBODY);
    struct patience patience = patience_start();

    assert_int_not_equal(leader, CLUSTER_NOBODY);
    while (test->parts != PARTS / 2) {
        write_more(test);
        assert_true(patience_is_left(&patience, 0));
    }
    cluster_kill(cluster, leader);
    for (unsigned i = 0; i < FOLLOWERS; i++) {
        const struct follower *follower = &test->followers[i];

        while (strcmp(follower->session, "written") == 0 &&
               (!follower->is_there || follower->client.n_parts != PARTS / 2)) {
            if (!patience_is_left(&patience, 0)) {
                fail_msg("follower %u has %u parts of the draft", i, follower->client.n_parts);
            }
            follow(test, 50);
        }
    }
    assert_true(cluster_start_node(cluster, leader));
    assert_true(cluster_wait_ready(cluster));
}

static void create_session(struct page_test *test, const char *target)
{
    struct http_client client = cluster_client(&test->load->cluster.nodes[0]);
    struct answer answer = {0};

    expect(&answer, &client, 201, "PUT", target, NULL, "{}");
    answer_close(&answer);
    http_client_close(&client);
}

static void each_sees_each_event_once_while_leaders_are_killed(void **state)
{
    struct page_test *test = calloc(1, sizeof *test);
    static const char *const sessions[] = {"shared", "cut", "written"};
    unsigned n_connections = 0;
    unsigned n_rewinds;

    assert_non_null(test);
    test->load = *state;
    test->random = test_seed();
    llhttp_settings_init(&test->settings);
    test->settings.on_headers_complete = on_head;
    test->settings.on_body = on_body;
    test->settings.on_message_complete = on_end;
    create_session(test, NS "cut");
    create_session(test, NS "written");
    for (unsigned i = 0; i < FOLLOWERS; i++) {
        test->followers[i].session = sessions[i % 3];
        test->followers[i].node = i / 3 % CLUSTER_NODES;
    }
    for (unsigned i = 0; i < KILLS; i++) {
        unsigned leader;

        live(test, ANSWERS);
        leader = cluster_find_leader(&test->load->cluster, CLUSTER_NOBODY);
        assert_int_not_equal(leader, CLUSTER_NOBODY);
        cluster_kill(&test->load->cluster, leader);
        live(test, ANSWERS_AFTER);
        assert_true(cluster_start_node(&test->load->cluster, leader));
    }
    assert_true(cluster_wait_ready(&test->load->cluster));
    under_load_verify(test->load);
    all_end_with(test, "shared");
    all_end_with(test, "cut");
    all_see_the_draft(test);
    all_end_with(test, "written");
    n_rewinds = count_rewinds(test);
    for (unsigned i = 0; i < FOLLOWERS; i++) {
        n_connections += test->followers[i].n_connections;
        if (test->followers[i].client.n_rewinds == 0 && i % 3 == 0) {
            assert_int_equal(test->followers[i].client.n,
                             test->followers[i].client.seqs[test->followers[i].client.n - 1]);
        }
        go_away(&test->followers[i]);
        event_log_client_close(&test->followers[i].client);
    }
    print_message("%u pages connected %u times, and were rewound %u times\n", FOLLOWERS,
                  n_connections, n_rewinds);
    assert_true(n_connections > FOLLOWERS);
    test->load->passed = true;
    free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_sees_each_event_once_while_leaders_are_killed,
                                        under_load_setup, under_load_teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
