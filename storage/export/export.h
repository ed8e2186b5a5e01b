/* A namespace as a file in JSON Lines (line.h), as of one view.
 *
 * Reads states of all feature levels. Memory does not grow with the namespace. Any thread. */
#ifndef HOLDFAST_STORAGE_EXPORT_EXPORT_H
#define HOLDFAST_STORAGE_EXPORT_EXPORT_H

#include "storage/state/view.h"

struct export_options {
    struct slice name;
    const char *cluster_id; /* For the header; NULL: not known. */
    /* With a filter, the file has only these sessions with their events, and the items whose keys
     * begin with one of these prefixes. Each object is written once; missing ones are left out. */
    bool is_filtered;
    const struct slice *sessions;
    size_t n_sessions;
    const struct slice *prefixes;
    size_t n_prefixes;
    /* Takes the next piece of the file, which ends with a whole line. A failure ends the export. */
    enum status (*write)(void *data, struct slice bytes);
    void *data;
};

/* Write the whole file, uncompressed. STATUS_NOT_FOUND: there is no such namespace. STATUS_BUSY: it
 * is being imported. In both cases nothing was written.
 * A failure of @write is returned as it is, and @error is left alone. Others: those of view.h. */
MUST_USE enum status export_namespace(struct view *view, const struct export_options *options,
                                      struct error *error);

#endif
