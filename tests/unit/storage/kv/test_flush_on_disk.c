/* What a flush leaves on the disk: the space that it takes, and the list of its writes. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "storage/kv/compact.h"
#include "storage/kv/flush/disk_space.h"
#include "storage/kv/flush/last_flush.h"
#include "storage/kv/store_private.h"
#include "tests/lib/storage/state.h"

#define N_KEYS      600U
#define LARGE_BYTES 20000U
#define META_PAGES  2U

/* --- Helpers --- */

static int open_file(const struct state_fixture *f, const char *name)
{
    char *path = files_join(f->directory, name);
    const int fd = open(path, O_RDWR | O_CLOEXEC);

    assert_true(fd >= 0);
    free(path);
    return fd;
}

static size_t size_of(int fd)
{
    struct stat file;

    assert_int_equal(fstat(fd, &file), 0);
    return (size_t)file.st_size;
}

static struct buffer contents_of(int fd)
{
    struct buffer bytes = BUFFER_EMPTY;

    assert_int_equal(files_read(fd, 0, size_of(fd), "a file", &bytes, nullptr), STATUS_OK);
    return bytes;
}

static void overwrite(int fd, const uint8_t *bytes, size_t offset, size_t size)
{
    assert_int_equal(pwrite(fd, bytes + offset, size, (off_t)offset), size);
}

/* Write or delete @n random records, of which some exceed a page, and freeze them. */
static void change(struct state_fixture *f, unsigned n, unsigned *seed)
{
    static char value[LARGE_BYTES];
    struct txn *txn;

    assert_int_equal(txn_begin_write(f->store, &txn, &f->error), STATUS_OK);
    for (unsigned i = 0; i < n; i++) {
        const unsigned choice = (unsigned)rand_r(seed);
        char name[16];
        const int size = snprintf(name, sizeof name, "k%04u", (unsigned)rand_r(seed) % N_KEYS);
        const struct slice key = slice_of(name, (size_t)size);

        memset(value, (int)(choice % 251), sizeof value);
        assert_int_equal(txn_put(txn, key, slice_of(value, choice % 20 == 0 ? LARGE_BYTES : 300)),
                         STATUS_OK);
        if (choice % 3 == 0) {
            assert_int_equal(txn_delete(txn, key), STATUS_OK);
        }
    }
    txn_commit(txn);
    store_freeze(f->store);
}

static void flush_with_list(struct state_fixture *f, unsigned n, unsigned *seed)
{
    change(f, n, seed);
    assert_int_equal(last_flush_write(f->store, 0, &f->error), STATUS_OK);
}

static enum status check(struct state_fixture *f)
{
    return last_flush_check(f->store, &f->error);
}

/* --- The list --- */

static void the_loss_of_any_written_page_is_found(void **state)
{
    struct state_fixture *f = *state;
    const size_t page_bytes = f->store->page_bytes;
    const int fd = open_file(f, "/data.mdb");
    unsigned n_lost = 0;
    unsigned seed = 1;

    for (unsigned round = 0; round < 8; round++) {
        struct buffer before = contents_of(fd);
        struct buffer after;

        flush_with_list(f, 1 + (unsigned)rand_r(&seed) % 200, &seed);
        after = contents_of(fd);
        while (before.size < after.size) {
            buffer_append_byte(&before, 0);
        }
        for (size_t at = META_PAGES * page_bytes; at < after.size; at += page_bytes) {
            if (memcmp(before.data + at, after.data + at, page_bytes) != 0) {
                overwrite(fd, before.data, at, page_bytes);
                assert_int_equal(check(f), STATUS_CORRUPT);
                overwrite(fd, after.data, at, page_bytes);
                n_lost++;
            }
        }
        assert_int_equal(check(f), STATUS_OK);
        buffer_close(&before);
        buffer_close(&after);
    }
    assert_true(n_lost > 100);
    assert_int_equal(f->damages, 1);
    assert_int_equal(close(fd), 0);
}

/* The next flush has written its pages, and the node is killed before it writes the meta page. */
static void an_unfinished_flush_raises_no_alarm(void **state)
{
    struct state_fixture *f = *state;
    const size_t page_bytes = f->store->page_bytes;
    const int fd = open_file(f, "/data.mdb");
    unsigned seed = 2;

    for (unsigned round = 0; round < 20; round++) {
        struct buffer before;

        flush_with_list(f, 200, &seed);
        change(f, 400, &seed);
        if (round % 4 == 0) {
            assert_int_equal(disk_space_reuse_freed_pages(f->store, &f->error), STATUS_OK);
        }
        before = contents_of(fd);
        assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
        state_close(f);
        overwrite(fd, before.data, 0, META_PAGES * page_bytes);
        state_open(f);
        assert_int_equal(check(f), STATUS_OK);
        buffer_close(&before);
    }
    assert_int_equal(close(fd), 0);
}

