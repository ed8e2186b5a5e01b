/* A scrub goes so:
 *
 * 1. Steps walk the tree "state" in the order of keys, each in a read transaction of its own, from
 *    behind the key where the one before ended. Each record is checked and added to a sum. The
 *    first and the last key of each leaf are looked up, because a walk reads no keys of branches.
 * 2. A flush between two steps calls scrub_replaced() for each record that it writes. Behind the
 *    place of the scrub, what was there is taken from the sum, and what comes is added. In front of
 *    it nothing is done: it will be read as it is then.
 * 3. The step that reaches the end reads the saved facts in the same transaction. Their hash is of
 *    all records, and so is the sum now.
 *
 * Flushes and steps are on one thread, so none sees half of another. */
#include "storage/kv/scrub/scrub.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/core/check.h"
#include "storage/kv/record.h"
#include "storage/kv/store_private.h"

/* A page's flags and header, in the layout of LMDB 0.9. */
#define LEAF_PAGE     2U
#define OVERFLOW_PAGE 4U

struct page_header {
    size_t number;
    uint16_t unused;
    uint16_t flags;
    uint16_t lower; /* In a leaf: the end of the offsets of the records, which follow. */
    uint16_t upper; /* In a leaf: the lowest of these offsets. */
};

static struct slice position_of(const struct scrub *scrub)
{
    return slice_of(scrub->position, scrub->position_size);
}

static void begin_anew(struct scrub *scrub)
{
    scrub->is_running = true;
    scrub->position_size = 0;
    scrub->sum[0] = 0;
    scrub->sum[1] = 0;
    scrub->progress = (struct scrub_progress){.records = 0};
}

/* --- Reading --- */

static void count(struct scrub *scrub, struct slice payload)
{
    scrub->progress.records++;
    scrub->progress.bytes += payload.size;
}

static int start_behind(const struct scrub *scrub, MDB_cursor *cursor, MDB_val *key, MDB_val *value)
{
    int rv;

    if (scrub->position_size == 0) {
        return mdb_cursor_get(cursor, key, value, MDB_FIRST);
    }
    *key = val_of(position_of(scrub));
    rv = mdb_cursor_get(cursor, key, value, MDB_SET_RANGE);
    if (rv == 0 && slice_equals(slice_of_val(*key), position_of(scrub))) {
        rv = mdb_cursor_get(cursor, key, value, MDB_NEXT);
    }
    return rv; /* What the scrub stood at may be deleted since. */
}

static enum status take_record(struct store *store, MDB_val mdb_key, MDB_val value)
{
    struct scrub *scrub = &store->scrub;
    struct slice key = slice_of_val(mdb_key);
    struct slice payload;
    enum status status;

    if (key.size == 0 || key.size > sizeof scrub->position ||
        (scrub->position_size > 0 && slice_compare(key, position_of(scrub)) <= 0)) {
        store_note_damage(store, "records are not in key order");
        return STATUS_CORRUPT;
    }
    prefetch_access(&scrub->prefetch, store, slice_of_val(value));
    status = store_open_record(store, key, slice_of_val(value), &payload);
    if (status == STATUS_OK) {
        record_hash_add(scrub->sum, key, payload);
        count(scrub, payload);
        memcpy(scrub->position, key.data, key.size);
        scrub->position_size = key.size;
    }
    return status;
}

/* Does a search from the root lead to the record at @key? */
static enum status look_up(struct store *store, MDB_val key)
{
    MDB_val value;
    int rv = mdb_get(store->scrub.mdb, store->records, &key, &value);

    if (rv == MDB_NOTFOUND) {
        store_note_damage(store, "a search does not find a record that is there");
        return STATUS_CORRUPT;
    }
    return store_status(store, rv);
}

/* Keys and values point into the map. It begins at a page of the kernel, which may be smaller than
 * the file's pages. */
static const uint8_t *page_of(const struct store *store, MDB_val bytes)
{
    const uintptr_t offset = (uintptr_t)bytes.mv_data - (uintptr_t)store->read_ahead.map;

    return (const uint8_t *)bytes.mv_data - offset % store->page_bytes;
}

static bool knows_headers(const struct store *store)
{
    return MDB_VERSION_MAJOR == 0 &&
           (store->read_ahead.map != NULL || store->page_bytes <= store->read_ahead.page_bytes);
}

