/* 1. The state is exported, directly or through a file without a name.
 * 2. The image is cut into segments: each becomes an object in a second file, and is created.
 * 3. The manifest is created. From then on the full is there. */
#include "storage/archive/backup/full.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/core/memory.h"
#include "base/core/wire.h"
#include "storage/snapshot/image_export.h"

#define COPY_BYTES      IMAGE_BLOCK_BYTES /* As while it is exported. */
#define CREATE_ATTEMPTS 3

enum status full_work_file(const char *directory, int *fd, struct error *error)
{
    int opened = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (opened < 0 && (errno == EOPNOTSUPP || errno == EISDIR)) { /* Not every file system can. */
        char *path = files_join(directory, "/work-XXXXXX");

        opened = mkostemp(path, O_CLOEXEC);
        if (opened >= 0) {
            (void)unlink(path); /* If it stays, it is in the way of nothing. */
        }
        free(path);
    }
    if (opened < 0) {
        return files_error("create a file in", directory, error);
    }
    *fd = opened;
    return STATUS_OK;
}

/* --- Making --- */

struct making {
    const struct full_making *options;
    struct manifest manifest;
    char directory[NAMES_BYTES];
    int image_fd;
    int object_fd;
    uint64_t segment_bytes;
    struct object_writer *writer; /* Of the manifest's last segment; NULL: that is created. */
};

static enum status tell(const struct making *making, uint64_t bytes, struct error *error)
{
    return making->options->on_progress(making->options->data, bytes, error);
}

/* Our name is taken only by an earlier attempt of ours whose outcome was not known. */
static enum status create(const struct making *making, const char *name,
                          const struct repository_content *content, struct error *error)
{
    enum status status = STATUS_UNCERTAIN;

    for (unsigned i = 0; i < CREATE_ATTEMPTS && status == STATUS_UNCERTAIN; i++) {
        status = repository_create(making->options->repository, name, content, error);
        if (status == STATUS_EXISTS && i > 0) {
            status = STATUS_OK;
        }
    }
    return status;
}

static enum status rewind_file(int fd, const char *directory, struct error *error)
{
    if (lseek(fd, 0, SEEK_SET) != 0 || ftruncate(fd, 0) != 0) {
        return files_error("use a file in", directory, error);
    }
    return STATUS_OK;
}

static enum status refuse_size(const struct making *making, struct error *error)
{
    return error_set(error, STATUS_TOO_LARGE,
                     "the state is too large for a full backup, which holds at most %" PRIu64
                     " GiB after compression: move namespaces to another cluster",
                     MANIFEST_SEGMENTS * making->segment_bytes >> 30);
}

static enum status begin_segment(struct making *making, struct error *error)
{
    struct manifest *manifest = &making->manifest;
    char name[NAMES_BYTES];
    const struct object_head head = {
        .kind = OBJECT_SEGMENT, .codec = OBJECT_PLAIN, .name = name, .facts = slice_of("", 0)};
    enum status status =
        manifest->n_segments == MANIFEST_SEGMENTS
            ? refuse_size(making, error)
            : rewind_file(making->object_fd, making->options->work_directory, error);

    if (status != STATUS_OK) {
        return status;
    }
    names_segment(making->directory, manifest->n_segments, name);
    manifest->segments[manifest->n_segments++] = (struct manifest_segment){.content_bytes = 0};
    return object_writer_open(&head, making->options->keys, making->object_fd, &making->writer,
                              error);
}

static enum status end_segment(struct making *making, struct error *error)
{
    unsigned i = making->manifest.n_segments - 1;
    struct manifest_segment *segment = &making->manifest.segments[i];
    struct repository_content content;
    char name[NAMES_BYTES];
    enum status status = object_writer_finish(making->writer, &content, error);

    object_writer_close(making->writer);
    making->writer = NULL;
    if (status != STATUS_OK) {
        return status;
    }
    segment->size_bytes = content.size_bytes;
    memcpy(segment->sha256, content.sha256, sizeof segment->sha256);
    names_segment(making->directory, i, name);
    return create(making, name, &content, error);
}

/* Move as many of @bytes to the open segment as it holds. */
static enum status fill_segment(struct making *making, struct slice *bytes, struct error *error)
{
    struct manifest_segment *segment = &making->manifest.segments[making->manifest.n_segments - 1];
    uint64_t room = making->segment_bytes - segment->content_bytes;
    size_t size = bytes->size < room ? bytes->size : (size_t)room;
    enum status status = object_writer_add(making->writer, slice_of(bytes->data, size), error);

