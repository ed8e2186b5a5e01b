/* Tokens of a real cluster: they leave no trace on any disk, and restored clusters know them. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#undef stop /* A macro of cmocka 2. */

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define ITEM    "/v1/namespaces/default/items/a"
#define NEEDLE  "what was stored is found here"
#define DEBUG   "refused a request"
#define TOKENS  2 /* Both are good while one replaces the other. */
#define TOKEN   "/v1/tokens/web"
#define HEADERS 128
#define KEY                                                                                        \
    "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}"

struct fixture {
    struct cluster cluster;
    struct command_line cli;
    struct answer answer;
    char headers[TOKENS][HEADERS]; /* "Authorization: Bearer holdfast_...\r\n" */
    char alone[64];                /* A list of one node. */
    bool passed;
};

static int open_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    f->cli.directory = f->cluster.directory;
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--log-level";
        f->cluster.nodes[i].extra[1] = "debug";
    }
    return 0;
}

static int setup(void **state)
{
    int rv = open_all(state);
    struct fixture *f = *state;

    assert_true(cluster_start(&f->cluster));
    return rv;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    answer_close(&f->answer);
    command_line_close(&f->cli);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

/* --- Steps --- */

/* Run "holdfast token ARGUMENTS", which prints a token. */
static void make_token(struct fixture *f, unsigned nth, const char *arguments)
{
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u -o json token %s",
                                 f->cluster.nodes[0].api_port, arguments));
    (void)snprintf(f->headers[nth], HEADERS, "Authorization: Bearer %s\r\n",
                   command_line_text(&f->cli, "token"));
    assert_non_null(strstr(f->headers[nth], "Bearer holdfast_"));
}

static const char *token(const struct fixture *f, unsigned nth)
{
    return strstr(f->headers[nth], "holdfast_");
}

static void make_issuer(struct fixture *f)
{
    const char *directory = f->cluster.directory;

    assert_true(process_run("/dev/null", "echo '" KEY "' >'%s/keys'", directory));
    assert_true(command_line_run(&f->cli,
                                 "-e 127.0.0.1:%u issuer create users own:default --issuer app "
                                 "--audience shop --keys %s/keys",
                                 f->cluster.nodes[0].api_port, directory));
}

/* Good requests with it, and others: a mistake may be logged, or shown again. */
static void use_token(struct fixture *f, unsigned node)
{
    struct http_client client = cluster_client(&f->cluster.nodes[node]);
    unsigned nth = node % TOKENS;
    char broken[2 * HEADERS];
    char body[256];

    (void)snprintf(broken, sizeof broken, "%sno header\r\n", f->headers[nth]);
    (void)snprintf(body, sizeof body, "{\"rights\":[\"read\"],\"sha256\":[\"%.*s\"]}",
                   (int)strcspn(token(f, nth), "\r"), token(f, nth));
    expect(&f->answer, &client, node == 0 ? 201 : 200, "PUT", ITEM, f->headers[nth],
           "\"" NEEDLE "\"");
    expect(&f->answer, &client, 400, "PUT", "/v1/tokens/other", f->headers[nth], body);
    expect(&f->answer, &client, 404, "GET", "/nowhere", f->headers[nth], NULL);
    expect(&f->answer, &client, 400, "GET", ITEM, broken, NULL);
    http_client_close(&client);
}

/* Is @text, up to the end of its line, in a file below @path? */
static bool search(struct fixture *f, bool is_wanted, const char *text, const char *path)
{
    char log[CLUSTER_MAX_PATH + 16];

    (void)snprintf(log, sizeof log, "%s/grep.log", f->cluster.directory);
    return process_run(log, "%sgrep -rqF -e '%.*s' '%s'", is_wanted ? "" : "! ",
                       (int)strcspn(text, "\r"), text, path);
}

/* @needle shows that a search finds something. */
static void assert_no_trace(struct fixture *f, const char *needle, const char *path)
{
    assert_true(search(f, true, needle, path));
    for (unsigned i = 0; i < TOKENS; i++) {
        assert_true(search(f, false, token(f, i), path));
    }
}

/* All is on the disk then. */
static void stop(struct cluster_node *node)
{
    assert_true(process_signal(&node->process, SIGTERM));
    assert_true(process_await(&node->process));
}

/* The node's directory is that of a cluster of its own, which has the tokens. */
static void check_alone(struct fixture *f, unsigned number)
{
    struct cluster_node *node = &f->cluster.nodes[number];
    struct http_client client = cluster_client(node);

    (void)snprintf(f->alone, sizeof f->alone, "%s=127.0.0.1:%u", node->name, node->peer_port);
    node->initial_cluster = f->alone;
    assert_true(cluster_start_node(&f->cluster, number));
    assert_true(cluster_wait_node_ready(&f->cluster, number));
    expect(&f->answer, &client, 200, "GET", TOKEN, f->headers[0], NULL);
    assert_string_equal(answer_string(&f->answer, "rights[0]"), "admin");
    assert_int_equal(json_array_size(answer_member(&f->answer, "sha256")), TOKENS);
    expect(&f->answer, &client, 200, "GET", "/v1/issuers/users", f->headers[0], NULL);
    assert_string_equal(answer_string(&f->answer, "keys.kty"), "OKP");
    http_client_close(&client);
    stop(node);
    assert_no_trace(f, NEEDLE, node->data_directory);
}

