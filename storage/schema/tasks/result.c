/* The encoding of one entry in the result of a poll, and of task creation:
 *
 *   polled    u8 kind, bytes id, [bytes row, bytes payload, bytes progress]
 *   created   u8 duplicate, bytes row
 *
 * The fields in brackets are present only for POLLED_TASK. */
#include "storage/schema/tasks/result.h"

#include "base/core/wire.h"

static void put_row(struct buffer *list, const struct task_row *row)
{
    size_t before = list->size;

    wire_put_u32(list, 0);
    task_row_encode(row, list);
    wire_set_u32(list, before, (uint32_t)(list->size - before - sizeof(uint32_t)));
}

static bool get_row(struct wire_reader *reader, struct task_row *row)
{
    return task_row_decode(wire_get_bytes(reader), row) == STATUS_OK;
}

void polled_add(struct buffer *list, const struct polled *polled)
{
    wire_put_u8(list, (uint8_t)polled->kind);
    wire_put_bytes(list, polled->id);
    if (polled->kind == POLLED_TASK) {
        put_row(list, &polled->row);
        wire_put_bytes(list, polled->payload);
        wire_put_bytes(list, polled->progress);
    }
}

bool polled_next(struct slice *walk, struct polled *polled)
{
    struct wire_reader reader = wire_reader_of(*walk);
    uint8_t kind = wire_get_u8(&reader);
    struct polled next = {.id = wire_get_bytes(&reader)};

    if (reader.failed || kind >= POLLED_KINDS) {
        return false;
    }
    next.kind = (enum polled_kind)kind;
    if (next.kind == POLLED_TASK) {
        if (!get_row(&reader, &next.row)) {
            return false;
        }
        next.payload = wire_get_bytes(&reader);
        next.progress = wire_get_bytes(&reader);
    }
    if (reader.failed) {
        return false;
    }
    *polled = next;
    *walk = reader.rest;
    return true;
}

const char *fence_reason_name(enum fence_reason reason)
{
    static const char *const names[FENCE_REASONS] = {
        [FENCE_NO_TASK] = "no-task",
        [FENCE_RESTORED] = "restored",
        [FENCE_UNKNOWN_EPOCH] = "unknown-epoch",
        [FENCE_TAKEN_OVER] = "taken-over",
        [FENCE_WORKER_LOST] = "worker-lost",
        [FENCE_TIMEOUT] = "timeout",
        [FENCE_REQUEUED] = "requeued",
        [FENCE_SUCCEEDED] = "succeeded",
        [FENCE_FAILED] = "failed",
        [FENCE_CANCELLED] = "cancelled",
        [FENCE_NO_HOLDER] = "no-holder",
    };

    return names[reason];
}

void created_add(struct buffer *list, const struct created_task *created)
{
    wire_put_u8(list, created->is_duplicate ? 1 : 0);
    put_row(list, &created->row);
}

bool created_next(struct slice *walk, struct created_task *created)
{
    struct wire_reader reader = wire_reader_of(*walk);
    uint8_t is_duplicate = wire_get_u8(&reader);

    if (reader.failed || is_duplicate > 1 || !get_row(&reader, &created->row)) {
        return false;
    }
    created->is_duplicate = is_duplicate == 1;
    *walk = reader.rest;
    return true;
}
