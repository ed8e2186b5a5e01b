#include "api/metrics/metric_values.h"

#include "base/core/incident.h"
#include "base/os/job_warning.h"
#include "base/os/log.h"
#include "base/os/usage.h"

static void read_archives(const struct archive *archive, struct metric_values *values)
{
    struct archiver_status statuses[ARCHIVE_REPOSITORIES];

    values->n_archives = archive_statuses(archive, statuses);
    values->has[METRIC_ARCHIVES] = values->n_archives > 0;
    for (size_t i = 0; i < values->n_archives; i++) {
        struct metric_archive *one = &values->archives[i];
        const struct archiver_status *status = &one->status;

        one->status = statuses[i];
        one->is_active =
            status->activity != ARCHIVER_STANDBY && status->activity != ARCHIVER_WAITING;
        one->is_failing = status->activity == ARCHIVER_FAILING;
        one->missing_bytes =
            status->forecast.node_missing_bytes + status->forecast.repository_missing_bytes;
    }
}

static void read_mirror(struct mirror *mirror, struct metric_values *values)
{
    const struct mirror_status *status = &values->mirror;

    mirror_status(mirror, &values->mirror);
    values->has[METRIC_MIRROR] = true;
    values->is_mirror_active =
        status->activity != MIRROR_STANDBY && status->activity != MIRROR_WAITING;
    values->is_mirror_failing = status->activity == MIRROR_FAILING;
    memcpy(values->mirror_rows,
           (uint64_t[]){status->sessions, status->events, status->items, status->tasks},
           sizeof values->mirror_rows);
}

static void read_node(struct node *node, struct metric_values *values)
{
    const struct node_status *status = &values->node;

    node_status(node, &values->node);
    values->has[METRIC_NODE] = values->has[METRIC_MEMBERS] = true;
    values->is_ready = status->causes == 0;
    values->is_leader = status->state == NODE_LEADER;
    values->has_leader = status->leader_id != 0;
    values->are_states_split = (status->warnings & NODE_WARNING_STATES_SPLIT) != 0;
    if (status->commit_index > status->applied_index) {
        values->apply_lag = status->commit_index - status->applied_index;
    }
    applier_statistics(node_applier(node), &values->applier);
    image_spools_statistics(node_spools(node), &values->images);
    values->has[METRIC_TOTALS] =
        node_totals(node) != NULL && totals_get(node_totals(node), &values->totals);
    read_archives(node_archive(node), values);
    if (node_mirror(node) != NULL) {
        read_mirror(node_mirror(node), values);
    }
}

static void read_store(struct store *store, struct metric_values *values)
{
    struct error error;

    if (store_statistics(store, &values->store, &error) != STATUS_OK) {
        log_warn("http", "store metrics are missing from this scrape: %s", error.text);
        return;
    }
    values->has[METRIC_STORE] = true;
    values->has[METRIC_DISK] = values->store.free_disk_bytes != UINT64_MAX;
}

void metric_values_read(struct node *node, struct store *store, struct metric_values *values)
{
    values->processor_ns = usage_processor_ns();
    values->memory_bytes = usage_memory_bytes();
    values->has[METRIC_MEMORY] = values->memory_bytes != 0;
    values->memory_limit_bytes = usage_memory_limit_bytes("");
    values->has[METRIC_SENTRY] = incident_is_observed();
    values->sentry_sent = incident_total(INCIDENT_SENT);
    values->sentry_dropped = incident_total(INCIDENT_DROPPED);
    values->is_sentry_failing = job_warning_find(JOB_WARNING_SENTRY, NULL);
    if (node != NULL) {
        read_node(node, values);
    }
    if (store != NULL) {
        read_store(store, values);
    }
}
