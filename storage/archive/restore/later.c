/* All numbers are little-endian, and "bytes" is a u32 size followed by the data:
 *
 *   change  u8 kind, bytes name, u64 time, bytes command
 *   point   u64 index, u64 time, u64[2] hash
 *   file    u64 XXH3-64 of the rest, bytes version of the program, bytes cluster id, the restored
 *           point, the point read, u32 number of gaps, u64 first and last index of each, changes
 *
 * The file is overwritten in place and not synced. If that is cut off, its checksum is wrong. */
#include "storage/archive/restore/later.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/core/memory.h"
#include "base/core/version.h"
#include "base/core/wire.h"
#include "base/os/files.h"

struct later later_begin(const char *cluster_id, const struct later_point *restored)
{
    struct later later = {.restored = *restored, .read = *restored};

    memcpy(later.cluster_id, cluster_id, NAMES_CLUSTER_BYTES);
    return later;
}

void later_close(struct later *later)
{
    buffer_close(&later->changes);
    free(later->gaps);
    later->gaps = NULL;
    later->n_gaps = 0;
}

bool later_is_same_point(const struct later_point *a, const struct later_point *b)
{
    return a->index == b->index && a->time_ms == b->time_ms &&
           memcmp(a->hash, b->hash, sizeof a->hash) == 0;
}

/* --- Adding --- */

static bool classify(struct slice ns, const struct operation *operation,
                     struct later_change *change)
{
    switch (operation->kind) {
    case OPERATION_TOKEN_PUT:
    case OPERATION_TOKEN_PATCH:
    case OPERATION_TOKEN_DELETE:
        *change = (struct later_change){.kind = LATER_TOKEN, .name = operation->token.name};
        return true;
    case OPERATION_ISSUER_PUT:
    case OPERATION_ISSUER_PATCH:
    case OPERATION_ISSUER_DELETE:
        *change = (struct later_change){.kind = LATER_ISSUER, .name = operation->issuer.name};
        return true;
    case OPERATION_USER_ERASE:
        *change = (struct later_change){.kind = LATER_ERASURE, .name = ns};
        return true;
    default:
        return false;
    }
}

void later_add(struct later *later, const struct command *command, uint64_t time_ms)
{
    for (uint32_t i = 0; i < command->n_operations; i++) {
        struct operation *operation = &command->operations[i];
        struct buffer bytes = BUFFER_EMPTY;
        struct later_change change;

        if (!classify(command->ns, operation, &change)) {
            continue;
        }
        command_encode(
            &(struct command){.ns = command->ns, .n_operations = 1, .operations = operation},
            &bytes);
        wire_put_u8(&later->changes, (uint8_t)change.kind);
        wire_put_bytes(&later->changes, change.name);
        wire_put_u64(&later->changes, time_ms);
        wire_put_bytes(&later->changes, buffer_slice(&bytes));
        buffer_close(&bytes);
    }
}

void later_add_gap(struct later *later, uint64_t first_index, uint64_t last_index)
{
    if (later->n_gaps > 0 && later->gaps[later->n_gaps - 1].last_index == first_index - 1) {
        later->gaps[later->n_gaps - 1].last_index = last_index;
        return;
    }
    later->gaps = memory_resize(later->gaps, (later->n_gaps + 1) * sizeof *later->gaps);
    later->gaps[later->n_gaps++] = (struct later_gap){first_index, last_index};
}

/* --- Listing --- */

static bool next_change(struct wire_reader *reader, struct later_change *change)
{
    change->kind = (enum later_kind)wire_get_u8(reader);
    change->name = wire_get_bytes(reader);
    change->time_ms = wire_get_u64(reader);
    change->command = wire_get_bytes(reader);
    return !reader->failed;
}

static int compare_subjects(const struct later_change *a, const struct later_change *b)
{
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : slice_compare(a->name, b->name);
}

static int compare_changes(const void *first, const void *second)
{
    const struct later_change *a = first;
    const struct later_change *b = second;
    const int order = compare_subjects(a, b);

    if (order != 0) {
        return order;
    }
    return a->time_ms != b->time_ms ? (a->time_ms > b->time_ms) - (a->time_ms < b->time_ms)
                                    : slice_compare(a->command, b->command);
}

struct later_change *later_list(const struct later *later, size_t *n)
{
    struct wire_reader reader = wire_reader_of(buffer_slice(&later->changes));
    struct later_change *changes;
    struct later_change change;

