/* Agents, instances and tasks in a state without a cluster: one agent, "a", and short forms of the
 * operations on it. What a test does not expect ends it. */
#ifndef HOLDFAST_TESTS_TASK_FIXTURE_H
#define HOLDFAST_TESTS_TASK_FIXTURE_H

#include "storage/schema/tasks/result.h"
#include "tests/lib/storage/execution_fixture.h"

#define TASK_AGENT    "a"
#define TASK_LEASE_MS 15000u

/* With the defaults of the API; a test changes what it needs. */
struct new_task task_new(const char *id);
struct new_task task_in_lane(const char *id, const char *lane);

/* Create them; gives the outcome. */
enum outcome create_tasks(struct execution_fixture *f, struct new_task *tasks, uint32_t n);
/* One that has to be new. */
void create_task(struct execution_fixture *f, struct new_task task);

/* Register the instance; gives its epoch. */
uint64_t worker_register(struct execution_fixture *f, const char *id);
/* Its lease ends. */
void worker_end_lease(struct execution_fixture *f, uint64_t epoch);
enum outcome worker_leave(struct execution_fixture *f, const char *id, uint64_t epoch);

/* What a worker has in its hands. */
struct hands {
    uint32_t n;
    struct held_task held[64];
    char ids[64][32]; /* What @held borrows from. */
};
uint64_t hands_epoch(const struct hands *hands, const char *id); /* 0: it does not hold it. */
void hands_drop(struct hands *hands, const char *id);

struct polled_ids {
    uint32_t n_tasks;
    uint32_t n_stops;
    char tasks[64][32];
    char stops[64][32];
    uint64_t stop_epochs[64]; /* As they were held. */
};

/* Ask for @take more tasks. Gives the outcome; what came is in @polled. Unless the answer is lost,
 * the hands let go what is to be stopped, and take what is new. */
enum outcome worker_poll(struct execution_fixture *f, const char *id, uint64_t epoch,
                         struct hands *hands, uint32_t take, bool is_lost,
                         struct polled_ids *polled);

/* Ask for one task, which has to be @id (NULL: there is none), and give its epoch. */
uint64_t worker_take(struct execution_fixture *f, const char *instance, uint64_t epoch,
                     struct hands *hands, const char *id);

/* OPERATION_TASK_... on one task. */
enum outcome task_step(struct execution_fixture *f, enum operation_kind kind, const char *id,
                       uint64_t epoch);

struct task_row task_row_of(struct execution_fixture *f, const char *id);
struct agent_counts agent_counts_of(struct execution_fixture *f);

/* Time goes by, and all that is due happens. */
void task_wait_ms(struct execution_fixture *f, uint64_t ms);

/* All records are there that follow from the tasks, and no others. */
void tasks_check_records(struct execution_fixture *f);
/* The same for any state in which maintenance has removed the deleted namespaces. */
void tasks_check_all_records(struct txn *txn);

#endif
