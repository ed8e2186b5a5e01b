/* Checks a snapshot and counts its contents, from a file or while its bytes pass through a pipe. */
#include "tools/backup/cli_snapshot.h"

#include "base/os/files.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/rows.h"

/* --- Counting the contents --- */

static enum status on_record(void *data, struct slice key, struct slice payload,
                             struct error *error)
{
    struct snapshot_contents *contents = data;
    struct member_row row;

    contents->by_kind[key.data[0]]++;
    if (key.data[0] == KEY_HEADER &&
        feature_level_decode(payload, &contents->feature_level) != STATUS_OK) {
        return error_set(error, STATUS_UNSUPPORTED,
                         "the snapshot was written by a newer version of Holdfast, in a format "
                         "that this version does not support");
    }
    if (key.data[0] == KEY_MEMBER && member_row_decode(payload, &row) == STATUS_OK) {
        (void)json_array_append_new(
            contents->members,
            json_stringn(row.name.size == 0 ? "" : (const char *)row.name.data, row.name.size));
    }
    return STATUS_OK;
}

static void begin_contents(struct snapshot_contents *contents, uint64_t file_bytes)
{
    *contents = (struct snapshot_contents){
        .members = json_array(), .feature_level = FEATURE_LEVEL_FIRST, .file_bytes = file_bytes};
}

static void end_contents(struct snapshot_contents *contents, const struct image_reader *reader)
{
    contents->facts = *image_reader_facts(reader);
    contents->totals = *image_reader_totals(reader);
}

void snapshot_contents_close(struct snapshot_contents *contents)
{
    json_decref(contents->members);
}

/* --- Verifying a file --- */

static void on_checked(void *data, uint64_t bytes)
{
    struct snapshot_contents *contents = data;

    progress_show(&contents->progress, bytes, contents->file_bytes);
}

enum status snapshot_read(const struct image_file *file, struct snapshot_contents *contents,
                          struct error *error)
{
    struct image_reader *reader = image_reader_open();
    enum status status;

    begin_contents(contents, image_file_bytes(file));
    progress_begin(&contents->progress, "verifying");
    status = image_file_feed(file, reader, on_record, contents, on_checked, error);
    progress_end(&contents->progress);
    if (status == STATUS_OK) {
        end_contents(contents, reader);
    }
    image_reader_close(reader);
    return status;
}

/* --- Verifying a stream --- */

void snapshot_stream_begin(struct snapshot_stream *stream, struct snapshot_contents *contents,
                           const char *name, int fd)
{
    begin_contents(contents, 0);
    *stream = (struct snapshot_stream){
        .contents = contents, .name = name, .fd = fd, .reader = image_reader_open()};
}

enum status snapshot_stream_take(struct snapshot_stream *stream, struct slice bytes,
                                 struct error *error)
{
    enum status status = STATUS_OK;
    size_t done = 0;

    buffer_append_slice(&stream->bytes, bytes);
    while (status == STATUS_OK && stream->bytes.size - done >= IMAGE_HEAD_BYTES) {
        struct slice rest = slice_from(buffer_slice(&stream->bytes), done);
        struct image_piece piece;

        status = image_piece_look(rest, &piece, error);
        if (status != STATUS_OK || piece.size > rest.size) {
            break;
        }
        rest = slice_of(rest.data, piece.size);
        status = image_reader_feed(stream->reader, rest, on_record, stream->contents, error);
        if (status == STATUS_OK && stream->fd >= 0) {
            status = files_write(stream->fd, rest, stream->name, error);
        }
        done += piece.size;
    }
    buffer_consume(&stream->bytes, done);
    return status;
}

enum status snapshot_stream_finish(struct snapshot_stream *stream, struct error *error)
{
    if (!image_reader_is_done(stream->reader) || stream->bytes.size > 0) {
        return error_set(error, STATUS_CORRUPT, "\"%s\": the snapshot %s", stream->name,
                         image_reader_is_done(stream->reader) ? "is followed by unexpected data"
                                                              : "is incomplete");
    }
    end_contents(stream->contents, stream->reader);
    return STATUS_OK;
}

void snapshot_stream_close(struct snapshot_stream *stream)
{
    image_reader_close(stream->reader);
    buffer_close(&stream->bytes);
}
