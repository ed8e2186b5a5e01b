/* Nodes that all ask at once whether they may restart (MEMBER_CHANGE_RESTART), while leaders die:
 * all get their turn, and no two together. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster.h"

#define NODES      5u
#define SEEDS      20u
#define MANY_BYTES (64u << 20)
#define STEP_MS    10u
#define LIMIT_MS   300000u
#define NOBODY     NODES

/* The way of one node; each has one request under way at most. */
enum stage { ASKS, HAS_ITS_TURN, IS_BACK, IS_DONE };

struct fixture {
    struct sim *sim;
    struct cluster *cluster;
    enum stage stages[NODES];
    bool was_asked[NODES];
    unsigned turn;       /* Who has it. */
    uint64_t until_ms;   /* Then it restarts. */
    unsigned dead;       /* A leader that crashed meanwhile. */
    uint64_t revived_ms; /* Then it starts again. */
};

static void ask(struct fixture *f, unsigned node, enum member_change_kind kind)
{
    struct member_change change = {.kind = kind};

    (void)snprintf(change.name, sizeof change.name, "s%u", node);
    cluster_ask_change(f->cluster, node, &change);
    f->was_asked[node] = true;
}

/* True once @kind was done. */
static bool is_granted(struct fixture *f, unsigned node, enum member_change_kind kind)
{
    if (f->was_asked[node] && cluster_answer(f->cluster, node) == STATUS_BUSY) {
        return false;
    }
    if (f->was_asked[node] && cluster_answer(f->cluster, node) == STATUS_OK) {
        f->was_asked[node] = false;
        return true;
    }
    ask(f, node, kind);
    return false;
}

static void go_on(struct fixture *f, unsigned node)
{
    uint64_t now_ms = sim_now_ms(f->sim);

    switch (f->stages[node]) {
    case ASKS:
        if (is_granted(f, node, MEMBER_CHANGE_RESTART)) {
            assert_int_equal(f->turn, NOBODY);
            f->turn = node;
            f->until_ms = now_ms + sim_between(f->sim, 0, 1000);
            f->stages[node] = HAS_ITS_TURN;
        }
        return;
    case HAS_ITS_TURN:
        if (now_ms >= f->until_ms) {
            cluster_crash(f->cluster, node);
            cluster_restart(f->cluster, node);
            f->stages[node] = IS_BACK;
        }
        return;
    case IS_BACK: /* What the watcher of a new process does. */
        if (is_granted(f, node, MEMBER_CHANGE_UNDRAIN)) {
            f->stages[node] = IS_DONE;
        }
        f->turn = f->turn == node ? NOBODY : f->turn; /* As soon as that was asked for. */
        return;
    case IS_DONE:
        return;
    }
}

static void trouble_leader(struct fixture *f)
{
    uint64_t now_ms = sim_now_ms(f->sim);
    int leader = cluster_leader(f->cluster);

    if (f->dead != NOBODY && now_ms >= f->revived_ms) {
        cluster_restart(f->cluster, f->dead);
        f->dead = NOBODY;
    } else if (f->dead == NOBODY && leader >= 0 && sim_once_in(f->sim, 100)) {
        f->dead = (unsigned)leader;
        f->revived_ms = now_ms + sim_between(f->sim, 1, 1000);
        cluster_crash(f->cluster, f->dead);
    }
}

static bool all_are_done(const struct fixture *f)
{
    for (unsigned i = 0; i < NODES; i++) {
        if (f->stages[i] != IS_DONE) {
            return false;
        }
    }
    return true;
}

static void run(uint64_t seed)
{
    const struct cluster_options options = {.n_nodes = NODES,
                                            .has_churn = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 100,
                                            .snapshot_threshold_bytes = MANY_BYTES};
    struct fixture f = {.turn = NOBODY, .dead = NOBODY};

    f.sim = sim_open(seed);
    f.cluster = cluster_open(f.sim, &options);
    cluster_end_churn(f.cluster);
    while (!all_are_done(&f) && sim_now_ms(f.sim) < LIMIT_MS && !sim_has_failed(f.sim)) {
        trouble_leader(&f);
        for (unsigned i = 0; i < NODES; i++) {
            if (cluster_is_alive(f.cluster, i)) {
                go_on(&f, i);
            }
        }
        cluster_run(f.cluster, STEP_MS);
    }
    if (sim_has_failed(f.sim) || !all_are_done(&f)) {
        fail_msg("seed %u: %s", (unsigned)seed,
                 sim_has_failed(f.sim) ? sim_failure(f.sim) : "not all nodes got their turn");
    }
    cluster_close(f.cluster);
    sim_close(f.sim);
}

static void nodes_that_ask_together_restart_one_after_the_other(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_that_ask_together_restart_one_after_the_other),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
