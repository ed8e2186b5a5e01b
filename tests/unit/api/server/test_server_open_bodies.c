/* Answers of the server that end nobody knows when: what a source tells later, and long polls. */
#include <malloc.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/select.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <netinet/in.h>

#include "api/server/connection.h"
#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "api/thread/context.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/server_fixture.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/stream_client.h"

/* --- Feeds: a body that follows a log ---
 *
 * All of it on the one api thread: the test asks for changes by requests. */

enum log_end { LOG_GOES_ON, LOG_ENDS, LOG_BREAKS };

static struct buffer log_text;
static enum log_end log_end;
static struct queue feeds;

/* The test looks at these. */
static atomic_uint n_opened;
static atomic_uint n_closed;
static atomic_size_t n_read; /* Bytes, of all feeds. */

struct feed {
    struct body_source source;
    struct link link;
    struct api_thread *thread;
    struct deadline alive; /* Armed if it says now and then that it is. */
    size_t position;
    bool ends_early; /* When the server stops. */
};

static enum body_progress read_feed(struct body_source *source, size_t size, struct buffer *bytes)
{
    struct feed *feed = CONTAINER_OF(source, struct feed, source);
    size_t left = log_text.size - feed->position;
    size_t taken = left < size ? left : size;

    if (taken > 0) {
        buffer_append(bytes, log_text.data + feed->position, taken);
    }
    feed->position += taken;
    (void)atomic_fetch_add(&n_read, taken);
    if (taken < left) {
        return BODY_MORE;
    }
    if (log_end == LOG_BREAKS) {
        return BODY_FAILED;
    }
    return log_end == LOG_ENDS || (feed->thread->is_draining && feed->ends_early) ? BODY_END
                                                                                  : BODY_LATER;
}

static void close_feed(struct body_source *source)
{
    struct feed *feed = CONTAINER_OF(source, struct feed, source);

    (void)atomic_fetch_add(&n_closed, 1);
    queue_remove(&feed->link);
    deadline_disarm(&feed->alive);
    free(feed);
}

static struct feed *new_feed(const struct request *request)
{
    struct feed *feed = memory_new_zeroed(1, sizeof(*feed));

    feed->source =
        (struct body_source){.size = BODY_SIZE_UNKNOWN, .read = read_feed, .close = close_feed};
    feed->thread = request->thread;
    queue_push(&feeds, &feed->link);
    (void)atomic_fetch_add(&n_opened, 1);
    return feed;
}

static void answer_feed(struct request *request, struct feed *feed)
{
    struct response response = {
        .status = 200, .content_type = "text/plain", .source = &feed->source};

    request_respond(request, &response);
}

static void get_feed(struct request *request)
{
    answer_feed(request, new_feed(request));
}

static void get_polite_feed(struct request *request)
{
    struct feed *feed = new_feed(request);

    feed->ends_early = true;
    answer_feed(request, feed);
}

static void resume_all(void)
{
    for (struct link *link = queue_first(&feeds); link != NULL; link = queue_next(&feeds, link)) {
        body_source_resume(&CONTAINER_OF(link, struct feed, link)->source);
    }
}

static void answer_empty(struct request *request)
{
    struct response response = {.status = 204};

    request_respond(request, &response);
}

static void post_log(struct request *request)
{
    buffer_append_slice(&log_text, request->body);
    resume_all();
    answer_empty(request);
}

static void post_end(struct request *request)
{
    log_end = LOG_ENDS;
    resume_all();
    answer_empty(request);
}

static void post_break(struct request *request)
{
    log_end = LOG_BREAKS;
    resume_all();
    answer_empty(request);
}

/* --- Feeds that say that they are alive --- */

#define ALIVE_MS 5

static enum body_progress read_alive(struct body_source *source, size_t size, struct buffer *bytes)
{
    struct feed *feed = CONTAINER_OF(source, struct feed, source);

    assert_true(size > 1);
    buffer_append_string(bytes, ".");
    deadlines_arm(&feed->thread->deadlines, &feed->alive, ALIVE_MS);
    return BODY_LATER;
}

