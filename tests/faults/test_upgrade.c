/* Three nodes of the previous release, which is built from the history of this repository, hold
 * something of everything. They become nodes of this version one after the other, under load, and
 * everything is still there; so it is when this version restores their archive and their snapshot.
 * Tasks that were in the middle of their steps then finish.
 *
 * Prints NOT RUN where there is no history. platform/test_old_data opens the data of all releases,
 * and test_feature_level.c has the other rules of feature levels. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/net/authority_file.h"
#include "raft/log/reached.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/releases.h"
#include "tests/lib/cluster/sample_data.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"
#include "tests/lib/storage/walked_counters.h"

#define BUILD_LIMIT_S 1200
#define NO_HISTORY    3 /* Exit status of tests/released/build. */
#define EXIT_OUTDATED 5 /* Of the daemon: the cluster's feature level is above its own. */
#define REMOVED_NODE  CLUSTER_NODES

/* The release that is upgraded from. */
static struct {
    char commit[RELEASES_COMMIT_BYTES];
    char directory[256]; /* Of its programs. */
    char daemon[300];
    char command_line[300];
    char missing[512]; /* Why there are none; empty: they are there. */
} released;

struct fixture {
    struct under_load *load; /* NULL: there are no programs. */
    struct command_line old;
    struct command_line new;
    struct sample_data data;          /* Written by the released version, ... */
    struct sample_data mixed[2];      /* ... and while nodes of both were there. */
    char alone[REMOVED_NODE + 1][64]; /* Lists of one node. */
};

/* --- The released programs --- */

/* The first line of what the build printed: git says why there is no history. */
static void read_reason(const char *log, char *reason, size_t size)
{
    FILE *file = fopen(log, "re");

    assert_non_null(file);
    assert_non_null(fgets(reason, (int)size, file));
    reason[strcspn(reason, "\n")] = '\0';
    (void)fclose(file); /* Only read. */
}

static void build_release(void)
{
    const char *place = getenv("HOLDFAST_RELEASES");
    const char *const arguments[] = {HOLDFAST_SOURCE "/tests/released/build", released.commit,
                                     released.directory, NULL};
    char log[300];
    struct process process;

    releases_find_previous(released.commit);
    (void)snprintf(released.directory, sizeof released.directory, "%s/%s",
                   place == NULL ? "./tests/releases" : place, released.commit);
    (void)snprintf(released.daemon, sizeof released.daemon, "%s/holdfastd", released.directory);
    (void)snprintf(released.command_line, sizeof released.command_line, "%s/holdfast",
                   released.directory);
    (void)snprintf(log, sizeof log, "%s.log", released.directory);
    assert_true(process_run("/dev/null", "mkdir -p '%s' && rm -f '%s'", released.directory, log));
    assert_true(process_start(&process, arguments, NULL, log));
    if (!process_wait(&process, BUILD_LIMIT_S * 1000)) {
        fail_msg("%.7s was not built within %u s: see %s", released.commit, BUILD_LIMIT_S, log);
    }
    if (process_exited_with(&process, NO_HISTORY)) {
        read_reason(log, released.missing, sizeof released.missing);
    } else if (!process_exited_with(&process, 0)) {
        fail_msg("%.7s could not be built: see %s", released.commit, log);
    }
}

/* --- The cluster of the release --- */

/* A fourth node joins, gets a vote and is removed for good. */
static void change_members(struct cluster *cluster)
{
    member_join(cluster, REMOVED_NODE);
    member_set_role(cluster, REMOVED_NODE, "voter");
    member_wait_role(cluster, REMOVED_NODE, "voter");
    member_remove(cluster, REMOVED_NODE);
}

static void expect_level(const struct cluster *cluster, unsigned level)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_metric_soon(&cluster->nodes[i], "holdfast_feature_level", level);
    }
}

