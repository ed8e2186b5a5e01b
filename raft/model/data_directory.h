/* The table of everything that a data directory can contain. Pure. */
#ifndef HOLDFAST_RAFT_DATA_DIRECTORY_H
#define HOLDFAST_RAFT_DATA_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>

#include "base/core/error.h"

/* What a repair fetches again (raft/repair/README.md). */
enum data_part { DATA_PART_NONE, DATA_PART_STATE, DATA_PART_LOG };

/* The marks "damaged", "diverged" and "doubt" have a reason, and may name a part on a second line:
 * "part=state" or "part=log". */
struct data_mark {
    bool is_set;
    enum data_part part;
    char reason[ERROR_MAX_TEXT]; /* Printable ASCII. */
};

/* A temporary member deletes it at each start, and refuses a permanent member's directory with it.
 */
#define DATA_WIPED 1U
/* A directory with only such entries is empty enough for a restore. */
#define DATA_IGNORED 2U
/* It stays in place when the node is replaced (replacement.h), as ignored and unknown entries do.
 */
#define DATA_STAYS 4U

struct data_entry {
    const char *path;    /* "/NAME". With a "*", it matches several, and is not wiped. */
    enum data_part part; /* It is set aside with this part. */
    unsigned flags;
};

/* It ends with a NULL path. */
extern const struct data_entry data_entries[];

/* The entry that a file or directory with this @name is; NULL: Holdfast creates none. */
const struct data_entry *data_directory_find(const char *name);

/* "state", "log", or "" for DATA_PART_NONE. */
const char *data_part_name(enum data_part part);

#endif
