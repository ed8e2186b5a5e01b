/* Instances of an agent in a simulated cluster that runs the real state: they register, poll, and
 * end their tasks or stall, while tasks come in lanes of one.
 *
 * What must hold is checked where a command is executed first:
 * - a task is given with a higher epoch than ever before, and not after it has ended;
 * - of a lane, no second task is given before the first one has ended;
 * - a task is completed once, with the epoch that it was given last;
 * - a refused transaction leaves a task with its worker;
 * - a step is stored once, by the worker that has the task, and a wait takes one signal;
 * - a task is not suspended after its signal, and a worker learns of all records;
 * - a poll is answered only after a leader has received its renewal;
 * - a lease does not end before its time after the last poll that was answered, unless that saw its
 *   end. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/schema/command.h"
#include "storage/schema/operation_codec.h"
#include "storage/schema/result.h"
#include "storage/schema/tasks/result.h"
#include "storage/tasks/task.h"
#include "tests/sim/cluster_private.h"

#define AGENT        "agent"
#define N_LANES      4u
#define MAX_TASKS    600u
#define LEASE_MS     3000u
#define MOST_WAIT_MS 300u

/* What is known of a task, by its number. */
struct known_task {
    uint64_t epoch;        /* Of who got it last, ... */
    uint64_t holder_epoch; /* ... and of his registration. */
    bool has_ended;
    unsigned steps; /* A bit for each name, as in the next two. */
    unsigned waits;
    unsigned signals;
};

struct worker {
    struct cluster *cluster;
    unsigned number;
    uint64_t epoch;       /* Of its registration; 0: it has none. */
    uint64_t lease_ms;    /* Its lease lasts until then, at least, ... */
    uint64_t lease_index; /* ... but for what was executed up to this index. */
    bool is_heard;        /* A leader has received a renewal since its last poll began. */
    unsigned task;        /* That it works on; MAX_TASKS: none. */
    uint64_t task_epoch;
    bool is_waiting; /* For an answer. */
};

struct workers {
    struct worker workers[WORKERS];
    struct known_task tasks[MAX_TASKS];
    unsigned n_tasks;
    unsigned active[N_LANES]; /* The task that has the lane, plus 1; 0: none. */
};

/* One request of a worker. */
struct errand {
    union {
        struct submission submission;
        struct read_ticket ticket;
    };
    struct worker *worker;
    struct node *node;
    uint64_t sent_ms;
};

static void name_task(unsigned task, char id[16])
{
    (void)snprintf(id, 16, "t-%u", task); /* Fits. */
}

static unsigned task_of(struct slice id)
{
    char digits[16] = "";

    CHECK(id.size > 2 && id.size < 16);
    memcpy(digits, id.data + 2, id.size - 2);
    return (unsigned)strtoul(digits, NULL, 10);
}

static void name_worker(const struct worker *worker, char id[16])
{
    (void)snprintf(id, 16, "w-%u", worker->number); /* Fits. */
}

/* --- What must hold --- */

static void end_task(struct workers *workers, unsigned task)
{
    workers->tasks[task].has_ended = true;
    if (workers->active[task % N_LANES] == task + 1) {
        workers->active[task % N_LANES] = 0;
    }
}

static void check_given(struct cluster *cluster, const struct polled *polled)
{
    struct workers *workers = cluster->workers;
    unsigned task = task_of(polled->id);
    struct known_task *known = &workers->tasks[task];
    unsigned *active = &workers->active[task % N_LANES];

    cluster->counts.given++;
    SIM_EXPECT(cluster->sim, !known->has_ended, "task %u is given out after it has ended", task);
    SIM_EXPECT(cluster->sim, polled->row.epoch >= known->epoch,
               "task %u is given out with the epoch %" PRIu64 " after %" PRIu64, task,
               polled->row.epoch, known->epoch);
    SIM_EXPECT(cluster->sim,
               polled->row.epoch > known->epoch || polled->row.holder_epoch == known->holder_epoch,
               "task %u is given to two workers with one epoch", task);
    SIM_EXPECT(cluster->sim, *active == 0 || *active == task + 1,
               "task %u is given out while task %u has its lane", task, *active - 1);
    SIM_EXPECT(cluster->sim,
               (int)polled->row.steps ==
                       __builtin_popcount(known->steps) + __builtin_popcount(known->waits) &&
                   polled->row.suspended_on.size == 0,
               "task %u is given out while it is suspended, or without all its records", task);
    *active = task + 1;
    known->epoch = polled->row.epoch;
    known->holder_epoch = polled->row.holder_epoch;
}

