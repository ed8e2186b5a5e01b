/* holdfast restore --prepare, --delay, --start-over and --from-state. */
#include <fcntl.h>
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/recovery/offline.h"
#include "storage/archive/backup/parent.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/archive/archive_harm.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/scratch.h"

#define OTHER_CLUSTER "fedcba98-7654-3210-fedc-ba9876543210"

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __real_mdb_txn_commit(void *txn);
int __wrap_mdb_txn_commit(void *txn);

/* The process is killed before and after the nth call that makes something durable; 0: never. */
static _Atomic unsigned kill_countdown;

static void count_down(void)
{
    if (kill_countdown > 0 && atomic_fetch_sub(&kill_countdown, 1) == 1) {
        (void)raise(SIGKILL);
    }
}

int __wrap_fsync(int fd)
{
    count_down();
    return __real_fsync(fd);
}

int __wrap_mdb_txn_commit(void *txn)
{
    int result;

    count_down();
    result = __real_mdb_txn_commit(txn);
    count_down();
    return result;
}
/* NOLINTEND(bugprone-reserved-identifier) */

struct fixture {
    struct archive_fixture *archive;
    struct cli_options options;
    struct cli cli;
    char directory[96];
    char number[24];
    json_t *told;
};

static const struct archive_fixture_point *last_point(const struct fixture *f)
{
    return &f->archive->points[f->archive->n_points - 1];
}

/* As one incremental backup. */
static const struct archive_fixture_point *archive_more(struct archive_fixture *archive, unsigned n)
{
    archive_fixture_go_on(archive, n);
    archive_fixture_open_archiver(archive);
    archive_fixture_await_first_full(archive);
    archive_fixture_catch_up(archive);
    archive_fixture_close_archiver(archive);
    return &archive->points[archive->n_points - 1];
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    (void)archive_fixture_setup(state);
    f->archive = *state;
    (void)snprintf(f->directory, sizeof f->directory, "%s/prepared", f->archive->directory);
    (void)archive_more(f->archive, 10);
    (void)archive_more(f->archive, 10);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    void *archive = f->archive;

    buffer_close(&f->cli.out);
    json_decref(f->told);
    free(f);
    return archive_fixture_teardown(&archive);
}

/* Run "holdfast restore" into the directory, with the arguments up to the NULL. */
static enum cli_exit restore(struct fixture *f, const char *from, ...)
{
    const char *const first[] = {"restore", from, "--data-dir", f->directory, "-o", "json", NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, from);
    code = cli_run_arguments(&f->cli, &f->options, first, more);
    va_end(more);
    json_decref(f->told);
    f->told = code == CLI_OK ? json_loads((const char *)f->cli.out.data, 0, NULL) : NULL;
    return code;
}

#define RESTORE(f, ...) restore(f, (f)->archive->url, __VA_ARGS__)

static uint64_t told(const struct fixture *f, const char *name)
{
    if (f->told == NULL) {
        fail_msg("the command has failed: %s", f->cli.error.text);
    }
    return (uint64_t)json_integer_value(json_object_get(f->told, name));
}

static bool was_continued(const struct fixture *f)
{
    return json_is_true(json_object_get(f->told, "continued"));
}

static const char *revision_of(struct fixture *f, const struct archive_fixture_point *point)
{
    (void)snprintf(f->number, sizeof f->number, "%" PRIu64, point->revision);
    return f->number;
}

