#include "storage/archive/backup/catalog.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/archive/backup/chain_walk.h"
#include "storage/archive/backup/full.h"

/* What is listed of one full. */
struct listed {
    uint64_t bytes;
    uint64_t segment_bytes; /* Of these. */
    unsigned n_segments;
    bool has_manifest;
    const struct catalog_full *known; /* Its segments were skipped; else NULL. */
};

struct loading {
    struct catalog *catalog;
    const char *base;
    const struct catalog *known;
    char after[NAMES_BYTES]; /* Where the listing is to continue; "": it was not interrupted. */
    struct listed *listed; /* Beside catalog->fulls. */
    char (*pins)[NAMES_BYTES]; /* Directories of fulls. */
    size_t n_pins;
    struct catalog_full *verified; /* Directory and verification only. */
    size_t n_verified;
    bool lists_parent;
};

/* Room for one more in a list that grows by doubling. */
static void *grow(void *list, size_t n, size_t size)
{
    bool is_full = n == 0 || (n & (n - 1)) == 0;

    return is_full ? memory_resize(list, (n == 0 ? 1 : 2 * n) * size) : list;
}

static const struct catalog_full *find_known(const struct catalog *known, const char *directory)
{
    for (size_t i = 0; known != NULL && i + 1 < known->n_fulls; i++) {
        const struct catalog_full *full = &known->fulls[i];

        if (full->is_whole && full->n_segments > CATALOG_LARGE_SEGMENTS &&
            strcmp(full->directory, directory) == 0) {
            return full;
        }
    }
    return NULL;
}

/* Names come in order, so what is of one full comes together, with its manifest first. */
static void add_full_object(struct loading *loading, const struct names_parsed *parsed,
                            const struct repository_object *object)
{
    struct catalog *catalog = loading->catalog;
    struct listed *listed;
    bool is_new = catalog->n_fulls == 0 || strcmp(catalog->fulls[catalog->n_fulls - 1].directory,
                                                  parsed->full_directory) != 0;

    if (is_new) {
        catalog->fulls = grow(catalog->fulls, catalog->n_fulls, sizeof *catalog->fulls);
        loading->listed = grow(loading->listed, catalog->n_fulls, sizeof *loading->listed);
        catalog->fulls[catalog->n_fulls] = (struct catalog_full){.index = parsed->index};
        loading->listed[catalog->n_fulls] = (struct listed){.bytes = 0};
        memcpy(catalog->fulls[catalog->n_fulls].directory, parsed->full_directory,
               sizeof parsed->full_directory);
        catalog->n_fulls++;
    }
    listed = &loading->listed[catalog->n_fulls - 1];
    listed->bytes += object->size_bytes;
    if (parsed->kind == NAMES_MANIFEST) {
        listed->has_manifest = true;
        listed->known = find_known(loading->known, parsed->full_directory);
        if (listed->known != NULL) {
            catalog->bytes += listed->known->bytes - object->size_bytes;
            names_segment(parsed->full_directory, listed->known->n_segments - 1, loading->after);
        }
        return;
    }
    listed->n_segments++;
    listed->segment_bytes += object->size_bytes;
    if (!listed->has_manifest) {
        catalog->orphans = grow(catalog->orphans, catalog->n_orphans, sizeof *catalog->orphans);
        catalog->orphans[catalog->n_orphans].index = parsed->index;
        (void)snprintf(catalog->orphans[catalog->n_orphans++].name, NAMES_BYTES, "%s",
                       object->name); /* Fits: it was parsed. */
        catalog->orphan_bytes += object->size_bytes;
    }
}

void catalog_add_retention(struct catalog *catalog, const struct names_retention *mark)
{
    catalog->retentions = grow(catalog->retentions, catalog->n_retentions, sizeof *mark);
    catalog->retentions[catalog->n_retentions++] = *mark;
}

