/* File operations whose failure libraft ignores or mishandles. Each test runs the log in a child
 * process, because a failure may end the process, and libuv's threads do not survive a fork(). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/interposed.h"
#include "tests/lib/raft/disk_fixture.h"

#define N_ENTRIES 3u

/* --- Functions of libuv that fail on demand --- */

static atomic_int listing_error;
static atomic_int rename_error;
static atomic_int unlink_error;

#define ORIGINAL(found, name) ((__typeof__(name) *)interposed_original(found, #name))

int uv_fs_scandir(uv_loop_t *loop, uv_fs_t *req, const char *path, int flags, uv_fs_cb cb)
{
    static interposed_fn *_Atomic found;

    return listing_error != 0 ? listing_error
                              : ORIGINAL(&found, uv_fs_scandir)(loop, req, path, flags, cb);
}

int uv_fs_rename(uv_loop_t *loop, uv_fs_t *req, const char *path, const char *new_path, uv_fs_cb cb)
{
    static interposed_fn *_Atomic found;

    return rename_error != 0 ? rename_error
                             : ORIGINAL(&found, uv_fs_rename)(loop, req, path, new_path, cb);
}

int uv_fs_unlink(uv_loop_t *loop, uv_fs_t *req, const char *path, uv_fs_cb cb)
{
    static interposed_fn *_Atomic found;

    return unlink_error != 0 ? unlink_error : ORIGINAL(&found, uv_fs_unlink)(loop, req, path, cb);
}

/* --- What the child does; each returns its exit status --- */

struct trial {
    atomic_int *operation;
    int error;
    unsigned first_replaced;
};

typedef int child_fn(struct disk_fixture *f, const struct trial *trial);

/* As a follower does when a new leader has other entries. */
static int replace_entries(struct disk_fixture *f, const struct trial *trial)
{
    disk_fixture_start(f, 0);
    for (unsigned i = 1; i <= N_ENTRIES; i++) {
        disk_fixture_append(f);
        disk_fixture_run_until(f, &f->n_appended, i);
    }
    *trial->operation = trial->error;
    assert_int_equal(f->io->truncate(f->io, trial->first_replaced), 0);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, N_ENTRIES + 1);
    return f->append_status;
}

/* A segment has room for only one such entry. */
static void append_large_entry(struct disk_fixture *f)
{
    static char payload[5U << 20] = "written";

    disk_fixture_write(f, 1, payload, sizeof payload);
}

/* Entry 1 is lost with its segment. Entries 2 and 3 are in an open segment, so the log seems to end
 * at index 2, which the file "reached" accepts. */
static int remove_segment(struct disk_fixture *f, const struct trial *trial)
{
    (void)trial;
    assert_int_equal(chdir(f->directory), 0);
    disk_fixture_start(f, 0);
    disk_record_reach(f->disk);
    append_large_entry(f);
    assert_int_equal(unlink("open-1"), 0);
    append_large_entry(f);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, N_ENTRIES);
    return f->append_status;
}

