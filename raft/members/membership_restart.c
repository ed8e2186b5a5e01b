/* Whose turn it is to restart: nodes that are restarted or upgraded by themselves take one turn
 * after the other.
 *
 * A member has its turn while it is drained, which its next process ends. The leader decides by the
 * table of members, and nothing else that it has proposed for that table is under way then; a new
 * leader has first executed what earlier ones proposed. So no two members get a turn together. */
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
                           row->name, row->name); /* Fits. */
            return false;
        }
    }
    for (unsigned i = 0; i < view->n_members; i++) {
        const struct membership_member *member = &view->members[i];

        if (member->id != id && member->role == NODE_ROLE_VOTER &&
            (!member->is_well || !membership_has_caught_up(view, member))) {
            membership_describe(table, view, member, missing, sizeof missing);
            (void)snprintf(text, size, "waiting for this voter: %s", missing); /* Fits. */
            return false;
        }
    }
    return true;
}
