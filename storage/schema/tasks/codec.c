/* Encoding and decoding of operations on agents, instances, tasks, steps, session claims and
 * schedules; see operation_codec.h. */
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/schema/tasks/new_task.h"

#define FLAG_MAX_RUNNING 1u
#define FLAG_PAUSE       2u
#define FLAG_MAX_STARTS  4u /* max_starts_per_minute follows the other fields. */
#define FLAG_HAS_MANUAL  8u
#define FLAG_IS_MANUAL   16u
#define AGENT_FLAGS      32u /* Exclusive upper bound of the combined flags. */

#define FLAG_FINAL 1u
#define FLAG_DELAY 2u
#define FLAG_NOW   4u
#define TASK_FLAGS 8u

/* --- Shared helpers --- */

static struct slice get_id(struct decoder *decoder)
{
    struct slice id = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, grammar_is_id(id), "invalid id");
    return id;
}

static struct slice get_optional_id(struct decoder *decoder)
{
    struct slice id = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, id.size == 0 || grammar_is_id(id), "invalid id");
    return id;
}

static struct slice get_optional_label(struct decoder *decoder)
{
    struct slice label = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, label.size == 0 || grammar_is_label(label), "invalid label");
    return label;
}

static struct slice get_limited(struct decoder *decoder, size_t limit)
{
    struct slice bytes = wire_get_bytes(&decoder->reader);

    decoder_require(decoder, bytes.size <= limit, "a value is too large");
    return bytes;
}

static uint64_t get_number(struct decoder *decoder, uint64_t least, uint64_t most)
{
    uint64_t value = wire_get_u64(&decoder->reader);

    decoder_require(decoder, value >= least && value <= most, "a number is out of range");
    return value;
}

/* --- Agents --- */

static void put_agent(struct buffer *buffer, const struct operation *operation)
{
    const struct agent_operation *agent = &operation->agent;

    wire_put_bytes(buffer, agent->id);
    wire_put_bytes(buffer, agent->metadata);
    wire_put_u8(buffer, (uint8_t)((agent->has_max_running ? FLAG_MAX_RUNNING : 0) |
                                  (agent->has_pause ? FLAG_PAUSE : 0) |
                                  (agent->has_max_starts ? FLAG_MAX_STARTS : 0) |
                                  (agent->has_manual ? FLAG_HAS_MANUAL : 0) |
                                  (agent->is_manual ? FLAG_IS_MANUAL : 0)));
    wire_put_u64(buffer, agent->max_running);
    wire_put_u64(buffer, agent->pause_ms);
    if (agent->has_max_starts) {
        wire_put_u64(buffer, agent->max_starts_per_minute);
    }
}

static void get_agent(struct decoder *decoder, struct operation *operation)
{
    struct agent_operation *agent = &operation->agent;
    unsigned flags;

    agent->id = get_id(decoder);
    agent->metadata = wire_get_bytes(&decoder->reader);
    flags = decoder_get_known(decoder, AGENT_FLAGS, "unknown flags of an agent");
    agent->has_max_running = (flags & FLAG_MAX_RUNNING) != 0;
    agent->has_pause = (flags & FLAG_PAUSE) != 0;
    agent->max_running = wire_get_u64(&decoder->reader);
    agent->pause_ms = get_number(decoder, 0, LIMIT_TTL_MS);
    agent->has_max_starts = (flags & FLAG_MAX_STARTS) != 0;
    agent->has_manual = (flags & FLAG_HAS_MANUAL) != 0;
    agent->is_manual = (flags & FLAG_IS_MANUAL) != 0;
    agent->max_starts_per_minute =
        agent->has_max_starts ? get_number(decoder, 0, LIMIT_STARTS_PER_MINUTE) : 0;
}

const struct operation_body operation_body_agent = {put_agent, get_agent, NULL};

enum { BULK_HAS_TYPE = 1, BULK_HAS_IMPORT = 2, BULK_FLAGS = 4 };