/* libraft closes segments in order, so it has then failed to close the removed one. */
static int remove_segment_and_close_next(struct disk_fixture *f, const struct trial *trial)
{
    assert_int_equal(remove_segment(f, trial), 0);
    append_large_entry(f);
    while (access("0000000000000002-0000000000000003", F_OK) != 0) {
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    return f->append_status;
}

static int count_entries(struct disk_fixture *f, const struct trial *trial)
{
    (void)trial;
    disk_fixture_start(f, 0);
    return (int)f->n_loaded;
}

/* Uninitialized pointers of the next call are then not NULL by chance. */
__attribute__((noinline)) static void fill_stack(void)
{
    volatile uint8_t bytes[16384];

    for (size_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = 0xa5;
    }
}

static int load(struct disk_fixture *f, const struct trial *trial)
{
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_index first;
    raft_term term;
    raft_id vote;

    assert_int_equal(disk_fixture_try(f, 0), STATUS_OK);
    f->io = disk_io(f->disk);
    assert_int_equal(f->io->init(f->io, 1, "127.0.0.1:1"), 0);
    *trial->operation = trial->error;
    fill_stack();
    return f->io->load(f->io, &term, &vote, &snapshot, &first, &entries, &f->n_loaded);
}

/* --- The parent --- */

static char output[4096]; /* Standard error of the last child. */

static int run_child(const struct disk_fixture *f, child_fn *run, const struct trial *trial)
{
    FILE *file = tmpfile();
    pid_t child;
    int status;

    assert_non_null(file);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        assert_int_equal(setenv("CMOCKA_TEST_ABORT", "1", 1), 0);
        assert_int_equal(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
        _exit(run(disk_fixture_next(f->directory), trial));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    memset(output, 0, sizeof output);
    assert_true(pread(fileno(file), output, sizeof output - 1, 0) >= 0);
    assert_int_equal(fclose(file), 0);
    if (!WIFEXITED(status)) {
        fail_msg("the child was ended by signal %d: %s", WTERMSIG(status), output);
    }
    return WEXITSTATUS(status);
}

static void expect_stop(const struct disk_fixture *f, struct trial trial, const char *message)
{
    const int status = run_child(f, replace_entries, &trial);
    const bool is_explained = strstr(output, message) != NULL;
    const int n_entries = run_child(f, count_entries, NULL);

    assert_int_equal(n_entries, N_ENTRIES);
    assert_int_equal(status, EXIT_FAILURE);
    assert_true(is_explained);
}

extern void static_listing(void) __asm__("__wrap_UvList") __attribute__((weak));

static void require_static_libraft(void)
{
    if (static_listing == NULL) {
        skip();
    }
}

static int setup(void **state)
{
    *state = disk_fixture_open();
    return 0;
}

static int teardown(void **state)
{
    disk_fixture_close(*state);
    return 0;
}

/* --- Tests --- */

static void a_successful_truncation_continues(void **state)
{
    assert_int_equal(run_child(*state, replace_entries, &(struct trial){&listing_error, 0, 2}), 0);
    assert_int_equal(run_child(*state, count_entries, NULL), 2);
}

static void a_truncation_that_cannot_list_stops_the_process(void **state)
{
    expect_stop(*state, (struct trial){&listing_error, UV_EMFILE, 2}, "could not truncate");
}

static void a_truncation_that_cannot_remove_stops_the_process(void **state)
{
    expect_stop(*state, (struct trial){&unlink_error, UV_EIO, 1}, "could not truncate");
}

static void a_truncation_that_fails_halfway_leaves_a_log_that_is_refused(void **state)
{
    assert_int_equal(run_child(*state, replace_entries, &(struct trial){&unlink_error, UV_EIO, 2}),
                     EXIT_FAILURE);
    assert_int_equal(disk_fixture_try(*state, 0), STATUS_CORRUPT);
}

static void a_segment_that_cannot_be_closed_stops_the_process(void **state)
{
    expect_stop(*state, (struct trial){&rename_error, UV_EIO, 2}, "open-1: rename: i/o error");
}

static void the_stored_index_reveals_a_removed_segment(void **state)
{
    struct disk_fixture *f = *state;

    assert_int_equal(run_child(f, remove_segment, NULL), 0);
    assert_int_equal(disk_fixture_try(f, N_ENTRIES), STATUS_MISMATCH);
    assert_non_null(strstr(f->error.text, "ends at index 2"));
}

static void the_next_closed_segment_reveals_a_removed_segment(void **state)
{
    struct disk_fixture *f = *state;

    assert_int_equal(run_child(f, remove_segment_and_close_next, NULL), 0);
    assert_int_equal(disk_fixture_try(f, 0), STATUS_CORRUPT);
    assert_non_null(strstr(f->error.text, "starting at index 1 are missing"));
}

static void a_failed_listing_is_an_error(void **state)
{
    require_static_libraft();
    assert_int_equal(run_child(*state, load, &(struct trial){&listing_error, UV_EMFILE, 0}),
                     RAFT_IOERR);
    assert_non_null(strstr(output, "too many open files"));
}

static void a_listing_without_memory_names_the_cause(void **state)
{
    require_static_libraft();
    assert_int_equal(run_child(*state, load, &(struct trial){&listing_error, UV_ENOMEM, 0}),
                     EXIT_FAILURE);
    assert_non_null(strstr(output, "memory"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_successful_truncation_continues),
        TEST(a_truncation_that_cannot_list_stops_the_process),
        TEST(a_truncation_that_cannot_remove_stops_the_process),
        TEST(a_truncation_that_fails_halfway_leaves_a_log_that_is_refused),
        TEST(a_segment_that_cannot_be_closed_stops_the_process),
        TEST(the_stored_index_reveals_a_removed_segment),
        TEST(the_next_closed_segment_reveals_a_removed_segment),
        TEST(a_failed_listing_is_an_error),
        TEST(a_listing_without_memory_names_the_cause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
