/* holdfast namespace import and restore on real nodes with an archive and a mirror: what comes
 * back, what stays, and what is left when the command or the leader is killed. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/writers.h"
#include "tests/lib/servers/postgres_server.h"

#define NS          "/v1/namespaces/default/"
#define LONG_EVENTS 30000

/* All tests share the cluster. */
static struct {
    struct postgres_server server;
    struct cluster cluster;
    struct http_client client;
    struct answer answer;
    struct writers writers;
    char mirror[128];
    char archive[CLUSTER_MAX_PATH + 32];
    char script[2048];
    char log[CLUSTER_MAX_PATH + 16];
    char output[4096];
    unsigned n_unfinished; /* Tests that have begun and not passed. */
} f;

static int setup_group(void **state)
{
    (void)state;
    assert_true(postgres_server_open(&f.server) && cluster_open(&f.cluster));
    (void)snprintf(f.mirror, sizeof f.mirror, "postgres://admin@127.0.0.1:%u/postgres?schema=m",
                   f.server.port);
    (void)snprintf(f.archive, sizeof f.archive, "file://%s/archive?shared", f.cluster.directory);
    (void)snprintf(f.log, sizeof f.log, "%s/output", f.cluster.directory);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        const char *extra[] = {"--mirror", f.mirror, "--archive", f.archive};

        memcpy(f.cluster.nodes[i].extra, extra, sizeof extra);
    }
    assert_true(cluster_start(&f.cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_metric_soon(&f.cluster.nodes[i], "holdfast_feature_level", FEATURE_LEVEL);
    }
    f.client = cluster_client(&f.cluster.nodes[0]);
    return 0;
}

static int teardown_group(void **state)
{
    (void)state;
    http_client_close(&f.client);
    answer_close(&f.answer);
    cluster_close(&f.cluster, f.n_unfinished == 0);
    postgres_server_remove(&f.server);
    return 0;
}

/* --- Commands --- */

/* Start @commands in a shell, in the directory of the cluster, where $hf is holdfast. */
static void start(struct process *shell, const char *commands)
{
    const struct cluster_node *nodes = f.cluster.nodes;
    const char *const arguments[] = {"/bin/bash", "-c", f.script, NULL};

    (void)snprintf(f.script, sizeof f.script,
                   "set -e; hf=\"$(realpath \"${HOLDFAST_CLI:-holdfast}\") -t %ums\"; cd '%s'; "
                   "mkdir -p work; export TMPDIR=work archive='%s' "
                   "HOLDFAST_ENDPOINTS=127.0.0.1:%u,127.0.0.1:%u,127.0.0.1:%u; %s",
                   PATIENCE_MS, f.cluster.directory, f.archive, nodes[0].api_port,
                   nodes[1].api_port, nodes[2].api_port, commands);
    assert_true(process_run("/dev/null", "rm -f '%s'", f.log));
    assert_true(process_start(shell, arguments, NULL, f.log));
}

static void expect_end(struct process *shell, int status, const char *words)
{
    FILE *file;

    assert_true(process_await(shell));
    file = fopen(f.log, "re");
    assert_non_null(file);
    f.output[fread(f.output, 1, sizeof f.output - 1, file)] = '\0';
    (void)fclose(file); /* Only read. */
    if (!process_exited_with(shell, status) || strstr(f.output, words) == NULL) {
        /* cmocka truncates long messages. */
        (void)fprintf(stderr, "%s\nprinted:\n%s\n", f.script, f.output);
        fail_msg("the commands were to end with %d and print \"%s\"", status, words);
    }
}

/* The commands end with @status, and print @words. */
static void run(int status, const char *words, const char *commands)
{
    struct process shell;

    start(&shell, commands);
    expect_end(&shell, status, words);
}

static void call(unsigned status, const char *method, const char *target, const char *body)
{
    expect(&f.answer, &f.client, status, method, target, NULL, body);
}

/* Write the revision into the file "then". */
static void note_revision(void)
{
    call(200, "GET", NS "items?limit=1", NULL);
    assert_true(process_run("/dev/null", "echo %s >'%s/then'",
                            answer_header(&f.answer, "Holdfast-Revision"), f.cluster.directory));
}

static bool is_true_in_mirror(void *query)
{
    char *ready = postgres_server_ask(&f.server, "SELECT to_regclass('m.events')");
    char *found =
        ready[0] == '\0' ? NULL : postgres_server_ask(&f.server, "SELECT %s", (char *)query);
    const bool is_true = found != NULL && found[0] == 't';

    free(ready);
    free(found);
    return is_true;
}

