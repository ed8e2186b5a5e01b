/* The programs on a system that lacks or forbids Linux asynchronous I/O. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "tests/lib/cluster/cluster.h"

#define CAUSE "needs Linux asynchronous I/O"

/* Applies to this process and its children, until a later filter replaces the error. */
static void fail_io_setup(int code)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (unsigned)code),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof filter / sizeof *filter, .filter = filter};

    assert_int_equal(prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L), 0);
    assert_int_equal(prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &program), 0);
}

static void assert_programs_report(int code)
{
    struct cluster cluster = {0};
    struct cluster_node *node = &cluster.nodes[0];
    char *state;

    assert_true(cluster_open(&cluster));
    fail_io_setup(code);

    assert_true(cluster_start_node(&cluster, 0));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 1));
    assert_int_equal(cluster_log_count(node, CAUSE), 1);
    assert_true(cluster_log_has(node, strerror(code)));

    assert_false(process_run(node->log_path,
                             "\"$HOLDFAST_CLI\" restore 'file://%s' --data-dir '%s'",
                             cluster.directory, node->data_directory));
    assert_int_equal(cluster_log_count(node, CAUSE), 2);

    state = files_join(node->data_directory, "/state");
    assert_int_equal(access(state, F_OK), -1);
    free(state);
    cluster_close(&cluster, true);
}

static void missing_aio_is_reported_before_the_state_is_opened(void **state)
{
    (void)state;
    assert_programs_report(ENOSYS);
}

static void forbidden_aio_is_reported_before_the_state_is_opened(void **state)
{
    (void)state;
    assert_programs_report(EPERM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing_aio_is_reported_before_the_state_is_opened),
        cmocka_unit_test(forbidden_aio_is_reported_before_the_state_is_opened),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
