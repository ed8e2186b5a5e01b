#include "storage/snapshot/image_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/core/memory.h"

#define MARK_PIECES 64u

/* Where pieces begin, as far as they have been visited. It takes about 1 MiB per TB of records. */
struct piece_index {
    uint64_t *marks; /* The offset of every MARK_PIECES-th piece. */
    uint64_t n_marks;
    uint64_t capacity;
    uint64_t next; /* The piece after the one that was visited last, and its offset. */
    uint64_t offset;
};

struct image_file {
    int fd;
    char *name;
    uint64_t bytes;
    uint64_t n_pieces;
    struct piece_index *index; /* A cache: reading changes it. */
    struct image_facts facts;
};

/* --- Bytes --- */

enum status image_file_read(const struct image_file *file, uint64_t offset, size_t size,
                            struct buffer *bytes, struct error *error)
{
    return files_read(file->fd, offset, size, file->name, bytes, error);
}

/* --- Pieces --- */

static void add_mark(struct piece_index *index)
{
    if (index->n_marks == index->capacity) {
        index->capacity = index->capacity == 0 ? 64 : 2 * index->capacity;
        index->marks = memory_resize(index->marks, index->capacity * sizeof *index->marks);
    }
    index->marks[index->n_marks++] = index->offset;
}

static enum status damaged(const struct image_file *file, uint64_t offset, struct error *error)
{
    (void)error_prefix(error, "\"%s\" at byte %llu", file->name, (unsigned long long)offset);
    return STATUS_CORRUPT;
}

static enum status cut_off(const struct image_file *file, struct error *error)
{
    return error_set(
        error, STATUS_CORRUPT, "\"%s\" is incomplete: it ends at byte %llu, in or before part %llu",
        file->name, (unsigned long long)file->bytes, (unsigned long long)file->index->next);
}

/* Move the index past its next piece. */
static enum status find_piece(const struct image_file *file, enum image_kind *kind,
                              struct error *error)
{
    struct piece_index *index = file->index;
    uint64_t offset = index->offset;
    struct buffer head = BUFFER_EMPTY;
    struct image_piece piece = {.size = 0};
    enum status status = image_file_read(file, offset, IMAGE_HEAD_BYTES, &head, error);

    if (status == STATUS_OK && head.size < IMAGE_HEAD_BYTES && (head.size > 0 || offset > 0)) {
        status = cut_off(file, error);
    } else if (status == STATUS_OK) {
        status = image_piece_look(buffer_slice(&head), &piece, error);
        status = status == STATUS_OK ? STATUS_OK : damaged(file, offset, error);
    }
    buffer_close(&head);
    if (status != STATUS_OK) {
        return status;
    }
    if (piece.number != index->next || (piece.kind == IMAGE_HEADER) != (index->next == 0)) {
        (void)error_set(error, STATUS_CORRUPT, "found part %llu of a snapshot instead of part %llu",
                        (unsigned long long)piece.number, (unsigned long long)index->next);
        return damaged(file, offset, error);
    }
    if (piece.size > file->bytes - offset) {
        return cut_off(file, error);
    }
    index->offset += piece.size;
    *kind = piece.kind;
    index->next++;
    if (index->next == index->n_marks * MARK_PIECES) {
        add_mark(index);
    }
    return STATUS_OK;
}

enum status image_file_piece(const struct image_file *file, uint64_t number, struct buffer *bytes,
                             struct error *error)
{
    struct piece_index *index = file->index;
    uint64_t mark = number / MARK_PIECES < index->n_marks ? number / MARK_PIECES : index->n_marks - 1;
    size_t before = bytes->size;
    enum image_kind kind;
    enum status status;
    uint64_t offset;

    CHECK(number < file->n_pieces);
    if (index->next > number || index->next < mark * MARK_PIECES) {
        index->next = mark * MARK_PIECES;
        index->offset = index->marks[mark];
    }
    do {
        offset = index->offset;
        status = find_piece(file, &kind, error);
    } while (status == STATUS_OK && index->next <= number);
    if (status != STATUS_OK) {
        return status;
    }
    status = image_file_read(file, offset, (size_t)(index->offset - offset), bytes, error);
    if (status == STATUS_OK && bytes->size - before != index->offset - offset) {
        status = error_set(error, STATUS_CORRUPT, "\"%s\" was truncated while it was being read",
                           file->name);
    }
    return status;
}

/* --- Opening --- */

static enum status find_pieces(struct image_file *file, struct error *error)
{
    enum image_kind kind = IMAGE_HEADER;
    enum status status = STATUS_OK;
    uint64_t offset;