static void await_mirror(const char *query)
{
    assert_true(await_condition(is_true_in_mirror, (void *)(uintptr_t)query));
}

/* --- Single sessions and items --- */

#define BACK                                                                                       \
    "$hf namespace restore default $archive --to-revision $(cat then) --session lost --items p/ "

static void write_and_damage(void)
{
    call(201, "POST", NS "sessions/lost/events",
         "{\"create\":{\"user_id\":\"ann\",\"state\":{\"n\":1},\"metadata\":{\"b\":\"1\",\"a\":"
         "\"2\"}},"
         "\"events\":[{\"id\":\"e1\",\"type\":\"m\",\"data\":1},{\"id\":\"e2\",\"type\":\"m\","
         "\"data\":{\"a\":12345678901234567890123}}]}");
    call(201, "PUT", NS "items/p/gone?user_id=ann&ttl_ms=3600000", "{ \"a\": 1 }");
    call(201, "PUT", NS "items/p/changed", "\"right\"");
    call(201, "PUT", NS "items/p/same", "1");
    call(201, "PUT", NS "items/other", "1");
    note_revision();
    call(204, "DELETE", NS "sessions/lost", NULL);
    call(204, "DELETE", NS "items/p/gone", NULL);
    call(204, "DELETE", NS "items/other", NULL);
    call(200, "PUT", NS "items/p/changed", "\"wrong\"");
    call(201, "PUT", NS "items/p/new", "1");
    run(0, "", "$hf archive now");
}

static void check_what_came_back(void)
{
    call(200, "GET", NS "sessions/lost", NULL);
    assert_string_equal(answer_string(&f.answer, "user_id"), "ann");
    assert_int_equal(answer_integer(&f.answer, "state.n"), 1);
    call(200, "POST", NS "sessions/lost/events",
         "{\"events\":[{\"id\":\"e1\",\"type\":\"m\",\"data\":1},{\"id\":\"e2\",\"type\":\"m\","
         "\"data\":{\"a\":12345678901234567890123}}]}");
    assert_true(json_is_true(answer_member(&f.answer, "duplicate")));
    call(200, "GET", NS "items/p/gone", NULL);
    assert_string_equal((const char *)f.answer.response.body.data, "{ \"a\": 1 }");
    assert_non_null(answer_header(&f.answer, "Holdfast-Expires-At"));
    call(200, "GET", NS "items/p/new", NULL);
    call(404, "GET", NS "items/other", NULL);
    await_mirror("count(*) = 2 FROM m.events WHERE session_id = 'lost'");
}

static void deleted_data_comes_back_while_the_tenant_writes(void **state)
{
    (void)state;
    f.n_unfinished++;
    call(201, "PUT", NS "sessions/shared", "{}");
    run(0, "", "$hf archive now");
    writers_start(&f.writers, &f.cluster, test_seed());
    write_and_damage();
    run(3, "session \"lost\" was deleted at",
        "$hf namespace restore default $archive --session lost --yes");
    run(4, "restore    session  lost (events: 2)\nkeep       item     p/changed\n", BACK);
    call(410, "GET", NS "sessions/lost", NULL);

    run(0, "2 missing, 1 different, 1 unchanged; 2 written", BACK "--yes");
    check_what_came_back();
    run(0, "\"wrong\"", "$hf get p/changed");
    run(0, "0 missing, 1 different, 3 unchanged; 1 written", BACK "--overwrite --yes");
    run(0, "\"right\"", "$hf get p/changed");
    call(201, "POST", NS "sessions/lost/events", "{\"events\":[{\"type\":\"m\",\"data\":3}]}");
    run(0, "{\"action\":\"overwrite\",\"kind\":\"session\",\"name\":\"lost\"}",
        BACK "--overwrite --yes -o json");
    check_what_came_back();

    run(0, "", "$hf user delete ann --wait");
    call(410, "GET", NS "sessions/lost", NULL);
    call(404, "GET", NS "items/p/gone", NULL);
    run(4, "add --with-erased", BACK "--yes");
    run(4, "add --with-erased",
        "$hf namespace restore default $archive --to-revision $(cat then) --as copy");
    run(0, "erase them again", BACK "--yes --with-erased");
    call(200, "GET", NS "sessions/lost", NULL);

    assert_true(writers_wait_progress(&f.writers));
    writers_stop(&f.writers);
    assert_null(writers_failure(&f.writers));
    assert_null(writers_verify(&f.writers, 0));
    writers_close(&f.writers);
    run(0, "", "rmdir work"); /* Nothing is left there. */
    f.n_unfinished--;
}

