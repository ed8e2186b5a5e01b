#include "storage/schema/replacements.h"

#include "base/core/wire.h"
#include "storage/schema/keys.h"

enum status replacements_read(struct txn *txn, uint64_t *count)
{
    const struct key key = key_prefix(KEY_REPLACEMENTS);
    struct wire_reader reader;
    struct slice record;
    const enum status status = txn_get(txn, key_slice(&key), &record);

    *count = 0;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    reader = wire_reader_of(record);
    *count = wire_get_u64(&reader);
    return wire_done(&reader);
}

enum status replacements_add(struct txn *txn)
{
    const struct key key = key_prefix(KEY_REPLACEMENTS);
    struct buffer record = BUFFER_EMPTY;
    uint64_t count;
    enum status status = replacements_read(txn, &count);

    if (status == STATUS_OK) {
        wire_put_u64(&record, count + 1);
        status = txn_put(txn, key_slice(&key), buffer_slice(&record));
    }
    buffer_close(&record);
    return status;
}
