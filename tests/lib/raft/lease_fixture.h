/* A leader without a cluster, on a clock of its own: what is due by its timekeeper is executed as
 * soon as it is proposed. One agent, "a", whose instances poll. What a test does not expect ends
 * it. */
#ifndef HOLDFAST_TESTS_LEASE_FIXTURE_H
#define HOLDFAST_TESTS_LEASE_FIXTURE_H

#include "storage/schema/tasks/rows.h"
#include "tests/lib/storage/state.h"

#define LEASE_MS 15000u

struct timekeeper;

struct lease_fixture {
    struct state_fixture *state;
    struct timekeeper *keeper;
    uint64_t n_ended; /* Leases, so far. */
    uint64_t n_steps; /* In so many commands. */
};

/* cmocka's setup and teardown: *state is the fixture. */
int lease_fixture_setup(void **state);
int lease_fixture_teardown(void **state);

/* The process ends and starts again; its state is as of now. */
void lease_restart(struct lease_fixture *f);

/* Time goes on by tens of milliseconds, and the leader looks what is due. */
void lease_pass(struct lease_fixture *f, uint64_t ms);

struct lease_worker {
    char id[16];
    uint64_t epoch;
    char task[32]; /* That it works on; "": none. */
    uint64_t task_epoch;
};

struct lease_worker lease_register(struct lease_fixture *f, const char *id);
/* A poll that renews the lease; for a task, if the worker has none. */
void lease_poll(struct lease_fixture *f, struct lease_worker *worker);
/* The worker has done its task. */
void lease_complete(struct lease_fixture *f, struct lease_worker *worker);

/* Create a task that is due after @delay_ms. */
void lease_create_task(struct lease_fixture *f, const char *id, uint64_t delay_ms);
struct task_row lease_task(struct lease_fixture *f, const char *id);

#endif
