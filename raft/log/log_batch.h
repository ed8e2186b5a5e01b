/* Parses the batches of a log segment, and classifies bad ones. Layout in libraft 0.22 (raft/uv.h):
 *
 *   u32 checksum of the header, u32 checksum of the data,
 *   the header: u64 number of entries; per entry u64 term, u8 type, 3 unused bytes, u32 size
 *   the data of the entries
 *
 * Pure functions. */
#ifndef HOLDFAST_RAFT_LOG_BATCH_H
#define HOLDFAST_RAFT_LOG_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/core/slice.h"

#define LOG_BATCH_HEAD_BYTES   16U /* The checksums and the number of entries. */
#define LOG_BATCH_ENTRY_BYTES  16U /* Header bytes per entry. */
#define LOG_BATCH_SECTOR_BYTES 512U

struct log_batch {
    size_t size; /* In bytes, including the checksums and the header. */
    uint64_t n_entries;
    uint64_t first_term;
    uint64_t last_term;
};

/* Parse the batch at the start of @bytes. Returns false if it is incomplete or corrupt. */
bool log_batch_read(struct slice bytes, struct log_batch *batch);

struct log_batch_entry {
    uint64_t term;
    uint8_t type;
    uint32_t size;
};

/* Read the header fields of entry @number (counted from 0) of the batch at the start of @batch. */
struct log_batch_entry log_batch_entry_at(struct slice batch, uint64_t number);

/* True if a valid batch starts at any 8-byte-aligned offset of @bytes. */
bool log_batch_is_in(struct slice bytes);

/* Classifies the bytes after the last valid batch of an open segment, from harmless to fatal.
 *
 * After a power cut, any subset of the last write's sectors may have been persisted; the others
 * still hold the segment's preallocated zeros. So a bad batch "looks torn" if, in at least one
 * sector, all of its bytes are zero. */
enum log_end_kind {
    LOG_END_WHOLE, /* Only zeros follow. */
    /* A normal crash: a batch that looks torn, or a zero tail shorter than a batch header. */
    LOG_END_TORN,
    LOG_END_BAD,       /* A bad batch that is not torn. It may have been acknowledged. */
    LOG_END_TRUNCATED, /* The file ends within a batch. */
    /* Valid batches follow a torn one. A crash can cause this, as one write can hold several. */
    LOG_END_HOLE,
    LOG_END_DAMAGED, /* Valid batches follow a bad one that is not torn. */
};

/* Classify the end of the segment file @content. The bytes from @offset on must not start with a
 * valid batch, and must not be all zeros. */
enum log_end_kind log_batch_judge_end(struct slice content, size_t offset);

/* CRC-32 with polynomial 04C11DB7, most significant bit first, as libraft computes it. */
uint32_t log_batch_checksum(const void *data, size_t size, uint32_t start);

#endif
