/* All numbers are little-endian, and "bytes" is a u32 size followed by the data:
 *
 *   change    u8 kind, bytes name, u64 time, bytes command
 *   transfer  bytes namespace, session id, former and new user, u64 time, bytes cluster id and URL
 *   point     u64 index, u64 time, u64[2] hash
 *   file      u64 XXH3-64 of the rest, bytes version of the program, bytes cluster id, the restored
 *             point, the point read, u32 number of gaps, u64 first and last index of each, bytes
 *             transfers, changes
 *
 * The file is overwritten in place and not synced. If that is cut off, its checksum is wrong. */
#include "storage/archive/restore/later.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <xxhash.h>

#include "base/core/memory.h"
#include "base/core/version.h"
#include "base/core/wire.h"
#include "base/os/files.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/entry.h"
#include "storage/state/view.h"

struct later later_begin(struct store *store, const char *cluster_id,
                         const struct later_point *restored)
{
    struct later later = {.store = store, .restored = *restored, .read = *restored};

    memcpy(later.cluster_id, cluster_id, NAMES_CLUSTER_BYTES);
    return later;
}

struct later later_begin_successor(const struct later *first, const char *cluster_id)
{
    struct later later = later_begin(first->store, cluster_id,
                                     &(struct later_point){.time_ms = first->restored.time_ms});

    later.is_successor = true;
    return later;
}

void later_close(struct later *later)
{
    buffer_close(&later->changes);
    buffer_close(&later->transfers);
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

static void add_change(struct later *later, struct slice ns, struct operation *operation,
                       const struct later_change *change)
{
    struct buffer bytes = BUFFER_EMPTY;

    command_encode(&(struct command){.ns = ns, .n_operations = 1, .operations = operation}, &bytes);
    wire_put_u8(&later->changes, (uint8_t)change->kind);
    wire_put_bytes(&later->changes, change->name);
    wire_put_u64(&later->changes, change->time_ms);
    wire_put_bytes(&later->changes, buffer_slice(&bytes));
    buffer_close(&bytes);
}

/* A PUT cannot replace a session's user, but it can remove it, or set the first one. */
static bool may_transfer(const struct operation *operation)
{
    const bool may_update =
        operation->kind == OPERATION_SESSION_PATCH ||
        (operation->kind == OPERATION_SESSION_PUT && !operation->session.server_made_id &&
         operation->preconditions.if_none_match.kind != CONDITION_ANY);

    return may_update && operation->session.fields.user_id.kind != FIELD_ABSENT;
}

/* Most such requests create a session or repeat its user. Keeping them would exhaust the memory. */
static enum status add_transfer(struct later *later, struct view *view,
                                const struct namespace_row *ns,
                                const struct session_operation *session, uint64_t time_ms)
{
    const struct text_field *field = &session->fields.user_id;
    const struct slice to_user = field->kind == FIELD_SET ? field->value : slice_of(NULL, 0);
    struct session_row row;
    const enum status status = view_session(view, ns->id, session->id, &row);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND || status == STATUS_CLOSED ? STATUS_OK : status;
    }
    if (!slice_equals(row.user_id, to_user)) {
        wire_put_bytes(&later->transfers, ns->name);
        wire_put_bytes(&later->transfers, session->id);
        wire_put_bytes(&later->transfers, row.user_id);
        wire_put_bytes(&later->transfers, to_user);
        wire_put_u64(&later->transfers, time_ms);
        wire_put_bytes(&later->transfers, slice_of_string(later->cluster_id));
        wire_put_bytes(&later->transfers, slice_of_string(later->url == NULL ? "" : later->url));
    }
    return STATUS_OK;
}