static void put_bulk(struct buffer *buffer, const struct operation *operation)
{
    const struct bulk_operation *bulk = &operation->bulk;

    wire_put_bytes(buffer, bulk->agent_id);
    wire_put_u8(buffer, (uint8_t)bulk->action);
    wire_put_u8(buffer, (uint8_t)bulk->status);
    wire_put_u8(buffer, (uint8_t)((bulk->has_type ? BULK_HAS_TYPE : 0) |
                                  (bulk->imported_revision != 0 ? BULK_HAS_IMPORT : 0)));
    wire_put_bytes(buffer, bulk->type);
    wire_put_u64(buffer, bulk->max_revision);
    wire_put_u64(buffer, bulk->from);
    if (bulk->imported_revision != 0) {
        wire_put_u64(buffer, bulk->imported_revision);
    }
}

static bool applies_to(enum bulk_action action, enum task_status status)
{
    if (action == BULK_PURGE) {
        return status != TASK_QUEUED && status != TASK_RUNNING;
    }
    return status == (action == BULK_RETRY ? TASK_FAILED : TASK_QUEUED);
}

static void get_bulk(struct decoder *decoder, struct operation *operation)
{
    struct bulk_operation *bulk = &operation->bulk;
    unsigned flags;

    bulk->agent_id = get_id(decoder);
    bulk->action = (enum bulk_action)decoder_get_known(decoder, BULK_ACTIONS, "unknown action");
    bulk->status = (enum task_status)decoder_get_known(decoder, TASK_STATUSES, "unknown status");
    decoder_require(decoder, applies_to(bulk->action, bulk->status),
                    "the action does not apply to tasks with this status");
    flags = decoder_get_known(decoder, BULK_FLAGS, "unknown flag of an action");
    bulk->has_type = (flags & BULK_HAS_TYPE) != 0;
    bulk->type = get_optional_label(decoder);
    bulk->max_revision = wire_get_u64(&decoder->reader);
    bulk->from = wire_get_u64(&decoder->reader);
    bulk->imported_revision = 0;
    if ((flags & BULK_HAS_IMPORT) != 0) {
        bulk->imported_revision = wire_get_u64(&decoder->reader);
        decoder_require(decoder, bulk->imported_revision != 0, "the revision of an import is 0");
    }
}

const struct operation_body operation_body_bulk = {put_bulk, get_bulk, NULL};

/* --- Instances --- */

static void put_instance(struct buffer *buffer, const struct operation *operation)
{
    const struct instance_operation *instance = &operation->instance;

    wire_put_bytes(buffer, instance->agent_id);
    wire_put_bytes(buffer, instance->id);
    wire_put_u64(buffer, instance->epoch);
    wire_put_u64(buffer, instance->ttl_ms);
    wire_put_bytes(buffer, instance->address);
    wire_put_bytes(buffer, instance->metadata);
}

static void get_instance(struct decoder *decoder, struct operation *operation)
{
    struct instance_operation *instance = &operation->instance;

    instance->agent_id = get_id(decoder);
    instance->id = get_id(decoder);
    instance->epoch = wire_get_u64(&decoder->reader);
    instance->ttl_ms = get_number(decoder, 0, LIMIT_LEASE_MS);
    instance->address = get_limited(decoder, LIMIT_INSTANCE_ADDRESS_BYTES);
    instance->metadata = wire_get_bytes(&decoder->reader);
}

const struct operation_body operation_body_instance = {put_instance, get_instance, NULL};

static void put_leases(struct buffer *buffer, const struct operation *operation)
{
    const struct leases_operation *leases = &operation->leases;

    wire_put_u32(buffer, leases->n_epochs);
    for (uint32_t i = 0; i < leases->n_epochs; i++) {
        wire_put_u64(buffer, leases->epochs[i]);
    }
    wire_put_u64(buffer, leases->term);
}

static void get_leases(struct decoder *decoder, struct operation *operation)
{
    uint32_t n = wire_get_u32(&decoder->reader);

    decoder_require(decoder, n > 0 && n <= LIMIT_ENDED_LEASES, "number of leases out of range");
    if (decoder->reader.failed) {
        return;
    }
    operation->leases.epochs = memory_new_zeroed(n, sizeof *operation->leases.epochs);
    operation->leases.n_epochs = n;
    for (uint32_t i = 0; i < n; i++) {
        operation->leases.epochs[i] = wire_get_u64(&decoder->reader);
    }
    operation->leases.term = wire_get_u64(&decoder->reader);
}