static void check_poll(struct cluster *cluster, const struct operation_result *result)
{
    struct slice walk = result->row;
    struct polled polled;

    while (polled_next(&walk, &polled)) {
        if (polled.kind == POLLED_TASK) {
            check_given(cluster, &polled);
        }
    }
}

static void check_end(struct cluster *cluster, const struct operation *operation,
                      const struct operation_result *result)
{
    struct workers *workers = cluster->workers;
    unsigned task = task_of(operation->task.id);
    struct known_task *known = &workers->tasks[task];
    struct task_row row;

    SIM_EXPECT(cluster->sim, operation->task.epoch == known->epoch,
               "task %u is taken from who has it, by the epoch %" PRIu64, task,
               operation->task.epoch);
    CHECK(task_row_decode(result->row, &row) == STATUS_OK);
    if (!task_is_unfinished(&row)) {
        cluster->counts.completed += known->has_ended ? 0 : 1;
        end_task(workers, task);
    }
}

static void check_record(struct cluster *cluster, const struct operation *operation,
                         const struct operation_result *result)
{
    unsigned task = task_of(operation->task.id);
    struct known_task *known = &cluster->workers->tasks[task];
    unsigned name = 1U << (operation->task.name.data[0] - 'a');
    unsigned *stored = operation->kind == OPERATION_TASK_STEP ? &known->steps : &known->signals;
    struct task_row row;

    cluster->counts.records++;
    SIM_EXPECT(cluster->sim,
               !known->has_ended && (operation->kind == OPERATION_TASK_SIGNAL ||
                                     operation->task.epoch == known->epoch),
               "task %u gets a record after its end, or from a replaced worker", task);
    known->waits |= operation->kind == OPERATION_TASK_STEP ? 0 : name;
    if (operation->kind == OPERATION_TASK_SUSPEND) {
        CHECK(task_row_decode(result->row, &row) == STATUS_OK);
        SIM_EXPECT(cluster->sim, (known->signals & name) == 0 || row.place == PLACE_READY,
                   "task %u misses its signal", task);
        return;
    }
    SIM_EXPECT(cluster->sim, (*stored & name) == 0, "task %u stores a step or signal twice", task);
    *stored |= name;
}

static void check_leases(struct cluster *cluster, uint64_t index,
                         const struct leases_operation *leases)
{
    for (uint32_t i = 0; i < leases->n_epochs; i++) {
        crowd_check_end(cluster, index, leases->epochs[i]);
        for (unsigned j = 0; j < WORKERS; j++) {
            const struct worker *worker = &cluster->workers->workers[j];

            SIM_EXPECT(cluster->sim,
                       worker->epoch != leases->epochs[i] || index <= worker->lease_index ||
                           sim_now_ms(cluster->sim) >= worker->lease_ms,
                       "the lease of worker %u ends %" PRIu64 " ms early", j,
                       worker->lease_ms - sim_now_ms(cluster->sim));
        }
    }
}

bool workers_executed(struct cluster *cluster, uint64_t index, const struct command *command,
                      struct slice bytes)
{
    const struct operation *operation = &command->operations[0];
    struct operation_result result;
    struct result whole;

