/* Replaces the node in a data directory by a restored one, or by one that will join a cluster.
 * Nothing is deleted, and the directory itself is not renamed, so it can be a mount point.
 *
 * 1. For a restore, the caller builds the new node in replacement/. The old node can still start.
 * 2. replacement_begin() writes the mark "unfinished". From then on, no node starts.
 * 3. replacement_swap() moves the node's entries to replaced.new/, and renames that to the folder
 *    that the mark names. The archive and the key stay (data_directory.h).
 * 4. It then moves the entries of replacement/ up, or writes the file "rejoin".
 * 5. replacement_end() removes the mark.
 *
 * After an interruption, replacement_open() finds the mark, and the caller continues at step 3. The
 * mark has four lines: the command, the old cluster's id, the folder, and the caller's note.
 * The functions wait for the disk. */
#ifndef HOLDFAST_RAFT_REPLACEMENT_H
#define HOLDFAST_RAFT_REPLACEMENT_H

#include "raft/model/identity.h"

#define REPLACEMENT_FOLDER        "/replacement"
#define REPLACEMENT_REJOIN        "rejoin" /* The file. It has the URL at which the node joins. */
#define REPLACEMENT_LEFTOVER_DAYS 7U

enum replacement_kind { REPLACEMENT_BY_RESTORE, REPLACEMENT_BY_JOINING };

struct replacement {
    const char *path;
    enum replacement_kind kind;
    struct identity_directory *directory;
    bool has_begun; /* The mark exists. Then the next two are set, ... */
    char folder[64];
    char note[ERROR_MAX_TEXT];
    bool has_data; /* ... and otherwise these describe the old node. */
    char cluster_id[IDENTITY_CLUSTER_BYTES + 1]; /* Empty if its identity is unreadable. */
    struct identity_member self;                 /* Zeroed in that case. */
};

/* Lock the directory at @path, which is borrowed, and created if necessary. STATUS_BUSY: a node
 * runs. STATUS_INVALID: the other kind was interrupted, or an entry could not be moved. Call
 * replacement_close() in any case. */
MUST_USE enum status replacement_open(struct replacement *replacement, const char *path,
                                      enum replacement_kind kind, struct error *error);

/* @note is one line. For joining, it is the URL. */
MUST_USE enum status replacement_begin(struct replacement *replacement, const char *note,
                                       struct error *error);
MUST_USE enum status replacement_swap(struct replacement *replacement, struct error *error);
MUST_USE enum status replacement_end(struct replacement *replacement, struct error *error);

/* Instead of those three, for a directory without data. */
MUST_USE enum status replacement_write_url(struct replacement *replacement, const char *url,
                                           struct error *error);

void replacement_close(struct replacement *replacement);

/* Does @path have a replaced-* or a replacement/ that is older than REPLACEMENT_LEFTOVER_DAYS? */
bool replacement_has_leftovers(const char *path, uint64_t wall_ms);

#endif
