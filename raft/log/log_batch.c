#include "raft/log/log_batch.h"

#include <pthread.h>

#include "base/core/wire.h"

#define CHECKSUM_BYTES    8U
#define MAX_BATCH_ENTRIES (1U << 18)
#define LAST_ENTRY_TYPE   3U

/* --- Computing batch checksums --- */

static uint32_t tables[8][256];
static pthread_once_t tables_once = PTHREAD_ONCE_INIT;

static void fill_tables(void)
{
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t crc = i << 24;

        for (int bit = 0; bit < 8; bit++) {
            crc = (crc << 1) ^ ((crc >> 31) * 0x04c11db7u);
        }
        tables[0][i] = crc;
    }
    for (int t = 1; t < 8; t++) {
        for (uint32_t i = 0; i < 256; i++) {
            uint32_t before = tables[t - 1][i];

            tables[t][i] = (before << 8) ^ tables[0][before >> 24];
        }
    }
}

uint32_t log_batch_checksum(const void *data, size_t size, uint32_t start)
{
    const uint8_t *p = data;
    uint32_t crc = start;

    (void)pthread_once(&tables_once, fill_tables); /* Cannot fail with valid arguments. */
    /* Process eight bytes per iteration ("slicing-by-8", Kounavis and Berry, 2005). */
    for (; size >= 8; size -= 8, p += 8) {
        crc ^= (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
        crc = tables[7][crc >> 24] ^ tables[6][crc >> 16 & 255] ^ tables[5][crc >> 8 & 255] ^
              tables[4][crc & 255] ^ tables[3][p[4]] ^ tables[2][p[5]] ^ tables[1][p[6]] ^
              tables[0][p[7]];
    }
    for (; size > 0; size--, p++) {
        crc = (crc << 8) ^ tables[0][(crc >> 24 ^ *p) & 255];
    }
    return crc;
}

/* A statically linked libraft calls this instead of its own CRC function, which processes only
 * one byte per iteration (configure.ac: -Wl,--wrap). */
unsigned checksum_for_libraft(const void *data, size_t size,
                              unsigned start) __asm__("__wrap_byteCrc32");

unsigned checksum_for_libraft(const void *data, size_t size, unsigned start)
{
    return log_batch_checksum(data, size, start);
}

/* --- Reading --- */

struct log_batch_entry log_batch_entry_at(struct slice batch, uint64_t number)
{
    struct wire_reader reader =
        wire_reader_of(slice_from(batch, LOG_BATCH_HEAD_BYTES + number * LOG_BATCH_ENTRY_BYTES));
    struct log_batch_entry entry;

    entry.term = wire_get_u64(&reader);
    entry.type = (uint8_t)wire_get_u32(&reader);
    entry.size = wire_get_u32(&reader);
    return entry;
}

struct head {
    uint32_t header_checksum;
    uint32_t data_checksum;
    uint64_t n_entries; /* 0 if the input is too short to contain this field. */
};

static struct head read_head(struct slice bytes)
{
    struct wire_reader reader = wire_reader_of(bytes);
    struct head head;

    head.header_checksum = wire_get_u32(&reader);
    head.data_checksum = wire_get_u32(&reader);
    head.n_entries = wire_get_u64(&reader);
    return head;
}

static size_t header_end(uint64_t n_entries)
{
    return LOG_BATCH_HEAD_BYTES + (size_t)n_entries * LOG_BATCH_ENTRY_BYTES;
}

/* Parse and verify the batch header at the start of @bytes. The batch's data may be cut off. */
static bool read_header(struct slice bytes, struct log_batch *batch)
{
    const struct head head = read_head(bytes);
    const uint64_t n = head.n_entries;

    if (n == 0 || n > MAX_BATCH_ENTRIES || header_end(n) > bytes.size ||
        log_batch_checksum(bytes.data + CHECKSUM_BYTES, header_end(n) - CHECKSUM_BYTES, 0) !=
            head.header_checksum) {
        return false;
    }
    *batch = (struct log_batch){
        .size = header_end(n), .n_entries = n, .first_term = log_batch_entry_at(bytes, 0).term};
    for (uint64_t i = 0; i < n; i++) {
        const struct log_batch_entry entry = log_batch_entry_at(bytes, i);

        if (entry.term < batch->last_term) {
            return false; /* Terms never decrease within a log. */
        }
        batch->last_term = entry.term;
        batch->size += entry.size;
    }
    return true;
}

bool log_batch_read(struct slice bytes, struct log_batch *batch)
{
    return read_header(bytes, batch) && batch->size <= bytes.size &&
           log_batch_checksum(bytes.data + header_end(batch->n_entries),
                              batch->size - header_end(batch->n_entries),
                              0) == read_head(bytes).data_checksum;
}

bool log_batch_is_in(struct slice bytes)
{
    struct log_batch batch;

    for (size_t offset = 0; offset < bytes.size; offset += 8) {
        if (log_batch_read(slice_from(bytes, offset), &batch)) {
            return true;
        }
    }
    return false;
}

/* --- Bad batches --- */

/* Estimate the size of the bad batch at the start of @bytes; it may exceed @bytes.size. If the
 * header is invalid, stop at its first implausible entry, so that a corrupt entry count cannot
 * extend the batch into the zeros after the log and make it look torn. */
static uint64_t extent_of(struct slice bytes)
{
    const uint64_t n_claimed = read_head(bytes).n_entries;
    struct log_batch batch;
    uint64_t n = 0;

    if (read_header(bytes, &batch)) {
        return batch.size;
    }
    while (n < n_claimed) {
        struct log_batch_entry entry;

        n++;
        if (header_end(n) > bytes.size) {
            break;
        }
        entry = log_batch_entry_at(bytes, n - 1);
        if (entry.term == 0 || entry.type == 0 || entry.type > LAST_ENTRY_TYPE) {
            break;
        }
    }
    return header_end(n);
}

static bool looks_torn(struct slice content, size_t offset, size_t end)
{
    while (offset < end) {
        const size_t boundary = (offset / LOG_BATCH_SECTOR_BYTES + 1) * LOG_BATCH_SECTOR_BYTES;
        const size_t part_end = boundary < end ? boundary : end;

        if (slice_is_zero(slice_of(content.data + offset, part_end - offset))) {
            return true;
        }
        offset = part_end;
    }
    return false;
}

enum log_end_kind log_batch_judge_end(struct slice content, size_t offset)
{
    const struct slice rest = slice_from(content, offset);
    const uint64_t extent = extent_of(rest);
    bool is_torn;

    if (extent > rest.size) {
        return LOG_END_TRUNCATED;
    }
    is_torn = looks_torn(content, offset, offset + (size_t)extent);
    if (log_batch_is_in(rest)) {
        return is_torn ? LOG_END_HOLE : LOG_END_DAMAGED;
    }
    return is_torn ? LOG_END_TORN : LOG_END_BAD;
}
