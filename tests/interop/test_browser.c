/* A page in a real browser follows a session and its changes on every node, while one leader after
 * the other is ended and started again, and then all nodes: the browser gives up on no stream, and
 * the page gets everything once and in order. */
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/servers/browser.h"

#define NOT_RUN   77
#define NS        "/v1/namespaces/default/"
#define STREAMS   (2 * CLUSTER_NODES) /* Of the session first, then of the changes. */
#define ELECTIONS test_rounds(3, 20)
#define EVENTS    20u /* Between two steps. */

/* What the page has told of one EventSource. */
struct stream {
    unsigned n_opened;
    unsigned n_errors; /* Connections that ended, or could not be made. */
    bool is_open;
    bool has_given_up;
    unsigned n_surprises; /* Frames that never had a reason to come. */
    uint64_t *ids;        /* Of its messages, as they came. */
    size_t n_ids;
};

struct fixture {
    struct cluster cluster;
    struct stub_server *site;
    struct process browser;
    struct answer answer;
    char origin[64];
    uint64_t first_revision;
    unsigned n_events;
    bool passed;
    pthread_mutex_t mutex; /* Guards what follows. */
    struct stream streams[STREAMS];
};

/* --- The page --- */

static const char script[] =
    "const streams = urls.map((url) => {\n"
    "    const stream = { opened: 0, errors: 0, surprises: 0, ids: [],\n"
    "        source: new EventSource(url) };\n"
    "    stream.source.onopen = () => stream.opened++;\n"
    "    stream.source.onerror = () => stream.errors++;\n"
    "    stream.source.onmessage = (message) => stream.ids.push(message.lastEventId);\n"
    "    for (const name of ['rewind', 'reset'])\n"
    "        stream.source.addEventListener(name, () => stream.surprises++);\n"
    "    return stream;\n"
    "});\n"
    "async function report() {\n"
    "    const lines = streams.map((stream) => [stream.source.readyState, stream.opened,\n"
    "        stream.errors, stream.surprises, ...stream.ids.splice(0)].join(' ') + '\\n');\n"
    "    await fetch('/report', { method: 'POST', body: lines.join('') });\n"
    "    setTimeout(report, 100);\n"
    "}\n"
    "report();\n";

static void append_page(const struct fixture *f, struct buffer *page)
{
    buffer_append_string(page, "<!doctype html><title>Streams</title><script>\nconst urls = [\n");
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        buffer_append_format(page, "'http://127.0.0.1:%u" NS "sessions/s/events',\n",
                             f->cluster.nodes[i].api_port);
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        buffer_append_format(page,
                             "'http://127.0.0.1:%u" NS "changes?prefix=sessions/s&after=%llu',\n",
                             f->cluster.nodes[i].api_port, (unsigned long long)f->first_revision);
    }
    buffer_append_format(page, "];\n%s</script>\n", script);
}

/* A line: the state, three counts, and the ids that are new. */
static const char *take_line(struct stream *stream, const char *line)
{
    char *at;
    unsigned long state = strtoul(line, &at, 10);

    stream->is_open = state == 1;
    stream->has_given_up = state == 2;
    stream->n_opened = (unsigned)strtoul(at, &at, 10);
    stream->n_errors = (unsigned)strtoul(at, &at, 10);
    stream->n_surprises = (unsigned)strtoul(at, &at, 10);
    while (*at == ' ') {
        stream->ids = memory_resize(stream->ids, (stream->n_ids + 1) * sizeof *stream->ids);
        stream->ids[stream->n_ids++] = strtoull(at, &at, 10);
    }
    return at + 1;
}

static void take_report(struct fixture *f, const char *request, size_t size)
{
    char *text = strndup(request, size);
    const char *line = strstr(text, "\r\n\r\n") + 4;

    (void)pthread_mutex_lock(&f->mutex);
    for (unsigned i = 0; i < STREAMS; i++) {
        line = take_line(&f->streams[i], line);
    }
    (void)pthread_mutex_unlock(&f->mutex);
    free(text);
}

