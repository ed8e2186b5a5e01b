/* When a command fails or has no effect, the command line says why and what to do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"
#include "tests/lib/cluster/soon.h"
#include "tools/client/cli_problem.h"

#define TASKS  "/v1/namespaces/default/tasks"
#define WORKER "/v1/namespaces/default/agents/c/instances/i"

static struct cluster cluster;
static struct http_client clients[CLUSTER_NODES];
static struct answer answer;

/* Run a shell command in the cluster's directory, where hf is the command line for the first node.
 * It must end with @status, and its standard error must contain @words, or be empty for NULL. */
static void expect_message(const char *command, enum cli_exit status, const char *words)
{
    char log[CLUSTER_MAX_PATH + 16];

    (void)snprintf(log, sizeof log, "%s/commands.log", cluster.directory);
    assert_true(process_run(log,
                            "hf() { \"$program\" -t %ums -e 127.0.0.1:%u \"$@\"; }; umask 077; "
                            "program=$(realpath \"${HOLDFAST_CLI:-holdfast}\") && cd '%s' && "
                            "{ { %s; } 2>said; status=$?; cat said; [ $status = %d ]; } && "
                            "%s grep -qF -e '%s' said",
                            (unsigned)PATIENCE_MS, cluster.nodes[0].api_port, cluster.directory,
                            command, (int)status, words == NULL ? "!" : "",
                            words == NULL ? "" : words));
}

static int start_cluster(void **state)
{
    (void)state;
    served_cluster_start(&cluster, clients);
    return 0;
}

static void a_missing_right_is_named(void **state)
{
    (void)state;
    expect_message("hf token create reader read:default >reader", CLI_OK, NULL);
    expect_message("hf --token-file reader put a 1", CLI_FAILURE, "needs write:default");
    expect_message("hf --token-file reader status", CLI_FAILURE, "needs monitor");
    expect_message("hf --token-file reader snapshot save image", CLI_FAILURE, "needs backup");
}

static void an_unusable_ca_file_is_wrong_usage(void **state)
{
    (void)state;
    expect_message("hf --ca missing status", CLI_USAGE, "No such file");
    expect_message(": >empty; hf --ca empty status", CLI_USAGE, "is empty");
    expect_message("echo text >other; export HOLDFAST_CA=other; hf status", CLI_USAGE,
                   "HOLDFAST_CA: \"other\" contains no certificate");
}

static void https_to_a_plain_node_is_explained(void **state)
{
    (void)state;
    if (cluster.authority[0] != '\0') {
        skip();
    }
    expect_message("hf tls ca -e .", CLI_NOT_FOUND, "is not encrypted");
    expect_message("HOLDFAST_ENDPOINTS=. $program tls ca", CLI_NOT_FOUND, "is not encrypted");
    expect_message("$program tls new key && $program tls ca key >ca && hf --ca ca status",
                   CLI_UNAVAILABLE, "plain HTTP, not HTTPS; use http://");
}

static void a_backup_token_is_enough_for_a_backup(void **state)
{
    (void)state;
    expect_message("hf token create saver backup >saver && hf --token-file saver archive now",
                   CLI_OK, NULL);
}

static void a_step_that_does_not_apply_to_a_task_is_explained(void **state)
{
    (void)state;
    expect(&answer, &clients[0], 201, "POST", TASKS, NULL,
           "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"delay_ms\":3600000}]}");
    expect_message("hf task retry t", CLI_OK, "skip a backoff or delay, add --now");
    expect_message("hf task cancel t && hf task retry t", CLI_OK, NULL);

    expect_message("hf task create a --id done", CLI_OK, NULL);
    expect(&answer, &clients[0], 200, "POST", TASKS "/done/complete", NULL, "{\"epoch\":0}");
    expect_message("hf task retry done", CLI_OK, "status is succeeded");
    expect_message("hf task cancel done", CLI_OK, "has already succeeded");
}

static void a_task_that_is_not_created_is_explained(void **state)
{
    (void)state;
    expect_message("hf task create a --id twice", CLI_OK, NULL);
    expect_message("hf task create a --id twice", CLI_OK, "a task with this id already exists");
    expect_message("hf task create a hello", CLI_USAGE, ", or use --string");
}