#define NOTES     NS "items/@session/chat/notes"
#define THREAD    NS "items/lg-py/threads/ai-chat.chat"
#define CHAT_BACK "$hf namespace restore default $archive --to-revision $(cat then) --session chat "
#define OF_CHAT   "FROM m.items WHERE key IN ('@session/chat/notes', 'lg-py/threads/ai-chat.chat')"

static void a_sessions_items_follow_it_in_the_mirror_and_in_a_restore(void **state)
{
    (void)state;
    f.n_unfinished++;
    call(201, "PUT", NS "sessions/chat", "{\"user_id\":\"guest\"}");
    call(201, "PUT", NS "sessions/chat2", "{}");
    call(201, "PUT", NOTES "?user_id=guest", "1");
    call(201, "PUT", THREAD, "2");
    call(201, "PUT", THREAD "2", "3");
    await_mirror("count(*) = 2 " OF_CHAT);
    call(200, "PATCH", NS "sessions/chat", "{\"user_id\":\"ada\"}");
    note_revision();
    await_mirror("count(*) = 2 " OF_CHAT " AND user_id = 'ada'");
    call(204, "DELETE", THREAD "2", NULL);
    call(204, "DELETE", NS "sessions/chat", NULL);
    await_mirror("count(*) = 0 " OF_CHAT);

    run(0, "3 missing, 0 different, 0 unchanged; 3 written", "$hf archive now; " CHAT_BACK "--yes");
    await_mirror("count(*) = 2 " OF_CHAT " AND user_id = 'ada'");
    call(404, "GET", THREAD "2", NULL);

    /* A chat that was cleared since gets its items back only together with its old contents. */
    call(200, "PATCH", NS "sessions/chat", "{\"state\":{\"cleared\":true}}");
    call(204, "DELETE", THREAD, NULL);
    run(0, "0 missing, 1 different, 0 unchanged; 0 written", CHAT_BACK "--yes");
    run(0, "1 missing, 1 different, 1 unchanged; 2 written", CHAT_BACK "--yes --overwrite");
    call(200, "GET", THREAD, NULL);
    call(200, "GET", NOTES, NULL);
    f.n_unfinished--;
}

static void what_exceeds_a_quota_is_named(void **state)
{
    (void)state;
    f.n_unfinished++;
    run(4, "item \"large\" was skipped: it would exceed the",
        "$hf namespace create tight; $hf -n tight put large --string $(printf '%02000d' 0); "
        "$hf -n tight put small 1; $hf namespace export tight tight.jsonl; "
        "$hf -n tight delete large; $hf -n tight delete small; "
        "$hf namespace patch tight --max-bytes 1K; "
        "$hf namespace restore tight - --items '' --yes <tight.jsonl");
    call(200, "GET", "/v1/namespaces/tight/items/small", NULL);
    f.n_unfinished--;
}

/* --- Whole namespaces --- */

#define ROWS(table, columns, ns)                                                                   \
    "(SELECT string_agg((" columns ")::text, '' ORDER BY (" columns ")::text) FROM m." table       \
    " WHERE namespace = '" ns "')"
#define SAME_ROWS(table, columns) ROWS(table, columns, "shop") " = " ROWS(table, columns, "then")

static void assert_same_stats(const char *a, const char *b)
{
    json_t *first;

    call(200, "GET", a, NULL);
    first = json_incref(f.answer.body);
    call(200, "GET", b, NULL);
    assert_int_equal(json_object_del(first, "answer_bytes"), 0); /* The copy has no keys of ours. */
    assert_int_equal(json_object_del(f.answer.body, "answer_bytes"), 0);
    assert_true(json_equal(first, f.answer.body));
    json_decref(first);
}