static bool on_object(void *data, const struct repository_object *object)
{
    struct loading *loading = data;
    struct catalog *catalog = loading->catalog;
    struct names_parsed parsed;

    if (!names_parse(object->name, &parsed) || strcmp(parsed.base, loading->base) != 0) {
        return true; /* None of ours. */
    }
    catalog->bytes += object->size_bytes;
    if (parsed.kind == NAMES_PIN) {
        loading->pins = grow(loading->pins, loading->n_pins, sizeof *loading->pins);
        memcpy(loading->pins[loading->n_pins++], parsed.full_directory,
               sizeof parsed.full_directory);
    } else if (parsed.kind == NAMES_VERIFIED) {
        loading->verified = grow(loading->verified, loading->n_verified, sizeof *loading->verified);
        loading->verified[loading->n_verified].verified = parsed.verification;
        memcpy(loading->verified[loading->n_verified++].directory, parsed.full_directory,
               sizeof parsed.full_directory);
    } else if (parsed.kind == NAMES_RETENTION) {
        catalog_add_retention(catalog, &parsed.retention);
    } else if (parsed.kind == NAMES_PARENT) {
        loading->lists_parent = true;
    } else if (parsed.kind == NAMES_DELTA) {
        catalog->deltas = grow(catalog->deltas, catalog->n_deltas, sizeof *catalog->deltas);
        catalog->deltas[catalog->n_deltas++] =
            (struct catalog_delta){.first_index = parsed.index, .bytes = object->size_bytes};
    } else if (parsed.kind == NAMES_MERGED) {
        catalog->merged = grow(catalog->merged, catalog->n_merged, sizeof *catalog->merged);
        catalog->merged[catalog->n_merged++] =
            (struct catalog_merged){.first_index = parsed.index,
                                    .last_index = parsed.last_index,
                                    .created_ms = parsed.created_ms,
                                    .bytes = object->size_bytes};
    } else {
        add_full_object(loading, &parsed, object);
    }
    return loading->after[0] == '\0';
}

static enum status list_objects(struct loading *loading, struct repository *repository,
                                struct error *error)
{
    char after[NAMES_BYTES];
    enum status status;

    do {
        memcpy(after, loading->after, sizeof after);
        loading->after[0] = '\0';
        status = repository_list(repository, loading->base, after[0] == '\0' ? NULL : after,
                                 on_object, loading, error);
    } while (status == STATUS_OK && loading->after[0] != '\0');
    return status;
}

static enum status read_manifest(struct repository *repository, const struct listed *listed,
                                 struct catalog_full *full, struct error *error)
{
    struct manifest manifest;
    uint64_t bytes = 0;
    enum status status = full_manifest(repository, full->directory, &manifest, error);

    if (status != STATUS_OK) {
        return status;
    }
    for (unsigned i = 0; i < manifest.n_segments; i++) {
        bytes += manifest.segments[i].size_bytes;
    }
    full->revision = manifest.facts.state.revision;
    full->time_ms = manifest.facts.state.time_ms;
    full->created_ms = manifest.created_ms;
    full->bytes = listed->bytes;
    full->content_bytes = manifest.content_bytes;
    full->records = manifest.records;
    full->n_segments = manifest.n_segments;
    full->is_whole = listed->n_segments == manifest.n_segments && listed->segment_bytes == bytes;
    manifest_close(&manifest);
    return STATUS_OK;
}

/* One that is damaged is not whole: the others are as good as they were. */
static void note_damage(struct catalog *catalog, const struct listed *listed,
                        struct catalog_full *full, const struct error *error)
{
    full->bytes = listed->bytes;
    catalog->n_damaged++;
    memcpy(catalog->damage, error->text, sizeof catalog->damage);
}

/* Of two with one index, the later one may replace a damaged one. */
static int compare_fulls(const void *a, const void *b)
{
    const struct catalog_full *one = a;
    const struct catalog_full *other = b;

    if (one->index != other->index) {
        return one->index < other->index ? -1 : 1;
    }
    if (one->created_ms != other->created_ms) {
        return one->created_ms < other->created_ms ? -1 : 1;
    }
    return strcmp(one->directory, other->directory);
}

/* A server's STATUS_IO is about the server, but that of a directory is about the file. */
static bool is_refusal(const struct repository *repository, enum status status)
{
    return status == STATUS_PERMISSION ||
           (status == STATUS_IO && repository_path(repository) != NULL);
}

