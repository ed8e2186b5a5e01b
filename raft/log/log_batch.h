/* One batch of a log segment, in the layout of libraft 0.22 (raft/uv.h), and what a bad one means.
 *
 *   u32 checksum of the header, u32 checksum of the data,
 *   the header: u64 number of entries; per entry u64 term, u8 type, 3 unused bytes, u32 size
 *   the data of the entries
 *
 * Pure. */
#ifndef HOLDFAST_RAFT_LOG_BATCH_H
#define HOLDFAST_RAFT_LOG_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/core/slice.h"

#define LOG_BATCH_HEAD_BYTES   16U /* The checksums and the number of entries. */
#define LOG_BATCH_ENTRY_BYTES  16U /* Of the header, for each entry. */
#define LOG_BATCH_SECTOR_BYTES 512U

struct log_batch {
    size_t size; /* With checksums and header. */
    uint64_t n_entries;
    uint64_t first_term;
    uint64_t last_term;
};

/* Is there a whole, undamaged batch at the start of @bytes? */
bool log_batch_read(struct slice bytes, struct log_batch *batch);

struct log_batch_entry {
    uint64_t term;
    uint8_t type;
    uint32_t size;
};

/* What the header of the batch at the start of @batch says about an entry; they count from 0. */
struct log_batch_entry log_batch_entry_at(struct slice batch, uint64_t number);

/* Is there a valid batch anywhere in @bytes, at a multiple of 8? */
bool log_batch_is_in(struct slice bytes);

/* What follows the last valid batch of an open segment, from harmless to fatal.
 *
 * A power cut keeps any subset of the sectors of the last write, and the others still have the
 * zeros that the segment was filled with. So a bad batch "looks torn" if a part of it between two
 * sector boundaries is all zeros. */
enum log_end_kind {
    LOG_END_WHOLE,     /* Only zeros follow. */
    LOG_END_TORN,      /* A batch that looks torn: a normal crash. */
    LOG_END_BAD,       /* A batch that is bad in another way. It may have been acknowledged. */
    LOG_END_TRUNCATED, /* The file ends within a batch. */
    LOG_END_HOLE,      /* Valid batches follow one that looks torn. One write can hold several. */
    LOG_END_DAMAGED,   /* Valid batches follow one that does not. */
};

/* @content is the whole file, and has no valid batch at @offset, but more than zeros from there. */
enum log_end_kind log_batch_judge_end(struct slice content, size_t offset);

/* CRC-32 with polynomial 04C11DB7, most significant bit first, as libraft computes it. */
uint32_t log_batch_checksum(const void *data, size_t size, uint32_t start);

#endif
