#include "storage/schema/origin.h"

#include "storage/schema/keys.h"

uint64_t origin_time_steps(uint64_t time_ms)
{
    uint64_t seconds = time_ms / 1000;

    if (seconds >= ORIGIN_MOST_STEPS / ORIGIN_STEPS_PER_S) {
        return 0;
    }
    return seconds * ORIGIN_STEPS_PER_S + time_ms % 1000 * ORIGIN_STEPS_PER_S / 1000;
}

enum status origin_read(struct txn *txn, struct origin_row *row)
{
    struct key key = key_origin();
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    *row = (struct origin_row){0};
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    return status == STATUS_OK ? origin_row_decode(payload, row) : status;
}

enum status origin_current_epoch(struct txn *txn, uint64_t *epoch)
{
    struct origin_row origin;
    enum status status = *epoch == 0 ? STATUS_OK : origin_read(txn, &origin);

    if (*epoch != 0 && status == STATUS_OK && *epoch <= origin.numbers_above) {
        *epoch = 0;
    }
    return status;
}
