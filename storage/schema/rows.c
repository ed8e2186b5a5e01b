#include "storage/schema/rows.h"

#include "storage/kv/row_format.h"

/* The fields of each row, in the order in which they are written: see row_format.h before you
 * change one. */
static const struct row_field namespace_row_fields[] = {
    ROW_FIELD(namespace_row, name),
    ROW_FIELD(namespace_row, id),
    ROW_FIELD(namespace_row, revision),
    ROW_FIELD(namespace_row, created_at_ms),
    ROW_FIELD(namespace_row, metadata),
    ROW_FIELD_SINCE(2, namespace_row, quotas[QUOTA_BYTES]),
    ROW_FIELD_SINCE(2, namespace_row, quotas[QUOTA_TASKS]),
    ROW_FIELD_SINCE(2, namespace_row, quotas[QUOTA_WRITES]),
    ROW_FIELD_SINCE(3, namespace_row, quotas[QUOTA_ANSWER_BYTES]),
    ROW_ENUM_SINCE(4, namespace_row, mode, NAMESPACE_MODES),
    ROW_FIELD_SINCE(4, namespace_row, imported_revision),
    ROW_FIELD_SINCE(4, namespace_row, numbers_above),
};

static const struct row_field namespace_counters_fields[] = {
    ROW_FIELD(namespace_counters, sessions),
    ROW_FIELD(namespace_counters, sessions_by_status[SESSION_ACTIVE]),
    ROW_FIELD(namespace_counters, sessions_by_status[SESSION_PAUSED]),
    ROW_FIELD(namespace_counters, sessions_by_status[SESSION_CLOSED]),
    ROW_FIELD(namespace_counters, events),
    ROW_FIELD(namespace_counters, items),
    ROW_FIELD(namespace_counters, bytes),
    ROW_FIELD_SINCE(2, namespace_counters, instances),
    ROW_FIELD_SINCE(2, namespace_counters, tasks_by_status[TASK_QUEUED]),
    ROW_FIELD_SINCE(2, namespace_counters, tasks_by_status[TASK_RUNNING]),
    ROW_FIELD_SINCE(2, namespace_counters, tasks_by_status[TASK_SUCCEEDED]),
    ROW_FIELD_SINCE(2, namespace_counters, tasks_by_status[TASK_FAILED]),
    ROW_FIELD_SINCE(2, namespace_counters, tasks_by_status[TASK_CANCELLED]),
    ROW_FIELD_SINCE(3, namespace_counters, answer_bytes),
};

_Static_assert(SESSION_STATUSES == 3, "each status of a session has its count");
_Static_assert(TASK_STATUSES == 5, "each status of a task has its count");

static const struct row_field item_row_fields[] = {
    ROW_FIELD(item_row, key),
    ROW_FIELD(item_row, revision),
    ROW_ENUM(item_row, content, CONTENT_BYTES + 1),
    ROW_FIELD(item_row, content_type),
    ROW_FIELD(item_row, size_bytes),
    ROW_FIELD(item_row, user_id),
    ROW_FIELD(item_row, ttl_ms),
    ROW_FIELD(item_row, created_at_ms),
    ROW_FIELD(item_row, updated_at_ms),
    ROW_FIELD(item_row, expires_at_ms),
    ROW_FIELD(item_row, value),
};

static const struct row_field session_row_fields[] = {
    ROW_FIELD(session_row, id),
    ROW_FIELD(session_row, object_id),
    ROW_FIELD(session_row, agent_id),
    ROW_FIELD(session_row, user_id),
    ROW_ENUM(session_row, status, SESSION_STATUSES),
    ROW_FIELD(session_row, metadata),
    ROW_FIELD(session_row, state),
    ROW_FIELD(session_row, state_bytes),
    ROW_FIELD(session_row, ttl_ms),
    ROW_FIELD(session_row, sliding),
    ROW_ENUM(session_row, write_policy, WRITE_POLICY_OWNER + 1),
    ROW_FIELD(session_row, revision),
    ROW_FIELD(session_row, updated_revision),
    ROW_FIELD(session_row, first_seq),
    ROW_FIELD(session_row, last_seq),
    ROW_FIELD(session_row, next_seq),
    ROW_FIELD(session_row, event_count),
    ROW_FIELD(session_row, event_bytes),
    ROW_FIELD(session_row, log_count),
    ROW_FIELD(session_row, log_bytes),
    ROW_FIELD(session_row, epoch),
    ROW_FIELD(session_row, created_at_ms),
    ROW_FIELD(session_row, updated_at_ms),
    ROW_FIELD(session_row, expires_at_ms),
    ROW_FIELD_SINCE(2, session_row, owner),
    ROW_FIELD_SINCE(2, session_row, owner_epoch),
    ROW_FIELD_SINCE(2, session_row, owner_address),
    ROW_FIELD_SINCE(3, session_row, user_index_revision),
    ROW_FIELD_SINCE(4, session_row, numbers_above),
};

