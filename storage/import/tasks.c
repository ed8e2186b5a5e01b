/* Importing agents, tasks and schedules: see batch.h.
 *
 * An imported task is queued like a newly created one, so lanes fill in file order. No worker can
 * take the task before IMPORT_END. */
#include "storage/import/batch.h"
#include "storage/schema/old_levels.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/attempts.h"
#include "storage/tasks/join.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/schedule.h"
#include "storage/tasks/steps/children.h"
#include "storage/tasks/steps/step.h"

/* --- Agents --- */

static enum status add_agent(struct import_batch *batch, struct agent_row *row)
{
    row->metadata = import_object(row->metadata);
    row->created_at_ms = import_time(batch, row->created_at_ms);
    if (batch->row.is_paused) {
        row->paused_until_ms = batch->execution->now_ms + LIMIT_TTL_MS;
    }
    return agent_add(batch->execution, row);
}

enum status import_agent(struct import_batch *batch, const struct agent_row *given)
{
    struct execution *execution = batch->execution;
    struct agent_row row;
    enum status status = agent_read(execution->txn, execution->ns.id, given->id, &row);

    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK
                   ? import_refuse(
                         batch, "id duplicates an earlier agent, or the agent of an earlier task")
                   : status;
    }
    row = *given;
    return add_agent(batch, &row);
}

/* --- Tasks --- */

/* Set row->agent_object_id. The agent is created if the file had no line for it. */
static enum status find_agent(struct import_batch *batch, struct task_row *row)
{
    struct execution *execution = batch->execution;
    struct agent_row agent;
    enum status status = agent_read(execution->txn, execution->ns.id, row->agent_id, &agent);

    if (status == STATUS_NOT_FOUND) {
        agent = (struct agent_row){.id = row->agent_id};
        status = add_agent(batch, &agent);
    }
    if (status == STATUS_OK) {
        row->agent_object_id = agent.object_id;
    }
    return status;
}

/* Build the row to store. The worker of a running task is still connected to the source cluster, so
 * the task is requeued and the attempt is not counted. If it was being cancelled, it becomes
 * cancelled instead. */
static struct task_row make_task(const struct import_batch *batch, const struct task_row *given)
{
    struct task_row row = *given;

    row.object_id = txn_state(batch->execution->txn)->next_object_id++;
    row.created_at_ms = import_time(batch, row.created_at_ms);
    row.run_at_ms = row.run_at_ms != 0 ? row.run_at_ms : row.created_at_ms;
    row.cancelled_at_ms = 0;
    if (row.status != TASK_QUEUED) {
        row.suspended_on = slice_of(NULL, 0);
    }
    row.waits_for_children = row.waits_for_children && row.suspended_on.size > 0;
    if (slice_equals(row.parent, row.id)) {
        row.parent = slice_of(NULL, 0);
    }
    if (slice_equals(row.blocks, row.id)) {
        row.blocks = slice_of(NULL, 0);
    }
    if (row.status == TASK_RUNNING && given->cancelled_at_ms != 0) {
        row.status = TASK_CANCELLED;
    } else if (row.status == TASK_RUNNING) {
        row.status = TASK_QUEUED;
        row.attempt -= row.attempt > 0 ? 1 : 0;
    }
    if (row.status == TASK_QUEUED) {
        row.holder = slice_of(NULL, 0);
        row.ended_at_ms = 0;
    } else {
        row.ended_at_ms = import_time(batch, row.ended_at_ms);
        row.due_ms = row.ended_at_ms + lifecycle_retention_ms(&row);
        row.was_ended = true;
    }
    return row;
}

static struct slice *link_of(struct task_row *row, enum task_attribute index)
{
    return index == TASK_BY_PARENT ? &row->parent : &row->blocks;
}

/* Clear the parent or blocks link of @row if it would close a cycle, whose tasks would wait or
 * be retained forever. A cycle is possible only if a task imported earlier links to @row. Cycles of
 * more than LIMIT_IMPORT_CYCLE_TASKS tasks are not detected. */
static enum status break_cycle(struct execution *execution, enum task_attribute index,
                               struct task_row *row)
{
    struct key parts = key_task_index_prefix(execution->ns.id, index, row->id);
    struct task_row next = *row;
    const struct slice *link = link_of(&next, index);
    struct slice found;
    struct slice id;
    enum status status =
        link->size == 0 ? STATUS_END : txn_first(execution->txn, key_slice(&parts), &found, &id);

