/* What a chain in a repository consists of, as a listing and the manifests tell it. Any thread that
 * may wait for the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CATALOG_H
#define HOLDFAST_STORAGE_ARCHIVE_CATALOG_H

#include "storage/archive/backup/delta.h"
#include "storage/archive/backup/manifest.h"
#include "storage/archive/backup/parent.h"

struct catalog_full {
    char directory[NAMES_BYTES];
    uint64_t index;
    uint64_t revision;
    uint64_t time_ms;       /* The cluster's. */
    uint64_t created_ms;    /* In cluster time, as manifest.created_ms. */
    uint64_t bytes;         /* In the repository. */
    uint64_t content_bytes; /* Of records. */
    uint64_t records;
    unsigned n_segments;
    bool is_whole;  /* Every segment is listed, with the size that the manifest says. */
    bool is_pinned; /* It is kept whatever the policy says. */
    struct names_verification verified; /* The last one that is known. */
};

struct catalog_delta {
    uint64_t first_index;
    /* As far as a listing tells: behind it another one begins, merged or not. UINT64_MAX: none
     * does. */
    uint64_t last_index;
    uint64_t bytes;     /* In the repository. */
    uint64_t merged_ms; /* When a merged one was made that has all of it; 0: there is none. */
};

struct catalog_merged {
    uint64_t first_index;
    uint64_t last_index;
    uint64_t created_ms; /* In cluster time, as manifest.created_ms. */
    uint64_t bytes;      /* In the repository. */
    uint64_t merged_ms;  /* As above: of another one that has all of it. */
};

/* A segment without a manifest. */
struct catalog_orphan {
    char name[NAMES_BYTES];
    uint64_t index;
};

struct catalog {
    struct catalog_full *fulls; /* By index. */
    size_t n_fulls;
    struct catalog_delta *deltas; /* By index. */
    size_t n_deltas;
    struct catalog_merged *merged; /* By first index, then the longest first, then the oldest. */
    size_t n_merged;
    struct catalog_orphan *orphans; /* By index. */
    size_t n_orphans;
    uint64_t orphan_bytes;
    uint64_t bytes; /* Of all of that. */
    /* Fulls whose manifest is damaged: they are not whole, and nothing else is known of them. */
    size_t n_damaged;
    char damage[ERROR_MAX_TEXT]; /* What is wrong with the last of them; "": none. */
    /* What is wrong with what comes last, merged or not; "": nothing. */
    char end_damage[ERROR_MAX_TEXT];
    uint64_t end_damage_index; /* The highest index that it certainly had; 0: there is none. */
    struct names_retention *retentions; /* By time. */
    size_t n_retentions;
    bool has_parent;
    bool has_damaged_parent; /* PARENT is listed, but unusable; has_parent is false then. */
    struct parent parent;
    /* Up to where the deltas go, without what is damaged at the end; without any, the newest full,
     * or else the parent. Zeros: there is nothing. */
    uint64_t last_index;
    uint64_t last_revision;
    uint64_t last_time_ms;
};

/* The chain with this base (names.h). As repository_list() and repository_read(). After STATUS_OK,
 * the caller ends with catalog_close().
 */
MUST_USE enum status catalog_load(struct repository *repository, const char *base,
                                  const struct master_keys *keys, struct catalog *catalog,
                                  struct error *error);
/* The same for the chain's writer: it looks for no delta that the listing lacks. Large fulls that
 * are whole in @known are not listed again, except for the newest: 30 days of 1 TB are 270 000
 * segments, and a server lists 1000 per request. @known may be NULL. */
#define CATALOG_LARGE_SEGMENTS 1000u
MUST_USE enum status catalog_reload(struct repository *repository, const char *base,
                                    const struct master_keys *keys, const struct catalog *known,
                                    struct catalog *catalog, struct error *error);
void catalog_close(struct catalog *catalog); /* It is empty then. */

/* @mark is later than the others. */
void catalog_add_retention(struct catalog *catalog, const struct names_retention *mark);

/* Bring deltas and merged ones into order and find out what follows from their names: a catalog
 * that is loaded is so; who adds some calls it again. Pure. */
void catalog_settle(struct catalog *catalog);

/* The delta that holds what comes behind @index, if any does: the last one that begins there or
 * before; n_deltas: none. */
size_t catalog_find_delta(const struct catalog *catalog, uint64_t index);
/* The merged one that has it and goes furthest, but for those that are @excluded (as many as there
 * are, or NULL); n_merged: none. */
size_t catalog_find_merged(const struct catalog *catalog, uint64_t index, const bool *excluded);
/* The merged one that has all of what is between, and is not itself in another one. It is there if
 * merged_ms says so. */
size_t catalog_find_whole(const struct catalog *catalog, uint64_t first_index, uint64_t last_index);

/* The stored size of the steps after @from_index and up to @to_index, in whole objects. */
uint64_t catalog_step_bytes(const struct catalog *catalog, uint64_t from_index, uint64_t to_index);

/* The newest whole full that was verified, and the one that was verified last; n_fulls: none. */
size_t catalog_newest_verified(const struct catalog *catalog);
size_t catalog_last_verified(const struct catalog *catalog);

/* The highest log index that any object, usable or not, is known to have had. */
uint64_t catalog_highest_index(const struct catalog *catalog);

/* Why @full is not whole. */
void catalog_describe_broken(const struct catalog *catalog, const struct catalog_full *full,
                             char why[ERROR_MAX_TEXT]);

void catalog_merged_name(const char *base, const struct catalog_merged *merged,
                         char name[NAMES_BYTES]);

/* The newest whole full at or before all of these; n_fulls: none. */
size_t catalog_find_full(const struct catalog *catalog, uint64_t index, uint64_t revision,
                         uint64_t time_ms);

/* The bases of all chains in a repository, each once, in order. */
typedef void (*catalog_base_cb)(void *data, const char *base);
MUST_USE enum status catalog_bases(struct repository *repository, catalog_base_cb cb, void *data,
                                   struct error *error);
/* The same, appended to @bases. Each is terminated by a NUL. */
MUST_USE enum status catalog_collect_bases(struct repository *repository, struct buffer *bases,
                                           struct error *error);

#endif
