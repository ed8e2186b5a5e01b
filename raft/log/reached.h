/* RAFT_DIR/reached: an index that the log is known to reach. Without it, a missing last segment
 * would look like a shorter log.
 *
 * The index is raised to the first entry of each segment before libraft hears that this entry is
 * stored, so before it is acknowledged. It is lowered before the log is shortened. A thread of
 * libuv's pool raises it, so the consensus thread waits for the disk only to lower it. */
#ifndef HOLDFAST_RAFT_REACHED_H
#define HOLDFAST_RAFT_REACHED_H

#include <stdint.h>

#include <raft.h>
#include <uv.h>

#include "base/core/error.h"

/* 0 without the file. STATUS_CORRUPT, STATUS_IO, STATUS_PERMISSION. */
MUST_USE enum status reached_read(const char *directory, uint64_t *index, struct error *error);
/* While no log is open in @directory. As note_file_write(). */
MUST_USE enum status reached_write(const char *directory, uint64_t index, struct error *error);

struct reached;

struct reached_options {
    const char *directory;
    uv_loop_t *loop;
    uint64_t index;         /* As the file has it. */
    uint64_t segment_bytes; /* As libraft was told. */
    /* What libraft put into its raft_io. */
    struct raft_io *io;
    int (*append)(struct raft_io *io, struct raft_io_append *request,
                  const struct raft_entry entries[], unsigned n, raft_io_append_cb cb);
    void *data;
    /* The file could not be written: the process must stop. Called from the loop. */
    void (*on_failure)(void *data, const struct error *error);
};

/* The rest is for the consensus thread. Nothing is raised before reached_begin(). */
struct reached *reached_open(const struct reached_options *options);
/* The loop must be at its end. Accepts NULL. */
void reached_close(struct reached *reached);

/* The log was loaded, and ends at @index. */
void reached_loaded(struct reached *reached, uint64_t index);
/* The cluster's feature level allows the file. May be called again. */
void reached_begin(struct reached *reached);

/* In place of raft_io's append(). Callbacks keep their order. */
int reached_append(struct reached *reached, struct raft_io_append *request,
                   const struct raft_entry entries[], unsigned n, raft_io_append_cb cb);
/* Before libraft may remove the entries after @last, and continues there. As note_file_write(). */
MUST_USE enum status reached_continue_after(struct reached *reached, uint64_t last,
                                            struct error *error);
/* Before libraft stores a checkpoint, for which it closes the segment. */
void reached_end_segment(struct reached *reached);

#endif
