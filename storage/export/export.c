#include "storage/export/export.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/export/walk.h"
#include "storage/nouns/tombstone.h"
#include "storage/state/expiry.h"
#include "storage/state/item_record.h"
#include "storage/state/item_session.h"
#include "storage/tasks/join.h"

/* Output is passed to the write callback in chunks of about this size. They are small, so that a
 * rate-limiting callback can sleep between them. */
#define PIECE_BYTES (64u << 10)

/* --- Writing the file --- */

static enum status pass_on(struct export_walk *walk)
{
    enum status status = walk->options->write(walk->options->data, buffer_slice(&walk->text));

    walk->has_write_failed = status != STATUS_OK;
    buffer_clear(&walk->text);
    return status;
}

static void add_to_digest(struct export_walk *walk)
{
    CHECK(EVP_DigestUpdate(walk->digest, walk->text.data, walk->text.size) == 1);
}

static void end_line(struct export_walk *walk)
{
    buffer_append_byte(&walk->text, '\n');
    walk->lines++;
}

enum status export_walk_add(struct export_walk *walk, const struct import_record *record)
{
    export_record_write(record, &walk->text);
    end_line(walk);
    if (walk->text.size < PIECE_BYTES) {
        return STATUS_OK;
    }
    add_to_digest(walk);
    return pass_on(walk);
}

static void add_header(struct export_walk *walk, const struct namespace_row *row)
{
    const char *cluster_id = walk->options->cluster_id;
    struct export_header header = {
        .name = row->name,
        .metadata = row->metadata,
        .cluster_id = slice_of_string(cluster_id == NULL ? "" : cluster_id),
        .revision = walk->view->state->revision,
        .time_ms = walk->view->state->time_ms,
        .is_read_only = row->mode == NAMESPACE_READ_ONLY,
    };

    memcpy(header.quotas, row->quotas, sizeof header.quotas);
    export_header_write(&header, &walk->text);
    end_line(walk);
}

static enum status add_end(struct export_walk *walk)
{
    struct export_end end = {.lines = walk->lines};

    add_to_digest(walk);
    CHECK(EVP_DigestFinal_ex(walk->digest, end.sha256, NULL) == 1);
    export_end_write(&end, &walk->text);
    end_line(walk);
    return pass_on(walk);
}

/* --- Scanning records by key prefix --- */

enum status export_walk_records(struct view *view, struct key prefix, export_take_cb take,
                                void *data)
{
    struct cursor *cursor;
    struct slice payload;
    struct slice key;
    enum status status = cursor_open(view->txn, &cursor);
    enum status step;

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&prefix));
    step = cursor_seek(cursor, key_slice(&prefix), &key, &payload);
    while (step == STATUS_OK && (status = take(data, key, payload)) == STATUS_OK) {
        step = cursor_next(cursor, &key, &payload);
    }
    cursor_close(cursor);
    return step == STATUS_OK || step == STATUS_END ? status : step;
}

static enum status add_all(struct export_walk *walk, enum key_kind kind, export_take_cb take)
{
    return export_walk_records(walk->view, key_prefix_of_id(kind, walk->namespace_id), take, walk);
}

static enum status take_agent(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_AGENT};
    enum status status = agent_row_decode(payload, &record.agent);

    (void)key; /* The payload repeats the key's fields. */
    return status == STATUS_OK ? export_walk_add(data, &record) : status;
}

/* Give @item the user of its session if a transfer is under way. The file has no purges, so the
 * imported item would otherwise keep its former user. */
static enum status finish_transfer(const struct export_walk *walk,
                                   const struct item_session *session, struct item_row *item)
{
    bool is_transferring = false;
    enum status status = STATUS_OK;

    if (session->is_stored && !slice_equals(session->row.user_id, item->user_id)) {
        status = purge_has_items(walk->view->txn, session->row.object_id, walk->namespace_id,
                                 &is_transferring);
    }
    if (is_transferring) {
        item->user_id = session->row.user_id;
    }
    return status;
}

