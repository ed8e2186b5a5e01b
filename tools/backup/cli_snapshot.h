/* What the commands for snapshots share: what is in one, and checking one that comes as a stream.
 *
 * One thread. */
#ifndef HOLDFAST_TOOLS_CLI_SNAPSHOT_H
#define HOLDFAST_TOOLS_CLI_SNAPSHOT_H

#include "storage/snapshot/image_file.h"
#include "tools/cli/cli_run.h"
#include "tools/client/cli_progress.h"

struct snapshot_contents {
    struct image_facts facts;
    struct image_totals totals;
    uint64_t by_kind[UINT8_MAX + 1];
    json_t *members; /* Their names. */
    unsigned feature_level;
    struct progress progress;
    uint64_t file_bytes;
};

/* Check all of @file, and count what is in it. After any result, snapshot_contents_close(). */
MUST_USE enum status snapshot_read(const struct image_file *file,
                                   struct snapshot_contents *contents, struct error *error);
void snapshot_contents_close(struct snapshot_contents *contents);

/* One line that says @what became of it, or all that is known as JSON. */
void snapshot_append_summary(const struct cli *cli, const char *name,
                             const struct snapshot_contents *contents, const char *what,
                             struct buffer *out);

/* A snapshot that comes in order, and is checked part by part. What was checked is written on. */
struct snapshot_stream {
    struct snapshot_contents *contents;
    const char *name; /* Of what it is written to. */
    int fd;           /* -1: nothing is written. */
    /* Private. */
    struct image_reader *reader;
    struct buffer bytes; /* Of a part that is not whole yet. */
};

void snapshot_stream_begin(struct snapshot_stream *stream, struct snapshot_contents *contents,
                           const char *name, int fd);
MUST_USE enum status snapshot_stream_take(struct snapshot_stream *stream, struct slice bytes,
                                          struct error *error);
/* STATUS_CORRUPT: it is not whole. */
MUST_USE enum status snapshot_stream_finish(struct snapshot_stream *stream, struct error *error);
void snapshot_stream_close(struct snapshot_stream *stream);

#endif
