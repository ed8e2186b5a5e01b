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
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "storage/kv/flush/paced_writes.h"
#include "storage/kv/store.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"

#define PIECE (256u << 10)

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

/* As the C library's. */
int sync_file_range(int fd, off_t offset, off_t size, unsigned flags)
{
    (void)fd;
    (void)offset;
    (void)size;
    assert_true((flags & SYNC_FILE_RANGE_WRITE) != 0);
    n_begun++;
    if (pending_error != 0 && (flags & SYNC_FILE_RANGE_WAIT_BEFORE) != 0) {
        errno = pending_error;
        pending_error = 0;
        return -1;
    }
    return 0;
}

/* Write eight pieces in quarters, in all of LMDB's ways. */
static void write_pieces(void)
{
    uint8_t *bytes = calloc(PIECE / 4, 1);
    const struct iovec half[] = {{bytes, PIECE / 4}, {bytes, PIECE / 4}};
    int fd = scratch_file();

    n_begun = 0;
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(pwrite(fd, bytes, PIECE / 4, 0), PIECE / 4);
        assert_int_equal(pwrite64(fd, bytes, PIECE / 4, 0), PIECE / 4);
    }
    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(writev(fd, half, 2), PIECE / 2);
    }
    assert_int_equal(close(fd), 0);
    free(bytes);
}

static void the_disk_begins_with_each_piece(void **state)
{
    atomic_bool is_urgent = false;

    (void)state;
    paced_writes_begin(&is_urgent);
    write_pieces();
    paced_writes_end();
    assert_int_equal(n_begun, 8);
}

static void urgent_writes_go_in_larger_pieces(void **state)
{
    atomic_bool is_urgent = true;

    (void)state;
    paced_writes_begin(&is_urgent);
    write_pieces();
    paced_writes_end();
    assert_int_equal(n_begun, 2);
}

static void other_writes_are_not_paced(void **state)
{
    (void)state;
    write_pieces();
    assert_int_equal(n_begun, 0);
}

/* Flush a record of several pieces, while the first wait for the disk fails with @number. */
static enum status flush_with_error(int number)
{
    static const uint8_t value[4 * PIECE];
    struct state_fixture *state = state_new();
    atomic_bool is_urgent = false;
    enum status status;
    struct txn *txn;

    assert_int_equal(txn_begin_write(state->store, &txn, NULL), STATUS_OK);
    txn_add(txn, slice_of_string("key"), slice_of(value, sizeof value));
    txn_commit(txn);
    store_freeze(state->store);
    pending_error = number;
    paced_writes_begin(&is_urgent);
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
    (void)state;
    pending_error = EIO;
    assert_int_equal(files_write_back(0, PIECE, PIECE, "backup", NULL), STATUS_IO);
    pending_error = ESPIPE;
    assert_int_equal(files_write_back(0, PIECE, PIECE, "pipe", NULL), STATUS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_writes_are_not_paced),
        cmocka_unit_test(a_large_file_fails_if_the_disk_lost_a_piece),
    };
    const struct CMUnitTest with_our_functions[] = {
        cmocka_unit_test(the_disk_begins_with_each_piece),
        cmocka_unit_test(urgent_writes_go_in_larger_pieces),
        cmocka_unit_test(a_flush_fails_if_the_disk_lost_a_piece),
    };
    int n_failed = cmocka_run_group_tests(tests, NULL, NULL);

    return IS_REPLACED ? n_failed
                       : n_failed + cmocka_run_group_tests(with_our_functions, NULL, NULL);
}
