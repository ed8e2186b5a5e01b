/* Images of this node's state in files, for all who want to send one.
 * They are made by a thread of their own, one at a time, shared by everybody whom one is fresh
 * enough for, and removed when nobody has used it for a while. Their number, their age and the disk
 * space that they may take are bounded. Exports of namespaces are kept in the same way, by spools of
 * their own, so that a member that needs an image never waits for one.
 *
 * Any thread, but for opening and closing. Waits for a disk only where it says so. */
#ifndef HOLDFAST_STORAGE_IMAGE_SPOOL_H
#define HOLDFAST_STORAGE_IMAGE_SPOOL_H

#include <stdatomic.h>

#include "base/os/mailbox.h"
#include "storage/snapshot/image_receiver.h"

struct image_spools; /* All of a node. */
struct image_spool;  /* One, while somebody holds a reference. */

struct image_spools_options {
    struct store *store;
    const char *directory;  /* Made if it is missing. What an earlier process left is removed. */
    /* Free space of the file system that images leave. On a low disk, one may still take a third of
     * the free space, if an eighth of the reserve remains. */
    uint64_t reserve_bytes;
    bool has_exports;       /* Of namespaces, in place of images. They may share a directory. */
    /* 0: the defaults, LIMIT_SPOOL_... */
    unsigned max_files;
    unsigned keep_ms;          /* Since it was used last. */
    unsigned max_age_ms;       /* Since it was made; its readers get 1 s more per MiB read. */
    uint64_t bytes_per_second; /* Of state that is read for an image. 0: LIMIT_TRANSFER_RATE. */
    void *data;
    /* The thread of the images: that rate is not to be kept for now. May be NULL. */
    bool (*is_urgent)(void *data);
    /* The thread of the images: a snapshot for a member has met damage. The store's on_damage() is
     * not called for that, and no further snapshot is made. NULL: it is damage like any other. */
    void (*on_damage)(void *data, const char *what);
};

/* STATUS_IO, STATUS_PERMISSION: the directory cannot be used. */
MUST_USE enum status image_spools_open(const struct image_spools_options *options,
                                       struct image_spools **spools, struct error *error);
/* Requests that wait come back with STATUS_CLOSED. Waits for a few MiB of an export at most.
 * An image that is in use stays valid until image_spool_release(). */
void image_spools_close(struct image_spools *spools); /* Accepts NULL. */

/* Refuse new snapshots for @ms, without reading the state; UINT64_MAX: from now on. @why is the
 * error that their requests get. */
void image_spools_refuse(struct image_spools *spools, uint64_t ms, const struct error *why);

/* Give back their disk space now: fail the file that is being written, with STATUS_DISK_FULL, and
 * let the others expire, even those in use. Waits until the state is no longer being read, for a
 * few seconds at most. */
void image_spools_discard(struct image_spools *spools);

/* With NUL. */
#define IMAGE_SOURCE_BYTES 640

/* The source that names the export of the namespace @name, plain or with zstd. */
void image_spool_export_source(struct slice name, bool is_compressed,
                               char source[IMAGE_SOURCE_BYTES]);

/* Ask for an image. Zero it and set the first part. */
struct image_spool_request {
    struct message message; /* Its deliver() is the caller's. */
    struct mailbox *home;
    char source[IMAGE_SOURCE_BYTES];          /* "", or an export: of the state ... */
    char cluster_id[IMAGE_CLUSTER_BYTES + 1]; /* ... of this cluster, ... */
    uint64_t min_index; /* ... of this index, which this node has executed, or a later one. */
    bool is_for_member; /* For a state transfer. */
    /* Filled in: STATUS_OK and @spool, a reference that the caller gives back; or why not, with the
     * story in @error. STATUS_DISK_FULL: there is no room. STATUS_BUSY: too many images are in use,
     * or too many requests wait. STATUS_CANCELED, STATUS_CLOSED, STATUS_IO, STATUS_CORRUPT; those
     * of export_namespace(). */
    enum status status;
    struct image_spool *spool;
    struct error error;
};

/* True if @request is filled in already, and no message comes. */
bool image_spools_request(struct image_spools *spools, struct image_spool_request *request);
/* The request is not wanted any more: if nothing is on its way yet, its message comes at once, with
 * STATUS_CANCELED. The image is still completed while a later request could use it. */
void image_spools_cancel(struct image_spools *spools, struct image_spool_request *request);

/* The image from @source ("": of the state) with this tag (see image_spool_tag()), with a
 * reference; NULL if there is none. */
struct image_spool *image_spools_find(struct image_spools *spools, const char *source,
                                      struct slice tag);

/* The same for the image of this node's state at @index. */
struct image_spool *image_spools_find_index(struct image_spools *spools, uint64_t index);

/* A counter that increases while the state is being read for a file. */
uint64_t image_spools_progress(const struct image_spools *spools);

/* The disk space of their files, including one that is being written, and those that were removed
 * so recently that the file system may not have freed it yet. Reads the directory. */
uint64_t image_spools_disk_bytes(struct image_spools *spools);

/* What messages call the files: "snapshot" or "export". */
const char *image_spools_noun(const struct image_spools *spools);

/* An export has no pieces. Its source is a name for its file. */
bool image_spool_is_export(const struct image_spool *spool);
bool image_spool_is_compressed_export(const struct image_spool *spool);
const char *image_spool_source(const struct image_spool *spool);

const char *image_spool_tag(const struct image_spool *spool); /* See image_write_tag(). */
const struct image_facts *image_spool_facts(const struct image_spool *spool);
const struct image_totals *image_spool_totals(const struct image_spool *spool);
/* Of pieces: 0 to one less. */
uint64_t image_spool_pieces(const struct image_spool *spool);

/* Send the part of the file that @receiver chooses, with files_read_gently(). Waits for the disk.
 * STATUS_CLOSED: the file has expired, and must not be used any longer. STATUS_IO. */
MUST_USE enum status image_spool_send(struct image_spool *spool,
                                      const struct image_receiver *receiver, struct error *error);
/* Append a piece. Fails like image_spool_send(). Only one thread may read pieces. */
MUST_USE enum status image_spool_piece(struct image_spool *spool, uint64_t number,
                                       struct buffer *bytes, struct error *error);

void image_spool_release(struct image_spool *spool); /* Accepts NULL. */

struct image_spools_statistics {
    uint64_t exports;
    uint64_t failures;
    uint64_t export_nanoseconds; /* Sum of the time that exports took. */
    uint64_t exported_bytes;
    uint64_t shared; /* Requests that were answered by an image made for another one. */
    uint64_t files;
    uint64_t file_bytes;
    uint64_t waiting; /* Requests. */
};
void image_spools_statistics(struct image_spools *spools,
                             struct image_spools_statistics *statistics);

#endif
