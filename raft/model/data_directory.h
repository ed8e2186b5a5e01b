/* The table of the files and folders that Holdfast expects in a data directory. No I/O. */
#ifndef HOLDFAST_RAFT_DATA_DIRECTORY_H
#define HOLDFAST_RAFT_DATA_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>

#include "base/core/error.h"

/* The part of a data directory that a repair fetches again (raft/repair/README.md). */
enum data_part { DATA_PART_NONE, DATA_PART_STATE, DATA_PART_LOG };

/* The contents of a marker file: "damaged", "diverged" or "doubt". Its first line is the reason.
 * An optional second line is "part=state" or "part=log". */
struct data_mark {
    bool is_set;
    enum data_part part;
    char reason[ERROR_MAX_TEXT]; /* Printable ASCII. */
};

/* Flag: a temporary member deletes this entry at each start, unless the file "continue" exists.
 * The member refuses to start if the entry exists in a directory not marked as temporary. */
#define DATA_WIPED 1U
/* A directory that contains only entries with this flag counts as empty for a restore. */
#define DATA_IGNORED 2U
/* The entry is not moved aside when the node is replaced (replacement.h). Nor are DATA_IGNORED
 * entries and unknown files. */
#define DATA_STAYS 4U

struct data_entry {
    const char *path;    /* "/NAME". May be a pattern with "*", unless DATA_WIPED is set. */
    enum data_part part; /* A repair of this part moves the entry aside. */
    unsigned flags;
};

/* Terminated by an entry with a NULL path. */
extern const struct data_entry data_entries[];

/* Return the entry that matches the file name @name, or NULL for an unknown file. */
const struct data_entry *data_directory_find(const char *name);

/* Return "state" or "log", or "" for DATA_PART_NONE. */
const char *data_part_name(enum data_part part);

#endif
