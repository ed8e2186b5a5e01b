/* Exports of real nodes, with the command line and the route. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "storage/export/line.h"
#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/sample_data.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/storage/export_text.h"

#define EXPORT "/v1/namespaces/shop/export"

struct fixture {
    struct cluster cluster;
    struct sample_data data;
    struct command_line cli;
    struct answer answer;
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    f->cli.directory = f->cluster.directory;
    assert_true(cluster_start(&f->cluster));
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    answer_close(&f->answer);
    sample_data_close(&f->data);
    command_line_close(&f->cli);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

static void get(struct fixture *f, unsigned node, const char *headers, unsigned status)
{
    struct http_client client = cluster_client(&f->cluster.nodes[node]);

    expect(&f->answer, &client, status, "GET", EXPORT, headers, NULL);
    http_client_close(&client);
}

static void every_node_exports_every_kind(void **state)
{
    static const char *const kinds[] = {"agent", "session", "event",    "event_id",
                                        "item",  "task",    "schedule", "answer"};
    struct fixture *f = *state;
    char kind[64];

    sample_data_write(&f->data, "shop", &f->cluster.nodes[0]);

    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        get(f, node, NULL, 200);
        export_text_check(buffer_slice(&f->answer.response.body));
        for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
            (void)snprintf(kind, sizeof kind, "{\"kind\":\"%s\"", kinds[i]);
            assert_true(export_text_count(buffer_slice(&f->answer.response.body), kind) > 0);
        }
    }
    f->passed = true;
}

static void the_command_writes_private_files_and_streams(void **state)
{
    struct fixture *f = *state;
    const char *directory = f->cluster.directory;
    const unsigned port = f->cluster.nodes[1].api_port;
    char path[CLUSTER_MAX_PATH + 16];
    struct stat facts;
    long long lines;

    sample_data_write(&f->data, "shop", &f->cluster.nodes[0]);
    (void)snprintf(path, sizeof path, "%s/shop.zst", directory);

    assert_true(
        command_line_run(&f->cli, "-e 127.0.0.1:%u -o json namespace export shop %s", port, path));
    lines = command_line_integer(&f->cli, "lines");
    assert_int_equal(stat(path, &facts), 0);
    assert_int_equal(facts.st_mode & 0777, 0600);
    assert_int_equal(facts.st_size, command_line_integer(&f->cli, "bytes"));
    assert_true(process_run("/dev/null", "od -An -N4 -tx1 %s | grep -q '28 b5 2f fd'", path));

    /* The checksum is the one that the manual describes. */
    assert_true(command_line_run(
        &f->cli, "-e 127.0.0.1:%u namespace export shop - | dd of=%s/plain", port, directory));
    assert_true(process_run("/dev/null",
                            "cd %s && test $(wc -l <plain) = %lld && tail -n 1 plain | "
                            "grep -q $(head -n -1 plain | sha256sum | cut -c 1-64)",
                            directory, lines));

    assert_false(command_line_run(&f->cli, "-e 127.0.0.1:%u namespace export none %s", port, path));
    assert_int_equal(stat(path, &facts), 0);
    assert_true(facts.st_size > 0);
    f->passed = true;
}

#define TASK_OF(user) "{\"agent_id\":\"a\",\"user_id\":\"" user "\"}"
#define TITLE(text)   "\"metadata\":{\"title\":\"" text "\"}"
#define PUT_OF(user)  "{\"method\":\"PUT\",\"path\":\"items/" user "?user_id=" user "\",\"body\":1}"

/* The word "secret" marks what is deleted or erased. */
static const struct {
    const char *method;
    const char *path;
    const char *body;
    unsigned status;
    unsigned repeated; /* The status after an export and an import. */
} writes[] = {
    {"PUT", "sessions/kept", "{\"user_id\":\"bob\"," TITLE("public") "}", 201, 201},
    {"POST", "tasks", "{\"tasks\":[" TASK_OF("bob") "]}", 201, 201},
    {"PUT", "sessions/deleted", "{" TITLE("secret") "}", 201, 204},
    {"PUT", "items/@session/deleted/secret", "1", 201, 204},
    {"DELETE", "sessions/deleted", NULL, 204, 204},
    {"PUT", "sessions/expired", "{\"ttl_ms\":1," TITLE("secret") "}", 201, 204},
    {"PUT", "sessions/erased", "{\"user_id\":\"secret\"}", 201, 204},
    {"PUT", "items/note?user_id=secret", "1", 201, 204},
    {"POST", "tasks", "{\"tasks\":[" TASK_OF("secret") "]}", 201, 204},
    {"PUT", "schedules/daily", "{\"cron\":\"0 0 1 1 *\",\"task\":" TASK_OF("secret") "}", 201, 204},
    {"POST", "transactions", "{\"ops\":[" PUT_OF("secret") "," PUT_OF("bob") "]}", 200, 200},
};