static enum status take_item(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_ITEM};
    struct export_walk *walk = data;
    struct item_session session = {};
    bool is_hidden;
    enum status status = item_record_decode(key, payload, &record.item);

    if (status == STATUS_OK) {
        status = item_session_check(walk->view->txn, walk->namespace_id, &record.item, &session,
                                    &is_hidden);
    }
    if (status != STATUS_OK || is_hidden ||
        view_has_expired(walk->view, record.item.expires_at_ms)) {
        return status;
    }
    status = finish_transfer(walk, &session, &record.item);
    return status == STATUS_OK ? export_walk_add(walk, &record) : status;
}

/* The task @part may refer by id to its parent, or to the task that it blocks. Clear that link
 * if a newer task has since reused the id. Otherwise an import would make the newer task wait for
 * @part, because the file links tasks only by id. */
static enum status drop_reused_id(const struct export_walk *walk, struct task_row *part)
{
    struct slice *id = part->parent.size > 0 ? &part->parent : &part->blocks;
    struct task_row named;
    enum status status = id->size == 0
                             ? STATUS_NOT_FOUND
                             : task_read(walk->view->txn, walk->namespace_id, *id, &named);

    if (status == STATUS_OK && join_is_id_reused(part, &named)) {
        *id = slice_of(NULL, 0);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

struct steps_walk {
    struct export_walk *walk;
    struct slice task_id;
};

static enum status take_step(void *data, struct slice key, struct slice payload)
{
    const struct steps_walk *steps = data;
    struct import_record record = {.kind = IMPORT_STEP, .step.task_id = steps->task_id};
    enum status status = step_row_decode(payload, &record.step.row);

    (void)key; /* The payload repeats the key's fields. */
    return status == STATUS_OK ? export_walk_add(steps->walk, &record) : status;
}

/* Export one task and its steps. Called for each entry of the task index, in object id order. */
static enum status take_task(void *data, struct slice key, struct slice id)
{
    struct import_record record = {.kind = IMPORT_TASK};
    struct import_task *task = &record.task;
    struct export_walk *walk = data;
    enum status status = task_read(walk->view->txn, walk->namespace_id, id, &task->row);

    (void)key; /* Unused: the task's row repeats the key's fields. */
    if (status == STATUS_OK) {
        status = drop_reused_id(walk, &task->row);
    }
    for (enum task_text text = 0; text < TASK_TEXTS && status == STATUS_OK; text++) {
        status = task_read_text(walk->view->txn, &task->row, text, &task->texts[text]);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    status = export_walk_add(walk, &record);
    if (status != STATUS_OK || task->row.steps == 0) {
        return status;
    }
    return export_walk_records(walk->view, key_prefix_of_id(KEY_STEP, task->row.object_id),
                               take_step, &(struct steps_walk){walk, id});
}

static enum status take_schedule(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_SCHEDULE};
    struct new_task task;
    enum status status = schedule_row_decode(payload, &record.schedule);

    (void)key; /* The payload repeats the key's fields. */
    if (status == STATUS_OK) {
        status = new_task_decode(record.schedule.task, &task);
    }
    return status == STATUS_OK ? export_walk_add(data, &record) : status;
}

static enum status take_erasure(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_ERASURE};
    enum status status = erasure_row_decode(payload, &record.erasure);

    (void)key; /* The payload repeats the key's fields. */
    return status == STATUS_OK ? export_walk_add(data, &record) : status;
}

static enum status take_tombstone(void *data, struct slice key, struct slice payload)
{
    struct import_record record = {.kind = IMPORT_DELETED_SESSION};
    struct import_deleted_session *deleted = &record.deleted_session;
    struct export_walk *walk = data;
    enum status status = tombstone_decode(key, payload, deleted);

    if (status != STATUS_OK ||
        view_has_expired(walk->view, deleted->deleted_at_ms + LIMIT_TOMBSTONE_MS)) {
        return status;
    }
    return export_walk_add(walk, &record);
}

/* --- Full and filtered exports --- */

static enum status add_everything(struct export_walk *walk)
{
    struct key tasks = key_task_index_prefix(walk->namespace_id, TASK_BY_NONE, slice_of(NULL, 0));
    enum status status = add_all(walk, KEY_AGENT, take_agent);

