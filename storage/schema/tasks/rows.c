#include "storage/schema/tasks/rows.h"

#include "storage/kv/row_format.h"

/* The fields in their stored order. Read row_format.h before changing these tables. */
static const struct row_field agent_row_fields[] = {
    ROW_FIELD(agent_row, id),
    ROW_FIELD(agent_row, object_id),
    ROW_FIELD(agent_row, metadata),
    ROW_FIELD(agent_row, max_running),
    ROW_FIELD(agent_row, revision),
    ROW_FIELD(agent_row, created_at_ms),
    ROW_FIELD(agent_row, paused_until_ms),
    ROW_FIELD_SINCE(2, agent_row, max_starts_per_minute),
    ROW_FIELD_SINCE(2, agent_row, is_manual),
};

static const struct row_field agent_counts_fields[] = {
    ROW_FIELD(agent_counts, instances),
    ROW_FIELD(agent_counts, tasks),
    ROW_FIELD(agent_counts, queued),
    ROW_FIELD(agent_counts, running),
    ROW_FIELD(agent_counts, succeeded),
    ROW_FIELD(agent_counts, failed),
    ROW_FIELD(agent_counts, cancelled),
    ROW_FIELD_SINCE(2, agent_counts, ready_from),
    ROW_FIELD_SINCE(3, agent_counts, left_at_ms),
    ROW_FIELD_SINCE(4, agent_counts, last_failed_at_ms),
    ROW_FIELD_SINCE(4, agent_counts, start_slot_us),
};

static const struct row_field instance_row_fields[] = {
    ROW_FIELD(instance_row, id),
    ROW_FIELD(instance_row, agent_id),
    ROW_FIELD(instance_row, epoch),
    ROW_FIELD(instance_row, ttl_ms),
    ROW_FIELD(instance_row, address),
    ROW_FIELD(instance_row, metadata),
    ROW_FIELD(instance_row, created_at_ms),
    ROW_FIELD(instance_row, forget_at_ms),
};

static const struct row_field lease_row_fields[] = {
    ROW_FIELD(lease_row, namespace_id),
    ROW_FIELD(lease_row, agent_id),
    ROW_FIELD(lease_row, instance_id),
    ROW_FIELD(lease_row, ttl_ms),
};

static const struct row_field task_row_fields[] = {
    ROW_FIELD(task_row, id),
    ROW_FIELD(task_row, object_id),
    ROW_FIELD(task_row, agent_id),
    ROW_FIELD(task_row, agent_object_id),
    ROW_FIELD(task_row, type),
    ROW_FIELD(task_row, session_id),
    ROW_FIELD(task_row, user_id),
    ROW_FIELD(task_row, lane),
    ROW_FIELD(task_row, blocks),
    ROW_FIELD(task_row, parallel),
    ROW_FIELD(task_row, blocked_by),
    ROW_FIELD(task_row, priority),
    ROW_ENUM(task_row, status, TASK_STATUSES),
    ROW_FIELD(task_row, attempt),
    ROW_FIELD(task_row, max_attempts),
    ROW_FIELD(task_row, backoff_ms),
    ROW_FIELD(task_row, timeout_ms),
    ROW_FIELD(task_row, retention_ms),
    ROW_FIELD(task_row, epoch),
    ROW_FIELD(task_row, holder),
    ROW_FIELD(task_row, holder_epoch),
    ROW_FIELD(task_row, cancelled_at_ms),
    ROW_FIELD(task_row, error_type),
    ROW_FIELD(task_row, error_message),
    ROW_FIELD(task_row, run_at_ms),
    ROW_FIELD(task_row, created_at_ms),
    ROW_FIELD(task_row, started_at_ms),
    ROW_FIELD(task_row, ended_at_ms),
    ROW_FIELD(task_row, revision),
    ROW_FIELD(task_row, payload_bytes),
    ROW_FIELD(task_row, progress_bytes),
    ROW_FIELD(task_row, result_bytes),
    ROW_FIELD(task_row, is_active),
    ROW_FIELD(task_row, was_ended),
    ROW_ENUM(task_row, place, TASK_PLACES),
    ROW_FIELD(task_row, place_number),
    ROW_FIELD(task_row, due_ms),
    ROW_FIELD_SINCE(2, task_row, max_backoff_ms),
    ROW_FIELD_SINCE(3, task_row, attempts_bytes),
    ROW_FIELD_SINCE(3, task_row, revision_before_bulk),
    ROW_FIELD_SINCE(4, task_row, has_earlier_parts),
    ROW_FIELD_SINCE(5, task_row, steps),
    ROW_FIELD_SINCE(5, task_row, step_bytes),
    ROW_FIELD_SINCE(5, task_row, suspended_on),
    ROW_FIELD_SINCE(6, task_row, parent),
    ROW_FIELD_SINCE(6, task_row, children),
    ROW_FIELD_SINCE(6, task_row, is_parent),
    ROW_FIELD_SINCE(6, task_row, waits_for_children),
};

