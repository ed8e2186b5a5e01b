/* Exports the stored responses of a namespace (idempotency.h).
 *
 * The nodes keep a response for a day, even if it describes a session that has ended since, or a
 * user who was erased. An export can be kept for much longer, so it has 204 in the place of such a
 * result. The key is still exported, so that a repeated request is not executed again. */
#include <stdlib.h>

#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/export/walk.h"
#include "storage/nouns/erasure.h"
#include "storage/nouns/idempotency.h"
#include "storage/nouns/tombstone.h"
#include "storage/schema/session_item_key.h"
#include "storage/schema/tasks/result.h"
#include "storage/state/item_session.h"

struct answers {
    struct export_walk *walk;
    uint64_t *erased_ms;  /* By erasure_hash_user(): the end of the last erasure; 0: none. */
    uint64_t created_ms;  /* Of the current response. */
    bool is_deleted;      /* Its current result describes deleted data. */
    struct buffer result; /* The current response, unpacked. */
    struct buffer kept;   /* The same, without deleted data. */
    struct buffer stored; /* The record that holds @kept. */
};

static bool note_erasure(void *data, const struct erasure_row *row)
{
    uint64_t *erased_ms = data;
    const uint64_t end_ms = row->purged_at_ms != 0 ? row->purged_at_ms : UINT64_MAX;
    const uint64_t hash = row->user_id.size > 0 ? erasure_hash_user(row->user_id) : row->user_hash;

    if (hash != 0 && hash < ERASURE_HASHES && end_ms > erased_ms[hash]) {
        erased_ms[hash] = end_ms;
    }
    return true;
}

/* --- Finding deleted data in a result --- */

/* Either id can be empty. */
static enum status examine_owners(struct answers *answers, struct slice user_id,
                                  struct slice session_id)
{
    const struct export_walk *walk = answers->walk;
    struct session_deletion deletion;
    enum status status = STATUS_NOT_FOUND;

    if (user_id.size > 0 && answers->erased_ms[erasure_hash_user(user_id)] >= answers->created_ms) {
        status = STATUS_OK;
    } else if (grammar_is_id(session_id)) {
        status = tombstone_find(walk->view->txn, walk->namespace_id, session_id, walk->view->now_ms,
                                &deletion);
    }
    answers->is_deleted |= status == STATUS_OK;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* An expired session leaves no tombstone, and its id can be used again. */
static enum status examine_session(struct answers *answers, const struct session_row *described)
{
    struct view *view = answers->walk->view;
    struct session_row row;
    enum status status =
        session_row_read(view->txn, answers->walk->namespace_id, described->id, &row);

    answers->is_deleted |= status != STATUS_OK || row.created_at_ms != described->created_at_ms ||
                           view_has_expired(view, row.expires_at_ms);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* An erasure finds a task by its user, or else through its session. */
static enum status examine_task(struct answers *answers, const struct task_row *task)
{
    return examine_owners(answers, task->user_id,
                          task->user_id.size > 0 ? slice_of(NULL, 0) : task->session_id);
}

static enum status examine_tasks(struct answers *answers, enum row_kind kind, struct slice list)
{
    struct created_task created;
    struct polled polled;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && kind == ROW_TASKS && created_next(&list, &created)) {
        status = examine_task(answers, &created.row);
    }
    while (status == STATUS_OK && kind == ROW_POLLED && polled_next(&list, &polled)) {
        status = polled.kind == POLLED_TASK ? examine_task(answers, &polled.row) : STATUS_OK;
    }
    return status;
}

/* An import does not decode the rows in a response, so an edited file can bring any bytes. */
static enum status unreadable(struct answers *answers)
{
    answers->is_deleted = true;
    return STATUS_OK;
}

static enum status examine(struct answers *answers, enum row_kind kind, struct slice row)
{
    const struct slice none = slice_of(NULL, 0);
    struct schedule_row schedule;
    struct erasure_row erasure;
    struct session_row session;
    struct new_task template;
    struct item_row item;
    struct task_row task;

