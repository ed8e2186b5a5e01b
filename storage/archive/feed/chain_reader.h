/* Reads one chain without executing it: a full backup piece by piece, or the steps after an index.
 *
 * One thread, which may wait for the repository. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CHAIN_READER_H
#define HOLDFAST_STORAGE_ARCHIVE_CHAIN_READER_H

#include "storage/archive/backup/catalog.h"

/* The caller fills in and owns all fields. */
struct chain_reader {
    struct repository *repository;
    const struct master_keys *keys;
    char base[NAMES_BASE_BYTES];
    struct catalog catalog;
    void *data;
    void (*on_skip)(void *data,
                    const char *why); /* An object with steps is unusable. May be NULL. */
};

/* Call @cb with each piece of the image of the full backup in @directory, starting with the piece
 * at byte @offset. STATUS_MISMATCH: no piece starts there. Otherwise as full_read(). */
MUST_USE enum status chain_reader_pieces(const struct chain_reader *chain, const char *directory,
                                         const struct manifest *manifest, uint64_t offset,
                                         object_content_cb cb, void *data, struct error *error);

/* The feature level of the state in that backup. Reads only its first blocks. As full_read(). */
MUST_USE enum status chain_reader_level(const struct chain_reader *chain, const char *directory,
                                        const struct manifest *manifest, unsigned *level,
                                        struct error *error);

struct chain_position {
    uint64_t index;
    uint64_t hash[2]; /* Of the state at that index, like the next two. */
    uint64_t revision;
    uint64_t time_ms;
    uint64_t bytes; /* Of the objects that were passed. */
};

/* Advance @position to the end of the chain, or to the first gap. Reads only the objects' headers.
 * As repository_read(). */
MUST_USE enum status chain_reader_follow(const struct chain_reader *chain,
                                         struct chain_position *position, struct error *error);

/* Call @cb with each step after index @after, up to the end of the chain or the first gap. A
 * damaged or missing object is a gap, unless other objects have its steps. As repository_read(). */
MUST_USE enum status chain_reader_steps(const struct chain_reader *chain, uint64_t after,
                                        delta_step_cb cb, void *data, struct error *error);

#endif
