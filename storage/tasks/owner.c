#include "storage/tasks/owner.h"

#include "storage/schema/keys.h"
#include "storage/schema/origin.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/instance.h"

enum status owner_find_alive(struct txn *txn, uint64_t namespace_id, struct slice agent_id,
                             struct slice id, struct instance_row *row)
{
    struct agent_row agent;
    enum status status = agent_read(txn, namespace_id, agent_id, &agent);

    if (status == STATUS_OK) {
        status = instance_read(txn, agent.object_id, id, row);
    }
    return status == STATUS_OK && row->forget_at_ms != 0 ? STATUS_NOT_FOUND : status;
}

void owner_remove(struct session_row *row)
{
    row->owner = slice_of(NULL, 0);
    row->owner_epoch = 0;
    row->owner_address = slice_of(NULL, 0);
}

enum status owner_check(struct txn *txn, uint64_t namespace_id, struct session_row *row)
{
    const uint8_t *end;
    struct instance_row instance;
    size_t size;
    enum status status = origin_current_epoch(txn, &row->epoch);

    if (row->epoch == 0) {
        /* The session was never claimed, or was claimed before a restore, which invalidates the
         * claim. */
        owner_remove(row);
    }
    if (status != STATUS_OK || row->owner.size == 0) {
        return status;
    }
    end = memchr(row->owner.data, OWNER_SEPARATOR, row->owner.size);
    if (end == NULL) {
        return STATUS_CORRUPT;
    }
    size = (size_t)(end - row->owner.data);
    status = owner_find_alive(txn, namespace_id, slice_of(row->owner.data, size),
                              slice_from(row->owner, size + 1), &instance);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && instance.epoch != row->owner_epoch)) {
        owner_remove(row);
        return STATUS_OK;
    }
    return status;
}