    for (unsigned n = 1; status == STATUS_OK && n < LIMIT_IMPORT_CYCLE_TASKS && link->size > 0;
         n++) {
        execution->work_bytes += EXECUTION_CHANGE_BYTES;
        status = task_read(execution->txn, execution->ns.id, *link, &next);
        if (status == STATUS_OK && slice_equals(*link, row->id)) {
            *link_of(row, index) = slice_of(NULL, 0);
            break;
        }
    }
    return status == STATUS_END || status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Count in @row the already imported tasks that block it or are its children, depending on
 * @index. Holdfast's own exports normally list such tasks after @row, but other files may not. */
static enum status count_earlier(struct execution *execution, enum task_attribute index,
                                 struct task_row *row)
{
    struct key prefix = key_task_index_prefix(execution->ns.id, index, row->id);
    struct cursor *cursor;
    struct task_row part;
    struct slice found;
    struct slice id;
    enum status status = cursor_open(execution->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&prefix));
    status = cursor_seek(cursor, key_slice(&prefix), &found, &id);
    while (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix))) {
        row->has_earlier_parts = true;
        execution->work_bytes += EXECUTION_CHANGE_BYTES;
        status = task_read(execution->txn, execution->ns.id, id, &part);
        if (status != STATUS_OK) {
            break;
        }
        if (index == TASK_BY_PARENT) {
            children_count(row, task_is_unfinished(&part));
        } else if (task_is_unfinished(&part) && row->status != TASK_SUCCEEDED) {
            row->blocked_by++;
        }
        status = cursor_next(cursor, &found, &id);
    }
    cursor_close(cursor);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_CORRUPT;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status write_texts(struct execution *execution, const struct import_task *given,
                               struct task_row *row)
{
    enum status status = STATUS_OK;

    for (unsigned i = 0; i < TASK_TEXTS && status == STATUS_OK; i++) {
        execution->work_bytes += given->texts[i].size;
        status = task_write_text(execution->txn, row, (enum task_text)i, given->texts[i]);
    }
    if (status == STATUS_OK && given->row.status == TASK_RUNNING && row->status == TASK_CANCELLED) {
        status =
            attempts_add(execution, row, slice_of_string(TASK_ERROR_CANCELLED), slice_of(NULL, 0));
    }
    return status;
}

static enum status save_queued(struct execution *execution, struct task_row *row)
{
    enum status status = lifecycle_block(execution, row);

    if (status == STATUS_OK) {
        status = lifecycle_resume(execution, row);
    }
    return status == STATUS_OK ? task_save(execution, NULL, row) : status;
}

/* Save a task that had already ended. Undo the side effects of task_save() on the metrics and on
 * last_failed_at, which would record the task as ending now. */
static enum status save_ended(struct execution *execution, struct task_row *row)
{
    uint64_t n_ended = execution->tasks_ended[row->status];
    uint64_t last_failed_at_ms;
    struct agent_counts *counts;
    enum status status = agent_count(execution, row->agent_object_id, &counts);

    if (status != STATUS_OK) {
        return status;
    }
    last_failed_at_ms = counts->last_failed_at_ms;
    if (row->status == TASK_FAILED && row->ended_at_ms > last_failed_at_ms) {
        last_failed_at_ms = row->ended_at_ms;
    }
    status = task_save(execution, NULL, row);
    counts->last_failed_at_ms = last_failed_at_ms;
    execution->tasks_ended[row->status] = n_ended;
    return status;
}

/* If @parent has ended, have maintenance cancel its unfinished children. The export may have been
 * taken before the source cluster had cancelled them. */
static enum status cancel_late_children(struct execution *execution, const struct task_row *parent)
{
    return !task_is_unfinished(parent) && parent->children > 0 ? children_release(execution, parent)
                                                               : STATUS_OK;
}

/* Add the imported @child to its parent's count of children. @given is the child as the file has
 * it. A child that was being cancelled ends when it is imported, which can wake the parent. */
