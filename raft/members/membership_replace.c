/* Decides whether a new node may replace the member with the same name (--replace-lost). That
 * member must appear to be lost, and no other permanent member may await removal or promotion. */
#include <stdio.h>

#include "raft/members/membership.h"

/* By default, a member that is silent for this long counts as lost. This is long enough for a
 * process or machine to restart. */
#define LOST_MS 30000u
/* A new leader considers no member lost for this long, because it may have been cut off itself. */
#define LED_MS 5000u

/* True if @member is permanent, and is waiting to be removed or promoted to voter. */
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

/* Find a member other than @id with a pending change; NULL if there is none. */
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
        /* Cannot be truncated. */
        (void)snprintf(text, size, "member \"%s\" is still being added", row->name);
        return false;
    }
    if (member->is_well || member->unheard_ms < lost_ms || member->silent_ms < LED_MS) {
        (void)snprintf(
            text, size,
            "member \"%s\" already exists, and was added or last seen less than %u s ago: a new "
            "node can replace it only after it has been unreachable for that long",
            row->name, (unsigned)(lost_ms / 1000)); /* Cannot be truncated. */
        return false;
    }
    if (other != NULL) {
        membership_describe(table, view, other, missing, sizeof missing);
        (void)snprintf(text, size, "another member is being replaced or changed: %s",
                       missing); /* Cannot be truncated. */
        return false;
    }
    return true;
}
