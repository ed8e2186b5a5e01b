/* The members as this node knows them: their roles in libraft's configuration, what each reported
 * last, and which control connections are up.
 *
 * It only records. The other parts of the consensus thread read it to make their decisions. */
#ifndef HOLDFAST_RAFT_ROSTER_H
#define HOLDFAST_RAFT_ROSTER_H

#include "raft/model/frame.h"
#include "raft/protocols/cluster_time.h"
#include "raft/protocols/journal_need.h"
#include "raft/protocols/round_trip.h"
#include "raft/seam/seam.h"

/* A status that is younger than this describes the present. */
#define ROSTER_FRESH_MS 1000u

/* A control connection, to a member or to one that is to be one. */
struct roster_link {
    uint64_t id; /* 0: unused. */
    bool is_up;
    uint64_t down_ms;    /* If not, since when. */
    uint64_t connection; /* Its number among all that came up. */
    /* From its last status: a node without state knows no configuration, so it has no peers. */
    uint64_t heard_ms;
    uint64_t applied_index; /* 0: not heard, or it needs state itself. */
};
#define ROSTER_LINKS (LIMIT_KNOWN_MEMBERS + 1u)

/* Another member, as it was last heard. */
struct roster_peer {
    uint64_t id;
    int role;
    uint64_t known_ms; /* When this node learned of it, or started. */
    bool was_heard;
    uint64_t heard_ms;
    uint64_t contact_ms; /* As heard_ms, but bytes that delay the next status count too. */
    struct frame_status status;
    struct member_duties duties;
    struct clock_low clock;
    struct round_trip round_trip;
    struct journal_need journal_need;
    /* Until when it may have lacked its state, as far as this node has heard; 0: not heard. */
    uint64_t unsettled_ms;
    uint64_t needed_state_ms; /* When it last said that it needs state; 0: never. */
    bool state_differs;       /* The log says so. */
    bool is_in_doubt;         /* These three as in struct member_trouble (condition.h). */
    bool has_postponed;
    bool has_diverged;
    bool has_departed; /* A temporary member that has said that it stops. */

    /* Of the leader of match_term: where its log is known to agree, and since when. */
    uint64_t match_term;
    uint64_t match_index;
    uint64_t match_ms;

    uint64_t lag_ms;   /* As of the last tick (raft/members/lag.h). */
    uint64_t unfit_ms; /* When this leader last found it unfit to take over for its zone. */
};

struct roster {
    uint64_t self;
    int own_role; /* enum node_role */
    unsigned n_peers;
    struct roster_peer peers[LIMIT_MEMBERS]; /* Without this node. */
    struct roster_link links[ROSTER_LINKS];
    uint64_t n_connections; /* That came up, on all links. */
};

/* Take members and roles from @configuration, and keep what is known of those that remain. */
void roster_configure(struct roster *roster, const struct seam_configuration *configuration,
                      uint64_t now_ms);

/* The control connection to @id is up (again) or down. */
void roster_link_up(struct roster *roster, uint64_t id);
void roster_link_down(struct roster *roster, uint64_t id, uint64_t now_ms);

/* A status came from @id, which need not be a member yet. */
void roster_hear(struct roster *roster, uint64_t id, const struct frame_status *status,
                 uint64_t now_ms);

/* Part of a large message came from @id. Its next status may wait behind it. */
void roster_hear_bytes(struct roster *roster, uint64_t id, uint64_t now_ms);

/* NULL: @id is this node, or not a member. */
struct roster_peer *roster_find(struct roster *roster, uint64_t id);
/* Adds a link that is down if there is none. */
struct roster_link *roster_link(struct roster *roster, uint64_t id);

/* Fill in the ids of the voters, this node first if it is one, and return their number. */
unsigned roster_voters(const struct roster *roster, uint64_t ids[LIMIT_MEMBERS]);

/* Was @peer heard within the last @limit_ms? */
bool roster_is_fresh(const struct roster_peer *peer, uint64_t limit_ms, uint64_t now_ms);

/* The round trip to the farthest voter; 0 if none is known. */
unsigned roster_farthest_voter_ms(const struct roster *roster);
/* The round trip within which a majority of the voters responds; 0 if none does. */
unsigned roster_majority_ms(const struct roster *roster, uint64_t now_ms);

/* For how long this node has had no connection to @peer; 0: it has one. */
uint64_t roster_unreached_ms(const struct roster *roster, const struct roster_peer *peer,
                             uint64_t now_ms);

/* Does this node lead, or is it connected to the leader of @view? */
bool roster_reaches_leader(struct roster *roster, const struct seam_view *view);
/* The number of the connection to that leader; 0 if this node leads. */
uint64_t roster_leader_connection(struct roster *roster, const struct seam_view *view);

#endif
