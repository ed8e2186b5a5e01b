/* Tasks under random workers: answers and polls get lost or late, leases end while their workers
 * live on, workers are killed and start again under their names. Whatever happens, no lane runs
 * more than it may, and none less while tasks wait; nobody ends a task that another has taken,
 * nothing is given twice, and all comes to an end.
 *
 * HOLDFAST_TEST_ROUNDS multiplies the 60 runs, each of 400 random steps and as many as
 * it takes to end all; HOLDFAST_TEST_SEED, which one is the first. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/storage/task_fixture.h"

#define WORKERS    3u
#define AT_A_TIME  3u
#define STEPS      400u
#define DRAIN_MOST 20000u
#define MAX_TASKS  1000u

static const char *const names[WORKERS] = {"x", "y", "z"};

struct lane {
    const char *name;
    unsigned parallel;
};
static const struct lane lanes[] = {{"", 1}, {"a", 1}, {"b", 1}, {"c", 3}};

struct zombie {
    char id[32];
    uint64_t epoch;
};

struct model {
    struct execution_fixture *f;
    uint64_t random;
    uint64_t epochs[WORKERS];
    struct hands hands[WORKERS];
    struct zombie zombies[MAX_TASKS]; /* What workers believe to hold that were given up. */
    unsigned n_zombies;
    unsigned n_tasks; /* Called t0, t1, ... */
    bool drains;
};

static uint64_t draw(struct model *m, uint64_t below)
{
    m->random ^= m->random << 13;
    m->random ^= m->random >> 7;
    m->random ^= m->random << 17;
    return m->random % below;
}

static void become_zombie(struct model *m, const char *id, uint64_t epoch)
{
    if (m->n_zombies < MAX_TASKS) {
        struct zombie *zombie = &m->zombies[m->n_zombies++];

        (void)snprintf(zombie->id, sizeof zombie->id, "%s", id);
        zombie->epoch = epoch;
    }
}

/* --- What clients do --- */

static void create(struct model *m)
{
    static const uint64_t delays[] = {0, 0, 0, 2000, 60000};
    static const uint64_t priorities[] = {0, 0, 1, 9};
    struct new_task tasks[5];
    char ids[5][32];
    unsigned n = draw(m, 6) == 0 ? 2 + (unsigned)draw(m, 4) : 1;

    if (m->n_tasks + n > MAX_TASKS) {
        return;
    }
    for (unsigned i = 0; i < n; i++) {
        const struct lane *lane = &lanes[draw(m, sizeof lanes / sizeof *lanes)];

        (void)snprintf(ids[i], sizeof ids[i], "t%u", m->n_tasks + i);
        tasks[i] = task_new(ids[i]);
        tasks[i].lane = slice_of_string(lane->name);
        tasks[i].parallel = lane->parallel;
        tasks[i].type = slice_of_string(draw(m, 2) == 0 ? "p" : "q");
        tasks[i].max_attempts = 1 + draw(m, 3);
        if (n > 1) { /* The others come before the first. */
            tasks[i].blocks = slice_of_string(i == 0 ? "" : ids[0]);
            continue;
        }
        tasks[i].delay_ms = delays[draw(m, 5)];
        tasks[i].priority = priorities[draw(m, 4)];
        tasks[i].timeout_ms = draw(m, 3) == 0 ? 20000 : 0;
        tasks[i].when_busy = draw(m, 2) == 0 ? (enum when_busy)draw(m, WHEN_BUSY_KINDS) : 0;
    }
    if (create_tasks(m->f, tasks, n) == OUTCOME_CREATED) {
        m->n_tasks += n;
    }
}

static void disturb_a_task(struct model *m)
{
    char id[32];

    if (m->n_tasks > 0) {
        (void)snprintf(id, sizeof id, "t%u", (unsigned)draw(m, m->n_tasks));
        (void)task_step(m->f, draw(m, 3) == 0 ? OPERATION_TASK_RETRY : OPERATION_TASK_CANCEL, id,
                        0);
    }
}

