/* What this node has executed of late, in order, on its disk: steps (step.h) in files, for the
 * archive, which is behind by seconds, and by hours while a repository is away; and for members
 * that catch up after a state transfer.
 *
 * The state never gets ahead of it on disk: journal_sync() goes before each flush of the state, so
 * that what a crash takes from here is executed again from the log, and written again. What cannot
 * be kept is a gap: steps on both sides of it are there, and whoever reads is told. There is one if
 * the disk is full, fails, damages a file or is too slow for too long, if all is larger than it may
 * get, or if the node took a state from another one.
 *
 * Files are DIRECTORY/FIRST-LAST, with log indexes of 20 digits, and DIRECTORY/FIRST-open. */
#ifndef HOLDFAST_STORAGE_JOURNAL_H
#define HOLDFAST_STORAGE_JOURNAL_H

#include "base/os/files.h"
#include "storage/machine/step.h"

struct journal;

struct journal_options {
    const char *directory; /* Made if it is missing. */
    uint64_t max_bytes;    /* The oldest goes beyond that. 0: LIMIT_JOURNAL_BYTES. */
    uint64_t file_bytes;   /* When a new file begins. 0: LIMIT_JOURNAL_FILE_BYTES. */
    /* So much stays, the newest, though it was released: an archive may lose what it had last. Only
     * what is older than LIMIT_LOG_AGE_MS goes all the same. */
    uint64_t kept_bytes;
    /* Free space of the file system: the oldest goes if less is free. */
    uint64_t reserve_bytes;
    struct files_temporary temporary; /* Counts as free for reserve_bytes. */
    /* Up to this size, the journal may use the reserve, as long as twice as much is free. */
    uint64_t low_disk_bytes;
    /* No archive reads the journal: steps are written only during a hold, and removed after it. */
    bool is_on_demand;
    /* The steps that an earlier process left are held for so long, because a member may need them
     * and has not said so to this process yet. */
    uint64_t first_hold_ms;
};

/* Reads what an earlier process left in its last file. STATUS_IO, STATUS_PERMISSION: the directory
 * cannot be used. Starts a thread. */
MUST_USE enum status journal_open(const struct journal_options *options, struct journal **journal,
                                  struct error *error);

/* One thread: a step that was executed. It is copied; nothing waits for a disk. A step that is
 * there already does nothing. */
void journal_append(struct journal *journal, const struct step *step);

/* Any thread: have on disk what was appended. What fails becomes a gap, and is logged. */
void journal_sync(struct journal *journal);

/* Any thread: append encoded steps behind index @after to @steps, in order and without a gap: at
 * least one, and more while they are less than @max_bytes. The first one has the index behind
 * @after as its first_index. STATUS_END: there is nothing yet. STATUS_NOT_FOUND: what comes behind
 * @after is not here (any more), but later steps are. STATUS_IO. */
MUST_USE enum status journal_read(struct journal *journal, uint64_t after, size_t max_bytes,
                                  struct buffer *steps, struct error *error);

/* Any thread: steps up to @index are archived, and may go but for the last kept_bytes. */
void journal_release(struct journal *journal, uint64_t index);

/* Any thread; does not wait for the disk. During a hold, steps stay although they were released or
 * exceed max_bytes. A hold does not protect steps that are older than LIMIT_LOG_AGE_MS, and it lets
 * go of all that it has when free space falls below reserve_bytes. */
void journal_hold(struct journal *journal, bool is_held);

/* Any thread; each call with true needs one with false. In between, steps that are not released stay
 * beyond max_bytes, as long as the disk has room. */
void journal_lift_limit(struct journal *journal, bool is_lifted);

struct journal_statistics {
    uint64_t last_index;   /* That was appended; 0: none is known. */
    uint64_t last_time_ms; /* Of the cluster, when it was executed. */
    uint64_t appended_ms;  /* By the monotonic clock, when that was; 0: before it was opened. */
    uint64_t last_revision;
    uint64_t bytes; /* Of all files. */
    uint64_t files;
    uint64_t gaps;    /* Since it was opened. */
    uint64_t dropped; /* Steps that could not be kept, of these. */
};
void journal_statistics(struct journal *journal, struct journal_statistics *statistics);

/* How many bytes of steps are behind @after, as far as is known; at most what files hold. */
uint64_t journal_bytes_after(struct journal *journal, uint64_t after);

/* Writes and syncs what was appended. Accepts NULL. */
void journal_close(struct journal *journal);

#endif