    if (operation->kind < OPERATION_AGENT_PUT) {
        return false;
    }
    CHECK(result_decode(bytes, &whole) == STATUS_OK && result_next(&whole.operations, &result));
    if (!outcome_is_success(result.outcome)) {
        return true;
    }
    if (operation->kind == OPERATION_POLL) {
        check_poll(cluster, &result);
    } else if (operation->kind == OPERATION_LEASES_END &&
               operation->leases.term == cluster->last_term) {
        check_leases(cluster, index, &operation->leases);
    } else if (operation->kind == OPERATION_TASK_COMPLETE ||
               operation->kind == OPERATION_TASK_FAIL) {
        check_end(cluster, operation, &result);
    } else if (operation_type(operation->kind)->body == &operation_body_step) {
        check_record(cluster, operation, &result);
    }
    return true;
}

/* --- A worker --- */

static struct errand *begin_errand(struct worker *worker, struct node *node)
{
    struct errand *errand = memory_new_zeroed(1, sizeof *errand);

    errand->worker = worker;
    errand->node = node;
    errand->sent_ms = sim_now_ms(worker->cluster->sim);
    worker->is_waiting = true;
    node->n_out++;
    return errand;
}

static void submit_all(struct errand *errand, struct operation *operations, uint32_t n,
                       message_deliver_cb deliver)
{
    struct command command = {.ns = slice_of_string("default"),
                              .is_transaction = n > 1,
                              .n_operations = n,
                              .operations = operations};
    struct submission *submission = &errand->submission;

    submission->base.kind = NODE_REQUEST_WRITE;
    submission->base.message.deliver = deliver;
    submission->feature_level = command_feature_level(&command);
    command_encode(&command, &submission->command);
    agreement_request(errand->node->agreement, &submission->base,
                      sim_now_ms(errand->worker->cluster->sim));
}

static void submit(struct errand *errand, struct operation *operation, message_deliver_cb deliver)
{
    submit_all(errand, operation, 1, deliver);
}

/* Read the answer; false if there is none, or it is a refusal. */
static bool end_errand(struct errand *errand, struct operation_result *result)
{
    struct submission *submission = &errand->submission;
    struct result whole;

    errand->worker->is_waiting = false;
    errand->node->n_out--;
    return submission->base.status == STATUS_OK && submission->result.size > 0 &&
           result_decode(buffer_slice(&submission->result), &whole) == STATUS_OK &&
           result_next(&whole.operations, result) && outcome_is_success(result->outcome);
}

static void free_errand(struct errand *errand)
{
    buffer_close(&errand->submission.command);
    buffer_close(&errand->submission.result);
    free(errand);
}

static void on_registered(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, submission.base.message);
    struct operation_result result;
    struct instance_row row;

    if (end_errand(errand, &result)) {
        CHECK(instance_row_decode(result.row, &row) == STATUS_OK);
        errand->worker->epoch = row.epoch;
        errand->worker->lease_ms = errand->sent_ms + LEASE_MS;
        errand->worker->lease_index = 0;
        errand->worker->task = MAX_TASKS;
    }
    free_errand(errand);
}

static void start_registering(struct worker *worker, struct node *node)
{
    struct operation operation = {.kind = OPERATION_INSTANCE_REGISTER};
    char id[16];

    name_worker(worker, id);
    operation.instance = (struct instance_operation){.agent_id = slice_of_string(AGENT),
                                                     .id = slice_of_string(id),
                                                     .ttl_ms = LEASE_MS,
                                                     .metadata = slice_of_string("{}")};
    submit(begin_errand(worker, node), &operation, on_registered);
}

static void on_polled(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, submission.base.message);
    struct worker *worker = errand->worker;
    struct operation_result result;
    struct polled polled;
    bool is_good = end_errand(errand, &result);

    if (!is_good && errand->submission.base.status == STATUS_OK) {
        worker->epoch = 0; /* It was replaced, or forgotten. */
    }
    while (is_good && polled_next(&result.row, &polled)) {
        if (polled.kind == POLLED_TASK) {
            worker->task = task_of(polled.id);
            worker->task_epoch = polled.row.epoch;
        } else {
            worker->task = MAX_TASKS;
        }
    }
    free_errand(errand);
}

