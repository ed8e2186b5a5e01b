#include "storage/tasks/steps/step.h"

#include "storage/schema/old_levels.h"
#include "storage/state/view_walk.h"

/* Deleting a step costs one extra unit of the maintenance budget per this many bytes. */
#define PURGE_UNIT_BYTES 8192U

enum status step_read(struct txn *txn, const struct task_row *task, enum step_kind kind,
                      struct slice name, struct step_row *step)
{
    struct key key = key_step(task->object_id, kind, name);
    struct slice payload;
    enum status status =
        task->steps == 0 ? STATUS_NOT_FOUND : txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? step_row_decode(payload, step) : status;
}

/* --- Writing --- */

static uint64_t bytes_of(const struct step_row *step)
{
    return step->name.size + step->value.size + step->error_type.size + step->error_message.size;
}

uint64_t step_limit(const struct execution *execution)
{
    return execution->feature_level >= FEATURE_LEVEL_MANY_STEPS ? LIMIT_TASK_STEPS
                                                                : FEATURE_FEW_STEPS;
}

bool step_fits(const struct execution *execution, const struct task_row *task,
               const struct step_row *step)
{
    return task->steps < step_limit(execution) &&
           task->step_bytes + bytes_of(step) <= LIMIT_TASK_STEP_BYTES;
}

static enum status write_step(struct execution *execution, const struct task_row *task,
                              const struct step_row *step)
{
    struct key key = key_step(task->object_id, step->kind, step->name);

    buffer_clear(&execution->scratch);
    step_row_encode(step, &execution->scratch);
    execution->work_bytes += step->value.size;
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->scratch));
}

enum status step_add(struct execution *execution, struct task_row *task, struct step_row *step)
{
    task->steps++;
    task->step_bytes += bytes_of(step);
    if (step->seq == 0) {
        step->seq = task->steps;
    }
    return write_step(execution, task, step);
}

enum status step_signal(struct execution *execution, struct task_row *task, struct step_row *wait,
                        struct slice value)
{
    task->step_bytes += value.size;
    wait->status = STEP_DONE;
    wait->value = value;
    wait->ended_at_ms = execution->now_ms;
    return write_step(execution, task, wait);
}

bool step_is_overdue(const struct step_row *wait, uint64_t now_ms)
{
    return wait->status == STEP_WAITING && wait->until_ms <= now_ms;
}

enum status step_time_out(struct execution *execution, const struct task_row *task,
                          struct slice name)
{
    struct step_row wait;
    enum status status = step_read(execution->txn, task, STEP_KIND_WAIT, name, &wait);

    if (status != STATUS_OK || !step_is_overdue(&wait, execution->now_ms)) {
        /* A missing wait is not an error: an import may not have stored it yet. */
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    wait.status = STEP_TIMED_OUT;
    wait.ended_at_ms = execution->now_ms;
    return write_step(execution, task, &wait);
}

enum status step_purge(struct execution *execution, const struct purge *purge, uint32_t *budget,
                       bool *done)
{
    const struct key prefix = key_prefix_of_id(KEY_STEP, purge->id);
    struct key at = prefix;
    enum status status = STATUS_OK;

    while (*budget > 0 && status == STATUS_OK) {
        struct slice payload;
        struct slice found;

        status = txn_seek(execution->txn, key_slice(&at), key_slice(&prefix), &found, &payload);
        if (status == STATUS_OK) {
            uint32_t cost = 1 + (uint32_t)(payload.size / PURGE_UNIT_BYTES);

            *budget -= cost < *budget ? cost : *budget;
            memcpy(at.data, found.data, found.size);
            at.size = found.size;
            status = txn_delete(execution->txn, key_slice(&at));
        }
    }
    *done = status == STATUS_END;
    return *done ? STATUS_OK : status;
}

/* --- Listing --- */

struct listing {
    struct slice name;
    step_row_cb cb;
    void *data;
};

static enum status take_listed(void *data, struct slice key, struct slice payload, bool *taken)
{
    const struct listing *listing = data;
    struct step_row step;
    enum status status = step_row_decode(payload, &step);

    (void)key; /* The row contains the kind and the name. */
    *taken = status == STATUS_OK &&
             ((listing->name.size > 0 && !slice_equals(listing->name, step.name)) ||
              listing->cb(listing->data, &step));
    return status;
}

enum status step_list(struct view *view, const struct task_row *task,
                      const struct step_filter *filter, struct buffer *position, step_row_cb cb,
                      void *data)
{
    struct listing listing = {filter->name, cb, data};
    const struct view_walk walk = {
        .prefix = filter->kind == STEP_KINDS
                      ? key_prefix_of_id(KEY_STEP, task->object_id)
                      : key_step(task->object_id, filter->kind, filter->name),
        .order = ORDER_ASC,
        .take = take_listed,
        .data = &listing,
    };

    return view_walk_page(view, &walk, position);
}