/* Return STATUS_OK if the cluster only sent a stored response to @command, or STATUS_NOT_FOUND. */
static enum status find_response(struct view *view, const struct namespace_row *ns,
                                 const struct command *command, uint64_t time_ms)
{
    struct execution execution = {.txn = view->txn, .ns = *ns, .now_ms = time_ms};
    struct idempotency_slot slot = {.name_size = 0};
    struct idempotency_record record;

    return command->idempotency_key.size == 0
               ? STATUS_NOT_FOUND
               : idempotency_look(&execution, command, &slot, &record);
}

static enum status add_operations(struct later *later, struct view *view,
                                  const struct command *command, uint64_t time_ms)
{
    struct namespace_row ns = {.id = 0};
    enum status status = command->ns.size == 0 ? STATUS_OK : view_namespace(view, command->ns, &ns);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = find_response(view, &ns, command, time_ms);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    status = STATUS_OK;
    for (uint32_t i = 0; i < command->n_operations && status == STATUS_OK; i++) {
        struct operation *operation = &command->operations[i];
        struct later_change change;

        if (classify(command->ns, operation, &change)) {
            change.time_ms = time_ms;
            add_change(later, command->ns, operation, &change);
        } else if (may_transfer(operation)) {
            status = add_transfer(later, view, &ns, &operation->session, time_ms);
        }
    }
    return status;
}

static bool is_relevant(const struct command *command)
{
    struct later_change change;

    for (uint32_t i = 0; i < command->n_operations; i++) {
        if (classify(command->ns, &command->operations[i], &change) ||
            may_transfer(&command->operations[i])) {
            return true;
        }
    }
    return false;
}

enum status later_add(struct later *later, const struct command *command, uint64_t time_ms,
                      struct error *error)
{
    struct view view = {.txn = NULL};
    enum status status;

    if (!is_relevant(command)) {
        return STATUS_OK;
    }
    status = view_begin(later->store, &view, error);
    if (status == STATUS_OK) {
        status = add_operations(later, &view, command, time_ms);
        view_end(&view);
    }
    view_close(&view);
    /* Callers must not mistake this for a damaged backup or log, which they would skip. */
    return status == STATUS_OK
               ? STATUS_OK
               : error_set(error, STATUS_IO, "could not read the restored state: %s",
                           status_text(status));
}

static enum status add_bundle(struct later *later, struct bundle *bundle, uint64_t time_ms,
                              struct error *error)
{
    enum status status = STATUS_OK;
    struct command command;
    struct slice bytes;

    /* Only the bundles that a restore has made come from no node. */
    if (later->is_successor && (bundle->origin == 0 || time_ms <= later->restored.time_ms)) {
        return STATUS_OK;
    }
    while (status == STATUS_OK && bundle_next_command(&bundle->commands, &bytes)) {
        if (command_decode(bytes, &command, error) != STATUS_OK) {
            return STATUS_UNSUPPORTED;
        }
        status = later_add(later, &command, time_ms, error);
        command_close(&command);
    }
    return status;
}

enum status later_add_entry(struct later *later, struct slice bytes, uint64_t time_ms,
                            struct error *error)
{
    const size_t changes_size = later->changes.size;
    const size_t transfers_size = later->transfers.size;
    struct entry entry;
    struct bundle bundle;
    enum status status = STATUS_OK;

    if (entry_decode(bytes, &entry, error) != STATUS_OK) {
        return STATUS_UNSUPPORTED;
    }
    while (status == STATUS_OK && entry_next_bundle(&entry.bundles, &bundle)) {
        status = add_bundle(later, &bundle, time_ms, error);
    }
    if (status != STATUS_OK) {
        later->changes.size = changes_size;
        later->transfers.size = transfers_size;
    }
    return status;
}

void later_add_all(struct later *later, const struct later *other)
{
    buffer_append_slice(&later->changes, buffer_slice(&other->changes));
    buffer_append_slice(&later->transfers, buffer_slice(&other->transfers));
}

/* --- Gaps --- */