/* Everything except the start of the nodes. */
static int setup_stopped(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    struct cluster *cluster;

    assert_non_null(f);
    *state = f;
    assert_int_equal(setenv("HOLDFAST_FEATURE_DELAY", "0", 1), 0);
    if (released.missing[0] != '\0') {
        return 0;
    }
    f->load = under_load_prepare();
    cluster = &f->load->cluster;
    assert_true(cluster_open_more(cluster, 1));
    for (unsigned i = 0; i < cluster->n_nodes; i++) {
        cluster->nodes[i].daemon = released.daemon;
        cluster->nodes[i].extra[0] = "--archive-interval";
        cluster->nodes[i].extra[1] = "1";
    }
    f->old =
        (struct command_line){.program = released.command_line, .directory = cluster->directory};
    f->new = (struct command_line){.directory = cluster->directory};
    return 0;
}

static int setup(void **state)
{
    struct fixture *f;

    (void)setup_stopped(state); /* Always 0. */
    f = *state;
    if (f->load != NULL) {
        assert_true(cluster_start(&f->load->cluster));
        expect_level(&f->load->cluster, FEATURE_LEVEL_BASE);
        change_members(&f->load->cluster);
        sample_data_write(&f->data, "released", &f->load->cluster.nodes[0]);
    }
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    sample_data_close(&f->data);
    sample_data_close(&f->mixed[0]);
    sample_data_close(&f->mixed[1]);
    command_line_close(&f->old);
    command_line_close(&f->new);
    if (f->load != NULL) {
        under_load_close(f->load);
    }
    free(f);
    return 0;
}

static void need_released_programs(void)
{
    if (released.missing[0] != '\0') {
        print_message("*** NOT RUN: %s ***\n", released.missing);
        skip();
    }
}

/* --- What nodes say of themselves --- */

/* Each name in @expected is in @found, too; the values are of the moment. */
static void assert_names_kept(const char *place, const json_t *expected, const json_t *found)
{
    char inner[256];
    const char *name;
    json_t *value;

    json_object_foreach((json_t *)expected, name, value)
    {
        (void)snprintf(inner, sizeof inner, "%s / %s", place, name);
        if (json_object_get(found, name) == NULL) {
            fail_msg("%s is missing", inner);
        }
        assert_names_kept(inner, value, json_object_get(found, name));
    }
    if (json_array_size(expected) > 0 && json_array_size(found) > 0) {
        assert_names_kept(place, json_array_get(expected, 0), json_array_get(found, 0));
    }
}

/* The names and types of all metrics, as {"name type": true}. */
static json_t *metrics_of(const struct answer *answer)
{
    json_t *metrics = json_object();
    const char *line = (const char *)answer->response.body.data;

    while ((line = strstr(line, "# TYPE ")) != NULL) {
        line += strlen("# TYPE ");
        assert_int_equal(json_object_setn_new(metrics, line, strcspn(line, "\n"), json_true()), 0);
    }
    assert_int_not_equal(json_object_size(metrics), 0);
    return metrics;
}

static json_t *describe(const struct cluster_node *node)
{
    static const char *const targets[] = {"/v1/cluster", "/v1/archives", "/readyz"};
    struct http_client client = cluster_client(node);
    struct answer answer = {0};
    json_t *description = json_object();

    for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++) {
        expect(&answer, &client, 200, "GET", targets[i], NULL, NULL);
        assert_int_equal(json_object_set(description, targets[i], answer.body), 0);
    }
    expect(&answer, &client, 200, "GET", "/metrics", NULL, NULL);
    assert_int_equal(json_object_set_new(description, "/metrics", metrics_of(&answer)), 0);
    answer_close(&answer);
    http_client_close(&client);
    return description;
}

/* --- Upgrades --- */

/* A script that calls the released program works with upgraded nodes. */
static void assert_released_command_line_works(struct fixture *f, unsigned port)
{
    static const char *const commands[] = {
        "status -o json",
        "put by-script '{\"n\":1}' --ttl 1h --if-none-match",
        "get by-script",
        "list by- -o json",
        "delete by-script",
        "session create by-script --agent script -o json",
        "session append by-script '{\"n\":1}' -o json",
        "session events by-script --last 1 -o json",
        "session delete by-script",
        "archive list -o json",
    };

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (!command_line_run(&f->old, "%s -e http://127.0.0.1:%u", commands[i], port)) {
            fail_msg("holdfast %s failed: see holdfast.log in %s", commands[i], f->old.directory);
        }
    }
}

