/* Finds a name that occurs twice among any number of them, in bounded memory.
 *
 * Names are kept as hashes of 128 bits. Those that do not fit into memory are divided among
 * temporary files by their hash, 24 bytes each, and each file is then searched in the same way. */
#ifndef HOLDFAST_TOOLS_NAME_SET_H
#define HOLDFAST_TOOLS_NAME_SET_H

#include "base/core/buffer.h"
#include "tools/tenant/work_file.h"

#define NAME_SET_IN_MEMORY (256u << 10)
#define NAME_SET_PARTS     16u

/* Zero it, and set the first member. */
struct name_set {
    const char *work_directory;
    /* After STATUS_EXISTS: the tags of two equal names, the lower one first. */
    uint64_t twice[2];
    /* Private. */
    unsigned depth;
    struct buffer entries;
    struct work_file parts[NAME_SET_PARTS];
};

/* STATUS_EXISTS, from either: a name was added twice. Other statuses are those of work_file.h. */
MUST_USE enum status name_set_add(struct name_set *set, struct slice name, uint64_t tag,
                                  struct error *error);
MUST_USE enum status name_set_finish(struct name_set *set, struct error *error);

void name_set_close(struct name_set *set);

#endif