static bool on_request(void *data, const char *request, size_t size, struct buffer *answer)
{
    struct fixture *f = data;
    struct buffer page = BUFFER_EMPTY;

    if (strncmp(request, "POST /report ", 13) == 0) {
        take_report(f, request, size);
    } else if (strncmp(request, "GET / ", 6) == 0) {
        append_page(f, &page);
    }
    buffer_append_format(
        answer, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %zu\r\n\r\n",
        page.size);
    buffer_append_slice(answer, buffer_slice(&page));
    buffer_close(&page);
    return true;
}

/* --- The browser --- */

/* What both streams of a node did since. */
struct progress {
    struct fixture *f;
    unsigned node;
    unsigned n_opened[2];
    unsigned n_errors[2];
    unsigned wanted; /* So many more of what is waited for. */
};

static struct stream *stream_of(const struct progress *progress, unsigned nth)
{
    return &progress->f->streams[progress->node + nth * CLUSTER_NODES];
}

static void begin_progress(struct progress *progress)
{
    (void)pthread_mutex_lock(&progress->f->mutex);
    for (unsigned i = 0; i < 2; i++) {
        progress->n_opened[i] = stream_of(progress, i)->n_opened;
        progress->n_errors[i] = stream_of(progress, i)->n_errors;
    }
    (void)pthread_mutex_unlock(&progress->f->mutex);
}

static bool were_opened(void *data)
{
    const struct progress *progress = data;
    bool were_opened = true;

    (void)pthread_mutex_lock(&progress->f->mutex);
    for (unsigned i = 0; i < 2; i++) {
        were_opened = were_opened &&
                      stream_of(progress, i)->n_opened - progress->n_opened[i] >= progress->wanted;
    }
    (void)pthread_mutex_unlock(&progress->f->mutex);
    return were_opened;
}

static bool have_failed(void *data)
{
    const struct progress *progress = data;
    bool have_failed = true;

    (void)pthread_mutex_lock(&progress->f->mutex);
    for (unsigned i = 0; i < 2; i++) {
        have_failed = have_failed &&
                      stream_of(progress, i)->n_errors - progress->n_errors[i] >= progress->wanted;
    }
    (void)pthread_mutex_unlock(&progress->f->mutex);
    return have_failed;
}

static void none_has_given_up(struct fixture *f)
{
    unsigned n = 0;

    (void)pthread_mutex_lock(&f->mutex);
    for (unsigned i = 0; i < STREAMS; i++) {
        n += f->streams[i].has_given_up;
    }
    (void)pthread_mutex_unlock(&f->mutex);
    assert_int_equal(n, 0);
}

static void await(condition_cb condition, struct progress *progress, unsigned wanted)
{
    progress->wanted = wanted;
    if (!await_condition(condition, progress)) {
        none_has_given_up(progress->f);
        fail_msg("the browser does not return to n%u", progress->node + 1);
    }
}

/* --- The test --- */

/* Append events; each until a node has answered. */
static void write_events(struct fixture *f)
{
    for (unsigned i = 0; i < EVENTS; i++) {
        struct http_response response = {0};
        struct patience patience = patience_start();
        unsigned attempt = 0;
        char body[96];

        (void)snprintf(body, sizeof body,
                       "{\"events\":[{\"id\":\"e%u\",\"type\":\"t\",\"data\":1}]}", f->n_events++);
        while (response.status != 200 && response.status != 201) {
            struct http_client client =
                cluster_client(&f->cluster.nodes[attempt++ % CLUSTER_NODES]);

            assert_true(patience_is_left(&patience, 0));
            http_response_close(&response);
            response = (struct http_response){0};
            if (http_call(&client, &response, "POST", NS "sessions/s/events", NULL, body) !=
                HTTP_ANSWERED) {
                pause_ms(10);
            }
            http_client_close(&client);
        }
        http_response_close(&response);
    }
}

static void end_node(struct fixture *f, unsigned node, int number)
{
    assert_true(process_signal(&f->cluster.nodes[node].process, number));
    assert_true(process_await(&f->cluster.nodes[node].process));
}

/* End the leader, as a failure or an operator does, and start it again: at once, or when the
 * browser has come in vain. */
