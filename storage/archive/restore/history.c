#include "storage/archive/restore/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/text/uuid.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/archive/restore/restore_private.h"

struct successor {
    char *id;
    struct restore *archive; /* NULL if no repository has the cluster. */
    uint64_t origin_index;   /* Its log begins after this index; 0 if that is unknown. */
};

struct history {
    const struct history_sources *sources;
    struct later *later;
    struct successor *successors;
    size_t n_successors;
};

__attribute__((format(printf, 2, 3))) static void warn(const struct history_sources *sources,
                                                       const char *format, ...)
{
    char warning[ERROR_MAX_TEXT];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(warning, sizeof warning, format, arguments); /* Each warning fits. */
    va_end(arguments);
    sources->on_warning(sources->data, warning);
}

static void warn_of_repository(const struct history_sources *sources, const struct error *cause)
{
    warn(sources, "could not search an archive for later erasures and revocations: %.400s",
         cause->text);
}

/* --- Opening archives --- */

static enum status open_in(const struct history_sources *sources, const char *url,
                           const char *cluster_id, struct restore **archive, struct error *error)
{
    const struct restore_options none = {.url = NULL};
    const struct restore_options *given =
        sources->archive == NULL ? &none : &sources->archive->options;
    const struct restore_options options = {
        .url = url,
        .keys = given->keys,
        .cluster_id = cluster_id,
        .to_revision = UINT64_MAX,
        .to_time_ms = UINT64_MAX,
        .to_index = UINT64_MAX - 1, /* Without a target, a damaged end would be an error. */
        .has_copy = true,
        .data = given->data,
        .is_canceled = given->is_canceled,
        .patience_ms = given->patience_ms,
        .on_retry = given->on_retry,
        .on_progress = given->on_progress,
        .on_damage = given->on_damage,
    };

    return url == NULL ? STATUS_NOT_FOUND : restore_open(&options, archive, error);
}

/* Set *@archive, or leave it NULL if no repository has a readable archive of the cluster. A failure
 * does not stop the restore, which does not need that archive. */
static enum status open_archive(const struct history_sources *sources, const char *cluster_id,
                                struct restore **archive, struct error *error)
{
    const char *const urls[] = {sources->archive == NULL ? NULL : sources->archive->options.url,
                                sources->local_url};

    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
        const enum status status = open_in(sources, urls[i], cluster_id, archive, error);

        if (status == STATUS_OK || status == STATUS_CANCELED) {
            return status;
        }
        if (status != STATUS_NOT_FOUND) {
            warn_of_repository(sources, error);
        }
    }
    return STATUS_OK;
}

/* --- Finding the successors --- */

/* In these functions, @base is the name of a chain, or only its start: the id of a cluster. */

static bool is_newer(const struct history *history, const char *base)
{
    return uuid_time_ms(slice_of(base, strnlen(base, NAMES_CLUSTER_BYTES))) >
           uuid_time_ms(slice_of_string(history->later->cluster_id));
}

/* True for the restored cluster and its successors. */
static bool is_searched(const struct history *history, const char *base)
{
    for (size_t i = 0; i < history->n_successors; i++) {
        if (strncmp(history->successors[i].id, base, NAMES_CLUSTER_BYTES) == 0) {
            return true;
        }
    }
    return strncmp(history->later->cluster_id, base, NAMES_CLUSTER_BYTES) == 0;
}

static void add_successor(void *data, const char *base)
{
    struct history *history = data;
    struct successor added = {.archive = NULL};

    if (!is_newer(history, base) || is_searched(history, base)) {
        return;
    }
    added.id = memory_new_zeroed(NAMES_CLUSTER_BYTES + 1, 1);
    memcpy(added.id, base, NAMES_CLUSTER_BYTES);
    history->successors =
        memory_resize(history->successors, (history->n_successors + 1) * sizeof added);
    history->successors[history->n_successors++] = added;
}

static void add_local_clusters(struct history *history)
{
    const struct repository_options options = {.url = history->sources->local_url};
    struct repository *repository;
    struct error error;
    enum status status = repository_open(&options, &repository, &error);

    if (status == STATUS_OK) {
        status = catalog_bases(repository, add_successor, history, &error);
        repository_close(repository);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        warn_of_repository(history->sources, &error);
    }
}

/* Open the archive of the @nth successor, and add the cluster that it was restored from. */
static enum status open_successor(struct history *history, size_t nth, struct error *error)
{
    struct restore *archive = NULL;
    const enum status status =
        open_archive(history->sources, history->successors[nth].id, &archive, error);

