/* The log on disk, alone: what is written is there at the next start, and a write that failed is
 * told at once, while libraft would try again as if nothing had been. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/log/preallocation.h"
#include "tests/lib/raft/disk_fixture.h"

#define ADDRESS            "127.0.0.1:1"
#define SEVERAL_RETRIES_MS 350

/* --- A disk that fails: the completions that libraft is given --- */

static bool disk_fails;
static unsigned n_failed_writes;

/* As libc declares it; libraft finds this one. */
long syscall(long number, ...)
{
    static long (*next)(long, ...);
    long a[6];
    long result;
    va_list arguments;

    va_start(arguments, number);
    for (int i = 0; i < 6; i++) {
        a[i] = va_arg(arguments, long);
    }
    va_end(arguments);
    if (next == NULL) {
        *(void **)&next = dlsym(RTLD_NEXT, "syscall");
    }
    result = next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    if (number == SYS_io_getevents && disk_fails) {
        for (long i = 0; i < result; i++) {
            ((struct io_event *)a[3])[i].res = -EIO;
            n_failed_writes++;
        }
    }
    return result;
}

/* --- The fixture --- */

static int setup(void **state)
{
    *state = disk_fixture_open();
    disk_fails = false;
    n_failed_writes = 0;
    return 0;
}

static int teardown(void **state)
{
    disk_fixture_close(*state);
    return 0;
}

/* --- Tests --- */

static void what_was_written_is_there_at_the_next_start(void **state)
{
    struct disk_fixture *f = *state;
    struct disk_fixture *next = disk_fixture_next(f->directory);

    disk_fixture_start(f, 0);
    assert_int_equal(f->n_loaded, 0);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, 1);
    assert_int_equal(f->append_status, 0);
    assert_int_equal(f->n_failures, 0);

    disk_fixture_start(
        next, 1); /* The first process is as good as dead: its loop does not run any more. */

    assert_int_equal(next->n_loaded, 1);
    disk_abandon(next->disk);
}

static void a_write_that_failed_is_told_and_never_acknowledged(void **state)
{
    struct disk_fixture *f = *state;

    disk_fixture_start(f, 0);
    disk_fails = true;
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_failures, 1);

    assert_int_equal(f->failure.status, STATUS_IO);
    assert_non_null(strstr(f->failure.text, "could not write to the log"));
    assert_int_equal(f->n_appended, 0);
}

/* Where the first bytes are that the file system has allocated, and not written; or the end. */
static off_t first_hole(const struct disk_fixture *f, const char *name)
{
    char path[128];
    off_t hole;
    int fd;

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -1; /* Not made yet. */
    }
    hole = lseek(fd, 0, SEEK_HOLE);
    assert_int_equal(close(fd), 0);
    return hole;
}

/* (A file system that does not know holes says that there are none.) */
static void segments_are_filled_before_they_are_written(void **state)
{
    struct disk_fixture *f = *state;

    disk_fixture_start(f, 0);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, 1);

    assert_true(first_hole(f, "open-1") >= 8 << 20);
    while (first_hole(f, "open-2") < 8 << 20) { /* Made by libuv's pool, for later. */
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_NOWAIT); /* Says whether handles are left; there are. */
        assert_int_equal(usleep(1000), 0);
    }
}

static int make_file(const struct disk_fixture *f, const char *name)
{
    char path[128];
    int fd;

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    return fd;
}

static off_t first_hole_of(int fd)
{
    off_t hole;

    assert_int_equal(fdatasync(fd), 0);
    hole = lseek(fd, 0, SEEK_HOLE);
    assert_int_equal(close(fd), 0);
    return hole;
}

