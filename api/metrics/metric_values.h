/* The metric values collected for one Prometheus scrape. Usable from any thread. */
#ifndef HOLDFAST_API_METRIC_VALUES_H
#define HOLDFAST_API_METRIC_VALUES_H

#include "raft/node/node.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/mirror/mirror.h"
#include "storage/machine/applier.h"
#include "storage/machine/totals.h"
#include "storage/snapshot/image_spool.h"

/* The component that a metric comes from. The metric is omitted if this node lacks it. */
enum metric_source {
    METRIC_SERVER,
    METRIC_CERTIFICATE,
    METRIC_MEMORY,
    METRIC_SENTRY,
    METRIC_NODE,
    METRIC_MEMBERS,
    METRIC_TOTALS,
    METRIC_ARCHIVES,
    METRIC_MIRROR,
    METRIC_STORE,
    METRIC_DISK,
    METRIC_SOURCES
};

struct metric_archive {
    struct archiver_status status;
    uint64_t missing_bytes;
    bool is_active, is_failing;
};

struct metric_values {
    bool has[METRIC_SOURCES];
    /* Set by the HTTP server: */
    struct buffer requests, durations, build_info;
    uint64_t connections, connections_limit, connections_total, streams;
    uint64_t bytes_received, bytes_sent, failing_issuers, started_ms;
    uint64_t search_items, search_ns;
    int64_t certificate_left_s;
    /* Set by metric_values_read(): */
    uint64_t processor_ns, memory_bytes, memory_limit_bytes, sentry_sent, sentry_dropped;
    uint64_t is_sentry_failing;
    struct node_status node;
    bool is_ready, is_leader, has_leader, are_states_split;
    uint64_t apply_lag;
    struct applier_statistics applier;
    struct image_spools_statistics images;
    struct totals_sums totals;
    struct store_statistics store;
    struct metric_archive archives[ARCHIVE_REPOSITORIES];
    size_t n_archives;
    struct mirror_status mirror;
    bool is_mirror_active, is_mirror_failing;
    uint64_t mirror_rows[4]; /* Mirrored rows of sessions, events, items and tasks. */
};

/* Fill @values from the process, @node and @store. @node and @store may be NULL. */
void metric_values_read(struct node *node, struct store *store, struct metric_values *values);

#endif
