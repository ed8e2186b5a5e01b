#include "storage/state/view.h"

#include "base/core/limits.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/state/expiry.h"
#include "storage/state/item_record.h"
#include "storage/state/item_session.h"
#include "storage/state/view_walk.h"

enum status view_begin(struct store *store, struct view *view, struct error *error)
{
    enum status status = txn_begin_read(store, &view->txn, error);

    if (status == STATUS_OK) {
        view->state = txn_state(view->txn);
        view->now_ms = 0;
        view->awaited_ms = 0;
        view->scanned_bytes = 0;
    }
    return status;
}

void view_end(struct view *view)
{
    txn_end_read(view->txn);
    event_decompressor_shrink(&view->decompressor);
    view->state = NULL;
}

void view_close(struct view *view)
{
    txn_reader_close(view->txn);
    event_decompressor_close(&view->decompressor);
    view->txn = NULL;
    view->state = NULL;
}

bool view_has_expired(struct view *view, uint64_t expires_at_ms)
{
    if (expiry_has_passed(expires_at_ms, view->state->time_ms)) {
        return true;
    }
    if (!expiry_has_passed(expires_at_ms, view->now_ms)) {
        return false;
    }
    if (MUTATION(expiry_before_log)) {
        return true;
    }
    if (expires_at_ms > view->awaited_ms) {
        view->awaited_ms = expires_at_ms;
    }
    return true;
}

/* --- Single records --- */

enum status view_namespace(struct view *view, struct slice name, struct namespace_row *row)
{
    struct key key = key_namespace(name);
    struct slice payload;
    enum status status = txn_get(view->txn, key_slice(&key), &payload);

    return status == STATUS_OK ? namespace_row_decode(payload, row) : status;
}

enum status view_namespace_name(struct view *view, uint64_t namespace_id, struct slice *name)
{
    struct key key = key_namespace_id(namespace_id);

    return txn_get(view->txn, key_slice(&key), name);
}

enum status view_counters(struct view *view, uint64_t namespace_id,
                          struct namespace_counters *counters)
{
    struct key key = key_counters(namespace_id);
    struct slice payload;
    enum status status = txn_get(view->txn, key_slice(&key), &payload);

    return status == STATUS_OK ? namespace_counters_decode(payload, counters) : status;
}

enum status view_item(struct view *view, uint64_t namespace_id, struct slice key,
                      struct item_row *row)
{
    struct item_session session = {};
    struct item_row found;
    bool is_hidden;
    enum status status = item_read(view->txn, namespace_id, key, &found);

    if (status == STATUS_OK) {
        status = item_session_check(view->txn, namespace_id, &found, &session, &is_hidden);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (is_hidden || view_has_expired(view, found.expires_at_ms)) {
        return STATUS_NOT_FOUND;
    }
    *row = found;
    return STATUS_OK;
}

/* --- Lists by key ---
 *
 * A position is one byte and the key of the last record that was looked at; without a key it means
 * the start, for a page whose first row was refused. */

#define POSITION_MARK 1

static void set_position(struct buffer *position, struct slice key)
{
    buffer_clear(position);
    buffer_append_byte(position, POSITION_MARK);
    buffer_append_slice(position, key);
}

static struct slice later(struct slice a, struct slice b)
{
    return slice_compare(a, b) > 0 ? a : b;
}

/* Move @cursor to the first record of the page: behind @last, if there is one. */
static enum status start(struct cursor *cursor, const struct view_walk *walk, struct slice last,
                         struct slice *found, struct slice *payload)
{
    struct key end = key_behind_prefix(&walk->prefix);
    struct slice from = key_slice(&end);
    enum status status;

    if (walk->order == ORDER_DESC) {
        if (walk->before.size > 0 && slice_compare(walk->before, from) < 0) {
            from = walk->before;
        }
        return cursor_seek_before(cursor, last.size > 0 ? last : from, found, payload);
    }
    from = later(last, walk->after);
    status = cursor_seek(cursor, later(from, key_slice(&walk->prefix)), found, payload);
    if (status == STATUS_OK && slice_equals(*found, from)) {
        status = cursor_next(cursor, found, payload);
    }
    return status;
}

/* Is @key behind the end of the list? */
static bool is_behind(const struct view_walk *walk, struct slice key)
{
    if (!slice_starts_with(key, key_slice(&walk->prefix))) {
        return true;
    }
    return walk->order == ORDER_DESC
               ? walk->after.size > 0 && slice_compare(key, walk->after) <= 0
               : walk->before.size > 0 && slice_compare(key, walk->before) >= 0;
}

static enum status walk_page(struct view *view, struct cursor *cursor, const struct view_walk *walk,
                             struct slice last, struct buffer *position)
{
    struct buffer next = BUFFER_EMPTY;
    struct slice payload;
    struct slice found;
    const uint64_t enough_bytes = view->scanned_bytes + LIMIT_PAGE_SCAN_BYTES;
    bool taken = true;
    enum status status = start(cursor, walk, last, &found, &payload);