static void on_alive(struct deadline *deadline)
{
    body_source_resume(&CONTAINER_OF(deadline, struct feed, alive)->source);
}

static void get_alive(struct request *request)
{
    struct feed *feed = new_feed(request);

    feed->source.read = read_alive;
    feed->alive.on_due = on_alive;
    answer_feed(request, feed);
}

/* --- Feeds that take their time ---
 *
 * The last piece waits until the test has an answer to another request. */

#define SLOW_FEEDS 20u
#define SLOW_MS    2

static atomic_bool is_held;      /* The thread of the server waits for the next one. */
static atomic_bool may_go_on;    /* The other request of the test has arrived. */
static atomic_bool is_answered;  /* It has the answer. */
static atomic_uint n_slow;       /* Pieces. */
static atomic_bool was_answered; /* Before the last one. */

static bool is_set(void *flag)
{
    return atomic_load((atomic_bool *)flag);
}

static enum body_progress read_slow(struct body_source *source, size_t size, struct buffer *bytes)
{
    assert_true(source->size >= size);
    if (atomic_load(&may_go_on)) {
        buffer_append_string(bytes, ".");
        clock_sleep_ms(SLOW_MS);
        if (atomic_fetch_add(&n_slow, 1) == SLOW_FEEDS - 1) {
            atomic_store(&was_answered, await_condition(is_set, &is_answered));
        }
    }
    return BODY_LATER;
}

static void get_slow(struct request *request)
{
    struct feed *feed = new_feed(request);

    feed->source.read = read_slow;
    answer_feed(request, feed);
}

static void post_slow(struct request *request)
{
    atomic_store(&is_held, true);
    (void)await_condition(is_set, &may_go_on); /* The test fails by its own limit. */
    resume_all();
    answer_empty(request);
}

/* --- Long polls: until the state changes --- */

#define LONG_MS 600000

struct poll {
    struct subscriber subscriber;
    struct deadline limit;
    struct request *request;
};

static void answer_poll(struct poll *poll, const char *text)
{
    struct response response = {.status = 200, .content_type = "text/plain"};

    subscriber_cancel(&poll->subscriber);
    deadline_disarm(&poll->limit);
    buffer_append_string(&response.body, text);
    (void)atomic_fetch_add(&n_closed, 1);
    request_respond(poll->request, &response);
}

static void on_change(struct subscriber *subscriber)
{
    struct poll *poll = CONTAINER_OF(subscriber, struct poll, subscriber);

    answer_poll(poll, poll->request->thread->is_draining ? "stopping" : "changed");
}

static void on_limit(struct deadline *limit)
{
    answer_poll(CONTAINER_OF(limit, struct poll, limit), "nothing");
}

static void on_gone(struct request *request)
{
    answer_poll(request->state, "");
}

static void start_poll(struct request *request, uint64_t limit_ms)
{
    struct api_thread *thread = request->thread;
    struct poll *poll = memory_new_zeroed(1, sizeof(*poll));
    struct applier_visible visible;

    poll->request = request;
    poll->subscriber.on_change = on_change;
    poll->limit.on_due = on_limit;
    request->state = poll;
    request->on_gone = on_gone;
    request->is_long_poll = true;
    applier_visible(NULL, &visible);
    subscription_wait(&thread->subscription, &poll->subscriber, visible.revision);
    deadlines_arm(&thread->deadlines, &poll->limit, limit_ms);
    (void)atomic_fetch_add(&n_opened, 1);
}

static void get_poll(struct request *request)
{
    start_poll(request, LONG_MS);
}

static void get_short_poll(struct request *request)
{
    start_poll(request, 20);
}

static void post_change(struct request *request)
{
    server_publish();
    answer_empty(request);
}