    history->successors[nth].archive = archive;
    for (size_t i = 0; archive != NULL && i < archive->n_chains; i++) {
        const struct catalog *catalog = &archive->chains[i].catalog;

        if (catalog->has_parent) {
            history->successors[nth].origin_index = catalog->parent.index;
            add_successor(history, catalog->parent.old_base);
        }
    }
    return status;
}

/* Cluster ids begin with the time of their creation. */
static int compare_successors(const void *first, const void *second)
{
    return strcmp(((const struct successor *)first)->id, ((const struct successor *)second)->id);
}

static enum status find_successors(struct history *history, struct error *error)
{
    const struct history_sources *sources = history->sources;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < sources->n_cluster_ids; i++) {
        add_successor(history, sources->cluster_ids[i]);
    }
    if (sources->local_url != NULL) {
        add_local_clusters(history);
    }
    for (size_t i = 0; i < history->n_successors && status == STATUS_OK; i++) {
        status = open_successor(history, i, error);
    }
    if (history->n_successors > 0) {
        qsort(history->successors, history->n_successors, sizeof *history->successors,
              compare_successors);
    }
    return status;
}

/* --- Clusters that may be successors, or copies for testing --- */

static void note_base(void *data, const char *base)
{
    buffer_append(data, base, strlen(base) + 1);
}

static enum status warn_if_restored(const struct history *history, const char *base,
                                    struct error *error)
{
    struct parent parent;
    const enum status status =
        parent_read(history->sources->archive->repository, base, &parent, error);

    if (status == STATUS_OK && is_searched(history, parent.old_base)) {
        warn(history->sources,
             "cluster %s was restored from cluster %.36s, and was not searched, because it may be "
             "a copy for testing. If it erased a user or revoked a token, you must do that again "
             "yourself",
             parent.cluster_id, parent.old_base);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static void warn_of_other_restores(const struct history *history)
{
    struct buffer bases = BUFFER_EMPTY;
    struct error error;
    enum status status =
        catalog_bases(history->sources->archive->repository, note_base, &bases, &error);

    for (size_t at = 0; at < bases.size && status == STATUS_OK;) {
        const char *base = (const char *)bases.data + at;

        if (!is_searched(history, base)) {
            status = warn_if_restored(history, base, &error);
        }
        at += strlen(base) + 1;
    }
    if (status != STATUS_OK) {
        warn_of_repository(history->sources, &error);
    }
    buffer_close(&bases);
}

/* --- Searching --- */

static enum status search_cluster(const struct history_sources *sources, struct restore *archive,
                                  const char *path, struct later *later, struct error *error)
{
    const enum status status =
        archive == NULL ? STATUS_OK : restore_search(archive, path, later, error);

    return status == STATUS_OK && sources->read_logs != NULL
               ? sources->read_logs(sources->logs, later, error)
               : status;
}

static enum status search_restored(const struct history_sources *sources, struct later *later,
                                   struct error *error)
{
    struct restore *local = NULL;
    enum status status;

    if (sources->archive != NULL) {
        return search_cluster(sources, sources->archive, sources->path, later, error);
    }
    status = open_archive(sources, later->cluster_id, &local, error);
    if (status == STATUS_OK) {
        status = search_cluster(sources, local, NULL, later, error);
    }
    restore_close(local);
    return status;
}

static enum status search_successors(const struct history *history, struct error *error)
{
    const struct history_sources *sources = history->sources;
    uint64_t highest_index = history->later->read.index;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < history->n_successors && status == STATUS_OK; i++) {
        const struct successor *successor = &history->successors[i];
        struct later later = later_begin_successor(history->later, successor->id);

        status = search_cluster(sources, successor->archive, NULL, &later, error);
        if (status == STATUS_OK) {
            /* A new cluster's log begins just above an index of an earlier one. */
            later_fill_gaps(&later, 0,
                            successor->origin_index != 0 ? successor->origin_index
                                                         : highest_index + 1);
            later_report_gaps(&later, sources->on_warning, sources->data);
            later_add_all(history->later, &later);
        }
        highest_index = later.read.index > highest_index ? later.read.index : highest_index;
        later_close(&later);
    }
    return status;
}

enum status history_search(const struct history_sources *sources, struct later *later,
                           struct error *error)
{
    struct history history = {.sources = sources, .later = later};
    enum status status = search_restored(sources, later, error);

    if (status == STATUS_OK) {
        later_report_gaps(later, sources->on_warning, sources->data);
        status = find_successors(&history, error);
    }
    if (status == STATUS_OK) {
        status = search_successors(&history, error);
    }
    if (status == STATUS_OK && sources->archive != NULL) {
        warn_of_other_restores(&history);
    }
    for (size_t i = 0; i < history.n_successors; i++) {
        restore_close(history.successors[i].archive);
        free(history.successors[i].id);
    }
    free(history.successors);
    return status;
}
