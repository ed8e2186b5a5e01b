#include "api/metrics/metrics_node.h"

#include "base/os/log.h"
#include "raft/node/node.h"
#include "storage/kv/store.h"
#include "storage/machine/applier.h"
#include "storage/snapshot/image_spool.h"

void metric_begin(struct buffer *text, const char *name, const char *type, const char *help)
{
    buffer_append_format(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void metric_number(struct buffer *text, const char *name, const char *type, const char *help,
                   uint64_t number)
{
    metric_begin(text, name, type, help);
    buffer_append_format(text, "%s %llu\n", name, (unsigned long long)number);
}

/* A count, and the time that was spent: their ratio is the mean. */
static void metric_time(struct buffer *text, const char *name, const char *help, uint64_t count,
                        uint64_t nanoseconds)
{
    metric_begin(text, name, "summary", help);
    buffer_append_format(text, "%s_sum %.9f\n%s_count %llu\n", name, (double)nanoseconds / 1e9,
                         name, (unsigned long long)count);
}

static void metric_seconds(struct buffer *text, const char *name, const char *help,
                           uint64_t nanoseconds)
{
    metric_begin(text, name, "gauge", help);
    buffer_append_format(text, "%s %.3f\n", name, (double)nanoseconds / 1e9);
}

static uint64_t difference(uint64_t high, uint64_t low)
{
    return high > low ? high - low : 0;
}

static void write_raft(const struct node_status *status, struct buffer *text)
{
    metric_number(text, "holdfast_ready", "gauge",
                  "1 if this node can serve all requests, as reported by /readyz.",
                  status->causes == 0);
    metric_number(text, "holdfast_raft_term", "gauge", "Current Raft term.", status->term);
    metric_number(text, "holdfast_raft_is_leader", "gauge", "1 if this node is the leader.",
                  status->state == NODE_LEADER);
    metric_number(text, "holdfast_raft_has_leader", "gauge",
                  "1 if this node knows the current leader.", status->leader_id != 0);
    metric_number(text, "holdfast_raft_leader_changes_total", "counter",
                  "Leader changes that this node has seen.", status->elections);
    metric_number(text, "holdfast_raft_last_index", "gauge", "Last index of this node's log.",
                  status->last_index);
    metric_number(text, "holdfast_raft_commit_index", "gauge",
                  "Highest log index that this node knows to be committed.", status->commit_index);
    metric_number(text, "holdfast_raft_applied_index", "gauge",
                  "Highest log index that this node has applied.", status->applied_index);
    metric_number(text, "holdfast_raft_apply_lag", "gauge",
                  "Committed log entries that this node has not applied yet.",
                  difference(status->commit_index, status->applied_index));
    metric_number(text, "holdfast_state_compared_index", "gauge",
                  "Highest log index at which a majority of the voters is known to have the same "
                  "state as this node.",
                  status->compared_index);
    metric_number(
        text, "holdfast_states_split", "gauge",
        "1 if the voters' states differ and no majority of the voters has the same state.",
        (status->warnings & NODE_WARNING_STATES_SPLIT) != 0);
    metric_number(
        text, "holdfast_raft_snapshots_total", "counter",
        "Log checkpoints taken by this node. The log can be truncated up to a checkpoint.",
        status->snapshots);
    metric_number(
        text, "holdfast_state_received_bytes", "gauge",
        "Bytes received so far in the state transfer to this node; 0 if none is in progress.",
        status->receiving.bytes);
    metric_number(text, "holdfast_state_receiving_bytes", "gauge",
                  "Total size of the state transfer to this node; 0 if none is in progress.",
                  status->receiving.total_bytes);
    metric_number(text, "holdfast_state_missing_steps", "gauge",
                  "Steps that this node must still replay from another member's journal after a "
                  "state transfer; 0 if it is not replaying.",
                  status->receiving.missing_steps);
    metric_number(text, "holdfast_feature_level", "gauge",
                  "Feature level of the cluster, which rises once all members run a version that "
                  "supports a higher level.",
                  status->feature_level);
    metric_begin(
        text, "holdfast_clock_offset_seconds", "gauge",
        "How far the cluster's time is ahead of the voters' clocks; negative if it is behind.");
    buffer_append_format(text, "holdfast_clock_offset_seconds %.3f\n",
                         (double)status->clock_offset_ms / 1000);
    metric_number(text, "holdfast_state_receivers", "gauge",
                  "Members that are currently receiving the state from this node.",
                  status->state_receivers);
    metric_number(text, "holdfast_state_sent_bytes_total", "counter",
                  "Bytes of state transfers that this node has sent to other members.",
                  status->sent_state_bytes);
    metric_time(text, "holdfast_raft_log_append_seconds",
                "Time to append to this node's log, including the flush to disk.",
                status->log_appends, status->log_append_nanoseconds);
}

static void write_queues(const struct node_status *status, struct buffer *text)
{
    metric_number(text, "holdfast_pending_commands", "gauge",
                  "Writes from clients of this node whose outcome is not known yet.",
                  status->pending_commands);
    metric_number(text, "holdfast_pending_bytes", "gauge",
                  "Bytes of the writes from clients of this node whose outcome is not known yet.",
                  status->pending_bytes);
    metric_number(text, "holdfast_forwarded_bundles_total", "counter",
                  "Bundles of writes that this node has sent to the leader.",
                  status->forwarded_bundles);
    metric_number(text, "holdfast_resubmitted_bundles_total", "counter",
                  "Bundles of writes that this node has resent after losing the leader.",
                  status->resubmitted_bundles);
    metric_number(text, "holdfast_proposed_entries_total", "counter",
                  "Log entries that this node has proposed as leader.", status->entries_proposed);
    metric_number(text, "holdfast_proposed_commands_total", "counter",
                  "Commands that this node has proposed as leader. Divide by "
                  "holdfast_proposed_entries_total to get the commands per log entry.",
                  status->commands_proposed);
    metric_number(text, "holdfast_proposed_bytes_total", "counter",
                  "Bytes of the log entries that this node has proposed as leader.",
                  status->bytes_proposed);
    metric_number(
        text, "holdfast_read_rounds_total", "counter",
        "ReadIndex rounds, each of which confirms the leader for a batch of linearizable reads.",
        status->read_rounds);
    metric_number(
        text, "holdfast_reads_total", "counter",
        "Linearizable reads. Divide by holdfast_read_rounds_total to get the reads per round.",
        status->reads);
}

static const char *role_label(const struct node_member *member)
{
    enum node_role role = member->role;

    if (member->is_temporary) {
        return "temporary";
    }
    return role == NODE_ROLE_VOTER ? "voter" : role == NODE_ROLE_STANDBY ? "standby" : "spare";
}

/* Names hold letters, digits, dots and dashes only, so no label needs escapes. */
static void write_members(const struct node_status *status, struct buffer *text)
{
    metric_begin(text, "holdfast_member_state_differs", "gauge",
                 "1 if the member's state differs from this node's state at the same log index.");
    for (unsigned i = 0; i < status->n_members; i++) {
        buffer_append_format(text, "holdfast_member_state_differs{member=\"%s\"} %u\n",
                             status->members[i].name, status->members[i].state_differs ? 1u : 0u);
    }
    metric_begin(
        text, "holdfast_member_healthy", "gauge",
        "1 if this node has received a message from the member within the last second and "
        "the member is not low on disk space. Use the leader's values: a node that is cut "
        "off reports all others as unhealthy. The role is voter, standby, spare or temporary.");
    for (unsigned i = 0; i < status->n_members; i++) {
        buffer_append_format(text, "holdfast_member_healthy{member=\"%s\",role=\"%s\"} %u\n",
                             status->members[i].name, role_label(&status->members[i]),
                             status->members[i].healthy ? 1u : 0u);
    }
}

static void write_replication(const struct node_status *status, struct buffer *text)
{
    metric_begin(text, "holdfast_member_lag", "gauge",
                 "Committed log entries that the member is not known to have.");
    for (unsigned i = 0; i < status->n_members; i++) {
        buffer_append_format(text, "holdfast_member_lag{member=\"%s\"} %llu\n",
                             status->members[i].name, (unsigned long long)status->members[i].lag);
    }
    metric_begin(text, "holdfast_member_lag_seconds", "gauge",
                 "How long this node has known of the oldest committed log entry that the member "
                 "lacks; 0 if it lacks none. Use the leader's values.");
    for (unsigned i = 0; i < status->n_members; i++) {
        buffer_append_format(text, "holdfast_member_lag_seconds{member=\"%s\",role=\"%s\"} %.3f\n",
                             status->members[i].name, role_label(&status->members[i]),
                             (double)status->members[i].lag_ms / 1000);
    }
    metric_begin(text, "holdfast_member_round_trip_seconds", "gauge",
                 "Shortest of the last ten round trips from this node to the member, in whole "
                 "milliseconds. Absent until one is measured.");
    for (unsigned i = 0; i < status->n_members; i++) {
        if (status->members[i].round_trip_ms != UINT64_MAX) {
            buffer_append_format(text, "holdfast_member_round_trip_seconds{member=\"%s\"} %.3f\n",
                                 status->members[i].name,
                                 (double)status->members[i].round_trip_ms / 1000);
        }
    }
}

static void write_applier(const struct applier_statistics *applier, struct buffer *text)
{
    metric_number(text, "holdfast_executed_entries_total", "counter",
                  "Log entries that this node has applied.", applier->entries);
    metric_number(
        text, "holdfast_executed_commands_total", "counter",
        "Commands that this node has applied: client writes and the cluster's internal commands.",
        applier->commands);
    metric_number(text, "holdfast_apply_queue_entries", "gauge",
                  "Committed log entries that are waiting to be applied on this node.",
                  applier->queued_entries);
    metric_number(text, "holdfast_apply_queue_bytes", "gauge",
                  "Bytes of the committed log entries that are waiting to be applied on this node.",
                  applier->queued_bytes);
    metric_time(text, "holdfast_store_flush_seconds", "Time to flush state changes to disk (LMDB).",
                applier->flushes, applier->flush_nanoseconds);
    metric_number(text, "holdfast_scrubs_total", "counter",
                  "Scrubs (checks of the complete state on disk) that found no errors.",
                  applier->scrubs);
    metric_number(text, "holdfast_scrub_records", "gauge", "Records read by the last scrub.",
                  applier->scrub_records);
    metric_number(text, "holdfast_scrub_progress_records", "gauge",
                  "Records read so far by the running scrub.", applier->scrub_progress_records);
    metric_seconds(text, "holdfast_scrub_seconds", "Duration of the last scrub.",
                   applier->scrub_nanoseconds);
    metric_seconds(
        text, "holdfast_scrub_age_seconds",
        "Time since the last scrub finished or, before the first scrub, since this node started.",
        applier->scrub_age_nanoseconds);
}

static void write_images(const struct image_spools_statistics *images, struct buffer *text)
{
    metric_time(text, "holdfast_image_export_seconds",
                "Time to write a snapshot to a file on this node.", images->exports,
                images->export_nanoseconds);
    metric_number(text, "holdfast_image_export_failures_total", "counter",
                  "Snapshots that this node could not write.", images->failures);
    metric_number(text, "holdfast_image_export_bytes_total", "counter",
                  "Bytes of the snapshots that this node has written.", images->exported_bytes);
    metric_number(text, "holdfast_image_shared_total", "counter",
                  "Snapshot requests that were served with a snapshot created for another request.",
                  images->shared);
    metric_number(text, "holdfast_image_files", "gauge", "Snapshot files on this node.",
                  images->files);
    metric_number(text, "holdfast_image_file_bytes", "gauge",
                  "Total size of the snapshot files on this node.", images->file_bytes);
    metric_number(text, "holdfast_image_waiting", "gauge",
                  "Requests that are waiting for a snapshot.", images->waiting);
}

void metrics_write_node(struct node *node, struct buffer *text)
{
    struct image_spools_statistics images;
    struct applier_statistics applier;
    struct node_status status;

    node_status(node, &status);
    write_raft(&status, text);
    write_queues(&status, text);
    write_members(&status, text);
    write_replication(&status, text);
    metric_number(
        text, "holdfast_storage_full", "gauge",
        "1 if a voter is low on disk space, so that the cluster rejects writes that add data.",
        status.storage_full);
    applier_statistics(node_applier(node), &applier);
    write_applier(&applier, text);
    metrics_write_tasks_ended(&applier, text);
    metrics_write_totals(node_totals(node), text);
    image_spools_statistics(node_spools(node), &images);
    write_images(&images, text);
    metrics_write_archive(node, text);
    metrics_write_mirror(node, text);
}

void metrics_write_store(struct store *store, struct buffer *text)
{
    struct store_statistics statistics;
    struct error error;

    if (store_statistics(store, &statistics, &error) != STATUS_OK) {
        log_warn("http", "store metrics are missing from this scrape: %s", error.text);
        return;
    }
    metric_number(text, "holdfast_store_used_bytes", "gauge",
                  "Bytes of the state file that are in use.", statistics.used_bytes);
    metric_number(text, "holdfast_store_unflushed_bytes", "gauge",
                  "Bytes of memory used by changes that are not in the state file yet.",
                  statistics.unflushed_bytes);
    metric_number(text, "holdfast_store_map_bytes", "gauge",
                  "Bytes of address space reserved for the state file.", statistics.map_size_bytes);
    if (statistics.free_disk_bytes != UINT64_MAX) {
        metric_number(text, "holdfast_store_free_disk_bytes", "gauge",
                      "Free space on the file system of the data directory; compare with "
                      "holdfast_store_disk_bytes.",
                      statistics.free_disk_bytes);
        metric_number(text, "holdfast_store_disk_bytes", "gauge",
                      "Size of the file system of the data directory.", statistics.disk_bytes);
    }
    metric_number(text, "holdfast_store_records", "gauge", "Records in the state file.",
                  statistics.records);
    metric_number(text, "holdfast_store_readers", "gauge", "Threads that hold an LMDB reader slot.",
                  statistics.readers);
}