static void the_error_of_a_failed_task_can_be_found(void **state)
{
    (void)state;
    expect_message("hf task create b --id broken", CLI_OK, NULL);
    expect(&answer, &clients[0], 200, "POST", TASKS "/broken/fail", NULL,
           "{\"epoch\":0,\"retry\":false,\"error\":{\"type\":\"Quota\",\"message\":\"m\"}}");
    expect_message("hf task list --status FAILED >&2", CLI_OK, "Quota");
    expect_message("hf agent retry b --error quota", CLI_OK, "no task matched --error");
    expect_message("hf agent retry b --error Quota", CLI_OK, NULL);
}

/* Creates a task of the user ann in the session chat, and fails it with these @fields. */
static void fail_task_of_ann(const char *id, const char *fields)
{
    struct buffer body = BUFFER_EMPTY;
    char target[64];

    buffer_append_format(&body,
                         "{\"tasks\":[{\"id\":\"%s\",\"agent_id\":\"d\",\"user_id\":\"ann\","
                         "\"session_id\":\"chat\",\"lane\":null}]}%c",
                         id, '\0');
    expect(&answer, &clients[0], 201, "POST", TASKS, NULL, (const char *)body.data);
    buffer_clear(&body);
    buffer_append_format(&body, "{\"epoch\":0,%s}%c", fields, '\0');
    (void)snprintf(target, sizeof target, TASKS "/%s/fail", id);
    expect(&answer, &clients[0], 200, "POST", target, NULL, (const char *)body.data);
    buffer_close(&body);
}

static void the_tasks_of_a_user_are_listed_with_the_newest_five_messages(void **state)
{
    static const char *const selections[] = {
        "--user ann", "--session chat", "--user ann --order asc", "--user ann --limit 2 --all"};
    char text[256];
    char id[16];

    (void)state;
    for (unsigned i = 1; i <= 5; i++) {
        (void)snprintf(id, sizeof id, "ann-%u", i);
        (void)snprintf(text, sizeof text, "\"retry\":false,\"error\":{\"message\":\"cause %u\"}",
                       i);
        fail_task_of_ann(id, text);
    }
    fail_task_of_ann("ann-6", "\"delay_ms\":3600000,\"error\":{\"message\":\"cause 6\"}");
    fail_task_of_ann("wordless", "\"retry\":false,\"error\":{\"type\":\"Quota\"}");
    fail_task_of_ann("recovered", "\"error\":{\"message\":\"cause 7\"}");
    (void)snprintf(text, sizeof text, "{\"epoch\":%lld}", answer_integer(&answer, "epoch"));
    expect(&answer, &clients[0], 200, "POST", TASKS "/recovered/complete", NULL, text);
    expect_message("printf 'holdfast: task ann-%s (%s): cause %s\\n' 6 queued 6 5 failed 5 "
                   "4 failed 4 3 failed 3 2 failed 2 >wanted",
                   CLI_OK, NULL);

    for (size_t i = 0; i < sizeof selections / sizeof *selections; i++) {
        (void)snprintf(text, sizeof text,
                       "hf task list %s >table 2>notes && diff wanted notes && ! grep cause table",
                       selections[i]);
        expect_message(text, CLI_OK, NULL);
    }
    expect_message("hf task list --user ann 2>&1 | tail -n 5 | diff wanted -", CLI_OK, NULL);
    expect_message(
        "hf task list --agent d >table && hf task list --user ann 2>notes | diff table -", CLI_OK,
        NULL);
    expect_message("hf task list --user ann -o json", CLI_OK, NULL);
    expect_message("hf task list --user nobody", CLI_OK, NULL);
}

static void the_message_of_a_task_is_whole_and_cannot_control_the_terminal(void **state)
{
    char fields[LIMIT_TASK_ERROR_BYTES + 64];

    (void)state;
    fail_task_of_ann("controls", "\"error\":{\"message\":\"a\\u001b[2J\\n\\u202e\\u0000%s z\"}");
    (void)snprintf(fields, sizeof fields, "\"error\":{\"message\":\"%*s\"}",
                   (int)LIMIT_TASK_ERROR_BYTES, "the last words");
    fail_task_of_ann("long", fields);

    expect_message("hf task list --user ann", CLI_OK, "a\\u001b[2J\\n\\u202e\\u0000%s z");
    expect_message("hf task list --user ann", CLI_OK, "the last words");
}

