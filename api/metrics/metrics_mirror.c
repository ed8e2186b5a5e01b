/* The metrics of this node's mirror, and the function of mirrors.h. */
#include "api/metrics/metrics_node.h"
#include "api/metrics/mirrors.h"
#include "raft/members/writers.h"
#include "raft/node/node.h"
#include "storage/archive/mirror/mirror.h"

uint64_t mirrors_lag_ms(struct node *node, const struct node_status *cluster)
{
    uint64_t reported_ms = writers_lag_ms(cluster, TARGET_MIRROR);
    struct mirror *mirror = node_mirror(node);
    struct mirror_status status = {.lag_ms = 0};

    if (mirror != NULL) {
        mirror_status(mirror, &status);
    }
    return status.lag_ms > reported_ms ? status.lag_ms : reported_ms;
}

static void write_value(struct buffer *text, const char *name, const char *type, const char *help,
                        uint64_t value)
{
    metric_begin(text, name, type, help);
    buffer_append_format(text, "%s %llu\n", name, (unsigned long long)value);
}

static void write_rows(struct buffer *text, const struct mirror_status *status)
{
    metric_begin(text, "holdfast_mirror_rows_total", "counter",
                 "Rows that this node has written to or deleted from the mirror, by table: "
                 "sessions, events or items.");
    buffer_append_format(text, "holdfast_mirror_rows_total{table=\"sessions\"} %llu\n",
                         (unsigned long long)status->sessions);
    buffer_append_format(text, "holdfast_mirror_rows_total{table=\"events\"} %llu\n",
                         (unsigned long long)status->events);
    buffer_append_format(text, "holdfast_mirror_rows_total{table=\"items\"} %llu\n",
                         (unsigned long long)status->items);
}

void metrics_write_mirror(struct node *node, struct buffer *text)
{
    struct mirror_status status;
    bool is_active;

    if (node_mirror(node) == NULL) {
        return;
    }
    mirror_status(node_mirror(node), &status);
    is_active = status.activity != MIRROR_STANDBY && status.activity != MIRROR_WAITING;
    write_value(text, "holdfast_mirror_active", "gauge",
                "1 if this node is the one that writes to the mirror.", is_active ? 1 : 0);
    write_value(text, "holdfast_mirror_failing", "gauge",
                "1 if the last attempt to write to the mirror failed.",
                status.activity == MIRROR_FAILING ? 1 : 0);
    write_value(text, "holdfast_mirror_revision", "gauge", "Last revision in the mirror.",
                status.revision);
    write_value(text, "holdfast_mirror_exact", "gauge",
                "1 if the mirror's tables match the state at holdfast_mirror_revision exactly; 0 "
                "if they also contain some later changes.",
                status.is_exact ? 1 : 0);
    write_value(text, "holdfast_mirror_lag_revisions", "gauge",
                "Revisions that are not in the mirror yet.", status.lag_revisions);
    metric_begin(text, "holdfast_mirror_lag_seconds", "gauge",
                 "Age of the oldest change that is not in the mirror yet.");
    buffer_append_format(text, "holdfast_mirror_lag_seconds %.3f\n", (double)status.lag_ms / 1000);
    write_value(text, "holdfast_mirror_transactions_total", "counter",
                "Transactions that this node has committed to the mirror.", status.transactions);
    write_rows(text, &status);
    write_value(text, "holdfast_mirror_copies_total", "counter",
                "Number of times that this node has copied the complete state to the mirror.",
                status.copies);
    write_value(text, "holdfast_mirror_failures_total", "counter",
                "Failed attempts to write to the mirror.", status.failures);
}
