/* Sends records to a cluster as one import, in batches. Each session record is sent after its
 * events. --timeout applies to each request. Blocking; not thread-safe. */
#ifndef HOLDFAST_TOOLS_IMPORTER_H
#define HOLDFAST_TOOLS_IMPORTER_H

#include "tools/cli/cli_run.h"
#include "tools/tenant/export_file.h"

/* Initialize by zeroing, then set the members up to @data. */
struct importer {
    struct cli *cli;
    const char *ns;
    const char *mode; /* "create", "replace" or "merge". */
    bool is_paused;   /* Import agents and schedules as paused. */
    /* Optional filter: returns STATUS_OK to send @record, or STATUS_END to skip it. May set
     * *@replaces to a revision, to overwrite an existing object that is no newer than that. */
    enum status (*choose)(void *data, const struct import_record *record, uint64_t *replaces,
                          struct error *error);
    /* Optional, for a merge: checks that the import brings back no erased user's data. It replaces
     * the cluster's own check, which counts the erasures of all users. It is called after the
     * import has begun, so that no erasure is missed: from then on, a new one discards the import.
     */
    enum cli_exit (*check_erasures)(void *data);
    void *data;
    uint64_t imported[IMPORT_KINDS]; /* Records that the cluster stored, by kind. */
    /* Records that the cluster skipped because they had expired. */
    uint64_t n_expired;
    uint64_t n_reported; /* Records skipped for other reasons, each with a warning. */
};

/* Import @file, which must have passed export_file_check(). Discards the import on failure. */
enum cli_exit importer_run(struct importer *importer, struct export_file *file);

/* Import all of @file, and print the result. */
enum cli_exit importer_run_whole(struct importer *importer, struct export_file *file);

/* Discard the import @id. */
enum cli_exit importer_discard(struct cli *cli, const char *ns, const char *id);

/* Build a request for /v1/namespaces/@ns followed by @below, and restart the client's timeout. */
struct client_request importer_request(struct cli *cli, const char *method, const char *ns,
                                       const char *below);

#endif
