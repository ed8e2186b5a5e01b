/* Drafts (draft_table.h) on all members, without a log entry.
 *
 * 1. Who takes parts from a client gives them to the leader, which alone decides what is added.
 * 2. The leader tells all members, and then the one that asked, which answers its client.
 * 3. Who sees another leader, or its connection anew, compares what it has with that one's, both
 *    ways, and each pulls what it lacks. So a node that was away gets everything, and a new leader
 *    what its predecessor told anybody. Until then, it adds nothing.
 *
 * Of two copies, the one with the higher version is right, then the longer one. The leader gives a
 * draft a new version when it begins anew, and when it adds to one of an earlier leader, which may
 * not know yet that it leads no more.
 *
 * What can go wrong: all who had the last parts end at once, or a new leader is not told of them
 * in time. Then the client hears how many parts there are, and sends those that are
 * missing.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_DRAFTS_H
#define HOLDFAST_RAFT_DRAFTS_H

#include "base/core/queue.h"
#include "raft/model/frame.h"
#include "raft/model/requests.h"

/* The feature level from which on all members know the frames. */
#define DRAFTS_LEVEL 2

struct drafts_options {
    struct draft_table *table;
    void *data;
    /* As in agreement.h. */
    bool (*send)(void *data, uint64_t peer, const struct frame *frame);
    void (*answer)(void *data, struct node_request *request);
};

/* What is known of the cluster, as of now. */
struct drafts_view {
    bool is_leader;
    uint64_t leader_id; /* 0: none that can be reached, or members do not know drafts yet. */
    uint64_t term;
    uint64_t connection;    /* To the leader: its number among all that came up. */
    uint64_t round_trip_ms; /* To the farthest voter. */
    unsigned n_others;
    uint64_t others[LIMIT_MEMBERS]; /* The other members that can be reached. */
};

struct drafts {
    /* Private. */
    struct drafts_options options;
    struct drafts_view view;
    uint64_t now_ms;
    uint64_t expired_ms; /* When old ones were last dropped. */
    uint64_t hold_ms;    /* Nothing is sent to the leader before. */
    /* As the leader: since when, and who has told of all drafts that it has. */
    uint64_t led_ms;
    unsigned n_compared;
    uint64_t compared[LIMIT_MEMBERS];
    uint64_t next_number;
    uint64_t version;     /* The highest that this node gave as a leader. */
    struct queue waiting; /* struct draft_addition, by base.message.link: not sent, ... */
    struct queue sent;    /* ... and not answered. */
    struct queue pulls;   /* Copies that others have, and are better: not asked for, ... */
    struct queue pulled;  /* ... and not here. */
    unsigned n_pulled;
    size_t sent_bytes; /* Of the parts in sent. */
};

/* @first_number is random, so that answers to an earlier process are not taken for ours. */
void drafts_init(struct drafts *drafts, const struct drafts_options *options,
                 uint64_t first_number);

/* Takes @addition until it is answered. */
void drafts_add(struct drafts *drafts, struct draft_addition *addition);

/* FRAME_DRAFT... from the member @peer. */
void drafts_frame(struct drafts *drafts, uint64_t peer, const struct frame *frame, uint64_t now_ms);
/* What @peer was asked for does not come any more. */
void drafts_peer_lost(struct drafts *drafts, uint64_t peer);

/* The end of a loop turn: notice what changed, and send what waits. */
void drafts_flush(struct drafts *drafts, const struct drafts_view *view, uint64_t now_ms);

/* Answer what has waited too long, drop what is old. */
void drafts_tick(struct drafts *drafts, uint64_t now_ms);

/* Answer all with STATUS_CLOSED. */
void drafts_close(struct drafts *drafts);

#endif
