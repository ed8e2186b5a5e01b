/* A page in a real browser writes to a node if its origin is one of an issuer's, and else not. */
#include <setjmp.h>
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
#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/servers/browser.h"

#define NOT_RUN 77
#define NS      "/v1/namespaces/default/items/"
#define KEY                                                                                        \
    "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}"

/* What the page does, and what it tells its server. A browser asks the node first, because of the
 * method and of the headers. */
static const char page[] =
    "<!doctype html><title>Page</title><script>\n"
    "fetch('%s', { method: 'PUT', body: '1', headers: { 'Content-Type': 'application/json',\n"
    "    'Authorization': 'Bearer of-somebody-else', 'If-None-Match': '*' } })\n"
    "    .then((answer) => answer.status + ' ' + answer.headers.get('Holdfast-Revision'),\n"
    "        () => 'refused')\n"
    "    .then((text) => fetch('/report', { method: 'POST', body: text }));\n"
    "</script>\n";

struct fixture {
    struct cluster cluster;
    struct command_line cli;
    struct answer answer;
    struct process browser;
    bool passed;
};

struct site {
    struct stub_server *server;
    char item[128]; /* The URL that its page writes to. */
};

static bool on_request(void *data, const char *request, size_t size, struct buffer *answer)
{
    const struct site *site = data;
    struct buffer body = BUFFER_EMPTY;

    (void)size;
    if (strncmp(request, "GET / ", 6) == 0) {
        buffer_append_format(&body, page, site->item);
    }
    buffer_append_format(
        answer, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %zu\r\n\r\n",
        body.size);
    buffer_append_slice(answer, buffer_slice(&body));
    buffer_close(&body);
    return true;
}

static void site_open(struct site *site, const struct fixture *f, const char *key)
{
    (void)snprintf(site->item, sizeof site->item, "http://127.0.0.1:%u" NS "%s",
                   f->cluster.nodes[0].api_port, key);
    site->server = stub_server_open_with(on_request, site);
}

/* What its page has told; NULL: nothing yet. */
static const char *report_of(const struct site *site)
{
    for (size_t i = 0; i < stub_server_count(site->server); i++) {
        const char *request = stub_server_request(site->server, i);

        if (strncmp(request, "POST /report ", 13) == 0) {
            return strstr(request, "\r\n\r\n") + 4;
        }
    }
    return NULL;
}

static bool has_reported(void *data)
{
    return report_of(data) != NULL;
}

static const char *visit(struct fixture *f, struct site *site)
{
    browser_start(&f->browser, f->cluster.directory, stub_server_url(site->server));
    assert_true(await_condition(has_reported, site));
    process_kill(&f->browser);
    return report_of(site);
}

static void a_page_writes_if_an_issuer_names_its_origin(void **state)
{
    struct fixture *f = *state;
    struct http_client client = cluster_client(&f->cluster.nodes[1]);
    struct site known;
    struct site strange;

    site_open(&known, f, "known");
    site_open(&strange, f, "strange");
    assert_true(process_run("/dev/null", "echo '%s' >'%s/keys'", KEY, f->cluster.directory));
    assert_true(command_line_run(&f->cli,
                                 "-e 127.0.0.1:%u issuer create users none --issuer a "
                                 "--audience b --keys %s/keys --origins %s",
                                 f->cluster.nodes[0].api_port, f->cluster.directory,
                                 stub_server_url(known.server)));

    assert_string_equal(visit(f, &strange), "refused");
    assert_int_equal(strncmp(visit(f, &known), "201 ", 4), 0);
    assert_true(strtoull(report_of(&known) + 4, NULL, 10) > 0);

    expect(&f->answer, &client, 200, "GET", NS "known", NULL, NULL);
    expect(&f->answer, &client, 404, "GET", NS "strange", NULL, NULL);
    http_client_close(&client);
    stub_server_close(known.server);
    stub_server_close(strange.server);
    f->passed = true;
}

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);

    *state = f;
    assert_true(cluster_open(&f->cluster));
    f->cli.directory = f->cluster.directory;
    assert_true(cluster_start(&f->cluster));
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    process_kill(&f->browser);
    answer_close(&f->answer);
    command_line_close(&f->cli);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_page_writes_if_an_issuer_names_its_origin, setup,
                                        teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    if (access(BROWSER, X_OK) != 0) {
        print_message("*** NOT RUN: there is no " BROWSER " ***\n");
        return NOT_RUN;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
