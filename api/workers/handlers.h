/* The handlers of agents, polls, tasks and schedules.
 *
 * A handler responds exactly once, immediately or later from the same thread (api/http/request.h).
 * Functions named *_operation are operation_from_input callbacks (api/dispatch/write.h). */
#ifndef HOLDFAST_API_WORKERS_HANDLERS_H
#define HOLDFAST_API_WORKERS_HANDLERS_H

#include "api/input/input.h"
#include "storage/schema/command.h"
#include "storage/state/view.h"

/* agent_bulk.c */
void agent_retry(struct request *request);
void agent_cancel(struct request *request);
void agent_purge(struct request *request);

/* agent_reads.c */
void agents_list(struct request *request);
void all_agents_list(struct request *request);
void agent_get(struct request *request);
void agent_summary_get(struct request *request);
void instances_list(struct request *request);
void instance_get(struct request *request);

/* agents.c */
void agent_put(struct request *request);
void agent_patch(struct request *request);
void agent_delete(struct request *request);
void instance_put(struct request *request);
void instance_delete(struct request *request);

/* claims.c */
void session_claim(struct request *request);
void session_release(struct request *request);

/* poll_requests.c */
void instance_poll(struct request *request);

/* schedules.c */
void schedule_get(struct request *request);
void schedule_put(struct request *request);
void schedule_patch(struct request *request);
void schedule_delete(struct request *request);
void schedules_list(struct request *request);

/* step_reads.c */
void steps_list(struct request *request);

/* task_reads.c */
void tasks_list(struct request *request);
/* A read for transactions, like the *_from functions of api/data/handlers.h. */
void tasks_list_from(struct request *request, struct view *view);
void task_get(struct request *request);

/* tasks.c */
void tasks_create(struct request *request);
void task_progress(struct request *request);
void task_complete(struct request *request);
void task_fail(struct request *request);
void task_release(struct request *request);
void task_cancel(struct request *request);
void task_retry(struct request *request);
void steps_create(struct request *request);
void task_suspend(struct request *request);
void task_signal(struct request *request);
MUST_USE enum status steps_create_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_signal_operation(struct input *input, struct operation *operation);
MUST_USE enum status tasks_create_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_progress_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_complete_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_fail_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_release_operation(struct input *input, struct operation *operation);
MUST_USE enum status task_cancel_operation(struct input *input, struct operation *operation);

#endif