/* Fulls without a manifest are none. */
static enum status read_manifests(struct loading *loading, struct repository *repository,
                                  struct error *error)
{
    struct catalog *catalog = loading->catalog;
    size_t n = 0;
    size_t n_refused = 0;
    struct error refusal;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < catalog->n_fulls && status == STATUS_OK; i++) {
        if (loading->listed[i].known != NULL) {
            catalog->fulls[n] = *loading->listed[i].known;
            catalog->fulls[n++].is_pinned = false; /* Pins are listed again. */
        } else if (loading->listed[i].has_manifest) {
            struct catalog_full *full = &catalog->fulls[n++];

            *full = catalog->fulls[i];
            status = read_manifest(repository, &loading->listed[i], full, error);
            if (is_refusal(repository, status)) {
                refusal = *error;
                n_refused++;
                status = STATUS_CORRUPT;
            }
            if (status == STATUS_CORRUPT) {
                note_damage(catalog, &loading->listed[i], full, error);
                status = STATUS_OK;
            } else if (status == STATUS_NOT_FOUND) { /* It was removed after the listing. */
                n--;
                status = STATUS_OK;
            }
        }
    }
    catalog->n_fulls = n;
    if (n > 0) {
        qsort(catalog->fulls, n, sizeof *catalog->fulls, compare_fulls);
    }
    if (status == STATUS_OK && n > 0 && n_refused == n) { /* So it is not about one object. */
        *error = refusal;
        return refusal.status;
    }
    return status;
}

static enum status read_parent(struct catalog *catalog, struct repository *repository,
                               const char *base, struct error *error)
{
    const enum status status = parent_read(repository, base, &catalog->parent, error);

    catalog->has_parent = status == STATUS_OK;
    catalog->has_damaged_parent = chain_walk_skips(status);
    if (chain_walk_skips(status) && catalog->n_fulls == 0) {
        memcpy(catalog->damage, error->text, sizeof catalog->damage);
    }
    return chain_walk_skips(status) ? STATUS_OK : status;
}

uint64_t catalog_highest_index(const struct catalog *catalog)
{
    const uint64_t full = catalog->n_fulls == 0 ? 0 : catalog->fulls[catalog->n_fulls - 1].index;
    const uint64_t steps = catalog->end_damage_index > catalog->last_index
                               ? catalog->end_damage_index
                               : catalog->last_index;

    return full > steps ? full : steps;
}

void catalog_describe_broken(const struct catalog *catalog, const struct catalog_full *full,
                             char why[ERROR_MAX_TEXT])
{
    if (strstr(catalog->damage, full->directory) != NULL) {
        memcpy(why, catalog->damage, ERROR_MAX_TEXT);
        return;
    }
    (void)snprintf(why, ERROR_MAX_TEXT, "the full backup \"%s\" is damaged: %s", full->directory,
                   full->created_ms == 0 ? "its manifest cannot be read"
                                         : "a segment is missing or has the wrong size");
}

static void mark_pinned(struct loading *loading)
{
    struct catalog *catalog = loading->catalog;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        for (size_t k = 0; k < loading->n_pins; k++) {
            catalog->fulls[i].is_pinned =
                catalog->fulls[i].is_pinned ||
                strcmp(catalog->fulls[i].directory, loading->pins[k]) == 0;
        }
    }
}

static void mark_verified(struct loading *loading)
{
    struct catalog *catalog = loading->catalog;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        for (size_t k = 0; k < loading->n_verified; k++) {
            if (strcmp(catalog->fulls[i].directory, loading->verified[k].directory) == 0 &&
                loading->verified[k].verified.when_ms > catalog->fulls[i].verified.when_ms) {
                catalog->fulls[i].verified = loading->verified[k].verified;
            }
        }
    }
}

static void go_to(struct catalog *catalog, const struct delta_facts *facts)
{
    if (facts->last_index > catalog->last_index) {
        catalog->last_index = facts->last_index;
        catalog->last_revision = facts->last_revision;
        catalog->last_time_ms = facts->last_time_ms;
    }
}

