/* Shared by the snapshot commands: verifies a snapshot, from a file or a stream, and summarizes
 * its contents. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_CLI_SNAPSHOT_H
#define HOLDFAST_TOOLS_CLI_SNAPSHOT_H

#include "storage/snapshot/image_file.h"
#include "tools/cli/cli_run.h"
#include "tools/client/cli_progress.h"

struct snapshot_contents {
    struct image_facts facts;
    struct image_totals totals;
    uint64_t by_kind[UINT8_MAX + 1];
    json_t *members; /* Array of the cluster members' names. */
    unsigned feature_level;
    struct progress progress;
    uint64_t file_bytes;
};

/* Verify all of @file and count its records. Call snapshot_contents_close() even on failure. */
MUST_USE enum status snapshot_read(const struct image_file *file,
                                   struct snapshot_contents *contents, struct error *error);
void snapshot_contents_close(struct snapshot_contents *contents);

/* Append a one-line summary with the outcome @what (such as "intact"), or all details as JSON. */
void snapshot_append_summary(const struct cli *cli, const char *name,
                             const struct snapshot_contents *contents, const char *what,
                             struct buffer *out);

/* Verifies a snapshot while it is received. Each piece (the header, a block or the trailer; see
 * image.h) is written to @fd once it has been verified. */
struct snapshot_stream {
    struct snapshot_contents *contents;
    const char *name; /* File name for error messages. */
    int fd;           /* Output; -1 to verify only. */
    /* Private. */
    struct image_reader *reader;
    struct buffer bytes; /* Received bytes of the next, incomplete piece. */
};

void snapshot_stream_begin(struct snapshot_stream *stream, struct snapshot_contents *contents,
                           const char *name, int fd);
MUST_USE enum status snapshot_stream_take(struct snapshot_stream *stream, struct slice bytes,
                                          struct error *error);
/* Returns STATUS_CORRUPT if the snapshot is incomplete or followed by extra data. */
MUST_USE enum status snapshot_stream_finish(struct snapshot_stream *stream, struct error *error);
void snapshot_stream_close(struct snapshot_stream *stream);

#endif
