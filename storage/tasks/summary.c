#include "storage/tasks/summary.h"

#include <stdlib.h>

#include "storage/tasks/task_view.h"

#define MINUTE_MS 60000u

struct failure {
    struct slice type;
    struct slice id;
    struct slice message;
    uint64_t ended_at_ms;
    uint64_t revision;
};

struct maker {
    struct summary *summary;
    struct agent_row agent;
    struct agent_counts counts;
    enum namespace_mode mode;
    uint64_t now_ms;
    unsigned n_read;        /* Number of tasks read by the current walk. */
    bool is_cut;            /* The current walk has exceeded SUMMARY_TASKS. */
    struct buffer failures; /* Array of struct failure. */
};

static bool admit(struct maker *maker)
{
    maker->is_cut = maker->n_read++ == SUMMARY_TASKS;
    return !maker->is_cut;
}

static enum status walk(struct view *view, uint64_t namespace_id, const struct task_filter *filter,
                        task_row_cb add, struct maker *maker)
{
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    maker->n_read = 0;
    maker->is_cut = false;
    do {
        status = view_tasks(view, namespace_id, filter, &position, add, maker);
    } while (status == STATUS_OK && position.size > 0 && !maker->is_cut);
    buffer_close(&position);
    return status;
}

/* --- Queued tasks --- */

static bool add_queued(void *data, const struct task_row *task)
{
    struct maker *maker = data;
    const struct waiting waiting =
        waiting_judge(task, &maker->agent, &maker->counts, maker->mode, maker->now_ms);
    struct waiting_group *group = &maker->summary->waiting[waiting.reason];

    if (!admit(maker)) {
        return false;
    }
    if (group->count == 0 || waiting.until_ms < group->until_ms) {
        group->until_ms = waiting.until_ms;
    }
    if (group->count == 0 || waiting.since_ms < group->oldest_since_ms) {
        group->oldest_id = task->id;
        group->oldest_since_ms = waiting.since_ms;
    }
    group->count++;
    return true;
}

/* --- Failed tasks --- */

static bool add_failed(void *data, const struct task_row *task)
{
    struct maker *maker = data;
    const struct failure failure = {task->error_type, task->id, task->error_message,
                                    task->ended_at_ms, task->revision};

    if (!admit(maker)) {
        return false;
    }
    buffer_append(&maker->failures, &failure, sizeof failure);
    return true;
}

/* Sort by error type, and within a type newest first. */
static int compare_failures(const void *left, const void *right)
{
    const struct failure *a = left;
    const struct failure *b = right;
    int order = slice_compare(a->type, b->type);

    return order != 0 ? order : (a->revision < b->revision) - (a->revision > b->revision);
}

/* Build the group for the error type of failures[0]. The @n @failures are sorted by type. */
static struct failure_group make_group(const struct failure *failures, size_t n, uint64_t now_ms)
{
    struct failure_group group = {.type = failures->type,
                                  .newest_id = failures->id,
                                  .newest_message = failures->message,
                                  .newest_ended_at_ms = failures->ended_at_ms};

    for (; group.count < n && slice_equals(failures[group.count].type, group.type); group.count++) {
        uint64_t ended_at_ms = failures[group.count].ended_at_ms;
        uint64_t minutes_ago = now_ms > ended_at_ms ? (now_ms - ended_at_ms) / MINUTE_MS : 0;

        if (minutes_ago < SUMMARY_MINUTES) {
            group.per_minute[SUMMARY_MINUTES - 1 - minutes_ago]++;
        }
    }
    return group;
}

static void insert_group(struct summary *summary, const struct failure_group *group)
{
    unsigned at = summary->n_failures;

    if (at == SUMMARY_TYPES) {
        summary->has_all_failures = false;
        if (summary->failures[--at].count >= group->count) {
            return;
        }
    } else {
        summary->n_failures++;
    }
    for (; at > 0 && summary->failures[at - 1].count < group->count; at--) {
        summary->failures[at] = summary->failures[at - 1];
    }
    summary->failures[at] = *group;
}

static void group_failures(struct maker *maker)
{
    struct failure *failures = (void *)maker->failures.data;
    size_t n = maker->failures.size / sizeof *failures;

    if (n > 0) {
        qsort(failures, n, sizeof *failures, compare_failures);
    }
    for (size_t i = 0; i < n;) {
        const struct failure_group group = make_group(&failures[i], n - i, maker->now_ms);

        insert_group(maker->summary, &group);
        i += group.count;
    }
}

enum status summary_make(struct view *view, uint64_t namespace_id, struct slice agent_id,
                         uint64_t now_ms, struct summary *summary)
{
    const struct task_filter queued = {
        .agent_id = agent_id, .has_status = true, .status = TASK_QUEUED, .order = ORDER_ASC};
    const struct task_filter failed = {
        .agent_id = agent_id, .has_status = true, .status = TASK_FAILED, .order = ORDER_DESC};
    struct maker maker = {.summary = summary, .now_ms = now_ms};
    enum status status = view_agent(view, namespace_id, agent_id, &maker.agent, &maker.counts);

    memset(summary, 0, sizeof *summary);
    if (status == STATUS_OK) {
        status = waiting_read_mode(view, namespace_id, &maker.mode);
    }
    if (status == STATUS_OK) {
        status = walk(view, namespace_id, &queued, add_queued, &maker);
        summary->has_all_waiting = !maker.is_cut;
    }
    if (status == STATUS_OK) {
        status = walk(view, namespace_id, &failed, add_failed, &maker);
        summary->has_all_failures = !maker.is_cut;
        group_failures(&maker);
    }
    buffer_close(&maker.failures);
    return status;
}