const struct route routes[] = {
    {.pattern = "/feed", .get = {get_feed, RIGHT_FREE}},
    {.pattern = "/polite", .get = {get_polite_feed, RIGHT_FREE}},
    {.pattern = "/alive", .get = {get_alive, RIGHT_FREE}},
    {.pattern = "/log", .post = {post_log, RIGHT_FREE}},
    {.pattern = "/end", .post = {post_end, RIGHT_FREE}},
    {.pattern = "/break", .post = {post_break, RIGHT_FREE}},
    {.pattern = "/slow", .get = {get_slow, RIGHT_FREE}, .post = {post_slow, RIGHT_FREE}},
    {.pattern = "/poll", .get = {get_poll, RIGHT_FREE}},
    {.pattern = "/short", .get = {get_short_poll, RIGHT_FREE}},
    {.pattern = "/change", .post = {post_change, RIGHT_FREE}},
    {.pattern = "/livez", .get = {livez_get, RIGHT_FREE}, .local = true},
    {.pattern = NULL},
};

/* --- The tests' side --- */

#define GET(path)      "GET " path " HTTP/1.1\r\n" HOST "\r\n"
#define OLD_GET(path)  "GET " path " HTTP/1.0\r\n\r\n"
#define POST(path)     "POST " path " HTTP/1.1\r\n" HOST "\r\n"
#define POST_ABC(path) "POST " path " HTTP/1.1\r\n" HOST "Content-Length: 3\r\n\r\nabc"

static int reset(void **state)
{
    atomic_store(&n_opened, 0);
    atomic_store(&n_closed, 0);
    atomic_store(&n_read, 0);
    buffer_clear(&log_text);
    log_end = LOG_GOES_ON;
    queue_init(&feeds);
    return server_reset(state);
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(atomic_load(&n_closed), atomic_load(&n_opened)); /* Each exactly once. */
    buffer_close(&log_text);
    return 0;
}

static void what_comes_later_is_sent_when_it_comes(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client client;
    struct answers answers = {0};

    (void)state;
    stream_open(&client, port, GET("/feed"));
    server_await(port, &n_opened, 1);
    assert_int_equal(client_ask(port, POST_ABC("/log")), 204);
    stream_expect(&client, "abc");
    assert_int_equal(client_ask(port, POST_ABC("/log")), 204);
    stream_expect(&client, "abcabc");
    assert_int_equal(client_ask(port, POST("/end")), 204);

    assert_true(stream_finish(&client));
    client_send(client.fd, LIVEZ); /* The connection goes on. */
    assert_int_equal(client_answer(client.fd, &answers), 200);
    buffer_close(&answers.bytes);
    stream_close(&client);
    server_stop(server);
}

static void a_body_that_breaks_off_does_not_look_whole(void **state)
{
    static const char *const requests[] = {GET("/feed"), OLD_GET("/feed")};

    (void)state;
    /* The second one sees it by a reset, which a cover does not pass on. */
    for (size_t i = 0; i < (client_cover == NULL ? 2 : 1); i++) {
        struct server *server = server_start_plain();
        unsigned port = server_port(server);
        struct stream_client client;

        log_end = LOG_GOES_ON;
        assert_int_equal(client_ask(port, POST_ABC("/log")), 204);
        stream_open(&client, port, requests[i]);
        stream_expect(&client, "abc");
        assert_int_equal(client_ask(port, POST("/break")), 204);

        assert_false(stream_finish(&client));
        stream_close(&client);
        server_stop(server);
    }
}

static void an_old_client_reads_until_the_connection_ends(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client client;
    struct answers answers = {0};
    int fd = client_connect(port);

    (void)state;
    client_send(fd, "HEAD /feed HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
    assert_int_equal(client_answer_to(fd, &answers, true), 200);
    assert_true(answers_head_has(&answers, "Connection: close\r\n"));
    assert_false(answers_head_has(&answers, "Transfer-Encoding"));
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    stream_open(&client, port, OLD_GET("/feed"));
    server_await(port, &n_opened, 2);
    assert_int_equal(client_ask(port, POST_ABC("/log")), 204);
    stream_expect(&client, "abc");
    assert_int_equal(client_ask(port, POST("/end")), 204); /* Nothing but the end follows. */

    assert_true(stream_finish(&client));
    stream_close(&client);
    server_stop(server);
}

static void head_is_answered_without_asking_the_source(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, "HEAD /feed HTTP/1.1\r\n" HOST "\r\n" LIVEZ);
    assert_int_equal(client_answer_to(fd, &answers, true), 200);
    assert_true(answers_head_has(&answers, "Transfer-Encoding: chunked\r\n"));
    assert_false(answers_head_has(&answers, "Content-Length"));
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
    server_stop(server);
}

