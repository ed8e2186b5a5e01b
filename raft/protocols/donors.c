#include "raft/protocols/donors.h"

/* Rank @peer as a donor; lower is better. The leader comes last, because it has other work. */
static int cost_of_donor(const struct seam_view *view, const struct roster_peer *peer)
{
    return peer->id == view->leader_id ? 2 : peer->role == NODE_ROLE_VOTER ? 1 : 0;
}

/* Fallback if no known member qualifies: choose donors among all connected nodes, the leader
 * last. A new member without entries knows no members yet, and one that was away for long may know
 * only former ones. */
static unsigned linked_donors(const struct roster *roster, const struct seam_view *view,
                              uint64_t now_ms, uint64_t ids[LIMIT_MEMBERS])
{
    unsigned n = 0;

    for (unsigned is_leader = 0; is_leader <= 1; is_leader++) {
        for (unsigned i = 0; i < ROSTER_LINKS && n < LIMIT_MEMBERS; i++) {
            const struct roster_link *link = &roster->links[i];

            if (link->is_up && (link->id == view->leader_id) == (is_leader == 1) &&
                now_ms - link->heard_ms < ROSTER_FRESH_MS &&
                link->applied_index >= view->needed_index) {
                ids[n++] = link->id;
            }
        }
    }
    return n;
}

unsigned donors_choose(const struct roster *roster, const struct seam_view *view, uint64_t now_ms,
                       uint64_t ids[LIMIT_MEMBERS])
{
    unsigned n = 0;

    for (int cost = 0; cost <= 2; cost++) {
        for (unsigned i = 0; i < roster->n_peers; i++) {
            const struct roster_peer *peer = &roster->peers[i];

            if (cost_of_donor(view, peer) == cost &&
                roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) && !peer->status.needs_state &&
                peer->status.applied_index >= view->needed_index) {
                ids[n++] = peer->id;
            }
        }
    }
    return n > 0 ? n : linked_donors(roster, view, now_ms, ids);
}

bool donors_must_hold_log(const struct roster *roster, uint64_t now_ms)
{
    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];

        if (peer->needed_state_ms != 0 && now_ms - peer->needed_state_ms < LIMIT_HOLD_MS) {
            return true;
        }
    }
    return false;
}

bool donors_must_hold_journal(const struct roster *roster, uint64_t now_ms)
{
    for (unsigned i = 0; i < roster->n_peers; i++) {
        if (journal_need_exists(&roster->peers[i].journal_need, now_ms)) {
            return true;
        }
    }
    return false;
}
