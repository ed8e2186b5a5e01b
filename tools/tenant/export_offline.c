#include "tools/tenant/export_offline.h"

#include <stdlib.h>
#include <zstd.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/files.h"
#include "tools/backup/cli_archive.h"
#include "tools/client/interruption.h"
#include "tools/tenant/restore_source.h"

#define PIECE_BYTES (256U << 10)

struct copy {
    struct cli_save *save;
    ZSTD_CCtx *zstd; /* NULL if the output is not compressed. */
    uint8_t in[PIECE_BYTES];
    uint8_t out[PIECE_BYTES];
};

static enum status write_out(struct cli_save *save, struct slice bytes, struct error *error)
{
    save->bytes += bytes.size;
    return save->file.is_stream ? save->take(save->data, bytes, error)
                                : files_write(save->file.fd, bytes, save->name, error);
}

/* Compress and write @size bytes of copy->in. A @size of 0 ends the zstd frame. */
static enum status compress(struct copy *copy, size_t size, struct error *error)
{
    ZSTD_inBuffer in = {copy->in, size, 0};
    enum status status = STATUS_OK;
    size_t left = 1;

    while (status == STATUS_OK && (size == 0 ? left > 0 : in.pos < in.size)) {
        ZSTD_outBuffer out = {copy->out, sizeof copy->out, 0};

        left =
            ZSTD_compressStream2(copy->zstd, &out, &in, size == 0 ? ZSTD_e_end : ZSTD_e_continue);
        CHECK(!ZSTD_isError(left)); /* Compression cannot fail on any input. */
        status = write_out(copy->save, slice_of(copy->out, out.pos), error);
    }
    return status;
}

static enum status copy_all(struct copy *copy, struct work_file *from, struct error *error)
{
    enum status status = work_file_rewind(from, error);
    size_t size = 1;

    while (status == STATUS_OK && size > 0) {
        size = fread(copy->in, 1, sizeof copy->in, from->stream);
        status = ferror(from->stream) ? files_error("read a file in", from->directory, error)
                                      : interruption_check(error);
        if (status == STATUS_OK) {
            status = copy->zstd != NULL ? compress(copy, size, error)
                                        : write_out(copy->save, slice_of(copy->in, size), error);
        }
    }
    return status;
}

enum cli_exit export_offline_produce(struct cli *cli, struct cli_save *save, bool compresses)
{
    struct export_file file = {.name = cli->options->values[CLI_FROM],
                               .work_directory = cli_archive_work_directory(cli)};
    enum cli_exit code = restore_source_export(cli, cli->options->operands[0], &file);

    if (code == CLI_OK) {
        /* Too large for the stack. */
        struct copy *copy = memory_new_zeroed(1, sizeof *copy);

        copy->save = save;
        if (compresses) {
            copy->zstd = ZSTD_createCCtx();
            CHECK(copy->zstd != NULL);
        }
        code = copy_all(copy, &file.bytes, &cli->error) == STATUS_OK ? CLI_OK : CLI_FAILURE;
        (void)ZSTD_freeCCtx(copy->zstd); /* Accepts NULL; fails only for a static context. */
        free(copy);
    }
    export_file_close(&file);
    return code;
}