static void requests_behind_an_open_body_wait_for_its_end(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct answers answers = {0};
    int fd = client_connect(port);

    (void)state;
    client_send(fd, LIVEZ GET("/feed") POST_ABC("/log") LIVEZ);
    server_await(port, &n_opened, 1);
    assert_int_equal(client_ask(port, POST("/end")), 204);

    assert_int_equal(client_answer(fd, &answers), 200);
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_true(answers_head_has(&answers, "Transfer-Encoding: chunked\r\n"));
    answers.at += 5; /* "0", the only chunk, and two line ends. */
    assert_int_equal(client_answer(fd, &answers), 204);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
    server_stop(server);
}

#define BIG_BYTES (4u << 20)

/* Fill the log with what a client can check. */
static void fill_log(unsigned port)
{
    struct buffer request = BUFFER_EMPTY;
    struct answers answers = {0};
    int fd = client_connect(port);

    buffer_append_format(&request, "POST /log HTTP/1.1\r\n" HOST "Content-Length: %u\r\n\r\n",
                         BIG_BYTES);
    for (unsigned i = 0; i < BIG_BYTES; i++) {
        buffer_append_byte(&request, (uint8_t)(i * 2654435761u >> 13));
    }
    client_send_bytes(fd, request.data, request.size);
    assert_int_equal(client_answer(fd, &answers), 204);
    client_close(fd, &answers);
    buffer_close(&request);
}

static void a_client_that_does_not_read_holds_up_its_source_alone(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client slow;
    size_t before;

    (void)state;
    fill_log(port);
    stream_open(&slow, port, GET("/feed"));
    server_await(port, &n_opened, 1);
    do { /* Until no more is read for it, although it is told of news again and again. */
        before = atomic_load(&n_read);
        for (unsigned i = 0; i < 20; i++) {
            assert_int_equal(client_ask(port, POST("/log")), 204);
        }
    } while (atomic_load(&n_read) > before);
    /* Most of it is with the client's system, and with its cover, if it has one. */
    assert_in_range(before, 1, BIG_BYTES / (client_cover == NULL ? 8 : 3));
    assert_int_equal(client_ask(port, POST_ABC("/log")), 204);

    stream_expect(&slow, "abc");
    assert_int_equal(slow.body.size, BIG_BYTES + 3);
    for (unsigned i = 0; i < BIG_BYTES; i++) {
        if (slow.body.data[i] != (uint8_t)(i * 2654435761u >> 13)) {
            fail_msg("byte %u is wrong", i);
        }
    }
    stream_close(&slow);
    server_stop(server);
}

/* What it does not take fits into the buffers of the system, where the server does not see it. */
static void a_client_that_takes_nothing_is_cut_off(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
    struct connection_times times = server_patient_times();
    struct server *server;
    int smallest = 1;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
    times.write_ms = 300;
    server = server_start(&(struct server_options){.times = &times});
    address.sin_port = htons((uint16_t)server_port(server));
    memset(buffer_extend(&log_text, 8192), 'a', 8192);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &smallest, sizeof(smallest)), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    client_send(fd, GET("/feed"));
    server_await(server_port(server), &n_closed, 1);
    assert_int_equal(atomic_load(&n_read), 8192);
    assert_int_equal(close(fd), 0);
    server_stop(server);
}

