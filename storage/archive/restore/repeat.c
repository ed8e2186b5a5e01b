#include "storage/archive/restore/repeat.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/timestamp.h"
#include "storage/archive/restore/revocation.h"
#include "storage/schema/entry.h"
#include "storage/schema/feature.h"

/* --- Bundles --- */

static size_t size_in_bundle(const struct buffer *command)
{
    return command->size == 0 ? 0 : sizeof(uint32_t) + command->size;
}

static bool has_room(const struct repeat *repeat, size_t size)
{
    return repeat->n_entries > repeat->n_revoking &&
           ENTRY_HEADER_BYTES + repeat->entries[repeat->n_entries - 1].size + size <=
               LIMIT_ENTRY_BYTES;
}

/* Make sure that the last bundle has room for @size more bytes. */
static void make_room(struct repeat *repeat, size_t size)
{
    struct buffer *bundle;

    if (has_room(repeat, size)) {
        return;
    }
    repeat->entries = memory_resize(repeat->entries, (repeat->n_entries + 1) * sizeof *bundle);
    bundle = &repeat->entries[repeat->n_entries++];
    *bundle = BUFFER_EMPTY;
    /* No node has collected it, so none waits for its results. */
    (void)bundle_begin(bundle, 0, 0, repeat->n_entries);
    repeat->n_commands = 0;
}

/* An empty @command is ignored. */
static void add_command(struct repeat *repeat, const struct buffer *command)
{
    struct buffer *bundle = &repeat->entries[repeat->n_entries - 1];

    if (command->size > 0) {
        CHECK(has_room(repeat, size_in_bundle(command)));
        bundle_add_command(bundle, buffer_slice(command));
        bundle_finish(bundle, 0, ++repeat->n_commands);
    }
}

/* --- Tokens and issuers --- */

static enum status add_revocation(struct repeat *repeat, struct view *view,
                                  const struct later_change *changes, size_t n)
{
    struct revocation revocation = {.command = BUFFER_EMPTY};
    const enum status status = changes->kind == LATER_TOKEN
                                   ? revocation_of_token(view, changes, n, &revocation)
                                   : revocation_of_issuer(view, changes, n, &revocation);

    if (revocation.command.size > 0) {
        make_room(repeat, size_in_bundle(&revocation.command));
        add_command(repeat, &revocation.command);
        buffer_append_format(&repeat->description, "  %.*s\n", (int)revocation.description.size,
                             (const char *)revocation.description.data);
        repeat->n_revocations++;
    }
    buffer_close(&revocation.command);
    buffer_close(&revocation.description);
    return status;
}

/* --- Erasures --- */

static void encode_mode(struct slice ns, enum namespace_mode mode, struct buffer *bytes)
{
    struct operation operation = {.kind = OPERATION_NAMESPACE_PATCH,
                                  .ns = {.name = ns, .has_mode = true, .mode = mode}};

    command_encode(&(struct command){.n_operations = 1, .operations = &operation}, bytes);
}

static void encode_erasure(const struct later_change *change, struct buffer *bytes)
{
    struct operation operation = {.kind = OPERATION_USER_ERASE,
                                  .erasure = later_operation(change).erasure};

    buffer_clear(bytes);
    command_encode(
        &(struct command){.ns = change->name, .n_operations = 1, .operations = &operation}, bytes);
}

/* A read-only namespace rejects erasures. So each entry opens it, and closes it again before any
 * client can write. */
static void add_erasure_commands(struct repeat *repeat, const struct later_change *changes,
                                 size_t n, bool is_read_only)
{
    struct buffer opening = BUFFER_EMPTY;
    struct buffer closing = BUFFER_EMPTY;
    struct buffer erasure = BUFFER_EMPTY;

    if (is_read_only) {
        encode_mode(changes->name, NAMESPACE_OPEN, &opening);
        encode_mode(changes->name, NAMESPACE_READ_ONLY, &closing);
    }
    for (size_t i = 0; i < n; i++) {
        size_t size;

        encode_erasure(&changes[i], &erasure);
        size = size_in_bundle(&erasure) + size_in_bundle(&closing);
        if (i == 0 || !has_room(repeat, size)) {
            if (i > 0) {
                add_command(repeat, &closing);
            }
            make_room(repeat, size_in_bundle(&opening) + size);
            add_command(repeat, &opening);
        }
        add_command(repeat, &erasure);
    }
    add_command(repeat, &closing);
    buffer_close(&opening);
    buffer_close(&closing);
    buffer_close(&erasure);
}

