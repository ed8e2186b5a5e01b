/* On the leader: removes temporary members that shut down, stay silent, or must make room for a
 * new node. */
#include "raft/agreement/changes_private.h"
#include "raft/model/member_name.h"

/* Propose the removal of all @ids in one command, because many may stop at the same time. */
static void propose_removals(struct changes *changes, const uint64_t *ids, unsigned n)
{
    const struct member_change removal = {.kind = MEMBER_CHANGE_REMOVE};
    struct operation operations[LIMIT_MEMBERS];

    for (unsigned i = 0; i < n; i++) {
        changes_operation_of(changes, &removal, ids[i], &operations[i]);
        /* Record the member as temporary, even if it is not in the member table yet. */
        operations[i].member.wanted = MEMBER_TEMPORARY;
    }
    changes_propose(changes, operations, n);
}

void changes_remove_expired(struct changes *changes)
{
    uint64_t limit_ms = changes->options.remove_temporary_ms;
    struct membership_view view;
    uint64_t ids[LIMIT_MEMBERS];
    unsigned n;

    if (!changes_may_judge(changes) || changes_is_proposing(changes)) {
        return;
    }
    changes_look(changes, &view);
    n = membership_find_expired(changes->options.table, &view, limit_ms, ids);
    for (unsigned i = 0; i < n; i++) {
        if (membership_find_member(&view, ids[i])->has_departed) {
            log_info("cluster", "removing a temporary member that is shutting down member=%s",
                     MEMBER_NAME(ids[i]));
        } else {
            log_warn("cluster", "removing a temporary member that is unreachable member=%s",
                     MEMBER_NAME(ids[i]));
        }
    }
    if (n > 0) {
        propose_removals(changes, ids, n);
    }
}

bool changes_make_room(struct changes *changes, const struct membership_view *view)
{
    uint64_t id = membership_find_displaced(changes->options.table, view, &changes->dialled);

    if (id == 0) {
        return membership_is_temporary_leaving(changes->options.table, view);
    }
    log_info("cluster", "removing a temporary member to make room for a new node member=%s",
             MEMBER_NAME(id));
    propose_removals(changes, &id, 1);
    return true;
}

bool changes_depart(struct changes *changes, uint64_t id, uint64_t now_ms)
{
    const struct membership_table *table = changes->options.table;
    struct roster_peer *peer = roster_find(changes->options.roster, id);

    changes->now_ms = now_ms;
    if (peer != NULL) {
        peer->has_departed = true; /* changes_remove_expired() proposes the removal. */
    }
    if (!changes_may_judge(changes)) {
        return false;
    }
    if (membership_find_removed(table, id) != NULL) {
        return true;
    }
    /* A member that stopped while joining is not in the configuration. Propose its removal
     * anyway, because the record of the removal keeps it from being added later. */
    if (peer == NULL && !changes_is_proposing(changes) &&
        (membership_find(table, id) == NULL || membership_is_temporary(table, id))) {
        propose_removals(changes, &id, 1);
    }
    return false;
}
