/* holdfast restore and the erasures after its point: the question, the search that the next run
 * continues, gaps, and interruptions. */
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/recovery/offline.h"
#include "storage/archive/restore/later.h"
#include "storage/schema/feature.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/archive/archive_harm.h"
#include "tests/lib/base/process.h"

#define USER       "erased-user"
#define USER_BYTES 128U

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names. */
int __real_fsync(int fd);
int __wrap_fsync(int fd);

/* The process is killed before the nth fsync(); 0: never. */
static _Atomic unsigned kill_countdown;

int __wrap_fsync(int fd)
{
    if (kill_countdown > 0 && atomic_fetch_sub(&kill_countdown, 1) == 1) {
        (void)raise(SIGKILL);
    }
    return __real_fsync(fd);
}
/* NOLINTEND(bugprone-reserved-identifier) */

struct fixture {
    struct archive_fixture *archive;
    struct cli_options options;
    struct cli cli;
    char directory[96];
    char search_path[128];
    char revision[24]; /* Of the restored point. */
    struct archive_fixture_point point;
    char gaps[ERROR_MAX_TEXT]; /* The last warning of search(). */
};

/* One incremental backup. */
struct backup {
    char name[NAMES_BYTES];
    uint64_t first_index;
    uint64_t last_index;
};

static void archive_all(struct archive_fixture *archive)
{
    archive_fixture_open_archiver(archive);
    archive_fixture_await_first_full(archive);
    archive_fixture_catch_up(archive);
    archive_fixture_close_archiver(archive);
}

/* Archive @n_entries entries, with @n_each erasures in each. */
static struct backup erase(struct fixture *f, unsigned n_entries, unsigned n_each)
{
    struct backup backup = {.first_index = f->archive->state->index + 1};
    struct operation operation = {.kind = OPERATION_USER_ERASE};
    char user_id[USER_BYTES + 1];
    struct command commands[8];
    char base[NAMES_BASE_BYTES];
    struct restore *restore;

    (void)snprintf(user_id, sizeof user_id, "%-*s", (int)USER_BYTES, USER);
    operation.erasure.user_id = slice_of_string(user_id);
    for (unsigned i = 0; i < n_each; i++) {
        commands[i] = (struct command){
            .ns = slice_of_string("default"), .n_operations = 1, .operations = &operation};
    }
    for (unsigned i = 0; i < n_entries; i++) {
        archive_fixture_execute(f->archive, commands, n_each);
    }
    archive_all(f->archive);
    backup.last_index = f->archive->state->index;
    restore = archive_fixture_begin_restore(f->archive, UINT64_MAX);
    memcpy(base, restore_facts(restore)->base, sizeof base);
    restore_close(restore);
    names_delta(base, backup.first_index, backup.name);
    return backup;
}