/* Of the leaf that holds @key. Reads use neither a page's number nor the bounds of its free space,
 * but a write would free another page, or write outside its copy of this one. *@map is where the
 * file is mapped: 0 for the first call, which sets it. */
static bool has_valid_header(const struct store *store, MDB_val key, uintptr_t *map)
{
    const size_t page_bytes = store->page_bytes;
    const uint8_t *page = page_of(store, key);
    struct page_header header;
    size_t lowest = page_bytes;

    if (!knows_headers(store)) {
        return true;
    }
    memcpy(&header, page, sizeof header);
    if (*map == 0) {
        *map = (uintptr_t)page - header.number * page_bytes;
    }
    if (header.flags != LEAF_PAGE || header.number != ((uintptr_t)page - *map) / page_bytes ||
        header.lower > header.upper || header.upper > page_bytes) {
        return false;
    }
    for (size_t at = sizeof header; at < header.lower; at += sizeof(uint16_t)) {
        uint16_t offset;

        memcpy(&offset, page + at, sizeof offset);
        lowest = offset < lowest ? offset : lowest;
    }
    return lowest == header.upper;
}

/* A large value has pages of its own. Deleting it frees the page that their header names. */
static enum status check_overflow(struct store *store, MDB_val key, MDB_val value, uintptr_t map)
{
    const uint8_t *page = page_of(store, value);
    struct page_header header;

