#include "storage/archive/retention/unused.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/os/files.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/archive/retention/retention.h"

struct search {
    const struct unused_options *options;
    struct repository *repository;
    struct master_keys *keys;
};

/* Return when a backup was last added to or removed from the chain, from directory mtimes. */
static uint64_t modified_ms(const char *directory, const char *base)
{
    static const char *const folders[] = {"", "full", "log"};
    uint64_t last_ms = 0;

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        struct buffer path = BUFFER_EMPTY;
        struct stat facts;

        buffer_append_format(&path, "%s/%s%s%c", directory, base, folders[i], '\0');
        if (stat((const char *)path.data, &facts) == 0 &&
            (uint64_t)facts.st_mtime * 1000 > last_ms) {
            last_ms = (uint64_t)facts.st_mtime * 1000;
        }
        buffer_close(&path);
    }
    return last_ms;
}

/* Fill in @chain. Returns false if the chain has nothing that pruning would remove. */
static bool describe(const struct search *search, const char *base, struct unused_chain *chain)
{
    struct retention_plan plan;
    struct catalog catalog;
    struct error error;
    bool has_backups = true;

    *chain = (struct unused_chain){.is_readable = false};
    memcpy(chain->base, base, strlen(base) + 1);
    if (catalog_load(search->repository, base, search->keys, &catalog, &error) == STATUS_OK) {
        chain->is_readable = catalog.n_damaged == 0 && catalog.end_damage_index == 0;
        chain->last_time_ms = retention_last_time_ms(&catalog);
        retention_plan_all(&catalog, &plan);
        has_backups = plan.bytes > 0 || plan.n_orphans > 0;
        retention_plan_close(&plan);
        catalog_close(&catalog);
    }
    if (!chain->is_readable || chain->last_time_ms == 0) {
        chain->last_time_ms = modified_ms(search->options->directory, base);
    }
    return has_backups;
}

enum status unused_find_oldest(const struct unused_options *options, struct unused_chain *oldest,
                               struct error *error)
{
    char *url = files_join("file://", options->directory);
    const struct repository_options opening = {
        .url = url, .data = options->data, .is_canceled = options->is_canceled};
    struct search search = {.options = options};
    struct buffer bases = BUFFER_EMPTY;
    enum status status = repository_open(&opening, &search.repository, error);

    *oldest = (struct unused_chain){.last_time_ms = UINT64_MAX};
    if (status == STATUS_OK) {
        status = catalog_collect_bases(search.repository, &bases, error);
    }
    for (size_t at = 0; status == STATUS_OK && at < bases.size;) {
        const char *base = (const char *)bases.data + at;
        struct unused_chain chain;

        at += strlen(base) + 1;
        if (strcmp(base, options->used_base) == 0) {
            continue;
        }
        if (search.keys == NULL && options->key_file != NULL) {
            status = master_keys_open(options->key_file, &search.keys, error);
        }
        if (status == STATUS_OK && describe(&search, base, &chain) &&
            chain.last_time_ms < oldest->last_time_ms) {
            *oldest = chain;
        }
    }
    buffer_close(&bases);
    master_keys_close(search.keys);
    repository_close(search.repository);
    free(url);
    return status;
}
