/* Sends records to a cluster as one import: collects them in batches, and moves the line of each
 * session after its events. Each request has the time of --timeout. One thread; blocks. */
#ifndef HOLDFAST_TOOLS_IMPORTER_H
#define HOLDFAST_TOOLS_IMPORTER_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* Zero it, and set the first part. */
struct importer {
    struct cli *cli;
    const char *ns;
    const char *mode; /* "create", "replace" or "merge". */
    bool is_paused;   /* Agents and schedules arrive paused. */
    /* Which records are sent; NULL: all. STATUS_END leaves one out. May set @replaces. */
    enum status (*choose)(void *data, const struct import_record *record, uint64_t *replaces,
                          struct error *error);
    /* For a merge; may be NULL. Replaces the cluster's check, which counts the erasures of all
     * users. It runs when the import has begun, because from then on a new erasure discards the
     * import. */
    enum cli_exit (*check_erasures)(void *data);
    void *data;
    uint64_t imported[IMPORT_KINDS]; /* Records that the cluster stored, by kind. */
    /* Records that the cluster left out: */
    uint64_t n_expired;
    uint64_t n_reported; /* For other reasons. Each got a warning. */
};

/* Import @file, which was checked. After a failure the import is discarded. */
enum cli_exit importer_run(struct importer *importer, struct export_file *file);

/* Import all of @file, and print the result. */
enum cli_exit importer_run_whole(struct importer *importer, struct export_file *file);

/* Discard the import @id. */
enum cli_exit importer_discard(struct cli *cli, const char *ns, const char *id);

/* A request for /v1/namespaces/@ns followed by @below, with a new time limit for the client. */
struct client_request importer_request(struct cli *cli, const char *method, const char *ns,
                                       const char *below);

#endif