static void describe_erasures(const struct later_change *changes, size_t n, struct buffer *text)
{
    char first[TIMESTAMP_BYTES];
    char last[TIMESTAMP_BYTES];

    timestamp_format(changes[0].time_ms, first);
    timestamp_format(changes[n - 1].time_ms, last);
    buffer_append_format(text, "  namespace \"%.*s\" had ", (int)changes->name.size,
                         (const char *)changes->name.data);
    if (n == 1) {
        buffer_append_format(text, "1 erasure of a user at %s", first);
    } else {
        buffer_append_format(text, "%zu erasures of users from %s to %s", n, first, last);
    }
}

static enum status add_erasures(struct repeat *repeat, struct view *view,
                                const struct later_change *changes, size_t n)
{
    struct namespace_row row;
    const enum status status = view_namespace(view, changes->name, &row);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (changes[n - 1].time_ms > repeat->erased_ms) {
        repeat->erased_ms = changes[n - 1].time_ms;
    }
    describe_erasures(changes, n, &repeat->description);
    if (row.mode == NAMESPACE_IMPORTING) {
        buffer_append_string(&repeat->description,
                             "; its import is unfinished at the restored point, so cancel that, or "
                             "erase them yourself after it");
    } else {
        add_erasure_commands(repeat, changes, n, row.mode == NAMESPACE_READ_ONLY);
    }
    buffer_append_byte(&repeat->description, '\n');
    repeat->n_erasures += n;
    return STATUS_OK;
}

/* --- The entries --- */

static enum status add_changes(struct repeat *repeat, const struct later *later, struct view *view)
{
    size_t n;
    struct later_change *changes = later_list(later, &n);
    enum status status = STATUS_OK;

    for (size_t i = 0, alike; i < n && status == STATUS_OK; i += alike) {
        alike = later_count_alike(&changes[i], n - i);
        if (changes[i].kind == LATER_ERASURE && !repeat->with_erased) {
            if (repeat->n_erasures == 0) {
                repeat->n_revoking = repeat->n_entries;
            }
            status = add_erasures(repeat, view, &changes[i], alike);
        } else if (changes[i].kind != LATER_ERASURE && !repeat->with_revoked) {
            status = add_revocation(repeat, view, &changes[i], alike);
        }
    }
    free(changes);
    return status;
}

enum status repeat_plan(struct repeat *repeat, const struct later *later, struct error *error)
{
    struct view view = {.txn = NULL};
    enum status status = view_begin(later->store, &view, error);

    if (status != STATUS_OK) {
        view_close(&view);
        return status;
    }
    repeat->time_ms = view.state->time_ms;
    status = feature_level_read(view.txn, &repeat->feature_level);
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = add_changes(repeat, later, &view);
    }
    view_end(&view);
    view_close(&view);
    return status == STATUS_OK
               ? STATUS_OK
               : error_set(error, status, "could not read the state: %s", status_text(status));
}

/* An import compares its source's time with that of each erasure, so an erasure must not seem
 * earlier than its original. But a wrong clock may be the reason for the restore. */
static uint64_t time_of_erasures(const struct repeat *repeat, uint64_t wall_ms)
{
    const uint64_t time_ms = repeat->erased_ms < wall_ms ? repeat->erased_ms : wall_ms;

    return time_ms > repeat->time_ms ? time_ms : repeat->time_ms;
}

void repeat_seal(struct repeat *repeat, uint64_t index, uint64_t term, uint64_t wall_ms)
{
    /* Erasures, tokens and issuers came with one level, to which rebase() raises an older state. */
    const unsigned least = operation_type(OPERATION_USER_ERASE)->level;
    const unsigned level = repeat->feature_level > least ? repeat->feature_level : least;

    for (size_t i = 0; i < repeat->n_entries; i++) {
        struct buffer bundle = buffer_take(&repeat->entries[i]);
        struct buffer *entry = &repeat->entries[i];

        entry_begin(entry, level, 0, term,
                    i < repeat->n_revoking ? repeat->time_ms : time_of_erasures(repeat, wall_ms));
        entry_set_index(entry, index + 1 + i);
        entry_add_bundle(entry, buffer_slice(&bundle));
        entry_finish(entry);
        buffer_close(&bundle);
    }
}

void repeat_close(struct repeat *repeat)
{
    for (size_t i = 0; i < repeat->n_entries; i++) {
        buffer_close(&repeat->entries[i]);
    }
    free(repeat->entries);
    buffer_close(&repeat->description);
}
