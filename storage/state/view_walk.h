/* Pages of a list that follows the order of keys: what the lists of view.h and of tasks/look.h have
 * in common. */
#ifndef HOLDFAST_STORAGE_VIEW_WALK_H
#define HOLDFAST_STORAGE_VIEW_WALK_H

#include "storage/schema/keys.h"
#include "storage/state/view.h"

/* What one list walks. take() gives false to end the page before this record. */
struct view_walk {
    struct key prefix;
    struct slice after; /* Whole keys, between which the list is; empty: no bound. */
    struct slice before;
    enum list_order order;
    enum status (*take)(void *data, struct slice key, struct slice payload, bool *taken);
    void *data;
};

/* @position as in view.h. STATUS_INVALID: it is none of this list. */
MUST_USE enum status view_walk_page(struct view *view, const struct view_walk *walk,
                                    struct buffer *position);

#endif