/* The archive of a node that ran both versions is one, and this version executes all of it. */
static void assert_archive_is_whole(struct fixture *f, const struct cluster_node *node)
{
    assert_true(command_line_run(&f->new, "archive now -e http://127.0.0.1:%u", node->api_port));
    assert_true(command_line_run(&f->new,
                                 "archive verify 'file://%s/archive' --work-dir '%s' -o json",
                                 node->data_directory, f->new.directory));
    assert_true(command_line_integer(&f->new, "revision") >=
                (long long)atomic_load(&f->load->writers.revision));
}

static void check_data(struct fixture *f, unsigned node)
{
    sample_data_check(&f->data, &f->load->cluster.nodes[node]);
    sample_data_check(&f->mixed[0], &f->load->cluster.nodes[node]);
    sample_data_check(&f->mixed[1], &f->load->cluster.nodes[node]);
}

/* Each node continues the tasks of one namespace. */
static void finish_tasks(struct fixture *f)
{
    const struct cluster_node *nodes = f->load->cluster.nodes;

    sample_data_finish(&f->data, f->data.ns, &nodes[0]);
    sample_data_finish(&f->mixed[0], f->mixed[0].ns, &nodes[1]);
    sample_data_finish(&f->mixed[1], f->mixed[1].ns, &nodes[2]);
}

/* A node that does not run has a state whose counters are right, whichever programs wrote it. */
static void assert_counters_are_exact(const struct cluster_node *node)
{
    char path[CLUSTER_MAX_PATH + 8];
    char difference[700];
    struct store_options options = {.directory = path};
    struct store *store;
    struct txn *txn = NULL;

    (void)snprintf(path, sizeof path, "%s/state", node->data_directory);
    assert_int_equal(store_open(&options, &store, NULL), STATUS_OK);
    assert_int_equal(txn_begin_read(store, &txn, NULL), STATUS_OK);
    if (!counters_are_exact(txn, difference, sizeof difference)) {
        fail_msg("%s: %s", node->name, difference);
    }
    txn_end_read(txn);
    txn_reader_close(txn);
    store_close(store);
}

/* Requests that the next level would refuse, or follow with a purge. */
static void break_rules_of_ownership(const struct cluster_node *node)
{
    static const struct {
        unsigned status;
        const char *method;
        const char *path;
        const char *body;
    } calls[] = {
        {201, "PUT", "", "{}"},
        {201, "PUT", "/items/@session/s/early?user_id=bob", "1"},
        {201, "PUT", "/sessions/s", "{\"user_id\":\"guest\"}"},
        {200, "PUT", "/items/@session/s/early?user_id=cleo", "2"},
        {201, "POST", "/tasks",
         "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"session_id\":\"s\"},"
         "{\"agent_id\":\"a\",\"session_id\":\"s\",\"user_id\":\"bob\"}]}"},
        {200, "POST", "/tasks",
         "{\"tasks\":[{\"agent_id\":\"a\",\"lane\":\"s\",\"when_busy\":\"replace\","
         "\"user_id\":\"cleo\"}]}"},
        {200, "PATCH", "/sessions/s", "{\"user_id\":\"ada\"}"},
        {202, "DELETE", "/users/ada", NULL},
    };
    struct http_client client = cluster_client(node);
    struct answer answer = {};
    char target[128];

    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        (void)snprintf(target, sizeof target, "/v1/namespaces/owners-%s%s", node->name,
                       calls[i].path);
        expect(&answer, &client, calls[i].status, calls[i].method, target, NULL, calls[i].body);
    }
    answer_close(&answer);
    http_client_close(&client);
}

