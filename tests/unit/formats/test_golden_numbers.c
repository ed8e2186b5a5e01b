/* Each number that is stored or sent is what it was. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/members/membership.h"
#include "raft/model/frame.h"
#include "storage/archive/repository/object.h"
#include "storage/schema/entry.h"
#include "storage/schema/import/record.h"
#include "storage/schema/import/rows.h"
#include "storage/schema/keys.h"
#include "storage/schema/tasks/result.h"
#include "storage/snapshot/image.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"
#include "tests/lib/base/golden.h"

struct number {
    const char *name;
    unsigned value;
};

#define NUMBER(name)                                                                               \
    {                                                                                              \
#name, name                                                                                \
    }

#define OPERATION_KIND(number, name, ...) NUMBER(OPERATION_##name),
static const struct number operation_kinds[] = {NUMBER(OPERATION_NONE),
                                                OPERATION_LIST(OPERATION_KIND)};

static const struct number condition_kinds[] = {
    NUMBER(CONDITION_NONE),
    NUMBER(CONDITION_ANY),
    NUMBER(CONDITION_TAGS),
};

static const struct number ttl_kinds[] = {
    NUMBER(TTL_ABSENT),
    NUMBER(TTL_CLEAR),
    NUMBER(TTL_SET),
};

static const struct number content_kinds[] = {
    NUMBER(CONTENT_JSON),
    NUMBER(CONTENT_BYTES),
};

static const struct number field_kinds[] = {
    NUMBER(FIELD_ABSENT),
    NUMBER(FIELD_NULL),
    NUMBER(FIELD_SET),
};

static const struct number session_statuses[] = {
    NUMBER(SESSION_ACTIVE),
    NUMBER(SESSION_PAUSED),
    NUMBER(SESSION_CLOSED),
};

static const struct number write_policies[] = {
    NUMBER(WRITE_POLICY_ANY),
    NUMBER(WRITE_POLICY_OWNER),
};

static const struct number members_wanted[] = {
    NUMBER(MEMBER_AS_IS), NUMBER(MEMBER_VOTER), NUMBER(MEMBER_STANDBY),
    NUMBER(MEMBER_SPARE), NUMBER(MEMBER_AUTO),  NUMBER(MEMBER_TEMPORARY),
};

static const struct number row_kinds[] = {
    NUMBER(ROW_NONE),      NUMBER(ROW_SESSION),    NUMBER(ROW_ITEM),
    NUMBER(ROW_APPEND),    NUMBER(ROW_TRIM),       NUMBER(ROW_PREFIX_DELETED),
    NUMBER(ROW_NAMESPACE), NUMBER(ROW_MAINTAINED), NUMBER(ROW_SKIPPED),
    NUMBER(ROW_MISSING),   NUMBER(ROW_VALUE),      NUMBER(ROW_SESSION_STATE),
    NUMBER(ROW_AGENT),     NUMBER(ROW_INSTANCE),   NUMBER(ROW_POLLED),
    NUMBER(ROW_TASKS),     NUMBER(ROW_TASK),       NUMBER(ROW_RETRIED),
    NUMBER(ROW_CLAIMED),   NUMBER(ROW_SCHEDULE),   NUMBER(ROW_ERASURE),
    NUMBER(ROW_TOKEN),     NUMBER(ROW_ISSUER),     NUMBER(ROW_BULK),
    NUMBER(ROW_IMPORT),    NUMBER(ROW_STEP),
};

static const struct number change_actions[] = {
    NUMBER(CHANGE_PUT),    NUMBER(CHANGE_DELETE), NUMBER(CHANGE_TOUCH),
    NUMBER(CHANGE_APPEND), NUMBER(CHANGE_TRIM),   NUMBER(CHANGE_IMPORT),
};

static const struct number change_resources[] = {
    NUMBER(RESOURCE_ITEM),      NUMBER(RESOURCE_SESSION),  NUMBER(RESOURCE_EVENTS),
    NUMBER(RESOURCE_NAMESPACE), NUMBER(RESOURCE_AGENT),    NUMBER(RESOURCE_INSTANCE),
    NUMBER(RESOURCE_TASK),      NUMBER(RESOURCE_SCHEDULE),
};

static const struct number key_kinds[] = {
    NUMBER(KEY_HEADER),
    NUMBER(KEY_NAMESPACE),
    NUMBER(KEY_NAMESPACE_ID),
    NUMBER(KEY_COUNTERS),
    NUMBER(KEY_SESSION),
    NUMBER(KEY_SESSION_INDEX),
    NUMBER(KEY_TOMBSTONE),
    NUMBER(KEY_EVENT),
    NUMBER(KEY_EVENT_ID),
    NUMBER(KEY_ITEM),
    NUMBER(KEY_IDEMPOTENCY),
    NUMBER(KEY_CHANGE),
    NUMBER(KEY_DUE),
    NUMBER(KEY_PURGE),
    NUMBER(KEY_MEMBER),
    NUMBER(KEY_SESSION_STATE),
    NUMBER(KEY_REMOVED_MEMBER),
    NUMBER(KEY_ORIGIN),
    NUMBER(KEY_AGENT),
    NUMBER(KEY_AGENT_COUNTS),
    NUMBER(KEY_INSTANCE),
    NUMBER(KEY_LEASE),
    NUMBER(KEY_TASK),
    NUMBER(KEY_TASK_TEXT),
    NUMBER(KEY_TASK_INDEX),
    NUMBER(KEY_TASK_READY),
    NUMBER(KEY_LANE),
    NUMBER(KEY_LANE_TASK),
    NUMBER(KEY_HELD_TASKS),
    NUMBER(KEY_SCHEDULE),
    NUMBER(KEY_SCHEDULE_DUE),
    NUMBER(KEY_ERASURE),
    NUMBER(KEY_TOKEN),
    NUMBER(KEY_TOKEN_HASH),
    NUMBER(KEY_ISSUER),
    NUMBER(KEY_ISSUERS),
    NUMBER(KEY_ORDERED_EVENT_ID),
    NUMBER(KEY_JUMP),
    NUMBER(KEY_IMPORT),
    NUMBER(KEY_STEP),
    NUMBER(KEY_REPLACEMENTS),
};

static const struct number task_attributes[] = {
    NUMBER(TASK_BY_NONE),        NUMBER(TASK_BY_AGENT),   NUMBER(TASK_BY_SESSION),
    NUMBER(TASK_BY_USER),        NUMBER(TASK_BY_BLOCKED), NUMBER(TASK_BY_AGENT_STATUS),
    NUMBER(TASK_BY_KEEPER),      NUMBER(TASK_BY_PARENT),  NUMBER(TASK_BY_PARENT_ACTIVE),
    NUMBER(TASK_BY_PARENT_KEPT),
};

static const struct number kinds_of_steps[] = {NUMBER(STEP_KIND_STEP), NUMBER(STEP_KIND_WAIT)};

static const struct number statuses_of_steps[] = {NUMBER(STEP_DONE), NUMBER(STEP_FAILED),
                                                  NUMBER(STEP_WAITING), NUMBER(STEP_TIMED_OUT)};

static const struct number task_texts[] = {
    NUMBER(TASK_PAYLOAD),
    NUMBER(TASK_PROGRESS),
    NUMBER(TASK_RESULT),
    NUMBER(TASK_ATTEMPTS),
};

static const struct number bulk_actions[] = {
    NUMBER(BULK_RETRY),
    NUMBER(BULK_CANCEL),
    NUMBER(BULK_PURGE),
};

static const struct number task_statuses[] = {
    NUMBER(TASK_QUEUED), NUMBER(TASK_RUNNING),   NUMBER(TASK_SUCCEEDED),
    NUMBER(TASK_FAILED), NUMBER(TASK_CANCELLED),
};

static const struct number task_places[] = {
    NUMBER(PLACE_NONE),
    NUMBER(PLACE_LANE),
    NUMBER(PLACE_READY),
};

static const struct number when_busy[] = {
    NUMBER(WHEN_BUSY_QUEUE),
    NUMBER(WHEN_BUSY_REPLACE),
    NUMBER(WHEN_BUSY_INTERRUPT),
    NUMBER(WHEN_BUSY_REJECT),
};

static const struct number polled_kinds[] = {
    NUMBER(POLLED_TASK),
    NUMBER(POLLED_CANCELLED),
    NUMBER(POLLED_GONE),
};

static const struct number index_attributes[] = {
    NUMBER(INDEX_NONE),
    NUMBER(INDEX_AGENT),
    NUMBER(INDEX_USER),
    NUMBER(INDEX_STATUS),
};

static const struct number index_sorts[] = {
    NUMBER(INDEX_CREATED),
    NUMBER(INDEX_UPDATED),
};

static const struct number namespace_modes[] = {
    NUMBER(NAMESPACE_OPEN),
    NUMBER(NAMESPACE_READ_ONLY),
    NUMBER(NAMESPACE_IMPORTING),
};

static const struct number erasure_stages[] = {
    NUMBER(ERASURE_SCHEDULES), NUMBER(ERASURE_TASKS),  NUMBER(ERASURE_SESSIONS),
    NUMBER(ERASURE_ITEMS),     NUMBER(ERASURE_EVENTS),
};

static const struct number import_kinds[] = {
    NUMBER(IMPORT_AGENT),    NUMBER(IMPORT_SESSION), NUMBER(IMPORT_EVENT),
    NUMBER(IMPORT_EVENT_ID), NUMBER(IMPORT_ITEM),    NUMBER(IMPORT_TASK),
    NUMBER(IMPORT_SCHEDULE), NUMBER(IMPORT_ERASURE), NUMBER(IMPORT_DELETED_SESSION),
    NUMBER(IMPORT_ANSWER),   NUMBER(IMPORT_STEP),
};

static const struct number import_modes[] = {
    NUMBER(IMPORT_CREATE),
    NUMBER(IMPORT_REPLACE),
    NUMBER(IMPORT_MERGE),
};

static const struct number import_statuses[] = {
    NUMBER(IMPORT_RUNNING),
    NUMBER(IMPORT_DONE),
    NUMBER(IMPORT_DISCARDED_BY_REQUEST),
    NUMBER(IMPORT_DISCARDED_IDLE),
    NUMBER(IMPORT_DISCARDED_BY_ERASURE),
};

static const struct number import_skips[] = {
    NUMBER(IMPORT_SKIP_NONE),    NUMBER(IMPORT_SKIP_EXISTS), NUMBER(IMPORT_SKIP_CHANGED),
    NUMBER(IMPORT_SKIP_EXPIRED), NUMBER(IMPORT_SKIP_QUOTA),  NUMBER(IMPORT_SKIP_TOO_LARGE),
};

static const struct number due_kinds[] = {
    NUMBER(DUE_ITEM),  NUMBER(DUE_SESSION),  NUMBER(DUE_TOMBSTONE), NUMBER(DUE_IDEMPOTENCY),
    NUMBER(DUE_TASK),  NUMBER(DUE_INSTANCE), NUMBER(DUE_ERASURE),   NUMBER(DUE_TOKEN),
    NUMBER(DUE_PARTS), NUMBER(DUE_IMPORT),   NUMBER(DUE_PARKED),    NUMBER(DUE_CHILDREN),
};

static const struct number purge_kinds[] = {
    NUMBER(PURGE_EVENTS), NUMBER(PURGE_NAMESPACE), NUMBER(PURGE_HELD),  NUMBER(PURGE_AGENT),
    NUMBER(PURGE_USER),   NUMBER(PURGE_STEPS),     NUMBER(PURGE_ITEMS),
};

static const struct number owner_conflicts[] = {
    NUMBER(OWNER_DIFFERS_ID),
    NUMBER(OWNER_DIFFERS_SESSION),
    NUMBER(OWNER_DIFFERS_ITEM),
};

static const struct number image_kinds[] = {
    NUMBER(IMAGE_HEADER),
    NUMBER(IMAGE_BLOCK),
    NUMBER(IMAGE_TRAILER),
};

static const struct number object_kinds[] = {
    NUMBER(OBJECT_SEGMENT),
    NUMBER(OBJECT_DELTA),
    NUMBER(OBJECT_PARENT),
};

static const struct number object_codecs[] = {
    NUMBER(OBJECT_PLAIN),
    NUMBER(OBJECT_ZSTD),
};

static const struct number frame_types[] = {
    NUMBER(FRAME_NONE),
    NUMBER(FRAME_HELLO),
    NUMBER(FRAME_WELCOME),
    NUMBER(FRAME_REFUSED),
    NUMBER(FRAME_BOOTSTRAP_PREPARE),
    NUMBER(FRAME_BOOTSTRAP_PREPARED),
    NUMBER(FRAME_BOOTSTRAP_COMMIT),
    NUMBER(FRAME_BOOTSTRAP_COMMITTED),
    NUMBER(FRAME_FORWARD),
    NUMBER(FRAME_FORWARD_REFUSED),
    NUMBER(FRAME_READ_ASK),
    NUMBER(FRAME_READ_ANSWER),
    NUMBER(FRAME_READ_PROBE),
    NUMBER(FRAME_READ_TERM),
    NUMBER(FRAME_STATUS),
    NUMBER(FRAME_MARKS),
    NUMBER(FRAME_CHANGE_ASK),
    NUMBER(FRAME_CHANGE_ANSWER),
    NUMBER(FRAME_JOIN_OFFER),
    NUMBER(FRAME_JOIN_ANSWER),
    NUMBER(FRAME_STATE_ASK),
    NUMBER(FRAME_STATE_OFFER),
    NUMBER(FRAME_STATE_PULL),
    NUMBER(FRAME_STATE_PIECE),
    NUMBER(FRAME_READ_ANSWER_TIMED),
    NUMBER(FRAME_LEASES),
    NUMBER(FRAME_DRAFT_ADD),
    NUMBER(FRAME_DRAFT_ADDED),
    NUMBER(FRAME_DRAFT_PARTS),
    NUMBER(FRAME_DRAFT_KNOWN),
    NUMBER(FRAME_DRAFT_PULL),
    NUMBER(FRAME_DRAFTS_LIST),
    NUMBER(FRAME_MESSAGE),
    NUMBER(FRAME_JOIN_OFFER_KEYS),
    NUMBER(FRAME_CHANGE_ASK_INVITED),
    NUMBER(FRAME_BACKLOG),
    NUMBER(FRAME_STEPS_ASK),
    NUMBER(FRAME_STEPS),
    NUMBER(FRAME_STATUS_STEPS),
    NUMBER(FRAME_SURVEY_ASK),
    NUMBER(FRAME_SURVEY_ANSWER),
    NUMBER(FRAME_BACKUP_ASK),
    NUMBER(FRAME_STATE_WATCH),
    NUMBER(FRAME_STATE_WORKING),
    NUMBER(FRAME_DUTIES_RETENTION),
    NUMBER(FRAME_CONDITION_HISTORY),
};

static const struct number frame_backups[] = {
    NUMBER(BACKUP_RECENT),
    NUMBER(BACKUP_ANY),
    NUMBER(BACKUP_BEGUN),
};

static const struct number frame_purposes[] = {
    NUMBER(PURPOSE_RAFT),      NUMBER(PURPOSE_CONTROL), NUMBER(PURPOSE_BULK),
    NUMBER(PURPOSE_BOOTSTRAP), NUMBER(PURPOSE_JOIN),
};

static const struct number frame_identities[] = {
    NUMBER(IDENTITY_EMPTY),
    NUMBER(IDENTITY_PENDING),
    NUMBER(IDENTITY_MEMBER),
};

static const struct number refusals[] = {
    NUMBER(REFUSAL_NOT_LEADER),
    NUMBER(REFUSAL_TERM),
    NUMBER(REFUSAL_BUSY),
    NUMBER(REFUSAL_INVALID),
};

static const struct number member_change_kinds[] = {
    NUMBER(MEMBER_CHANGE_ADD),
    NUMBER(MEMBER_CHANGE_ROLE),
    NUMBER(MEMBER_CHANGE_REMOVE),
    NUMBER(MEMBER_CHANGE_DRAIN),
    NUMBER(MEMBER_CHANGE_UNDRAIN),
    NUMBER(MEMBER_CHANGE_TRANSFER),
    NUMBER(MEMBER_CHANGE_UPDATE),
    NUMBER(MEMBER_CHANGE_RESTART),
    NUMBER(MEMBER_CHANGE_REPLACE),
    NUMBER(MEMBER_CHANGE_ACCEPT_TIME),
    /* Reserved. */
    {"MEMBER_CHANGE_REPAIR_LOG", 9},
    {"MEMBER_CHANGE_REPAIR_STATE", 10},
};

