/* Reading the committed state: one view is one moment, the same for all that is read through it.
 *
 * Any thread, each with its own view. What has expired by the cluster's time is absent here. Rows
 * borrow from the view until view_end(). STATUS_CORRUPT: a record is damaged; the store's
 * on_damage() was called if its checksum told so. */
#ifndef HOLDFAST_STORAGE_VIEW_H
#define HOLDFAST_STORAGE_VIEW_H

#include "storage/schema/rows.h"
#include "storage/kv/store.h"
#include "storage/state/event_frames.h"

struct view {
    struct txn *txn; /* NULL before the first view_begin() of the thread. */
    const struct state *state;
    /* The cluster's time now, if the reader sets it after view_begin(). Only the log ends a record,
     * as it may have been renewed. So what has expired since the state's time is left out, but
     * whoever meets such a record has to look again when the state has the time awaited_ms. */
    uint64_t now_ms;
    uint64_t awaited_ms;    /* 0: there was none. */
    uint64_t scanned_bytes; /* Of the records that lists have read since view_begin(). */
    struct event_decompressor decompressor; /* For view_events(); view_close() closes it. */
};

MUST_USE enum status view_begin(struct store *store, struct view *view, struct error *error);
void view_end(struct view *view);
/* Release what the thread's views reused. */
void view_close(struct view *view);

/* Is a record with this time of expiry (0: none) absent? Notes in awaited_ms what the log has not
 * ended yet. */
bool view_has_expired(struct view *view, uint64_t expires_at_ms);

/* STATUS_NOT_FOUND. */
MUST_USE enum status view_namespace(struct view *view, struct slice name,
                                    struct namespace_row *row);
/* The name of the namespace with this id. STATUS_NOT_FOUND. */
MUST_USE enum status view_namespace_name(struct view *view, uint64_t namespace_id,
                                         struct slice *name);
MUST_USE enum status view_counters(struct view *view, uint64_t namespace_id,
                                   struct namespace_counters *counters);
MUST_USE enum status view_item(struct view *view, uint64_t namespace_id, struct slice key,
                               struct item_row *row);

/* STATUS_NOT_FOUND; STATUS_CLOSED: deleted less than a day ago (410). */
MUST_USE enum status view_session(struct view *view, uint64_t namespace_id, struct slice id,
                                  struct session_row *row);

enum list_order { ORDER_ASC, ORDER_DESC };

/* Lists: the callback gets one row after the other, borrowed, until it gives false (which ends the
 * page: that row is not part of it) or the scan's limit is reached. @position says where the list
 * goes on: empty at the start, filled with an opaque string to continue from (behind the last row
 * taken or looked at), empty again when nothing is left. */
typedef bool (*item_row_cb)(void *data, const struct item_row *row);
MUST_USE enum status view_items(struct view *view, uint64_t namespace_id, struct slice prefix,
                                enum list_order order, struct buffer *position, item_row_cb cb,
                                void *data);

/* A hint, as cursor_prefetch(), for the view_items() in ascending order that follows. @position is
 * empty, or comes from such a call. */
void view_prefetch_items(struct view *view, uint64_t namespace_id, struct slice prefix,
                         struct slice position, unsigned most, size_t most_bytes);

/* Items whose keys begin with @prefix and are between two others, without these; empty: no bound.
 */
struct item_range {
    struct slice prefix;
    struct slice after;
    struct slice before;
};
MUST_USE enum status view_items_between(struct view *view, uint64_t namespace_id,
                                        const struct item_range *range, enum list_order order,
                                        struct buffer *position, item_row_cb cb, void *data);

typedef bool (*event_row_cb)(void *data, const struct event_row *row);
/* Events of @session with after_seq < seq < before_seq (0 and UINT64_MAX: no bound). The data of
 * a row is plain, and valid only until @cb returns. */
MUST_USE enum status view_events(struct view *view, const struct session_row *session,
                                 uint64_t after_seq, uint64_t before_seq, enum list_order order,
                                 struct buffer *position, event_row_cb cb, void *data);
/* A part of the data of an event that view_events() has shown before, read with
 * txn_get_unchecked(): from @offset on, at least @size bytes or all that are left. It is valid
 * until the next event is read. The event may have been rewound or trimmed since.
 * STATUS_NOT_FOUND. */
MUST_USE enum status view_event_data_unchecked(struct view *view, const struct session_row *session,
                                               uint64_t seq, size_t offset, size_t size,
                                               struct slice *data);

enum session_sort { SESSION_SORT_CREATED, SESSION_SORT_UPDATED };

struct session_filter {
    struct slice agent_id; /* Empty: any. */
    struct slice user_id;  /* Empty: any. */
    bool has_status;
    enum session_status status;
    enum session_sort sort;
    enum list_order order;
};

typedef bool (*session_row_cb)(void *data, const struct session_row *row);
MUST_USE enum status view_sessions(struct view *view, uint64_t namespace_id,
                                   const struct session_filter *filter, struct buffer *position,
                                   session_row_cb cb, void *data);

typedef bool (*namespace_row_cb)(void *data, const struct namespace_row *row);
/* @prefix of their names has at most LIMIT_NAMESPACE_BYTES. */
MUST_USE enum status view_namespaces(struct view *view, struct slice prefix, enum list_order order,
                                     struct buffer *position, namespace_row_cb cb, void *data);

/* The cluster's feature level (feature.h); the first one while nothing was executed yet. */
MUST_USE enum status view_feature_level(struct view *view, unsigned *level);

typedef bool (*member_row_cb)(void *data, const struct member_row *row);
MUST_USE enum status view_members(struct view *view, member_row_cb cb, void *data);

typedef bool (*removed_member_row_cb)(void *data, const struct removed_member_row *row);
MUST_USE enum status view_removed_members(struct view *view, removed_member_row_cb cb, void *data);

#endif
