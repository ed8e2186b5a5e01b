/* Parses the bodies of requests on tasks; see api/input/fields.h. */
#ifndef HOLDFAST_API_TASK_FIELDS_H
#define HOLDFAST_API_TASK_FIELDS_H

#include "api/input/place.h"
#include "storage/schema/command.h"
#include "storage/schema/tasks/new_task.h"

/* Makes the parser keep the client's own data (payload, progress, result, value) as JSON text. */
extern const struct outline task_fields_outline[];

MUST_USE enum status task_fields_create(struct input *input, const json_t *object,
                                        struct tasks_operation *tasks);
/* The outline and parser for one task to be created. The parser accepts only fields whose flags
 * include all of @flags. */
extern const struct outline task_fields_one_outline[];
MUST_USE enum status task_fields_one(const struct place *place, unsigned flags,
                                     struct new_task *task);
/* Parse the body of the action @kind on one task. */
MUST_USE enum status task_fields_action(struct input *input, const json_t *object,
                                        enum operation_kind kind, struct task_operation *task);

/* Read the task id from the request's path. */
MUST_USE enum status task_fields_path_id(struct input *input, struct slice *id);

#endif