static void only_new_segments_are_filled(void **state)
{
    static const off_t size = 4 << 20;
    const struct disk_fixture *f = *state;
    char text[] = "kept";
    int used = make_file(f, "used");
    int other = make_file(f, "other");
    int segment = make_file(f, "segment");
    int segment64 = make_file(f, "segment64");
    bool knows_holes;

    preallocation_fill((size_t)size);
    assert_int_equal(pwrite(used, text, sizeof text, 0), sizeof text);
    assert_int_equal(posix_fallocate(used, 0, size), 0);
    assert_int_equal(pread(used, text, sizeof text, 0), sizeof text);
    assert_string_equal(text, "kept");
    assert_int_equal(posix_fallocate(other, 0, size / 2), 0);
    assert_int_equal(posix_fallocate(segment, 0, size), 0);
    assert_int_equal(posix_fallocate64(segment64, 0, size), 0);

    assert_int_equal(lseek(segment, 0, SEEK_END), size);
    knows_holes = first_hole_of(other) == 0;
    assert_true(!knows_holes || first_hole_of(used) < size);
    assert_int_equal(first_hole_of(segment), size);
    assert_int_equal(first_hole_of(segment64), size);
    assert_int_equal(posix_fallocate(-1, 0, size), EBADF);
}

/* Each rest is counted, and meanwhile the log grows by @growth_bytes. */
static _Thread_local unsigned n_sleeps;
static _Thread_local size_t growth_bytes;

void __wrap_clock_sleep_ms(uint64_t ms);
void __wrap_clock_sleep_ms(uint64_t ms)
{
    (void)ms;
    n_sleeps++;
    preallocation_note_used(growth_bytes);
}

static unsigned rests_in_filling(const struct disk_fixture *f, const char *name, size_t growth)
{
    int fd = make_file(f, name);

    n_sleeps = 0;
    growth_bytes = growth;
    assert_int_equal(posix_fallocate(fd, 0, 1 << 20), 0);
    assert_int_equal(first_hole_of(fd), 1 << 20);
    return n_sleeps;
}

static void zeros_come_slowly_unless_a_start_or_the_log_needs_them(void **state)
{
    preallocation_fill(1 << 20);

    assert_int_equal(rests_in_filling(*state, "first", 0), 0);
    assert_int_equal(rests_in_filling(*state, "second", 0), 0);
    assert_int_equal(rests_in_filling(*state, "busy", 1 << 19), 1);
    assert_int_equal(rests_in_filling(*state, "calm", 0), 8);
}

static void a_log_of_many_files_is_whole_at_the_next_start(void **state)
{
    static char payload[7 << 20] = "written"; /* A file has room for one. */
    struct disk_fixture *f = *state;
    struct disk_fixture *next = disk_fixture_next(f->directory);

    disk_fixture_start(f, 0);
    disk_fixture_write(f, 14, payload, sizeof payload);
    while (f->loop.active_reqs.count > 0) { /* Until the pool has closed and made its files. */
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_ONCE); /* Says whether handles are left; there are. */
    }
    disk_fixture_start(next, 14);

    assert_int_equal(next->n_loaded, 14);
    disk_abandon(next->disk);
}

static void on_rest(uv_timer_t *timer)
{
    unsigned *n_rests = timer->data;

    (*n_rests)++;
}

/* libraft's second try would crash, perhaps before the process has ended by itself. */
static void a_write_that_failed_is_not_tried_again(void **state)
{
    struct disk_fixture *f = *state;
    static uv_timer_t rest;
    static unsigned n_rests;

    disk_fixture_start(f, 0);
    disk_fails = true;
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_failures, 1);
    rest.data = &n_rests;
    assert_int_equal(uv_timer_init(&f->loop, &rest), 0);
    assert_int_equal(uv_timer_start(&rest, on_rest, SEVERAL_RETRIES_MS, 0), 0);
    disk_fixture_run_until(f, &n_rests, 1);

    assert_int_equal(n_failed_writes, 1);
    assert_int_equal(f->n_failures, 1);
    assert_int_equal(f->n_appended, 0);
}

