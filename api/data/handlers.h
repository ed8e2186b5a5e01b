/* The handlers of items, sessions, events, namespaces and transactions.
 *
 * A handler responds exactly once, immediately or later, on the same thread (api/http/request.h).
 * Functions named *_operation are operation_from_input callbacks (api/dispatch/write.h). Functions
 * named *_from are reads. With @view NULL, they validate the request, and arrange to be called
 * again once the state may be read. With a view, they respond immediately. */
#ifndef HOLDFAST_API_DATA_HANDLERS_H
#define HOLDFAST_API_DATA_HANDLERS_H

#include "api/input/input.h"
#include "storage/schema/command.h"
#include "storage/state/view.h"

/* erasures.c */
void user_delete(struct request *request);
void erasure_get(struct request *request);
void erasures_list(struct request *request);

/* events.c */
void events_list(struct request *request);
void events_append(struct request *request);
void events_delete(struct request *request);
MUST_USE enum status events_append_operation(struct input *input, struct operation *operation);
MUST_USE enum status events_delete_operation(struct input *input, struct operation *operation);
void events_list_from(struct request *request, struct view *view);

/* items.c */
void items_list(struct request *request);
void items_delete_prefix(struct request *request);
void items_get(struct request *request);
void items_put(struct request *request);
void items_patch(struct request *request);
void items_post(struct request *request);
void items_delete(struct request *request);
MUST_USE enum status item_put_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_patch_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_delete_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_post_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_check_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_get_operation(struct input *input, struct operation *operation);
void items_get_from(struct request *request, struct view *view);
void items_list_from(struct request *request, struct view *view);

/* items_by_key.c */
void items_read(struct request *request);

/* namespaces.c */
void namespaces_list(struct request *request);
void namespace_get(struct request *request);
void namespace_put(struct request *request);
void namespace_patch(struct request *request);
void namespace_delete(struct request *request);
void stats_get(struct request *request);

/* sessions.c */
void sessions_list(struct request *request);
void sessions_create(struct request *request);
void session_get(struct request *request);
void session_put(struct request *request);
void session_patch(struct request *request);
void session_delete(struct request *request);
void session_touch(struct request *request);
MUST_USE enum status session_put_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_patch_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_delete_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_check_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_get_operation(struct input *input, struct operation *operation);
void session_get_from(struct request *request, struct view *view);

/* transactions.c */
void transactions_post(struct request *request);

#endif