    if (status == STATUS_OK) {
        status = export_walk_sessions(walk);
    }
    if (status == STATUS_OK) {
        status = add_all(walk, KEY_ITEM, take_item);
    }
    if (status == STATUS_OK) {
        status = export_walk_records(walk->view, tasks, take_task, walk);
    }
    if (status == STATUS_OK) {
        status = add_all(walk, KEY_SCHEDULE, take_schedule);
    }
    if (status == STATUS_OK) {
        status = add_all(walk, KEY_ERASURE, take_erasure);
    }
    if (status == STATUS_OK) {
        status = add_all(walk, KEY_TOMBSTONE, take_tombstone);
    }
    return status == STATUS_OK ? export_walk_answers(walk) : status;
}

static int compare_slices(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Export the items that match any of the filter's prefixes, each item once. A prefix that starts
 * with another listed prefix is redundant and skipped; sorting puts it after that shorter one. */
static enum status add_items_by_prefix(struct export_walk *walk)
{
    const size_t n = walk->options->n_prefixes;
    const struct slice *last = NULL;
    enum status status = STATUS_OK;
    struct slice *sorted;

    if (n == 0) {
        return STATUS_OK;
    }
    sorted = memory_new_zeroed(n, sizeof *sorted);
    memcpy(sorted, walk->options->prefixes, n * sizeof *sorted);
    qsort(sorted, n, sizeof *sorted, compare_slices);
    for (size_t i = 0; i < n && status == STATUS_OK; i++) {
        if (sorted[i].size <= LIMIT_ITEM_KEY_BYTES &&
            (last == NULL || !slice_starts_with(sorted[i], *last))) {
            last = &sorted[i];
            status = export_walk_records(walk->view, key_item(walk->namespace_id, *last), take_item,
                                         walk);
        }
    }
    free(sorted);
    return status;
}

static enum status write_file(struct export_walk *walk, const struct namespace_row *row)
{
    enum status status;

    add_header(walk, row);
    status = walk->options->is_filtered ? export_walk_sessions(walk) : add_everything(walk);
    if (status == STATUS_OK && walk->options->is_filtered) {
        status = add_items_by_prefix(walk);
    }
    return status == STATUS_OK ? add_end(walk) : status;
}

static enum status find_namespace(struct view *view, struct slice name, struct namespace_row *row,
                                  struct error *error)
{
    enum status status =
        grammar_is_namespace(name) ? view_namespace(view, name, row) : STATUS_NOT_FOUND;

    if (status == STATUS_NOT_FOUND) {
        return error_set(error, status, "the namespace \"%.*s\" does not exist", (int)name.size,
                         (const char *)name.data);
    }
    if (status != STATUS_OK) {
        return error_set(error, status, "could not read the state: %s", status_text(status));
    }
    if (row->mode == NAMESPACE_IMPORTING) {
        return error_set(error, STATUS_BUSY, "the namespace \"%.*s\" is being imported",
                         (int)name.size, (const char *)name.data);
    }
    return STATUS_OK;
}

enum status export_namespace(struct view *view, const struct export_options *options,
                             struct error *error)
{
    struct export_walk walk = {.view = view, .options = options};
    struct namespace_row row = {.id = 0};
    enum status status = find_namespace(view, options->name, &row, error);

    if (status != STATUS_OK) {
        return status;
    }
    walk.namespace_id = row.id;
    walk.digest = EVP_MD_CTX_new();
    CHECK(walk.digest != NULL && EVP_DigestInit_ex(walk.digest, EVP_sha256(), NULL) == 1);
    status = write_file(&walk, &row);
    EVP_MD_CTX_free(walk.digest);
    buffer_close(&walk.text);
    if (status == STATUS_OK || walk.has_write_failed) {
        return status;
    }
    return error_set(error, status, "could not read the state: %s", status_text(status));
}
