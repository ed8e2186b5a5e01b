/* Adapts agreement to the links between the members: to their bandwidth and their round trips. */
#include "raft/agreement/agreement_private.h"

void agreement_peer_sending(struct agreement *agreement, uint64_t peer,
                            enum agreement_connection connection, uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    roster_hear_bytes(&agreement->roster, peer, now_ms);
    if (connection == AGREEMENT_RAFT_CONNECTION) {
        seam_peer_sending(agreement->seam, peer);
    }
}
