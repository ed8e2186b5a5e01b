/* Paced writes: the disk gets them piece by piece, and no error of it gets lost. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "storage/kv/flush/paced_writes.h"
#include "storage/kv/store.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"

#define MS_NS UINT64_C(1000000)
#define PAGE  4096u
#define PIECE FILES_GENTLE_BYTES

/* clang's address sanitizer has a pwrite() and a writev() of its own, which the linker takes. */
#define IS_REPLACED false
#ifdef __has_feature
#if __has_feature(address_sanitizer)
#undef IS_REPLACED
#define IS_REPLACED true
#endif
#endif

static unsigned n_begun;  /* Times that the disk was asked to begin. */
static int pending_error; /* The next call that waits for the disk is told, and no later one. */
static uint64_t now_ns;   /* Only a test and the disk advance this clock. */
static uint64_t slice_ns; /* How long the disk takes for a slice. */
static uint64_t rested_ns;
static off_t size_at_last_begin;
static off_t largest_slice; /* The most that the file has grown between two of those times. */

int clock_gettime(clockid_t clock, struct timespec *time)
{
    (void)clock;
    *time = (struct timespec){(time_t)(now_ns / 1000000000), (long)(now_ns % 1000000000)};
    return 0;
}

int nanosleep(const struct timespec *time, struct timespec *left)
{
    (void)left;
    rested_ns += (uint64_t)time->tv_sec * 1000000000 + (uint64_t)time->tv_nsec;
    return 0;
}

/* As the C library's. */
int sync_file_range(int fd, off_t offset, off_t size, unsigned flags)
{
    struct stat file;

    (void)offset;
    (void)size;
    assert_int_equal(fstat(fd, &file), 0);
    if (file.st_size - size_at_last_begin > largest_slice) {
        largest_slice = file.st_size - size_at_last_begin;
    }
    size_at_last_begin = file.st_size;
    assert_true((flags & SYNC_FILE_RANGE_WRITE) != 0);
    n_begun++;
    now_ns += (flags & SYNC_FILE_RANGE_WAIT_AFTER) != 0 ? slice_ns : 0;
    if (pending_error != 0 && (flags & SYNC_FILE_RANGE_WAIT_BEFORE) != 0) {
        errno = pending_error;
        pending_error = 0;
        return -1;
    }
    return 0;
}

static int begin_file(void)
{
    n_begun = 0;
    rested_ns = 0;
    size_at_last_begin = 0;
    largest_slice = 0;
    return scratch_file();
}

/* Make @n requests of one page or two, in all of LMDB's ways. */
static void write_requests(unsigned n)
{
    static uint8_t page[PAGE];
    const struct iovec pages[] = {{page, PAGE}, {page, PAGE}};
    const int fd = begin_file();

    for (unsigned i = 0; i < n; i++) {
        if (i % 3 == 0) {
            assert_int_equal(writev(fd, pages, 2), 2 * PAGE);
        } else {
            assert_int_equal(i % 3 == 1 ? pwrite(fd, page, PAGE, 0) : pwrite64(fd, page, PAGE, 0),
                             PAGE);
        }
    }
    assert_int_equal(close(fd), 0);
}

static void write_with_haste(unsigned percent, unsigned n_requests)
{
    const atomic_uint haste_percent = percent;

    paced_writes_begin(&haste_percent);
    write_requests(n_requests);
    paced_writes_end();
}

static void the_disk_gets_a_few_requests_at_a_time(void **state)
{
    (void)state;
    write_with_haste(0, 2 * PACED_WRITES_SLICE_REQUESTS - 1);
    assert_int_equal(n_begun, 1);
    write_with_haste(PACED_WRITES_URGENT - 1, 2 * PACED_WRITES_SLICE_REQUESTS);
    assert_int_equal(n_begun, 2);
}

static void urgent_writes_go_in_larger_slices_without_pauses(void **state)
{
    (void)state;
    write_with_haste(PACED_WRITES_URGENT, 2 * PACED_WRITES_URGENT_SLICE_REQUESTS - 1);
    assert_int_equal(n_begun, 1);
    write_with_haste(2 * PACED_WRITES_URGENT, 2 * PACED_WRITES_URGENT_SLICE_REQUESTS);
    assert_int_equal(n_begun, 2);
    assert_int_equal(rested_ns, 0);
}

static void the_pauses_shrink_as_the_haste_rises(void **state)
{
    (void)state;
    write_with_haste(0, 40);
    assert_int_equal(rested_ns, 40 * MS_NS);
    write_with_haste(75, 40);
    assert_int_equal(rested_ns, 10 * MS_NS);
}

static void the_pauses_grow_if_the_disk_is_busy(void **state)
{
    (void)state;
    slice_ns = 3 * MS_NS;
    write_with_haste(0, PACED_WRITES_SLICE_REQUESTS);
    assert_int_equal(rested_ns, 9 * MS_NS);
    slice_ns = 11 * MS_NS;
    write_with_haste(0, PACED_WRITES_SLICE_REQUESTS);
    assert_int_equal(rested_ns, 30 * MS_NS);
    slice_ns = 0;
}

