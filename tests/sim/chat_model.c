#include "tests/sim/chat_model.h"

#include <inttypes.h>

#include "base/core/check.h"
#include "storage/schema/result.h"
#include "storage/schema/rows.h"
#include "tests/sim/sim.h"

/* The number at the end of a name; 0 if the name is empty. */
static unsigned number_of(struct slice name)
{
    return name.size == 0 ? 0 : (unsigned)(name.data[name.size - 1] - '0');
}

static bool are_two_users(unsigned a, unsigned b)
{
    return a != 0 && b != 0 && a != b;
}

/* --- The session --- */

static bool is_live(const struct chat *chat, const struct chat_entry *entry)
{
    return chat->is_stored && (chat->expires_ms == 0 || chat->expires_ms > entry->time_ms);
}

static void end_session(struct chat *chat, const struct chat_entry *entry)
{
    if (is_live(chat, entry)) {
        chat->deleted_until_ms = entry->time_ms + LIMIT_TOMBSTONE_MS;
    }
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        struct chat_item *item = &chat->items[i];

        /* Below the level, an item could be written after its session had expired. */
        item->is_doomed |=
            entry->has_rules && (is_live(chat, entry) || item->written_ms < chat->expires_ms);
        chat->is_unknown |= entry->has_rules && item->is_stored && !item->is_doomed;
    }
    chat->is_stored = false;
    chat->is_transferring = false;
}

static enum outcome create_session(struct chat *chat, const struct chat_entry *entry,
                                   const struct session_fields *fields)
{
    const unsigned user = number_of(fields->user_id.value);

    if (is_live(chat, entry)) {
        return are_two_users(chat->user, user) ? OUTCOME_OWNER_DIFFERS
                                               : OUTCOME_PRECONDITION_FAILED;
    }
    if (chat->is_stored) {
        end_session(chat, entry);
    }
    chat->is_stored = true;
    chat->user = user;
    chat->created_ms = entry->time_ms;
    chat->expires_ms = fields->ttl.ms == 0 ? 0 : entry->time_ms + fields->ttl.ms;
    return OUTCOME_CREATED;
}

static bool has_items(const struct chat *chat)
{
    bool has = false;

    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        has |= chat->items[i].is_stored;
    }
    return has;
}

static enum outcome on_session(struct chat *chat, const struct chat_entry *entry,
                               const struct operation *operation)
{
    const struct session_fields *fields = &operation->session.fields;

    if (!chat->is_stored && chat->deleted_until_ms > entry->time_ms) {
        return OUTCOME_DELETED;
    }
    if (operation->kind == OPERATION_SESSION_PUT) {
        return create_session(chat, entry, fields);
    }
    if (!is_live(chat, entry)) {
        return OUTCOME_NOT_FOUND;
    }
    if (operation->kind == OPERATION_SESSION_DELETE) {
        end_session(chat, entry);
        return OUTCOME_NO_CONTENT;
    }
    if (entry->has_rules && chat->user != number_of(fields->user_id.value) && has_items(chat)) {
        chat->is_transferring = true;
    }
    chat->user = number_of(fields->user_id.value);
    chat->expires_ms = fields->ttl.ms == 0 ? 0 : entry->time_ms + fields->ttl.ms;
    return OUTCOME_OK;
}

/* --- Items --- */

static struct chat_item *item_of(struct chat *chat, struct slice key)
{
    const struct slice id = session_item_key_owner(key);
    uint8_t text[LIMIT_ITEM_KEY_BYTES];
    unsigned form = 0;

    while (!slice_starts_with(key, session_item_key_prefix(form, id, text))) {
        form++;
    }
    return &chat->items[form];
}

static bool is_visible(const struct chat *chat, const struct chat_entry *entry,
                       const struct chat_item *item)
{
    return item->is_stored &&
           !(entry->has_rules && chat->is_stored && item->written_ms < chat->created_ms);
}

static enum outcome put_item(struct chat *chat, const struct chat_entry *entry,
                             const struct operation *operation, uint64_t revision)
{
    struct chat_item *item = item_of(chat, operation->item.key);
    const bool exists = is_visible(chat, entry, item);
    const bool has_if_match = operation->preconditions.if_match.kind != CONDITION_NONE;
    const uint8_t value = operation->item.value.data[0];
    unsigned user = number_of(operation->item.user_id.value);

    if (entry->has_rules && !is_live(chat, entry)) {
        return OUTCOME_NOT_FOUND;
    }
    if (has_if_match && !exists) {
        return OUTCOME_PRECONDITION_FAILED;
    }
    if (entry->has_rules && exists && are_two_users(item->user, user) && !has_if_match &&
        value != item->value && user != chat->user) {
        return OUTCOME_OWNER_DIFFERS;
    }
    user = user == 0 && exists ? item->user : user;
    *item = (struct chat_item){true, user, value, entry->time_ms, revision, false};
    return exists ? OUTCOME_OK : OUTCOME_CREATED;
}

static enum outcome get_item(struct chat *chat, const struct chat_entry *entry, struct slice key,
                             const struct operation_result *result)
{
    const struct chat_item *item = item_of(chat, key);
    struct item_row row;

    if (!is_visible(chat, entry, item)) {
        return OUTCOME_NOT_FOUND;
    }
    if (result != NULL && result->row_kind == ROW_VALUE) {
        CHECK(item_row_decode(result->row, &row) == STATUS_OK);
        SIM_EXPECT(entry->sim,
                   number_of(row.user_id) == item->user && row.revision == item->revision,
                   "%.*s has user %u and revision %" PRIu64 ", not %u and %" PRIu64, (int)key.size,
                   (const char *)key.data, number_of(row.user_id), row.revision, item->user,
                   item->revision);
    }
    return OUTCOME_OK;
}

