/* holdfast check on real nodes, and through servers that are no nodes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/command_line.h"
#include "tests/lib/cluster/served_cluster.h"

#define NS "/v1/namespaces/smoke"

/* All tests share the cluster. */
static struct {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    struct command_line cli;
    unsigned n_unfinished; /* Tests that have begun and not passed. */
} f;

static void call(unsigned status, const char *method, const char *target, const char *body)
{
    expect(&f.answer, &f.clients[0], status, method, target, NULL, body);
}

static int setup_group(void **state)
{
    (void)state;
    served_cluster_start(&f.cluster, f.clients);
    f.cli.directory = f.cluster.directory;
    call(201, "PUT", NS, "{}");
    return 0;
}

static int teardown_group(void **state)
{
    (void)state;
    command_line_close(&f.cli);
    served_cluster_end(&f.cluster, f.clients, &f.answer, f.n_unfinished == 0);
    return 0;
}

static unsigned port(unsigned node)
{
    return f.cluster.nodes[node].api_port;
}

/* The steps of the last command are these, each with "+" or "-" for its result. */
static void assert_steps(const char *expected)
{
    const json_t *steps = json_object_get(f.cli.told, "steps");
    struct buffer found = BUFFER_EMPTY;

    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);

        assert_true(json_real_value(json_object_get(step, "ms")) > 0);
        buffer_append_format(&found, "%s%c", json_string_value(json_object_get(step, "step")),
                             json_is_true(json_object_get(step, "ok")) ? '+' : '-');
    }
    buffer_append_byte(&found, '\0');
    assert_string_equal((const char *)found.data, expected);
    buffer_close(&found);
}

#define ALL_STEPS "write+read+stream+task+headers+retry+keys+resume+clean up+"

static void assert_nothing_is_left(void)
{
    static const char *const lists[] = {NS "/sessions", NS "/agents", NS "/tasks", NS "/items"};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        call(200, "GET", lists[i], NULL);
        assert_int_equal(json_array_size(answer_member(&f.answer, "items")), 0);
    }
}

static void it_passes_through_each_node_and_leaves_nothing(void **state)
{
    (void)state;
    f.n_unfinished++;
    assert_true(command_line_run(&f.cli,
                                 "check -n smoke -o json -e 127.0.0.1:%u,127.0.0.1:%u,127.0.0.1:%u",
                                 port(0), port(1), port(2)));
    assert_steps(ALL_STEPS ALL_STEPS ALL_STEPS);
    assert_true(json_is_true(json_object_get(f.cli.told, "one_cluster")));
    assert_true(
        command_line_run(&f.cli, "check -n smoke -e '%s'", f.cluster.nodes[1].data_directory));
    assert_true(command_line_has(&f.cli, "api.sock  clean up  ok"));
    assert_nothing_is_left();
    f.n_unfinished--;
}

static void the_right_to_write_is_enough_and_needed(void **state)
{
    static const char *const rights[] = {"write", "read"};

    (void)state;
    f.n_unfinished++;
    for (size_t i = 0; i < 2; i++) {
        assert_true(command_line_run(&f.cli, "token create %s %s:smoke -e 127.0.0.1:%u", rights[i],
                                     rights[i], port(0)));
        assert_true(process_run("/dev/null", "cd '%s' && cp holdfast.out token", f.cli.directory));
        assert_int_equal(command_line_run(&f.cli,
                                          "check -n smoke --token-file '%s/token' -e 127.0.0.1:%u",
                                          f.cli.directory, port(0)),
                         i == 0);
    }
    assert_true(command_line_has(&f.cli, "needs write"));
    assert_nothing_is_left();
    f.n_unfinished--;
}

static void a_step_that_fails_halfway_is_cleaned_up(void **state)
{
    (void)state;
    f.n_unfinished++;
    call(200, "PATCH", NS, "{\"quotas\":{\"max_tasks\":1}}");
    call(201, "POST", NS "/tasks", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"other\"}]}");
    assert_false(command_line_run(&f.cli, "check -n smoke -o json -e 127.0.0.1:%u", port(0)));
    assert_steps("write+read+stream+task-clean up+");
    assert_true(command_line_has(&f.cli, "max_tasks"));
    call(200, "GET", NS "/agents", NULL);
    assert_int_equal(json_array_size(answer_member(&f.answer, "items")), 1);
    call(200, "PATCH", NS, "{\"quotas\":{\"max_tasks\":null}}");
    f.n_unfinished--;
}

#define OK(body)                                                                                   \
    {                                                                                              \
        STUB_ANSWER, 200, "Content-Type: application/json\r\n", body                               \
    }
#define FIRST OK("{\"items\":[{\"type\":\"first\"}]}")

/* No other endpoint answers in the place of one that is wrong. */
static void a_wrong_endpoint_is_named_with_its_cause(void **state)
{
    static const struct {
        struct stub_step script[5];
        const char *steps;
        const char *cause;
    } servers[] = {
        {{{STUB_ANSWER, 404, NULL, "<html>"}, STUB_LAST}, "write-" ALL_STEPS, "404"},
        {{OK("{}"), STUB_LAST}, "write+read-clean up+" ALL_STEPS, "the event that was written"},
        {{OK("{}"), FIRST, OK(""), STUB_LAST}, "write+read+stream-clean up+" ALL_STEPS, "ended"},
        {{OK("{}"), FIRST, {STUB_SILENT, 0, NULL, NULL}, OK("{}"), STUB_LAST},
         "write+read+stream-clean up+" ALL_STEPS,
         "buffering"},
    };

    (void)state;
    f.n_unfinished++;
    for (size_t i = 0; i < sizeof servers / sizeof servers[0]; i++) {
        struct stub_server *server = stub_server_open(servers[i].script);
        const bool is_silent = i + 1 == sizeof servers / sizeof servers[0];

        assert_false(command_line_run(&f.cli, "check -n smoke -o json %s -e %s,127.0.0.1:%u",
                                      is_silent ? "-t 8s" : "", stub_server_url(server), port(0)));
        stub_server_close(server);
        assert_steps(servers[i].steps);
        assert_true(json_is_null(json_object_get(f.cli.told, "one_cluster")));
        assert_true(command_line_has(&f.cli, servers[i].cause));
    }
    f.n_unfinished--;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_passes_through_each_node_and_leaves_nothing),
        cmocka_unit_test(the_right_to_write_is_enough_and_needed),
        cmocka_unit_test(a_step_that_fails_halfway_is_cleaned_up),
        cmocka_unit_test(a_wrong_endpoint_is_named_with_its_cause),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
