/* What the files of a restore share: restore.c (from what, the full, all of it) and
 * restore_replay.c (the deltas behind it). */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H
#define HOLDFAST_STORAGE_ARCHIVE_RESTORE_PRIVATE_H

#include "storage/archive/backup/catalog.h"
#include "storage/archive/backup/restore.h"
#include "storage/machine/replay.h"

/* Where the replayed state differed from what the archive recorded. */
struct restore_mismatch {
    uint64_t first_index; /* Of the first such step, ... */
    uint64_t last_index;  /* ... and of the last. */
    /* The last point that matched. */
    uint64_t good_index;
    uint64_t good_revision;
    uint64_t good_time_ms;
};

struct restore {
    struct restore_options options;
    struct repository *repository;
    struct catalog catalog;
    size_t full; /* Of the catalog's. */
    struct manifest manifest;
    bool has_manifest;
    struct restore_facts facts;
    char damaged_full[ERROR_MAX_TEXT]; /* One that cannot be used, and why; "": none is known. */

    /* While it runs. */
    struct repository *ahead; /* What comes next is fetched already (ahead.h). */
    struct image_import *import;
    struct buffer piece; /* Of the image; whole pieces are fed and taken away. */
    uint64_t skip_bytes; /* Of the first segment, which an earlier attempt has imported. */
    uint64_t cached_bytes; /* Imported since the page cache was last dropped. */
    struct store *store;
    struct replay *replay;
    uint64_t replayed_bytes;
    bool has_arrived;     /* The next step is behind the wanted point. */
    bool has_failed;      /* A step could not be executed. */
    struct restore_mismatch mismatch;
    bool *is_damaged;     /* Beside catalog.merged: what is in it is taken from elsewhere. */
    bool has_damage;      /* One of them is, at least; */
    struct error damage;  /* what is wrong with the last one. */
    uint64_t damaged_end; /* Up to where the furthest of them goes. */
};

/* restore.c */

void restore_tell(struct restore *restore, enum restore_phase phase, uint64_t bytes,
                  uint64_t of_bytes);

/* Report work, which may wait. STATUS_CANCELED, or what on_work() returns. */
MUST_USE enum status restore_work(struct restore *restore, uint64_t bytes, struct error *error);

/* Refuse the wanted point if it is behind the end, at @revision and @time_ms, unless the end will
 * do. STATUS_NOT_FOUND. */
MUST_USE enum status restore_check_reach(const struct restore *restore, uint64_t revision,
                                         uint64_t time_ms, struct error *error);

/* restore_replay.c */

/* Have what comes next fetched ahead: the full, unless that is done, and the deltas from where it
 * is. As repository_open(). */
MUST_USE enum status restore_read_ahead(struct restore *restore, bool with_full,
                                        struct error *error);
/* Execute what is behind the full, up to the wanted point. */
MUST_USE enum status restore_replay(struct restore *restore, struct error *error);

#endif
