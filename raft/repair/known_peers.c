#include "raft/repair/known_peers.h"

#include "base/core/mutation.h"

/* Return the slot of @id, or LIMIT_KNOWN_MEMBERS if it is not in the table. */
static unsigned place_of(const struct known_peers *peers, uint64_t id)
{
    unsigned place = 0;

    while (place < LIMIT_KNOWN_MEMBERS && peers->list[place].id != id) {
        place++;
    }
    return place;
}

const struct known_peer *known_peers_find(const struct known_peers *peers, uint64_t id)
{
    const unsigned place = place_of(peers, id);

    return place < LIMIT_KNOWN_MEMBERS ? &peers->list[place] : NULL;
}

/* If all slots are used, evict a non-member, preferably a disconnected one. A non-member always
 * exists then, because there are more slots than members. */
struct known_peer *known_peers_get(struct known_peers *peers, struct roster *roster, uint64_t id)
{
    unsigned place = place_of(peers, id);

    if (place < LIMIT_KNOWN_MEMBERS) {
        return &peers->list[place];
    }
    place = place_of(peers, 0);
    for (unsigned i = 0; i < LIMIT_KNOWN_MEMBERS && place_of(peers, 0) == LIMIT_KNOWN_MEMBERS;
         i++) {
        if (roster_find(roster, peers->list[i].id) == NULL &&
            (place == LIMIT_KNOWN_MEMBERS || !peers->list[i].is_connected)) {
            place = i;
        }
    }
    peers->list[place] = (struct known_peer){.id = id};
    return &peers->list[place];
}

void known_peers_disconnect(struct known_peers *peers, uint64_t id)
{
    const unsigned place = place_of(peers, id);

    if (place < LIMIT_KNOWN_MEMBERS) {
        peers->list[place].is_connected = false;
        peers->list[place].was_told = false;
    }
}

bool known_peer_is_under_repair(const struct known_peer *peer)
{
    if (MUTATION(rule24_repairing_voter_counted)) {
        return false;
    }
    return peer->last.is_repairing;
}