static void expect_error(const struct fixture *f, const char *words)
{
    if (strstr(f->cli.error.text, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", f->cli.error.text, words);
    }
}

/* The directory is a node's, and was rebased from exactly that state. */
static void expect_finished(struct fixture *f, const struct archive_fixture_point *point)
{
    struct offline_facts *facts = calloc(1, sizeof *facts);
    char path[128];
    const struct store_options options = {.directory = path};
    struct parent parent;
    struct store *store;
    struct error error;

    assert_int_equal(offline_inspect(f->directory, facts, &error), STATUS_OK);
    assert_false(facts->unfinished.is_there);
    assert_int_equal(facts->state.origin_revision, point->revision);
    (void)snprintf(path, sizeof path, "%s/state", f->directory);
    assert_int_equal(store_open(&options, &store, &error), STATUS_OK);
    assert_int_equal(parent_recall(store, facts->identity.cluster_id, &parent, &error), STATUS_OK);
    assert_memory_equal(parent.old_hash, point->hash, sizeof parent.old_hash);
    store_close(store);
    free(facts);
}

static void harm_all(struct fixture *f, const char *part, enum harm_kind harm)
{
    struct archive_fixture_objects objects;

    archive_fixture_list(f->archive, &objects);
    for (size_t i = 0; i < objects.n; i++) {
        if (strstr(objects.names[i], part) != NULL) {
            archive_harm(f->archive->repository, objects.names[i], harm);
        }
    }
}

static void finishing_needs_no_full_backup(void **state)
{
    struct fixture *f = *state;
    struct identity_directory *directory;
    struct identity identity;
    struct error error;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_false(was_continued(f));
    assert_int_equal(identity_open(f->directory, "n1", &directory, &identity, &error),
                     STATUS_INVALID);
    assert_non_null(strstr(error.text, "without --prepare"));
    harm_all(f, "/full/", HARM_REMOVAL);

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_true(was_continued(f));
    assert_int_equal(told(f, "steps"), 0);
    assert_int_equal(RESTORE(f, NULL), CLI_OK);
    expect_finished(f, last_point(f));
}

static void the_copy_stays_behind_by_the_delay(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *point;

    assert_int_equal(RESTORE(f, "--prepare", "--delay", "soon", NULL), CLI_USAGE);
    assert_int_equal(RESTORE(f, "--prepare", "--delay", "1h", NULL), CLI_OK);
    assert_int_equal(told(f, "steps"), 0); /* The archive is younger. */

    point = archive_more(f->archive, 4);
    assert_int_equal(RESTORE(f, "--prepare", "--delay", "27ms", NULL), CLI_OK);
    assert_int_equal(told(f, "revision"), point->revision - 3);
    assert_int_equal(RESTORE(f, "--prepare", "--delay", "26 ms", NULL), CLI_OK);
    assert_int_equal(told(f, "revision"), point->revision - 2);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, point - 1), NULL), CLI_OK);
    expect_finished(f, point - 1);
    assert_int_equal(RESTORE(f, "--prepare", "--start-over", NULL), CLI_CONFLICT);
    expect_finished(f, point - 1);
}

static void an_earlier_target_keeps_the_copy(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *earlier = last_point(f) - 1;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, earlier), NULL), CLI_CONFLICT);
    expect_error(f, "after the requested point");
    expect_error(f, "--start-over");
    assert_int_equal(RESTORE(f, "--prepare", "--delay", "1h", NULL), CLI_CONFLICT);
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_true(was_continued(f));

    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, earlier), "--start-over", NULL),
                     CLI_OK);
    expect_finished(f, earlier);
}

static void another_cluster_or_history_keeps_the_copy(void **state)
{
    static const char *const words[] = {"not to cluster fedcba98", "has another history",
                                        "does not have the hash"};
    struct fixture *f = *state;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    for (unsigned i = 0; i < 3; i++) {
        struct archive_fixture *other;

        (void)archive_fixture_setup((void **)&other);
        if (i == 0) {
            memcpy(other->cluster_id, OTHER_CLUSTER, sizeof other->cluster_id);
        }
        other->state->now_ms += i == 1 ? 1 : 0;
        other->n_points = i == 2 ? 1 : 0; /* It writes other keys at the same times. */
        (void)archive_more(other, 10);
        (void)archive_more(other, 10);
        (void)archive_more(other, 10);
        assert_int_equal(restore(f, other->url, NULL), CLI_CONFLICT);
        expect_error(f, words[i]);
        (void)archive_fixture_teardown((void **)&other);
    }
    (void)archive_more(f->archive, 5);
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_true(was_continued(f));
    assert_int_equal(RESTORE(f, NULL), CLI_OK);
    expect_finished(f, last_point(f));
}

/* Removes the incremental backup after the present state; a full backup follows it. */
static void make_gap(struct fixture *f)
{
    char name[32];

    (void)snprintf(name, sizeof name, "log/%020" PRIu64, f->archive->state->index + 1);
    (void)archive_more(f->archive, 5);
    archive_fixture_open_archiver(f->archive);
    (void)archive_fixture_ask(f->archive);
    archive_fixture_close_archiver(f->archive);
    (void)archive_more(f->archive, 5);
    harm_all(f, name, HARM_REMOVAL);
}

