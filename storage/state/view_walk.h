/* Paginated scans in key order, shared by the list functions of view.h and tasks/task_view.h. */
#ifndef HOLDFAST_STORAGE_VIEW_WALK_H
#define HOLDFAST_STORAGE_VIEW_WALK_H

#include "storage/schema/keys.h"
#include "storage/state/view.h"

/* Describes one scan. take() receives each record, and can set *taken to false to end the page
 * before that record. */
struct view_walk {
    struct key prefix;
    struct slice after; /* Exclusive bounds, as full keys; empty if unbounded. */
    struct slice before;
    enum list_order order;
    enum status (*take)(void *data, struct slice key, struct slice payload, bool *taken);
    void *data;
};

/* Scan one page; see view.h for @position. STATUS_INVALID if @position is not from this list. */
MUST_USE enum status view_walk_page(struct view *view, const struct view_walk *walk,
                                    struct buffer *position);

#endif
