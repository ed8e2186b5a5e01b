#include "storage/archive/backup/full_cursor.h"

#include <stdlib.h>

#include "base/core/memory.h"

/* read_probe() gives up after this many bytes that look like pieces but fail their checksum. */
#define FALSE_PIECE_BYTES (8ull * IMAGE_MAX_PIECE_BYTES)

/* A sample for the binary search: the first piece at or after a given MiB of the image. */
struct probe {
    uint64_t offset;
    struct buffer key; /* The piece's first key; empty if no records follow. */
};

struct full_cursor {
    struct object_reading reading;
    const char *directory;
    const struct manifest *manifest;
    struct image_reader *reader;
    struct probe **probes; /* One per MiB of the image; NULL until it is read. */
    size_t n_probes;
    uint64_t offset;        /* Image offset of the next piece. */
    struct buffer window;   /* The most recently read blocks. */
    uint64_t window_offset; /* Image offset of the window. */
};

/* --- Reading the image --- */

static enum status on_block(void *data, struct slice content, struct error *error)
{
    struct full_cursor *cursor = data;

    (void)error;
    buffer_append_slice(&cursor->window, content);
    return STATUS_OK;
}

static enum status extend_window(struct full_cursor *cursor, struct error *error)
{
    const size_t before = cursor->window.size;
    uint64_t offset = cursor->window_offset + before;
    struct object_reading reading = cursor->reading;
    char name[NAMES_BYTES];
    enum status status;

    names_segment(cursor->directory, manifest_find_segment(cursor->manifest, &offset), name);
    reading.name = name;
    if (offset % OBJECT_BLOCK_BYTES == 0) {
        status = object_read_block(&reading, offset / OBJECT_BLOCK_BYTES, error);
        if (status != STATUS_OK || cursor->window.size > before) {
            return status;
        }
    }
    return error_set(error, STATUS_CORRUPT, "\"%s\" in %s does not match its manifest", name,
                     repository_url(reading.repository));
}

/* Point @bytes at the image from @offset on: at least @size bytes, unless the image ends first. */
static enum status get_bytes(struct full_cursor *cursor, uint64_t offset, size_t size,
                             struct slice *bytes, struct error *error)
{
    const uint64_t image_bytes = cursor->manifest->image_bytes;
    const uint64_t end = size < image_bytes - offset ? offset + size : image_bytes;
    uint64_t in_segment = offset;
    uint64_t block_offset;

    /* Only the offset within the segment is needed. */
    (void)manifest_find_segment(cursor->manifest, &in_segment);
    block_offset = offset - in_segment % OBJECT_BLOCK_BYTES;
    if (offset < cursor->window_offset || offset >= cursor->window_offset + cursor->window.size) {
        buffer_clear(&cursor->window);
        cursor->window_offset = block_offset;
    } else if (block_offset > cursor->window_offset + OBJECT_BLOCK_BYTES) {
        buffer_consume(&cursor->window, block_offset - cursor->window_offset);
        cursor->window_offset = block_offset;
    }
    while (cursor->window_offset + cursor->window.size < end) {
        enum status status = extend_window(cursor, error);

        if (status != STATUS_OK) {
            return status;
        }
    }
    *bytes = slice_from(buffer_slice(&cursor->window), offset - cursor->window_offset);
    return STATUS_OK;
}

/* Read what appears to be a piece at @offset, without verifying its checksum. If its header is
 * invalid, @piece has only the header's bytes. */
static enum status get_piece(struct full_cursor *cursor, uint64_t offset, struct slice *piece,
                             struct error *error)
{
    struct image_piece head = {.size = IMAGE_HEAD_BYTES};
    enum status status = get_bytes(cursor, offset, IMAGE_HEAD_BYTES, piece, error);

    if (status == STATUS_OK && image_piece_look(*piece, &head, error) == STATUS_OK) {
        status = get_bytes(cursor, offset, head.size, piece, error);
    }
    if (status == STATUS_OK && piece->size > head.size) {
        piece->size = head.size;
    }
    return status;
}

/* --- Binary search for a key --- */

/* Advance @offset to the next magic number. Returns STATUS_END if there is none. */
static enum status find_magic(struct full_cursor *cursor, uint64_t *offset, struct error *error)
{
    const size_t size = sizeof IMAGE_MAGIC - 1;

    while (*offset + IMAGE_HEAD_BYTES <= cursor->manifest->image_bytes) {
        const uint8_t *found;
        struct slice bytes;
        enum status status = get_bytes(cursor, *offset, size, &bytes, error);

        if (status != STATUS_OK) {
            return status;
        }
        found = memmem(bytes.data, bytes.size, IMAGE_MAGIC, size);
        if (found != NULL) {
            *offset += (uint64_t)(found - bytes.data);
            return STATUS_OK;
        }
        *offset += bytes.size - (size - 1);
    }
    return STATUS_END;
}

