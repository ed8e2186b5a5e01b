#include "tests/lib/load/temporary_nodes.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/cluster/member_changes.h"

struct under_load *temporary_prepare(void **state, const char *flag)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    f->cluster.has_short_logs = true;
    assert_true(cluster_open_more(&f->cluster, N_TEMPORARY));
    for (unsigned i = 0; i < END_TEMPORARY; i++) {
        f->cluster.nodes[i].extra[0] = i < FIRST_TEMPORARY ? flag : "--temporary";
    }
    return f;
}

void temporary_start(struct under_load *f, unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++) {
        assert_true(cluster_start_node(&f->cluster, i));
    }
    for (unsigned i = first; i < end; i++) {
        assert_true(cluster_wait_node_ready(&f->cluster, i));
        member_wait_role(&f->cluster, i, "standby");
    }
}

void temporary_stop(struct under_load *f, unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++) {
        assert_true(process_signal(&f->cluster.nodes[i].process, SIGTERM));
    }
    for (unsigned i = first; i < end; i++) {
        assert_true(process_await(&f->cluster.nodes[i].process));
        assert_true(process_exited_with(&f->cluster.nodes[i].process, 0));
    }
}