/* The merged one that goes furthest, except for those that @is_seen; n_merged: there is none. */
static size_t furthest_merged(const struct catalog *catalog, const bool *is_seen)
{
    size_t found = catalog->n_merged;

    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (!is_seen[i] && (found == catalog->n_merged ||
                            catalog->merged[i].last_index > catalog->merged[found].last_index)) {
            found = i;
        }
    }
    return found;
}

/* Damage is noted, with the highest @index that the object certainly had. A missing key is no
 * damage: an archiver without it must not continue unencrypted. */
static enum status look_at_end(struct catalog *catalog, struct repository *repository,
                               const char *name, uint64_t index, const struct master_keys *keys,
                               struct error *error)
{
    struct delta_facts facts;
    enum status status = delta_look(repository, name, keys, &facts, error);

    if (status == STATUS_OK) {
        go_to(catalog, &facts);
    }
    if (status != STATUS_CORRUPT && status != STATUS_UNSUPPORTED) {
        return status;
    }
    if (index > catalog->end_damage_index) {
        catalog->end_damage_index = index;
        memcpy(catalog->end_damage, error->text, sizeof catalog->end_damage);
    }
    return STATUS_OK;
}

/* What is merged is never the end of a chain, unless something was taken away. */
static enum status find_merged_end(struct catalog *catalog, struct repository *repository,
                                   const char *base, const struct master_keys *keys,
                                   struct error *error)
{
    bool *is_seen = memory_new_zeroed(catalog->n_merged + 1, sizeof *is_seen);
    char name[NAMES_BYTES];
    enum status status = STATUS_OK;

    for (size_t i = furthest_merged(catalog, is_seen);
         status == STATUS_OK && i < catalog->n_merged &&
         catalog->merged[i].last_index > catalog->last_index;
         i = furthest_merged(catalog, is_seen)) {
        is_seen[i] = true;
        catalog_merged_name(base, &catalog->merged[i], name);
        status = look_at_end(catalog, repository, name, catalog->merged[i].last_index, keys, error);
    }
    free(is_seen);
    return status;
}

static enum status find_end(struct catalog *catalog, struct repository *repository,
                            const char *base, const struct master_keys *keys, struct error *error)
{
    char name[NAMES_BYTES];
    enum status status = STATUS_OK;

    for (size_t k = catalog->n_deltas; k > 0 && status == STATUS_OK && catalog->last_index == 0;
         k--) {
        const uint64_t begins = catalog->deltas[k - 1].first_index;

        names_delta(base, begins, name);
        status = look_at_end(catalog, repository, name, begins, keys, error);
    }
    if (status == STATUS_OK) {
        status = find_merged_end(catalog, repository, base, keys, error);
    }
    if (catalog->last_index >= catalog->end_damage_index) { /* Other objects have its steps. */
        catalog->end_damage[0] = '\0';
        catalog->end_damage_index = 0;
    }
    for (size_t k = catalog->n_fulls; k > 0 && status == STATUS_OK && catalog->last_index == 0;
         k--) {
        const struct catalog_full *full = &catalog->fulls[k - 1];

        /* Its manifest is intact, and it does not hide a damaged delta. */
        if (full->created_ms != 0 &&
            (catalog->end_damage_index == 0 || full->index < catalog->end_damage_index)) {
            catalog->last_index = full->index;
            catalog->last_revision = full->revision;
            catalog->last_time_ms = full->time_ms;
        }
    }
    if (catalog->last_index == 0 && catalog->has_parent) {
        catalog->last_index = catalog->parent.index;
        catalog->last_revision = catalog->parent.revision;
        catalog->last_time_ms = catalog->parent.time_ms;
    }
    return status;
}