/* --- Tasks --- */

static enum outcome create_task(struct chat *chat, const struct chat_entry *entry,
                                const struct new_task *given)
{
    struct chat_task *task = &chat->tasks[number_of(given->id)];
    struct chat_task *newest = chat->tasks;
    const unsigned user = number_of(given->user_id);

    if (task->position != 0) {
        return are_two_users(task->user, user) ? OUTCOME_OWNER_DIFFERS : OUTCOME_OK;
    }
    if (entry->has_rules && is_live(chat, entry) && are_two_users(chat->user, user)) {
        return OUTCOME_OWNER_DIFFERS;
    }
    for (unsigned i = 0; i < CHAT_TASKS; i++) {
        newest = chat->tasks[i].position > newest->position ? &chat->tasks[i] : newest;
    }
    if (given->when_busy == WHEN_BUSY_REPLACE && newest->position != 0 &&
        !(entry->has_rules && are_two_users(newest->user, user))) {
        newest->user = user;
        return OUTCOME_OK;
    }
    *task = (struct chat_task){++chat->last_position, user};
    return OUTCOME_CREATED;
}

/* --- Commands --- */

/* @result is NULL if the command was refused, as it then has no result for each operation. */
static enum outcome execute(struct chat *chat, const struct chat_entry *entry,
                            const struct operation *operation, uint64_t revision,
                            const struct operation_result *result)
{
    switch (operation->kind) {
    case OPERATION_ITEM_PUT:
        return put_item(chat, entry, operation, revision);
    case OPERATION_ITEM_GET:
        return get_item(chat, entry, operation->item.key, result);
    case OPERATION_TASKS_CREATE:
        return create_task(chat, entry, operation->tasks.tasks);
    case OPERATION_USER_ERASE:
        chat->is_erasing[number_of(operation->erasure.user_id)] = true;
        return OUTCOME_ACCEPTED;
    default:
        return on_session(chat, entry, operation);
    }
}

void chat_model_execute(struct chat *chat, const struct chat_entry *entry,
                        const struct command *command, struct slice bytes)
{
    chat->is_unknown |= chat->is_unsettled;

    struct chat next = *chat;
    struct operation_result result;
    struct result whole;

    CHECK(result_decode(bytes, &whole) == STATUS_OK && result_next(&whole.operations, &result));
    if (chat->is_unknown || result.outcome == OUTCOME_STORAGE_FULL ||
        result.outcome == OUTCOME_DEFERRED) {
        return;
    }
    const bool is_refused = result_is_refusal(&result);
    const uint32_t n = is_refused ? whole.failed_operation + 1 : command->n_operations;

    for (uint32_t i = 0; i < n && !next.is_unknown; i++) {
        const struct operation *operation = &command->operations[i];
        const enum outcome wanted =
            execute(&next, entry, operation, whole.revision, is_refused ? NULL : &result);
        const bool goes_on = outcome_is_success(wanted) || operation->kind == OPERATION_ITEM_GET;
        const bool is_as_wanted = is_refused && i + 1 < n ? goes_on : result.outcome == wanted;

        SIM_EXPECT(entry->sim, is_as_wanted,
                   "operation %u of kind %u on %.*s gives outcome %u, not %u", i,
                   (unsigned)operation->kind, (int)command->caller.size,
                   (const char *)command->caller.data, (unsigned)result.outcome, (unsigned)wanted);
        (void)result_next(&whole.operations, &result); /* The last result stays. */
    }
    if (!is_refused) {
        *chat = next;
    }
}

/* --- Maintenance --- */

static void purge_items(struct chat *chat)
{
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        struct chat_item *item = &chat->items[i];

        chat->is_unsettled |= item->is_doomed || chat->is_transferring;
        if (item->is_doomed || (chat->is_transferring && item->written_ms < chat->created_ms)) {
            *item = (struct chat_item){};
        } else if (chat->is_transferring) {
            item->user = chat->user;
        }
    }
    chat->is_transferring = false;
}

static void erase(struct chat *chat, const struct chat_entry *entry, unsigned user)
{
    const bool has_session = chat->is_stored && chat->user == user;

    for (unsigned i = 0; i < CHAT_TASKS; i++) {
        if (chat->tasks[i].user == user ||
            (entry->has_rules && has_session && chat->tasks[i].user == 0)) {
            chat->tasks[i] = (struct chat_task){};
        }
    }
    if (has_session) {
        end_session(chat, entry);
    }
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        chat->items[i].is_doomed |= chat->items[i].user == user;
    }
    purge_items(chat);
    chat->is_erasing[user] = false;
}

void chat_model_maintain(struct chat *chat, const struct chat_entry *entry, bool is_last,
                         bool is_ordered)
{
    const bool may_expire = chat->is_stored && chat->expires_ms != 0;

    if (chat->is_stored && !is_live(chat, entry)) {
        end_session(chat, entry);
        chat->is_unsettled = true;
    }
    purge_items(chat);
    for (unsigned user = 1; user <= CHAT_USERS; user++) {
        if (chat->is_erasing[user]) {
            /* The result depends on whether the erasure or the expiry reaches the session first. */
            chat->is_unknown |= may_expire && !is_ordered;
            chat->is_unsettled = true;
            erase(chat, entry, user);
        }
    }
    chat->is_unsettled &= !is_last;
}
