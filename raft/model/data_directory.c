#include "raft/model/data_directory.h"

#include <fnmatch.h>

const struct data_entry data_entries[] = {
    /* Who the node is (identity.h). A wipe begins with the identity. */
    {"/identity", DATA_PART_NONE, DATA_WIPED},
    {"/lock", DATA_PART_NONE, DATA_IGNORED},
    {"/addresses", DATA_PART_NONE, DATA_WIPED}, /* raft/net/known_places.h */
    {"/authority.pem", DATA_PART_NONE, DATA_IGNORED},
    {"/authority.path", DATA_PART_NONE, DATA_STAYS},
    {"/api.sock", DATA_PART_NONE, 0},
    /* Marks (identity.h, daemon/temporary.h). */
    {"/damaged", DATA_PART_NONE, DATA_WIPED},
    {"/diverged", DATA_PART_NONE, DATA_WIPED},
    {"/doubt", DATA_PART_NONE, DATA_WIPED},
    {"/removed", DATA_PART_NONE, DATA_WIPED},
    {"/unfinished", DATA_PART_NONE, DATA_STAYS},
    {"/unfinished.new", DATA_PART_NONE, DATA_IGNORED},
    {"/temporary", DATA_PART_NONE, 0},
    {"/continue", DATA_PART_NONE, 0},
    /* The log. A repair moves its files, except for the term, the vote and the sightings. */
    {"/raft", DATA_PART_LOG, DATA_WIPED},
    {"/raft.replaced", DATA_PART_NONE, 0}, /* files_replace() */
    /* The state, and what was made from it. */
    {"/state", DATA_PART_STATE, DATA_WIPED},
    {"/state.replaced", DATA_PART_STATE, DATA_WIPED},
    {"/received", DATA_PART_STATE, DATA_WIPED}, /* raft/recovery/received.h */
    {"/journal", DATA_PART_STATE, DATA_WIPED},
    {"/images", DATA_PART_NONE, DATA_WIPED}, /* storage/snapshot/image_spool.h */
    {"/work", DATA_PART_NONE, DATA_WIPED},   /* Of the archive. */
    {"/archive", DATA_PART_NONE, DATA_STAYS},
    /* Of offline commands. */
    {"/state.compact", DATA_PART_NONE, 0},
    {"/state.next", DATA_PART_NONE, 0},
    {"/state.new.replaced", DATA_PART_NONE, 0},
    /* replacement.h */
    {"/rejoin", DATA_PART_NONE, 0},
    {"/replacement", DATA_PART_NONE, DATA_STAYS},
    {"/replaced.new", DATA_PART_NONE, DATA_STAYS},
    {"/replaced-*", DATA_PART_NONE, DATA_STAYS},
    /* raft/repair/set_aside.h */
    {"/set-aside", DATA_PART_NONE, 0},
    {"/set-aside.old", DATA_PART_NONE, 0},
    {"/exit-reports", DATA_PART_NONE, DATA_IGNORED}, /* daemon/sentry/exit_file.h */
    {"/lost+found", DATA_PART_NONE, DATA_IGNORED},   /* An empty file system has it. */
    /* Until they are renamed. */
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
