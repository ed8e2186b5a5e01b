#include "storage/archive/backup/encrypted.h"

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

enum status encrypted_refuse(struct repository *repository, const char *prefix, struct error *error)
{
    struct buffer manifests = BUFFER_EMPTY;
    enum status status = repository_list(repository, prefix, NULL, on_object, &manifests, error);

    if (status == STATUS_OK) {
        status = check_manifests(repository, &manifests, error);
    }
    buffer_close(&manifests);
    return status;
}
