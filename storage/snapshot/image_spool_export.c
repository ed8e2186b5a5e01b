/* Writes the export of one namespace (storage/export) to a spool file. */
#include "storage/snapshot/image_spool_private.h"

#include <stdio.h>

#include <xxhash.h>
#include <zstd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/os/foreground.h"
#include "storage/export/export.h"

#define PLAIN_SUFFIX ".jsonl"
#define ZSTD_SUFFIX  ".jsonl.zst"
/* The fastest level: the space that higher levels save is not worth the CPU time that they take
 * from client requests. */
#define ZSTD_LEVEL  1
#define WRITE_BYTES (1u << 20)

struct writer {
    struct image_making *making;
    struct error *error;
    int fd;
    ZSTD_CCtx *zstd; /* NULL if the file is not compressed. */
    /* Hash of the file, for its ETag. It covers the bytes after compression, because different
     * zstd versions compress the same text differently. */
    XXH3_state_t *hash;
    struct buffer out;
    uint64_t written;
};

void image_spool_export_source(struct slice name, bool is_compressed,
                               char source[IMAGE_SOURCE_BYTES])
{
    int size = snprintf(source, IMAGE_SOURCE_BYTES, "%.*s%s", (int)name.size,
                        (const char *)name.data, is_compressed ? ZSTD_SUFFIX : PLAIN_SUFFIX);

    CHECK(size > 0 && size < IMAGE_SOURCE_BYTES);
}

bool image_spool_is_compressed_export(const struct image_spool *spool)
{
    return image_spool_is_export(spool) && strstr(spool->source, ZSTD_SUFFIX) != NULL;
}

static enum status write_out(struct writer *writer)
{
    struct slice bytes = buffer_slice(&writer->out);
    enum status status =
        files_write_gently(writer->fd, writer->written, bytes, "an export", writer->error);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(XXH3_128bits_update(writer->hash, bytes.data, bytes.size) == XXH_OK);
    writer->written += bytes.size;
    buffer_clear(&writer->out);
    return STATUS_OK;
}

static enum status compress(struct writer *writer, struct slice bytes, ZSTD_EndDirective directive)
{
    ZSTD_inBuffer in = {.src = bytes.data, .size = bytes.size};
    size_t left;

    do {
        ZSTD_outBuffer out = {.size = ZSTD_CStreamOutSize()};

        out.dst = buffer_reserve(&writer->out, out.size);
        left = ZSTD_compressStream2(writer->zstd, &out, &in, directive);
        if (ZSTD_isError(left)) {
            return error_set(writer->error, STATUS_IO, "could not compress an export: %s",
                             ZSTD_getErrorName(left));
        }
        writer->out.size += out.pos;
    } while (in.pos < in.size || (directive == ZSTD_e_end && left > 0));
    return STATUS_OK;
}

static enum status on_text(void *data, struct slice bytes)
{
    struct writer *writer = data;
    enum status status = STATUS_OK;

    foreground_yield();
    if (writer->zstd == NULL) {
        buffer_append_slice(&writer->out, bytes);
    } else {
        status = compress(writer, bytes, ZSTD_e_continue);
    }
    if (status == STATUS_OK && writer->out.size >= WRITE_BYTES) {
        status = write_out(writer);
    }
    return status == STATUS_OK ? image_making_advance(writer->making, bytes.size, writer->error)
                               : status;
}

static enum status write_text(struct writer *writer, struct image_spool *spool)
{
    const struct export_options options = {
        .name = slice_of(spool->source, strcspn(spool->source, ".")),
        .cluster_id = spool->facts.cluster_id,
        .write = on_text,
        .data = writer,
    };
    struct view view = {.txn = NULL};
    enum status status = view_begin(spool->spools->options.store, &view, writer->error);

    if (status == STATUS_OK) {
        spool->facts.state = *view.state;
        status = export_namespace(&view, &options, writer->error);
        view_end(&view);
    }
    view_close(&view);
    return status;
}

static enum status write_file(struct writer *writer, struct image_spool *spool)
{
    XXH128_canonical_t digest;
    enum status status = write_text(writer, spool);

    if (status == STATUS_OK && writer->zstd != NULL) {
        status = compress(writer, slice_of(NULL, 0), ZSTD_e_end);
    }
    if (status == STATUS_OK && writer->out.size > 0) {
        status = write_out(writer);
    }
    if (status != STATUS_OK) {
        return status;
    }
    XXH128_canonicalFromHash(&digest, XXH3_128bits_digest(writer->hash));
    memcpy(spool->totals.digest, digest.digest, sizeof digest.digest);
    spool->totals.file_bytes = writer->written;
    return STATUS_OK;
}

enum status image_spool_write_export(struct image_making *making, struct image_spool *spool, int fd,
                                     struct error *error)
{
    struct writer writer = {.making = making, .error = error, .fd = fd, .hash = XXH3_createState()};
    enum status status;

    CHECK(writer.hash != NULL && XXH3_128bits_reset(writer.hash) == XXH_OK);
    if (image_spool_is_compressed_export(spool)) {
        writer.zstd = ZSTD_createCCtx();
        CHECK(writer.zstd != NULL);
        CHECK(!ZSTD_isError(
            ZSTD_CCtx_setParameter(writer.zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)));
    }
    status = write_file(&writer, spool);
    (void)ZSTD_freeCCtx(writer.zstd);  /* Always returns 0. */
    (void)XXH3_freeState(writer.hash); /* Always returns XXH_OK. */
    buffer_close(&writer.out);
    return status;
}
