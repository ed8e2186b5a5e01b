/* The metrics of what clients have stored. They are the same on all nodes, but for a few seconds.
 */
#include "api/metrics/metrics_node.h"
#include "raft/node/node.h"
#include "storage/machine/applier.h"
#include "storage/machine/totals.h"

struct named {
    unsigned number;
    const char *name;
};

/* A metric with one series for each of @names. */
static void write_by_name(struct buffer *text, const char *name, const char *label,
                          const struct named *names, size_t n_names, const uint64_t *values)
{
    for (size_t i = 0; i < n_names; i++) {
        buffer_append_format(text, "%s{%s=\"%s\"} %llu\n", name, label, names[i].name,
                             (unsigned long long)values[names[i].number]);
    }
}

void metrics_write_tasks_ended(const struct applier_statistics *applier, struct buffer *text)
{
    static const struct named outcomes[] = {
        {TASK_SUCCEEDED, "succeeded"}, {TASK_FAILED, "failed"}, {TASK_CANCELLED, "cancelled"}};

    metric_begin(text, "holdfast_tasks_finished_total", "counter",
                 "Tasks that have finished since this node started, by outcome: succeeded, failed "
                 "or cancelled. Each node counts "
                 "all tasks of the cluster.");
    write_by_name(text, "holdfast_tasks_finished_total", "outcome", outcomes,
                  sizeof outcomes / sizeof outcomes[0], applier->tasks_ended);
}

void metrics_write_totals(struct totals *totals, struct buffer *text)
{
    static const struct named sessions[] = {
        {SESSION_ACTIVE, "active"}, {SESSION_PAUSED, "paused"}, {SESSION_CLOSED, "closed"}};
    static const struct named tasks[] = {{TASK_QUEUED, "queued"},
                                         {TASK_RUNNING, "running"},
                                         {TASK_SUCCEEDED, "succeeded"},
                                         {TASK_FAILED, "failed"},
                                         {TASK_CANCELLED, "cancelled"}};
    struct totals_sums sums;

    if (totals == NULL || !totals_get(totals, &sums)) {
        return;
    }
    metric_begin(text, "holdfast_sessions", "gauge",
                 "Sessions in all namespaces, by status: active, paused or closed.");
    write_by_name(text, "holdfast_sessions", "status", sessions,
                  sizeof sessions / sizeof sessions[0], sums.sessions_by_status);
    metric_begin(text, "holdfast_tasks", "gauge",
                 "Stored tasks in all namespaces, by status: queued, running, succeeded, failed or "
                 "cancelled.");
    write_by_name(text, "holdfast_tasks", "status", tasks, sizeof tasks / sizeof tasks[0],
                  sums.tasks_by_status);
    metric_begin(text, "holdfast_tasks_oldest_wait_seconds", "gauge",
                 "Longest time that a ready task has been waiting for a worker; 0 if none is "
                 "waiting. Covers all agents in all namespaces, except paused and manual agents.");
    buffer_append_format(text, "holdfast_tasks_oldest_wait_seconds %.3f\n",
                         (double)sums.longest_wait_ms / 1000);
    metric_number(text, "holdfast_answer_bytes", "gauge",
                  "Bytes of the responses stored for Idempotency-Key, in all namespaces.",
                  sums.answer_bytes);
    metric_begin(text, "holdfast_quota_used_ratio", "gauge",
                 "Used fraction of the fullest max_bytes, max_tasks or max_answer_bytes quota of "
                 "any namespace; 0 if no such quota is set.");
    buffer_append_format(text, "holdfast_quota_used_ratio %.4f\n", sums.quota_used);
}
