/* The HTTP client, against servers of all kinds on loopback. No name leaves this machine: the
 * resolver is replaced. */
#include "base/net/exchange.h"

#include <netdb.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"

#define MAX_BODY 16u

struct fixture {
    struct exchange_client *client;
    struct exchange_options options;
    struct exchange_request request;
    struct exchange_answer answer;
    struct error error;
    struct stub_server *servers[2];
    unsigned n_servers;
    bool is_canceled;
};

static pthread_mutex_t lookups = PTHREAD_MUTEX_INITIALIZER;

/* A resolver that does not answer as long as @lookups is locked, and then knows no name. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    (void)host;
    (void)port;
    (void)hints;
    (void)results;
    (void)pthread_mutex_lock(&lookups);
    (void)pthread_mutex_unlock(&lookups);
    return EAI_NONAME;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->options = (struct exchange_options){.connect_ms = PATIENCE_MS, .is_direct = true};
    f->request = (struct exchange_request){.method = "GET", .max_body = MAX_BODY};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    exchange_answer_close(&f->answer);
    exchange_close(f->client);
    for (unsigned i = 0; i < f->n_servers; i++) {
        stub_server_close(f->servers[i]);
    }
    free(f);
    return 0;
}

static struct stub_server *serve(struct fixture *f, const struct stub_step *script)
{
    struct stub_server *server = stub_server_open(script);

    f->servers[f->n_servers++] = server;
    if (f->request.url == NULL) {
        f->request.url = stub_server_url(server);
    }
    return server;
}

static enum status run(struct fixture *f)
{
    exchange_answer_close(&f->answer);
    if (f->client == NULL) {
        f->client = exchange_open(&f->options);
    }
    return exchange_run(f->client, &f->request, &f->answer, &f->error);
}

static void assert_body(const struct fixture *f, const char *expected)
{
    assert_true(slice_equals_string(buffer_slice(&f->answer.body), expected));
}

static void it_connects_where_it_is_told_to(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, "", "here"}, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    f->options.connect_to = stub_server_url(server) + strlen("http://");
    f->request.url = "http://n1.invalid/a";
    assert_int_equal(run(f), STATUS_OK);

    assert_body(f, "here");
    assert_non_null(strstr(stub_server_request(server, 0), "Host: n1.invalid\r\n"));
}

static void a_body_is_sent_and_the_answer_is_read(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 201, "ETag:  \"7\" \r\nDate: Thu, 01 Jan 1970 00:01:00 GMT\r\n", "done"},
        STUB_LAST};
    static const struct name_value type = {"Content-Type", "application/json"};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);
    char etag[8] = "";
    int64_t time_s = 0;

    f->request.method = "POST";
    f->request.fields = &type;
    f->request.n_fields = 1;
    f->request.body = slice_of_string("{\"a\":1}");
    assert_int_equal(run(f), STATUS_OK);

    assert_int_equal(f->answer.status, 201);
    assert_body(f, "done");
    assert_true(exchange_copy_field(&f->answer, "etag", etag, sizeof etag));
    assert_string_equal(etag, "\"7\"");
    assert_false(exchange_copy_field(&f->answer, "etag", etag, 3));
    assert_true(exchange_date(&f->answer, &time_s));
    assert_int_equal(time_s, 60);
    assert_non_null(strstr(stub_server_request(server, 0), "POST / HTTP/1.1\r\n"));
    assert_non_null(strstr(stub_server_request(server, 0), "Content-Type: application/json\r\n"));
    assert_non_null(strstr(stub_server_request(server, 0), "Content-Length: 7\r\n"));
    assert_non_null(strstr(stub_server_request(server, 0), "\r\n\r\n{\"a\":1}"));
}

static void an_empty_body_has_its_length(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    f->request.method = "POST";
    f->request.body = slice_of_string("");
    assert_int_equal(run(f), STATUS_OK);
    assert_non_null(strstr(stub_server_request(server, 0), "Content-Length: 0\r\n"));
    assert_true(f->answer.was_sent_whole);
}

static void who_says_nothing_is_left_after_a_while(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    f->request.timeout_ms = 50;
    do { /* On a busy machine, the time can be over before the request is sent. */
        f->request.timeout_ms *= 2;
        assert_int_equal(run(f), STATUS_TIMEOUT);
    } while (f->answer.n_sent == 0 && f->request.timeout_ms < PATIENCE_MS);
    assert_int_equal(f->answer.n_sent, 1);
}

static void who_hangs_up_early_gave_no_answer(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CLOSE, 0, NULL, NULL}, {STUB_CUT, 200, NULL, "half"}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    assert_int_equal(run(f), STATUS_IO);
    assert_int_equal(run(f), STATUS_IO);
}

static bool answer_nonsense(void *data, const char *request, size_t size, struct buffer *answer)
{
    (void)request;
    (void)size;
    buffer_append_string(answer, data);
    return false;
}

static void what_is_not_http_is_refused(void **state)
{
    static const char *const texts[] = {"hello\r\n\r\n", "SSH-2.0-OpenSSH_9.2\r\n",
                                        "HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\nhello",
                                        "HTTP/1.1 abc\r\n\r\n"};
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct stub_server *server =
            stub_server_open_with(answer_nonsense, (void *)(uintptr_t)texts[i]);
        enum status status;

        f->request.url = stub_server_url(server);
        status = run(f);
        stub_server_close(server);
        assert_int_not_equal(status, STATUS_OK);
        assert_string_not_equal(f->error.text, "");
    }
}