static void a_list_of_another_commit_or_file_is_ignored(void **state)
{
    struct state_fixture *f = *state;
    struct compaction compaction = {};
    unsigned seed = 3;

    assert_int_equal(check(f), STATUS_OK);
    flush_with_list(f, 400, &seed);
    for (unsigned round = 0; round < 4; round++) { /* As a release without lists does. */
        change(f, 400, &seed);
        assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
        assert_int_equal(check(f), STATUS_OK);
    }
    flush_with_list(f, 400, &seed);
    state_close(f);
    assert_int_equal(compact_store(f->directory, &compaction, &f->error), STATUS_OK);
    state_open(f);
    assert_int_equal(check(f), STATUS_OK);
}

static void a_damaged_list_is_ignored(void **state)
{
    struct state_fixture *f = *state;
    unsigned seed = 4;
    struct buffer list;
    int fd;

    flush_with_list(f, 20, &seed);
    fd = open_file(f, "/last-flush");
    list = contents_of(fd);
    for (size_t at = list.size; at-- > 0;) {
        list.data[at] ^= 0x40;
        overwrite(fd, list.data, 0, list.size);
        assert_int_equal(check(f), STATUS_OK);
        list.data[at] ^= 0x40;
        assert_int_equal(ftruncate(fd, (off_t)at), 0);
        assert_int_equal(check(f), STATUS_OK);
    }
    buffer_close(&list);
    assert_int_equal(close(fd), 0);
}

/* --- Disk space --- */

static void rewrite_large_values(struct state_fixture *f)
{
    static const char value[1U << 20];
    struct txn *txn;

    assert_int_equal(txn_begin_write(f->store, &txn, &f->error), STATUS_OK);
    for (unsigned i = 0; i < 10; i++) {
        const char key[] = {'k', (char)('0' + i)};

        assert_int_equal(txn_put(txn, slice_of(key, sizeof key), slice_of(value, sizeof value)),
                         STATUS_OK);
    }
    txn_commit(txn);
    store_freeze(f->store);
}

static void rewrites_need_room_for_one_copy_instead_of_two(void **state)
{
    struct state_fixture *f = *state;

    for (unsigned round = 0; round < 10; round++) {
        rewrite_large_values(f);
        assert_int_equal(disk_space_reuse_freed_pages(f->store, &f->error), STATUS_OK);
        assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
    }
    assert_in_range(store_file_bytes(f->store) >> 20, 20, 24);
}

static void trimming_removes_only_uncommitted_pages(void **state)
{
    struct state_fixture *f = *state;
    const int fd = open_file(f, "/data.mdb");
    unsigned seed = 5;
    size_t size;

    flush_with_list(f, 400, &seed);
    size = (size_t)store_file_bytes(f->store);
    assert_int_equal(ftruncate(fd, (off_t)size + 1), 0);
    assert_int_equal(disk_space_trim(f->store, &f->error), STATUS_OK);
    assert_int_equal(size_of(fd), size);
    assert_int_equal(check(f), STATUS_OK);
    assert_int_equal(ftruncate(fd, (off_t)size - 1), 0);
    assert_int_equal(disk_space_trim(f->store, &f->error), STATUS_OK);
    assert_int_equal(size_of(fd), size - 1);
    assert_int_equal(close(fd), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, state_setup, state_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_unfinished_flush_raises_no_alarm),
        TEST(a_list_of_another_commit_or_file_is_ignored),
        TEST(a_damaged_list_is_ignored),
        TEST(rewrites_need_room_for_one_copy_instead_of_two),
        TEST(trimming_removes_only_uncommitted_pages),
    };
    const struct CMUnitTest with_lists[] = {TEST(the_loss_of_any_written_page_is_found)};
    const int n_failed = cmocka_run_group_tests(tests, nullptr, nullptr);

    /* clang's address sanitizer has its own pwrite() and writev(), so the lists stay empty. */
    return __has_feature(address_sanitizer)
               ? n_failed
               : n_failed + cmocka_run_group_tests(with_lists, nullptr, nullptr);
}
