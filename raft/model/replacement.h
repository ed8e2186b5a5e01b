/* Replaces the node in a data directory with a restored node, or with one that will join a cluster.
 * The old data is kept, and the directory itself is not renamed, so it can be a mount point.
 *
 * 1. For a restore, the caller builds the new node in replacement/. The old node can still start.
 * 2. replacement_begin() writes the marker file "unfinished", which prevents any node from
 *    starting.
 * 3. replacement_swap() moves the old node's files to replaced.new/, and renames that to the folder
 *    named in the marker. The archive and the key stay in place (data_directory.h).
 * 4. It then moves the files of replacement/ into the data directory, or writes the file "rejoin".
 * 5. replacement_end() removes the marker.
 *
 * After an interruption, replacement_open() finds the marker, and the caller resumes at step 3. The
 * marker has four lines: the command, the old cluster's id, the folder, and the caller's note. All
 * functions block on disk I/O. */
#ifndef HOLDFAST_RAFT_REPLACEMENT_H
#define HOLDFAST_RAFT_REPLACEMENT_H

#include "raft/model/identity.h"

#define REPLACEMENT_FOLDER        "/replacement"
#define REPLACEMENT_REJOIN        "rejoin" /* The file that holds the URL to join. */
#define REPLACEMENT_LEFTOVER_DAYS 7U

enum replacement_kind { REPLACEMENT_BY_RESTORE, REPLACEMENT_BY_JOINING };

struct replacement {
    const char *path;
    enum replacement_kind kind;
    struct identity_directory *directory;
    bool has_begun; /* The "unfinished" marker exists, and @folder and @note are set. */
    char folder[64];
    char note[ERROR_MAX_TEXT];
    /* These fields describe the old node. replacement_open() sets them only if @has_begun is
     * false. */
    bool has_data;
    char cluster_id[IDENTITY_CLUSTER_BYTES + 1]; /* Empty if the identity file is unreadable. */
    struct identity_member self;                 /* Zeroed if the identity file is unreadable. */
};

/* Create the directory @path if necessary, and lock it. @path is borrowed. STATUS_BUSY if a node
 * is running there. STATUS_INVALID if a replacement of the other kind was interrupted, or a file to
 * be moved is a link or mount point. Call replacement_close() even after a failure. */
MUST_USE enum status replacement_open(struct replacement *replacement, const char *path,
                                      enum replacement_kind kind, struct error *error);

/* @note must be a single line. For REPLACEMENT_BY_JOINING, it is the URL to join. */
MUST_USE enum status replacement_begin(struct replacement *replacement, const char *note,
                                       struct error *error);
MUST_USE enum status replacement_swap(struct replacement *replacement, struct error *error);
MUST_USE enum status replacement_end(struct replacement *replacement, struct error *error);

/* Write the file "rejoin". Use this instead of begin, swap and end if the directory has no data. */
MUST_USE enum status replacement_write_url(struct replacement *replacement, const char *url,
                                           struct error *error);

void replacement_close(struct replacement *replacement);

/* True if @path contains a replaced-* or replacement/ older than REPLACEMENT_LEFTOVER_DAYS. */
bool replacement_has_leftovers(const char *path, uint64_t wall_ms);

#endif