static void an_answer_beyond_its_limit_is_not_taken(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, NULL, "sixteen bytes .."},
                                              {STUB_ANSWER, 200, NULL, "seventeen bytes .."},
                                              {STUB_ANSWER, 503, NULL, "an error may say more"},
                                              STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    assert_int_equal(run(f), STATUS_OK);
    assert_int_equal(run(f), STATUS_TOO_LARGE);
    assert_int_equal(run(f), STATUS_OK);
    assert_body(f, "an error may say more");
}

static enum status refuse_part(void *data, const struct exchange_answer *answer, struct slice bytes,
                               struct error *error)
{
    struct buffer *taken = data;

    assert_int_equal(answer->status, 200);
    buffer_append_slice(taken, bytes);
    return taken->size < 6 ? STATUS_OK : error_set(error, STATUS_DISK_FULL, "no room");
}

static void a_body_may_go_elsewhere(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, NULL, "taken"},
                                              {STUB_ANSWER, 404, NULL, "an error"},
                                              {STUB_ANSWER, 200, NULL, "!"},
                                              STUB_LAST};
    struct fixture *f = *state;
    struct buffer taken = BUFFER_EMPTY;

    (void)serve(f, script);
    f->request.write = refuse_part;
    f->request.data = &taken;
    assert_int_equal(run(f), STATUS_OK);
    assert_body(f, "");
    assert_int_equal(run(f), STATUS_OK);
    assert_body(f, "an error");
    assert_int_equal(run(f), STATUS_DISK_FULL);
    assert_string_equal(f->error.text, "no room");
    assert_true(f->answer.was_ended_here);
    assert_true(slice_equals_string(buffer_slice(&taken), "taken!"));
    buffer_close(&taken);
}

static void nobody_is_followed_elsewhere(void **state)
{
    static const struct stub_step other[] = {{STUB_ANSWER, 200, NULL, NULL}, STUB_LAST};
    char fields[128];
    const struct stub_step script[] = {{STUB_ANSWER, 307, fields, NULL}, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = stub_server_open(other);

    f->servers[f->n_servers++] = server;
    (void)snprintf(fields, sizeof fields, "Location: %s/\r\n", stub_server_url(server));
    (void)serve(f, script);
    assert_int_equal(run(f), STATUS_OK);
    assert_int_equal(f->answer.status, 307);
    assert_int_equal(stub_server_count(server), 0);
}

static void the_environment_names_no_proxy_for_direct_requests(void **state)
{
    static const struct stub_step direct[] = {{STUB_ANSWER, 200, NULL, "server"}, STUB_LAST};
    static const struct stub_step proxied[] = {{STUB_ANSWER, 200, NULL, "proxy"}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, direct);
    assert_int_equal(setenv("http_proxy", stub_server_url(serve(f, proxied)), 1), 0);
    assert_int_equal(setenv("no_proxy", "", 1), 0);
    assert_int_equal(run(f), STATUS_OK);
    assert_body(f, "server");

    exchange_close(f->client);
    f->client = NULL;
    f->options.is_direct = false;
    assert_int_equal(run(f), STATUS_OK);
    assert_body(f, "proxy");
    assert_int_equal(unsetenv("http_proxy"), 0);
    assert_int_equal(unsetenv("no_proxy"), 0);
}

static void who_is_not_there_was_sent_nothing(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = stub_server_open(script);
    char url[64];

    (void)snprintf(url, sizeof url, "%s", stub_server_url(server));
    stub_server_close(server);
    f->request.url = url;
    assert_int_equal(run(f), STATUS_IO);
    assert_int_equal(f->answer.n_sent, 0);
}

static void a_url_that_is_too_long_is_refused(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    const size_t path_bytes = 8u << 20;
    struct fixture *f = *state;
    struct buffer url = BUFFER_EMPTY;

    buffer_append_format(&url, "%s/", stub_server_url(serve(f, script)));
    memset(buffer_extend(&url, path_bytes), 'a', path_bytes);
    buffer_append_byte(&url, 0);
    f->request.url = (const char *)url.data;

    assert_int_equal(run(f), STATUS_INVALID);
    assert_int_equal(f->answer.n_sent, 0);
    buffer_close(&url);
}

static bool is_canceled(void *data)
{
    struct fixture *f = data;
    bool was_canceled = f->is_canceled;

    f->is_canceled = true; /* The next time: the request is under way then. */
    return was_canceled;
}

/* The request has no time-out and what it waits for never comes, so only the stop can end it. */
static void assert_is_stopped(struct fixture *f)
{
    f->options.is_canceled = is_canceled;
    f->options.data = f;
    assert_int_equal(run(f), STATUS_CANCELED);
    exchange_close(f->client);
    f->client = NULL;
}

static void a_stop_does_not_wait_for_an_answer(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    assert_is_stopped(f);
}

static void a_stop_does_not_wait_for_the_resolver(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(pthread_mutex_lock(&lookups), 0);
    f->request.url = "http://slow:1/";
    assert_is_stopped(f);
    assert_int_equal(pthread_mutex_unlock(&lookups), 0);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_connects_where_it_is_told_to),
        TEST(a_body_is_sent_and_the_answer_is_read),
        TEST(an_empty_body_has_its_length),
        TEST(who_says_nothing_is_left_after_a_while),
        TEST(who_hangs_up_early_gave_no_answer),
        TEST(what_is_not_http_is_refused),
        TEST(an_answer_beyond_its_limit_is_not_taken),
        TEST(a_body_may_go_elsewhere),
        TEST(nobody_is_followed_elsewhere),
        TEST(the_environment_names_no_proxy_for_direct_requests),
        TEST(who_is_not_there_was_sent_nothing),
        TEST(a_url_that_is_too_long_is_refused),
        TEST(a_stop_does_not_wait_for_an_answer),
        TEST(a_stop_does_not_wait_for_the_resolver),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