static void take(struct worker *worker, struct node *node)
{
    struct operation operation = {.kind = OPERATION_POLL};
    struct held_task held = {.epoch = worker->task_epoch};
    char task[16];
    char id[16];

    name_worker(worker, id);
    name_task(worker->task, task);
    held.id = slice_of_string(task);
    operation.poll = (struct poll_operation){.agent_id = slice_of_string(AGENT),
                                             .instance_id = slice_of_string(id),
                                             .epoch = worker->epoch,
                                             .take = worker->task == MAX_TASKS ? 1 : 0,
                                             .n_held = worker->task == MAX_TASKS ? 0 : 1,
                                             .held = &held};
    submit(begin_errand(worker, node), &operation, on_polled);
}

void workers_renewed(struct cluster *cluster, const uint64_t *epochs, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        for (unsigned j = 0; j < WORKERS; j++) {
            struct worker *worker = &cluster->workers->workers[j];

            worker->is_heard |= worker->epoch == epochs[i];
        }
    }
}

/* The leader has heard of it: the lease is good for its time. */
static void on_confirmed(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, ticket.base.message);
    struct worker *worker = errand->worker;
    struct node *node = errand->node;
    bool is_confirmed = errand->ticket.base.status == STATUS_OK;

    worker->is_waiting = false;
    node->n_out--;
    if (is_confirmed) {
        SIM_EXPECT(worker->cluster->sim, worker->is_heard,
                   "node %u confirms a poll whose renewal no leader has received", node->number);
        worker->lease_ms = errand->sent_ms + LEASE_MS;
        worker->lease_index = errand->ticket.index;
    }
    free(errand);
    if (is_confirmed && node->is_alive) {
        take(worker, node);
    }
}

static void start_poll(struct worker *worker, struct node *node)
{
    struct errand *errand = begin_errand(worker, node);

    worker->is_heard = false;
    buffer_append(&node->renewals, &worker->epoch, sizeof worker->epoch);
    errand->ticket.base.kind = NODE_REQUEST_READ;
    errand->ticket.base.message.deliver = on_confirmed;
    agreement_request(node->agreement, &errand->ticket.base, errand->sent_ms);
}

static void on_ended(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, submission.base.message);
    struct operation_result result;

    if (end_errand(errand, &result) || errand->submission.base.status == STATUS_OK) {
        errand->worker->task = MAX_TASKS;
    }
    free_errand(errand);
}

static void end_work(struct worker *worker, struct node *node)
{
    struct operation operation = {.kind = sim_once_in(worker->cluster->sim, 5)
                                              ? OPERATION_TASK_FAIL
                                              : OPERATION_TASK_COMPLETE};
    char id[16];

    name_task(worker->task, id);
    operation.task =
        (struct task_operation){.id = slice_of_string(id), .epoch = worker->task_epoch};
    submit(begin_errand(worker, node), &operation, on_ended);
}

static void on_answered(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, submission.base.message);
    struct operation_result result;

    (void)end_errand(errand, &result); /* It was checked when it was executed. */
    free_errand(errand);
}

/* Complete the worker's task in a transaction that is refused, because its second operation names a
 * task that never exists. The worker must still hold its task afterwards. */
static void end_work_in_vain(struct worker *worker, struct node *node)
{
    struct operation operations[2];
    char ids[2][16];

    name_task(worker->task, ids[0]);
    name_task(MAX_TASKS, ids[1]);
    for (unsigned i = 0; i < 2; i++) {
        operations[i] = (struct operation){
            .kind = OPERATION_TASK_COMPLETE,
            .task = {.id = slice_of_string(ids[i]), .epoch = worker->task_epoch}};
    }
    submit_all(begin_errand(worker, node), operations, 2, on_answered);
}