    switch (kind) {
    case ROW_SESSION:
    case ROW_SESSION_STATE:
        return session_row_decode(row, &session) == STATUS_OK && grammar_is_id(session.id)
                   ? examine_session(answers, &session)
                   : unreadable(answers);
    case ROW_ITEM:
    case ROW_VALUE:
        return item_row_decode(row, &item) == STATUS_OK
                   ? examine_owners(answers, item.user_id, session_item_key_owner(item.key))
                   : unreadable(answers);
    case ROW_TASK:
        return task_row_decode(row, &task) == STATUS_OK ? examine_task(answers, &task)
                                                        : unreadable(answers);
    case ROW_TASKS:
    case ROW_POLLED:
        return examine_tasks(answers, kind, row);
    case ROW_SCHEDULE:
        return schedule_row_decode(row, &schedule) == STATUS_OK &&
                       new_task_decode(schedule.task, &template) == STATUS_OK
                   ? examine_owners(answers, template.user_id, none)
                   : unreadable(answers);
    case ROW_ERASURE:
        return erasure_row_decode(row, &erasure) == STATUS_OK
                   ? examine_owners(answers, erasure.user_id, none)
                   : unreadable(answers);
    default:
        return STATUS_OK;
    }
}

/* --- Exporting --- */

/* Copy answers->result to answers->kept, and set *@differs if a result was replaced. */
static enum status leave_out_deleted(struct answers *answers, bool *differs)
{
    static const struct operation_result no_content = {.outcome = OUTCOME_NO_CONTENT};
    struct operation_result operation;
    struct result result;
    enum status status = result_decode(buffer_slice(&answers->result), &result);

    if (status != STATUS_OK) {
        return status;
    }
    buffer_clear(&answers->kept);
    result_begin(&answers->kept, result.revision, result.failed_operation);
    while (status == STATUS_OK && result_next(&result.operations, &operation)) {
        answers->is_deleted = false;
        status = examine(answers, operation.row_kind, operation.row);
        result_add(&answers->kept, answers->is_deleted ? &no_content : &operation);
        *differs |= answers->is_deleted;
    }
    result_finish(&answers->kept, result.n_operations);
    return status;
}

static enum status take_answer(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_ANSWER, .answer.stored = payload};
    struct answers *answers = data;
    struct idempotency_record stored;
    uint64_t namespace_id;
    bool differs = false;
    enum status status = key_parse_id_name(key, KEY_IDEMPOTENCY, &namespace_id, &record.answer.key)
                             ? idempotency_decode(payload, &stored)
                             : STATUS_CORRUPT;

    if (status != STATUS_OK || view_has_expired(answers->walk->view, stored.expires_at_ms)) {
        return status;
    }
    record.answer.expires_at_ms = stored.expires_at_ms;
    answers->created_ms = stored.expires_at_ms - LIMIT_IDEMPOTENCY_MS;
    buffer_clear(&answers->result);
    status = idempotency_result(&stored, &answers->result);
    if (status == STATUS_OK) {
        status = leave_out_deleted(answers, &differs);
    }
    if (status == STATUS_OK && differs) {
        stored.result = buffer_slice(&answers->kept);
        stored.is_packed = false;
        buffer_clear(&answers->stored);
        idempotency_encode(&stored, &answers->stored);
        record.answer.stored = buffer_slice(&answers->stored);
    }
    return status == STATUS_OK ? export_walk_add(answers->walk, &record) : status;
}

enum status export_walk_answers(struct export_walk *walk)
{
    struct answers answers = {.walk = walk,
                              .erased_ms = memory_new_zeroed(ERASURE_HASHES, sizeof(uint64_t))};
    enum status status =
        erasure_walk(walk->view->txn, walk->namespace_id, note_erasure, answers.erased_ms);

    if (status == STATUS_OK) {
        status =
            export_walk_records(walk->view, key_prefix_of_id(KEY_IDEMPOTENCY, walk->namespace_id),
                                take_answer, &answers);
    }
    free(answers.erased_ms);
    buffer_close(&answers.result);
    buffer_close(&answers.kept);
    buffer_close(&answers.stored);
    return status;
}
