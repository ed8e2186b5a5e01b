/* Types and functions shared by the restore*.c files. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H
#define HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H

#include "storage/archive/backup/chain_walk.h"
#include "storage/archive/feed/chain_reader.h"
#include "storage/archive/restore/restore.h"
#include "storage/machine/replay.h"

/* A starting point: a full backup, or the point that the cluster itself was restored from. Log
 * entries are replayed from there up to the requested point (the "target"). */
struct restore_start {
    const struct chain_reader *chain;
    const struct catalog_full *full; /* NULL to start from the chain's parent (parent.h). */
    uint64_t index;
};

struct restore_point {
    uint64_t index;
    uint64_t revision;
    uint64_t time_ms;
};

/* One replay, from a starting point or from an existing copy. */
struct restore_attempt {
    const struct chain_reader *chain; /* The chain to read first. */
    struct repository *ahead;         /* Prefetches the next objects (ahead.h); may be NULL. */
    struct store *store;
    struct replay *replay;
    uint64_t replayed_bytes;
    bool is_copy;        /* The attempt continues from an existing copy. */
    bool is_unconfirmed; /* The copy is not yet known to share the archive's history. */
    bool has_arrived;    /* The next log entry is after the target. */
    bool has_switched;   /* Some log entries came from another chain. */
    bool has_failed;     /* A log entry could not be executed. */
    bool blames_start;   /* The attempt failed, but an older starting point may succeed. */

    /* Results of comparing the replayed state with the hashes that the archive recorded. */
    bool has_matched;
    struct restore_point last_match;
    uint64_t first_mismatch_index;
    uint64_t last_mismatch_index;

    struct error damage;  /* The error of the last unusable object. */
    uint64_t damaged_end; /* The highest log index that any unusable object may contain. */
};

struct restore {
    struct restore_options options;
    struct repository *repository;
    struct restore_facts facts;

    struct chain_reader *chains; /* The cluster's chains, in order of preference. */
    size_t n_chains;
    struct restore_start *starts; /* Possible starting points, in order of preference. */
    size_t n_starts;
    const char *damaged_end; /* Why the newest log entries are unreadable, or NULL. */

    struct error failure;           /* The error of the first failed attempt, or STATUS_OK. */
    struct restore_point reachable; /* The furthest point where a replay got stuck, or zeros. */
    struct restore_attempt attempt;
};

/* restore.c */

void restore_tell(struct restore *restore, enum restore_phase phase, uint64_t bytes,
                  uint64_t of_bytes);
/* Report @bytes of work to on_work(), which may sleep to limit the rate. Returns STATUS_CANCELED if
 * the restore was canceled, else the result of on_work(). */
MUST_USE enum status restore_work(struct restore *restore, uint64_t bytes, struct error *error);
/* Report an unusable object, and count it. */
void restore_note_damage(struct restore *restore, const char *why, bool is_merged);
/* Open the store in @directory, start a replay on it, and copy its position to restore->facts. The
 * caller must call restore_end_attempt(), even after a failure. */
MUST_USE enum status restore_open_state(struct restore *restore, const char *directory,
                                        struct error *error);
void restore_end_attempt(struct restore *restore);
/* Set @error to @cause plus the last restorable point. @cause and @error may be the same. */
enum status restore_explain(const struct restore *restore, const struct error *cause,
                            struct error *error);

/* restore_plan.c */

/* Load the chains, and find the starting points. Fails like restore_open(). */
MUST_USE enum status restore_plan(struct restore *restore, struct error *error);
/* Set and return the error for a restore that has no starting point. */
enum status restore_refuse_target(const struct restore *restore, struct error *error);
/* Return STATUS_NOT_FOUND if the target is after @end, unless options.or_latest is set. */
MUST_USE enum status restore_check_reach(const struct restore *restore,
                                         const struct restore_point *end, struct error *error);
/* Copy the description of @start to restore->facts. */
void restore_describe_start(struct restore *restore, const struct restore_start *start);

/* restore_start.c */

/* Create the state of @start in @directory, and call restore_open_state(). */
MUST_USE enum status restore_load_start(struct restore *restore, const struct restore_start *start,
                                        const char *directory, struct error *error);

/* restore_replay.c */

/* Start prefetching the full backup of @manifest (unless NULL), and the objects that @walk will
 * choose after @index. Fails like repository_open(). */
MUST_USE enum status restore_read_ahead(struct restore *restore, const struct manifest *manifest,
                                        const struct chain_walk *walk, uint64_t index,
                                        struct error *error);
/* Record whether the state at the current index matches the hash in the archive. */
void restore_compare(struct restore *restore, bool matches);
/* Replay the log entries up to the target, and flush. Sets facts.is_stuck if some are missing. */
MUST_USE enum status restore_replay(struct restore *restore, struct error *error);

#endif