static void create(struct worker *worker, struct node *node)
{
    struct workers *workers = worker->cluster->workers;
    char lane[16];
    char id[16];
    struct new_task task = {.agent_id = slice_of_string(AGENT),
                            .parallel = 1,
                            .max_attempts = 1000,
                            .retention_ms = 60000};
    struct operation operation = {.kind = OPERATION_TASKS_CREATE, .tasks = {1, &task}};

    (void)snprintf(lane, sizeof lane, "lane-%u", workers->n_tasks % N_LANES); /* Fits. */
    name_task(workers->n_tasks++, id);
    task.id = slice_of_string(id);
    task.lane = slice_of_string(lane);
    submit(begin_errand(worker, node), &operation, on_answered);
}

/* A step or a wait of the worker's task, or a signal to the task that has some lane. */
static void record(struct worker *worker, struct node *node, enum operation_kind kind)
{
    struct sim *sim = worker->cluster->sim;
    struct operation operation = {.kind = kind};
    char name = (char)sim_between(sim, 'a', 'b');
    unsigned active = worker->cluster->workers->active[sim_between(sim, 0, N_LANES - 1)];
    char id[16];

    name_task(kind == OPERATION_TASK_SIGNAL && active > 0 ? active - 1 : worker->task, id);
    operation.task = (struct task_operation){.id = slice_of_string(id),
                                             .epoch = worker->task_epoch,
                                             .name = slice_of(&name, 1),
                                             .delay_ms = sim_between(sim, 0, LEASE_MS)};
    submit(begin_errand(worker, node), &operation,
           kind == OPERATION_TASK_SUSPEND ? on_ended : on_answered);
}

/* --- The loop of a worker --- */

static void act(struct worker *worker)
{
    struct cluster *cluster = worker->cluster;
    struct node *node = &cluster->nodes[sim_between(cluster->sim, 0, MAX_NODES - 1)];

    if (worker->is_waiting || cluster->is_quiet || !node->is_alive ||
        node->owner.paused_ms > sim_now_ms(cluster->sim)) {
        return;
    }
    if (worker->epoch == 0 || sim_once_in(cluster->sim, 200)) {
        start_registering(worker, node);
    } else if (worker->task != MAX_TASKS && sim_once_in(cluster->sim, 3)) {
        (sim_once_in(cluster->sim, 5) ? end_work_in_vain : end_work)(worker, node);
    } else if (worker->task != MAX_TASKS && sim_once_in(cluster->sim, 3)) {
        record(worker, node,
               sim_once_in(cluster->sim, 4) ? OPERATION_TASK_SUSPEND : OPERATION_TASK_STEP);
    } else if (sim_once_in(cluster->sim, 10)) {
        record(worker, node, OPERATION_TASK_SIGNAL);
    } else if (cluster->workers->n_tasks < MAX_TASKS && sim_once_in(cluster->sim, 3)) {
        create(worker, node);
    } else {
        start_poll(worker, node);
    }
    node_turn(node);
}

static void on_worker(void *data)
{
    struct worker *worker = *(struct worker **)data;
    struct sim *sim = worker->cluster->sim;
    struct worker **next;
    uint64_t wait_ms = sim_between(sim, 1, MOST_WAIT_MS);

    if (sim_is_closing(sim)) {
        return;
    }
    act(worker);
    if (sim_once_in(sim, 50)) {
        wait_ms += 3 * LEASE_MS; /* It stalls, and goes on as if nothing had happened. */
    }
    next = memory_new(sizeof(struct worker *));
    *next = worker;
    sim_at(sim, sim_now_ms(sim) + wait_ms, NULL, on_worker, next);
}

void workers_open(struct cluster *cluster)
{
    cluster->workers = memory_new_zeroed(1, sizeof *cluster->workers);
    for (unsigned i = 0; i < WORKERS; i++) {
        struct worker **event = memory_new(sizeof(struct worker *));
        struct worker *worker = &cluster->workers->workers[i];

        *worker = (struct worker){.cluster = cluster, .number = i, .task = MAX_TASKS};
        *event = worker;
        sim_at(cluster->sim, i, NULL, on_worker, event);
    }
}

void workers_close(struct cluster *cluster)
{
    free(cluster->workers);
}