/* After a burst of writes, silence must not leave a log checkpoint waiting for a slow flush. */
static void the_pauses_end_as_a_flush_ages(void **state)
{
    const atomic_uint haste_percent = 0;

    (void)state;
    paced_writes_begin(&haste_percent);
    now_ns += PACED_WRITES_PATIENCE_MS / 100 * 99 * MS_NS;
    write_requests(40);
    assert_int_equal(rested_ns, 40 * MS_NS / 100);
    now_ns += PACED_WRITES_PATIENCE_MS / 100 * MS_NS;
    write_requests(40);
    assert_int_equal(rested_ns, 0);
    assert_int_equal(n_begun, 40 / PACED_WRITES_SLICE_REQUESTS);
    paced_writes_end();
}

static void a_job_has_small_slices_and_no_pauses(void **state)
{
    (void)state;
    paced_writes_begin_job();
    write_requests(3 * PACED_WRITES_SLICE_REQUESTS);
    paced_writes_end();
    assert_int_equal(n_begun, 3);
    assert_int_equal(rested_ns, 0);
}

static void other_writes_are_not_paced(void **state)
{
    (void)state;
    write_requests(100);
    assert_int_equal(n_begun, 0);
}

/* Bytes that differ at every distance that a wrong offset could have. */
static struct slice large_value(void)
{
    static uint32_t words[(8 * PIECE + 12) / 4];

    for (uint32_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        words[i] = i;
    }
    return slice_of(words, sizeof words);
}

static void assert_arrived_in_slices(int fd, struct slice value)
{
    struct buffer read = {0};

    assert_int_equal(largest_slice, PIECE);
    assert_int_equal(files_read(fd, 0, value.size + 1, "file", &read, NULL), STATUS_OK);
    assert_true(slice_equals(buffer_slice(&read), value));
    buffer_close(&read);
    assert_int_equal(close(fd), 0);
}

static void a_large_value_is_divided_into_slices(void **state)
{
    const struct slice value = large_value();
    char *bytes = (char *)value.data;
    const struct iovec pieces[] = {{bytes, PAGE},
                                   {bytes + PAGE, 0},
                                   {bytes + PAGE, 3 * PIECE},
                                   {bytes + PAGE + 3 * PIECE, value.size - PAGE - 3 * PIECE}};
    int fd = begin_file();

    (void)state;
    paced_writes_begin_job();
    assert_int_equal(pwrite(fd, bytes, value.size, 0), value.size);
    assert_arrived_in_slices(fd, value);
    fd = begin_file();
    paced_writes_begin_job();
    assert_int_equal(writev(fd, pieces, 4), value.size);
    paced_writes_end();
    assert_arrived_in_slices(fd, value);
}

static void a_large_file_is_written_in_slices(void **state)
{
    const struct slice value = large_value();
    const int fd = begin_file();

    (void)state;
    assert_int_equal(files_write_gently(fd, 0, slice_of(value.data, PIECE - 1), "file", NULL),
                     STATUS_OK);
    assert_int_equal(n_begun, 0);
    assert_int_equal(files_write_gently(fd, PIECE - 1, slice_from(value, PIECE - 1), "file", NULL),
                     STATUS_OK);
    assert_arrived_in_slices(fd, value);
}

/* Flush a record of several pieces, while the first wait for the disk fails with @number. */
static enum status flush_with_error(int number)
{
    static const uint8_t value[4 * PIECE];
    struct state_fixture *state = state_new();
    const atomic_uint haste_percent = 0;
    enum status status;
    struct txn *txn;

    assert_int_equal(txn_begin_write(state->store, &txn, NULL), STATUS_OK);
    txn_add(txn, slice_of_string("key"), slice_of(value, sizeof value));
    txn_commit(txn);
    store_freeze(state->store);
    pending_error = number;
    paced_writes_begin(&haste_percent);
    status = store_flush(state->store, NULL);
    paced_writes_end();
    assert_int_equal(pending_error, 0);
    state_free(state);
    return status;
}

static void a_flush_fails_if_the_disk_lost_a_piece(void **state)
{
    (void)state;
    assert_int_equal(flush_with_error(EIO), STATUS_IO);
    assert_int_equal(flush_with_error(ENOSYS), STATUS_OK);
}

static void a_large_file_fails_if_the_disk_lost_a_piece(void **state)
{
    const int fd = begin_file();

    (void)state;
    pending_error = EIO;
    assert_int_equal(files_write_gently(fd, 0, large_value(), "backup", NULL), STATUS_IO);
    pending_error = ESPIPE;
    assert_int_equal(files_write_gently(fd, 0, large_value(), "pipe", NULL), STATUS_OK);
    assert_int_equal(close(fd), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_writes_are_not_paced),
        cmocka_unit_test(a_large_file_is_written_in_slices),
        cmocka_unit_test(a_large_file_fails_if_the_disk_lost_a_piece),
    };
    const struct CMUnitTest with_our_functions[] = {
        cmocka_unit_test(the_disk_gets_a_few_requests_at_a_time),
        cmocka_unit_test(urgent_writes_go_in_larger_slices_without_pauses),
        cmocka_unit_test(the_pauses_shrink_as_the_haste_rises),
        cmocka_unit_test(the_pauses_grow_if_the_disk_is_busy),
        cmocka_unit_test(the_pauses_end_as_a_flush_ages),
        cmocka_unit_test(a_job_has_small_slices_and_no_pauses),
        cmocka_unit_test(a_large_value_is_divided_into_slices),
        cmocka_unit_test(a_flush_fails_if_the_disk_lost_a_piece),
    };
    int n_failed = cmocka_run_group_tests(tests, NULL, NULL);

    return IS_REPLACED ? n_failed
                       : n_failed + cmocka_run_group_tests(with_our_functions, NULL, NULL);
}