/* Each version leads once, and executes the entries that the other has built. */
static void both_versions_keep_equal_states_at_the_base_level(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster;

    need_released_programs();
    cluster = &f->load->cluster;
    under_load_begin(f->load);
    under_load_install(f->load, 0, NULL);

    for (unsigned i = 0; i < 2; i++) {
        assert_true(command_line_run(&f->new, "transfer --to %s -e 127.0.0.1:%u",
                                     cluster->nodes[i].name, cluster->nodes[i].api_port));
        sample_data_write(&f->mixed[i], i == 0 ? "through-old" : "through-new",
                          &cluster->nodes[1 - i]);
        break_rules_of_ownership(&cluster->nodes[1 - i]);
        under_load_goes_on(f->load);
    }
    finish_tasks(f);

    under_load_verify(f->load);
    expect_level(cluster, FEATURE_LEVEL_BASE);
    f->load->passed = true;
}

/* The release exits on the data of @number, and leaves them usable for this version. */
static void assert_release_is_outdated(struct fixture *f, unsigned number)
{
    struct cluster *cluster = &f->load->cluster;
    struct cluster_node *node = &cluster->nodes[number];

    under_load_stop_node(f->load, number);
    node->daemon = released.daemon;
    assert_true(cluster_start_node(cluster, number));
    assert_true(process_await(&node->process));
    if (!process_exited_with(&node->process, EXIT_OUTDATED)) {
        fail_msg("%s ended with %d: see %s", node->name, node->process.status, node->log_path);
    }
    node->daemon = NULL;
    assert_true(cluster_start_node(cluster, number));
    assert_true(cluster_wait_node_ready(cluster, number));
    under_load_goes_on(f->load);
}

static void nodes_are_upgraded_one_by_one_and_may_go_back_until_the_level_rises(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster;
    json_t *before;
    json_t *after;

    need_released_programs();
    cluster = &f->load->cluster;
    before = describe(&cluster->nodes[0]);
    under_load_begin(f->load);

    under_load_install(f->load, 0, NULL);
    sample_data_check(&f->data, &cluster->nodes[0]);
    sample_data_write(&f->mixed[0], "through-new", &cluster->nodes[0]);
    sample_data_write(&f->mixed[1], "through-old", &cluster->nodes[1]);
    under_load_install(f->load, 0, released.daemon);
    f->mixed[0].may_lack_nulls = true;
    check_data(f, 0);
    f->mixed[0].may_lack_nulls = false;
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_level(cluster, FEATURE_LEVEL_BASE);
        under_load_install(f->load, i, NULL);
    }
    expect_level(cluster, FEATURE_LEVEL);
    assert_release_is_outdated(f, 2);

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        check_data(f, i);
    }
    finish_tasks(f);
    under_load_verify(f->load);
    after = describe(&cluster->nodes[0]);
    assert_names_kept("n1", before, after);
    assert_released_command_line_works(f, cluster->nodes[1].api_port);
    assert_archive_is_whole(f, &cluster->nodes[0]);
    cluster->nodes[REMOVED_NODE].daemon = NULL;
    assert_true(cluster_start_node(cluster, REMOVED_NODE));
    member_expect_removed(cluster, REMOVED_NODE);
    cluster_kill_all(cluster);
    assert_counters_are_exact(&cluster->nodes[0]);
    json_decref(before);
    json_decref(after);
    f->load->passed = true;
}

static void by_default_all_nodes_may_go_back(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster;

    need_released_programs();
    cluster = &f->load->cluster;
    under_load_begin(f->load);
    assert_int_equal(unsetenv("HOLDFAST_FEATURE_DELAY"), 0);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f->load, i, NULL);
    }
    for (unsigned i = 0; i < 2; i++) {
        sample_data_write(&f->mixed[i], i == 0 ? "all-new" : "all-new-too", &cluster->nodes[i]);
        f->mixed[i].may_lack_nulls = true;
    }
    expect_level(cluster, FEATURE_LEVEL_BASE);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f->load, i, released.daemon);
        check_data(f, i);
    }
    finish_tasks(f);

    under_load_verify(f->load);
    f->load->passed = true;
}

/* --- A cluster below the base level --- */

/* Give the node this flag at its next start, or with NULL none. */
static void set_flag(struct cluster_node *node, const char *flag)
{
    node->extra[2] = flag;
}

