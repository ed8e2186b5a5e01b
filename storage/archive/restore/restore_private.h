/* What the files of a restore share. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H
#define HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H

#include "storage/archive/backup/chain_walk.h"
#include "storage/archive/feed/chain_reader.h"
#include "storage/archive/restore/restore.h"
#include "storage/machine/replay.h"

/* A state from which the steps lead to the target. */
struct restore_start {
    const struct chain_reader *chain;
    const struct catalog_full *full; /* NULL: the chain's parent. */
    uint64_t index;
};

struct restore_point {
    uint64_t index;
    uint64_t revision;
    uint64_t time_ms;
};

/* One replay, from a start or from an existing copy. */
struct restore_attempt {
    const struct chain_reader *chain; /* That is read first. */
    struct repository *ahead;         /* What comes next is fetched already (ahead.h), or NULL. */
    struct store *store;
    struct replay *replay;
    uint64_t replayed_bytes;
    bool is_copy;        /* It continues from an existing copy. */
    bool is_unconfirmed; /* Nothing has shown yet that the copy has the archive's history. */
    bool has_arrived;    /* The next step is after the target. */
    bool has_switched;   /* Some steps came from another chain. */
    bool has_failed;     /* A step could not be executed. */
    bool blames_start;   /* It failed, but an older start may succeed. */

    /* The replayed state is compared with what the archive recorded. */
    bool has_matched;
    struct restore_point last_match;
    uint64_t first_mismatch_index;
    uint64_t last_mismatch_index;

    struct error damage;  /* Of the last unusable object, ... */
    uint64_t damaged_end; /* ... and the highest index that any of them may have. */
};

struct restore {
    struct restore_options options;
    struct repository *repository;
    struct restore_facts facts;

    struct chain_reader *chains; /* Of the cluster, the preferred one first. */
    size_t n_chains;
    struct restore_start *starts; /* The preferred one first. */
    size_t n_starts;
    const char *damaged_end; /* Why the newest steps cannot be read; NULL: they can. */

    struct error failure;           /* Of the first route, or STATUS_OK. */
    struct restore_point reachable; /* The furthest point at which a replay got stuck; 0: none. */
    struct restore_attempt attempt;
};

/* restore.c */

void restore_tell(struct restore *restore, enum restore_phase phase, uint64_t bytes,
                  uint64_t of_bytes);
/* Report work, which may wait. STATUS_CANCELED, or what on_work() returns. */
MUST_USE enum status restore_work(struct restore *restore, uint64_t bytes, struct error *error);
/* Report an unusable object, and count it. */
void restore_note_damage(struct restore *restore, const char *why, bool is_merged);
/* Open the store in @directory and a replay on it, and put its position into the facts. The caller
 * ends with restore_end_attempt() in any case. */
MUST_USE enum status restore_open_state(struct restore *restore, const char *directory,
                                        struct error *error);
void restore_end_attempt(struct restore *restore);
/* Add the last point that can be restored to @cause, which may be @error. */
enum status restore_explain(const struct restore *restore, const struct error *cause,
                            struct error *error);

/* restore_plan.c */

/* Load the chains, and find the starts. As restore_open(). */
MUST_USE enum status restore_plan(struct restore *restore, struct error *error);
/* The error for a restore without starts. */
enum status restore_refuse_target(const struct restore *restore, struct error *error);
/* Refuse a target after @end, unless the end is acceptable. STATUS_NOT_FOUND. */
MUST_USE enum status restore_check_reach(const struct restore *restore,
                                         const struct restore_point *end, struct error *error);
/* Put @start into the facts. */
void restore_describe_start(struct restore *restore, const struct restore_start *start);

/* restore_start.c */

/* Create the state of @start in @directory, and call restore_open_state(). */
MUST_USE enum status restore_load_start(struct restore *restore, const struct restore_start *start,
                                        const char *directory, struct error *error);

/* restore_replay.c */

/* Begin to fetch the full backup with @manifest, unless that is NULL, and the objects that @walk
 * will choose. As repository_open(). */
MUST_USE enum status restore_read_ahead(struct restore *restore, const struct manifest *manifest,
                                        const struct chain_walk *walk, struct error *error);
/* Count a step after which the state has the recorded hash, or not. */
void restore_compare(struct restore *restore, bool matches);
/* Execute the steps up to the target, and flush. Sets facts.is_stuck if some are missing. */
MUST_USE enum status restore_replay(struct restore *restore, struct error *error);

#endif
