#include "raft/recovery/offline_members.h"

#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "storage/schema/command.h"
#include "storage/state/view.h"

static bool is_removed(const struct offline_members *members, uint64_t id)
{
    for (size_t i = 0; i < members->n_removed; i++) {
        if (members->removed[i] == id) {
            return true;
        }
    }
    return false;
}

const struct identity_member *offline_members_find(const struct offline_members *members,
                                                   uint64_t id)
{
    for (unsigned i = 0; i < members->n; i++) {
        if (members->list[i].id == id) {
            return &members->list[i];
        }
    }
    return NULL;
}

/* Find or add the slot of member @id. Returns NULL if it was removed, or the list is full. */
static struct identity_member *place_of(struct offline_members *members, uint64_t id)
{
    for (unsigned i = 0; i < members->n; i++) {
        if (members->list[i].id == id) {
            return &members->list[i];
        }
    }
    return is_removed(members, id) || members->n == LIMIT_MEMBERS ? NULL
                                                                  : &members->list[members->n++];
}

static void copy_text(char *to, size_t size, struct slice text)
{
    size_t n = text.size < size ? text.size : size - 1; /* Stored values always fit. */

    if (n > 0) {
        memcpy(to, text.data, n);
    }
    to[n] = '\0';
}

static void put(struct offline_members *members, uint64_t id, struct slice name,
                struct slice peer_address, struct slice api_address)
{
    struct identity_member *member = place_of(members, id);

    if (member != NULL) {
        member->id = id;
        copy_text(member->name, sizeof member->name, name);
        copy_text(member->peer_address, sizeof member->peer_address, peer_address);
        copy_text(member->api_address, sizeof member->api_address, api_address);
    }
}

static void take_away(struct offline_members *members, uint64_t id)
{
    members->removed =
        memory_resize(members->removed, (members->n_removed + 1) * sizeof *members->removed);
    members->removed[members->n_removed++] = id;
    for (unsigned i = 0; i < members->n; i++) {
        if (members->list[i].id == id) {
            memmove(&members->list[i], &members->list[i + 1],
                    (members->n - i - 1) * sizeof members->list[0]);
            members->n--;
            return;
        }
    }
}

/* --- Members in the state --- */

static bool on_member(void *data, const struct member_row *row)
{
    put(data, row->id, row->name, row->peer_address, row->api_address);
    return true;
}

static bool on_removed(void *data, const struct removed_member_row *row)
{
    take_away(data, row->id);
    return true;
}

enum status offline_members_read(struct store *store, struct offline_members *members,
                                 struct error *error)
{
    struct view view = {.txn = NULL};
    enum status status;

    *members = (struct offline_members){.n = 0};
    status = view_begin(store, &view, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = view_removed_members(&view, on_removed, members);
    if (status == STATUS_OK) {
        status = view_members(&view, on_member, members);
    }
    view_end(&view);
    view_close(&view);
    return status == STATUS_OK
               ? STATUS_OK
               : error_set(error, status, "could not read the members: %s", status_text(status));
}

/* --- Changes in unapplied log entries --- */

static void follow_operation(struct offline_members *members, const struct operation *operation)
{
    const struct member_operation *member = &operation->member;

    if (operation->kind == OPERATION_MEMBER_PUT || operation->kind == OPERATION_MEMBER_ADD) {
        put(members, member->id, member->name, member->peer_address, member->api_address);
    } else if (operation->kind == OPERATION_MEMBER_REMOVE) {
        take_away(members, member->id);
    }
}

enum status offline_members_follow(struct offline_members *members, const struct entry *entry,
                                   struct error *error)
{
    struct slice bundles = entry->bundles;
    struct bundle bundle;
    struct slice bytes;

    while (entry_next_bundle(&bundles, &bundle)) {
        while (bundle_next_command(&bundle.commands, &bytes)) {
            struct command command;
            enum status status = command_decode(bytes, &command, error);

            if (status != STATUS_OK) {
                return status;
            }
            for (uint32_t i = 0; i < command.n_operations; i++) {
                follow_operation(members, &command.operations[i]);
            }
            command_close(&command);
        }
    }
    return STATUS_OK;
}

void offline_members_finish(struct offline_members *members, const struct identity *known)
{
    for (unsigned i = 0; i < known->n_members; i++) {
        const struct identity_member *member = &known->members[i];

        if (offline_members_find(members, member->id) == NULL) {
            put(members, member->id, slice_of_string(member->name),
                slice_of_string(member->peer_address), slice_of_string(member->api_address));
        }
    }
    free(members->removed);
    members->removed = NULL;
    members->n_removed = 0;
}