static void after_a_gap_only_a_new_copy_helps(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *before = last_point(f);

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    make_gap(f);
    assert_int_equal(RESTORE(f, NULL), CLI_FAILURE);
    expect_error(f, "is missing");
    expect_error(f, "--start-over");
    assert_int_equal(RESTORE(f, "--prepare", "--to-revision", revision_of(f, before), NULL),
                     CLI_OK);
    assert_true(was_continued(f));

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_false(was_continued(f));
    assert_int_equal(RESTORE(f, NULL), CLI_OK);
    expect_finished(f, last_point(f));
}

static void the_old_copy_stays_if_the_new_one_fails(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *before = last_point(f);

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    make_gap(f);
    harm_all(f, "/seg-", HARM_CONTENT);
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_FAILURE);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, before), NULL), CLI_OK);
    expect_finished(f, before);
}

static void damage_copy(const struct fixture *f)
{
    assert_true(
        process_run("/dev/null", "sed -i 's/key-/kez-/g' %s/state.new/data.mdb", f->directory));
}

static void a_decayed_copy_is_never_finished(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    damage_copy(f);
    assert_int_equal(RESTORE(f, NULL), CLI_FAILURE);
    expect_error(f, "--start-over");
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_false(was_continued(f));
    assert_int_equal(RESTORE(f, NULL), CLI_OK);
    expect_finished(f, last_point(f));
}

static void what_a_failed_restore_has_left_is_not_in_the_way(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *earlier = last_point(f) - 1;

    make_gap(f);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, earlier + 3), NULL), CLI_FAILURE);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, earlier), NULL), CLI_OK);
    expect_finished(f, earlier);
}

static void a_stopped_node_s_state_is_adopted(void **state)
{
    struct fixture *f = *state;
    struct state_fixture *node = f->archive->state;
    char snapshot[96];

    (void)snprintf(snapshot, sizeof snapshot, "%s/snapshot", f->archive->directory);
    machine_set_stored(node->machine, node->index + 100); /* Its log was ahead. */
    state_flush(node);
    assert_int_equal(RESTORE(f, "--from-state", node->directory, NULL), CLI_CONFLICT);
    expect_error(f, "stop its node");
    assert_int_equal(RESTORE(f, "--from-state", snapshot, NULL), CLI_NOT_FOUND);
    assert_true(process_run("/dev/null", "mkdir %s && cp -r %s %s/state && echo why >%s/damaged",
                            snapshot, node->directory, snapshot, snapshot));
    assert_int_equal(RESTORE(f, "--from-state", snapshot, NULL), CLI_FAILURE);
    expect_error(f, "marked as damaged: why");
    assert_true(process_run("/dev/null", "cd %s && rm damaged && cksum state/* >sums", snapshot));

    (void)archive_more(f->archive, 10);
    harm_all(f, "/seg-", HARM_CONTENT);
    assert_int_equal(RESTORE(f, "--from-state", snapshot, NULL), CLI_OK);
    expect_finished(f, last_point(f));
    assert_true(process_run("/dev/null", "cd %s && cksum state/* | cmp - sums", snapshot));
}

static void the_state_of_another_cluster_is_refused(void **state)
{
    struct fixture *f = *state;
    char node[128];

    (void)snprintf(node, sizeof node, "%s.node", f->directory);
    assert_int_equal(RESTORE(f, NULL), CLI_OK); /* A restore starts a new cluster. */
    assert_int_equal(rename(f->directory, node), 0);
    assert_int_equal(RESTORE(f, "--from-state", node, NULL), CLI_CONFLICT);
    expect_error(f, "but the archive to cluster " ARCHIVE_FIXTURE_CLUSTER);

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_int_equal(RESTORE(f, "--from-state", node, NULL), CLI_OK); /* The copy is preferred. */
    expect_finished(f, last_point(f));
}

static void a_copy_with_a_damaged_record_is_kept(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    assert_true(process_run("/dev/null",
                            "cd %s/state.new && echo '{' >copy && cksum data.mdb >%s.sum",
                            f->directory, f->directory));
    assert_int_equal(RESTORE(f, NULL), CLI_FAILURE);
    expect_error(f, "copy\" is damaged");
    expect_error(f, "--start-over");
    assert_true(process_run("/dev/null", "cd %s/state.new && cksum data.mdb | cmp - %s.sum",
                            f->directory, f->directory));
    assert_int_equal(RESTORE(f, "--start-over", NULL), CLI_OK);
    expect_finished(f, last_point(f));
}