void later_add_gap(struct later *later, uint64_t first_index, uint64_t last_index)
{
    struct later_gap *last = later->n_gaps == 0 ? NULL : &later->gaps[later->n_gaps - 1];

    if (last != NULL && last->last_index >= first_index - 1) {
        last->last_index = last_index > last->last_index ? last_index : last->last_index;
        return;
    }
    later->gaps = memory_resize(later->gaps, (later->n_gaps + 1) * sizeof *later->gaps);
    later->gaps[later->n_gaps++] = (struct later_gap){first_index, last_index};
}

bool later_lacks(const struct later *later, uint64_t index)
{
    for (size_t i = 0; i < later->n_gaps; i++) {
        if (later->gaps[i].first_index <= index && index <= later->gaps[i].last_index) {
            return true;
        }
    }
    return index > later->read.index;
}

void later_fill_gaps(struct later *later, uint64_t first_index, uint64_t last_index)
{
    struct later_gap *gaps = later->gaps;
    const size_t n = later->n_gaps;

    later->gaps = NULL;
    later->n_gaps = 0;
    for (size_t i = 0; i < n; i++) {
        const struct later_gap gap = gaps[i];

        if (gap.first_index < first_index) {
            later_add_gap(later, gap.first_index,
                          gap.last_index < first_index ? gap.last_index : first_index - 1);
        }
        if (gap.last_index > last_index) {
            later_add_gap(later, gap.first_index > last_index ? gap.first_index : last_index + 1,
                          gap.last_index);
        }
    }
    free(gaps);
}

void later_report_gaps(const struct later *later, void (*on_gap)(void *data, const char *warning),
                       void *data)
{
    char warning[ERROR_MAX_TEXT];

    for (size_t i = 0; i < later->n_gaps; i++) {
        const struct later_gap *gap = &later->gaps[i];
        char end[32] = "on, if there are any,";

        /* Neither text can be truncated. */
        if (gap->last_index != UINT64_MAX) {
            (void)snprintf(end, sizeof end, "to %" PRIu64, gap->last_index);
        }
        (void)snprintf(warning, sizeof warning,
                       "in cluster %s, the log entries from %" PRIu64
                       " %s are missing or unreadable. If they erased a user or revoked a token, "
                       "you must do that again yourself",
                       later->cluster_id, gap->first_index, end);
        on_gap(data, warning);
    }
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

static bool next_transfer(struct wire_reader *reader, struct later_transfer *transfer)
{
    transfer->ns = wire_get_bytes(reader);
    transfer->session_id = wire_get_bytes(reader);
    transfer->from_user = wire_get_bytes(reader);
    transfer->to_user = wire_get_bytes(reader);
    transfer->time_ms = wire_get_u64(reader);
    transfer->cluster_id = wire_get_bytes(reader);
    transfer->url = wire_get_bytes(reader);
    return !reader->failed;
}

static int compare_transfers(const void *first, const void *second)
{
    const struct later_transfer *a = first;
    const struct later_transfer *b = second;
    int order = slice_compare(a->ns, b->ns);

    order = order != 0 ? order : slice_compare(a->session_id, b->session_id);
    return order != 0 ? order : (a->time_ms > b->time_ms) - (a->time_ms < b->time_ms);
}

struct later_transfer *later_list_transfers(const struct later *later, size_t *n)
{
    struct wire_reader reader = wire_reader_of(buffer_slice(&later->transfers));
    struct later_transfer *transfers;
    struct later_transfer transfer;

    *n = 0;
    while (next_transfer(&reader, &transfer)) {
        ++*n;
    }
    transfers = memory_new_zeroed(*n + 1, sizeof *transfers);
    reader = wire_reader_of(buffer_slice(&later->transfers));
    for (size_t i = 0; i < *n; i++) {
        CHECK(next_transfer(&reader, &transfers[i]));
    }
    qsort(transfers, *n, sizeof *transfers, compare_transfers);
    return transfers;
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
    wire_put_bytes(bytes, buffer_slice(&later->transfers));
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
    buffer_append_slice(&later->transfers, wire_get_bytes(&reader));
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