static enum status count_child(struct execution *execution, const struct task_row *given,
                               const struct task_row *child)
{
    struct task_row was;
    struct task_row parent;
    enum status status = children_read_parent(execution, child, &was);

    if (status != STATUS_OK || (was.is_parent && !task_is_unfinished(given))) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    parent = was;
    children_count(&parent, task_is_unfinished(given));
    status = task_save(execution, &was, &parent);
    if (status != STATUS_OK || !task_is_unfinished(given)) {
        return status;
    }
    return task_is_unfinished(child) ? cancel_late_children(execution, &parent)
                                     : children_note_end(execution, child);
}

enum status import_task(struct import_batch *batch, const struct import_task *given)
{
    struct execution *execution = batch->execution;
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, given->row.id, &row);

    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK ? import_refuse(batch, "id duplicates an earlier task") : status;
    }
    row = make_task(batch, &given->row);
    status = break_cycle(execution, row.parent.size > 0 ? TASK_BY_PARENT : TASK_BY_BLOCKED, &row);
    if (status != STATUS_OK) {
        return status;
    }
    if (expiry_has_passed(row.due_ms, execution->now_ms)) {
        bool is_needed;

        status = join_is_needed(execution, &row, &is_needed);
        if (status != STATUS_OK || !is_needed) {
            return status == STATUS_OK ? import_skip(batch, IMPORT_SKIP_EXPIRED) : status;
        }
        row.due_ms = 0;
    }
    status = find_agent(batch, &row);
    if (status == STATUS_OK) {
        status = count_earlier(execution, TASK_BY_BLOCKED, &row);
    }
    if (status == STATUS_OK) {
        status = count_earlier(execution, TASK_BY_PARENT, &row);
    }
    if (status == STATUS_OK) {
        status = write_texts(execution, given, &row);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = row.status == TASK_QUEUED ? save_queued(execution, &row) : save_ended(execution, &row);
    if (status == STATUS_OK) {
        status = cancel_late_children(execution, &row);
    }
    return status == STATUS_OK ? count_child(execution, &given->row, &row) : status;
}

/* Import a step. The task's limit on step bytes is not checked, because an exported task may
 * legitimately exceed it: a signal to an existing wait is stored regardless of that limit. */
enum status import_task_step(struct import_batch *batch, const struct import_step *given)
{
    struct execution *execution = batch->execution;
    struct step_row step = given->row;
    struct task_row was;
    struct task_row task;
    enum status status = task_read(execution->txn, execution->ns.id, given->task_id, &was);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? import_skip(batch, IMPORT_SKIP_EXPIRED) : status;
    }
    status = step_read(execution->txn, &was, step.kind, step.name, &step);
    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK ? import_refuse(batch, "name duplicates an earlier step")
                                   : status;
    }
    if (was.steps >= step_limit(execution)) {
        /* The task has too many steps. Reject the record, because skipping it would make the
         * task execute the step again. Older feature levels still skip it. */
        return execution->feature_level >= FEATURE_LEVEL_MANY_STEPS
                   ? import_refuse(batch, "task_id names a task that cannot have more steps")
                   : import_skip(batch, IMPORT_SKIP_TOO_LARGE);
    }
    task = was;
    step.created_at_ms = import_time(batch, step.created_at_ms);
    step.ended_at_ms = step.status == STEP_WAITING ? 0 : import_time(batch, step.ended_at_ms);
    status = step_add(execution, &task, &step);
    return status == STATUS_OK ? task_save(execution, &was, &task) : status;
}

/* --- Schedules --- */

/* Import a schedule. Unless it is paused, it keeps its next run time. If that time has passed at
 * IMPORT_END, the leader creates the overdue task. */
enum status import_schedule(struct import_batch *batch, const struct schedule_row *given)
{
    struct execution *execution = batch->execution;
    struct schedule_row row;
    enum status status = schedule_read(execution->txn, execution->ns.id, given->id, &row);

    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK ? import_refuse(batch, "id duplicates an earlier schedule")
                                   : status;
    }
    row = *given;
    row.created_at_ms = import_time(batch, row.created_at_ms);
    row.is_paused = row.is_paused || batch->row.is_paused;
    row.next_at_ms = row.is_paused ? 0 : row.next_at_ms;
    execution->work_bytes += row.task.size;
    return schedule_add_parked(execution, &row);
}
