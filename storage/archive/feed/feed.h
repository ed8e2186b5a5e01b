/* A feed reads a full backup, or the steps after an index, from this node's archive for a member
 * that needs the state.
 *
 * Each feed has a thread that stays a few MiB ahead of its consumer, so the consumer never waits
 * for a repository, and nothing is written to disk. A feed uses a chain only if the chain leads
 * without a gap to this node's journal or state.
 *
 * One thread starts, reads and stops all feeds. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FEED_H
#define HOLDFAST_STORAGE_ARCHIVE_FEED_H

#include "storage/archive/repository/master_keys.h"
#include "storage/machine/journal.h"
#include "storage/snapshot/image.h"

#define FEEDS_MAX 8U /* At a time. Each takes about 12 MiB. */

struct feeds; /* All of a node. */
struct feed;

/* All pointers are borrowed until feeds_close(). */
struct feeds_options {
    struct store *store;
    struct journal *journal;
    const struct master_keys *keys; /* May be NULL. */
    void *data;
    /* A feed's thread: the URL of a repository, counted from 0; NULL after the last. */
    const char *(*find_url)(void *data, size_t number);
};

struct feeds *feeds_open(const struct feeds_options *options);
/* Waits for the threads. All feeds must have been stopped. Accepts NULL. */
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
    uint64_t node_id; /* Of this node. */
    uint64_t after;   /* The steps follow this index; a backup has a later one. */
    /* If the backup has this index, that many bytes of its image are skipped. */
    uint64_t begun_index;
    uint64_t begun_bytes;
    size_t batch_bytes; /* Steps are added to an item while it is smaller. */
};

/* STATUS_BUSY: FEEDS_MAX feeds are running. STATUS_IO: the thread could not be started. */
MUST_USE enum status feed_start(struct feeds *feeds, const struct feed_request *request,
                                struct feed **feed, struct error *error);

struct feed_backup {
    struct image_facts facts;
    uint64_t image_bytes;
};

/* Which backup the feed has chosen. STATUS_BUSY: none yet. STATUS_NOT_FOUND: none is usable. */
MUST_USE enum status feed_backup(struct feed *feed, struct feed_backup *backup,
                                 struct error *error);

/* Replace @item with the next piece of the image, or the next batch of encoded steps. STATUS_BUSY:
 * it has not been read yet. STATUS_END: there are no more. STATUS_NOT_FOUND: it cannot be read. */
MUST_USE enum status feed_take(struct feed *feed, struct buffer *item, struct error *error);

/* Does not wait. @feed must not be used afterwards. Accepts NULL. */
void feed_stop(struct feed *feed);

#endif