const char *const step_kinds[STEP_KINDS + 1] = {"step", "wait"};
const char *const step_statuses[STEP_STATUSES + 1] = {"done", "failed", "waiting", "timed_out"};

static const struct row_field step_row_fields[] = {
    ROW_ENUM(step_row, kind, STEP_KINDS),
    ROW_ENUM(step_row, status, STEP_STATUSES),
    ROW_FIELD(step_row, name),
    ROW_FIELD(step_row, seq),
    ROW_FIELD(step_row, until_ms),
    ROW_FIELD(step_row, created_at_ms),
    ROW_FIELD(step_row, ended_at_ms),
    ROW_FIELD(step_row, error_type),
    ROW_FIELD(step_row, error_message),
    ROW_FIELD(step_row, value),
};

static const struct row_field attempt_row_fields[] = {
    ROW_FIELD(attempt_row, attempt),       ROW_FIELD(attempt_row, holder),
    ROW_FIELD(attempt_row, started_at_ms), ROW_FIELD(attempt_row, ended_at_ms),
    ROW_FIELD(attempt_row, error_type),    ROW_FIELD(attempt_row, error_message),
};

static const struct row_field lane_row_fields[] = {
    ROW_FIELD(lane_row, unfinished), ROW_FIELD(lane_row, active),
    ROW_FIELD(lane_row, waiting),    ROW_FIELD(lane_row, next_number),
    ROW_FIELD(lane_row, newest),     ROW_FIELD_SINCE(2, lane_row, first_number),
};

static const struct row_field schedule_row_fields[] = {
    ROW_FIELD(schedule_row, id),
    ROW_FIELD(schedule_row, cron),
    ROW_FIELD(schedule_row, time_zone),
    ROW_FIELD(schedule_row, task),
    ROW_FIELD(schedule_row, is_paused),
    ROW_FIELD(schedule_row, next_at_ms),
    ROW_FIELD(schedule_row, last_at_ms),
    ROW_FIELD(schedule_row, revision),
    ROW_FIELD(schedule_row, created_at_ms),
    ROW_FIELD_SINCE(2, schedule_row, is_parked),
};

static const struct row_field retried_row_fields[] = {
    ROW_FIELD(retried_row, retried),
    ROW_FIELD(retried_row, more),
};

static const struct row_field bulk_row_fields[] = {
    ROW_FIELD(bulk_row, agent_id),
    ROW_ENUM(bulk_row, action, BULK_ACTIONS),
    ROW_ENUM(bulk_row, status, TASK_STATUSES),
    ROW_FIELD(bulk_row, changed),
    ROW_FIELD(bulk_row, next),
    ROW_FIELD_SINCE(2, bulk_row, imported_revision),
};

DEFINE_ROW_CODEC(agent_row)
DEFINE_ROW_CODEC(agent_counts)
DEFINE_ROW_CODEC(instance_row)
DEFINE_ROW_CODEC(lease_row)
DEFINE_ROW_CODEC(task_row)
DEFINE_ROW_CODEC(step_row)
DEFINE_ROW_CODEC(lane_row)
DEFINE_ROW_CODEC(schedule_row)
DEFINE_ROW_CODEC(retried_row)
DEFINE_ROW_CODEC(attempt_row)
DEFINE_ROW_CODEC(bulk_row)
