/* Real nodes archive to S3, and a cluster that lost all its disks is restored from there. The
 * server is the stub in this process; tests/interop/test_s3.c uses a real one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/archive/s3_stub.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/archived_cluster.h"

#define WRITES test_rounds(300, 1500)

static struct s3_stub *stub;

static int setup(void **state)
{
    char url[128];

    rgw_server_set_key("AKIDOFATEST", "the-stub-accepts-any-signature");
    assert_int_equal(setenv("no_proxy", "*", 1), 0);
    stub = s3_stub_open();
    (void)snprintf(url, sizeof url, "s3://archive/holdfast?endpoint=%s", s3_stub_url(stub));
    return archived_cluster_setup_at(state, url);
}

static int teardown(void **state)
{
    int result = archived_cluster_teardown(state);

    s3_stub_close(stub);
    return result;
}

static void a_lost_cluster_is_restored_from_s3(void **state)
{
    struct archived_cluster *f = *state;
    char old_cluster_id[40];
    uint64_t revision;

    archived_cluster_write(f);
    archived_cluster_await_writes(f, WRITES);
    archived_cluster_stop_writing(f);
    revision = atomic_load(&f->writers.revision);
    archived_cluster_await(f, revision);
    assert_true(s3_stub_objects(stub) > 1);
    assert_true(archived_cluster_verify(f, f->place.url, "") >= revision);

    archived_cluster_lose_all(f, old_cluster_id);
    archived_cluster_check_writes(f);
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_lost_cluster_is_restored_from_s3, setup, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
