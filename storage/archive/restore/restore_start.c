/* Loads the state that a restore starts from: a full backup or, if the cluster was itself restored,
 * the old cluster's state at that point (parent.h). */
#include <inttypes.h>

#include "storage/archive/backup/full.h"
#include "storage/archive/restore/restore_private.h"
#include "storage/machine/rebase.h"
#include "storage/snapshot/image_import.h"

#define CACHED_BYTES (8U << 20) /* Page cache limit while importing a temporary state. */

/* --- Starting from a full backup --- */

struct import {
    struct restore *restore;
    struct manifest manifest;
    struct image_import *image;
    struct buffer piece;   /* Buffers image bytes until a piece is complete. */
    uint64_t skip_bytes;   /* Bytes of the first segment that an earlier attempt has imported. */
    uint64_t cached_bytes; /* Bytes imported since the page cache was last dropped. */
};

static enum status import_piece(struct import *import, struct slice piece, size_t content_bytes,
                                struct error *error)
{
    struct restore *restore = import->restore;
    enum status status = image_import_feed(import->image, piece, error);

    restore->facts.state_bytes += content_bytes;
    import->cached_bytes += content_bytes;
    if (restore->options.is_temporary && import->cached_bytes >= CACHED_BYTES) {
        image_import_drop_cache(import->image);
        import->cached_bytes = 0;
    }
    return status == STATUS_OK ? restore_work(restore, content_bytes, error) : status;
}

/* Split the first piece off @rest. Returns STATUS_END if that piece is still incomplete. */
static enum status take_piece(const struct restore *restore, struct slice *rest,
                              struct slice *piece, struct image_piece *head, struct error *error)
{
    if (rest->size < IMAGE_HEAD_BYTES) {
        return STATUS_END;
    }
    if (image_piece_look(*rest, head, error) != STATUS_OK) {
        return error_prefix(error, "the snapshot in %s", restore->facts.full_directory);
    }
    if (rest->size < head->size) {
        return STATUS_END;
    }
    *piece = slice_of(rest->data, head->size);
    *rest = slice_from(*rest, head->size);
    return STATUS_OK;
}

static enum status on_image_bytes(void *data, struct slice content, struct error *error)
{
    struct import *import = data;
    struct restore *restore = import->restore;
    struct image_piece head = {.size = 0};
    struct slice piece = {.size = 0};
    struct slice rest;
    size_t skipped = content.size < import->skip_bytes ? content.size : import->skip_bytes;
    enum status status = STATUS_OK;

