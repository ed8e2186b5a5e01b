#include "storage/json/patch.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/jsontext.h"

struct parser {
    struct patch *patch;
    struct jsontext reader;
    size_t text_bytes;
    struct buffer scratch;
};

static uint32_t count_members(const struct patch *patch)
{
    return (uint32_t)(patch->members.size / sizeof(struct patch_member));
}

static struct patch_member *first_member(const struct patch *patch)
{
    return (struct patch_member *)(void *)patch->members.data;
}

/* If @bytes is in the scratch buffer, copy it to patch->rewritten, which lives as long as the
 * patch. That buffer is reserved once, with the size of the whole text. Rewriting never lengthens
 * text, so the buffer is never reallocated, and earlier copies stay valid. */
static struct slice keep(struct parser *parser, struct slice bytes)
{
    struct buffer *rewritten = &parser->patch->rewritten;

    if (bytes.size == 0 || bytes.data != parser->scratch.data) {
        return bytes;
    }
    CHECK(rewritten->size + bytes.size <= parser->text_bytes);
    (void)buffer_reserve(rewritten, parser->text_bytes - rewritten->size);
    buffer_append_slice(rewritten, bytes);
    return slice_from(buffer_slice(rewritten), rewritten->size - bytes.size);
}

/* Append the next value and its nested members. Recursive; jsontext_enter() limits the depth. */
static void read_member(struct parser *parser, uint32_t parent, struct slice name)
{
    struct patch *patch = parser->patch;
    struct patch_member member = {.name = name, .parent = parent};
    uint32_t number = count_members(patch);
    struct jsontext_inside inside;

    if (jsontext_peek(&parser->reader) != '{') {
        member.value = keep(parser, jsontext_take(&parser->reader, &parser->scratch));
        buffer_append(&patch->members, &member, sizeof member);
        return;
    }
    buffer_append(&patch->members, &member, sizeof member);
    inside = jsontext_enter(&parser->reader);
    while (jsontext_next(&parser->reader, &inside, &name)) {
        read_member(parser, number, keep(parser, jsontext_decode(name, &parser->scratch)));
    }
    first_member(patch)[number].n_inside = count_members(patch) - number - 1;
}

static int compare_members(const void *a, const void *b)
{
    const struct patch_member *left = *(struct patch_member *const *)a;
    const struct patch_member *right = *(struct patch_member *const *)b;

    if (left->parent != right->parent) {
        return left->parent < right->parent ? -1 : 1;
    }
    return slice_compare(left->name, right->name);
}

/* Build the lookup index as a sorted array, because crafted names could make a hash table slow. */
static void sort_members(struct patch *patch)
{
    size_t n = patch->root->n_inside;

    patch->by_name = (struct patch_member **)memory_new(n * sizeof(struct patch_member *));
    for (size_t i = 0; i < n; i++) {
        patch->by_name[i] = patch->root + 1 + i;
    }
    qsort((void *)patch->by_name, n, sizeof(struct patch_member *), compare_members);
}

enum status patch_open(struct patch *patch, struct slice text)
{
    struct parser parser = {.patch = patch, .text_bytes = text.size};

    *patch = (struct patch){0};
    jsontext_begin(&parser.reader, text);
    read_member(&parser, 0, slice_of(NULL, 0));
    buffer_close(&parser.scratch);
    if (jsontext_finish(&parser.reader, NULL) != STATUS_OK) {
        patch_close(patch);
        return STATUS_INVALID;
    }
    patch->root = first_member(patch);
    sort_members(patch);
    return STATUS_OK;
}

struct patch_member *patch_find(const struct patch *patch, const struct patch_member *object,
                                struct slice name)
{
    struct patch_member wanted = {.name = name, .parent = (uint32_t)(object - patch->root)};
    struct patch_member *key = &wanted;
    struct patch_member **found = (struct patch_member **)bsearch(
        (const void *)&key, (const void *)patch->by_name, patch->root->n_inside,
        sizeof(struct patch_member *), compare_members);

    return found == NULL ? NULL : *found;
}

void patch_close(struct patch *patch)
{
    buffer_close(&patch->members);
    buffer_close(&patch->rewritten);
    free((void *)patch->by_name);
    *patch = (struct patch){0};
}
