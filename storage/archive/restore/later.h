/* The erasures, and the changes of tokens and issuers, that an archive has after a restored point,
 * as far as restore_search() has read it. The log has no results, so they include rejected ones.
 *
 * A restore that stops keeps them in a file, from which its next run continues. That file has user
 * ids, so it must not outlive the restore. Not thread-safe. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_LATER_H
#define HOLDFAST_STORAGE_ARCHIVE_LATER_H

#include "storage/archive/repository/names.h"
#include "storage/schema/command.h"

enum later_kind { LATER_TOKEN, LATER_ISSUER, LATER_ERASURE };

/* Borrows from its struct later. */
struct later_change {
    enum later_kind kind;
    struct slice name; /* Of the token, the issuer, or the erasure's namespace. */
    uint64_t time_ms;
    struct slice command; /* Encoded, with only this operation. */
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
    uint64_t last_index; /* UINT64_MAX: up to the archive's end, which is unknown. */
};

/* Initialize with later_begin(), and release with later_close(). */
struct later {
    char cluster_id[NAMES_CLUSTER_BYTES + 1];
    struct later_point restored;
    struct later_point read; /* The last step that was read; at first, the restored point. */
    struct buffer changes;
    struct later_gap *gaps;
    size_t n_gaps;
};

struct later later_begin(const char *cluster_id, const struct later_point *restored);
void later_close(struct later *later);

bool later_is_same_point(const struct later_point *a, const struct later_point *b);

/* Add the operations of @command that erase a user, or change a token or an issuer. */
void later_add(struct later *later, const struct command *command, uint64_t time_ms);
void later_add_gap(struct later *later, uint64_t first_index, uint64_t last_index);

/* Return the *@n changes in the order of kind, name and time. The caller frees the array. */
struct later_change *later_list(const struct later *later, size_t *n);
/* Count how many of the @n > 0 @changes have the kind and the name of the first. */
size_t later_count_alike(const struct later_change *changes, size_t n);
/* The result borrows from change->command. */
struct operation later_operation(const struct later_change *change);

/* Write @later to the file @path. Fails with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. */
MUST_USE enum status later_save(const struct later *later, const char *path, struct error *error);
/* Replace the new @later with what the file @path has. It stays as it is if the file is missing,
 * damaged, or of another cluster or point, because the search can find everything again. Fails with
 * STATUS_IO or STATUS_PERMISSION. */
MUST_USE enum status later_load(struct later *later, const char *path, struct error *error);
/* Durably remove the file, if it exists. */
MUST_USE enum status later_remove(const char *path, struct error *error);

#endif
