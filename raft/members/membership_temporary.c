/* Temporary members (--temporary): decides which of them the leader removes automatically, and
 * when a new node must wait for such a removal. */
#include <stdio.h>
#include <string.h>

#include "raft/members/membership.h"

/* A new leader waits this long (or the silence limit, if shorter) before it treats a silent member
 * as gone, because the leader may have been cut off itself. */
#define LED_MS 30000U

bool membership_is_temporary(const struct membership_table *table, uint64_t id)
{
    const struct membership_removed *removed = membership_find_removed(table, id);
    const struct membership_row *row = membership_find(table, id);

    return removed != NULL ? removed->was_temporary
                           : row != NULL && row->wanted == MEMBER_TEMPORARY;
}

static bool was_silent_for(const struct membership_member *member, uint64_t limit_ms)
{
    return member->unheard_ms >= limit_ms &&
           member->silent_ms >= (limit_ms < LED_MS ? limit_ms : LED_MS);
}

bool membership_is_gone(const struct membership_table *table,
                        const struct membership_member *member)
{
    return membership_is_temporary(table, member->id) &&
           (member->has_departed || was_silent_for(member, MEMBERSHIP_GONE_MS));
}

unsigned membership_find_expired(const struct membership_table *table,
                                 const struct membership_view *view, uint64_t limit_ms,
                                 uint64_t ids[LIMIT_MEMBERS])
{
    unsigned n = 0;

    for (unsigned i = 0; i < table->n_rows; i++) {
        const struct membership_member *member = membership_find_member(view, table->rows[i].id);

        if (table->rows[i].wanted == MEMBER_TEMPORARY && member != NULL &&
            (member->has_departed || was_silent_for(member, limit_ms))) {
            ids[n++] = member->id;
        }
    }
    return n;
}

static bool clashes(const struct membership_row *row, const struct member_change *change)
{
    return strcmp(row->name, change->name) == 0 ||
           strcmp(row->peer_address, change->peer_address) == 0 ||
           strcmp(row->api_address, change->api_address) == 0;
}

/* True if the table has no room for the new node. A node that replaces a member with the same name
 * reuses that member's slot. */
static bool lacks_place(const struct membership_table *table, const struct member_change *change)
{
    return table->n_rows >= LIMIT_MEMBERS && membership_find_name(table, change->name) == NULL;
}

uint64_t membership_find_displaced(const struct membership_table *table,
                                   const struct membership_view *view,
                                   const struct member_change *change)
{
    const struct membership_member *longest = NULL;

    for (unsigned i = 0; i < table->n_rows; i++) {
        const struct membership_row *row = &table->rows[i];
        const struct membership_member *member = membership_find_member(view, row->id);

        if (row->wanted != MEMBER_TEMPORARY) {
            continue;
        }
        if (strcmp(row->peer_address, change->peer_address) == 0) {
            return row->id; /* This member is gone: the new node has answered at its address. */
        }
        if (member == NULL || !membership_is_gone(table, member)) {
            continue;
        }
        if (clashes(row, change)) {
            return row->id;
        }
        if (longest == NULL || member->unheard_ms > longest->unheard_ms) {
            longest = member;
        }
    }
    return longest != NULL && lacks_place(table, change) ? longest->id : 0;
}

bool membership_is_temporary_leaving(const struct membership_table *table,
                                     const struct membership_view *view)
{
    for (unsigned i = 0; i < view->n_members; i++) {
        const struct membership_removed *removed =
            membership_find_removed(table, view->members[i].id);

        if (removed != NULL && removed->was_temporary) {
            return true;
        }
    }
    return false;
}

bool membership_waits_for_temporary(const struct membership_table *table,
                                    const struct member_change *change, char *text, size_t size)
{
    bool has_temporary = false;

    for (unsigned i = 0; i < table->n_rows; i++) {
        const struct membership_row *row = &table->rows[i];

        has_temporary = has_temporary || row->wanted == MEMBER_TEMPORARY;
        if (row->wanted == MEMBER_TEMPORARY && clashes(row, change)) {
            (void)snprintf(text, size,
                           "temporary member \"%s\" has that name or address: the new node will "
                           "replace it once it has been unreachable for %u s",
                           row->name, MEMBERSHIP_GONE_MS / 1000); /* Cannot be truncated. */
            return true;
        }
    }
    if (has_temporary && lacks_place(table, change)) {
        (void)snprintf(text, size,
                       "the cluster has reached its limit of %u members: the new node will be "
                       "added when a temporary member stops",
                       LIMIT_MEMBERS); /* Cannot be truncated. */
        return true;
    }
    return false;
}