static void flip(struct disk_fixture *f, const char *name, unsigned bit)
{
    char path[128];
    uint8_t byte;
    int fd;

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pread(fd, &byte, 1, bit / 8), 1);
    byte ^= (uint8_t)(1u << bit % 8);
    assert_int_equal(pwrite(fd, &byte, 1, bit / 8), 1);
    assert_int_equal(close(fd), 0);
}

/* libraft draws election timeouts from them. Its own ones are those of rand(). */
static void nodes_that_start_at_the_same_time_draw_different_numbers(void **state)
{
    struct disk_fixture *f = *state;
    struct raft_io *io;
    int first;
    int second;

    disk_fixture_start(f, 0);
    io = f->io;
    srand(1); /* The same for both. */
    first = io->random(io, 0, INT_MAX);
    srand(1);
    second = io->random(io, 0, INT_MAX);
    assert_int_not_equal(first, second);
    for (unsigned i = 0; i < 1000; i++) {
        assert_in_range(io->random(io, 5, 8), 5, 7);
    }
}

/* In a term: the node gave its vote, and a bit of libraft's file makes it forget that. */
static void a_vote_that_was_forgotten_is_refused(void **state)
{
    /* Of the version, which is 6, so that the file before counts; of term and vote. */
    static const unsigned bits[] = {66, 128, 192};
    struct disk_fixture *f = *state;

    disk_fixture_start(f, 0);
    for (raft_term term = 5; term <= 7; term++) {
        assert_int_equal(f->io->set_term(f->io, term), 0);
        assert_int_equal(f->io->set_vote(f->io, 3), 0);
    }
    for (size_t i = 0; i < sizeof bits / sizeof *bits; i++) {
        struct disk_fixture *next = disk_fixture_next(f->directory);
        struct raft_snapshot *snapshot;
        struct raft_entry *entries;
        raft_index first;
        raft_term term;
        raft_id vote;
        int rv;

        flip(f, "metadata2", bits[i]);
        assert_int_equal(disk_fixture_try(next, 0), STATUS_OK);
        next->io = disk_io(next->disk);
        assert_int_equal(next->io->init(next->io, 1, ADDRESS), 0);
        rv = next->io->load(next->io, &term, &vote, &snapshot, &first, &entries, &next->n_loaded);

        assert_int_equal(rv, RAFT_CORRUPT);
        disk_abandon(next->disk);
        flip(f, "metadata2", bits[i]);
    }
}

static void save(struct disk_fixture *f, const char *name, const char *text)
{
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void a_damaged_log_is_refused_and_left_as_it_is(void **state)
{
    struct disk_fixture *f = *state;
    const char *name = "0000000000000001-0000000000000001";
    char path[128];

    save(f, name, "this is no segment");

    assert_int_equal(disk_fixture_try(f, 0), STATUS_UNSUPPORTED);

    assert_non_null(strstr(f->error.text, name));
    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    assert_int_equal(access(path, F_OK), 0);
    assert_null(f->disk);
}

static void a_log_that_was_lost_is_refused(void **state)
{
    struct disk_fixture *f = *state;

    assert_int_equal(disk_fixture_try(f, 1), STATUS_MISMATCH);
    assert_null(f->disk);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        /* First: later ones leave work to libuv's pool. */
        cmocka_unit_test_setup_teardown(zeros_come_slowly_unless_a_start_or_the_log_needs_them,
                                        setup, teardown),
        TEST(only_new_segments_are_filled), /* Before others, which leave libuv's pool at work. */
        TEST(what_was_written_is_there_at_the_next_start),
        TEST(segments_are_filled_before_they_are_written),
        TEST(a_log_of_many_files_is_whole_at_the_next_start),
        TEST(a_write_that_failed_is_told_and_never_acknowledged),
        TEST(a_write_that_failed_is_not_tried_again),
        TEST(nodes_that_start_at_the_same_time_draw_different_numbers),
        TEST(a_vote_that_was_forgotten_is_refused),
        TEST(a_damaged_log_is_refused_and_left_as_it_is),
        TEST(a_log_that_was_lost_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