/* A listing may lag or end early, but the next delta's name follows from the last index. */
static enum status find_unlisted(struct catalog *catalog, struct repository *repository,
                                 const char *base, const struct master_keys *keys,
                                 struct error *error)
{
    char name[NAMES_BYTES];
    uint64_t next = 0;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && catalog->last_index >= next && catalog->end_damage_index == 0) {
        next = catalog->last_index + 1;
        names_delta(base, next, name);
        status = look_at_end(catalog, repository, name, next, keys, error);
        if (status == STATUS_OK) {
            catalog->deltas =
                memory_resize(catalog->deltas, (catalog->n_deltas + 1) * sizeof *catalog->deltas);
            catalog->deltas[catalog->n_deltas++] = (struct catalog_delta){.first_index = next};
        }
    }
    catalog_settle(catalog);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status catalog_load(struct repository *repository, const char *base,
                         const struct master_keys *keys, struct catalog *catalog,
                         struct error *error)
{
    enum status status = catalog_reload(repository, base, keys, NULL, catalog, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = find_unlisted(catalog, repository, base, keys, error);
    if (status != STATUS_OK) {
        catalog_close(catalog);
    }
    return status;
}

enum status catalog_reload(struct repository *repository, const char *base,
                           const struct master_keys *keys, const struct catalog *known,
                           struct catalog *catalog, struct error *error)
{
    struct loading loading = {.catalog = catalog, .base = base, .known = known};
    enum status status;

    *catalog = (struct catalog){.n_fulls = 0};
    /* Names are in order: deltas come before merged ones. So a delta that is removed meanwhile was
     * listed, or else the one that has it will be. */
    status = list_objects(&loading, repository, error);
    if (status == STATUS_OK) {
        status = read_manifests(&loading, repository, error);
    }
    if (status == STATUS_OK && loading.lists_parent) {
        status = read_parent(catalog, repository, base, error);
    }
    catalog_settle(catalog);
    if (status == STATUS_OK) {
        status = find_end(catalog, repository, base, keys, error);
    }
    mark_pinned(&loading);
    mark_verified(&loading);
    free(loading.pins);
    free(loading.verified);
    free(loading.listed);
    if (status != STATUS_OK) {
        catalog_close(catalog);
    }
    return status;
}

void catalog_close(struct catalog *catalog)
{
    free(catalog->fulls);
    free(catalog->deltas);
    free(catalog->merged);
    free(catalog->orphans);
    free(catalog->retentions);
    *catalog = (struct catalog){.n_fulls = 0};
}

size_t catalog_find_full(const struct catalog *catalog, uint64_t index, uint64_t revision,
                         uint64_t time_ms)
{
    size_t found = catalog->n_fulls;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        if (full->is_whole && full->index <= index && full->revision <= revision &&
            full->time_ms <= time_ms) {
            found = i;
        }
    }
    return found;
}

/* --- All chains --- */

struct bases {
    catalog_base_cb cb;
    void *data;
    char last[NAMES_BASE_BYTES];
};

static bool on_any_object(void *data, const struct repository_object *object)
{
    struct bases *bases = data;
    struct names_parsed parsed;

    if (names_parse(object->name, &parsed) && parsed.kind != NAMES_RETENTION &&
        strcmp(parsed.base, bases->last) != 0) {
        memcpy(bases->last, parsed.base, sizeof parsed.base);
        bases->cb(bases->data, parsed.base);
    }
    return true;
}

enum status catalog_bases(struct repository *repository, catalog_base_cb cb, void *data,
                          struct error *error)
{
    struct bases bases = {.cb = cb, .data = data};

    return repository_list(repository, "", NULL, on_any_object, &bases, error);
}

size_t catalog_newest_verified(const struct catalog *catalog)
{
    size_t found = catalog->n_fulls;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        if (catalog->fulls[i].is_whole && catalog->fulls[i].verified.when_ms != 0) {
            found = i;
        }
    }
    return found;
}

size_t catalog_last_verified(const struct catalog *catalog)
{
    size_t found = catalog->n_fulls;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        uint64_t when_ms = catalog->fulls[i].verified.when_ms;

        if (when_ms != 0 &&
            (found == catalog->n_fulls || when_ms > catalog->fulls[found].verified.when_ms)) {
            found = i;
        }
    }
    return found;
}

static void collect_base(void *data, const char *base)
{
    buffer_append(data, base, strlen(base) + 1);
}

enum status catalog_collect_bases(struct repository *repository, struct buffer *bases,
                                  struct error *error)
{
    return catalog_bases(repository, collect_base, bases, error);
}
