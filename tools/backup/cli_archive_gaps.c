/* Finds the periods that cannot be restored from a backup chain ("holdfast archive list URL"). */
#include <inttypes.h>

#include "storage/archive/feed/chain_reader.h"
#include "tools/backup/cli_archive.h"

static const struct catalog_full *find_full_from(const struct catalog *catalog, uint64_t index)
{
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        if (catalog->fulls[i].is_whole && catalog->fulls[i].index >= index) {
            return &catalog->fulls[i];
        }
    }
    return NULL;
}

/* True if the incremental backups extend beyond @index, so that a replay which stops there has hit
 * a gap. Full backups do not count: one may be a few seconds ahead of the incremental backups. */
static bool has_steps_after(const struct catalog *catalog, uint64_t index)
{
    return (catalog->n_deltas > 0 || catalog->n_merged > 0) &&
           (catalog->last_index > index || catalog->end_damage_index > index);
}

static json_t *point_to_json(uint64_t revision, uint64_t time_ms)
{
    char time_text[TEXT_TIME_BYTES];

    text_time(time_ms, time_text);
    return json_pack("{s:I, s:s}", "revision", (json_int_t)revision, "time", time_text);
}

static struct chain_position position_of(const struct catalog_full *full)
{
    return (struct chain_position){
        .index = full->index, .revision = full->revision, .time_ms = full->time_ms};
}

enum status cli_archive_find_gaps(struct repository *repository, const char *base,
                                  const struct catalog *catalog, const struct master_keys *keys,
                                  json_t *gaps, struct error *error)
{
    struct chain_reader chain = {.repository = repository, .keys = keys, .catalog = *catalog};
    const struct catalog_full *next = find_full_from(catalog, 0);
    struct chain_position position = {.index = catalog->parent.index,
                                      .revision = catalog->parent.revision,
                                      .time_ms = catalog->parent.time_ms};

    memcpy(chain.base, base, strlen(base) + 1);
    if (!catalog->has_parent && next == NULL) {
        (void)json_array_append_new(gaps, json_pack("{s:n, s:n}", "after", "until"));
        return STATUS_OK;
    }
    if (next != NULL) {
        position = position_of(next);
    }
    for (;;) {
        const enum status status = chain_reader_follow(&chain, &position, error);

        if (status != STATUS_OK || !has_steps_after(catalog, position.index)) {
            return status;
        }
        next = find_full_from(catalog, position.index + 1);
        (void)json_array_append_new(
            gaps,
            json_pack("{s:o, s:o?}", "after", point_to_json(position.revision, position.time_ms),
                      "until", next == NULL ? NULL : point_to_json(next->revision, next->time_ms)));
        if (next == NULL) {
            return STATUS_OK;
        }
        position = position_of(next);
    }
}

static void append_point(struct buffer *out, const char *words, const json_t *point)
{
    if (json_is_object(point)) {
        buffer_append_format(out, " %s revision %" PRIu64 " (%s)", words,
                             (uint64_t)json_integer_value(json_object_get(point, "revision")),
                             json_string_value(json_object_get(point, "time")));
    }
}

void cli_archive_print_gaps(struct buffer *out, const json_t *gaps)
{
    for (size_t i = 0; i < json_array_size(gaps); i++) {
        const json_t *after = json_object_get(json_array_get(gaps, i), "after");

        buffer_append_string(out, "  gap: nothing can be restored");
        append_point(out, "after", after);
        append_point(out, "and before", json_object_get(json_array_get(gaps, i), "until"));
        buffer_append_string(out,
                             json_is_null(after) ? ", because no full backup is complete\n" : "\n");
    }
}