static void an_unprepared_copy_of_another_cluster_is_replaced(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *earlier = last_point(f) - 1;
    const struct archive_fixture_point *point;
    struct archive_fixture *other;

    make_gap(f);
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, earlier + 3), NULL), CLI_FAILURE);
    assert_true(process_run("/dev/null", "test -s %s/state.new/copy", f->directory));

    (void)archive_fixture_setup((void **)&other);
    memcpy(other->cluster_id, OTHER_CLUSTER, sizeof other->cluster_id);
    point = archive_more(other, 7);
    assert_int_equal(restore(f, other->url, NULL), CLI_OK);
    expect_finished(f, point);
    (void)archive_fixture_teardown((void **)&other);
}

/* True if it was killed. */
static bool restore_until(struct fixture *f, unsigned nth, const char *flag)
{
    const pid_t child = fork();
    int result;

    if (child == 0) {
        kill_countdown = nth;
        _exit((int)RESTORE(f, flag, NULL));
    }
    assert_int_equal(waitpid(child, &result, 0), child);
    assert_true(WIFSIGNALED(result) ? WTERMSIG(result) == SIGKILL : WEXITSTATUS(result) == 0);
    return WIFSIGNALED(result);
}

static bool is_unfinished(const struct fixture *f)
{
    char reason[ERROR_MAX_TEXT];

    return !identity_read_mark(f->directory, "identity", reason) ||
           identity_read_mark(f->directory, IDENTITY_UNFINISHED, reason);
}

/* From what the directory is now, or from nothing. */
static void kill_at_each_point(struct fixture *f, const char *flag, unsigned least)
{
    unsigned nth = 0;
    bool was_killed;

    assert_true(process_run("/dev/null", "mkdir -p %s && cp -a %s %s.saved", f->directory,
                            f->directory, f->directory));
    do {
        was_killed = restore_until(f, ++nth, flag);
        if (flag != NULL && RESTORE(f, flag, NULL) != CLI_OK) {
            fail_msg("after a kill at point %u: %s", nth, f->cli.error.text);
        }
        if (is_unfinished(f) && RESTORE(f, NULL) != CLI_OK) {
            fail_msg("after a kill at point %u: %s", nth, f->cli.error.text);
        }
        expect_finished(f, last_point(f));
        assert_true(process_run("/dev/null", "rm -r %s && cp -a %s.saved %s", f->directory,
                                f->directory, f->directory));
    } while (was_killed);
    assert_true(nth > least);
    assert_true(process_run("/dev/null", "rm -r %s.saved", f->directory));
}

static void a_kill_at_any_point_gives_the_same_state(void **state)
{
    struct fixture *f = *state;

    kill_at_each_point(f, "--prepare", 5);
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    make_gap(f);
    kill_at_each_point(f, "--prepare", 5);
    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    (void)archive_more(f->archive, 5);
    harm_all(f, "/seg-", HARM_CONTENT); /* The copy must survive. */
    kill_at_each_point(f, NULL, 10);
}

static void a_rebased_copy_is_finished_only_at_its_point(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *point = last_point(f);
    enum cli_exit code = CLI_OK;

    assert_int_equal(RESTORE(f, "--prepare", NULL), CLI_OK);
    for (unsigned nth = 1; code == CLI_OK; nth++) {
        assert_true(restore_until(f, nth, NULL));
        code = RESTORE(f, "--prepare", NULL);
    }
    expect_error(f, "repeat that restore");
    assert_int_equal(RESTORE(f, "--to-revision", revision_of(f, point - 1), NULL), CLI_CONFLICT);
    assert_int_equal(RESTORE(f, NULL), CLI_OK);
    expect_finished(f, point);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(finishing_needs_no_full_backup),
        TEST(the_copy_stays_behind_by_the_delay),
        TEST(an_earlier_target_keeps_the_copy),
        TEST(another_cluster_or_history_keeps_the_copy),
        TEST(after_a_gap_only_a_new_copy_helps),
        TEST(the_old_copy_stays_if_the_new_one_fails),
        TEST(a_decayed_copy_is_never_finished),
        TEST(what_a_failed_restore_has_left_is_not_in_the_way),
        TEST(a_stopped_node_s_state_is_adopted),
        TEST(the_state_of_another_cluster_is_refused),
        TEST(a_copy_with_a_damaged_record_is_kept),
        TEST(an_unprepared_copy_of_another_cluster_is_replaced),
        TEST(a_kill_at_any_point_gives_the_same_state),
        TEST(a_rebased_copy_is_finished_only_at_its_point),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
