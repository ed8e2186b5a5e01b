#include "storage/tasks/instance.h"

#include "base/core/check.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/metadata.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/held.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"
#include "storage/tasks/owner.h"

#define FORGET_MS (24ull * 3600 * 1000)
#define SEPARATOR '/' /* Ids cannot contain this character. */

enum status instance_read(struct txn *txn, uint64_t agent, struct slice id,
                          struct instance_row *row)
{
    struct key key = key_instance(agent, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? instance_row_decode(payload, row) : status;
}

/* --- Records --- */

/* Build the name AGENT/INSTANCE, used in the change log and the due queue, in the buffer @place. */
static struct slice name_of(const struct instance_row *row, struct key *place)
{
    place->size = 0;
    CHECK(row->agent_id.size + 1 + row->id.size <= sizeof place->data);
    memcpy(place->data, row->agent_id.data, row->agent_id.size);
    place->size = row->agent_id.size;
    place->data[place->size++] = SEPARATOR;
    memcpy(place->data + place->size, row->id.data, row->id.size);
    place->size += row->id.size;
    return key_slice(place);
}

static enum status write_lease(struct execution *execution, const struct instance_row *row)
{
    const struct lease_row lease = {
        .namespace_id = execution->ns.id,
        .agent_id = row->agent_id,
        .instance_id = row->id,
        .ttl_ms = row->ttl_ms,
    };
    struct key key = key_lease(row->epoch);
    struct buffer payload = BUFFER_EMPTY;
    enum status status;