static void a_namespace_is_copied_and_rolled_back(void **state)
{
    (void)state;
    f.n_unfinished++;
    run(0, "",
        "$hf namespace create shop; export HOLDFAST_NAMESPACE=shop; $hf put a 1; "
        "$hf session append s 1 2 3 --create; $hf task create mail 7; "
        "$hf schedule create daily '0 0 1 1 *' mail; $hf snapshot save shop.image");
    run(0, "paused", "$hf namespace restore shop shop.image --as then");
    assert_same_stats("/v1/namespaces/shop/stats", "/v1/namespaces/then/stats");
    await_mirror(SAME_ROWS("events", "session_id, seq, data, created_at") " AND " SAME_ROWS(
        "items", "key, doc, updated_at") " AND " SAME_ROWS("tasks", "id, status, payload"));
    call(200, "GET", "/v1/namespaces/then/schedules/daily", NULL);
    assert_true(json_is_true(answer_member(&f.answer, "paused")));
    run(4, "already exists", "$hf namespace restore shop shop.image --as then");
    run(3, "namespace \"none\" did not exist", "$hf namespace restore none shop.image --replace");

    call(201, "PUT", "/v1/namespaces/shop/items/b", "2");
    run(4, "delete  the current contents of shop (sessions: 1, events: 3, items: 2)",
        "$hf namespace restore shop shop.image --replace");
    call(200, "GET", "/v1/namespaces/shop/items/b", NULL);
    run(0, "imported shop: 1 session, 3 events, 1 item, 1 agent, 1 task, 1 schedule",
        "$hf namespace restore shop shop.image --replace --yes");
    call(404, "GET", "/v1/namespaces/shop/items/b", NULL);
    await_mirror(SAME_ROWS("items", "key, doc"));
    run(0, "", "rmdir work");
    f.n_unfinished--;
}

static void an_export_from_an_archive_equals_the_live_one(void **state)
{
    (void)state;
    f.n_unfinished++;
    run(0, "",
        "$hf namespace create lab; export HOLDFAST_NAMESPACE=lab; $hf put a 1; "
        "$hf session append s 1 2 3 --create; $hf task create mail 7; "
        "$hf namespace export lab live.jsonl; $hf snapshot save lab.image; $hf put later 1; "
        "$hf archive now; export HOLDFAST_ENDPOINTS=nonsense; "
        "$hf namespace export lab old.jsonl.zst --from \"$archive\" "
        "--to-revision \"$(head -n 1 live.jsonl | jq .revision)\"; "
        "zstd -qd old.jsonl.zst; $hf namespace export lab - --from lab.image >image.jsonl; "
        "cmp live.jsonl old.jsonl; cmp live.jsonl image.jsonl; "
        "$hf namespace export lab - --from \"$archive\" | grep -c later");
    run(3, "namespace \"none\" did not exist",
        "$hf namespace export none failed.jsonl --from \"$archive\"");
    run(1, "is not a snapshot", "$hf namespace export lab failed.jsonl --from live.jsonl");
    run(2, "--to-time requires --from",
        "$hf namespace export lab failed.jsonl --to-time 2026-01-01T00:00:00Z");
    run(0, "", "rmdir work; ! ls failed*");
    f.n_unfinished--;
}

static void a_refused_file_deletes_nothing(void **state)
{
    (void)state;
    f.n_unfinished++;
    run(0, "",
        "$hf namespace create desk; $hf -n desk put a '\"old\"'; "
        "$hf namespace export desk desk.jsonl; $hf -n desk put kept 1");
    run(2, "the file is truncated",
        "head -n -1 desk.jsonl | $hf namespace import desk - --replace");
    run(2, "field \"sha256\"", "sed s/old/new/ desk.jsonl | $hf namespace import desk - --replace");
    run(2, "line 2, field \"key\"",
        "sed \"2s/\\\"a\\\"/\\\"$(printf '%0385d' 0)\\\"/\" desk.jsonl | "
        "$hf namespace import desk - --replace --edited");
    run(4, "already exists", "$hf namespace import desk desk.jsonl");
    call(200, "GET", "/v1/namespaces/desk/items/kept", NULL);

    run(0, "imported desk: 1 item",
        "{ printf '\\xef\\xbb\\xbf'; sed 's/$/\\r/' desk.jsonl; } >windows.jsonl; "
        "$hf namespace import desk windows.jsonl --replace");
    call(404, "GET", "/v1/namespaces/desk/items/kept", NULL);
    run(0, "responses were skipped",
        "sed s/old/new/ desk.jsonl | $hf namespace import desk - --replace --edited");
    run(0, "\"new\"", "$hf -n desk get a");
    call(200, "GET", "/v1/namespaces/desk/stats", NULL);
    assert_int_equal(answer_integer(&f.answer, "answer_bytes"), 0);
    f.n_unfinished--;
}

/* --- Imports that are cut off --- */

