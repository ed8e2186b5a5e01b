/* Log segments are written through descriptors with O_DSYNC, because some sandboxes ignore the flag
 * that libraft sets on each write. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/raft/disk_fixture.h"

#define MAX_FD 1024

static atomic_int n_refusals; /* So many opens with O_DSYNC fail, ... */
static atomic_int refusal;    /* ... with this errno. */

int real_open(const char *path, int flags, mode_t mode) __asm__("__real_open");
int refusing_open(const char *path, int flags, mode_t mode) __asm__("__wrap_open");

int refusing_open(const char *path, int flags, mode_t mode)
{
    if ((flags & O_DSYNC) != 0 && atomic_fetch_sub(&n_refusals, 1) > 0) {
        errno = atomic_load(&refusal);
        return -1;
    }
    return real_open(path, flags, mode);
}

/* Returns how many segments are open. */
static unsigned expect_synchronous_segments(struct disk_fixture *f)
{
    unsigned n = 0;

    while (f->loop.active_reqs.count > 0) { /* A segment is being filled or closed. */
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    for (int fd = 0; fd < MAX_FD; fd++) {
        char target[PATH_MAX] = "";
        char link[32];

        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        if (readlink(link, target, sizeof target - 1) > 0 && strstr(target, "/open-") != NULL &&
            strstr(target, strrchr(f->directory, '/')) != NULL) {
            assert_int_equal(fcntl(fd, F_GETFL) & O_DSYNC, O_DSYNC);
            n++;
        }
    }
    return n;
}

static void every_segment_is_synchronous(void **state)
{
    static char payload[7 << 20]; /* A segment has room for one. */
    struct disk_fixture *f = disk_fixture_open();

    (void)state;
    disk_fixture_start(f, 0);
    for (unsigned i = 0; i < 4; i++) {
        disk_fixture_write(f, 1, payload, sizeof payload);
        assert_true(expect_synchronous_segments(f) > 0);
    }
    disk_fixture_close(f);
}

static void a_segment_that_cannot_be_opened_again_is_created_again(void **state)
{
    static const int errors[] = {EMFILE, EOPNOTSUPP};
    static char payload[7 << 20];
    struct disk_fixture *f = disk_fixture_open();

    (void)state;
    disk_fixture_start(f, 0);
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        atomic_store(&refusal, errors[i]);
        atomic_store(&n_refusals, 2);
        for (unsigned segment = 0; segment < 4; segment++) {
            disk_fixture_write(f, 1, payload, sizeof payload);
            assert_true(expect_synchronous_segments(f) > 0);
        }
        assert_true(atomic_load(&n_refusals) < 0);
    }
    assert_int_equal(f->n_failures, 0);
    disk_fixture_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_segment_is_synchronous),
        cmocka_unit_test(a_segment_that_cannot_be_opened_again_is_created_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