static void close_leases(struct operation *operation)
{
    free(operation->leases.epochs);
}

const struct operation_body operation_body_leases = {put_leases, get_leases, close_leases};

static void put_poll(struct buffer *buffer, const struct operation *operation)
{
    const struct poll_operation *poll = &operation->poll;

    wire_put_bytes(buffer, poll->agent_id);
    wire_put_bytes(buffer, poll->instance_id);
    wire_put_u64(buffer, poll->epoch);
    wire_put_u32(buffer, poll->take);
    wire_put_u32(buffer, poll->n_held);
    for (uint32_t i = 0; i < poll->n_held; i++) {
        wire_put_bytes(buffer, poll->held[i].id);
        wire_put_u64(buffer, poll->held[i].epoch);
    }
    wire_put_u32(buffer, poll->n_done);
    for (uint32_t i = 0; i < poll->n_done; i++) {
        wire_put_bytes(buffer, poll->done[i].id);
        wire_put_u64(buffer, poll->done[i].epoch);
        wire_put_bytes(buffer, poll->done[i].value);
    }
}

static void get_held(struct decoder *decoder, struct poll_operation *poll)
{
    uint32_t n = wire_get_u32(&decoder->reader);

    decoder_require(decoder, n <= LIMIT_HELD_TASKS, "number of tasks out of range");
    if (decoder->reader.failed || n == 0) {
        return;
    }
    poll->held = memory_new_zeroed(n, sizeof *poll->held);
    poll->n_held = n;
    for (uint32_t i = 0; i < n; i++) {
        poll->held[i].id = get_id(decoder);
        poll->held[i].epoch = wire_get_u64(&decoder->reader);
    }
}

static void get_done(struct decoder *decoder, struct poll_operation *poll)
{
    uint32_t n = wire_get_u32(&decoder->reader);

    decoder_require(decoder, n <= LIMIT_HELD_TASKS, "number of tasks out of range");
    if (decoder->reader.failed || n == 0) {
        return;
    }
    poll->done = memory_new_zeroed(n, sizeof *poll->done);
    poll->n_done = n;
    for (uint32_t i = 0; i < n; i++) {
        poll->done[i].id = get_id(decoder);
        poll->done[i].epoch = wire_get_u64(&decoder->reader);
        poll->done[i].value = wire_get_bytes(&decoder->reader);
    }
}

static void get_poll(struct decoder *decoder, struct operation *operation)
{
    struct poll_operation *poll = &operation->poll;

    poll->agent_id = get_id(decoder);
    poll->instance_id = get_id(decoder);
    poll->epoch = wire_get_u64(&decoder->reader);
    poll->take = wire_get_u32(&decoder->reader);
    decoder_require(decoder, poll->take <= LIMIT_TAKEN_TASKS, "number of tasks out of range");
    get_held(decoder, poll);
    get_done(decoder, poll);
}

static void close_poll(struct operation *operation)
{
    free(operation->poll.held);
    free(operation->poll.done);
}

const struct operation_body operation_body_poll = {put_poll, get_poll, close_poll};

/* --- Tasks --- */

static void put_tasks(struct buffer *buffer, const struct operation *operation)
{
    const struct tasks_operation *tasks = &operation->tasks;

    wire_put_u32(buffer, tasks->n_tasks);
    for (uint32_t i = 0; i < tasks->n_tasks; i++) {
        new_task_encode(&tasks->tasks[i], buffer);
    }
}

static void get_tasks(struct decoder *decoder, struct operation *operation)
{
    uint32_t n = wire_get_u32(&decoder->reader);

    decoder_require(decoder, n > 0 && n <= LIMIT_CREATED_TASKS, "number of tasks out of range");
    if (decoder->reader.failed) {
        return;
    }
    operation->tasks.tasks = memory_new_zeroed(n, sizeof *operation->tasks.tasks);
    operation->tasks.n_tasks = n;
    for (uint32_t i = 0; i < n; i++) {
        new_task_get(decoder, &operation->tasks.tasks[i]);
    }
}

static void close_tasks(struct operation *operation)
{
    free(operation->tasks.tasks);
}

