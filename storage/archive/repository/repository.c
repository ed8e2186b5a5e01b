#include "storage/archive/repository/repository.h"

#include <stdlib.h>

#include "base/os/clock.h"
#include "storage/archive/repository/repository_private.h"

bool repository_is_name(const char *name, bool is_prefix)
{
    bool at_start = true; /* Of a component. */
    size_t size = strlen(name);

    for (size_t i = 0; i < size; i++) {
        char c = name[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                         (c >= '0' && c <= '9') || c == '-' || c == '_';

        if (c == '/' || c == '.') {
            if (at_start) {
                return false;
            }
        } else if (!is_letter) {
            return false;
        }
        at_start = c == '/';
    }
    return size <= REPOSITORY_NAME_BYTES && (is_prefix || !at_start);
}

void repository_note_retry(const struct repository_options *options, uint64_t failing_since_ms,
                           const struct error *error)
{
    if (options->on_retry != NULL && error != NULL) {
        options->on_retry(options->data, clock_ms() - failing_since_ms, error);
    }
}

const char *repository_url(const struct repository *repository)
{
    return repository->url;
}

const char *repository_path(const struct repository *repository)
{
    return repository->path;
}

bool repository_is_local(const struct repository *repository)
{
    return repository->is_local;
}

bool repository_reads_gently(const struct repository *repository)
{
    return repository->options.reads_gently && repository->path != NULL;
}

bool repository_is_full(const struct repository *repository)
{
    return repository->is_full;
}

enum status repository_look(struct repository *repository, struct error *error)
{
    return repository->kind->look == NULL ? STATUS_OK : repository->kind->look(repository, error);
}

/* Names and prefixes also come from listings and from the command line. */
static enum status refuse_name(const char *name, struct error *error)
{
    return error_set(error, STATUS_INVALID,
                     "\"%s\" is not a valid name in a repository: it may have up to %u letters, "
                     "digits or - _ . /, and no part may be empty or start with a dot",
                     name, REPOSITORY_NAME_BYTES);
}

enum status repository_create(struct repository *repository, const char *name,
                              const struct repository_content *content, struct error *error)
{
    enum status status;

    if (!repository_is_name(name, false)) {
        return refuse_name(name, error);
    }
    if (content->size_bytes > REPOSITORY_OBJECT_BYTES) {
        return error_set(error, STATUS_TOO_LARGE,
                         "could not create \"%s\": archive objects are limited to %u MiB", name,
                         REPOSITORY_OBJECT_BYTES >> 20);
    }
    status = repository->kind->create(repository, name, content, error);
    repository->is_full = status == STATUS_DISK_FULL;
    return status;
}

enum status repository_read(struct repository *repository, const char *name, uint64_t offset,
                            size_t size, struct buffer *bytes, struct error *error)
{
    if (!repository_is_name(name, false)) {
        return refuse_name(name, error);
    }
    return repository->kind->read(repository, name, offset, size, bytes, error);
}

enum status repository_list(struct repository *repository, const char *prefix, const char *after,
                            repository_list_cb cb, void *data, struct error *error)
{
    if (!repository_is_name(prefix, true)) {
        return refuse_name(prefix, error);
    }
    return repository->kind->list(repository, prefix, after, cb, data, error);
}

enum status repository_remove(struct repository *repository, const char *name, struct error *error)
{
    if (!repository_is_name(name, false)) {
        return refuse_name(name, error);
    }
    return repository->kind->remove(repository, name, error);
}

void repository_close(struct repository *repository)
{
    if (repository != NULL) {
        repository->kind->close(repository);
    }
}
