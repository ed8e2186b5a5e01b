/* Keeps a node without an archive key from adding unencrypted backups to encrypted ones.
 *
 * catalog_load() already fails if the chain's last incremental backup is encrypted. This covers a
 * chain that has none: that of a restored cluster is new, and another may have only a full backup.
 * Manifests are never encrypted, and name the key. */
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/full.h"

static bool on_object(void *data, const struct repository_object *object)
{
    struct names_parsed parsed;

    if (names_parse(object->name, &parsed) && parsed.kind == NAMES_MANIFEST) {
        buffer_append(data, &parsed, sizeof parsed);
    }
    return true;
}

/* Fail if the newest readable manifest of any chain in @manifests names a key. @manifests holds
 * names_parsed in the order of a listing, which is by chain and then by age. */
static enum status check_manifests(struct repository *repository, const struct buffer *manifests,
                                   struct error *error)
{
    const struct names_parsed *all = (const void *)manifests->data;
    const char *checked_base = "";

    for (size_t i = manifests->size / sizeof *all; i-- > 0;) {
        struct manifest manifest;
        enum status status;

        if (strcmp(all[i].base, checked_base) == 0) {
            continue;
        }
        status = full_manifest(repository, all[i].full_directory, &manifest, error);
        if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ||
            status == STATUS_UNSUPPORTED) {
            continue; /* An older manifest of the chain decides. */
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (manifest.key[0] != '\0') {
            status = error_set(error, STATUS_PERMISSION,
                               "the repository has backups that are encrypted with key \"%s\", and "
                               "this node has no key: set --archive-key-file, or use another "
                               "repository",
                               manifest.key);
        }
        manifest_close(&manifest);
        if (status != STATUS_OK) {
            return status;
        }
        checked_base = all[i].base;
    }
    return STATUS_OK;
}

enum status archiver_check_encryption(struct archiver *archiver, struct error *error)
{
    const struct catalog *catalog = &archiver->catalog;
    const bool has_full = archiver_has_full(archiver);
    struct buffer manifests = BUFFER_EMPTY;
    enum status status;

    if (archiver->options.keys != NULL || archiver->is_local || archiver->may_write_plain ||
        (has_full && catalog->n_deltas + catalog->n_merged > 0)) {
        return STATUS_OK;
    }
    status = repository_list(archiver->repository, has_full ? archiver->base : "", NULL, on_object,
                             &manifests, error);
    if (status == STATUS_OK) {
        status = check_manifests(archiver->repository, &manifests, error);
    }
    buffer_close(&manifests);
    archiver->may_write_plain = status == STATUS_OK;
    return status;
}
