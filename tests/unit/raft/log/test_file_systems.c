/* The log on file systems that lack something: unnamed files, direct writes, links, room, or a size
 * that they would tell. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "base/os/files.h"
#include "raft/seam/seam_private.h"
#include "tests/lib/raft/disk_fixture.h"

#define MIB (1u << 20)

/* What the file system lacks. */
static bool has_unnamed_files;
static bool has_direct_writes;
static bool has_links;
static const struct statvfs *told_size; /* NULL: the real one. */
static unsigned n_refused;

/* --- The system's functions, which libuv and libraft find here --- */

static void *next(const char *name)
{
    void *found = dlsym(RTLD_NEXT, name);

    assert_non_null(found);
    return found;
}

static int refuse(int number)
{
    n_refused++;
    errno = number;
    return -1;
}

static bool is_direct(int fd)
{
    int flags = fcntl(fd, F_GETFL);

    return flags >= 0 && (flags & O_DIRECT) != 0;
}

static int open_next(const char *name, const char *path, int flags, mode_t mode)
{
    int (*call)(const char *path, int flags, ...);

    if ((flags & O_TMPFILE) == O_TMPFILE && !has_unnamed_files) {
        return refuse(EOPNOTSUPP);
    }
    *(void **)&call = next(name);
    return call(path, flags, mode);
}

static mode_t mode_of(int flags, va_list arguments)
{
    return (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(arguments, mode_t) : 0;
}

int open(const char *path, int flags, ...)
{
    va_list arguments;
    mode_t mode;

    va_start(arguments, flags);
    mode = mode_of(flags, arguments);
    va_end(arguments);
    return open_next("open", path, flags, mode);
}

int open64(const char *path, int flags, ...)
{
    va_list arguments;
    mode_t mode;

    va_start(arguments, flags);
    mode = mode_of(flags, arguments);
    va_end(arguments);
    return open_next("open64", path, flags, mode);
}

ssize_t write(int fd, const void *bytes, size_t size)
{
    ssize_t (*call)(int fd, const void *bytes, size_t size);

    if (!has_direct_writes && is_direct(fd)) {
        return refuse(EINVAL);
    }
    *(void **)&call = next("write");
    return call(fd, bytes, size);
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    ssize_t (*call)(int fd, const void *bytes, size_t size, off_t offset);

    if (!has_direct_writes && is_direct(fd)) {
        return refuse(EINVAL);
    }
    *(void **)&call = next("pwrite");
    return call(fd, bytes, size, offset);
}

int linkat(int from_directory, const char *from, int to_directory, const char *to, int flags)
{
    int (*call)(int from_directory, const char *from, int to_directory, const char *to, int flags);

    if (!has_links) {
        return refuse(EPERM);
    }
    *(void **)&call = next("linkat");
    return call(from_directory, from, to_directory, to, flags);
}

int statvfs(const char *path, struct statvfs *facts)
{
    int (*call)(const char *path, struct statvfs *facts);

    if (told_size != NULL) {
        *facts = *told_size;
        return 0;
    }
    *(void **)&call = next("statvfs");
    return call(path, facts);
}

/* --- The fixture --- */

static int setup(void **state)
{
    has_unnamed_files = true;
    has_direct_writes = true;
    has_links = true;
    told_size = NULL;
    n_refused = 0;
    *state = disk_fixture_open();
    return 0;
}

static int teardown(void **state)
{
    disk_fixture_close(*state);
    return 0;
}

struct put {
    struct raft_io_snapshot_put request;
    struct raft_snapshot snapshot;
    struct raft_buffer bytes;
    unsigned n_done;
    int status;
};

static void on_put(struct raft_io_snapshot_put *request, int status)
{
    struct put *put = request->data;

    put->n_done++;
    put->status = status;
}

/* A log checkpoint behind the first entry. */
static void put_checkpoint(struct disk_fixture *f, struct put *put)
{
    struct buffer pointer = BUFFER_EMPTY;

    seam_encode_pointer("cluster", 1, &pointer);
    *put = (struct put){.bytes = {.base = pointer.data, .len = pointer.size}};
    put->request.data = put;
    put->snapshot = (struct raft_snapshot){
        .index = 1, .term = 1, .configuration_index = 1, .bufs = &put->bytes, .n_bufs = 1};
    raft_configuration_init(&put->snapshot.configuration);
    assert_int_equal(raft_configuration_add(&put->snapshot.configuration, 1, "1", RAFT_VOTER), 0);
    assert_int_equal(f->io->snapshot_put(f->io, 1, &put->request, &put->snapshot, on_put), 0);
    disk_fixture_run_until(f, &put->n_done, 1);
    raft_configuration_close(&put->snapshot.configuration);
    buffer_close(&pointer);
}

/* --- Tests --- */

/* libraft would try again for ever. */
static void the_log_is_cut_without_unnamed_files(void **state)
{
    struct disk_fixture *f = *state;
    struct disk_fixture *after = disk_fixture_next(f->directory);
    struct put put;

    has_unnamed_files = false;
    disk_fixture_start(f, 0);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, 1);
    for (unsigned i = 0; i < 3; i++) {
        put_checkpoint(f, &put);
        assert_int_equal(put.status, 0);
    }
    assert_true(n_refused > 0);

    disk_fixture_start(after, 1);

    assert_int_equal(after->loaded_checkpoint, 1);
    disk_abandon(after->disk);
}

static void a_disk_that_refuses_direct_writes_is_written_to(void **state)
{
    struct disk_fixture *f = *state;

    has_direct_writes = false;
    disk_fixture_start(f, 0);
    disk_fixture_append(f);
    disk_fixture_run_until(f, &f->n_appended, 1);

    assert_int_equal(f->append_status, 0);
    assert_true(n_refused > 1); /* libraft's own try, and filling a segment. */
}

static void a_disk_on_which_the_log_could_never_be_cut_is_refused(void **state)
{
    struct disk_fixture *f = *state;

    has_links = false;

    assert_int_equal(disk_fixture_try(f, 0), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, f->directory));
    assert_non_null(strstr(f->error.text, "ext4"));
}

static void a_disk_without_room_for_the_log_is_refused(void **state)
{
    const struct statvfs small = {
        .f_blocks = 100, .f_bfree = 50, .f_bavail = 15, .f_bsize = MIB, .f_frsize = MIB};
    struct disk_fixture *f = *state;

    told_size = &small;

    assert_int_equal(disk_fixture_try(f, 0), STATUS_DISK_FULL);
    assert_non_null(strstr(f->error.text, "15 MiB"));
    assert_non_null(strstr(f->error.text, "16 MiB"));
}

static void a_disk_that_does_not_tell_its_size_is_not_full(void **state)
{
    const struct statvfs silent = {.f_bsize = 4096, .f_frsize = 4096};
    struct disk_fixture *f = *state;
    struct files_space space;

    told_size = &silent;

    assert_int_equal(files_space(f->directory, &space, &f->error), STATUS_OK);
    assert_true(space.free_bytes == UINT64_MAX && space.total_bytes == UINT64_MAX);
    disk_fixture_start(f, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_log_is_cut_without_unnamed_files),
        TEST(a_disk_that_refuses_direct_writes_is_written_to),
        TEST(a_disk_on_which_the_log_could_never_be_cut_is_refused),
        TEST(a_disk_without_room_for_the_log_is_refused),
        TEST(a_disk_that_does_not_tell_its_size_is_not_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