    *n = 0;
    while (next_change(&reader, &change)) {
        ++*n;
    }
    changes = memory_new_zeroed(*n + 1, sizeof *changes);
    reader = wire_reader_of(buffer_slice(&later->changes));
    for (size_t i = 0; i < *n; i++) {
        CHECK(next_change(&reader, &changes[i]));
    }
    qsort(changes, *n, sizeof *changes, compare_changes);
    return changes;
}

size_t later_count_alike(const struct later_change *changes, size_t n)
{
    size_t count = 1;

    while (count < n && compare_subjects(&changes[0], &changes[count]) == 0) {
        count++;
    }
    return count;
}

struct operation later_operation(const struct later_change *change)
{
    struct operation operation;
    struct command command;

    CHECK(command_decode(change->command, &command, NULL) == STATUS_OK);
    operation = command.operations[0]; /* These kinds own no memory. */
    command_close(&command);
    return operation;
}

/* --- The file --- */

static void put_point(struct buffer *bytes, const struct later_point *point)
{
    wire_put_u64(bytes, point->index);
    wire_put_u64(bytes, point->time_ms);
    wire_put_u64(bytes, point->hash[0]);
    wire_put_u64(bytes, point->hash[1]);
}

static void get_point(struct wire_reader *reader, struct later_point *point)
{
    point->index = wire_get_u64(reader);
    point->time_ms = wire_get_u64(reader);
    point->hash[0] = wire_get_u64(reader);
    point->hash[1] = wire_get_u64(reader);
}

static void encode(const struct later *later, struct buffer *bytes)
{
    wire_put_u64(bytes, 0);
    wire_put_bytes(bytes, slice_of_string(version_with_commit));
    wire_put_bytes(bytes, slice_of_string(later->cluster_id));
    put_point(bytes, &later->restored);
    put_point(bytes, &later->read);
    wire_put_u32(bytes, (uint32_t)later->n_gaps);
    for (size_t i = 0; i < later->n_gaps; i++) {
        wire_put_u64(bytes, later->gaps[i].first_index);
        wire_put_u64(bytes, later->gaps[i].last_index);
    }
    buffer_append_slice(bytes, buffer_slice(&later->changes));
    wire_set_u64(bytes, 0,
                 XXH3_64bits(bytes->data + sizeof(uint64_t), bytes->size - sizeof(uint64_t)));
}

static void decode_if_valid(struct slice bytes, struct later *later)
{
    struct wire_reader reader = wire_reader_of(bytes);
    const uint64_t checksum = wire_get_u64(&reader);
    struct later_point restored;

    if (checksum != XXH3_64bits(reader.rest.data, reader.rest.size) ||
        !slice_equals_string(wire_get_bytes(&reader), version_with_commit) ||
        !slice_equals_string(wire_get_bytes(&reader), later->cluster_id)) {
        return;
    }
    get_point(&reader, &restored);
    if (!later_is_same_point(&restored, &later->restored)) {
        return;
    }
    get_point(&reader, &later->read);
    for (uint32_t n = wire_get_u32(&reader); n > 0 && !reader.failed; n--) {
        const uint64_t first_index = wire_get_u64(&reader);

        later_add_gap(later, first_index, wire_get_u64(&reader));
    }
    buffer_append_slice(&later->changes, reader.rest);
}

enum status later_save(const struct later *later, const char *path, struct error *error)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct buffer bytes = BUFFER_EMPTY;
    enum status status;

    if (fd < 0) {
        return files_error("create", path, error);
    }
    encode(later, &bytes);
    status = files_write(fd, buffer_slice(&bytes), path, error);
    if (close(fd) != 0 && status == STATUS_OK) {
        status = files_error("write", path, error);
    }
    buffer_close(&bytes);
    return status;
}

enum status later_load(struct later *later, const char *path, struct error *error)
{
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    struct buffer bytes = BUFFER_EMPTY;
    struct stat facts;
    enum status status;

    if (fd < 0) {
        return errno == ENOENT ? STATUS_OK : files_error("open", path, error);
    }
    status = fstat(fd, &facts) == 0 ? files_read(fd, 0, (size_t)facts.st_size, path, &bytes, error)
                                    : files_error("read", path, error);
    (void)close(fd); /* Nothing was written. */
    if (status == STATUS_OK) {
        decode_if_valid(buffer_slice(&bytes), later);
    }
    buffer_close(&bytes);
    return status;
}

enum status later_remove(const char *path, struct error *error)
{
    if (unlink(path) == 0) {
        return files_sync_parent(path, error);
    }
    return errno == ENOENT ? STATUS_OK : files_error("remove", path, error);
}
