#include "tools/tenant/name_set.h"

#include <stdlib.h>
#include <xxhash.h>

struct entry {
    XXH128_canonical_t hash;
    uint64_t tag;
};

static int compare(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;
    const int order = memcmp(a->hash.digest, b->hash.digest, sizeof a->hash.digest);

    return order != 0 ? order : (a->tag > b->tag) - (a->tag < b->tag);
}

static size_t count(const struct name_set *set)
{
    return set->entries.size / sizeof(struct entry);
}

static struct entry *entries_of(const struct name_set *set)
{
    return (struct entry *)(void *)set->entries.data;
}

static enum status search_memory(struct name_set *set)
{
    struct entry *entries = entries_of(set);

    if (count(set) > 1) {
        qsort(entries, count(set), sizeof *entries, compare);
    }
    for (size_t i = 1; i < count(set); i++) {
        if (memcmp(entries[i - 1].hash.digest, entries[i].hash.digest, sizeof entries->hash) == 0) {
            set->twice[0] = entries[i - 1].tag;
            set->twice[1] = entries[i].tag;
            return STATUS_EXISTS;
        }
    }
    return STATUS_OK;
}

/* Move the entries in memory to the partition files; each depth uses the next four bits of the
 * hash. First search these entries for duplicates. Equal hashes always go to the same file, so
 * without that search, many of them would be partitioned again and again until the bits ran out. */
static enum status spill(struct name_set *set, struct error *error)
{
    const struct entry *entries = entries_of(set);
    enum status status = search_memory(set);

    for (size_t i = 0; status == STATUS_OK && i < NAME_SET_PARTS; i++) {
        if (set->parts[i].stream == NULL) {
            status = work_file_open(&set->parts[i], set->work_directory, error);
        }
    }
    for (size_t i = 0; status == STATUS_OK && i < count(set); i++) {
        const unsigned byte = entries[i].hash.digest[set->depth / 2];

        status = work_file_write(&set->parts[set->depth % 2 == 0 ? byte >> 4 : byte & 15],
                                 slice_of(&entries[i], sizeof *entries), error);
    }
    buffer_clear(&set->entries);
    return status;
}

static enum status add_entry(struct name_set *set, const struct entry *entry, struct error *error)
{
    const enum status status = count(set) == NAME_SET_IN_MEMORY ? spill(set, error) : STATUS_OK;

    buffer_append(&set->entries, entry, sizeof *entry);
    return status;
}

static enum status search_part(struct name_set *set, struct work_file *part, struct error *error)
{
    struct name_set inner = {.work_directory = set->work_directory, .depth = set->depth + 1};
    struct entry entry;
    enum status status = work_file_rewind(part, error);

    while (status == STATUS_OK &&
           (status = work_file_read(part, &entry, sizeof entry, error)) == STATUS_OK) {
        status = add_entry(&inner, &entry, error);
    }
    work_file_close(part);
    if (status == STATUS_END) {
        status = name_set_finish(&inner, error);
    }
    memcpy(set->twice, inner.twice, sizeof set->twice);
    name_set_close(&inner);
    return status;
}

enum status name_set_add(struct name_set *set, struct slice name, uint64_t tag, struct error *error)
{
    struct entry entry = {.tag = tag};

    XXH128_canonicalFromHash(&entry.hash, XXH3_128bits(name.data, name.size));
    return add_entry(set, &entry, error);
}

enum status name_set_finish(struct name_set *set, struct error *error)
{
    enum status status;

    if (set->parts[0].stream == NULL) {
        return search_memory(set);
    }
    status = spill(set, error);
    buffer_close(&set->entries);
    for (size_t i = 0; status == STATUS_OK && i < NAME_SET_PARTS; i++) {
        status = search_part(set, &set->parts[i], error);
    }
    return status;
}

void name_set_close(struct name_set *set)
{
    buffer_close(&set->entries);
    for (size_t i = 0; i < NAME_SET_PARTS; i++) {
        work_file_close(&set->parts[i]);
    }
}