    segment->content_bytes += size;
    *bytes = slice_from(*bytes, size);
    return status == STATUS_OK && size == room ? end_segment(making, error) : status;
}

static enum status write_segments(void *data, struct slice bytes, struct error *error)
{
    struct making *making = data;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && bytes.size > 0) {
        status = making->writer == NULL ? begin_segment(making, error)
                                        : fill_segment(making, &bytes, error);
    }
    return status;
}

static enum status on_exported(void *data, const struct image_facts *facts, uint64_t bytes,
                               struct error *error)
{
    struct making *making = data;
    uint32_t token;

    if (making->directory[0] == '\0') {
        CHECK(RAND_bytes((unsigned char *)&token, sizeof token) == 1);
        names_full_directory(making->options->base, facts->state.applied_index, token,
                             making->directory);
    }
    return tell(making, bytes, error);
}

static enum status export_state(struct making *making, struct error *error)
{
    struct image_totals totals;
    const struct image_export options = {
        .store = making->options->store,
        .cluster_id = making->options->cluster_id,
        .fd = making->image_fd,
        .write = making->options->is_direct ? write_segments : NULL,
        .on_progress = on_exported,
        .data = making,
    };
    struct manifest *manifest = &making->manifest;
    enum status status = image_export(&options, &manifest->facts, &totals, error);

    if (status != STATUS_OK) {
        return status;
    }
    store_state_hash(&manifest->facts.state, manifest->state_hash);
    manifest->image_bytes = totals.file_bytes;
    manifest->records = totals.records;
    manifest->content_bytes = totals.content_bytes;
    memcpy(manifest->digest, totals.digest, sizeof manifest->digest);
    return STATUS_OK;
}

static enum status send_image_file(struct making *making, struct error *error)
{
    const char *path = making->options->work_directory;
    struct buffer bytes = BUFFER_EMPTY;
    enum status status = STATUS_OK;

    for (uint64_t offset = 0; status == STATUS_OK && offset < making->manifest.image_bytes;
         offset += bytes.size) {
        buffer_clear(&bytes);
        status = files_read(making->image_fd, offset, COPY_BYTES, path, &bytes, error);
        if (status == STATUS_OK && bytes.size == 0) {
            status = error_set(error, STATUS_IO, "a snapshot in \"%s\" was truncated", path);
        }
        status = status == STATUS_OK ? write_segments(making, buffer_slice(&bytes), error) : status;
        status = status == STATUS_OK ? tell(making, bytes.size, error) : status;
    }
    buffer_close(&bytes);
    return status;
}

/* They may take the space that incremental backups need. Retention removes those that remain. */
static void remove_segments(const struct making *making)
{
    char name[NAMES_BYTES];
    struct error error;
    enum status status = STATUS_OK;

    for (unsigned i = 0; i < making->manifest.n_segments && status == STATUS_OK; i++) {
        names_segment(making->directory, i, name);
        status = repository_remove(making->options->repository, name, &error);
    }
}

static enum status make_manifest(struct making *making, struct error *error)
{
    struct buffer json = BUFFER_EMPTY;
    struct repository_content content = {.fd = making->object_fd};
    char name[NAMES_BYTES];
    enum status status = rewind_file(making->object_fd, making->options->work_directory, error);

    manifest_encode(&making->manifest, &json);
    names_manifest(making->directory, name);
    content.size_bytes = json.size;
    CHECK(EVP_Digest(json.data, json.size, content.sha256, NULL, EVP_sha256(), NULL) == 1);
    if (status == STATUS_OK &&
        pwrite(making->object_fd, json.data, json.size, 0) != (ssize_t)json.size) {
        status = files_error("write a manifest in", making->options->work_directory, error);
    }
    buffer_close(&json);
    return status == STATUS_OK ? create(making, name, &content, error) : status;
}

static void put_origin(const struct full_making *options, struct manifest *manifest)
{
    (void)snprintf(manifest->node, sizeof manifest->node, "%s", options->node);
    (void)snprintf(manifest->program, sizeof manifest->program, "%s", options->program);
    (void)snprintf(manifest->key, sizeof manifest->key, "%s",
                   options->keys == NULL ? "" : master_keys_current(options->keys));
    manifest->created_ms = options->now_ms;
}