/* What an operator does from feature level 3 on. A purge would remove rows that check() reads. */
static void operate(struct model *m)
{
    static const uint64_t rates[] = {0, 30, 600};
    bool is_retry = draw(m, 2) == 0;
    struct operation operation;
    char id[32];

    (void)snprintf(id, sizeof id, "t%u", (unsigned)draw(m, m->n_tasks + 1));
    switch (draw(m, 3)) {
    case 0:
        operation = (struct operation){OPERATION_TASK_RETRY,
                                       .task = {.id = slice_of_string(id), .is_now = true}};
        break;
    case 1:
        operation = (struct operation){OPERATION_AGENT_PATCH,
                                       .agent = {.id = slice_of_string(TASK_AGENT),
                                                 .has_max_starts = true,
                                                 .max_starts_per_minute = rates[draw(m, 3)]}};
        break;
    default:
        operation = (struct operation){OPERATION_AGENT_BULK,
                                       .bulk = {.agent_id = slice_of_string(TASK_AGENT),
                                                .action = is_retry ? BULK_RETRY : BULK_CANCEL,
                                                .status = is_retry ? TASK_FAILED : TASK_QUEUED,
                                                .has_type = !is_retry,
                                                .type = slice_of_string("p"),
                                                .max_revision = draw(m, execution_revision(m->f))}};
        break;
    }
    (void)execution_run(m->f, &operation);
}

/* --- What workers do --- */

static void restart(struct model *m, unsigned worker)
{
    struct hands *hands = &m->hands[worker];

    for (uint32_t i = 0; i < hands->n; i++) {
        become_zombie(m, hands->ids[i], hands->held[i].epoch);
    }
    hands->n = 0;
    m->epochs[worker] = worker_register(m->f, names[worker]);
}

/* It was given up, and writes all the same: only if nobody took the task since. */
static void write_as_a_zombie(struct model *m)
{
    struct zombie zombie;
    enum outcome outcome;
    uint64_t epoch;

    if (m->n_zombies == 0) {
        return;
    }
    zombie = m->zombies[--m->n_zombies];
    epoch = task_row_of(m->f, zombie.id).epoch;
    outcome = task_step(m->f, OPERATION_TASK_COMPLETE, zombie.id, zombie.epoch);
    assert_true(epoch == zombie.epoch || outcome == OUTCOME_FENCED);
}

static void ask(struct model *m, unsigned worker)
{
    struct hands *hands = &m->hands[worker];
    bool is_lost = !m->drains && draw(m, 5) == 0;
    uint32_t take = hands->n < AT_A_TIME ? AT_A_TIME - hands->n : 0;
    struct polled_ids polled;

    assert_int_equal(worker_poll(m->f, names[worker], m->epochs[worker], hands,
                                 draw(m, 10) == 0 ? 0 : take, is_lost, &polled),
                     OUTCOME_OK);
    for (uint32_t i = 0; i < polled.n_stops && !is_lost; i++) {
        become_zombie(m, polled.stops[i], polled.stop_epochs[i]);
    }
}

static void end_one(struct model *m, unsigned worker)
{
    struct hands *hands = &m->hands[worker];
    uint64_t dice = draw(m, 20);
    struct zombie one;

    if (hands->n == 0) {
        return;
    }
    (void)snprintf(one.id, sizeof one.id, "%s", hands->ids[draw(m, hands->n)]);
    one.epoch = hands_epoch(hands, one.id);
    hands_drop(hands, one.id);
    (void)task_step(m->f,
                    m->drains || dice < 14 ? OPERATION_TASK_COMPLETE
                    : dice < 17            ? OPERATION_TASK_FAIL
                                           : OPERATION_TASK_RELEASE,
                    one.id, one.epoch);
}

/* --- The run --- */

static void step(struct model *m)
{
    static const uint64_t pauses[] = {0, 1, 10, 500, 3000};
    unsigned worker = (unsigned)draw(m, WORKERS);
    uint64_t dice = draw(m, 100);

    task_wait_ms(m->f, pauses[draw(m, 5)]);
    if (!m->drains && dice < 25) {
        create(m);
    } else if (!m->drains && dice < 30) {
        disturb_a_task(m);
    } else if (!m->drains && dice < 34) {
        worker_end_lease(m->f, m->epochs[worker]); /* The process lives on. */
    } else if (!m->drains && dice < 36) {
        restart(m, worker);
    } else if (!m->drains && dice < 42) {
        write_as_a_zombie(m);
    } else if (!m->drains && dice < 46 && m->f->execution.feature_level > 2) {
        operate(m);
    } else if (dice < 80) {
        ask(m, worker);
    } else {
        end_one(m, worker);
    }
}