static const struct row_field event_row_fields[] = {
    ROW_FIELD(event_row, seq),           ROW_FIELD(event_row, id),
    ROW_FIELD(event_row, type),          ROW_FIELD(event_row, data),
    ROW_FIELD(event_row, created_at_ms), ROW_FIELD(event_row, prev_seq),
    ROW_FIELD(event_row, log_count),     ROW_FIELD(event_row, log_bytes),
};

static const struct row_field append_row_fields[] = {
    ROW_FIELD(append_row, first_seq),
    ROW_FIELD(append_row, last_seq),
    ROW_FIELD(append_row, duplicate),
    ROW_FIELD(append_row, session_created),
};

static const struct row_field trim_row_fields[] = {
    ROW_FIELD(trim_row, deleted),
    ROW_FIELD(trim_row, first_seq),
    ROW_FIELD(trim_row, last_seq),
};

static const struct row_field prefix_deleted_row_fields[] = {
    ROW_FIELD(prefix_deleted_row, deleted),
    ROW_FIELD(prefix_deleted_row, more),
};

static const struct row_field maintained_row_fields[] = {
    ROW_FIELD(maintained_row, records),
    ROW_FIELD(maintained_row, more),
};

static const struct row_field member_row_fields[] = {
    ROW_FIELD(member_row, id),
    ROW_FIELD(member_row, name),
    ROW_FIELD(member_row, peer_address),
    ROW_FIELD(member_row, api_address),
    ROW_FIELD(member_row, zone),
    ROW_FIELD(member_row, version),
    ROW_ENUM(member_row, wanted, MEMBER_WANTED_KINDS),
    ROW_FIELD(member_row, is_drained),
    ROW_FIELD(member_row, is_forced),
};

static const struct row_field removed_member_row_fields[] = {
    ROW_FIELD(removed_member_row, id),           ROW_FIELD(removed_member_row, name),
    ROW_FIELD(removed_member_row, peer_address), ROW_FIELD(removed_member_row, api_address),
    ROW_FIELD(removed_member_row, is_forced),
    ROW_FIELD_SINCE(2, removed_member_row, temporary_number),
};

static const struct row_field claimed_row_fields[] = {ROW_FIELD(claimed_row, epoch)};

static const struct row_field origin_row_fields[] = {
    ROW_FIELD(origin_row, revision),
    ROW_FIELD(origin_row, numbers_above),
};

static const struct row_field erasure_row_fields[] = {
    ROW_FIELD(erasure_row, id),
    ROW_FIELD(erasure_row, user_id),
    ROW_ENUM(erasure_row, stage, ERASURE_STAGES),
    ROW_FIELD(erasure_row, position),
    ROW_FIELD(erasure_row, requested_at_ms),
    ROW_FIELD(erasure_row, purged_at_ms),
    ROW_FIELD(erasure_row, schedules),
    ROW_FIELD(erasure_row, tasks),
    ROW_FIELD(erasure_row, sessions),
    ROW_FIELD(erasure_row, items),
    ROW_FIELD_SINCE(2, erasure_row, user_hash),
    ROW_FIELD_SINCE(3, erasure_row, next_task),
};

DEFINE_ROW_CODEC(namespace_row)
DEFINE_ROW_CODEC(namespace_counters)
DEFINE_ROW_CODEC(item_row)
DEFINE_ROW_CODEC(session_row)
DEFINE_ROW_CODEC(event_row)
DEFINE_ROW_CODEC(append_row)
DEFINE_ROW_CODEC(trim_row)
DEFINE_ROW_CODEC(prefix_deleted_row)
DEFINE_ROW_CODEC(maintained_row)
DEFINE_ROW_CODEC(member_row)
DEFINE_ROW_CODEC(removed_member_row)
DEFINE_ROW_CODEC(claimed_row)
DEFINE_ROW_CODEC(origin_row)
DEFINE_ROW_CODEC(erasure_row)