static void restore(struct fixture *f, unsigned number, const char *source)
{
    const struct cluster_node *node = &f->cluster.nodes[number];

    assert_true(remove_tree(node->data_directory));
    assert_true(command_line_run(&f->cli,
                                 "restore %s --data-dir %s --name %s --peer-address 127.0.0.1:%u "
                                 "--api-address 127.0.0.1:%u",
                                 source, node->data_directory, node->name, node->peer_port,
                                 node->api_port));
}

static void tokens_are_on_no_disk_and_survive_a_restore(void **state)
{
    struct fixture *f = *state;
    const char *first = f->cluster.nodes[0].data_directory;
    char source[CLUSTER_MAX_PATH + 32];

    make_token(f, 0, "create web admin");
    make_token(f, 1, "rotate web");
    make_issuer(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        use_token(f, i);
    }
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u snapshot save %s/image",
                                 f->cluster.nodes[0].api_port, f->cluster.directory));
    assert_true(
        command_line_run(&f->cli, "-e 127.0.0.1:%u archive now", f->cluster.nodes[0].api_port));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        stop(&f->cluster.nodes[i]);
        assert_no_trace(f, NEEDLE, f->cluster.nodes[i].data_directory);
        assert_no_trace(f, DEBUG, f->cluster.nodes[i].log_path);
    }

    /* What is compressed there can be searched once it is restored. */
    (void)snprintf(source, sizeof source, "%s/image", f->cluster.directory);
    restore(f, 1, source);
    check_alone(f, 1);
    (void)snprintf(source, sizeof source, "file://%s/archive", first);
    restore(f, 2, source);
    check_alone(f, 2);
    assert_true(command_line_run(&f->cli, "recover --data-dir %s --yes", first));
    check_alone(f, 0);
    f->passed = true;
}

static void assert_only_owner_may_connect(const struct cluster_node *node)
{
    char path[CLUSTER_MAX_PATH + 16];
    struct stat facts;

    (void)snprintf(path, sizeof path, "%s/api.sock", node->data_directory);
    assert_int_equal(stat(path, &facts), 0);
    assert_true(S_ISSOCK(facts.st_mode));
    assert_int_equal(facts.st_mode & 0777, 0600);
    assert_int_equal(facts.st_uid, geteuid());
}

/* Whoever is root on a member, or the user that it runs as, can always get in. */
static void a_lost_admin_token_is_replaced_through_the_socket(void **state)
{
    struct fixture *f = *state;
    const struct cluster_node *node = &f->cluster.nodes[1];
    struct http_client client = cluster_client(node);

    assert_only_owner_may_connect(node);
    make_token(f, 0, "create ann admin");
    assert_true(
        command_line_run(&f->cli, "-e 127.0.0.1:%u token set anonymous none", node->api_port));
    assert_true(command_line_run(&f->cli, "-e %s token delete ann", node->data_directory));
    expect(&f->answer, &client, 401, "GET", TOKEN, NULL, NULL);
    expect(&f->answer, &client, 401, "GET", TOKEN, f->headers[0], NULL);
    assert_false(command_line_run(&f->cli, "-e 127.0.0.1:%u token list", node->api_port));

    assert_true(
        command_line_run(&f->cli, "-e %s token create web admin -o json", node->data_directory));
    (void)snprintf(f->headers[1], HEADERS, "Authorization: Bearer %s\r\n",
                   command_line_text(&f->cli, "token"));
    expect(&f->answer, &client, 200, "GET", TOKEN, f->headers[1], NULL);
    http_client_close(&client);
    f->passed = true;
}

struct holder {
    struct fixture *f;
    struct http_client client;
};

static bool is_locked_out(void *data)
{
    struct holder *holder = data;
    struct http_response response = {0};
    bool is_refused;

    assert_int_equal(
        http_call(&holder->client, &response, "GET", "/v1/whoami", holder->f->headers[0], NULL),
        HTTP_ANSWERED);
    is_refused = response.status == 401;
    http_response_close(&response);
    return is_refused;
}

