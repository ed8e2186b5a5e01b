/* What a node keeps of the replicated state: the store, the apply thread and its journal, images,
 * the archive and the mirror.
 *
 * The thread that opens the node opens and closes it. In between the pointers do not change, except
 * that node_storage_stop() ends the applier. */
#ifndef HOLDFAST_RAFT_NODE_STORAGE_H
#define HOLDFAST_RAFT_NODE_STORAGE_H

#include "raft/model/identity.h"
#include "raft/node/node.h"
#include "storage/archive/repository/names.h"
#include "storage/machine/applier.h"

/* All pointers are borrowed until the storage is closed. */
struct node_storage_options {
    const struct node_options *settings; /* With the defaults filled in. */
    const char *name;
    const char *version;
    struct identity_directory *directory;
    struct authority_file *authority; /* Or NULL. */
    void *data;
    /* As in struct store_options. */
    void (*on_damage)(void *data, const char *what);
    /* As in struct applier_options. */
    void (*on_result)(void *data, struct applied *work, uint32_t bundle, uint32_t command,
                      struct slice result);
    void (*on_done)(void *data, struct applied *work);
    void (*on_failure)(void *data, const struct error *error);
    /* As in struct image_spools_options. */
    void (*on_snapshot_damage)(void *data, const char *what); /* Its on_damage. */
    bool (*is_urgent)(void *data);
    /* As in struct archiver_options. */
    bool (*identify)(void *data, char cluster_id[NAMES_CLUSTER_BYTES + 1], uint64_t *node_id);
    bool (*is_substitute)(void *data, const char *url);
    bool (*is_archiving)(void *data, const char *url); /* is_chosen of the archivers, ... */
    bool (*is_mirroring)(void *data, const char *url); /* ... and of the mirror. */
    bool (*is_behind)(void *data);
    uint64_t (*time_ms)(void *data);
    bool (*is_time_current)(void *data);
};

struct node_storage {
    /* For reading. */
    struct store *store;
    struct machine_position position; /* At start. */
    struct journal *journal;
    struct rates *rates;
    struct applier *applier;
    struct image_spools *spools;
    struct image_spools *exports; /* Of namespaces. */
    struct archive *archive;      /* Or NULL. */
    struct mirror *mirror;        /* Or NULL. */
    struct totals *totals;
    /* Private. */
    struct node_storage_options options;
};

/* Install a state that was received, if it is further than the own one; open the store and the
 * journal, and start the apply thread. @storage is zeroed, and needs node_storage_close() after a
 * failure too. */
MUST_USE enum status node_storage_open(struct node_storage *storage,
                                       const struct node_storage_options *options,
                                       struct error *error);

/* Start what reads the state in the background: the archive, the mirror and the totals. */
MUST_USE enum status node_storage_start(struct node_storage *storage, struct error *error);

/* A files_temporary.count for the alarm that rejects writes. @data is the storage. Any thread that
 * may wait for a disk. */
uint64_t node_storage_count_for_floor(void *data, uint64_t free_bytes);

/* Execute and answer what is committed, and end the apply thread. May be called again. */
void node_storage_stop(struct node_storage *storage);

void node_storage_close(struct node_storage *storage);

#endif