    lease_row_encode(&lease, &payload);
    status = txn_put(execution->txn, key_slice(&key), buffer_slice(&payload));
    buffer_close(&payload);
    return status;
}

/* Replace the instance row @was with @now, and update its lease and due-queue entry. @was is
 * NULL for a new instance, and @now is NULL to delete it. Leaves the encoded row in
 * execution->row. */
static enum status save(struct execution *execution, uint64_t agent, const struct instance_row *was,
                        const struct instance_row *now)
{
    const struct instance_row *row = now != NULL ? now : was;
    bool was_alive = was != NULL && was->forget_at_ms == 0;
    bool is_alive = now != NULL && now->forget_at_ms == 0;
    struct key key;
    struct key place;
    struct slice name = name_of(row, &place);
    enum status status = STATUS_OK;

    execution_note_change(execution, RESOURCE_INSTANCE, now != NULL ? CHANGE_PUT : CHANGE_DELETE,
                          name, row->agent_id, slice_of(NULL, 0));
    if (was_alive) {
        key = key_lease(was->epoch);
        status = txn_delete(execution->txn, key_slice(&key));
        status = status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    if (status == STATUS_OK && is_alive) {
        status = write_lease(execution, now);
    }
    if (status == STATUS_OK && was_alive != is_alive) {
        status = agent_count_instance(execution, agent, is_alive);
    }
    if (status == STATUS_OK) {
        status =
            expiry_set(execution->txn, DUE_INSTANCE, execution->ns.id, name,
                       was != NULL ? was->forget_at_ms : 0, now != NULL ? now->forget_at_ms : 0);
    }
    if (status != STATUS_OK) {
        return status;
    }
    key = key_instance(agent, row->id);
    if (now == NULL) {
        return txn_delete(execution->txn, key_slice(&key));
    }
    buffer_clear(&execution->row);
    instance_row_encode(now, &execution->row);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
}

/* Have maintenance requeue the tasks held by the instance that registered with @epoch. If @counts
 * is true, the interrupted attempts count toward max_attempts, unless lifecycle_is_frozen(). */
static enum status free_held(struct execution *execution, uint64_t epoch, bool counts)
{
    struct held_tasks held;
    enum status status = held_read_latest(execution, epoch, &held);

    return status == STATUS_OK && held.ids.size > 0 ? purge_add_held(execution->txn, epoch, counts)
                                                    : status;
}

/* --- Registering instances and ending their leases --- */

/* Check the ETag conditions. An instance counts as existing while it is alive, with its epoch as
 * its revision. Returns false with an error in *@status or a rejection in @result. */
static bool meets_conditions(struct execution *execution, const struct operation *operation,
                             struct operation_result *result, enum status *status)
{
    const struct instance_operation *given = &operation->instance;
    struct instance_row row;
    uint64_t revision;

    *status = owner_find_alive(execution->txn, execution->ns.id, given->agent_id, given->id, &row);
    revision = *status == STATUS_OK ? row.epoch : 0;
    *status = *status == STATUS_NOT_FOUND ? STATUS_OK : *status;
    return *status == STATUS_OK && execution_matches(execution, operation, revision, result);
}

enum status execute_instance_register(struct execution *execution,
                                      const struct operation *operation,
                                      struct operation_result *result)
{
    const struct instance_operation *given = &operation->instance;
    struct buffer metadata = BUFFER_EMPTY;
    struct instance_row was;
    struct instance_row row;
    struct agent_row agent;
    bool exists;
    enum status status = metadata_merge(execution, slice_of_string(METADATA_EMPTY), given->metadata,
                                        &metadata, result);

    if (status != STATUS_OK || !outcome_is_success(result->outcome) ||
        !meets_conditions(execution, operation, result, &status)) {
        buffer_close(&metadata);
        return status;
    }
    row = (struct instance_row){
        .id = given->id,
        .agent_id = given->agent_id,
        .epoch = execution->revision,
        .ttl_ms = given->ttl_ms,
        .address = given->address,
        .metadata = buffer_slice(&metadata),
        .created_at_ms = execution->now_ms,
    };
    status = agent_ensure(execution, given->agent_id, &agent);
    if (status == STATUS_OK) {
        status = instance_read(execution->txn, agent.object_id, given->id, &was);
    }
    exists = status == STATUS_OK;
    if (exists) {
        status = free_held(execution, was.epoch, true);
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = save(execution, agent.object_id, exists ? &was : NULL, &row);
    }
    buffer_close(&metadata);
    result->outcome = OUTCOME_CREATED;
    result->row_kind = ROW_INSTANCE;
    result->row = buffer_slice(&execution->row);
    return status;
}

enum status execute_instance_leave(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    const struct instance_operation *given = &operation->instance;
    struct instance_row row;
    struct agent_row agent;
    enum status status = agent_read(execution->txn, execution->ns.id, given->agent_id, &agent);

    if (status == STATUS_OK) {
        status = instance_read(execution->txn, agent.object_id, given->id, &row);
    }
    if (status == STATUS_NOT_FOUND) {
        result->outcome = OUTCOME_NOT_FOUND;
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (execution_current_epoch(execution, row.epoch) != given->epoch) {
        result->outcome = OUTCOME_FENCED;
        result->number = execution_current_epoch(execution, row.epoch);
        return STATUS_OK;
    }
    if (!meets_conditions(execution, operation, result, &status)) {
        return status;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    status = free_held(execution, row.epoch, false);
    return status == STATUS_OK ? save(execution, agent.object_id, &row, NULL) : status;
}

/* End the lease of registration @epoch. Does nothing if the lease or its namespace is gone. */
static enum status end_lease(struct execution *execution, uint64_t epoch)
{
    struct key key = key_lease(epoch);
    struct instance_row was;
    struct instance_row row;
    struct agent_row agent;
    struct lease_row lease;
    struct slice payload;
    enum status status = txn_get(execution->txn, key_slice(&key), &payload);

    if (status == STATUS_OK) {
        status = lease_row_decode(payload, &lease);
    }
    if (status == STATUS_OK) {
        status = execution_enter_id(execution, lease.namespace_id);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = agent_read(execution->txn, execution->ns.id, lease.agent_id, &agent);
    if (status == STATUS_OK) {
        status = instance_read(execution->txn, agent.object_id, lease.instance_id, &was);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    row = was;
    row.forget_at_ms = execution->now_ms + FORGET_MS;
    status = free_held(execution, epoch, true);
    return status == STATUS_OK ? save(execution, agent.object_id, &was, &row) : status;
}

enum status execute_leases_end(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    enum status status = STATUS_OK;

    result->outcome = OUTCOME_NO_CONTENT;
    if (operation->leases.term != execution->term) {
        return STATUS_OK;
    }
    for (uint32_t i = 0; i < operation->leases.n_epochs && status == STATUS_OK; i++) {
        status = end_lease(execution, operation->leases.epochs[i]);
    }
    return status == STATUS_OK ? execution_leave(execution) : status;
}

enum status instance_revive(struct execution *execution, uint64_t agent, struct instance_row *row)
{
    struct instance_row was = *row;
    enum status status;

    CHECK(row->forget_at_ms != 0);
    row->forget_at_ms = 0;
    status = purge_drop_held(execution->txn, row->epoch);
    return status == STATUS_OK ? save(execution, agent, &was, row) : status;
}

/* --- Maintenance --- */

/* Record that the worker of @row was lost: its lease ended, or another process took its name. */
static enum status note_loss(struct execution *execution, struct task_row *row)
{
    struct instance_row instance;
    bool was_replaced;
    enum status status =
        instance_read(execution->txn, row->agent_object_id, row->holder, &instance);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    was_replaced = status == STATUS_OK && instance.epoch != row->holder_epoch;
    if (execution->feature_level >= FEATURE_LEVEL_ATTEMPT_ERRORS) {
        row->error_type = slice_of_string(TASK_ERROR_WORKER_LOST);
        row->error_message =
            slice_of_string(was_replaced ? "another process registered under the name of the worker"
                                         : "the worker did not poll before its lease ended");
    }
    if (execution->on_worker_lost != NULL) {
        execution->on_worker_lost(execution->on_worker_lost_data, execution->ns.name, row);
    }
    return STATUS_OK;
}

static enum status free_one(struct execution *execution, struct slice id, bool counts)
{
    const struct lifecycle_return how = {.is_counted = counts, .can_be_continued = true};
    struct task_row was;
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, id, &was);

    if (status != STATUS_OK) {
        return status;
    }
    row = was;
    status = counts ? note_loss(execution, &row) : STATUS_OK;
    return status == STATUS_OK ? lifecycle_return(execution, &how, &was, &row) : status;
}

enum status instance_purge_held(struct execution *execution, const struct purge *purge,
                                uint32_t *budget, bool *done)
{
    struct held_tasks held = {0};
    struct slice id;
    enum status status = STATUS_OK;

    *done = false;
    while (*budget > 0 && status == STATUS_OK && !*done) {
        status = held_read_latest(execution, purge->id, &held);
        if (status != STATUS_OK || !held_next(&held.ids, &id)) {
            *done = status == STATUS_OK;
            break;
        }
        status = execution_enter_id(execution, held.namespace_id);
        if (status == STATUS_NOT_FOUND) {
            *done = true; /* The namespace was deleted; its purge removes the tasks. */
            status = STATUS_OK;
        } else if (status == STATUS_OK) {
            task_spend(budget);
            status = free_one(execution, id,
                              purge_held_counts(purge) && !lifecycle_is_frozen(execution));
            status = status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
    }
    return status == STATUS_OK ? execution_leave(execution) : status;
}

enum status instance_forget(struct execution *execution, uint64_t namespace_id, struct slice name,
                            uint32_t *budget)
{
    const uint8_t *end = memchr(name.data, SEPARATOR, name.size);
    struct instance_row row;
    struct agent_row agent;
    enum status status;

    CHECK(namespace_id == execution->ns.id);

    *budget -= *budget > 0 ? 1 : 0;
    if (end == NULL) {
        return STATUS_CORRUPT;
    }
    status = agent_read(execution->txn, namespace_id,
                        slice_of(name.data, (size_t)(end - name.data)), &agent);
    if (status == STATUS_OK) {
        status = instance_read(execution->txn, agent.object_id,
                               slice_from(name, (size_t)(end - name.data) + 1), &row);
    }
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK; /* The agent was deleted, or the instance has unregistered. */
    }
    if (status != STATUS_OK || row.forget_at_ms == 0 || row.forget_at_ms > execution->now_ms) {
        /* The read failed, or the due-queue entry is stale because the instance became alive
         * again. */
        return status;
    }
    return save(execution, agent.object_id, &row, NULL);
}

enum status instance_abandon(struct execution *execution, uint64_t namespace_id, struct slice name,
                             uint32_t *budget)
{
    (void)execution;
    (void)namespace_id;
    (void)name;
    *budget -= *budget > 0 ? 1 : 0;
    return STATUS_OK; /* The instance is purged together with its agent. */
}

enum status instance_purge_agent(struct execution *execution, const struct purge *purge,
                                 uint32_t *budget, bool *done)
{
    struct key prefix = key_prefix_of_id(KEY_INSTANCE, purge->id);
    struct instance_row row;
    struct slice payload;
    struct slice found;
    struct key key;
    enum status status = STATUS_OK;

    while (*budget > 0 && status == STATUS_OK) {
        status = txn_first(execution->txn, key_slice(&prefix), &found, &payload);
        if (status == STATUS_OK) {
            *budget -= 1;
            status = instance_row_decode(payload, &row);
        }
        if (status == STATUS_OK && row.forget_at_ms == 0) {
            key = key_lease(row.epoch);
            status = txn_delete(execution->txn, key_slice(&key));
        }
        if (status == STATUS_OK) {
            status = txn_delete(execution->txn, found);
        }
    }
    *done = status == STATUS_END;
    return *done ? STATUS_OK : status;
}
