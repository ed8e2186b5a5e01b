/* From an archive to a store: the newest full that is not behind the wanted point is imported, and
 * the deltas behind it are executed, step by step, up to that point. Where a merged object is
 * damaged, the deltas that it was made of are used, if they are still there.
 *
 * After each step, the state is compared with the hash and the revision that the archiving node
 * recorded. A damaged node archives the right entries with wrong hashes, so only the last step
 * decides whether the restore succeeds.
 *
 * One thread, which waits for disks and networks; others, of its own, read ahead (ahead.h). */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RESTORE_H
#define HOLDFAST_STORAGE_ARCHIVE_RESTORE_H

#include "storage/archive/repository/master_keys.h"
#include "storage/archive/repository/names.h"

/* That read ahead, unless something else is said. */
#define RESTORE_THREADS 4u

struct export_options;
struct restore;

enum restore_phase { RESTORE_IMPORT, RESTORE_REPLAY };

/* What is borrowed is so until restore_close(). */
struct restore_options {
    const char *url;
    const struct master_keys *keys; /* NULL: none are given. */
    const char *cluster_id;         /* NULL: the only one that is there. */
    const char *base;               /* Only this chain (names.h); NULL: the best one. */
    /* The last point that is wanted; UINT64_MAX: as far as it goes. A point between two steps of
     * the archive is the earlier one of them. */
    uint64_t to_revision;
    uint64_t to_time_ms; /* The cluster's time. */
    uint64_t to_index;   /* Stop at this log index at the latest; 0: no limit. */
    bool is_temporary;   /* As in store_options. */
    bool or_latest;      /* If the archive ends before that point, its end will do. */
    bool accepts_mismatch; /* Keep the state even if its last step has another hash or revision. */
    unsigned n_threads;  /* That read ahead, 16 MiB each; 0: RESTORE_THREADS. */
    void *data;
    bool (*is_canceled)(void *data); /* As in repository.h. */
    uint64_t patience_ms;            /* As there. */
    /* May be NULL. @of_bytes: 0: not known. */
    void (*on_progress)(void *data, enum restore_phase phase, uint64_t bytes, uint64_t of_bytes);
    /* About so many more bytes of the state were written. It may wait, to keep a rate; a failure
     * stops the restore. May be NULL. */
    enum status (*on_work)(void *data, uint64_t bytes, struct error *error);
    /* A merged object, or the manifest of a full, is damaged, @why says which, and what is in it is
     * taken from elsewhere. May be NULL. */
    void (*on_damage)(void *data, const char *why);
    /* The restore succeeds, but some steps did not match; @warning says which. May be NULL. */
    void (*on_mismatch)(void *data, const char *warning);
};

/* Find out from what to restore; nothing is written. STATUS_NOT_FOUND: there is no such archive,
 * cluster or point in it, with what there is, or it ends before the wanted point. STATUS_MISMATCH:
 * there are several clusters, with their UUIDs. STATUS_CORRUPT, and as repository_read(). */
MUST_USE enum status restore_open(const struct restore_options *options, struct restore **restore,
                                  struct error *error);

struct restore_facts {
    char cluster_id[NAMES_CLUSTER_BYTES + 1];
    char base[NAMES_BASE_BYTES];
    char full_directory[NAMES_BYTES];
    uint64_t full_index;
    uint64_t full_revision;
    uint64_t full_bytes; /* In the repository. */
    /* Where it is, or ended. */
    uint64_t index;
    uint64_t term;
    uint64_t revision;
    uint64_t time_ms;
    uint64_t steps;       /* Executed. */
    uint64_t state_bytes; /* Imported, as the image has it. */
    uint64_t hash[2];     /* txn_state_hash() */
    unsigned damaged;     /* Merged objects that are, in whose place others were used. */
    uint64_t mismatches;  /* Steps after which the state had another hash or revision. */
};
/* Of the plan, before restore_run(); and what came of it. */
const struct restore_facts *restore_facts(const struct restore *restore);

/* Make the state in @directory: a store when it ends well. What is there already is taken for what
 * an attempt left that was cut off: an import goes on, anything else is removed. STATUS_CORRUPT:
 * something in the archive is damaged, or does not lead to the state that it should.
 * STATUS_NOT_FOUND: the wanted point is behind its end. STATUS_DISK_FULL, STATUS_IO, and as
 * repository_read(). */
MUST_USE enum status restore_run(struct restore *restore, const char *directory,
                                 struct error *error);

/* The wanted point has the revision of a full backup. */
bool restore_is_at_full(const struct restore *restore);
/* Then, in place of restore_run(): make a store in the new @directory that has only the records
 * which the filtered export @wanted reads. STATUS_UNSUPPORTED: restore_run() is needed after all. */
MUST_USE enum status restore_run_part(struct restore *restore, const struct export_options *wanted,
                                      const char *directory, struct error *error);

void restore_close(struct restore *restore); /* Accepts NULL. */

#endif