static void send_writes(struct fixture *f, bool is_repeated)
{
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    char headers[64];
    char target[128];

    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        (void)snprintf(headers, sizeof headers, "Idempotency-Key: write-%zu\r\n", i);
        (void)snprintf(target, sizeof target, "/v1/namespaces/shop/%s", writes[i].path);
        expect(&f->answer, &client, is_repeated ? writes[i].repeated : writes[i].status,
               writes[i].method, target, headers, writes[i].body);
    }
    http_client_close(&client);
}

/* The number of stored responses in an export of node 0 that contain @word. */
static unsigned count_responses(struct fixture *f, const char *word)
{
    struct export_parser parser = {.n_used = 0};
    struct export_refusal refusal;
    struct export_line line;
    unsigned n = 0;

    get(f, 0, NULL, 200);
    for (struct slice rest = buffer_slice(&f->answer.response.body); rest.size > 0;) {
        const struct slice *stored = &line.record.answer.stored;

        assert_int_equal(export_line_parse(&parser, export_text_next(&rest), &line, &refusal),
                         STATUS_OK);
        n += line.kind == EXPORT_LINE_RECORD && line.record.kind == IMPORT_ANSWER &&
             memmem(stored->data, stored->size, word, strlen(word)) != NULL;
    }
    export_parser_close(&parser);
    return n;
}

static void stored_responses_lack_deleted_data_and_still_prevent_a_repetition(void **state)
{
    struct fixture *f = *state;
    const char *directory = f->cluster.directory;
    const unsigned port = f->cluster.nodes[0].api_port;

    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u namespace create shop", port));
    send_writes(f, false);
    assert_true(count_responses(f, "secret") >= 5);
    assert_true(
        command_line_run(&f->cli, "-e 127.0.0.1:%u -n shop user delete secret --wait", port));
    assert_int_equal(count_responses(f, "secret"), 0);
    assert_int_equal(count_responses(f, "public"), 1);
    assert_int_equal(count_responses(f, "bob"), 3);

    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u namespace export shop %s/shop.zst", port,
                                 directory));
    assert_true(command_line_run(
        &f->cli, "-e 127.0.0.1:%u namespace import shop %s/shop.zst --replace", port, directory));
    send_writes(f, true);
    assert_int_equal(answer_integer(&f->answer, "results[0].status"), 204);
    assert_int_equal(answer_integer(&f->answer, "results[1].status"), 201);
    get(f, 0, NULL, 200);
    assert_int_equal(export_text_count(buffer_slice(&f->answer.response.body), "secret"), 0);
    f->passed = true;
}

static void make_token(struct fixture *f, const char *arguments, char headers[128])
{
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u -o json token create %s",
                                 f->cluster.nodes[0].api_port, arguments));
    (void)snprintf(headers, 128, "Authorization: Bearer %s\r\n",
                   command_line_text(&f->cli, "token"));
}

static void an_export_needs_the_right_backup_and_is_audited(void **state)
{
    struct fixture *f = *state;
    char backup[128];
    char writer[128];

    sample_data_write(&f->data, "shop", &f->cluster.nodes[0]);
    make_token(f, "nightly backup", backup);
    make_token(f, "web write:shop monitor", writer);

    get(f, 0, writer, 403);
    get(f, 0, backup, 200);

    expect_log_soon(&f->cluster.nodes[0], "path=" EXPORT " status=200");
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_node_exports_every_kind),
        TEST(the_command_writes_private_files_and_streams),
        TEST(stored_responses_lack_deleted_data_and_still_prevent_a_repetition),
        TEST(an_export_needs_the_right_backup_and_is_audited),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