static const struct number member_reasons[] = {
    NUMBER(MEMBER_REASON_NONE),          NUMBER(MEMBER_REASON_UNKNOWN),
    NUMBER(MEMBER_REASON_UNREACHABLE),   NUMBER(MEMBER_REASON_NAME_TAKEN),
    NUMBER(MEMBER_REASON_ADDRESS_TAKEN), NUMBER(MEMBER_REASON_OTHER_CLUSTER),
    NUMBER(MEMBER_REASON_NOT_JOINING),   NUMBER(MEMBER_REASON_VERSION),
    NUMBER(MEMBER_REASON_CLOCK),         NUMBER(MEMBER_REASON_REMOVED),
    NUMBER(MEMBER_REASON_TOO_MANY),      NUMBER(MEMBER_REASON_LAST_VOTER),
    NUMBER(MEMBER_REASON_QUORUM),        NUMBER(MEMBER_REASON_INCOMPLETE),
    NUMBER(MEMBER_REASON_UNHEALTHY),     NUMBER(MEMBER_REASON_ROLE),
    NUMBER(MEMBER_REASON_DRAINED),       NUMBER(MEMBER_REASON_BUSY),
    NUMBER(MEMBER_REASON_RUNNING),       NUMBER(MEMBER_REASON_TEMPORARY),
};

