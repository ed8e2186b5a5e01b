/* A JSON merge patch, parsed into a flat list of members that a merge can look up by name. Uses
 * about 56 bytes per object member; the contents of arrays are not indexed. Does no I/O. Not
 * thread-safe. */
#ifndef HOLDFAST_STORAGE_PATCH_H
#define HOLDFAST_STORAGE_PATCH_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* One entry of the flat list. The list is in document order: an object precedes its members. */
struct patch_member {
    struct slice name;  /* Unquoted and unescaped. */
    struct slice value; /* Compact JSON; empty for an object. */
    uint32_t n_inside;  /* Number of descendants, which follow in the list. */
    uint32_t parent;    /* List index of the enclosing object. */
    bool is_merged;     /* A flag that the caller may set; initially false. */
};

struct patch {
    struct patch_member *root; /* The whole patch, which has no name. */
    /* Private. */
    struct buffer members;
    struct patch_member **by_name; /* All but the root, sorted by parent and name. */
    struct buffer rewritten;       /* Storage for names and values that had to be rewritten. */
};

/* Parse @text, which is borrowed until patch_close(). Returns STATUS_INVALID if it is not JSON. */
MUST_USE enum status patch_open(struct patch *patch, struct slice text);

/* Return the member @name of @object, or NULL if there is none. */
struct patch_member *patch_find(const struct patch *patch, const struct patch_member *object,
                                struct slice name);

void patch_close(struct patch *patch);

static inline bool patch_is_object(const struct patch_member *member)
{
    return member->value.size == 0;
}

static inline bool patch_is_null(const struct patch_member *member)
{
    return member->value.size > 0 && member->value.data[0] == 'n';
}

/* Return the list position after @member and its descendants. This is the next sibling, or, for the
 * last member of an object, patch_after() of that object. */
static inline struct patch_member *patch_after(struct patch_member *member)
{
    return member + 1 + member->n_inside;
}

#endif