static void a_client_that_leaves_is_noticed_while_nothing_happens(void **state)
{
    static const char *const requests[] = {GET("/feed"), OLD_GET("/feed"), GET("/poll")};
    const struct linger hard = {.l_onoff = 1, .l_linger = 0};
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    unsigned n = 0;

    (void)state;
    for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++) {
        for (unsigned is_hard = 0; is_hard < 2; is_hard++) {
            int fd = client_connect(port);

            client_send(fd, requests[i]);
            server_await(port, &n_opened, ++n);
            assert_int_equal(atomic_load(&n_closed), n - 1);
            if (is_hard) {
                assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &hard, sizeof(hard)), 0);
            }
            assert_int_equal(close(fd), 0);
            server_await(port, &n_closed, n);
        }
    }
    server_stop(server);
}

static void a_client_that_is_done_sending_gets_what_is_there(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client client;
    struct answers answers = {0};
    int fd = client_connect(port);

    (void)state;
    fill_log(port);
    stream_open(&client, port, GET("/feed"));
    assert_int_equal(shutdown(client.fd, SHUT_WR), 0);
    client_send(fd, LIVEZ GET("/poll"));
    assert_int_equal(shutdown(fd, SHUT_WR), 0);

    assert_false(stream_finish(&client)); /* There may have been more. */
    assert_int_equal(client.body.size, BIG_BYTES);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_assert_end(fd, &answers);
    stream_close(&client);
    client_close(fd, &answers);
    server_stop(server);
}

static void a_server_that_stops_lets_bodies_come_to_their_end(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client polite;
    struct stream_client stubborn;
    struct stream_client poll;

    (void)state;
    stream_open(&polite, port, GET("/polite"));
    stream_open(&stubborn, port, GET("/feed"));
    stream_open(&poll, port, GET("/poll"));
    server_await(port, &n_opened, 3);
    server_drain(server);

    assert_true(stream_finish(&polite));
    stream_expect(&poll, "stopping\n");
    assert_true(stream_finish(&poll));
    assert_int_equal(atomic_load(&n_closed), 2);
    server_close(server, 50);
    assert_false(stream_finish(&stubborn));
    stream_close(&polite);
    stream_close(&stubborn);
    stream_close(&poll);
}

static void a_source_can_say_now_and_then_that_it_is_alive(void **state)
{
    struct server *server = server_start_plain();
    struct stream_client client;

    (void)state;
    stream_open(&client, server_port(server), GET("/alive"));
    stream_expect(&client, ".....");
    stream_close(&client);
    server_await(server_port(server), &n_closed, 1);
    server_stop(server);
}

/* Has a socket of the server, whose port is *@data, received something that it has not read? With
 * TLS, another thread sends for the client, so sending does not tell. */
static bool has_arrived(void *data)
{
    const unsigned *port = data;

    for (int fd = 0; fd < FD_SETSIZE; fd++) {
        struct sockaddr_in address = {0};
        socklen_t size = sizeof address;
        int n_bytes = 0;

        if (getsockname(fd, (struct sockaddr *)&address, &size) == 0 &&
            address.sin_family == AF_INET && ntohs(address.sin_port) == *port &&
            ioctl(fd, FIONREAD, &n_bytes) == 0 && n_bytes > 0) {
            return true;
        }
    }
    return false;
}

static void requests_do_not_wait_for_all_bodies(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    int feeds_fds[SLOW_FEEDS];
    struct answers answers = {0};
    int fd = client_connect(port);
    int other = client_connect(port);

    (void)state;
    for (unsigned i = 0; i < SLOW_FEEDS; i++) {
        feeds_fds[i] = client_connect(port);
        client_send(feeds_fds[i], GET("/slow"));
    }
    server_await(port, &n_opened, SLOW_FEEDS);
    client_send(other, LIVEZ); /* Its handshake is over after this. */
    assert_int_equal(client_answer(other, &answers), 200);
    client_send(fd, POST("/slow"));
    assert_true(await_condition(is_set, &is_held));
    client_send(other, LIVEZ);
    assert_true(await_condition(has_arrived, &port));
    atomic_store(&may_go_on, true);
    assert_int_equal(client_answer(other, &answers), 200);
    atomic_store(&is_answered, true);
    server_await(port, &n_slow, SLOW_FEEDS);
    assert_int_equal(client_ask(port, LIVEZ), 200); /* The last piece is over. */
    assert_true(atomic_load(&was_answered));
    client_close(other, &answers);
    assert_int_equal(close(fd), 0);
    for (unsigned i = 0; i < SLOW_FEEDS; i++) {
        assert_int_equal(close(feeds_fds[i]), 0);
    }
    server_await(port, &n_closed, SLOW_FEEDS);
    server_stop(server);
}