static void restart_leader(struct fixture *f, struct progress *of_nodes, unsigned round)
{
    unsigned leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);

    assert_int_not_equal(leader, CLUSTER_NOBODY);
    await(were_opened, &of_nodes[leader], 1);
    begin_progress(&of_nodes[leader]);
    end_node(f, leader, round % 2 == 0 ? SIGKILL : SIGTERM);
    write_events(f);
    if (round % 7 == 0) {
        await(have_failed, &of_nodes[leader], 2);
    }
    assert_true(cluster_start_node(&f->cluster, leader));
    assert_true(cluster_wait_node_ready(&f->cluster, leader));
    write_events(f);
}

/* The first one has no leader until the others come. */
static void restart_all(struct fixture *f, struct progress *of_nodes)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        await(were_opened, &of_nodes[i], 1);
        begin_progress(&of_nodes[i]);
    }
    cluster_kill_all(&f->cluster);
    assert_true(cluster_start_node(&f->cluster, 0));
    await(were_opened, &of_nodes[0], 2);
    assert_true(cluster_start(&f->cluster));
    write_events(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        await(were_opened, &of_nodes[i], 1);
    }
}

static bool all_have_come(void *data)
{
    struct fixture *f = data;
    bool have_come = true;

    (void)pthread_mutex_lock(&f->mutex);
    for (unsigned i = 0; i < STREAMS; i++) {
        have_come = have_come && f->streams[i].n_ids >= f->n_events;
    }
    (void)pthread_mutex_unlock(&f->mutex);
    return have_come;
}

static void check_stream(const struct stream *stream, unsigned n_events, bool has_numbers)
{
    assert_int_equal(stream->n_surprises, 0);
    assert_int_equal(stream->n_ids, n_events);
    for (size_t i = 0; i < stream->n_ids; i++) {
        assert_true(i == 0 || stream->ids[i] > stream->ids[i - 1]);
        assert_true(!has_numbers || stream->ids[i] == i + 1);
    }
}

static void a_page_gets_everything_while_leaders_are_restarted(void **state)
{
    struct fixture *f = *state;
    struct progress of_nodes[CLUSTER_NODES];
    unsigned n_opened = 0;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        of_nodes[i] = (struct progress){.f = f, .node = i};
    }
    browser_start(&f->browser, f->cluster.directory, f->origin);
    for (unsigned i = 0; i < ELECTIONS; i++) {
        restart_leader(f, of_nodes, i);
    }
    restart_all(f, of_nodes);
    none_has_given_up(f);
    assert_true(await_condition(all_have_come, f));
    process_kill(&f->browser);
    for (unsigned i = 0; i < STREAMS; i++) {
        check_stream(&f->streams[i], f->n_events, i < CLUSTER_NODES);
        n_opened += f->streams[i].n_opened;
    }
    print_message("%u streams connected %u times, and brought %u events each\n", STREAMS, n_opened,
                  f->n_events);
    f->passed = true;
}

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);
    struct http_client client;

    *state = f;
    assert_int_equal(pthread_mutex_init(&f->mutex, NULL), 0);
    f->site = stub_server_open_with(on_request, f);
    (void)snprintf(f->origin, sizeof f->origin, "%s", stub_server_url(f->site));
    assert_true(cluster_open(&f->cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--cors-origin";
        f->cluster.nodes[i].extra[1] = f->origin;
    }
    assert_true(cluster_start(&f->cluster));
    client = cluster_client(&f->cluster.nodes[0]);
    expect(&f->answer, &client, 201, "PUT", NS "sessions/s", NULL, "{}");
    f->first_revision = strtoull(answer_header(&f->answer, "Holdfast-Revision"), NULL, 10);
    http_client_close(&client);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    process_kill(&f->browser);
    stub_server_close(f->site);
    for (unsigned i = 0; i < STREAMS; i++) {
        free(f->streams[i].ids);
    }
    answer_close(&f->answer);
    cluster_close(&f->cluster, f->passed);
    (void)pthread_mutex_destroy(&f->mutex);
    free(f);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_page_gets_everything_while_leaders_are_restarted, setup,
                                        teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    if (access(BROWSER, X_OK) != 0) {
        print_message("*** NOT RUN: there is no " BROWSER " ***\n");
        return NOT_RUN;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
