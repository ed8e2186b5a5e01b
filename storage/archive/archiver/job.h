/* One long job of an archiver, a test restore or a full backup, on a thread and a connection of its
 * own. It removes no backups, and shares no state with the thread that makes incremental backups.
 *
 * One thread starts, polls and closes it. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_JOB_H
#define HOLDFAST_STORAGE_ARCHIVE_JOB_H

#include "base/os/files.h"
#include "storage/archive/backup/full.h"

/* A job waits this long for the space of temporary files. Then it fails, so that an endless series
 * of downloads cannot stop the backups without a warning. */
#define JOB_SPACE_WAIT_MS (3600ull * 1000)

struct job;

enum job_kind {
    JOB_NONE,
    JOB_TEST,        /* Read the backups of the newest point; restore a copy, and remove it. */
    JOB_RESTORE,     /* Restore a copy, and keep it if that succeeds. */
    JOB_EXPORT_COPY, /* Make a full backup of the copy, and remove the copy. */
    JOB_EXPORT_LIVE, /* Make a full backup of the live state. */
};

/* Everything is borrowed until job_close(), except for the strings full.base and full.cluster_id.
 */
struct job_options {
    enum job_kind kind;
    const char *url;
    struct full_making full; /* Without repository and callback. Restores use it too. */
    const char *copy_directory;
    uint64_t to_time_ms; /* The point that JOB_TEST restores. */
    uint64_t to_index;   /* That of JOB_RESTORE, ... */
    uint64_t hash[2];    /* ... and the live state's hash there. */
    uint64_t bytes_per_second;
    uint64_t reserve_bytes; /* The job fails before the work directory has less free space. */
    struct files_temporary temporary;
    uint64_t patience_ms; /* As in repository.h. */
    void *data;
    void (*on_done)(void *data); /* On the job's thread. */
};

struct job_result {
    enum status status;
    struct error error;
    bool has_damage; /* It failed because a backup that the newest point needs is unusable. */
    bool is_repository_full;
    char full_directory[NAMES_BYTES];       /* Of the backup that was restored or created. */
    struct names_verification verification; /* Of a restore; it is recorded in the repository. */
};

/* STATUS_IO: the thread could not be started. */
MUST_USE enum status job_start(const struct job_options *options, struct job **job,
                               struct error *error);

/* NULL while it runs. */
const struct job_result *job_result(struct job *job);

/* Cancels it if it runs, and waits. Accepts NULL. */
void job_close(struct job *job);

/* txn_state_hash() of what is committed. As txn_begin_read(). */
MUST_USE enum status job_read_hash(struct store *store, uint64_t hash[2], struct error *error);

/* Logs a failure. */
void job_remove_copy(const char *copy_directory);

#endif
