/* A file from a kernel with larger pages. This program replaces two functions that LMDB calls. */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "storage/kv/scrub/scrub.h"
#include "storage/kv/store_private.h"
#include "tests/lib/base/scratch.h"

#define MAP_BYTES (64U << 20)

static size_t kernel_bytes;
static size_t claimed_bytes; /* The page size that LMDB is told; 0: the kernel's. */

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library declares them. */
long sysconf(int name)
{
    long (*real)(int);
    void *found = dlsym(RTLD_NEXT, "sysconf");
    Dl_info caller;

    if (name == _SC_PAGESIZE && claimed_bytes != 0 &&
        dladdr(__builtin_return_address(0), &caller) != 0 && strstr(caller.dli_fname, "lmdb")) {
        return (long)claimed_bytes;
    }
    memcpy(&real, &found, sizeof real);
    return real(name);
}

/* The map of the store begins at a page of the kernel that is not the start of a larger page. */
void *mmap(void *address, size_t size, int protection, int flags, int fd, off_t offset)
{
    if (size == MAP_BYTES && fd >= 0) {
        const uintptr_t room = (uintptr_t)syscall(SYS_mmap, NULL, size + 8 * kernel_bytes,
                                                  PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

        address = (void *)((room | (4 * kernel_bytes - 1)) + 1 + kernel_bytes); /* NOLINT */
        flags |= MAP_FIXED;
    }
    return (void *)syscall(SYS_mmap, address, size, protection, flags, fd, offset); /* NOLINT */
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

static void on_damage(void *data, const char *what)
{
    (void)data;
    fail_msg("%s", what);
}

static void write_and_scrub(const struct store_options *options)
{
    static const uint8_t value[40000];
    struct scrub_progress progress = {.records = 0};
    struct store *store;
    struct txn *txn;
    struct error error;

    assert_int_equal(store_open(options, &store, &error), STATUS_OK);
    assert_int_equal(store->page_bytes, 4 * kernel_bytes);
    assert_int_equal((uintptr_t)store->read_ahead.map % store->page_bytes, kernel_bytes);
    assert_int_equal(txn_begin_write(store, &txn, &error), STATUS_OK);
    for (unsigned i = 0; i < 200; i++) {
        const uint8_t key[] = {'k', (uint8_t)i};

        assert_int_equal(txn_put(txn, slice_of(key, sizeof key), slice_of(value, (size_t)i * i)),
                         STATUS_OK);
    }
    txn_commit(txn);
    store_freeze(store);
    assert_int_equal(store_flush(store, &error), STATUS_OK);
    while (!progress.is_complete) {
        assert_int_equal(scrub_step(store, &progress, &error), STATUS_OK);
    }
    assert_true(progress.records >= 200); /* The store has records of its own. */
    store_close(store);
}

static void larger_pages_are_no_damage(void **state)
{
    char directory[64];
    const struct store_options options = {
        .directory = directory, .map_size_bytes = MAP_BYTES, .on_damage = on_damage};

    (void)state;
    scratch_directory(directory, "page-sizes");
    kernel_bytes = (size_t)sysconf(_SC_PAGESIZE);
    if (kernel_bytes > 8192) { /* LMDB's pages have at most 32 KiB. */
        skip();
    }
    claimed_bytes = 4 * kernel_bytes;
    write_and_scrub(&options);
    claimed_bytes = 0;
    write_and_scrub(&options);
    scratch_remove(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(larger_pages_are_no_damage)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
