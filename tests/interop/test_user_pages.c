/* A page in a real browser writes as its user, and follows a session with the code that
 * docs/streams.md prints, also when its token ends. A page of another origin can do neither. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/users_fixture.h"
#include "tests/lib/servers/browser.h"

#define MANUAL      HOLDFAST_SOURCE "/docs/streams.md"
#define NOT_RUN     77
#define NS          "/v1/namespaces/default/"
#define ENDS_SOON_S (-40) /* Nodes take it for a minute longer. */

/* A web server with a page that does what its user wants. */
struct site {
    struct stub_server *server;
    struct users_fixture *users;
    const char *node;      /* Its URL. */
    const char *code;      /* Of the manual. */
    pthread_mutex_t mutex; /* Guards what follows. */
    unsigned n_tokens;     /* Given out. */
    struct buffer reports; /* A line for each, and a NUL. */
};

struct fixture {
    struct users_fixture *users;
    struct site sites[2]; /* Of the issuer's origin, and of another one. */
    struct process browser;
    char node[64];
    char *code;
};

/* --- The page --- */

static const char script[] =
    "let last_report = Promise.resolve();\n"
    "const report = (...words) => last_report = last_report.then(() =>\n"
    "    fetch('/report', { method: 'POST', body: words.join(' ') + '\\n' }));\n"
    "const getToken = async () => (await fetch('/token')).text();\n"
    "async function ask(method, path, body) {\n"
    "    const headers = { Authorization: `Bearer ${await getToken()}` };\n"
    "    if (body) headers['Content-Type'] = 'application/json';\n"
    "    const answer = await fetch(base + path, { method, headers, body })\n"
    "        .catch(() => ({ status: 'failed' }));\n"
    "    report(method, answer.status, answer.headers?.get('ETag') ? 'tagged' : '-');\n"
    "}\n"
    "ask('PUT', 'items/cart/ann/' + location.port, '1').then(() =>\n"
    "    follow(base + 'sessions/s1/events', getToken, (type, data) => report(type, "
    "data?.seq)));\n";

/* The example in the manual that defines follow(); the caller frees it. */
static char *read_example(void)
{
    static const char fence[] = "```js\n";
    FILE *file = fopen(MANUAL, "r");
    char *manual = NULL;
    size_t size = 0;
    const char *example;
    char *code;

    assert_non_null(file);
    assert_true(getdelim(&manual, &size, '\0', file) > 0);
    (void)fclose(file);
    example = strstr(manual, "```js\nasync function follow(");
    assert_non_null(example);
    example += sizeof fence - 1;
    code = strndup(example, (size_t)(strstr(example, "```") - example));
    free(manual);
    return code;
}

static void answer_page(struct site *site, const char *request, struct buffer *body)
{
    if (strncmp(request, "GET / ", 6) == 0) {
        buffer_append_format(body,
                             "<!doctype html><title>Shop</title><script>\nconst base = '%s" NS
                             "';\n%s%s</script>\n",
                             site->node, site->code, script);
    } else if (strncmp(request, "GET /token ", 11) == 0) {
        /* That of the first stream ends soon. The main thread needs none meanwhile. */
        buffer_append_string(
            body, users_token(site->users, "ann", site->n_tokens++ == 1 ? ENDS_SOON_S : 600));
    } else if (strncmp(request, "POST /report ", 13) == 0) {
        site->reports.size -= site->reports.size > 0; /* The NUL. */
        buffer_append_string(&site->reports, strstr(request, "\r\n\r\n") + 4);
        buffer_append_byte(&site->reports, 0);
    }
}

static bool on_request(void *data, const char *request, size_t size, struct buffer *answer)
{
    struct site *site = data;
    char *text = strndup(request, size);
    struct buffer body = BUFFER_EMPTY;

    (void)pthread_mutex_lock(&site->mutex);
    answer_page(site, text, &body);
    (void)pthread_mutex_unlock(&site->mutex);
    buffer_append_format(
        answer, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %zu\r\n\r\n",
        body.size);
    buffer_append_slice(answer, buffer_slice(&body));
    buffer_close(&body);
    free(text);
    return true;
}