    while (status == STATUS_OK && kind != IMAGE_TRAILER) {
        status = find_piece(file, &kind, error);
    }
    file->n_pieces = file->index->next;
    offset = file->index->offset;
    if (status == STATUS_OK && offset != file->bytes) {
        status = error_set(error, STATUS_CORRUPT,
                           "\"%s\" has unexpected data after the end of the snapshot, at byte %llu",
                           file->name, (unsigned long long)offset);
    }
    return status;
}

static enum status read_header(struct image_file *file, struct error *error)
{
    struct image_reader *reader = image_reader_open();
    struct buffer piece = BUFFER_EMPTY;
    enum status status = image_file_piece(file, 0, &piece, error);

    if (status == STATUS_OK) {
        status = image_reader_feed(reader, buffer_slice(&piece), NULL, NULL, error);
    }
    if (status == STATUS_OK) {
        file->facts = *image_reader_facts(reader);
    } else {
        (void)error_prefix(error, "\"%s\"", file->name); /* The status stays. */
    }
    buffer_close(&piece);
    image_reader_close(reader);
    return status;
}

struct image_file *image_file_of_bytes(int fd, const char *name, uint64_t bytes)
{
    struct image_file *file = memory_new_zeroed(1, sizeof *file);

    file->fd = fd;
    file->name = memory_copy_string(name);
    file->bytes = bytes;
    file->index = memory_new_zeroed(1, sizeof *file->index);
    add_mark(file->index);
    return file;
}

struct image_file *image_file_of_written(int fd, const char *name, const struct image_facts *facts,
                                         const struct image_totals *totals)
{
    struct image_file *file = image_file_of_bytes(fd, name, totals->file_bytes);

    file->facts = *facts;
    file->n_pieces = totals->blocks + 2; /* With the header and the trailer. */
    return file;
}

enum status image_file_of(int fd, const char *name, struct image_file **file, struct error *error)
{
    struct image_file *opened = image_file_of_bytes(fd, name, 0);
    enum status status = STATUS_OK;
    struct stat facts;

    if (fstat(fd, &facts) != 0) {
        status = error_set(error, status_from_errno(errno), "could not get the size of \"%s\": %s",
                           name, strerror(errno));
    } else if (!S_ISREG(facts.st_mode)) {
        status = error_set(error, STATUS_INVALID, "\"%s\" is not a file", name);
    } else {
        opened->bytes = (uint64_t)facts.st_size;
        status = find_pieces(opened, error);
    }
    if (status == STATUS_OK) {
        status = read_header(opened, error);
    }
    if (status != STATUS_OK) {
        image_file_close(opened);
        return status;
    }
    *file = opened;
    return STATUS_OK;
}

enum status image_file_open(const char *path, struct image_file **file, struct error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return error_set(error, status_from_errno(errno), "could not open \"%s\": %s", path,
                         strerror(errno));
    }
    return image_file_of(fd, path, file, error);
}

void image_file_close(struct image_file *file)
{
    if (file == NULL) {
        return;
    }
    (void)close(file->fd); /* Only read. */
    free(file->index->marks);
    free(file->index);
    free(file->name);
    free(file);
}

const struct image_facts *image_file_facts(const struct image_file *file)
{
    return &file->facts;
}

uint64_t image_file_pieces(const struct image_file *file)
{
    return file->n_pieces;
}

uint64_t image_file_bytes(const struct image_file *file)
{
    return file->bytes;
}

/* --- All of it --- */

enum status image_file_feed(const struct image_file *file, struct image_reader *reader,
                            image_record_cb cb, void *data,
                            void (*on_progress)(void *data, uint64_t bytes), struct error *error)
{
    struct buffer piece = BUFFER_EMPTY;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && image_reader_next(reader) < file->n_pieces) {
        buffer_clear(&piece);
        status = image_file_piece(file, image_reader_next(reader), &piece, error);
        if (status != STATUS_OK) {
            break;
        }
        status = image_reader_feed(reader, buffer_slice(&piece), cb, data, error);
        if (status != STATUS_OK) {
            (void)error_prefix(error, "\"%s\"", file->name); /* The status stays. */
        } else if (on_progress != NULL) {
            on_progress(data, image_reader_totals(reader)->file_bytes);
        }
    }
    buffer_close(&piece);
    return status;
}

enum status image_file_verify(const struct image_file *file, struct image_totals *totals,
                              void (*on_progress)(void *data, uint64_t bytes), void *data,
                              struct error *error)
{
    struct image_reader *reader = image_reader_open();
    enum status status = image_file_feed(file, reader, NULL, data, on_progress, error);

    if (status == STATUS_OK) {
        CHECK(image_reader_is_done(reader)); /* The last piece is a trailer: find_pieces(). */
        *totals = *image_reader_totals(reader);
    }
    image_reader_close(reader);
    return status;
}
