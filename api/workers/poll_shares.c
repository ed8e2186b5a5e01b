#include "api/workers/poll_shares.h"

/* Scramble @revision, so that tasks that arrive at regularly spaced revisions do not all go to the
 * same node. The factor is 2^64 divided by the golden ratio (Knuth, "The Art of Computer
 * Programming", 6.4). */
static uint32_t mix(uint64_t revision)
{
    return (uint32_t)((revision * 0x9E3779B97F4A7C15ull) >> 32);
}

uint32_t poll_share(const struct node_status *status, uint64_t revision, uint32_t n_ready)
{
    uint32_t n_nodes = 1; /* This node and the other healthy members. */
    uint32_t place = 0;   /* This node's index among them, in order of id. */
    uint32_t first;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->id != status->id && member->healthy) {
            n_nodes++;
            place += member->id < status->id ? 1 : 0;
        }
    }
    first = (place + n_nodes - mix(revision) % n_nodes) % n_nodes;
    return n_ready > first ? (n_ready - first + n_nodes - 1) / n_nodes : 0;
}