/* --- Waiting --- */

struct awaited {
    struct site *site;
    const char *reports;
};

static bool have_come(void *data)
{
    const struct awaited *awaited = data;
    struct site *site = awaited->site;
    bool have_come;

    (void)pthread_mutex_lock(&site->mutex);
    have_come = site->reports.size > strlen(awaited->reports);
    (void)pthread_mutex_unlock(&site->mutex);
    return have_come;
}

/* So much has the page told, and nothing else. */
static void expect_reports(struct site *site, const char *reports)
{
    struct awaited awaited = {site, reports};
    bool is_there = await_condition(have_come, &awaited);

    (void)pthread_mutex_lock(&site->mutex);
    assert_string_equal(site->reports.size == 0 ? "" : (const char *)site->reports.data, reports);
    (void)pthread_mutex_unlock(&site->mutex);
    assert_true(is_there);
}

/* --- Tests --- */

static void append_event(struct fixture *f)
{
    struct http_client client = cluster_client(&f->users->cluster.nodes[0]);

    expect(&f->users->answer, &client, 201, "POST", NS "sessions/s1/events", USERS_ADMIN,
           "{\"events\":[{\"type\":\"t\",\"data\":1}],\"create\":{\"user_id\":\"ann\"}}");
    http_client_close(&client);
}

/* Whether the page at @site has written. */
static void expect_item(struct fixture *f, const struct site *site, unsigned status)
{
    struct http_client client = cluster_client(&f->users->cluster.nodes[0]);
    char target[64];

    (void)snprintf(target, sizeof target, NS "items/cart/ann/%s",
                   strrchr(stub_server_url(site->server), ':') + 1);
    expect(&f->users->answer, &client, status, "GET", target, USERS_ADMIN, NULL);
    http_client_close(&client);
}

static void open_page(struct fixture *f, const struct site *site)
{
    browser_start(&f->browser, f->users->cluster.directory, stub_server_url(site->server));
}

static void a_page_writes_and_follows_as_its_user(void **state)
{
    struct fixture *f = *state;

    append_event(f);
    open_page(f, &f->sites[0]);
    /* The token of the first stream ends, and the page comes again with another one. */
    expect_reports(&f->sites[0], "PUT 201 tagged\nopen \nmessage 1\nopen \n");
    append_event(f);
    expect_reports(&f->sites[0], "PUT 201 tagged\nopen \nmessage 1\nopen \nmessage 2\n");
    expect_item(f, &f->sites[0], 200);
    f->users->passed = true;
}

static void a_page_of_another_origin_cannot_write(void **state)
{
    struct fixture *f = *state;

    append_event(f);
    open_page(f, &f->sites[1]);
    expect_reports(&f->sites[1], "PUT failed -\n");
    expect_item(f, &f->sites[1], 404);
    f->users->passed = true;
}

/* --- Fixture --- */

static void open_site(struct fixture *f, struct site *site)
{
    site->node = f->node;
    site->code = f->code;
    site->users = f->users;
    assert_int_equal(pthread_mutex_init(&site->mutex, NULL), 0);
    site->server = stub_server_open_with(on_request, site);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    f->users = users_open();
    f->code = read_example();
    (void)snprintf(f->node, sizeof f->node, "http://127.0.0.1:%u",
                   f->users->cluster.nodes[1].api_port);
    open_site(f, &f->sites[0]);
    open_site(f, &f->sites[1]);
    users_start(f->users, stub_server_url(f->sites[0].server));
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    process_kill(&f->browser);
    for (unsigned i = 0; i < 2; i++) {
        struct site *site = &f->sites[i];

        stub_server_close(site->server);
        (void)pthread_mutex_destroy(&site->mutex);
        buffer_close(&site->reports);
    }
    users_close(f->users);
    free(f->code);
    free(f);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_page_writes_and_follows_as_its_user, setup, teardown),
        cmocka_unit_test_setup_teardown(a_page_of_another_origin_cannot_write, setup, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    if (access(BROWSER, X_OK) != 0) {
        print_message("*** NOT RUN: there is no " BROWSER " ***\n");
        return NOT_RUN;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
