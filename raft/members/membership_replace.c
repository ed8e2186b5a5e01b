/* May a new node take the place of the member that has its name (--replace-lost)? Only if that one
 * is lost, as far as anybody can know, and nothing else happens to the voters. */
#include <stdio.h>

#include "raft/members/membership.h"

/* A process that restarts, or a machine, is back by then. */
#define LOST_MS 30000u
/* A new leader may have been cut off itself until now, and hears those that are there by then. */
#define LED_MS 5000u

/* Has this member not yet the role that it is to have, or is it not out yet? */
static bool is_changing(const struct membership_table *table,
                        const struct membership_member *member)
{
    const struct membership_row *row = membership_find(table, member->id);

    if (membership_is_temporary(table, member->id)) {
        return false;
    }
    return membership_find_removed(table, member->id) != NULL ||
           (row != NULL && row->wanted == MEMBER_VOTER && member->role != NODE_ROLE_VOTER);
}

/* Anyone but @id; NULL: nobody. */
static const struct membership_member *
find_changing(const struct membership_table *table, const struct membership_view *view, uint64_t id)
{
    for (unsigned i = 0; i < view->n_members; i++) {
        if (view->members[i].id != id && is_changing(table, &view->members[i])) {
            return &view->members[i];
        }
    }
    return NULL;
}

bool membership_is_lost(const struct membership_table *table, const struct membership_view *view,
                        const struct membership_row *row, char *text, size_t size)
{
    const struct membership_member *member = membership_find_member(view, row->id);
    const struct membership_member *other = find_changing(table, view, row->id);
    const uint64_t lost_ms = view->lost_ms == 0 ? LOST_MS : view->lost_ms;
    char missing[LIMIT_NAME_BYTES + 64];

    if (member == NULL) {
        (void)snprintf(text, size, "member \"%s\" is still being added", row->name); /* Fits. */
        return false;
    }
    if (member->is_well || member->unheard_ms < lost_ms || member->silent_ms < LED_MS) {
        (void)snprintf(
            text, size,
            "member \"%s\" already exists, and was added or last seen less than %u s ago: a new "
            "node can replace it only after it has been unreachable for that long",
            row->name, (unsigned)(lost_ms / 1000)); /* Fits. */
        return false;
    }
    if (other != NULL) {
        membership_describe(table, view, other, missing, sizeof missing);
        (void)snprintf(text, size, "another member is being replaced or changed: %s",
                       missing); /* Fits. */
        return false;
    }
    return true;
}
