#include "storage/tasks/agent.h"

#include "base/core/check.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/metadata.h"
#include "storage/tasks/operations.h"

enum status agent_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                       struct agent_row *row)
{
    struct key key = key_agent(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? agent_row_decode(payload, row) : status;
}

enum status agent_read_counts(struct txn *txn, uint64_t agent, struct agent_counts *counts)
{
    struct key key = key_agent_counts(agent);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_CORRUPT;
    }
    return status == STATUS_OK ? agent_counts_decode(payload, counts) : status;
}

static enum status count_by_status(struct txn *txn, uint64_t namespace_id, struct slice id,
                                   enum task_status which, uint64_t *n)
{
    struct key prefix =
        key_task_index_prefix(namespace_id, TASK_BY_AGENT_STATUS + (unsigned)which, id);
    struct cursor *cursor;
    struct slice payload;
    struct slice found;
    enum status status = cursor_open(txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    *n = 0;
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix))) {
        ++*n;
        status = cursor_next(cursor, &found, &payload);
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* The counts of finished tasks can only be too high, so no recount is needed if their sum is
 * correct. */
enum status agent_correct_counts(struct txn *txn, uint64_t namespace_id, struct slice id,
                                 struct agent_counts *counts)
{
    uint64_t n_ended = counts->tasks - counts->queued - counts->running;
    enum status status;

    if (counts->succeeded + counts->failed + counts->cancelled == n_ended) {
        return STATUS_OK;
    }
    status = count_by_status(txn, namespace_id, id, TASK_FAILED, &counts->failed);
    if (status == STATUS_OK) {
        status = count_by_status(txn, namespace_id, id, TASK_CANCELLED, &counts->cancelled);
    }
    /* Succeeded tasks have no status index, so derive their count from the others. */
    counts->succeeded = n_ended - counts->failed - counts->cancelled;
    return status;
}

/* --- Limits --- */

#define US_PER_MS          1000u
#define US_PER_MINUTE      60000000u
#define SECONDS_PER_MINUTE 60u

/* Rounded up, so that the rate is never exceeded. */
static uint64_t start_interval_us(const struct agent_row *row)
{
    return (US_PER_MINUTE + row->max_starts_per_minute - 1) / row->max_starts_per_minute;
}

/* The time slot of the agent's next task start under max_starts_per_minute. Slots are one interval
 * apart, and a task may start once its slot is reached. At most one second's worth of unused slots
 * accumulate. The last used slot is stored, not the next, so a changed limit applies at once. */
static uint64_t next_slot_us(const struct agent_row *row, const struct agent_counts *counts,
                             uint64_t now_ms)
{
    uint64_t interval_us = start_interval_us(row);
    uint64_t per_second = row->max_starts_per_minute / SECONDS_PER_MINUTE;
    uint64_t saved_us = per_second > 1 ? (per_second - 1) * interval_us : 0;
    uint64_t slot_us = counts->start_slot_us == 0 ? 0 : counts->start_slot_us + interval_us;
    uint64_t now_us = now_ms * US_PER_MS;

    return slot_us + saved_us < now_us ? now_us - saved_us : slot_us;
}

static uint64_t room_by_rate(const struct agent_row *row, const struct agent_counts *counts,
                             uint64_t now_ms)
{
    uint64_t now_us = now_ms * US_PER_MS;
    uint64_t slot_us;

    if (row->max_starts_per_minute == 0) {
        return UINT64_MAX;
    }
    slot_us = next_slot_us(row, counts, now_ms);
    return slot_us > now_us ? 0 : 1 + (now_us - slot_us) / start_interval_us(row);
}

uint64_t agent_next_start_ms(const struct agent_row *row, const struct agent_counts *counts,
                             uint64_t now_ms)
{
    if (room_by_rate(row, counts, now_ms) > 0) {
        return 0;
    }
    return (next_slot_us(row, counts, now_ms) + US_PER_MS - 1) / US_PER_MS;
}

uint64_t agent_room(const struct agent_row *row, const struct agent_counts *counts, uint64_t now_ms)
{
    uint64_t room = room_by_rate(row, counts, now_ms);
    uint64_t left = row->max_running > counts->running ? row->max_running - counts->running : 0;

    if (row->paused_until_ms > now_ms) {
        return 0;
    }
    return row->max_running != 0 && left < room ? left : room;
}

/* --- Writing --- */

enum status agent_count(struct execution *execution, uint64_t agent, struct agent_counts **counts)
{
    struct agent_tally *tally = &execution->tally;
    enum status status;

    *counts = &tally->counts;
    if (tally->agent == agent) {
        return STATUS_OK;
    }
    status = execution_save_tally(execution);
    tally->agent = 0;
    if (status == STATUS_OK) {
        status = agent_read_counts(execution->txn, agent, &tally->counts);
    }
    if (status == STATUS_OK) {
        tally->agent = agent;
        tally->stored = tally->counts;
    }
    return status;
}

/* Leaves the encoded row in execution->row. */
static enum status write_row(struct execution *execution, struct agent_row *row)
{
    struct key key = key_agent(execution->ns.id, row->id);

    row->revision = execution->revision;
    execution_note_change(execution, RESOURCE_AGENT, CHANGE_PUT, row->id, row->id,
                          slice_of(NULL, 0));
    buffer_clear(&execution->row);
    agent_row_encode(row, &execution->row);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
}

enum status agent_add(struct execution *execution, struct agent_row *row)
{
    const struct agent_counts none = {0};
    enum status status;

    row->object_id = txn_state(execution->txn)->next_object_id++;
    row->created_at_ms = row->created_at_ms != 0 ? row->created_at_ms : execution->now_ms;
    status = execution_write_agent_counts(execution, row->object_id, &none);
    return status == STATUS_OK ? write_row(execution, row) : status;
}

enum status agent_ensure(struct execution *execution, struct slice id, struct agent_row *row)
{
    enum status status = agent_read(execution->txn, execution->ns.id, id, row);

    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    *row = (struct agent_row){.id = id, .metadata = slice_of_string(METADATA_EMPTY)};
    return agent_add(execution, row);
}

static uint64_t *ended(struct agent_counts *counts, enum task_status status)
{
    switch (status) {
    case TASK_SUCCEEDED:
        return &counts->succeeded;
    case TASK_FAILED:
        return &counts->failed;
    case TASK_CANCELLED:
        return &counts->cancelled;
    case TASK_QUEUED:
    case TASK_RUNNING:
    case TASK_STATUSES:
        break;
    }
    return NULL;
}

/* Decrement the count for the status of @was, if that task was finished. */
static enum status count_out_ended(struct execution *execution, const struct task_row *was,
                                   struct agent_counts *counts)
{
    uint64_t *end = ended(counts, was->status);
    enum status status =
        agent_correct_counts(execution->txn, execution->ns.id, was->agent_id, counts);

    if (status == STATUS_OK && end != NULL) {
        *end -= 1;
    }
    return status;
}

enum status agent_count_task(struct execution *execution, const struct task_row *was,
                             const struct task_row *now)
{
    uint64_t agent = now != NULL ? now->agent_object_id : was->agent_object_id;
    bool has_status = was != NULL && now != NULL && was->status == now->status;
    bool is_ready = now != NULL && now->place == PLACE_READY;
    struct agent_counts *counts;
    uint64_t *end;
    enum status status;

    if (has_status && !is_ready) {
        return STATUS_OK;
    }
    status = agent_count(execution, agent, &counts);
    if (status != STATUS_OK) {
        return status;
    }
    if (is_ready && now->place_number < counts->ready_from) {
        counts->ready_from = now->place_number;
    }
    if (has_status) {
        return STATUS_OK;
    }
    if (was != NULL && execution->feature_level >= FEATURE_LEVEL_AGENT_COUNTS) {
        status = count_out_ended(execution, was, counts);
        if (status != STATUS_OK) {
            return status;
        }
    }
    counts->tasks += (now != NULL ? 1u : 0u) - (uint64_t)(was != NULL ? 1u : 0u);
    counts->queued -= was != NULL && was->status == TASK_QUEUED ? 1 : 0;
    counts->running -= was != NULL && was->status == TASK_RUNNING ? 1 : 0;
    if (now != NULL) {
        end = ended(counts, now->status);
        counts->queued += now->status == TASK_QUEUED ? 1 : 0;
        counts->running += now->status == TASK_RUNNING ? 1 : 0;
        if (end != NULL) {
            *end += 1;
            execution->tasks_ended[now->status]++;
        }
        if (now->status == TASK_FAILED &&
            execution->feature_level >= FEATURE_LEVEL_ATTEMPT_HISTORY) {
            counts->last_failed_at_ms = execution->now_ms;
        }
    }
    return STATUS_OK;
}

enum status agent_count_start(struct execution *execution, const struct agent_row *row)
{
    struct agent_counts *counts;
    enum status status = agent_count(execution, row->object_id, &counts);

    if (status == STATUS_OK && row->max_starts_per_minute != 0) {
        counts->start_slot_us = next_slot_us(row, counts, execution->now_ms);
    }
    return status;
}

enum status agent_note_first(struct execution *execution, uint64_t agent, uint64_t place_number)
{
    struct agent_counts *counts;
    enum status status = agent_count(execution, agent, &counts);

    if (status == STATUS_OK && place_number > counts->ready_from) {
        counts->ready_from = place_number;
    }
    return status;
}

struct key agent_first_ready(uint64_t agent, const struct agent_counts *counts)
{
    return key_task_ready(agent, counts->ready_from, 0);
}

enum status agent_count_instance(struct execution *execution, uint64_t agent, bool is_alive)
{
    struct agent_counts *counts;
    enum status status = agent_count(execution, agent, &counts);

    if (status == STATUS_OK) {
        CHECK(is_alive || counts->instances > 0);
        counts->instances += is_alive ? 1 : UINT64_MAX; /* Wraps around to subtract 1. */
        execution->counters.instances += is_alive ? 1 : UINT64_MAX;
        counts->left_at_ms = counts->instances == 0 ? execution->now_ms : counts->left_at_ms;
    }
    return status;
}

/* --- Creating, changing and deleting agents --- */

/* Read the agent and check the preconditions. Returns false with an error in *@status or a
 * rejection in @result. A missing agent is rejected if @is_needed; otherwise @row is zeroed. */
static bool find_for(struct execution *execution, const struct operation *operation, bool is_needed,
                     struct agent_row *row, struct operation_result *result, enum status *status)
{
    *status = agent_read(execution->txn, execution->ns.id, operation->agent.id, row);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        *row = (struct agent_row){0};
    }
    if (*status != STATUS_OK) {
        return false;
    }
    if (row->object_id == 0 && is_needed) {
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    return preconditions_hold(&operation->preconditions, row->revision, 0, result);
}

/* Apply the fields set in @given and save the agent. The caller has already set row->metadata. */
static enum status save_given(struct execution *execution, const struct agent_operation *given,
                              struct agent_row *row, struct operation_result *result)
{
    bool is_new = row->object_id == 0;
    enum status status;

    if (given->has_max_running) {
        row->max_running = given->max_running;
    }
    if (given->has_max_starts) {
        row->max_starts_per_minute = given->max_starts_per_minute;
    }
    if (given->has_manual) {
        row->is_manual = given->is_manual;
    }
    if (given->has_pause) {
        row->paused_until_ms = given->pause_ms == 0 ? 0 : execution->now_ms + given->pause_ms;
    }
    status = is_new ? agent_add(execution, row) : write_row(execution, row);
    result->outcome = is_new ? OUTCOME_CREATED : OUTCOME_OK;
    result->etag = row->revision;
    result->row_kind = ROW_AGENT;
    result->row = buffer_slice(&execution->row);
    return status;
}

enum status execute_agent_put(struct execution *execution, const struct operation *operation,
                              struct operation_result *result)
{
    const struct agent_operation *given = &operation->agent;
    struct buffer metadata = BUFFER_EMPTY;
    struct agent_row row;
    enum status status;

    if (!find_for(execution, operation, false, &row, result, &status)) {
        return status;
    }
    if (given->metadata.size > 0) {
        status = metadata_merge(execution, slice_of_string(METADATA_EMPTY), given->metadata,
                                &metadata, result);
    } else {
        buffer_append_string(&metadata, METADATA_EMPTY);
    }
    if (status == STATUS_OK && outcome_is_success(result->outcome)) {
        row.id = given->id;
        row.metadata = buffer_slice(&metadata);
        row.max_running = 0;
        if (execution->feature_level < FEATURE_LEVEL_KEPT_PAUSE) {
            row.paused_until_ms = 0;
        }
        status = save_given(execution, given, &row, result);
    }
    buffer_close(&metadata);
    return status;
}

enum status execute_agent_patch(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    const struct agent_operation *given = &operation->agent;
    struct buffer metadata = BUFFER_EMPTY;
    struct agent_row row;
    enum status status;

    if (!find_for(execution, operation, true, &row, result, &status)) {
        return status;
    }
    if (given->metadata.size > 0) {
        status = metadata_merge(execution, row.metadata, given->metadata, &metadata, result);
        row.metadata = buffer_slice(&metadata);
    }
    if (status == STATUS_OK && outcome_is_success(result->outcome)) {
        status = save_given(execution, given, &row, result);
    }
    buffer_close(&metadata);
    return status;
}

static enum status remove_records(struct execution *execution, uint64_t namespace_id,
                                  const struct agent_row *row)
{
    struct txn *txn = execution->txn;
    struct key keys[] = {key_agent(namespace_id, row->id), key_agent_counts(row->object_id)};

    if (execution->tally.agent == row->object_id) {
        execution->tally.agent = 0;
    }
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        enum status status = txn_delete(txn, key_slice(&keys[i]));

        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
    }
    /* Maintenance later removes the agent's remaining instance rows. */
    return purge_add_agent(txn, row->object_id);
}

enum status execute_agent_delete(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    struct agent_counts *counts;
    struct agent_row row;
    enum status status;

    if (!find_for(execution, operation, true, &row, result, &status)) {
        return status;
    }
    status = agent_count(execution, row.object_id, &counts);
    if (status != STATUS_OK) {
        return status;
    }
    if (counts->tasks > 0 || counts->instances > 0) {
        result->outcome = OUTCOME_PROTECTED;
        return STATUS_OK;
    }
    execution_note_change(execution, RESOURCE_AGENT, CHANGE_DELETE, row.id, row.id,
                          slice_of(NULL, 0));
    result->outcome = OUTCOME_NO_CONTENT;
    return remove_records(execution, execution->ns.id, &row);
}

enum status agent_abandon(struct execution *execution, uint64_t namespace_id, struct slice id,
                          uint32_t *budget)
{
    struct agent_row row;
    enum status status = agent_read(execution->txn, namespace_id, id, &row);

    *budget -= *budget > 0 ? 1 : 0;
    return status == STATUS_OK ? remove_records(execution, namespace_id, &row) : status;
}
