#include "storage/archive/backup/catalog_tail.h"

#include <stdlib.h>

#include "base/core/memory.h"
#include "storage/archive/backup/chain_walk.h"

static bool on_object(void *data, const struct repository_object *object)
{
    struct catalog_tail *tail = data;
    struct names_parsed parsed;

    if (names_parse(object->name, &parsed) && parsed.kind == NAMES_DELTA) {
        tail->deltas = memory_resize(tail->deltas, (tail->n + 1) * sizeof *tail->deltas);
        tail->deltas[tail->n++] = (struct catalog_delta){
            .first_index = parsed.index, .last_index = UINT64_MAX, .bytes = object->size_bytes};
    }
    return true;
}

static enum status mismatch(struct error *error)
{
    return error_set(error, STATUS_MISMATCH, "the listing does not continue the known backups");
}

static bool continues(const struct catalog *catalog, const struct catalog_tail *tail)
{
    const struct catalog_delta *known = &catalog->deltas[catalog->n_deltas - 1];

    return tail->n > 0 && tail->deltas[0].first_index == known->first_index &&
           tail->deltas[0].bytes == known->bytes &&
           (tail->n == 1 || tail->deltas[1].first_index == catalog->last_index + 1);
}

enum status catalog_tail_load(struct repository *repository, const char *base,
                              const struct master_keys *keys, const struct catalog *catalog,
                              struct catalog_tail *tail, struct error *error)
{
    char prefix[NAMES_BYTES];
    char name[NAMES_BYTES];
    enum status status;

    *tail = (struct catalog_tail){.n = 0};
    if (catalog->n_fulls == 0 || catalog->n_deltas == 0 || catalog->end_damage_index != 0) {
        return mismatch(error);
    }
    names_delta_directory(base, prefix);
    names_delta(base, catalog->deltas[catalog->n_deltas - 1].first_index - 1, name);
    status = repository_list(repository, prefix, name, on_object, tail, error);
    if (status == STATUS_OK && continues(catalog, tail)) {
        names_delta(base, tail->deltas[tail->n - 1].first_index, name);
        status = delta_look(repository, name, keys, &tail->last, error);
        if (status == STATUS_OK && tail->last.last_index >= catalog->last_index) {
            return STATUS_OK;
        }
    }
    free(tail->deltas);
    return status == STATUS_OK || chain_walk_skips(status) ? mismatch(error) : status;
}

void catalog_tail_append(struct catalog *catalog, struct catalog_tail *tail)
{
    catalog->deltas =
        memory_resize(catalog->deltas, (catalog->n_deltas + tail->n) * sizeof *catalog->deltas);
    for (size_t i = 1; i < tail->n; i++) {
        catalog->deltas[catalog->n_deltas - 1].last_index = tail->deltas[i].first_index - 1;
        catalog->deltas[catalog->n_deltas++] = tail->deltas[i];
        catalog->bytes += tail->deltas[i].bytes;
    }
    catalog->last_index = tail->last.last_index;
    catalog->last_revision = tail->last.last_revision;
    catalog->last_time_ms = tail->last.last_time_ms;
    free(tail->deltas);
}