/* Upgrade one node. It stays unready and logs @advice, while the others keep serving. */
static void upgrade_too_early(struct fixture *f, unsigned number, const char *advice)
{
    struct cluster *cluster = &f->load->cluster;

    under_load_stop_node(f->load, number);
    cluster->nodes[number].daemon = NULL;
    set_flag(&cluster->nodes[number], NULL);
    assert_true(cluster_start_node(cluster, number));
    expect_log_soon(&cluster->nodes[number], advice);
    assert_false(cluster_is_ready_within(cluster, number, 100));
    under_load_goes_on(f->load);
}

static uint64_t reached_index(const struct cluster_node *node)
{
    char path[CLUSTER_MAX_PATH + 8];
    uint64_t index;

    (void)snprintf(path, sizeof path, "%s/raft", node->data_directory);
    assert_int_equal(reached_read(path, &index, NULL), STATUS_OK);
    return index;
}

static bool identity_has_this_version(void *data)
{
    const struct cluster_node *node = data;

    return process_run("/dev/null", "grep -qF '\"" HOLDFAST_VERSION "' '%s/identity'",
                       node->data_directory);
}

/* First a setting holds the level, and then the default delay. */
static void below_the_base_level_an_upgraded_node_says_what_to_do(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster;
    char held[32];
    uint64_t reached;

    need_released_programs();
    cluster = &f->load->cluster;
    assert_int_equal(unsetenv("HOLDFAST_FEATURE_DELAY"), 0);
    (void)snprintf(held, sizeof held, "--feature-level=%d", FEATURE_LEVEL_BASE - 1);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        set_flag(&cluster->nodes[i], held);
    }
    assert_true(cluster_start(cluster));
    under_load_begin(f->load);

    upgrade_too_early(f, 0, "stop all nodes, remove any --feature-level");
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        set_flag(&cluster->nodes[i], NULL);
        under_load_install(f->load, i, released.daemon);
    }
    reached = reached_index(&cluster->nodes[1]);
    upgrade_too_early(f, 1, "or restart them with --feature-delay 0");
    expect_level(cluster, FEATURE_LEVEL_BASE - 1);
    /* The waiting voter still updates the files that detect the loss of its log. */
    assert_true(reached_index(&cluster->nodes[1]) > reached);
    assert_true(await_condition(identity_has_this_version, &cluster->nodes[1]));

    for (unsigned i = 0; i < CLUSTER_NODES; i += 2) {
        set_flag(&cluster->nodes[i], "--feature-delay=0");
        under_load_install(f->load, i, released.daemon);
    }
    assert_true(cluster_wait_ready(cluster));
    expect_level(cluster, FEATURE_LEVEL_BASE);
    under_load_verify(f->load);
    f->load->passed = true;
}

/* --- Stored schedules --- */

#define DEFAULT "/v1/namespaces/default"

static json_t *call(const struct cluster_node *node, unsigned status, const char *method,
                    const char *target, const char *body)
{
    struct http_client client = cluster_client(node);
    struct answer answer = {0};
    json_t *received;

    expect(&answer, &client, status, method, target, NULL, body);
    received = json_incref(answer.body);
    answer_close(&answer);
    http_client_close(&client);
    return received;
}

/* A schedule for each second. Its agent has the same name, and no worker. */
static void put_schedule(const struct cluster_node *node, const char *id, const char *members)
{
    char target[96];
    char body[256];

    (void)snprintf(target, sizeof target, DEFAULT "/schedules/%s", id);
    (void)snprintf(body, sizeof body, "{\"cron\":\"* * * * * *\",\"task\":{\"agent_id\":\"%s\"%s}}",
                   id, members);
    json_decref(call(node, 201, "PUT", target, body));
}

/* The agent's tasks, oldest first, at "items". */
static json_t *tasks_of(const struct cluster_node *node, const char *agent_id)
{
    char target[128];
    json_t *page;

    (void)snprintf(target, sizeof target, DEFAULT "/tasks?agent_id=%s&order=asc&values&limit=500",
                   agent_id);
    page = call(node, 200, "GET", target, NULL);
    assert_true(json_is_null(json_object_get(page, "next_cursor")));
    return page;
}

