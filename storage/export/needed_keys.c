#include "storage/export/needed_keys.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/state/event_id.h"
#include "storage/state/event_record.h"
#include "storage/state/expiry.h"

#define KINDS 256u

struct range {
    struct slice start; /* A heap copy, owned by the range. */
    bool is_prefix;     /* If false, the range contains only the key @start. */
};

struct needed_keys {
    const struct export_options *options;
    struct buffer ranges[KINDS]; /* Arrays of struct range, indexed by the first key byte. */
    unsigned kind;               /* The first key byte being scanned; its ranges are sorted. */
    size_t position;             /* Index of the current range in ranges[kind]. */
};

static void add(struct needed_keys *needed, struct key key, bool is_prefix)
{
    const struct range range = {
        .start = slice_of(memcpy(memory_new(key.size), key.data, key.size), key.size),
        .is_prefix = is_prefix};

    CHECK(key.data[0] > needed->kind);
    buffer_append(&needed->ranges[key.data[0]], &range, sizeof range);
}

static void add_key(struct needed_keys *needed, struct key key)
{
    add(needed, key, false);
}

static void add_prefix(struct needed_keys *needed, struct key prefix)
{
    add(needed, prefix, true);
}

/* --- Adding the keys that a record refers to --- */

static enum status follow_namespace(struct needed_keys *needed, struct slice payload)
{
    const struct export_options *options = needed->options;
    struct namespace_row row;
    enum status status = namespace_row_decode(payload, &row);

    if (status != STATUS_OK) {
        return status;
    }
    for (size_t i = 0; i < options->n_sessions; i++) {
        if (grammar_is_id(options->sessions[i])) {
            add_key(needed, key_session(row.id, options->sessions[i]));
        }
    }
    for (size_t i = 0; i < options->n_prefixes; i++) {
        if (options->prefixes[i].size <= LIMIT_ITEM_KEY_BYTES) {
            add_prefix(needed, key_item(row.id, options->prefixes[i]));
        }
    }
    return STATUS_OK;
}

static struct key purges_of(enum purge_kind kind, uint64_t object_id)
{
    struct key prefix = key_purge((uint8_t)kind, object_id, 0);

    prefix.size -= sizeof(uint64_t);
    return prefix;
}

/* Add the keys that an export of this session reads. The records of the agent and instance that
 * own the session are not among them, because an export omits the owner. */
static enum status follow_session(struct needed_keys *needed, struct slice payload)
{
    struct session_row row;
    enum status status = session_row_decode(payload, &row);

    if (status != STATUS_OK) {
        return status;
    }
    add_prefix(needed, key_prefix_of_id(KEY_EVENT, row.object_id));
    add_prefix(needed, key_prefix_of_id(KEY_EVENT_ID, row.object_id));
    add_prefix(needed, purges_of(PURGE_EVENTS, row.object_id));
    add_prefix(needed, purges_of(PURGE_ITEMS, row.object_id));
    add_key(needed, key_session_state(row.object_id));
    add_key(needed, key_origin());
    return STATUS_OK;
}

static enum status follow_event(struct needed_keys *needed, struct slice key, struct slice payload)
{
    struct event_record record;
    uint64_t object_id;
    struct key id_key;
    uint64_t seq;
    enum status status = key_parse_event(key, &object_id, &seq)
                             ? event_record_decode(seq, payload, &record)
                             : STATUS_CORRUPT;

    if (status == STATUS_OK && event_id_ordered_key(object_id, record.row.id, &id_key)) {
        add_key(needed, id_key);
    }
    return status;
}

/* --- The scan in key order --- */

static int compare_ranges(const void *a, const void *b)
{
    return slice_compare(((const struct range *)a)->start, ((const struct range *)b)->start);
}

static bool contains(const struct range *range, struct slice key)
{
    return range->is_prefix ? slice_starts_with(key, range->start)
                            : slice_equals(key, range->start);
}

/* Advance to the first range that contains @key or starts after it. Returns NULL if none is
 * left. */
static const struct range *find_range(struct needed_keys *needed, struct slice key)
{
    for (;;) {
        struct buffer *list = &needed->ranges[needed->kind];
        const struct range *ranges = (const void *)list->data;

        for (; needed->position < list->size / sizeof *ranges; needed->position++) {
            const struct range *range = &ranges[needed->position];

            if (contains(range, key) || slice_compare(range->start, key) > 0) {
                return range;
            }
        }
        if (needed->kind == KINDS - 1) {
            return NULL;
        }
        list = &needed->ranges[++needed->kind];
        needed->position = 0;
        if (list->size > 0) {
            qsort(list->data, list->size / sizeof *ranges, sizeof *ranges, compare_ranges);
        }
    }
}

bool needed_keys_next(struct needed_keys *needed, struct slice last, struct slice *from)
{
    const struct range *range = find_range(needed, last);

    if (range != NULL) {
        *from = range->start;
    }
    return range != NULL;
}

enum status needed_keys_offer(struct needed_keys *needed, struct slice key, struct slice payload)
{
    const struct range *range = find_range(needed, key);

    if (range == NULL || !contains(range, key)) {
        return STATUS_NOT_FOUND;
    }
    switch (key.data[0]) {
    case KEY_NAMESPACE:
        return follow_namespace(needed, payload);
    case KEY_SESSION:
        return follow_session(needed, payload);
    case KEY_EVENT:
        return follow_event(needed, key, payload);
    default:
        return STATUS_OK;
    }
}

struct needed_keys *needed_keys_open(const struct export_options *options)
{
    struct needed_keys *needed = memory_new_zeroed(1, sizeof *needed);

    CHECK(options->is_filtered);
    needed->options = options;
    add_key(needed, key_header());
    if (grammar_is_namespace(options->name)) {
        add_key(needed, key_namespace(options->name));
    }
    return needed;
}

void needed_keys_close(struct needed_keys *needed)
{
    for (unsigned kind = 0; kind < KINDS; kind++) {
        const struct range *ranges = (const void *)needed->ranges[kind].data;

        for (size_t i = 0; i < needed->ranges[kind].size / sizeof *ranges; i++) {
            free((void *)(uintptr_t)ranges[i].start.data);
        }
        buffer_close(&needed->ranges[kind]);
    }
    free(needed);
}
