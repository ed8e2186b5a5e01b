/* The erasures, the transfers of sessions, and the changes of tokens and issuers that follow a
 * restored point in a cluster's log. The log has no results, so they include rejected ones.
 *
 * A restore that stops keeps them in a file, from which its next run continues. That file has user
 * ids, so it must not outlive the restore. Not thread-safe. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_LATER_H
#define HOLDFAST_STORAGE_ARCHIVE_LATER_H

#include "storage/archive/repository/names.h"
#include "storage/kv/store.h"
#include "storage/schema/command.h"

enum later_kind { LATER_TOKEN, LATER_ISSUER, LATER_ERASURE };

/* Borrows from its struct later. */
struct later_change {
    enum later_kind kind;
    struct slice name; /* Of the token, the issuer, or the erasure's namespace. */
    uint64_t time_ms;
    struct slice command; /* Encoded, with only this operation. */
};

/* A request that gives a session of the restored state another user. Borrows like a change. */
struct later_transfer {
    struct slice ns;
    struct slice session_id;
    struct slice from_user; /* The session's user in the restored state; may be empty. */
    struct slice to_user;   /* Empty if the request removes the user. */
    uint64_t time_ms;
    struct slice cluster_id; /* The cluster that received the request. */
    struct slice url;        /* The repository that has it; empty if only a Raft log does. */
};

/* A log index, and the state's time and hash there, which tell one history from another. */
struct later_point {
    uint64_t index;
    uint64_t time_ms;
    uint64_t hash[2];
};

/* Log entries that could not be read. */
struct later_gap {
    uint64_t first_index;
    uint64_t last_index; /* UINT64_MAX: up to the log's end, which is unknown. */
};

/* Initialize with later_begin(), and release with later_close(). */
struct later {
    struct store *store; /* The restored state, which may be rebased already. Borrowed. */
    char cluster_id[NAMES_CLUSTER_BYTES + 1];
    bool is_successor; /* See later_begin_successor(). */
    struct later_point restored;
    struct later_point read; /* The last step that was read; at first, the restored point. */
    const char *url;         /* The repository that is being read, or NULL. Borrowed. */
    struct buffer changes;
    struct buffer transfers;
    struct later_gap *gaps; /* In ascending order. */
    size_t n_gaps;
};

struct later later_begin(struct store *store, const char *cluster_id,
                         const struct later_point *restored);
/* Begin at the start of the log of @cluster_id, which ran after the cluster of @first. What that
 * cluster only repeated (repeat.h), or executed before the restored point's time, is left out. */
struct later later_begin_successor(const struct later *first, const char *cluster_id);
void later_close(struct later *later);

bool later_is_same_point(const struct later_point *a, const struct later_point *b);

/* Add the operations of @command that are of the kinds above, unless it is the retry of a request
 * whose response the restored state stores. Fails if that state cannot be read. */
MUST_USE enum status later_add(struct later *later, const struct command *command, uint64_t time_ms,
                               struct error *error);
/* Add the commands of the encoded log entry. STATUS_UNSUPPORTED: it cannot be decoded, and nothing
 * was added. Otherwise fails like later_add(). */
MUST_USE enum status later_add_entry(struct later *later, struct slice bytes, uint64_t time_ms,
                                     struct error *error);
/* Add a copy of the changes and transfers of @other. */
void later_add_all(struct later *later, const struct later *other);

/* The gap must not begin before the last one. */
void later_add_gap(struct later *later, uint64_t first_index, uint64_t last_index);
/* True if the entry at @index is in a gap, or after the last one that was read. */
bool later_lacks(const struct later *later, uint64_t index);
/* Remove the entries from @first_index to @last_index from the gaps. */
void later_fill_gaps(struct later *later, uint64_t first_index, uint64_t last_index);
/* Call @on_gap with a warning for each gap. */
void later_report_gaps(const struct later *later, void (*on_gap)(void *data, const char *warning),
                       void *data);

/* Return the *@n changes in the order of kind, name and time. The caller frees the array. */
struct later_change *later_list(const struct later *later, size_t *n);
/* Count how many of the @n > 0 @changes have the kind and the name of the first. */
size_t later_count_alike(const struct later_change *changes, size_t n);
/* The result borrows from change->command. */
struct operation later_operation(const struct later_change *change);
/* Return the *@n transfers in the order of namespace, session and time. The caller frees the array.
 */
struct later_transfer *later_list_transfers(const struct later *later, size_t *n);

/* Write @later to the file @path. Fails with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. */
MUST_USE enum status later_save(const struct later *later, const char *path, struct error *error);
/* Replace the new @later with what the file @path has. It stays as it is if the file is missing,
 * damaged, or of another cluster or point, because the search can find everything again. Fails with
 * STATUS_IO or STATUS_PERMISSION. */
MUST_USE enum status later_load(struct later *later, const char *path, struct error *error);
/* Durably remove the file, if it exists. */
MUST_USE enum status later_remove(const char *path, struct error *error);

#endif
