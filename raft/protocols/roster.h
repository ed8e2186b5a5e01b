/* This node's view of the members: their roles in libraft's configuration, their last status
 * reports, and which control connections are up.
 *
 * The roster only records facts. Other modules on the consensus thread base their decisions on
 * it. */
#ifndef HOLDFAST_RAFT_ROSTER_H
#define HOLDFAST_RAFT_ROSTER_H

#include "raft/model/frame.h"
#include "raft/protocols/cluster_time.h"
#include "raft/protocols/journal_need.h"
#include "raft/protocols/round_trip.h"
#include "raft/seam/seam.h"

/* A status report counts as current for this long. */
#define ROSTER_FRESH_MS 1000u

/* A control connection to a member, or to a node that is joining. */
struct roster_link {
    uint64_t id; /* 0 if the slot is unused. */
    bool is_up;
    uint64_t down_ms;    /* When the connection last went down. */
    uint64_t connection; /* The connection's serial number, unique across all links. */
    /* The next two fields come from the peer's last status report. They are kept per link,
     * because a node without state may not know the configuration, and then has no roster_peer
     * entries. */
    uint64_t heard_ms;
    uint64_t applied_index; /* 0 if no status has arrived, or the peer needs a state transfer. */
};
#define ROSTER_LINKS (LIMIT_KNOWN_MEMBERS + 1u)

/* The latest information about another member. */
struct roster_peer {
    uint64_t id;
    int role;
    uint64_t known_ms; /* When this node learned of the member, or started. */
    bool was_heard;
    uint64_t heard_ms;
    uint64_t contact_ms; /* Like @heard_ms, but bytes of a partial message count too. */
    struct frame_status status;
    struct member_duties duties;
    struct clock_low clock;
    struct round_trip round_trip;
    struct journal_need journal_need;
    /* The last time at which the member may have lacked its state, or 0. Set by its first status
     * report, by each report that asks for a state transfer, and by the report after such a one. */
    uint64_t unsettled_ms;
    uint64_t needed_state_ms; /* When the member last reported needing a state transfer, or 0. */
    bool state_differs;       /* A state hash mismatch with the member has been logged. */
    /* These three flags mirror struct member_trouble, and are set through condition.h. */
    bool is_in_doubt;
    bool has_postponed;
    bool has_diverged;
    bool has_departed; /* This temporary member has announced that it is shutting down. */

    /* On the leader of @match_term: the member's match index, and since when it has stalled. */
    uint64_t match_term;
    uint64_t match_index;
    uint64_t match_ms;

    uint64_t lag_ms;   /* The replication lag at the last tick (raft/members/lag.h). */
    uint64_t unfit_ms; /* When the member was last unfit for a handover to a preferred zone. */
};

struct roster {
    uint64_t self;
    int own_role; /* enum node_role */
    unsigned n_peers;
    struct roster_peer peers[LIMIT_MEMBERS]; /* Excludes this node. */
    struct roster_link links[ROSTER_LINKS];
    uint64_t n_connections; /* Counts the connections established on all links. */
};

/* Update members and roles from @configuration. Members that remain keep their recorded data. */
void roster_configure(struct roster *roster, const struct seam_configuration *configuration,
                      uint64_t now_ms);

/* Record that the control connection to @id was established, or lost. */
void roster_link_up(struct roster *roster, uint64_t id);
void roster_link_down(struct roster *roster, uint64_t id, uint64_t now_ms);

/* Record a status report from @id, which need not be a member yet. */
void roster_hear(struct roster *roster, uint64_t id, const struct frame_status *status,
                 uint64_t now_ms);

/* Count a partly received message from @id as contact, as it may be delaying the next status. */
void roster_hear_bytes(struct roster *roster, uint64_t id, uint64_t now_ms);

/* Returns NULL if @id is this node, or is not a member. */
struct roster_peer *roster_find(struct roster *roster, uint64_t id);
/* Return the link to @id. If there is none, adds one that is marked as down. */
struct roster_link *roster_link(struct roster *roster, uint64_t id);

/* Fill in the ids of the voters, this node first if it is one, and return their number. */
unsigned roster_voters(const struct roster *roster, uint64_t ids[LIMIT_MEMBERS]);

/* True if there was contact with @peer within the last @limit_ms. */
bool roster_is_fresh(const struct roster_peer *peer, uint64_t limit_ms, uint64_t now_ms);

/* The round trip to the farthest voter; 0 if none is known. */
unsigned roster_farthest_voter_ms(const struct roster *roster);
/* The round trip within which a majority of the voters responds; 0 if none does. */
unsigned roster_majority_ms(const struct roster *roster, uint64_t now_ms);

/* Return how long this node has had no connection to @peer, or 0 if it is connected. */
uint64_t roster_unreached_ms(const struct roster *roster, const struct roster_peer *peer,
                             uint64_t now_ms);

/* True if this node leads, or the leader in @view is in the configuration and connected. */
bool roster_reaches_leader(struct roster *roster, const struct seam_view *view);
/* Return the serial number of the connection to the leader, or 0 if this node is the leader. */
uint64_t roster_leader_connection(struct roster *roster, const struct seam_view *view);

#endif