static const char *text_at(const json_t *value, const char *path)
{
    const char *text = json_string_value(value_at(value, path));

    assert_non_null(text);
    return text;
}

struct awaited_runs {
    const struct cluster_node *node;
    size_t n_runs;
};

static size_t count_runs(const struct cluster_node *node)
{
    json_t *page = tasks_of(node, "each");
    size_t n_runs = json_array_size(json_object_get(page, "items"));

    json_decref(page);
    return n_runs;
}

static bool has_runs(void *data)
{
    const struct awaited_runs *awaited = data;

    return count_runs(awaited->node) >= awaited->n_runs;
}

static void await_two_runs(const struct cluster_node *node)
{
    struct awaited_runs awaited = {node, count_runs(node) + 2};

    assert_true(await_condition(has_runs, &awaited));
}

static const char *time_of_run(const json_t *tasks, size_t index)
{
    return strchr(text_at(json_array_get(tasks, index), "id"), '@');
}

/* The schedule "each" has one task for every run of "laneless". The clock cannot tell which runs to
 * expect, because times that pass without a leader are skipped. */
static void assert_each_run_has_one_task(const struct cluster_node *node)
{
    json_t *pages[2];
    const json_t *tasks;
    const json_t *expected;
    size_t first = 0;

    pages[0] = tasks_of(node, "each");
    pages[1] = tasks_of(node, "laneless"); /* It began earlier, and is read later. */
    tasks = json_object_get(pages[0], "items");
    expected = json_object_get(pages[1], "items");
    while (strcmp(time_of_run(expected, first), time_of_run(tasks, 0)) != 0) {
        first++;
    }
    for (size_t i = 0; i < json_array_size(tasks); i++) {
        assert_string_equal(time_of_run(tasks, i), time_of_run(expected, first + i));
        assert_string_equal(text_at(json_array_get(tasks, i), "lane"), "chat");
    }
    json_decref(pages[0]);
    json_decref(pages[1]);
}

/* @expected has LANE:PAYLOAD and a space for each of the agent's tasks. */
static void assert_tasks(const struct cluster_node *node, const char *agent_id,
                         const char *expected)
{
    json_t *page = tasks_of(node, agent_id);
    struct buffer found = BUFFER_EMPTY;
    const json_t *task;
    size_t i;

    json_array_foreach(json_object_get(page, "items"), i, task)
    {
        buffer_append_format(&found, "%s:%s ", text_at(task, "lane"), text_at(task, "payload"));
    }
    buffer_append_byte(&found, 0);
    assert_string_equal((const char *)found.data, expected);
    buffer_close(&found);
    json_decref(page);
}

static void stored_schedules_lose_and_double_no_run(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *nodes;

    need_released_programs();
    nodes = f->load->cluster.nodes;
    json_decref(call(&nodes[0], 201, "POST", DEFAULT "/tasks",
                     "{\"tasks\":[{\"agent_id\":\"remind\",\"session_id\":\"chat\","
                     "\"payload\":\"question\"}]}"));
    put_schedule(&nodes[0], "remind", ",\"payload\":\"run\",\"session_id\":\"chat\"");
    put_schedule(&nodes[0], "apart",
                 ",\"payload\":\"run\",\"session_id\":\"chat\",\"lane\":\"own\"");
    put_schedule(&nodes[0], "plain", ",\"payload\":\"run\"");
    put_schedule(&nodes[0], "laneless", ",\"lane\":null");
    put_schedule(&nodes[0], "each", ",\"session_id\":\"chat\",\"when_busy\":\"queue\"");
    under_load_begin(f->load);

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        await_two_runs(&nodes[i]);
        assert_tasks(&nodes[i], "remind", "chat:question chat:run ");
        under_load_install(f->load, i, NULL);
    }
    expect_level(&f->load->cluster, FEATURE_LEVEL);
    await_two_runs(&nodes[0]);

    assert_each_run_has_one_task(&nodes[0]);
    assert_tasks(&nodes[0], "remind", "chat:question chat:run ");
    assert_tasks(&nodes[0], "apart", "own:run ");
    assert_tasks(&nodes[0], "plain", "plain:run ");
    under_load_verify(f->load);
    f->load->passed = true;
}