    if (!knows_headers(store) || page == page_of(store, key)) {
        return STATUS_OK;
    }
    memcpy(&header, page, sizeof header);
    if (header.flags != OVERFLOW_PAGE ||
        header.number != ((uintptr_t)page - map) / store->page_bytes) {
        store_note_damage(store, "a page has a wrong header");
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

/* @before is the record that this step has read before @key; without data if there is none. */
static enum status check_new_leaf(struct store *store, MDB_val before, MDB_val key, uintptr_t *map)
{
    enum status status = STATUS_OK;

    if (before.mv_data != NULL) {
        if (page_of(store, before) == page_of(store, key)) {
            return STATUS_OK;
        }
        status = look_up(store, before);
    }
    if (status == STATUS_OK && !has_valid_header(store, key, map)) {
        store_note_damage(store, "a page has a wrong header");
        status = STATUS_CORRUPT;
    }
    return status == STATUS_OK ? look_up(store, key) : status;
}

/* Read on until the bounds of a step, or the end: STATUS_END. */
static enum status walk(struct store *store, MDB_cursor *cursor)
{
    struct scrub *scrub = &store->scrub;
    uint64_t records = scrub->progress.records + SCRUB_STEP_RECORDS;
    uint64_t bytes = scrub->progress.bytes + SCRUB_STEP_BYTES;
    MDB_val before = {0};
    MDB_val value = {0};
    MDB_val key = {0};
    uintptr_t map = 0;
    enum status status;
    int rv = start_behind(scrub, cursor, &key, &value);

    while (rv == 0) {
        status = take_record(store, key, value);
        if (status == STATUS_OK) {
            status = check_new_leaf(store, before, key, &map);
        }
        if (status == STATUS_OK) {
            status = check_overflow(store, key, value, map);
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (scrub->progress.records >= records || scrub->progress.bytes >= bytes) {
            return look_up(store, key); /* It may be the last of its leaf. */
        }
        before = key;
        rv = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    if (rv != MDB_NOTFOUND) {
        return store_status(store, rv);
    }
    status = before.mv_data == NULL ? STATUS_OK : look_up(store, before);
    return status == STATUS_OK ? STATUS_END : status;
}

/* There are few of them, and no flush may change them unseen: all at once. */
static enum status read_local(struct store *store, MDB_cursor *cursor)
{
    enum status status = STATUS_OK;
    struct slice payload;
    MDB_val value = {0};
    MDB_val key = {0};
    int rv = mdb_cursor_get(cursor, &key, &value, MDB_FIRST);

    while (rv == 0 && status == STATUS_OK) {
        status = store_open_record(store, slice_of_val(key), slice_of_val(value), &payload);
        if (status == STATUS_OK) {
            count(&store->scrub, payload);
            rv = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
        }
    }
    return status != STATUS_OK || rv == MDB_NOTFOUND ? status : store_status(store, rv);
}

static enum status compare(struct store *store, struct error *error)
{
    const struct scrub *scrub = &store->scrub;
    struct state state;
    enum status status = store_load_state(store, scrub->mdb, &state, error);
    char what[160];

    if (status != STATUS_OK || (state.hash[0] == scrub->sum[0] && state.hash[1] == scrub->sum[1])) {
        return status;
    }
    (void)snprintf(what, sizeof what,
                   "its records do not match its state hash at index %" PRIu64
                   "; a record is missing, or an old one has reappeared",
                   state.applied_index);
    store_note_damage(store, what);
    return error_set(error, STATUS_CORRUPT, "%s", what);
}

static enum status walk_tree(struct store *store, MDB_dbi tree,
                             enum status (*with)(struct store *store, MDB_cursor *cursor))
{
    MDB_cursor *cursor;
    enum status status = store_status(store, mdb_cursor_open(store->scrub.mdb, tree, &cursor));

    if (status == STATUS_OK) {
        status = with(store, cursor);
        mdb_cursor_close(cursor);
    }
    return status;
}

/* STATUS_END: nothing is left to read, and all is well. */
static enum status read_on(struct store *store, struct error *error)
{
    enum status status = walk_tree(store, store->records, walk);

    if (status == STATUS_END) {
        status = walk_tree(store, store->local, read_local);
        status = status == STATUS_OK ? compare(store, error) : status;
        status = status == STATUS_OK ? STATUS_END : status;
    }
    return status;
}

enum status scrub_step(struct store *store, struct scrub_progress *progress, struct error *error)
{
    struct scrub *scrub = &store->scrub;
    enum status status = store_status(store, mdb_txn_renew(scrub->mdb));
    struct error why = {.text = ""};

    if (status == STATUS_OK) {
        if (!scrub->is_running) {
            begin_anew(scrub);
        }
        status = read_on(store, &why);
        mdb_txn_reset(scrub->mdb);
    }
    if (status != STATUS_OK && status != STATUS_END) {
        scrub->is_running = false;
        return error_set(error, status, "could not scrub \"%s\": %s", store->directory,
                         why.text[0] != '\0' ? why.text : status_text(status));
    }
    scrub->is_running = status != STATUS_END;
    scrub->is_unsaved = true;
    *progress = scrub->progress;
    progress->is_complete = status == STATUS_END;
    return STATUS_OK;
}

enum status scrub_if_small(struct store *store, bool *was_scrubbed, struct error *error)
{
    const bool was_running = store->scrub.is_running;
    struct scrub_progress progress = {.is_complete = false};
    struct store_statistics sizes;
    enum status status = store_statistics(store, &sizes, error);

    *was_scrubbed = status == STATUS_OK && sizes.file_bytes <= SCRUB_SMALL_BYTES;
    if (!*was_scrubbed) {
        return status;
    }
    begin_anew(&store->scrub);
    while (status == STATUS_OK && !progress.is_complete) {
        status = scrub_step(store, &progress, error);
    }
    /* Only a saved position has to be replaced. A damaged file is not written to. */
    store->scrub.is_unsaved = was_running && status == STATUS_OK;
    return status;
}

/* --- What a flush does to it --- */

/* Add or take a record as it is in the file, or comes into it. Gives LMDB's result. */
static int account(struct store *store, struct slice key, struct slice bytes,
                   void (*how)(uint64_t sum[2], struct slice key, struct slice payload))
{
    struct slice payload;

    if (store_open_record(store, key, bytes, &payload) != STATUS_OK) {
        return MDB_CORRUPTED;
    }
    how(store->scrub.sum, key, payload);
    return 0;
}

int scrub_replaced(struct store *store, MDB_cursor *cursor, struct slice key, struct slice bytes)
{
    const struct scrub *scrub = &store->scrub;
    MDB_val mdb_key = val_of(key);
    MDB_val old;
    int rv;

    if (!scrub->is_running || slice_compare(key, position_of(scrub)) > 0) {
        return 0;
    }
    rv = mdb_cursor_get(cursor, &mdb_key, &old, MDB_SET);
    if (rv == 0) {
        rv = account(store, key, slice_of_val(old), record_hash_subtract);
    } else if (rv == MDB_NOTFOUND) {
        rv = 0;
    }
    return rv == 0 && bytes.data != NULL ? account(store, key, bytes, record_hash_add) : rv;
}