static const struct number membership_verdicts[] = {
    NUMBER(MEMBERSHIP_DONE),
    NUMBER(MEMBERSHIP_UNDER_WAY),
    NUMBER(MEMBERSHIP_MAY),
    NUMBER(MEMBERSHIP_REFUSED),
};
#define OUTCOME_NUMBER(number, name, status, problem) NUMBER(OUTCOME_##name),
static const struct number outcomes[] = {OUTCOME_LIST(OUTCOME_NUMBER)};

#define STATUS_NUMBER(number, name, text) NUMBER(STATUS_##name),
static const struct number statuses[] = {STATUS_LIST(STATUS_NUMBER)};

static const struct number entry_flags[] = {
    NUMBER(ENTRY_FLAG_STORAGE_FULL),
    NUMBER(ENTRY_FLAG_NEW_LEADER),
    NUMBER(ENTRY_FLAG_CLOSED),
};

/* All of an enum, whose last member says how many it has; or of one that does not say so. */
#define ALL(numbers, count)                                                                        \
    {                                                                                              \
        numbers, sizeof(numbers) / sizeof((numbers)[0]), count                                     \
    }
#define SOME(numbers) ALL(numbers, sizeof(numbers) / sizeof((numbers)[0]))

static const struct {
    const struct number *numbers;
    size_t n;
    size_t count;
} lists[] = {
    SOME(operation_kinds),
    SOME(condition_kinds),
    SOME(ttl_kinds),
    SOME(content_kinds),
    SOME(field_kinds),
    ALL(session_statuses, SESSION_STATUSES),
    SOME(write_policies),
    ALL(members_wanted, MEMBER_WANTED_KINDS),
    ALL(outcomes, OUTCOMES),
    ALL(row_kinds, ROW_KINDS),
    SOME(change_actions),
    SOME(change_resources),
    SOME(key_kinds),
    SOME(task_attributes),
    ALL(task_texts, TASK_TEXTS),
    ALL(kinds_of_steps, STEP_KINDS),
    ALL(statuses_of_steps, STEP_STATUSES),
    ALL(bulk_actions, BULK_ACTIONS),
    ALL(task_statuses, TASK_STATUSES),
    ALL(task_places, TASK_PLACES),
    ALL(when_busy, WHEN_BUSY_KINDS),
    ALL(polled_kinds, POLLED_KINDS),
    ALL(index_attributes, INDEX_ATTRIBUTES),
    ALL(index_sorts, INDEX_SORTS),
    ALL(erasure_stages, ERASURE_STAGES),
    ALL(namespace_modes, NAMESPACE_MODES),
    SOME(import_kinds),
    ALL(import_modes, IMPORT_MODES),
    ALL(import_statuses, IMPORT_STATUSES),
    ALL(import_skips, IMPORT_SKIPS),
    SOME(due_kinds),
    SOME(purge_kinds),
    SOME(owner_conflicts),
    SOME(image_kinds),
    SOME(object_kinds),
    SOME(object_codecs),
    SOME(entry_flags),
    SOME(statuses),
    ALL(frame_types, FRAME_TYPES - 3), /* The numbers 36, 40 and 47 are reserved. */
    ALL(frame_backups, BACKUP_BEGUN + 1),
    SOME(frame_purposes),
    SOME(frame_identities),
    SOME(refusals),
    ALL(member_change_kinds, MEMBER_CHANGE_KINDS),
    ALL(member_reasons, MEMBER_REASONS),
    ALL(membership_verdicts, FRAME_VERDICTS),
};

static void each_number_is_what_it_was(void **state)
{

    (void)state;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        assert_int_equal(lists[i].n, lists[i].count); /* Else one is missing in this file. */
        for (size_t j = 0; j < lists[i].n; j++) {
            const struct number *number = &lists[i].numbers[j];
            uint8_t value = (uint8_t)number->value;

            assert_int_equal(value, number->value);
            golden_check(number->name, slice_of(&value, sizeof value));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_number_is_what_it_was)};

    golden_open("numbers.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