static int setup(void **state)
{
    struct operation raising = {.kind = OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    (void)archive_fixture_setup(state);
    f->archive = *state;
    (void)snprintf(f->directory, sizeof f->directory, "%s/restored", f->archive->directory);
    (void)snprintf(f->search_path, sizeof f->search_path, "%s/later", f->archive->directory);
    archive_fixture_execute(f->archive,
                            &(struct command){.n_operations = 1, .operations = &raising}, 1);
    archive_all(f->archive);
    archive_fixture_go_on(f->archive, 2);
    f->point = f->archive->points[f->archive->n_points - 1];
    (void)snprintf(f->revision, sizeof f->revision, "%" PRIu64, f->point.revision);
    archive_fixture_go_on(f->archive, 2);
    archive_all(f->archive);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    void *archive = f->archive;

    buffer_close(&f->cli.out);
    free(f);
    return archive_fixture_teardown(&archive);
}

/* --- The command --- */

/* Restore the point, with the further arguments up to the NULL. */
static enum cli_exit restore(struct fixture *f, ...)
{
    const char *const first[] = {"restore",       f->archive->url, "--data-dir", f->directory,
                                 "--to-revision", f->revision,     NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, f);
    code = cli_run_arguments(&f->cli, &f->options, first, more);
    va_end(more);
    return code;
}

/* In any file but the log. */
static bool has_user_ids(const struct fixture *f)
{
    return process_run("/dev/null", "grep -rq --exclude-dir=raft " USER " %s", f->directory);
}

/* The restore is finished, and its log has @n_entries entries with @n_erasures erasures. */
static void expect_log(struct fixture *f, uint64_t n_entries, unsigned n_erasures)
{
    struct offline_facts *facts = calloc(1, sizeof *facts);
    struct error error;

    assert_int_equal(offline_inspect(f->directory, facts, &error), STATUS_OK);
    assert_false(facts->unfinished.is_there);
    assert_int_equal(facts->state.origin_revision, f->point.revision);
    assert_int_equal(facts->n_entries, n_entries);
    assert_false(has_user_ids(f));
    assert_true(process_run("/dev/null", "test $(grep -rao " USER " %s/raft | wc -l) = %u",
                            f->directory, n_erasures));
    free(facts);
}

static void the_second_run_reads_only_what_is_new(void **state)
{
    struct fixture *f = *state;
    const struct backup searched = erase(f, 1, 1);
    const struct backup last = erase(f, 1, 2);

    assert_int_equal(restore(f, NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "--with-erased instead"));
    assert_int_equal(restore(f, "--with-revoked", NULL), CLI_CONFLICT);
    assert_true(has_user_ids(f));
    (void)erase(f, 1, 4);
    archive_harm(f->archive->repository, searched.name, HARM_CONTENT);
    archive_harm(f->archive->repository, last.name, HARM_CONTENT);
    assert_int_equal(restore(f, "--yes", NULL), CLI_OK);
    assert_non_null(strstr((const char *)f->cli.out.data, "from the copy, with 0 log entries"));
    expect_log(f, 1, 7);
}

static void no_user_id_stays_behind(void **state)
{
    struct fixture *f = *state;

    (void)erase(f, 1, 1);
    assert_int_equal(restore(f, NULL), CLI_CONFLICT);
    assert_int_equal(restore(f, "--prepare", NULL), CLI_OK);
    assert_false(has_user_ids(f));
    assert_int_equal(restore(f, NULL), CLI_CONFLICT);
    assert_int_equal(restore(f, "--with-erased", "--with-revoked", NULL), CLI_OK);
    expect_log(f, 0, 0);
}

static void a_long_list_takes_several_entries(void **state)
{
    struct fixture *f = *state;
    const unsigned n = LIMIT_ENTRY_BYTES / USER_BYTES / 8;

    (void)erase(f, n, 8);
    assert_int_equal(restore(f, "--yes", NULL), CLI_OK);
    expect_log(f, 2, 8 * n);
}

/* True if it was killed. */
static bool repeat_until(struct fixture *f, unsigned nth)
{
    const pid_t child = fork();
    int result;

    if (child == 0) {
        kill_countdown = nth;
        _exit((int)restore(f, "--yes", NULL));
    }
    assert_int_equal(waitpid(child, &result, 0), child);
    assert_true(WIFSIGNALED(result) ? WTERMSIG(result) == SIGKILL : WEXITSTATUS(result) == 0);
    return WIFSIGNALED(result);
}

static void an_interrupted_second_run_forgets_nothing(void **state)
{
    struct fixture *f = *state;
    char reason[ERROR_MAX_TEXT];
    unsigned nth = 0;
    bool was_killed;

    (void)erase(f, 1, 3);
    assert_int_equal(restore(f, NULL), CLI_CONFLICT);
    assert_true(process_run("/dev/null", "cp -a %s %s.saved", f->directory, f->directory));
    do {
        was_killed = repeat_until(f, ++nth);
        if (identity_read_mark(f->directory, IDENTITY_UNFINISHED, reason)) {
            assert_int_equal(restore(f, NULL), CLI_CONFLICT);
            assert_int_equal(restore(f, "--yes", NULL), CLI_OK);
        }
        expect_log(f, 1, 3);
        assert_true(process_run("/dev/null", "rm -r %s && cp -a %s.saved %s", f->directory,
                                f->directory, f->directory));
    } while (was_killed);
    assert_true(nth > 8);
}

/* --- The search --- */

static void on_gap(void *data, const char *warning)
{
    struct fixture *f = data;

    (void)snprintf(f->gaps, sizeof f->gaps, "%s", warning);
}

/* Return the number of changes after @from. */
static size_t search(struct fixture *f, const struct archive_fixture_point *from)
{
    const struct restore_options options = {
        .url = f->archive->url, .to_revision = from->revision, .to_time_ms = UINT64_MAX};
    const struct later_point point = {from->index, from->time_ms, {from->hash[0], from->hash[1]}};
    struct later later = later_begin(f->archive->state->store, f->archive->cluster_id, &point);
    struct restore *restore;
    struct error error;
    size_t n;

    f->gaps[0] = '\0';
    assert_int_equal(restore_open(&options, &restore, &error), STATUS_OK);
    assert_int_equal(restore_search(restore, f->search_path, &later, &error), STATUS_OK);
    later_report_gaps(&later, on_gap, f);
    free(later_list(&later, &n));
    later_close(&later);
    restore_close(restore);
    return n;
}

static void expect_gap(const struct fixture *f, const struct backup *backup)
{
    char words[64];

    (void)snprintf(words, sizeof words, "from %" PRIu64 " to %" PRIu64 " are missing",
                   backup->first_index, backup->last_index);
    assert_non_null(strstr(f->gaps, words));
}

static void a_gap_is_named_passed_and_tried_again(void **state)
{
    static const enum harm_kind harms[] = {HARM_REMOVAL, HARM_HEADER, HARM_VERSION};
    struct fixture *f = *state;
    struct archive_fixture_object *objects;
    struct backup middle;
    size_t n;

    (void)erase(f, 1, 1);
    middle = erase(f, 2, 1);
    (void)erase(f, 1, 4);
    objects = archive_fixture_read_objects(f->archive, &n);
    for (size_t i = 0; i < sizeof harms / sizeof *harms; i++) {
        archive_harm(f->archive->repository, middle.name, harms[i]);
        for (unsigned run = 0; run < 2; run++) {
            assert_int_equal(search(f, &f->point), 5);
            expect_gap(f, &middle);
        }
        archive_harm_reset(f->archive->repository, objects, n);
        assert_int_equal(search(f, &f->point), 7);
        assert_string_equal(f->gaps, "");
        assert_int_equal(unlink(f->search_path), 0);
    }
    archive_fixture_forget_objects(objects, n);
}

static void a_damaged_end_is_named(void **state)
{
    struct fixture *f = *state;

    (void)erase(f, 1, 1);
    archive_harm(f->archive->repository, erase(f, 1, 2).name, HARM_HEADER);
    for (unsigned run = 0; run < 2; run++) {
        assert_int_equal(search(f, &f->point), 1);
        assert_non_null(strstr(f->gaps, "on, if there are any, are missing"));
    }
}

/* Replace the file with one that claims that there is nothing up to the archive's end. */
static void save_nothing(struct fixture *f, const char *cluster_id, uint64_t restored_bits,
                         uint64_t read_bits)
{
    const struct archive_fixture_point *from = &f->point;
    const struct archive_fixture_point *end = &f->archive->points[f->archive->n_points - 1];
    struct later later = later_begin(
        f->archive->state->store, cluster_id,
        &(struct later_point){
            from->index, from->time_ms, {from->hash[0] ^ restored_bits, from->hash[1]}});
    struct error error;

    later.read =
        (struct later_point){end->index, end->time_ms, {end->hash[0] ^ read_bits, end->hash[1]}};
    assert_int_equal(later_save(&later, f->search_path, &error), STATUS_OK);
}

static void a_stale_or_damaged_file_is_not_trusted(void **state)
{
    struct fixture *f = *state;
    const char *own = f->archive->cluster_id;

    (void)erase(f, 2, 1);
    save_nothing(f, own, 0, 0);
    assert_int_equal(search(f, &f->point), 0);

    save_nothing(f, "fedcba98-7654-3210-fedc-ba9876543210", 0, 0);
    assert_int_equal(search(f, &f->point), 2);
    save_nothing(f, own, 1, 0);
    assert_int_equal(search(f, &f->point), 2);
    save_nothing(f, own, 0, 1);
    assert_int_equal(search(f, &f->point), 2);
    assert_true(process_run("/dev/null", "truncate -s -1 %s", f->search_path));
    assert_int_equal(search(f, &f->point), 2);
    assert_int_equal(search(f, &f->archive->points[f->archive->n_points - 2]), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_second_run_reads_only_what_is_new),
        TEST(no_user_id_stays_behind),
        TEST(a_long_list_takes_several_entries),
        TEST(an_interrupted_second_run_forgets_nothing),
        TEST(a_gap_is_named_passed_and_tried_again),
        TEST(a_damaged_end_is_named),
        TEST(a_stale_or_damaged_file_is_not_trusted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
