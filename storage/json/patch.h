/* A merge patch, read once into a flat list of its members, so that a merge can look them up by
 * name. It takes about 56 bytes for each member of an object, and nothing for what is inside of
 * arrays. Pure, one thread at a time. */
#ifndef HOLDFAST_STORAGE_PATCH_H
#define HOLDFAST_STORAGE_PATCH_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* The members of an object follow it in the list, in the order of the text. */
struct patch_member {
    struct slice name;  /* Decoded. */
    struct slice value; /* Compact JSON; empty for an object. */
    uint32_t n_inside;  /* Members that follow and belong to this one, at any depth. */
    uint32_t parent;    /* The number of the object that has it. */
    bool is_merged;     /* For the caller; false at first. */
};

struct patch {
    struct patch_member *root; /* The whole patch, which has no name. */
    /* Private. */
    struct buffer members;
    struct patch_member **by_name; /* All but the root, sorted by parent and name. */
    struct buffer rewritten;       /* Names and values that differ from their text. */
};

/* @text stays where it is until patch_close(). STATUS_INVALID: it is not JSON. */
MUST_USE enum status patch_open(struct patch *patch, struct slice text);

/* The member @name of @object; NULL: it has none. */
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

/* What follows @member and all that is inside of it: the next member of the same object, or the
 * same as for that object. */
static inline struct patch_member *patch_after(struct patch_member *member)
{
    return member + 1 + member->n_inside;
}

#endif
