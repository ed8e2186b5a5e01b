/* From what a client asks for to the operation that goes through the log: one function per method
 * and noun, the same for a request and for an operation of a transaction.
 *
 * They borrow from the input and give STATUS_OK, or STATUS_INVALID with the refusal in the input.
 */
#ifndef HOLDFAST_API_OPERATIONS_H
#define HOLDFAST_API_OPERATIONS_H

#include "api/input/input.h"
#include "api/thread/reads.h"
#include "storage/schema/command.h"

typedef enum status (*operation_from_input)(struct input *input, struct operation *operation);

/* items.c */
MUST_USE enum status item_put_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_patch_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_delete_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_post_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_check_operation(struct input *input, struct operation *operation);
MUST_USE enum status item_get_operation(struct input *input, struct operation *operation);

/* sessions.c */
MUST_USE enum status session_put_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_patch_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_delete_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_check_operation(struct input *input, struct operation *operation);
MUST_USE enum status session_get_operation(struct input *input, struct operation *operation);

/* events.c */
MUST_USE enum status events_append_operation(struct input *input, struct operation *operation);
MUST_USE enum status events_delete_operation(struct input *input, struct operation *operation);

/* tasks.c */
MUST_USE enum status tasks_create_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_progress_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_complete_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_fail_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_release_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_cancel_operation(struct input *input, struct operation *operation);

/* Reads, which are served twice: when the request comes, with @view NULL, and when it may look.
 * With a view they answer at once. */
void items_get_from(struct request *request, struct view *view);
void items_list_from(struct request *request, struct view *view);
void session_get_from(struct request *request, struct view *view);
void events_list_from(struct request *request, struct view *view);

#endif