/* --- Archive and snapshot --- */

struct awaited {
    const struct cluster_node *node;
    long long revision;
};

static bool is_archived(void *data)
{
    const struct awaited *awaited = data;
    struct http_client client = cluster_client(awaited->node);
    struct answer answer = {0};
    bool is_there;

    expect(&answer, &client, 200, "GET", "/v1/archives", NULL, NULL);
    is_there = answer_integer(&answer, "repositories[0].revision") >= awaited->revision;
    answer_close(&answer);
    http_client_close(&client);
    return is_there;
}

static long long revision_of(const struct cluster_node *node)
{
    json_t *view = expect_view(node);
    long long revision = json_integer_value(json_object_get(view, "revision"));

    assert_int_not_equal(revision, 0);
    json_decref(view);
    return revision;
}

/* All that an operator does to an open cluster of the released version. No write fails that has its
 * token when the cluster is closed. */
static void it_is_encrypted_and_closed_while_clients_write(void **state)
{
    struct fixture *f = *state;
    struct authority *authority;
    struct cluster_node *nodes;
    char header[128];

    need_released_programs();
    authority = authority_new();
    nodes = f->load->cluster.nodes;
    under_load_begin(f->load);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f->load, i, NULL);
    }
    cluster_give_authority(&f->load->cluster, authority);
    authority_release(authority);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_log_soon(&nodes[i], "reloaded the authority");
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f->load, i, NULL); /* From now on it takes no plain connection. */
    }
    assert_true(command_line_run(&f->new, "-e 127.0.0.1:%u -o json token create ann admin",
                                 nodes[0].api_port));
    (void)snprintf(header, sizeof header, "Authorization: Bearer %s\r\n",
                   command_line_text(&f->new, "token"));
    http_authorize(header);
    under_load_goes_on(f->load); /* So each writer has sent what it began without. */
    assert_true(
        command_line_run(&f->new, "-e '%s' token set anonymous none", nodes[1].data_directory));
    assert_false(command_line_run(&f->new, "-e 127.0.0.1:%u namespace list", nodes[2].api_port));
    under_load_goes_on(f->load);
    under_load_verify(f->load);
    http_authorize(NULL);
    f->load->passed = true;
}

/* @source becomes the data of a node, which is a cluster of its own now. */
static void restore(struct fixture *f, unsigned number, const char *source)
{
    struct cluster *cluster = &f->load->cluster;
    struct cluster_node *node = &cluster->nodes[number];

    assert_true(remove_tree(node->data_directory));
    if (!command_line_run(&f->new,
                          "restore '%s' --data-dir '%s' --name %s --peer-address 127.0.0.1:%u "
                          "--api-address 127.0.0.1:%u -o json",
                          source, node->data_directory, node->name, node->peer_port,
                          node->api_port)) {
        fail_msg("%s could not be restored: see holdfast.log in %s", source, cluster->directory);
    }
    (void)snprintf(f->alone[number], sizeof f->alone[number], "%s=127.0.0.1:%u", node->name,
                   node->peer_port);
    node->initial_cluster = f->alone[number];
    node->join[0] = '\0';
    node->daemon = NULL;
    assert_true(cluster_start_node(cluster, number));
    assert_true(cluster_wait_node_ready(cluster, number));
}

/* What the released command line says of stored data, for scripts, this version says too. */
static void assert_same_names_told(struct fixture *f)
{
    static const char *const commands[] = {
        "snapshot verify '%s/image' -o json",
        "snapshot inspect '%s/image' -o json",
        "archive list 'file://%s/n3/archive' -o json",
        "archive verify 'file://%s/n3/archive' -o json",
        "recover --inspect '%s/n3' -o json",
    };

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        assert_true(command_line_run(&f->old, commands[i], f->old.directory));
        assert_true(command_line_run(&f->new, commands[i], f->new.directory));
        assert_non_null(f->old.told);
        assert_names_kept(commands[i], f->old.told, f->new.told);
    }
}

