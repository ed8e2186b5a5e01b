/* What the archive and the mirror need of a node: who it is, and whether it is
 * the one that writes to what all nodes share. */
#include <stdlib.h>

#include "base/core/limits.h"
#include "base/core/memory.h"
#include "raft/node/node_private.h"

/* The status is too large for a stack that others use too. */
static struct node_status *get_status(struct node *node)
{
    struct node_status *status = memory_new(sizeof *status);

    node_status(node, status);
    return status;
}

/* A node that is about to get another state waits: what it has leads nowhere. */
bool node_identify(void *data, char cluster_id[NAMES_CLUSTER_BYTES + 1], uint64_t *node_id)
{
    const uint32_t causes = NODE_CAUSE_FORMING | NODE_CAUSE_JOINING | NODE_CAUSE_NEEDS_STATE;
    struct node_status *status = get_status(data);
    bool is_member =
        status->id != 0 && status->cluster_id[0] != '\0' && (status->causes & causes) == 0;

    if (is_member) {
        memcpy(cluster_id, status->cluster_id, NAMES_CLUSTER_BYTES + 1);
        *node_id = status->id;
    }
    free(status);
    return is_member;
}

static bool can_archive(const struct node_member *member)
{
    return (member->role == NODE_ROLE_VOTER || member->role == NODE_ROLE_STANDBY) &&
           member->healthy && !member->needs_state && !member->is_leaving;
}

/* The well member with the lowest id, the leader only if there is no other. Each node judges by
 * what it knows; that two think it of themselves for a while, or nobody does, costs nothing but
 * time. */
const struct node_member *node_archiving_member(const struct node_status *status)
{
    const struct node_member *chosen = NULL;
    const struct node_member *leader = NULL;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->id == status->leader_id) {
            leader = member;
        } else if (can_archive(member) && (chosen == NULL || member->id < chosen->id)) {
            chosen = member;
        }
    }
    return chosen == NULL ? leader : chosen;
}

/* A node that has started and does not know yet what was acknowledged before would call the archive
 * complete when it is not. */
bool node_is_behind(void *data)
{
    struct node_status *status = get_status(data);
    bool is_so = (status->causes & NODE_CAUSE_BEHIND) != 0;

    free(status);
    return is_so;
}

bool node_is_archiving(void *data)
{
    struct node_status *status = get_status(data);
    const struct node_member *chosen = node_archiving_member(status);
    bool is_own = chosen != NULL && chosen->id == status->id;

    free(status);
    return is_own && !node_is_behind(data);
}