    import->skip_bytes -= skipped;
    buffer_append_slice(&import->piece, slice_from(content, skipped));
    rest = buffer_slice(&import->piece);
    while (status == STATUS_OK &&
           (status = take_piece(restore, &rest, &piece, &head, error)) == STATUS_OK) {
        status = import_piece(import, piece, head.content_bytes, error);
    }
    buffer_consume(&import->piece, import->piece.size - rest.size);
    restore_tell(restore, RESTORE_IMPORT, restore->facts.state_bytes,
                 import->manifest.content_bytes);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status import_image(struct import *import, const char *directory, struct error *error)
{
    struct restore *restore = import->restore;
    const struct manifest *manifest = &import->manifest;
    const struct image_totals *totals;
    unsigned first;
    enum status status =
        image_import_resume(directory, image_facts_are, &manifest->facts, &import->image, error);

    if (status != STATUS_OK) {
        return status;
    }
    totals = image_import_totals(import->image);
    restore->facts.state_bytes = totals->content_bytes;
    import->skip_bytes = totals->file_bytes;
    first = manifest_find_segment(manifest, &import->skip_bytes);
    status = full_read_from(restore->attempt.ahead, restore->facts.full_directory, manifest,
                            restore->options.keys, first, on_image_bytes, import, error);
    if (status == STATUS_OK &&
        (!image_import_is_done(import->image) || import->piece.size > 0 ||
         memcmp(totals->digest, manifest->digest, sizeof manifest->digest) != 0 ||
         !image_facts_are(&manifest->facts, image_import_facts(import->image)))) {
        status = error_set(error, STATUS_CORRUPT, "the snapshot in %s does not match its manifest",
                           restore->facts.full_directory);
    }
    image_import_close(import->image);
    buffer_close(&import->piece);
    return status;
}

static enum status load_full(struct restore *restore, const struct chain_reader *chain,
                             const char *directory, struct error *error)
{
    const struct restore_facts *facts = &restore->facts;
    struct import import = {.restore = restore};
    struct chain_walk walk;
    enum status status =
        full_manifest(restore->repository, facts->full_directory, &import.manifest, error);

    if (status != STATUS_OK) {
        return status;
    }
    walk = chain_walk_open(&chain->catalog, chain->base);
    status = restore_read_ahead(restore, &import.manifest, &walk, facts->index, error);
    chain_walk_close(&walk);
    if (status == STATUS_OK) {
        status = import_image(&import, directory, error);
    }
    if (status == STATUS_OK) {
        status = restore_open_state(restore, directory, error);
    }
    if (status == STATUS_OK &&
        memcmp(facts->hash, import.manifest.state_hash, sizeof facts->hash) != 0) {
        status = error_set(error, STATUS_CORRUPT,
                           "the state in %s does not match the hash in its manifest",
                           facts->full_directory);
    }
    manifest_close(&import.manifest);
    return status;
}

/* --- Starting from the old cluster that this one was restored from --- */

/* Restore the old cluster up to the point in @parent. The result must have the hash in @parent, not
 * the one in the old backups, because the original restore may have accepted a hash mismatch. */
static enum status restore_old_cluster(struct restore *restore, const struct parent *parent,
                                       const char *directory, struct error *error)
{
    struct restore_options options = restore->options;
    char cluster_id[NAMES_CLUSTER_BYTES + 1] = "";
    const struct restore_facts *facts;
    struct restore *old;
    enum status status;

    memcpy(cluster_id, parent->old_base, NAMES_CLUSTER_BYTES);
    options.cluster_id = cluster_id;
    options.base = NULL;
    options.to_index = parent->old_index;
    options.to_revision = UINT64_MAX;
    options.to_time_ms = UINT64_MAX;
    options.delay_ms = 0;
    options.has_copy = false;
    options.accepts_mismatch = true;
    options.on_mismatch = NULL;
    options.on_earlier_cluster = NULL;
    options.on_loaded = NULL;
    status = restore_open(&options, &old, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = restore_run(old, directory, error);
    facts = restore_facts(old);
    if (status == STATUS_OK &&
        (facts->index != parent->old_index || facts->revision >= parent->revision ||
         memcmp(facts->hash, parent->old_hash, sizeof facts->hash) != 0)) {
        status = error_set(error, STATUS_CORRUPT,
                           "its backups do not lead to the restored state at log index %" PRIu64,
                           parent->old_index);
    } else if (facts->is_stuck && chain_walk_skips(status)) {
        /* Do not suggest the last reachable point, because it belongs to the old cluster. */
        *error = old->failure;
    }
    restore->facts.damaged += facts->damaged;
    restore->facts.bypassed += facts->bypassed;
    restore_close(old);
    return status;
}

static enum status load_parent(struct restore *restore, const struct parent *parent,
                               const char *directory, struct error *error)
{
    const struct store_options options = {.directory = directory,
                                          .is_temporary = restore->options.is_temporary};
    struct store *store;
    enum status status = restore_old_cluster(restore, parent, directory, error);

    if (status != STATUS_OK) {
        return error_prefix(error, "cluster %s was restored from cluster %.36s", parent->cluster_id,
                            parent->old_base);
    }
    status = store_open(&options, &store, error);
    if (status != STATUS_OK) {
        return status;
    }
    status =
        rebase(store, parent->cluster_id, parent->index, parent->term, parent->revision, error);
    store_close(store);
    return status == STATUS_OK ? restore_open_state(restore, directory, error) : status;
}

enum status restore_load_start(struct restore *restore, const struct restore_start *start,
                               const char *directory, struct error *error)
{
    restore_describe_start(restore, start);
    return start->full != NULL
               ? load_full(restore, start->chain, directory, error)
               : load_parent(restore, &start->chain->catalog.parent, directory, error);
}