static void a_long_poll_ends_with_a_change_or_its_time(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    struct stream_client changed[3];
    struct stream_client nothing;

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        stream_open(&changed[i], port, GET("/poll"));
    }
    server_await(port, &n_opened, 3);
    stream_open(&nothing, port, GET("/short"));
    stream_expect(&nothing, "nothing\n");
    assert_int_equal(atomic_load(&n_closed), 1); /* It alone. */
    assert_int_equal(client_ask(port, POST("/change")), 204);

    for (unsigned i = 0; i < 3; i++) {
        stream_expect(&changed[i], "changed\n");
        stream_close(&changed[i]);
    }
    stream_close(&nothing);
    server_stop(server);
}

/* Memory of this process per client, of whom each has sent @request. */
static size_t measure(unsigned port, const char *request, unsigned n_clients)
{
    int fds[256];
    size_t before;
    size_t after;
    size_t read;

    assert_true(n_clients <= 256);
    assert_int_equal(client_ask(port, LIVEZ), 200);
    before = mallinfo2().uordblks;
    for (unsigned i = 0; i < n_clients; i++) {
        fds[i] = client_connect(port);
        client_send(fds[i], request);
    }
    server_await(port, &n_opened, n_clients);
    do {
        read = atomic_load(&n_read);
        for (unsigned i = 0; i < 20; i++) {
            assert_int_equal(client_ask(port, LIVEZ), 200);
        }
    } while (atomic_load(&n_read) > read);
    after = mallinfo2().uordblks;
    for (unsigned i = 0; i < n_clients; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
    server_await(port, &n_closed, n_clients);
    return (after - before) / n_clients;
}

/* mallinfo2() gives 0 with sanitizers. */
static void an_open_body_takes_little_memory(void **state)
{
    struct server *server = server_start_plain();
    unsigned port = server_port(server);
    size_t idle;
    size_t full;

    (void)state;
    idle = measure(port, GET("/feed"), 256);
    fill_log(port);
    atomic_store(&n_opened, 0);
    atomic_store(&n_closed, 0);
    full = measure(port, GET("/feed"), 256);
    print_message("bytes per client: idle %zu, not reading %zu\n", idle, full);
    assert_true(idle <= 8192);
    assert_true(full <= 32768);
    server_stop(server);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, reset, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_comes_later_is_sent_when_it_comes),
        TEST(a_body_that_breaks_off_does_not_look_whole),
        TEST(an_old_client_reads_until_the_connection_ends),
        TEST(head_is_answered_without_asking_the_source),
        TEST(requests_behind_an_open_body_wait_for_its_end),
        TEST(a_client_that_does_not_read_holds_up_its_source_alone),
        TEST(a_client_that_takes_nothing_is_cut_off),
        TEST(a_client_that_leaves_is_noticed_while_nothing_happens),
        TEST(a_client_that_is_done_sending_gets_what_is_there),
        TEST(a_server_that_stops_lets_bodies_come_to_their_end),
        TEST(a_source_can_say_now_and_then_that_it_is_alive),
        TEST(requests_do_not_wait_for_all_bodies),
        TEST(a_long_poll_ends_with_a_change_or_its_time),
    };
    /* The threads that speak TLS for clients use this process's memory. */
    const struct CMUnitTest without_tls[] = {
        TEST(an_open_body_takes_little_memory),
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