const struct operation_body operation_body_tasks = {put_tasks, get_tasks, close_tasks};

static void put_task(struct buffer *buffer, const struct operation *operation)
{
    const struct task_operation *task = &operation->task;

    wire_put_bytes(buffer, task->id);
    wire_put_u64(buffer, task->epoch);
    wire_put_bytes(buffer, task->value);
    wire_put_bytes(buffer, task->error_type);
    wire_put_bytes(buffer, task->error_message);
    wire_put_u8(buffer,
                (uint8_t)((task->is_final ? FLAG_FINAL : 0) | (task->has_delay ? FLAG_DELAY : 0) |
                          (task->is_now ? FLAG_NOW : 0)));
    wire_put_u64(buffer, task->delay_ms);
}

static void get_task(struct decoder *decoder, struct operation *operation)
{
    struct task_operation *task = &operation->task;
    unsigned flags;

    task->id = get_id(decoder);
    task->epoch = wire_get_u64(&decoder->reader);
    task->value = get_limited(decoder, LIMIT_TASK_BYTES);
    task->error_type = get_optional_label(decoder);
    task->error_message = get_limited(decoder, LIMIT_TASK_ERROR_BYTES);
    flags = decoder_get_known(decoder, TASK_FLAGS, "unknown flags of a task");
    task->is_final = (flags & FLAG_FINAL) != 0;
    task->has_delay = (flags & FLAG_DELAY) != 0;
    task->is_now = (flags & FLAG_NOW) != 0;
    task->delay_ms = get_number(decoder, 0, LIMIT_TTL_MS);
}

const struct operation_body operation_body_task = {put_task, get_task, NULL};

enum { STEP_HAS_ERROR = 1, STEP_WAITS_FOR_CHILDREN = 2, STEP_FLAGS = 4 };

static void put_step(struct buffer *buffer, const struct operation *operation)
{
    const struct task_operation *step = &operation->task;

    wire_put_bytes(buffer, step->id);
    wire_put_bytes(buffer, step->name);
    wire_put_u64(buffer, step->epoch);
    wire_put_u64(buffer, step->delay_ms);
    wire_put_u8(buffer, (uint8_t)((step->has_error ? STEP_HAS_ERROR : 0) |
                                  (step->waits_for_children ? STEP_WAITS_FOR_CHILDREN : 0)));
    if (step->has_error) {
        wire_put_bytes(buffer, step->error_type);
        wire_put_bytes(buffer, step->error_message);
    } else {
        wire_put_bytes(buffer, step->value);
    }
}

static void get_step(struct decoder *decoder, struct operation *operation)
{
    struct task_operation *step = &operation->task;
    unsigned flags;

    *step = (struct task_operation){.id = get_id(decoder)};
    step->name = get_optional_label(decoder);
    decoder_require(decoder, step->name.size > 0, "a step has no name");
    step->epoch = wire_get_u64(&decoder->reader);
    step->delay_ms = get_number(decoder, 0, LIMIT_TTL_MS);
    flags = decoder_get_known(decoder, STEP_FLAGS, "unknown flag of a step");
    step->has_error = (flags & STEP_HAS_ERROR) != 0;
    step->waits_for_children = (flags & STEP_WAITS_FOR_CHILDREN) != 0;
    if (step->has_error) {
        step->error_type = get_optional_label(decoder);
        step->error_message = get_limited(decoder, LIMIT_TASK_ERROR_BYTES);
    } else {
        step->value = get_limited(decoder, LIMIT_BODY_BYTES);
    }
}

const struct operation_body operation_body_step = {put_step, get_step, NULL};

/* --- Session claims --- */

static void put_claim(struct buffer *buffer, const struct operation *operation)
{
    const struct claim_operation *claim = &operation->claim;

    wire_put_bytes(buffer, claim->session_id);
    wire_put_bytes(buffer, claim->agent_id);
    wire_put_bytes(buffer, claim->instance_id);
    wire_put_u64(buffer, claim->holder_epoch);
    wire_put_u8(buffer, claim->has_takeover ? 1 : 0);
    wire_put_u64(buffer, claim->takeover);
    wire_put_u64(buffer, claim->epoch);
}