/* Node 1 has the same state as the archive at @url, which gives it the namespace once more. */
static void assert_namespace_comes_back(struct fixture *f, const char *url)
{
    const struct cluster_node *node = &f->load->cluster.nodes[1];
    struct http_client client = cluster_client(node);
    struct answer before = {0};
    struct answer after = {0};

    assert_true(command_line_run(&f->new,
                                 "namespace restore released '%s' --as again -e 127.0.0.1:%u", url,
                                 node->api_port));
    expect(&before, &client, 200, "GET", "/v1/namespaces/released/stats", NULL, NULL);
    expect(&after, &client, 200, "GET", "/v1/namespaces/again/stats", NULL, NULL);
    assert_true(answer_integer(&before, "events") > 0 && answer_integer(&before, "items") > 0);
    assert_true(json_equal(answer_member(&before, "sessions"), answer_member(&after, "sessions")));
    assert_int_equal(answer_integer(&before, "events"), answer_integer(&after, "events"));
    assert_int_equal(answer_integer(&before, "items"), answer_integer(&after, "items"));
    assert_int_equal(answer_integer(&before, "bytes"), answer_integer(&after, "bytes"));
    answer_close(&before);
    answer_close(&after);
    http_client_close(&client);
}

/* Node 0 imports the file that the released programs have exported. */
static void assert_export_is_imported(struct fixture *f)
{
    const struct cluster_node *node = &f->load->cluster.nodes[0];

    assert_true(command_line_run(&f->new, "namespace import imported '%s/export' -e 127.0.0.1:%u",
                                 f->new.directory, node->api_port));
    sample_data_finish(&f->data, "imported", node);
}

static void its_snapshot_and_its_archive_are_restored(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster;
    struct awaited awaited;
    char source[CLUSTER_MAX_PATH + 32];

    need_released_programs();
    cluster = &f->load->cluster;
    awaited = (struct awaited){&cluster->nodes[2], revision_of(&cluster->nodes[2])};
    assert_true(command_line_run(&f->old, "snapshot save '%s/image' -e http://127.0.0.1:%u",
                                 cluster->directory, cluster->nodes[2].api_port));
    assert_true(command_line_run(&f->old, "namespace export released '%s/export' -e 127.0.0.1:%u",
                                 cluster->directory, cluster->nodes[2].api_port));
    assert_true(await_condition(is_archived, &awaited));
    cluster_kill_all(cluster);
    assert_counters_are_exact(&cluster->nodes[0]);
    assert_same_names_told(f);

    (void)snprintf(source, sizeof source, "%s/image", cluster->directory);
    restore(f, 0, source);
    (void)snprintf(source, sizeof source, "file://%s/archive", cluster->nodes[2].data_directory);
    restore(f, 1, source);

    sample_data_check(&f->data, &cluster->nodes[0]);
    sample_data_check(&f->data, &cluster->nodes[1]);
    assert_namespace_comes_back(f, source);
    sample_data_finish(&f->data, f->data.ns, &cluster->nodes[0]);
    sample_data_finish(&f->data, f->data.ns, &cluster->nodes[1]);
    sample_data_finish(&f->data, "again", &cluster->nodes[1]);
    assert_export_is_imported(f);
    f->load->passed = true;
}

/* --- tests/released/ --- */

static void its_interface_is_what_was_written_down(void **state)
{
    (void)state;
    need_released_programs();
    assert_true(process_run("/dev/stderr",
                            "diff -r " HOLDFAST_SOURCE "/tests/released/interface '%s/interface'",
                            released.directory));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_interface_is_what_was_written_down),
        TEST(both_versions_keep_equal_states_at_the_base_level),
        TEST(nodes_are_upgraded_one_by_one_and_may_go_back_until_the_level_rises),
        TEST(by_default_all_nodes_may_go_back),
        cmocka_unit_test_setup_teardown(below_the_base_level_an_upgraded_node_says_what_to_do,
                                        setup_stopped, teardown),
        TEST(stored_schedules_lose_and_double_no_run),
        TEST(it_is_encrypted_and_closed_while_clients_write),
        TEST(its_snapshot_and_its_archive_are_restored),
    };

    build_release();
    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
