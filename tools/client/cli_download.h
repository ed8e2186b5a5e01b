/* A large answer of the cluster into a file, continued where it breaks off.
 *
 * One thread; blocks. */
#ifndef HOLDFAST_TOOLS_CLI_DOWNLOAD_H
#define HOLDFAST_TOOLS_CLI_DOWNLOAD_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "tools/client/cli_problem.h"
#include "tools/client/endpoint.h"

struct download {
    const struct endpoints *endpoints;
    const char *path;       /* From the first slash, with the query. */
    /* If @path may lead to a full backup: what to request when that cannot be had. Else NULL. */
    const char *fallback_path;
    const char *file;       /* What it is written to, for messages. */
    int fd;                 /* Empty, for reading and writing; not used with: */
    /* Takes the bytes in their order, each once; NULL: fd does. What was taken cannot be taken
     * back, so the download fails when its rest is no longer to be had. */
    enum status (*take)(void *data, struct slice bytes, struct error *error);
    uint64_t first_byte_ms; /* How long to wait for an answer to begin ... */
    uint64_t standstill_ms; /* ... and for more of it, over all attempts. */
    uint64_t refused_ms;    /* How long to go on when no node gives anything. */
    /* Each first_byte_ms, ask the node's /livez, and keep waiting if it answers 200. A node sends
     * nothing while it writes the file, which takes hours for a large state. After a
     * standstill, or if the node fails meanwhile, go on to the next endpoint. */
    bool waits_while_alive;
    /* @of is 0 as long as it is not known. May be NULL. */
    void (*on_progress)(void *data, uint64_t done, uint64_t of);
    /* An attempt failed, and there will be another. May be NULL. */
    void (*on_retry)(void *data, const char *why);
    /* The download starts over at fallback_path. Needed only with that. */
    void (*on_fallback)(void *data, const char *why);
    void *data; /* Of all callbacks. */
    const struct problem_subject *subject; /* For messages; may be NULL. */
    /* Filled in. */
    uint64_t bytes;
    unsigned attempts;
    uint64_t kept_bytes; /* That did not have to be sent again, in all attempts. */
};

/* CLI_OK: the file holds all of one answer, in as many parts as it took. Else @error says what
 * happened, and the file is of no use. */
enum cli_exit download_run(struct download *download, struct error *error);

#endif
