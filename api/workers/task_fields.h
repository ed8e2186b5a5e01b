/* Bodies of requests on tasks: see fields.h. */
#ifndef HOLDFAST_API_TASK_FIELDS_H
#define HOLDFAST_API_TASK_FIELDS_H

#include "api/input/place.h"
#include "storage/schema/command.h"
#include "storage/schema/tasks/new_task.h"

/* What clients keep in a task stays text. */
extern const struct outline task_fields_outline[];

MUST_USE enum status task_fields_create(struct input *input, const json_t *object,
                                        struct tasks_operation *tasks);
/* One task to be created, which may have the fields that have all of @flags. */
extern const struct outline task_fields_one_outline[];
MUST_USE enum status task_fields_one(const struct place *place, unsigned flags,
                                     struct new_task *task);
/* The body of an action on one task; @kind says which. */
MUST_USE enum status task_fields_action(struct input *input, const json_t *object,
                                        enum operation_kind kind, struct task_operation *task);

/* The id of the task in the path. */
MUST_USE enum status task_fields_path_id(struct input *input, struct slice *id);

#endif