static void a_token_that_one_node_deletes_opens_no_other_one(void **state)
{
    struct fixture *f = *state;
    struct holder holder = {f, cluster_client(&f->cluster.nodes[1])};
    int fd;

    make_token(f, 0, "create web read");
    expect(&f->answer, &holder.client, 200, "GET", "/v1/whoami", f->headers[0], NULL);
    fd = holder.client.fd;
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u token delete web",
                                 f->cluster.nodes[0].api_port));
    assert_true(await_condition(is_locked_out, &holder));
    assert_true(holder.client.connected && holder.client.fd == fd); /* It was open all the time. */
    http_client_close(&holder.client);
    f->passed = true;
}

/* Someone who tries to write as soon as a node listens. */
static bool is_refused(void *data)
{
    struct fixture *f = data;
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct http_response response = {0};
    bool is_answered = http_call(&client, &response, "PUT", ITEM, NULL, "1") == HTTP_ANSWERED;
    unsigned status = is_answered ? response.status : 503;

    http_response_close(&response);
    http_client_close(&client);
    assert_true(status == 401 || status == 503);
    return status == 401;
}

static void a_cluster_with_an_authority_is_never_open(void **state)
{
    struct fixture *f = *state;
    const struct cluster_node *node = &f->cluster.nodes[0];
    struct http_client client = cluster_client(node);
    char authority[CLUSTER_MAX_PATH + 16];

    (void)snprintf(authority, sizeof authority, "%s/authority.pem", f->cluster.directory);
    assert_true(command_line_run(&f->cli, "tls new %s", authority));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[2] = "--authority";
        f->cluster.nodes[i].extra[3] = authority;
        assert_true(cluster_start_node(&f->cluster, i));
    }
    assert_true(await_condition(is_refused, f));
    assert_true(cluster_wait_ready(&f->cluster));

    assert_true(command_line_run(&f->cli, "-e %s token create web write:default -o json",
                                 node->data_directory));
    (void)snprintf(f->headers[0], HEADERS, "Authorization: Bearer %s\r\n",
                   command_line_text(&f->cli, "token"));
    expect(&f->answer, &client, 201, "PUT", ITEM, f->headers[0], "1"); /* Nobody was first. */
    http_client_close(&client);
    f->passed = true;
}

/* How many lines of the node's log have @pattern? */
static unsigned long count_lines(struct fixture *f, const char *pattern)
{
    char text[32] = "";
    char log[CLUSTER_MAX_PATH + 16];
    FILE *file;

    (void)snprintf(log, sizeof log, "%s/count.log", f->cluster.directory);
    (void)remove(log);
    (void)process_run(log, "grep -c -e '%s' '%s'", pattern, f->cluster.nodes[0].log_path);
    file = fopen(log, "r");
    assert_non_null(file);
    assert_non_null(fgets(text, sizeof text, file));
    (void)fclose(file);
    return strtoul(text, NULL, 10);
}

/* What came on the same connection before does not matter. */
static void the_log_has_a_line_for_each_change_and_read_of_all_data(void **state)
{
    struct fixture *f = *state;
    struct http_client client = cluster_client(&f->cluster.nodes[0]);

    make_token(f, 0, "create ann admin");
    expect(&f->answer, &client, 200, "GET", "/v1/snapshot", f->headers[0], NULL);
    expect(&f->answer, &client, 404, "GET", "/nowhere", NULL, NULL);
    expect(&f->answer, &client, 204, "OPTIONS", TOKEN, NULL, NULL);
    expect(&f->answer, &client, 200, "HEAD", "/v1/tokens", f->headers[0], NULL);
    expect(&f->answer, &client, 200, "GET", "/v1/tokens", f->headers[0], NULL);
    expect(&f->answer, &client, 201, "PUT", "/v1/namespaces/shop", f->headers[0], NULL);
    expect_log_soon(&f->cluster.nodes[0], "path=/v1/snapshot status=200");
    expect_log_soon(&f->cluster.nodes[0], "path=/v1/namespaces/shop status=201");
    assert_int_equal(count_lines(f, "token=ann "), 2);
    assert_int_equal(count_lines(f, "token=ann .*method=GET path=/v1/snapshot status=200"), 1);
    assert_int_equal(count_lines(f, "token=ann .*path=/v1/namespaces/shop status=201 rev.*=[1-9]"),
                     1);

    for (unsigned i = 0; i < 100; i++) {
        expect(&f->answer, &client, 401, "GET", TOKEN, "Authorization: Bearer holdfast_0\r\n",
               NULL);
    }
    expect_log_soon(&f->cluster.nodes[0], "more refused requests were not logged count=");
    assert_in_range(count_lines(f, "refused a request .*status=401"), 1, 99);
    http_client_close(&client);
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(tokens_are_on_no_disk_and_survive_a_restore, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_lost_admin_token_is_replaced_through_the_socket, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_token_that_one_node_deletes_opens_no_other_one, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_cluster_with_an_authority_is_never_open, open_all,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_log_has_a_line_for_each_change_and_read_of_all_data,
                                        setup, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
