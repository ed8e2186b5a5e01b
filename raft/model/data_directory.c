#include "raft/model/data_directory.h"

#include <fnmatch.h>

const struct data_entry data_entries[] = {
    /* The node's identity (identity.h). Listed first, so that a wipe deletes it first. */
    {"/identity", DATA_PART_NONE, DATA_WIPED},
    {"/lock", DATA_PART_NONE, DATA_IGNORED},
    {"/addresses", DATA_PART_NONE, DATA_WIPED}, /* raft/net/known_places.h */
    {"/authority.pem", DATA_PART_NONE, DATA_IGNORED},
    {"/authority.path", DATA_PART_NONE, DATA_STAYS},
    {"/api.sock", DATA_PART_NONE, 0},
    /* Marker files (identity.h, daemon/temporary.h). */
    {"/damaged", DATA_PART_NONE, DATA_WIPED},
    {"/diverged", DATA_PART_NONE, DATA_WIPED},
    {"/doubt", DATA_PART_NONE, DATA_WIPED},
    {"/removed", DATA_PART_NONE, DATA_WIPED},
    {"/unfinished", DATA_PART_NONE, DATA_STAYS},
    {"/unfinished.new", DATA_PART_NONE, DATA_IGNORED},
    {"/temporary", DATA_PART_NONE, 0},
    {"/continue", DATA_PART_NONE, 0},
    /* The Raft log. A repair moves its files aside, except those listed in set_aside.c. */
    {"/raft", DATA_PART_LOG, DATA_WIPED},
    {"/raft.replaced", DATA_PART_NONE, 0}, /* The old log during files_replace(). */
    /* The state, and data derived from it. */
    {"/state", DATA_PART_STATE, DATA_WIPED},
    {"/state.replaced", DATA_PART_STATE, DATA_WIPED},
    {"/received", DATA_PART_STATE, DATA_WIPED}, /* raft/recovery/received.h */
    {"/journal", DATA_PART_STATE, DATA_WIPED},
    {"/images", DATA_PART_NONE, DATA_WIPED}, /* storage/snapshot/image_spool.h */
    {"/work", DATA_PART_NONE, DATA_WIPED},   /* The archiver's scratch space. */
    {"/archive", DATA_PART_NONE, DATA_STAYS},
    /* Intermediate copies of the state that offline commands create. */
    {"/state.compact", DATA_PART_NONE, 0},
    {"/state.next", DATA_PART_NONE, 0},
    {"/state.new.replaced", DATA_PART_NONE, 0},
    /* Used while the node is replaced (replacement.h). */
    {"/rejoin", DATA_PART_NONE, 0},
    {"/replacement", DATA_PART_NONE, DATA_STAYS},
    {"/replaced.new", DATA_PART_NONE, DATA_STAYS},
    {"/replaced-*", DATA_PART_NONE, DATA_STAYS},
    /* Damaged data that a repair has moved aside (raft/repair/set_aside.h). */
    {"/set-aside", DATA_PART_NONE, 0},
    {"/set-aside.old", DATA_PART_NONE, 0},
    {"/exit-reports", DATA_PART_NONE, DATA_IGNORED}, /* daemon/sentry/exit_file.h */
    {"/lost+found", DATA_PART_NONE, DATA_IGNORED},   /* Exists on an empty file system. */
    /* Temporary files that are renamed once complete. */
    {"/*.new", DATA_PART_NONE, 0},
    {"/*.new-[0-9]*", DATA_PART_NONE, 0},
    {NULL, DATA_PART_NONE, 0},
};

const struct data_entry *data_directory_find(const char *name)
{
    for (const struct data_entry *entry = data_entries; entry->path != NULL; entry++) {
        if (fnmatch(entry->path + 1, name, 0) == 0) {
            return entry;
        }
    }
    return NULL;
}

const char *data_part_name(enum data_part part)
{
    if (part == DATA_PART_NONE) {
        return "";
    }
    return part == DATA_PART_STATE ? "state" : "log";
}
