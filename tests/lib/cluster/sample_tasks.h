/* The part of sample_data.h that is in the middle of its work: tasks with stored steps, waits and
 * signals.
 *
 * Main thread only: what is wrong ends the test. */
#ifndef HOLDFAST_TESTS_SAMPLE_TASKS_H
#define HOLDFAST_TESTS_SAMPLE_TASKS_H

#include <jansson.h>

#include "tests/lib/cluster/cluster.h"

/* A worker begins some tasks in @ns, and leaves each at another point: running after its first
 * step, with and without an early signal; suspended; and due again after its signal. The effects of
 * their steps are in one new session. */
void sample_tasks_begin(struct http_client *client, const char *ns);

/* What no restore, import or lost worker changes in these tasks, as {task: {field: value}}, for
 * json_decref(). The field "records" has their steps and waits with the values. */
json_t *sample_tasks_read(struct http_client *client, const char *ns);

/* The missing signals arrive, and a new worker takes over. Every task succeeds with the values that
 * were stored, and none of its steps is executed a second time. */
void sample_tasks_finish(struct http_client *client, const char *ns);

/* A parent waits for two children. One has succeeded, and the other is queued and has a child
 * itself. */
void sample_tasks_begin_family(struct http_client *client, const char *ns);

/* The queued child succeeds, which cancels its own child and wakes the parent. */
void sample_tasks_finish_family(struct http_client *client, const char *ns);

#endif
