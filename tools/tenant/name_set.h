/* Detects a duplicate among any number of names, in bounded memory.
 *
 * Names are stored as 128-bit hashes. When memory is full, the entries (24 bytes each) are
 * partitioned by hash into temporary files, and each file is then searched recursively. */
#ifndef HOLDFAST_TOOLS_NAME_SET_H
#define HOLDFAST_TOOLS_NAME_SET_H

#include "base/core/buffer.h"
#include "tools/tenant/work_file.h"

#define NAME_SET_IN_MEMORY (256u << 10)
#define NAME_SET_PARTS     16u

/* Initialize by zeroing, then set work_directory. */
struct name_set {
    const char *work_directory;
    /* After STATUS_EXISTS: the tags of two equal names, the lower one first. */
    uint64_t twice[2];
    /* Private. */
    unsigned depth;
    struct buffer entries;
    struct work_file parts[NAME_SET_PARTS];
};

/* Both functions return STATUS_EXISTS on finding a duplicate, which may happen only in
 * name_set_finish(). They can also fail with an I/O error of a temporary file (work_file.h). */
MUST_USE enum status name_set_add(struct name_set *set, struct slice name, uint64_t tag,
                                  struct error *error);
MUST_USE enum status name_set_finish(struct name_set *set, struct error *error);

void name_set_close(struct name_set *set);

#endif
