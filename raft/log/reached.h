/* RAFT_DIR/reached: an index that the log is known to reach. Without it, a missing last segment
 * would look like a shorter log.
 *
 * The index is raised to the first entry of each segment before that entry's append callback runs,
 * and so before the entry is acknowledged. It is lowered before the log is truncated. Raising runs
 * on libuv's pool, so the consensus thread blocks on the disk only for lowering. */
#ifndef HOLDFAST_RAFT_REACHED_H
#define HOLDFAST_RAFT_REACHED_H

#include <stdint.h>

#include <raft.h>
#include <uv.h>

#include "base/core/error.h"

/* Read the index into *@index, which is 0 if the file is missing. Fails with STATUS_CORRUPT,
 * STATUS_IO or STATUS_PERMISSION. */
MUST_USE enum status reached_read(const char *directory, uint64_t *index, struct error *error);
/* Overwrite the index. No log may be open in @directory. Fails like note_file_write(). */
MUST_USE enum status reached_write(const char *directory, uint64_t index, struct error *error);

struct reached;

struct reached_options {
    const char *directory;
    uv_loop_t *loop;
    uint64_t index;         /* The index that is currently in the file. */
    uint64_t segment_bytes; /* The segment size that libraft is configured with. */
    /* libraft's raft_io and its original append(), which reached_append() wraps. */
    struct raft_io *io;
    int (*append)(struct raft_io *io, struct raft_io_append *request,
                  const struct raft_entry entries[], unsigned n, raft_io_append_cb cb);
    void *data;
    /* Called from the loop if the file could not be written. The process must then stop. */
    void (*on_failure)(void *data, const struct error *error);
};

/* While the event loop runs, only its thread may call the functions below. The index is not
 * raised until reached_begin() is called. */
struct reached *reached_open(const struct reached_options *options);
/* Call only after the event loop has stopped. Accepts NULL. */
void reached_close(struct reached *reached);

/* Call after loading the log, with the log's last @index. */
void reached_loaded(struct reached *reached, uint64_t index);
/* Start raising the index, once the cluster's feature level allows the file. Idempotent. */
void reached_begin(struct reached *reached);

/* Replaces raft_io's append(). Callbacks run in the order of the appends. */
int reached_append(struct reached *reached, struct raft_io_append *request,
                   const struct raft_entry entries[], unsigned n, raft_io_append_cb cb);
/* Call before libraft truncates the log after @last, or replaces the log with a checkpoint at
 * @last. Lowers the index synchronously if necessary. Fails like note_file_write(). */
MUST_USE enum status reached_continue_after(struct reached *reached, uint64_t last,
                                            struct error *error);
/* Call before libraft stores a log checkpoint, because that closes the current segment. */
void reached_end_segment(struct reached *reached);

#endif