static void each_node_counts_the_waits_for_a_provider(void **state)
{
    char release[64];

    (void)state;
    fail_task_of_ann("invalid", "\"error\":{\"type\":\"BadRequest\"}");
    fail_task_of_ann("waiting", "\"error\":{\"type\":\"outage\"}");
    (void)snprintf(release, sizeof release, "{\"epoch\":%lld}", answer_integer(&answer, "epoch"));
    expect(&answer, &clients[0], 200, "POST", TASKS "/waiting/release", NULL, release);

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_metric_soon(&cluster.nodes[i], "holdfast_task_outage_waits_total", 2);
    }
}

static void cancelling_a_running_task_is_explained(void **state)
{
    char body[96];

    (void)state;
    expect_message("hf task create c --id slow", CLI_OK, NULL);
    expect(&answer, &clients[0], 201, "PUT", WORKER, NULL, "{\"ttl_ms\":300000}");
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld,\"holding\":{},\"take\":1}",
                   (long long)json_integer_value(json_object_get(answer.body, "epoch")));
    expect(&answer, &clients[0], 200, "POST", WORKER "/poll", NULL, body);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld,\"error\":{\"type\":\"effects-kept\"}}",
                   (long long)json_integer_value(json_object_get(
                       json_array_get(json_object_get(answer.body, "tasks"), 0), "epoch")));
    expect_message("hf task cancel slow", CLI_OK, "keeps running until its worker stops it");

    expect(&answer, &clients[0], 200, "POST", TASKS "/slow/fail", NULL, body);
    expect_message("hf task retry slow", CLI_OK, "committed its effects after it was cancelled");
}

static void a_schedule_is_shown_with_its_task(void **state)
{
    (void)state;
    expect_message("hf schedule create nightly @yearly a --string sweep", CLI_OK, NULL);
    expect_message("hf schedule get nightly >&2", CLI_OK, "sweep");
    expect_message("hf schedule get daily", CLI_NOT_FOUND, "does not exist");
}

static void rights_for_a_missing_namespace_get_a_warning(void **state)
{
    (void)state;
    expect_message("hf token create web write:shpo", CLI_OK, "holdfast namespace create shpo");
    expect_message("hf token set web read:default,read:shop/items/a/", CLI_OK,
                   "\"shop\" does not exist");
}

/* A response has more levels than the request that stored its values. */
static void the_deepest_values_are_shown_and_exported(void **state)
{
    static const char *const readers[] = {"task steps deep --values", "task get deep", "get deep",
                                          "session events deep"};
    char command[128];

    (void)state;
    expect_message("deep() { printf \"[%.0s\" $(seq $1); printf \"]%.0s\" $(seq $1); }; "
                   "hf task create a --id deep \"$(deep 61)\" && "
                   "hf task signal deep form \"$(deep 63)\" && hf put deep \"$(deep 64)\" && "
                   "hf session create deep && hf session append deep \"$(deep 61)\" && "
                   "hf namespace export default deep.jsonl && "
                   "hf namespace import copy deep.jsonl --full-speed",
                   CLI_OK, "the signal is kept");
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++) {
        (void)snprintf(command, sizeof command, "hf -n copy %s >&2", readers[i]);
        expect_message(command, CLI_OK, "[[[[");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_right_is_named),
        cmocka_unit_test(an_unusable_ca_file_is_wrong_usage),
        cmocka_unit_test(https_to_a_plain_node_is_explained),
        cmocka_unit_test(a_backup_token_is_enough_for_a_backup),
        cmocka_unit_test(a_step_that_does_not_apply_to_a_task_is_explained),
        cmocka_unit_test(a_task_that_is_not_created_is_explained),
        cmocka_unit_test(the_error_of_a_failed_task_can_be_found),
        cmocka_unit_test(the_tasks_of_a_user_are_listed_with_the_newest_five_messages),
        cmocka_unit_test(the_message_of_a_task_is_whole_and_cannot_control_the_terminal),
        cmocka_unit_test(each_node_counts_the_waits_for_a_provider),
        cmocka_unit_test(cancelling_a_running_task_is_explained),
        cmocka_unit_test(a_schedule_is_shown_with_its_task),
        cmocka_unit_test(rights_for_a_missing_namespace_get_a_warning),
        cmocka_unit_test(the_deepest_values_are_shown_and_exported),
    };
    int failed;

    process_limit_test(PROCESS_LIMIT_S);
    failed = cmocka_run_group_tests(tests, start_cluster, NULL);
    served_cluster_end(&cluster, clients, &answer, failed == 0);
    return failed;
}