static void get_claim(struct decoder *decoder, struct operation *operation)
{
    struct claim_operation *claim = &operation->claim;

    claim->session_id = get_id(decoder);
    claim->agent_id = get_optional_id(decoder);
    claim->instance_id = get_optional_id(decoder);
    claim->holder_epoch = wire_get_u64(&decoder->reader);
    claim->has_takeover = decoder_get_known(decoder, 2, "unknown flag of a claim") == 1;
    claim->takeover = wire_get_u64(&decoder->reader);
    claim->epoch = wire_get_u64(&decoder->reader);
}

const struct operation_body operation_body_claim = {put_claim, get_claim, NULL};

/* --- Schedules --- */

#define FLAG_HAS_PAUSED 1u
#define FLAG_IS_PAUSED  2u
#define SCHEDULE_FLAGS  4u

static void put_schedule(struct buffer *buffer, const struct operation *operation)
{
    const struct schedule_operation *schedule = &operation->schedule;

    wire_put_bytes(buffer, schedule->id);
    wire_put_bytes(buffer, schedule->cron);
    wire_put_bytes(buffer, schedule->time_zone);
    wire_put_u8(buffer, (uint8_t)((schedule->has_paused ? FLAG_HAS_PAUSED : 0) |
                                  (schedule->is_paused ? FLAG_IS_PAUSED : 0)));
    wire_put_bytes(buffer, schedule->task);
}

static void get_schedule(struct decoder *decoder, struct operation *operation)
{
    struct schedule_operation *schedule = &operation->schedule;
    struct new_task task;
    unsigned flags;

    schedule->id = get_id(decoder);
    decoder_require(decoder, schedule->id.size <= LIMIT_SCHEDULE_ID_BYTES, "an id is too long");
    schedule->cron = get_limited(decoder, LIMIT_SCHEDULE_TIMING_BYTES);
    schedule->time_zone = get_limited(decoder, LIMIT_SCHEDULE_TIMING_BYTES);
    flags = decoder_get_known(decoder, SCHEDULE_FLAGS, "unknown flags of a schedule");
    schedule->has_paused = (flags & FLAG_HAS_PAUSED) != 0;
    schedule->is_paused = (flags & FLAG_IS_PAUSED) != 0;
    schedule->task = wire_get_bytes(&decoder->reader);
    decoder_require(decoder,
                    schedule->task.size == 0 || new_task_decode(schedule->task, &task) == STATUS_OK,
                    "invalid task of a schedule");
}

const struct operation_body operation_body_schedule = {put_schedule, get_schedule, NULL};

static void put_runs(struct buffer *buffer, const struct operation *operation)
{
    wire_put_u32(buffer, operation->runs.n_runs);
    for (uint32_t i = 0; i < operation->runs.n_runs; i++) {
        const struct schedule_run *run = &operation->runs.runs[i];

        wire_put_u64(buffer, run->namespace_id);
        wire_put_bytes(buffer, run->id);
        wire_put_u64(buffer, run->was_ms);
        wire_put_u64(buffer, run->run_ms);
        wire_put_u64(buffer, run->next_ms);
    }
}

static void get_runs(struct decoder *decoder, struct operation *operation)
{
    uint32_t n = wire_get_u32(&decoder->reader);

    decoder_require(decoder, n > 0 && n <= LIMIT_SCHEDULE_RUNS, "number of runs out of range");
    if (decoder->reader.failed) {
        return;
    }
    operation->runs.runs = memory_new_zeroed(n, sizeof *operation->runs.runs);
    operation->runs.n_runs = n;
    for (uint32_t i = 0; i < n; i++) {
        struct schedule_run *run = &operation->runs.runs[i];

        run->namespace_id = get_number(decoder, 1, UINT64_MAX);
        run->id = get_id(decoder);
        run->was_ms = get_number(decoder, 0, LIMIT_TIME_MS);
        run->run_ms = get_number(decoder, 0, LIMIT_TIME_MS);
        run->next_ms = get_number(decoder, 1, LIMIT_TIME_MS);
    }
}

static void close_runs(struct operation *operation)
{
    free(operation->runs.runs);
}

const struct operation_body operation_body_runs = {put_runs, get_runs, close_runs};
