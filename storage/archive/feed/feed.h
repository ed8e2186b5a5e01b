/* A feed reads a full backup, or the log entries ("steps") after an index, from this node's archive
 * for a member that needs the state.
 *
 * Each feed has a thread that stays a few MiB ahead of its consumer, so the consumer never waits
 * for a repository, and nothing is written to disk. A feed uses a chain only if the chain leads
 * without a gap to this node's journal or state.
 *
 * A single thread must start, read and stop all feeds. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FEED_H
#define HOLDFAST_STORAGE_ARCHIVE_FEED_H

#include "storage/archive/repository/master_keys.h"
#include "storage/machine/journal.h"
#include "storage/snapshot/image.h"

#define FEEDS_MAX 8U /* Maximum number of concurrent feeds. Each uses about 12 MiB. */

struct feeds; /* The set of all feeds of a node. */
struct feed;

/* All pointers are borrowed until feeds_close(). */
struct feeds_options {
    struct store *store;
    struct journal *journal;
    const struct master_keys *keys; /* May be NULL. */
    void *data;
    /* Return the URL of repository @number (from 0), or NULL if there is none. Called on a
     * feed's thread. */
    const char *(*find_url)(void *data, size_t number);
};

struct feeds *feeds_open(const struct feeds_options *options);
/* Join the threads, and free @feeds. All feeds must have been stopped. Accepts NULL. */
void feeds_close(struct feeds *feeds);

enum feed_kind {
    FEED_STEPS,
    FEED_RECENT_BACKUP, /* The newest full backup, unless a snapshot would be faster. */
    FEED_ANY_BACKUP,    /* The newest full backup. */
    FEED_BEGUN_BACKUP,  /* The full backup at begun_index. */
};

struct feed_request {
    enum feed_kind kind;
    char cluster_id[IMAGE_CLUSTER_BYTES + 1];
    uint64_t node_id; /* This node's id. */
    /* FEED_STEPS starts after this index. For other kinds, the backup must have a higher index. */
    uint64_t after;
    /* To resume a transfer: if the backup is at begun_index, skip begun_bytes of its image. */
    uint64_t begun_index;
    uint64_t begun_bytes;
    size_t batch_bytes; /* A batch of log entries is complete once it reaches this size. */
};

/* Returns STATUS_BUSY if FEEDS_MAX feeds are running, and STATUS_IO if no thread can be started. */
MUST_USE enum status feed_start(struct feeds *feeds, const struct feed_request *request,
                                struct feed **feed, struct error *error);

struct feed_backup {
    struct image_facts facts;
    uint64_t image_bytes;
};

/* Describe the backup that the feed has chosen. Returns STATUS_BUSY if it has not chosen yet, and
 * STATUS_NOT_FOUND if no backup is usable. */
MUST_USE enum status feed_backup(struct feed *feed, struct feed_backup *backup,
                                 struct error *error);

/* Replace @item with the image's next piece, or the next batch of encoded steps. Returns
 * STATUS_BUSY if none is ready yet, STATUS_END after the last, and STATUS_NOT_FOUND on failure. */
MUST_USE enum status feed_take(struct feed *feed, struct buffer *item, struct error *error);

/* Stop the feed without waiting for its thread. @feed must not be used afterwards. Accepts NULL. */
void feed_stop(struct feed *feed);

#endif
