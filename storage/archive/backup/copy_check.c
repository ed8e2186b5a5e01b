#include "storage/archive/backup/copy_check.h"

#include "base/core/check.h"
#include "base/os/files.h"
#include "storage/archive/backup/delta.h"
#include "storage/archive/backup/parent.h"
#include "storage/archive/repository/repository_private.h"

/* A stub repository that serves only the fetched object, so that the usual readers can check it. */
struct fetched {
    struct repository repository;
    int fd;
};

static enum status read_fetched(struct repository *repository, const char *name, uint64_t offset,
                                size_t size, struct buffer *bytes, struct error *error)
{
    return files_read(((const struct fetched *)repository)->fd, offset, size, name, bytes, error);
}

static enum status ignore_content(void *data, struct slice content, struct error *error)
{
    (void)data;
    (void)content;
    (void)error;
    return STATUS_OK;
}

static enum status ignore_step(void *data, const struct step *step, struct error *error)
{
    return ignore_content(data, step->entry, error);
}

enum status copy_check(const struct repository *source, const char *name, int fd,
                       const struct master_keys *keys, struct manifest *manifest,
                       struct error *error)
{
    static const struct repository_kind kind = {.read = read_fetched};
    struct fetched fetched = {.repository = {.kind = &kind, .url = source->url}, .fd = fd};
    struct repository *repository = &fetched.repository;
    const struct object_reading segment = {.repository = repository,
                                           .name = name,
                                           .kind = OBJECT_SEGMENT,
                                           .keys = keys,
                                           .on_content = ignore_content};
    struct names_parsed parsed;
    struct delta_facts facts;
    struct parent parent;

    CHECK(names_parse(name, &parsed)); /* Only objects with valid names are copied. */
    switch (parsed.kind) {
    case NAMES_SEGMENT:
        return object_read(&segment, error);
    case NAMES_MANIFEST:
        return full_manifest(repository, parsed.full_directory, manifest, error);
    case NAMES_DELTA:
    case NAMES_MERGED:
        return delta_read(repository, name, keys, &facts, ignore_step, NULL, error);
    case NAMES_PARENT:
        return parent_read(repository, parsed.base, &parent, error);
    default:
        return STATUS_OK;
    }
}