    set_position(&next, last);
    for (unsigned looked_at = 0; status == STATUS_OK; looked_at++) {
        if (is_behind(walk, found)) {
            status = STATUS_END;
            break;
        }
        if (looked_at == LIMIT_PAGE_SCAN || view->scanned_bytes > enough_bytes) {
            break;
        }
        view->scanned_bytes += payload.size;
        status = walk->take(walk->data, found, payload, &taken);
        if (status != STATUS_OK || !taken) {
            break;
        }
        set_position(&next, found);
        status = walk->order == ORDER_ASC ? cursor_next(cursor, &found, &payload)
                                          : cursor_prev(cursor, &found, &payload);
    }
    buffer_clear(position);
    if (status == STATUS_OK) {
        buffer_append_slice(position, buffer_slice(&next));
    }
    buffer_close(&next);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status view_walk_page(struct view *view, const struct view_walk *walk, struct buffer *position)
{
    struct buffer last = BUFFER_EMPTY;
    struct cursor *cursor;
    enum status status;

    /* It comes back from a client. */
    if (position->size > 0 &&
        (position->data[0] != POSITION_MARK || position->size - 1 > LIMIT_STATE_KEY_BYTES ||
         (position->size > 1 &&
          !slice_starts_with(slice_from(buffer_slice(position), 1), key_slice(&walk->prefix))))) {
        return STATUS_INVALID;
    }
    status = cursor_open(view->txn, &cursor);
    if (status != STATUS_OK) {
        return status;
    }
    cursor_limit(cursor, key_slice(&walk->prefix));
    if (position->size > 0) {
        buffer_append_slice(&last, slice_from(buffer_slice(position), 1));
    }
    status = walk_page(view, cursor, walk, buffer_slice(&last), position);
    buffer_close(&last);
    cursor_close(cursor);
    return status;
}

struct item_walk {
    struct view *view;
    uint64_t namespace_id;
    struct item_session session;
    item_row_cb cb;
    void *data;
};

static enum status take_item(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct item_walk *walk = data;
    struct item_row row;
    bool is_hidden;
    enum status status = item_record_decode(key, payload, &row);

    if (status == STATUS_OK) {
        status = item_session_check(walk->view->txn, walk->namespace_id, &row, &walk->session,
                                    &is_hidden);
    }
    if (status == STATUS_OK && !is_hidden && !view_has_expired(walk->view, row.expires_at_ms)) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_items_between(struct view *view, uint64_t namespace_id,
                               const struct item_range *range, enum list_order order,
                               struct buffer *position, item_row_cb cb, void *data)
{
    struct key after = key_item(namespace_id, range->after);
    struct key before = key_item(namespace_id, range->before);
    struct item_walk items = {.view = view, .namespace_id = namespace_id, .cb = cb, .data = data};
    struct view_walk walk = {
        .prefix = key_item(namespace_id, range->prefix),
        .after = range->after.size > 0 ? key_slice(&after) : slice_of(NULL, 0),
        .before = range->before.size > 0 ? key_slice(&before) : slice_of(NULL, 0),
        .order = order,
        .take = take_item,
        .data = &items,
    };

    return view_walk_page(view, &walk, position);
}

enum status view_items(struct view *view, uint64_t namespace_id, struct slice prefix,
                       enum list_order order, struct buffer *position, item_row_cb cb, void *data)
{
    struct item_range range = {.prefix = prefix};

    return view_items_between(view, namespace_id, &range, order, position, cb, data);
}

void view_prefetch_items(struct view *view, uint64_t namespace_id, struct slice prefix,
                         struct slice position, unsigned most, size_t most_bytes)
{
    const struct key start = key_item(namespace_id, prefix);
    struct cursor *cursor;

    if (cursor_open(view->txn, &cursor) == STATUS_OK) {
        cursor_limit(cursor, key_slice(&start));
        cursor_prefetch(cursor, position.size > 1 ? slice_from(position, 1) : key_slice(&start),
                        most, most_bytes);
        cursor_close(cursor);
    }
}

struct namespace_walk {
    namespace_row_cb cb;
    void *data;
};

static enum status take_namespace(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct namespace_walk *walk = data;
    struct namespace_row row;
    enum status status = namespace_row_decode(payload, &row);

    (void)key; /* The row has it. */
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_namespaces(struct view *view, struct slice prefix, enum list_order order,
                            struct buffer *position, namespace_row_cb cb, void *data)
{
    struct namespace_walk namespaces = {.cb = cb, .data = data};
    struct view_walk walk = {
        .prefix = key_namespace(prefix),
        .order = order,
        .take = take_namespace,
        .data = &namespaces,
    };

    return view_walk_page(view, &walk, position);
}

struct member_walk {
    member_row_cb cb;
    void *data;
};

static enum status take_member(void *data, struct slice key, struct slice payload, bool *taken)
{
    struct member_walk *walk = data;
    struct member_row row;
    enum status status = member_row_decode(payload, &row);

    (void)key; /* The row has it. */
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_feature_level(struct view *view, unsigned *level)
{
    enum status status = feature_level_read(view->txn, level);

    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status view_members(struct view *view, member_row_cb cb, void *data)
{
    struct member_walk members = {.cb = cb, .data = data};
    struct view_walk walk = {
        .prefix = key_prefix(KEY_MEMBER),
        .order = ORDER_ASC,
        .take = take_member,
        .data = &members,
    };
    struct buffer position = BUFFER_EMPTY;
    enum status status = view_walk_page(view, &walk, &position);

    buffer_close(&position);
    return status;
}

struct removed_member_walk {
    removed_member_row_cb cb;
    void *data;
};

static enum status take_removed_member(void *data, struct slice key, struct slice payload,
                                       bool *taken)
{
    struct removed_member_walk *walk = data;
    struct removed_member_row row;
    enum status status = removed_member_row_decode(payload, &row);

    (void)key; /* The row has it. */
    if (status == STATUS_OK) {
        *taken = walk->cb(walk->data, &row);
    }
    return status;
}

enum status view_removed_members(struct view *view, removed_member_row_cb cb, void *data)
{
    struct removed_member_walk removed = {.cb = cb, .data = data};
    struct view_walk walk = {
        .prefix = key_prefix(KEY_REMOVED_MEMBER),
        .order = ORDER_ASC,
        .take = take_removed_member,
        .data = &removed,
    };
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    do {
        status = view_walk_page(view, &walk, &position);
    } while (status == STATUS_OK && position.size > 0); /* One page is a bounded scan. */
    buffer_close(&position);
    return status;
}
