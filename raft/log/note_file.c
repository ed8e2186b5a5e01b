#include "raft/log/note_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/wire.h"
#include "base/os/files.h"

#define FRAME_BYTES 12U /* Bytes around a record: its size and its checksum. */
#define FILE_MODE   0600

static enum status decode(struct slice bytes, const char *path, struct buffer *record,
                          struct error *error)
{
    struct wire_reader reader = wire_reader_of(bytes);
    const uint32_t size = wire_get_u32(&reader);
    const struct slice found = wire_get_raw(&reader, size);
    const uint64_t checksum = wire_get_u64(&reader);

    /* An empty or zeroed file means that a crash interrupted the first write. */
    if (bytes.size == 0 || (!reader.failed && size == 0 && checksum == 0)) {
        return error_set(error, STATUS_NOT_FOUND, "\"%s\" is empty", path);
    }
    if (reader.failed || checksum != XXH3_64bits(bytes.data, sizeof size + size)) {
        return error_set(error, STATUS_CORRUPT, "\"%s\" has a wrong checksum", path);
    }
    buffer_append_slice(record, found);
    return STATUS_OK;
}

enum status note_file_read(const char *path, struct buffer *record, struct error *error)
{
    struct buffer bytes = BUFFER_EMPTY;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum status status;

    if (fd < 0) {
        return files_error("open", path, error);
    }
    status = files_read(fd, 0, NOTE_FILE_BYTES + FRAME_BYTES, path, &bytes, error);
    (void)close(fd); /* Nothing was written. */
    if (status == STATUS_OK) {
        status = decode(buffer_slice(&bytes), path, record, error);
    }
    buffer_close(&bytes);
    return status;
}

enum status note_file_write(const char *path, struct slice record, struct error *error)
{
    const uint32_t size = htole32((uint32_t)record.size);
    uint8_t bytes[NOTE_FILE_BYTES + FRAME_BYTES];
    uint64_t checksum;
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    const bool is_new = fd < 0 && errno == ENOENT;
    enum status status;

    CHECK(record.size <= NOTE_FILE_BYTES);
    if (is_new) {
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, FILE_MODE);
    }
    if (fd < 0) {
        return files_error("open", path, error);
    }
    memcpy(bytes, &size, sizeof size);
    memcpy(bytes + sizeof size, record.data, record.size);
    checksum = htole64(XXH3_64bits(bytes, sizeof size + record.size));
    memcpy(bytes + sizeof size + record.size, &checksum, sizeof checksum);
    status = files_write(fd, slice_of(bytes, record.size + FRAME_BYTES), path, error);
    if (status == STATUS_OK && fdatasync(fd) != 0) {
        status = files_error("sync", path, error);
    }
    (void)close(fd); /* fdatasync() has already reported any write error. */
    return status == STATUS_OK && is_new ? files_sync_parent(path, error) : status;
}