/* Start @command, which imports a long session into "long", and stop it among the events. */
static void stop_in_session(struct process *command, const char *text)
{
    struct patience patience = patience_start();
    struct http_response response = {0};
    bool is_caught = false;

    assert_true(process_run(
        "/dev/null",
        "cd '%s' && { echo '{\"kind\":\"header\",\"format\":1,\"namespace\":{\"name\":\"long\"}}'; "
        "echo '{\"kind\":\"session\",\"id\":\"s\"}'; "
        "yes '{\"kind\":\"event\",\"session_id\":\"s\",\"type\":\"m\",\"data\":1}' | head -n %u; "
        "} >long.jsonl",
        f.cluster.directory, LONG_EVENTS));
    *command = (struct process){.status = 0};
    while (!is_caught) {
        assert_true(patience_is_left(&patience, 0));
        if (!process_is_alive(command)) { /* At first, and if it was too fast. */
            assert_int_equal(command->status, 0);
            run(0, "",
                "$hf namespace create long; $hf namespace delete long; $hf namespace create long");
            start(command, text);
        }
        pause_ms(2);
        (void)process_signal(command, SIGSTOP); /* It may have ended. */
        if (http_call(&f.client, &response, "GET", "/v1/namespaces/long/import", NULL, NULL) ==
            HTTP_ANSWERED) {
            json_t *import = json_loads((const char *)response.body.data, 0, NULL);
            const json_int_t n = json_integer_value(json_object_get(import, "imported"));

            is_caught = n > 0 && n < LONG_EVENTS - 2000;
            json_decref(import);
        }
        if (!is_caught) {
            (void)process_signal(command, SIGCONT);
        }
    }
    http_response_close(&response);
}

static void assert_session_is_whole(void)
{
    call(200, "GET", "/v1/namespaces/long/sessions/s", NULL);
    assert_int_equal(answer_integer(&f.answer, "event_count"), LONG_EVENTS);
    call(200, "GET", "/v1/namespaces/long/stats", NULL);
    assert_int_equal(answer_integer(&f.answer, "events"), LONG_EVENTS);
}

#define RESTORE_LONG "exec $hf namespace restore long long.jsonl --edited --session s --yes"

static void a_killed_command_leaves_no_part_of_a_session(void **state)
{
    struct process command;

    (void)state;
    f.n_unfinished++;
    stop_in_session(&command, RESTORE_LONG);
    assert_true(process_signal(&command, SIGINT) && process_signal(&command, SIGCONT));
    expect_end(&command, 1, "the restore is incomplete");
    call(200, "GET", "/v1/namespaces/long/import", NULL);
    assert_string_equal(answer_string(&f.answer, "status"), "discarded");

    stop_in_session(&command, RESTORE_LONG);
    process_kill(&command);
    call(404, "GET", "/v1/namespaces/long/sessions/s", NULL);
    call(200, "GET", "/v1/namespaces/long/stats", NULL);
    assert_int_equal(answer_integer(&f.answer, "events"), 0);
    run(4, "cancel-import", RESTORE_LONG);
    run(0, "1 written", "$hf namespace cancel-import long; " RESTORE_LONG);
    assert_session_is_whole();
    run(3, "no import is running", "$hf namespace cancel-import long");
    f.n_unfinished--;
}

static void an_import_survives_the_loss_of_its_leader(void **state)
{
    struct process command;
    unsigned leader;

    (void)state;
    f.n_unfinished++;
    stop_in_session(&command, "exec $hf namespace import long long.jsonl --edited --replace");
    call(503, "GET", "/v1/namespaces/long/sessions/s", NULL);
    expect_problem(&f.answer, "importing");
    leader = cluster_find_leader(&f.cluster, CLUSTER_NOBODY);
    assert_int_not_equal(leader, CLUSTER_NOBODY);
    assert_true(process_signal(&command, SIGCONT));
    cluster_kill(&f.cluster, leader);
    expect_end(&command, 0, "imported long: 1 session, 30000 events");
    http_client_close(&f.client);
    assert_true(cluster_start(&f.cluster));
    assert_session_is_whole();
    f.n_unfinished--;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deleted_data_comes_back_while_the_tenant_writes),
        cmocka_unit_test(a_sessions_items_follow_it_in_the_mirror_and_in_a_restore),
        cmocka_unit_test(what_exceeds_a_quota_is_named),
        cmocka_unit_test(a_namespace_is_copied_and_rolled_back),
        cmocka_unit_test(an_export_from_an_archive_equals_the_live_one),
        cmocka_unit_test(a_refused_file_deletes_nothing),
        cmocka_unit_test(a_killed_command_leaves_no_part_of_a_session),
        cmocka_unit_test(an_import_survives_the_loss_of_its_leader),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