static enum status take_first_key(void *data, struct slice key, struct slice payload,
                                  struct error *error)
{
    (void)payload;
    (void)error;
    buffer_append_slice(data, key);
    return STATUS_END;
}

/* Find the first piece with a valid checksum from probe->offset on. The magic number alone is not
 * enough, because stored values can contain it. They cannot contain a valid checksum, which depends
 * on the state's hash. */
static enum status read_probe(struct full_cursor *cursor, struct probe *probe, struct error *error)
{
    for (uint64_t false_bytes = 0; false_bytes <= FALSE_PIECE_BYTES; probe->offset++) {
        struct slice piece;
        enum status status = find_magic(cursor, &probe->offset, error);

        if (status == STATUS_OK) {
            status = get_piece(cursor, probe->offset, &piece, error);
        }
        if (status != STATUS_OK) {
            return status == STATUS_END ? STATUS_OK : status;
        }
        if (image_reader_sample(cursor->reader, piece, take_first_key, &probe->key, error) ==
            STATUS_END) {
            return STATUS_OK;
        }
        false_bytes += piece.size;
    }
    return error_set(error, STATUS_UNSUPPORTED,
                     "the full backup cannot be searched, because its values contain too many "
                     "parts of other snapshots");
}

static enum status load_probe(struct full_cursor *cursor, size_t i, struct error *error)
{
    struct probe probe = {.offset = (uint64_t)i * OBJECT_BLOCK_BYTES};
    enum status status = read_probe(cursor, &probe, error);

    if (status == STATUS_OK) {
        cursor->probes[i] = memory_new(sizeof probe);
        *cursor->probes[i] = probe;
    }
    return status;
}

/* Advance cursor->offset, by binary search, to the last probe whose first key is at most @key. */
static enum status skip_to(struct full_cursor *cursor, struct slice key, struct error *error)
{
    size_t low = 0;
    size_t high = cursor->n_probes;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        const struct probe *probe;
        enum status status =
            cursor->probes[middle] == NULL ? load_probe(cursor, middle, error) : STATUS_OK;

        if (status != STATUS_OK) {
            return status;
        }
        probe = cursor->probes[middle];
        if (probe->key.size > 0 && slice_compare(buffer_slice(&probe->key), key) <= 0) {
            low = middle;
            cursor->offset = probe->offset > cursor->offset ? probe->offset : cursor->offset;
        } else {
            high = middle;
        }
    }
    return STATUS_OK;
}

/* --- Records --- */

static enum status read_header(struct full_cursor *cursor, struct error *error)
{
    struct slice piece;
    enum status status = get_piece(cursor, 0, &piece, error);

    if (status == STATUS_OK) {
        status = image_reader_feed(cursor->reader, piece, NULL, NULL, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (!image_facts_are(&cursor->manifest->facts, image_reader_facts(cursor->reader)) ||
        cursor->manifest->image_bytes >
            (uint64_t)cursor->manifest->n_segments * OBJECT_CONTENT_BYTES) {
        return error_set(error, STATUS_CORRUPT, "the snapshot in %s does not match its manifest",
                         cursor->directory);
    }
    cursor->offset = piece.size;
    cursor->n_probes = cursor->manifest->image_bytes / OBJECT_BLOCK_BYTES + 1;
    cursor->probes = memory_new_zeroed(cursor->n_probes, sizeof(struct probe *));
    return STATUS_OK;
}

enum status full_cursor_next(struct full_cursor *cursor, struct slice key, image_record_cb cb,
                             void *data, struct error *error)
{
    struct slice piece;
    enum status status = cursor->n_probes == 0 ? read_header(cursor, error) : STATUS_OK;

    if (status == STATUS_OK) {
        status = skip_to(cursor, key, error);
    }
    if (status == STATUS_OK) {
        status = get_piece(cursor, cursor->offset, &piece, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    cursor->offset += piece.size;
    return image_reader_sample(cursor->reader, piece, cb, data, error);
}

struct full_cursor *full_cursor_open(struct repository *repository, const char *directory,
                                     const struct manifest *manifest,
                                     const struct master_keys *keys)
{
    struct full_cursor *cursor = memory_new_zeroed(1, sizeof *cursor);

    cursor->reading = (struct object_reading){.repository = repository,
                                              .kind = OBJECT_SEGMENT,
                                              .keys = keys,
                                              .on_content = on_block,
                                              .data = cursor};
    cursor->directory = directory;
    cursor->manifest = manifest;
    cursor->reader = image_reader_open();
    return cursor;
}

void full_cursor_close(struct full_cursor *cursor)
{
    for (size_t i = 0; i < cursor->n_probes; i++) {
        if (cursor->probes[i] != NULL) {
            buffer_close(&cursor->probes[i]->key);
            free(cursor->probes[i]);
        }
    }
    free(cursor->probes);
    buffer_close(&cursor->window);
    image_reader_close(cursor->reader);
    free(cursor);
}
