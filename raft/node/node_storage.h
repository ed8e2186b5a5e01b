/* A node's storage components: the store, the apply thread and its journal, snapshots, the archive
 * and the mirror.
 *
 * The thread that opens the node also opens, starts and closes the storage. After the start, the
 * pointers do not change, except that node_storage_stop() sets the applier to NULL. */
#ifndef HOLDFAST_RAFT_NODE_STORAGE_H
#define HOLDFAST_RAFT_NODE_STORAGE_H

#include "raft/model/identity.h"
#include "raft/node/node.h"
#include "storage/archive/repository/names.h"
#include "storage/machine/applier.h"

/* All pointers are borrowed until the storage is closed. */
struct node_storage_options {
    const struct node_options *settings; /* The node's settings, with defaults applied. */
    const char *name;
    const char *version;
    struct identity_directory *directory;
    struct authority_file *authority; /* May be NULL. */
    void *data;
    /* Passed to the store; see struct store_options. */
    void (*on_damage)(void *data, const char *what);
    /* Passed to the apply thread; see struct applier_options. */
    void (*on_result)(void *data, struct applied *work, uint32_t bundle, uint32_t command,
                      struct slice result);
    void (*on_done)(void *data, struct applied *work);
    void (*on_failure)(void *data, const struct error *error);
    /* Passed to the snapshot writer; see struct image_spools_options. */
    void (*on_snapshot_damage)(void *data, const char *what); /* image_spools_options.on_damage */
    bool (*is_urgent)(void *data);
    /* Passed to the archivers; see struct archiver_options. */
    bool (*identify)(void *data, char cluster_id[NAMES_CLUSTER_BYTES + 1], uint64_t *node_id);
    bool (*is_substitute)(void *data, const char *url);
    bool (*is_archiving)(void *data, const char *url); /* archiver_options.is_chosen */
    bool (*is_mirroring)(void *data, const char *url); /* mirror_options.is_chosen */
    bool (*is_behind)(void *data);
    uint64_t (*time_ms)(void *data);
    bool (*is_time_current)(void *data);
};

struct node_storage {
    /* Read-only for other modules. */
    struct store *store;
    struct machine_position position; /* The state's position at startup. */
    struct journal *journal;
    struct rates *rates;
    struct applier *applier;
    struct image_spools *spools;
    struct image_spools *exports; /* Files of namespace exports. */
    struct archive *archive;      /* NULL if archiving is off. */
    struct mirror *mirror;        /* NULL if no mirror is configured. */
    struct totals *totals;
    /* Private. */
    struct node_storage_options options;
};

/* Install a received state if it is newer than the node's own, or differs at the same index. Then
 * open the store and the journal, and start the apply thread. @storage must be zeroed. Call
 * node_storage_close() even after a failure. */
MUST_USE enum status node_storage_open(struct node_storage *storage,
                                       const struct node_storage_options *options,
                                       struct error *error);

/* Start the background readers of the state: the archive, the mirror and the totals. */
MUST_USE enum status node_storage_start(struct node_storage *storage, struct error *error);

/* The files_temporary.count callback for the low-disk check that rejects writes. @data is the
 * storage. Callable from any thread that may block on disk I/O. */
uint64_t node_storage_count_for_floor(void *data, uint64_t free_bytes);

/* Execute the committed entries, deliver their results, and stop the apply thread. Idempotent. */
void node_storage_stop(struct node_storage *storage);

void node_storage_close(struct node_storage *storage);

#endif
