/* What would wait for the log's disk is done by other threads. A full pipe stands for a disk that
 * hangs: whoever begins a write to it waits until somebody reads. */
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "raft/log/log_submitter.h"
#include "tests/lib/base/patience.h"

#define TICK_MS  20 /* Longer than any tick of the kernel's clock. */
#define CONTENTS "entry"

struct fixture {
    aio_context_t context;
    int ends[2];
    int finished; /* An eventfd. */
    char contents[sizeof CONTENTS];
    struct iocb request;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    log_submitter_start();
    assert_int_equal(syscall(SYS_io_setup, 1, &f->context), 0);
    assert_int_equal(pipe2(f->ends, O_CLOEXEC), 0);
    f->finished = eventfd(0, EFD_CLOEXEC);
    assert_true(f->finished >= 0);
    memcpy(f->contents, CONTENTS, sizeof CONTENTS);
    f->request = (struct iocb){
        .aio_lio_opcode = IOCB_CMD_PWRITE,
        .aio_fildes = (uint32_t)f->ends[1],
        .aio_buf = (uintptr_t)f->contents,
        .aio_nbytes = sizeof f->contents,
        .aio_rw_flags = RWF_NOWAIT,
        .aio_flags = IOCB_FLAG_RESFD,
        .aio_resfd = (uint32_t)f->finished,
    };
    clock_sleep_ms(TICK_MS);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    assert_true(f->context == 0 || syscall(SYS_io_destroy, f->context) == 0);
    assert_int_equal(close(f->ends[0]), 0);
    assert_int_equal(close(f->ends[1]), 0);
    assert_int_equal(close(f->finished), 0);
    free(f);
    return 0;
}

static void fill_pipe(const struct fixture *f)
{
    static const char bytes[4096];
    int flags = fcntl(f->ends[1], F_GETFL);

    assert_int_equal(fcntl(f->ends[1], F_SETFL, flags | O_NONBLOCK), 0);
    while (write(f->ends[1], bytes, sizeof bytes) > 0) {
    }
    assert_int_equal(errno, EAGAIN);
    assert_int_equal(fcntl(f->ends[1], F_SETFL, flags), 0);
}

static void submit(struct fixture *f)
{
    struct iocb *request = &f->request;

    assert_int_equal(syscall(SYS_io_submit, f->context, 1L, &request), 1);
}

static long long result_of(const struct fixture *f)
{
    struct io_event event;

    assert_int_equal(syscall(SYS_io_getevents, f->context, 1L, 1L, &event, NULL), 1);
    return event.res;
}

static void whoever_writes_to_a_disk_that_hangs_goes_on(void **state)
{
    struct fixture *f = *state;
    struct pollfd finished = {.fd = f->finished, .events = POLLIN};
    char bytes[65536];
    ssize_t got;

    fill_pipe(f);
    submit(f); /* Does not wait, or this test would hang. */
    assert_int_equal(poll(&finished, 1, TICK_MS), 0);

    got = read(f->ends[0], bytes, sizeof bytes);
    assert_true(got > 0);
    assert_int_equal(poll(&finished, 1, PATIENCE_MS), 1);
    assert_int_equal(result_of(f), sizeof CONTENTS);
}

static void asking_whether_a_file_system_can_do_it_is_left_alone(void **state)
{
    struct fixture *f = *state;

    f->request.aio_flags = 0;
    fill_pipe(f);
    submit(f);
    assert_int_equal(result_of(f), -EAGAIN);
}

/* The system ends a context only when what was begun in it has ended. */
static void whoever_closes_a_file_of_the_log_goes_on(void **state)
{
    struct fixture *f = *state;
    struct pollfd finished = {.fd = f->finished, .events = POLLIN};
    struct pollfd begun = {.fd = f->ends[0], .events = POLLIN};
    size_t room = (size_t)fcntl(f->ends[1], F_GETPIPE_SZ);
    char *bytes = calloc(2, room);

    assert_non_null(bytes);
    f->request.aio_buf = (uintptr_t)bytes;
    f->request.aio_nbytes = 2 * room;
    submit(f);
    assert_int_equal(poll(&begun, 1, PATIENCE_MS), 1); /* It hangs halfway. */

    assert_int_equal(syscall(SYS_io_destroy, f->context), 0); /* Or this test would hang. */
    f->context = 0;
    assert_int_equal(poll(&finished, 1, TICK_MS), 0);

    assert_int_equal(read(f->ends[0], bytes, room), room);
    assert_int_equal(poll(&finished, 1, PATIENCE_MS), 1);
    free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(whoever_writes_to_a_disk_that_hangs_goes_on, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(whoever_closes_a_file_of_the_log_goes_on, setup, teardown),
        cmocka_unit_test_setup_teardown(asking_whether_a_file_system_can_do_it_is_left_alone, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
