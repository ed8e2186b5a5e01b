/* Decides which member may restart, so that automated restarts and upgrades run one at a time.
 *
 * The leader permits a restart by marking the member as drained in the member table; the restart
 * clears the mark. The leader decides only while none of its changes to that table is pending, and
 * after it has executed those of earlier leaders. So two permanent members never have permission
 * at once. A drained temporary member does not delay other members. */
#include <inttypes.h>
#include <stdio.h>

#include "base/text/hex.h"
#include "raft/members/membership.h"

void membership_describe(const struct membership_table *table, const struct membership_view *view,
                         const struct membership_member *member, char *text, size_t size)
{
    const struct membership_row *row = membership_find(table, member->id);
    char unnamed[HEX_NUMBER_BYTES];
    const char *name = row == NULL ? unnamed : row->name;

    hex_number(member->id, unnamed);
    if (member->needs_state) {
        (void)snprintf(text, size, "%s (waiting for the state)", name);
    } else if (!member->was_heard) {
        (void)snprintf(text, size, "%s (no contact yet)", name);
    } else if (!member->is_well) {
        (void)snprintf(text, size, "%s (no contact for %" PRIu64 " s)", name,
                       member->silent_ms / 1000);
    } else {
        (void)snprintf(text, size, "%s (%" PRIu64 " entries behind)", name,
                       view->commit_index - member->match_index);
    }
}

bool membership_may_restart(const struct membership_table *table,
                            const struct membership_view *view, uint64_t id, char *text,
                            size_t size)
{
    char missing[LIMIT_NAME_BYTES + 64];

    for (unsigned i = 0; i < table->n_rows; i++) {
        const struct membership_row *row = &table->rows[i];

        if (row->id != id && row->is_drained && row->wanted != MEMBER_TEMPORARY) {
            (void)snprintf(text, size,
                           "waiting for %s, which is drained until it is restarted, or until you "
                           "run \"holdfast drain %s --undo\"",
                           row->name, row->name); /* Cannot be truncated. */
            return false;
        }
    }
    for (unsigned i = 0; i < view->n_members; i++) {
        const struct membership_member *member = &view->members[i];

        if (member->id != id && member->role == NODE_ROLE_VOTER &&
            (!member->is_well || !membership_has_caught_up(view, member))) {
            membership_describe(table, view, member, missing, sizeof missing);
            (void)snprintf(text, size, "waiting for this voter: %s", missing); /* Not truncated. */
            return false;
        }
    }
    return true;
}