/* Tasks that a worker has had are at most as many as the lane may run, and nobody waits for a place
 * that is free. Gives how many tasks are unfinished. */
static unsigned check(struct model *m)
{
    unsigned started[sizeof lanes / sizeof *lanes] = {0};
    unsigned active[sizeof lanes / sizeof *lanes] = {0};
    bool has_waiting[sizeof lanes / sizeof *lanes] = {false};
    bool has_suspects = m->f->execution.feature_level >= FEATURE_LEVEL_SUSPECTS;
    unsigned unfinished = 0;

    for (unsigned i = 0; i < m->n_tasks; i++) {
        struct task_row row;
        char id[32];

        (void)snprintf(id, sizeof id, "t%u", i);
        row = task_row_of(m->f, id);
        assert_true(row.attempt <= row.max_attempts + (has_suspects && row.max_attempts > 1));
        if (row.status != TASK_QUEUED && row.status != TASK_RUNNING) {
            continue;
        }
        unfinished++;
        for (unsigned j = 1; j < sizeof lanes / sizeof *lanes; j++) {
            if (slice_equals_string(row.lane, lanes[j].name)) {
                /* A sum whose part was retried has given up its place, and its epoch. */
                bool is_held_back = m->f->execution.feature_level >= FEATURE_LEVEL_KEPT_PARTS &&
                                    !row.is_active && row.holder.size == 0;

                started[j] += row.attempt > 0 && !is_held_back ? 1 : 0;
                active[j] += row.is_active ? 1 : 0;
                has_waiting[j] = has_waiting[j] || row.place == PLACE_LANE;
            }
        }
    }
    for (unsigned j = 1; j < sizeof lanes / sizeof *lanes; j++) {
        assert_true(started[j] <= lanes[j].parallel);
        assert_true(!has_waiting[j] || active[j] == lanes[j].parallel);
    }
    return unfinished;
}

/* Gives the number of steps. */
static unsigned run(struct execution_fixture *f, uint64_t seed)
{
    struct model *m = calloc(1, sizeof *m);
    unsigned n = 0;

    assert_non_null(m);
    *m = (struct model){.f = f, .random = seed * 0x9e3779b97f4a7c15u + 1};
    f->execution.feature_level = seed % 2 == 0 ? 2 : FEATURE_LEVEL;
    for (unsigned i = 0; i < WORKERS; i++) {
        m->epochs[i] = worker_register(f, names[i]);
    }
    for (unsigned i = 0; i < STEPS; i++) {
        step(m);
        (void)check(m);
        if (i % 50 == 0) {
            tasks_check_records(f);
        }
    }
    m->drains = true;
    while (check(m) > 0) {
        assert_true(n++ < DRAIN_MOST); /* Something stands still. */
        step(m);
    }
    tasks_check_records(f);
    assert_int_equal(execution_count(f, KEY_LANE), 0);
    free(m);
    return STEPS + n;
}

static uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

static void no_lane_exceeds_its_limit_and_none_stands_still(void **state)
{
    uint64_t from = number_of("HOLDFAST_TEST_SEED", 1);
    uint64_t rounds = test_rounds(60, 60);
    uint64_t n_steps = 0;

    (void)state;
    for (uint64_t seed = from; seed < from + rounds; seed++) {
        void *f = NULL;

        print_message("seed %" PRIu64 "\n", seed);
        assert_int_equal(execution_fixture_setup(&f), 0);
        n_steps += run(f, seed);
        assert_int_equal(execution_fixture_teardown(&f), 0);
    }
    print_message("%" PRIu64 " steps\n", n_steps);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_lane_exceeds_its_limit_and_none_stands_still),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
