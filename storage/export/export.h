/* Exports a namespace from one consistent view as a JSON Lines file (line.h).
 *
 * Supports states of all feature levels. Memory use does not grow with the namespace. Callable from
 * any thread. */
#ifndef HOLDFAST_STORAGE_EXPORT_EXPORT_H
#define HOLDFAST_STORAGE_EXPORT_EXPORT_H

#include "storage/state/view.h"

struct export_options {
    struct slice name;
    const char *cluster_id; /* Written to the header; NULL if unknown. */
    /* With a filter, the file has only these sessions with their events, and the items whose keys
     * begin with one of these prefixes. Each object is written once; missing ones are left out. */
    bool is_filtered;
    const struct slice *sessions;
    size_t n_sessions;
    const struct slice *prefixes;
    size_t n_prefixes;
    /* Receives the next chunk of the file, which ends with a complete line. An error aborts the
     * export. */
    enum status (*write)(void *data, struct slice bytes);
    void *data;
};

/* Write the whole export, uncompressed. Returns STATUS_NOT_FOUND if the namespace does not exist,
 * or STATUS_BUSY if it is being imported; in both cases nothing is written. An error
 * from @options->write is returned unchanged, without setting @error. For other errors, see
 * view.h. */
MUST_USE enum status export_namespace(struct view *view, const struct export_options *options,
                                      struct error *error);

#endif
