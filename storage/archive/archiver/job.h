/* A long-running job of an archiver: a test restore or a full backup. It has its own thread and
 * repository connection, removes no backups, and does not use the archiver's catalog or status.
 *
 * A single thread must start, poll and close the job. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_JOB_H
#define HOLDFAST_STORAGE_ARCHIVE_JOB_H

#include "base/os/files.h"
#include "storage/archive/backup/full.h"

/* How long a job waits for temporary files (snapshots and exports) to release disk space. It then
 * fails, so that an endless series of downloads cannot stop the backups without a warning. */
#define JOB_SPACE_WAIT_MS (3600ull * 1000)

struct job;

enum job_kind {
    JOB_NONE,
    JOB_TEST,        /* Read the latest backups, then restore a copy and remove it. */
    JOB_RESTORE,     /* Restore a copy, and keep it if that succeeds. */
    JOB_EXPORT_COPY, /* Make a full backup of the copy, and remove the copy. */
    JOB_EXPORT_LIVE, /* Make a full backup of the live state. */
};

/* full.base and full.cluster_id are copied. All other pointers are borrowed until job_close(). */
struct job_options {
    enum job_kind kind;
    const char *url;
    /* Backup options, which restores use too. The job fills in the repository and the callback. */
    struct full_making full;
    const char *copy_directory;
    uint64_t to_time_ms; /* The time that JOB_TEST restores to. */
    uint64_t to_index;   /* The log index that JOB_RESTORE restores to. */
    uint64_t hash[2];    /* The live state's hash at to_index. */
    uint64_t bytes_per_second;
    uint64_t reserve_bytes; /* The job fails rather than leave less free disk space than this. */
    struct files_temporary temporary;
    uint64_t patience_ms; /* How long to retry a failing repository; see repository.h. */
    void *data;
    void (*on_done)(void *data); /* Called on the job's thread. */
};

struct job_result {
    enum status status;
    struct error error;
    /* The job failed because a backup needed to restore the latest state is damaged, missing or
     * in an unsupported format. */
    bool has_damage;
    bool is_repository_full;
    char full_directory[NAMES_BYTES]; /* The full backup that was restored or created. */
    /* A restore's result; also stored in the repository. */
    struct names_verification verification;
};

/* Start the job. Returns STATUS_IO if its thread could not be started. */
MUST_USE enum status job_start(const struct job_options *options, struct job **job,
                               struct error *error);

/* Return the job's result, or NULL while it is running. */
const struct job_result *job_result(struct job *job);

/* Cancel the job if it is running, join its thread, and free it. Accepts NULL. */
void job_close(struct job *job);

/* Read the txn_state_hash() of @store's committed state. Fails like txn_begin_read(). */
MUST_USE enum status job_read_hash(struct store *store, uint64_t hash[2], struct error *error);

/* Remove the restored copy in @copy_directory. A failure is only logged. */
void job_remove_copy(const char *copy_directory);

#endif