static enum status make(struct making *making, struct error *error)
{
    enum status status;

    if (making->options->expected_bytes > MANIFEST_SEGMENTS * making->segment_bytes) {
        return refuse_size(making, error);
    }
    making->manifest.segments = memory_new(MANIFEST_SEGMENTS * sizeof *making->manifest.segments);
    put_origin(making->options, &making->manifest);
    status = export_state(making, error);
    if (status == STATUS_OK && !making->options->is_direct) {
        status = send_image_file(making, error);
    }
    if (status == STATUS_OK && making->writer != NULL) {
        status = end_segment(making, error);
    }
    object_writer_close(making->writer);
    /* After other failures, a server is probably unreachable. */
    if (status == STATUS_DISK_FULL || status == STATUS_CORRUPT || status == STATUS_TOO_LARGE ||
        (status != STATUS_OK && repository_path(making->options->repository) != NULL)) {
        remove_segments(making);
    }
    return status == STATUS_OK ? make_manifest(making, error) : status;
}

enum status full_create(const struct full_making *options, struct manifest *manifest,
                        char directory[NAMES_BYTES], struct error *error)
{
    struct making making = {.options = options, .image_fd = -1, .object_fd = -1};
    enum status status = full_work_file(options->work_directory, &making.object_fd, error);

    making.segment_bytes =
        options->segment_bytes == 0 ? OBJECT_CONTENT_BYTES : options->segment_bytes;
    if (status == STATUS_OK && !options->is_direct) {
        status = full_work_file(options->work_directory, &making.image_fd, error);
    }
    if (status == STATUS_OK) {
        status = make(&making, error);
    }
    if (making.image_fd >= 0) {
        (void)close(making.image_fd); /* It is gone now. */
    }
    if (making.object_fd >= 0) {
        (void)close(making.object_fd); /* The same. */
    }
    if (status != STATUS_OK) {
        manifest_close(&making.manifest);
        return status;
    }
    *manifest = making.manifest;
    memcpy(directory, making.directory, sizeof making.directory);
    return STATUS_OK;
}

/* --- Reading --- */

enum status full_manifest(struct repository *repository, const char *directory,
                          struct manifest *manifest, struct error *error)
{
    struct buffer json = BUFFER_EMPTY;
    struct names_parsed parsed;
    char name[NAMES_BYTES];
    enum status status;

    names_manifest(directory, name);
    status = repository_read(repository, name, 0, MANIFEST_BYTES, &json, error);
    if (status == STATUS_OK) {
        status = manifest_decode(buffer_slice(&json), manifest, error);
        if (status != STATUS_OK) {
            status = error_prefix(error, "\"%s\" in %s", name, repository_url(repository));
        }
    }
    buffer_close(&json);
    if (status != STATUS_OK) {
        return status;
    }
    if (!names_parse(name, &parsed) || parsed.index != manifest->facts.state.applied_index ||
        strncmp(name, manifest->facts.cluster_id, NAMES_CLUSTER_BYTES) != 0) {
        manifest_close(manifest);
        return error_set(error, STATUS_CORRUPT,
                         "\"%s\" in %s is the manifest of another full backup", name,
                         repository_url(repository));
    }
    return STATUS_OK;
}

enum status full_read(struct repository *repository, const char *directory,
                      const struct manifest *manifest, const struct master_keys *keys,
                      object_content_cb cb, void *data, struct error *error)
{
    return full_read_from(repository, directory, manifest, keys, 0, cb, data, error);
}

enum status full_read_from(struct repository *repository, const char *directory,
                           const struct manifest *manifest, const struct master_keys *keys,
                           unsigned first, object_content_cb cb, void *data, struct error *error)
{
    char name[NAMES_BYTES];
    struct object_reading reading = {.repository = repository,
                                     .name = name,
                                     .kind = OBJECT_SEGMENT,
                                     .keys = keys,
                                     .on_content = cb,
                                     .data = data};
    enum status status = STATUS_OK;

    for (unsigned i = first; i < manifest->n_segments && status == STATUS_OK; i++) {
        names_segment(directory, i, name);
        reading.sha256 = manifest->segments[i].sha256;
        status = object_read(&reading, error);
        if (status == STATUS_NOT_FOUND) {
            status = error_prefix(error, "could not read a segment of the full backup");
        }
    }
    return status;
}
