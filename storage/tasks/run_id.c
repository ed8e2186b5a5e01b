#include "storage/tasks/run_id.h"

#include <inttypes.h>

#include "base/text/calendar.h"
#include "storage/schema/keys.h"

/* The end of a run's id. Each 0 stands for a digit. */
#define SUFFIX       "@0000-00-00T00:00:00Z"
#define SUFFIX_BYTES (sizeof SUFFIX - 1)

void run_id_append(struct buffer *id, struct slice schedule_id, uint64_t run_ms)
{
    struct calendar_time time = calendar_split((int64_t)(run_ms / 1000));

    buffer_append_slice(id, schedule_id);
    buffer_append_format(id, "@%" PRId64 "-%02u-%02uT%02u:%02u:%02uZ", time.year, time.month,
                         time.day, time.hour, time.minute, time.second);
}

bool run_id_matches(struct slice id)
{
    if (id.size <= SUFFIX_BYTES) {
        return false;
    }
    for (size_t i = 0; i < SUFFIX_BYTES; i++) {
        uint8_t found = id.data[id.size - SUFFIX_BYTES + i];

        if (SUFFIX[i] == '0' ? found < '0' || found > '9' : found != (uint8_t)SUFFIX[i]) {
            return false;
        }
    }
    return true;
}

enum status run_id_find_previous(struct txn *txn, uint64_t namespace_id, struct slice id,
                                 struct slice *previous)
{
    struct key end = key_task(namespace_id, id);
    struct slice prefix = slice_of(end.data, end.size - SUFFIX_BYTES + 1); /* With the "@". */
    struct cursor *cursor;
    struct slice found;
    struct slice payload;
    enum status status = cursor_open(txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, prefix);
    status = cursor_seek_before(cursor, key_slice(&end), &found, &payload);
    if (status == STATUS_OK && found.size == end.size && run_id_matches(found) &&
        slice_starts_with(found, prefix)) {
        *previous = slice_from(found, found.size - id.size);
    } else if (status == STATUS_OK || status == STATUS_END) {
        *previous = slice_of(NULL, 0);
        status = STATUS_OK;
    }
    cursor_close(cursor);
    return status;
}
