#include "storage/nouns/noun.h"

#include "storage/nouns/erasure.h"
#include "storage/nouns/event.h"
#include "storage/nouns/idempotency.h"
#include "storage/nouns/item.h"
#include "storage/nouns/namespace.h"
#include "storage/nouns/ownership/session_items.h"
#include "storage/nouns/session.h"
#include "storage/nouns/token.h"
#include "storage/state/import_progress.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/instance.h"
#include "storage/tasks/join.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/schedule.h"
#include "storage/tasks/steps/children.h"
#include "storage/tasks/steps/step.h"

/* A deleted namespace's records are purged in the order of this table, which must be the same on
 * all nodes and versions. So only append to the table; never reorder it. */
static const struct noun nouns[] = {
    {
        .name = "item",
        .key = KEY_ITEM,
        .due = DUE_ITEM,
        .is_counted = true,
        .expire = item_expire,
        .is_in_namespace = true,
        .abandon = item_abandon,
    },
    {
        .name = "session",
        .key = KEY_SESSION,
        .due = DUE_SESSION,
        .is_counted = true,
        .expire = session_expire,
        .is_in_namespace = true,
        .abandon = session_abandon,
    },
    {
        .name = "deletion mark of a session",
        .key = KEY_TOMBSTONE,
        .due = DUE_TOMBSTONE,
        .expire = session_forget,
        .is_in_namespace = true,
    },
    {
        .name = "remembered answer",
        .key = KEY_IDEMPOTENCY,
        .due = DUE_IDEMPOTENCY,
        .expire = idempotency_expire,
        .is_in_namespace = true,
    },
    {
        .name = "events",
        .key = KEY_EVENT,
        .purge_kind = PURGE_EVENTS,
        .purge = event_purge,
    },
    {
        .name = "namespace",
        .key = KEY_NAMESPACE,
        .purge_kind = PURGE_NAMESPACE,
        .purge = namespace_purge,
    },
    {
        .name = "task",
        .key = KEY_TASK,
        .due = DUE_TASK,
        .is_counted = true,
        .expire = lifecycle_on_due,
        .is_in_namespace = true,
        .abandon = task_abandon,
    },
    {
        .name = "agent",
        .key = KEY_AGENT,
        .is_in_namespace = true,
        .abandon = agent_abandon,
        .purge_kind = PURGE_AGENT,
        .purge = instance_purge_agent,
    },
    {
        .name = "instance",
        .key = KEY_INSTANCE,
        .due = DUE_INSTANCE,
        .is_counted = true,
        .expire = instance_forget,
        .abandon = instance_abandon,
        .purge_kind = PURGE_HELD,
        .purge = instance_purge_held,
    },
    {
        .name = "schedule",
        .key = KEY_SCHEDULE,
        .is_in_namespace = true,
        .abandon = schedule_abandon,
    },
    {
        .name = "erasure",
        .key = KEY_ERASURE,
        .due = DUE_ERASURE,
        .expire = erasure_forget,
        .is_in_namespace = true,
        .purge_kind = PURGE_USER,
        .purge = erasure_purge,
    },
    {
        .name = "token",
        .key = KEY_TOKEN,
        .due = DUE_TOKEN,
        .expire = token_expire,
    },
    {
        .name = "kept parts of a join",
        .key = KEY_TASK_INDEX,
        .due = DUE_PARTS,
        .expire = join_expire_parts,
    },
    {
        .name = "import",
        .key = KEY_IMPORT,
        .due = DUE_IMPORT,
        .expire = import_expire,
        .is_in_namespace = true,
        .abandon = import_abandon,
    },
    {
        .name = "parked schedules",
        .key = KEY_SCHEDULE,
        .due = DUE_PARKED,
        .expire = schedule_unpark,
    },
    {
        .name = "steps",
        .key = KEY_STEP,
        .purge_kind = PURGE_STEPS,
        .purge = step_purge,
    },
    {
        .name = "children of a task",
        .key = KEY_TASK_INDEX,
        .due = DUE_CHILDREN,
        .expire = children_maintain,
    },
    {
        .name = "items of a session",
        .key = KEY_ITEM,
        .purge_kind = PURGE_ITEMS,
        .purge = session_items_purge,
    },
};

#define NOUNS (sizeof nouns / sizeof *nouns)

const struct noun *noun_due(enum due_kind kind)
{
    for (size_t i = 0; i < NOUNS; i++) {
        if (nouns[i].expire != NULL && nouns[i].due == kind) {
            return &nouns[i];
        }
    }
    return NULL;
}

const struct noun *noun_purged(enum purge_kind kind)
{
    for (size_t i = 0; i < NOUNS; i++) {
        if (nouns[i].purge != NULL && nouns[i].purge_kind == kind) {
            return &nouns[i];
        }
    }
    return NULL;
}

const struct noun *noun_in_namespace(const struct noun *noun)
{
    size_t next = noun == NULL ? 0 : (size_t)(noun - nouns) + 1;

    while (next < NOUNS && !nouns[next].is_in_namespace) {
        next++;
    }
    return next < NOUNS ? &nouns[next] : NULL;
}
