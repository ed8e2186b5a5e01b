/* A cluster in one process: the real seam and agreement on every node, over a simulated disk and
 * network, with the real state machine or an executor that records what is executed, and clients
 * that check what they get.
 *
 * Checked throughout: all nodes execute the same entries at the same indexes, answer the same and
 * have the same state; no command is executed twice, or lost after it was acknowledged, or executed
 * after its client was told that it was not; what was acknowledged before another command was sent
 * comes before it; a repeated request is answered as the first time; event numbers rise without
 * gaps; items expire when they must and not before; an index given to a read covers all that was
 * acknowledged, and all that was read, before it began; revisions, the time in entries and what is
 * called committed never go back; a state that was received is the one of its index; one node leads
 * a term; a log that lost entries is noticed; queues and the log stay bounded; below the base
 * feature level, no node is ready and no client's command is executed. */
#ifndef HOLDFAST_TESTS_SIM_CLUSTER_H
#define HOLDFAST_TESTS_SIM_CLUSTER_H

#include "tests/sim/sim.h"

#define MAX_NODES          7u /* Places; an id is never used twice. */
#define MAX_REGIONS        3u
#define ZONE_ROUND_TRIP_MS 2u /* Between two nodes of one region. */
#define LARGE_VALUE_BYTES  4000000u

struct cluster;

/* Where the nodes are. Without a bandwidth, a message takes 0 to 4 ms whatever its size. */
struct distance {
    unsigned mbit_per_s; /* Of each link between regions, in each direction. */
    unsigned region_of[MAX_NODES];
    unsigned round_trip_ms[MAX_REGIONS]; /* Between two regions, the larger value applies. */
    bool shares_connection;              /* As with TLS: libraft's messages travel as frames. */
};

struct cluster_options {
    /* Of the first three nodes, with churn. The zone of a node is its name: "s0", "s1", ... */
    const char *leader_zones[3];
    unsigned n_nodes;          /* At first: all of them are voters, but for the next. */
    unsigned n_founders;       /* So many are members at first; 0: all. The others may join. */
    bool has_churn;            /* Members come, change and go. */
    bool has_upgrades;         /* Programs of the base level are replaced by newer ones. */
    unsigned feature_level;    /* Of all programs, without upgrades; 0: the base level. */
    uint64_t feature_delay_ms; /* As --feature-delay. */
    bool varies_appends;       /* Some appends have preconditions, or compressed events. */
    unsigned loss_percent;     /* Of raft's messages. */
    unsigned client_period_ms; /* The longest pause between two requests of a client. */
    uint64_t snapshot_threshold_bytes;
    uint64_t replay_entries;  /* A new node gets the state instead of more. 0: the default. */
    bool clock_jumps;         /* One node's wall clock is off by hours. */
    bool is_disorderly;       /* Messages overtake each other, and some come twice. */
    bool breaks;              /* Control connections break where something is to be sent. */
    bool has_state;           /* The nodes run the real state machine. */
    bool has_workers;         /* With that: instances of an agent take tasks. */
    bool has_chats;           /* With the real state: a client tries the rules of ownership. */
    unsigned crowd;           /* With workers: so many others only keep their leases; hundreds. */
    bool has_no_transfer;     /* Nobody is given a state that it lacks. */
    bool has_invited_joiners; /* Those who join do not have the keys of the cluster. */
    uint64_t replace_dead_ms; /* A dead voter makes place for a standby after so long; 0: never. */
    bool has_temporary;       /* With churn: the last three slots are for temporary members. */
    bool has_no_operators;    /* With churn: nobody else asks for changes. */
    bool has_repairs;         /* Without a state: nodes compare a hash of what they executed. */
    bool is_repair_off;
    unsigned value_bytes;     /* Half of the commands are so large; 0: few are large. */
    unsigned n_standbys;      /* So many of the founders, the last ones, have no vote. */
    uint64_t memory_bytes;    /* The limits of a real node with this memory; 0: much smaller ones. */
    bool has_wide_window;     /* With the small limits: a window can fill the queue to a peer. */
    struct distance distance;
};

struct cluster *cluster_open(struct sim *sim, const struct cluster_options *options);
void cluster_close(struct cluster *cluster);
/* Nodes have numbers below this, from 0 on; not each number has one. */
unsigned cluster_size(const struct cluster *cluster);
bool cluster_has(const struct cluster *cluster, unsigned node);
/* Does the leader (without one: the first node that lives) count it as a voter? */
bool cluster_is_voter(const struct cluster *cluster, unsigned node);

/* Another node starts, with a new id and an empty disk, and the others connect to it. It is no
 * member until they make it one. Gives its number; -1: there is no more place. */
int cluster_add(struct cluster *cluster);
/* It ends for good, and its disk with it. Another one may take its place. */
void cluster_remove(struct cluster *cluster, unsigned node);
/* Do operators change the members at random? */
bool cluster_has_churn(const struct cluster *cluster);
/* Ask node @via for a change (raft/model/requests.h), of the slot "s0", "s1", ... that it names. Without one
 * that is under way, cluster_change() tells what became of the last. With has_churn only. */
struct member_change;
void cluster_ask_change(struct cluster *cluster, unsigned via, const struct member_change *change);
const struct member_change *cluster_change(const struct cluster *cluster);
/* What became of the last change of this slot; STATUS_BUSY: it is under way. */
enum status cluster_answer(const struct cluster *cluster, unsigned slot);
/* The node ends, and all that it had is lost: it waits to be taken in as a new one, with its old
 * name. */
void cluster_lose_disk(struct cluster *cluster, unsigned node);
/* Nobody asks for changes of members any more; what is agreed upon goes on. */
void cluster_end_churn(struct cluster *cluster);
/* Run until no temporary member is left, or one leader has led for long enough to remove all. */
void cluster_wait_for_temporary(struct cluster *cluster);

/* Let time pass. */
void cluster_run(struct cluster *cluster, uint64_t ms);

/* Faults. Nodes count from 0. */
void cluster_crash(struct cluster *cluster, unsigned node);
void cluster_restart(struct cluster *cluster, unsigned node);
bool cluster_is_alive(const struct cluster *cluster, unsigned node);
/* One direction; control connections need both. */
void cluster_cut(struct cluster *cluster, unsigned from, unsigned to, bool cut);
void cluster_isolate(struct cluster *cluster, unsigned node);
/* Raft's messages from and to it are lost; its control connections stay. */
void cluster_mute(struct cluster *cluster, unsigned node, bool mute);
/* The other way round: there are no control connections. */
void cluster_break_all_connections(struct cluster *cluster);
void cluster_heal(struct cluster *cluster); /* Of cuts, muteness, broken connections. */
void cluster_break_connection(struct cluster *cluster, unsigned a, unsigned b);
void cluster_slow_disk(struct cluster *cluster, unsigned node, unsigned ms);
/* The process is stopped and goes on later (SIGSTOP, SIGCONT). */
void cluster_pause(struct cluster *cluster, unsigned node, unsigned ms);
/* Each entry takes so long to execute. */
void cluster_slow_executor(struct cluster *cluster, unsigned node, unsigned ms);
/* The next leader that writes a configuration crashes while it does or soon after, and none of
 * raft's messages leaves it meanwhile if it @is_mute. At the end, those that did are started again.
 */
void cluster_crash_at_change(struct cluster *cluster, bool is_mute);
void cluster_end_crash_at_change(struct cluster *cluster);
/* Until the node ends, no log checkpoint is ever finished. */
void cluster_hold_checkpoints(struct cluster *cluster, unsigned node);
/* The next write to the log fails; the process ends, and is started again. */
void cluster_fail_disk(struct cluster *cluster, unsigned node);
/* The node crashes, and entries are gone that were stored: it must not start any more. False if
 * there was nothing to lose. */
bool cluster_lose_log(struct cluster *cluster, unsigned node);
bool cluster_is_lost(const struct cluster *cluster, unsigned node);
void cluster_set_loss(struct cluster *cluster, unsigned percent);
/* The next message with entries for @node is lost. */
void cluster_lose_entries(struct cluster *cluster, unsigned node);
/* At a distance: whether the links between regions stall now and then. At first they do. */
void cluster_set_stalls(struct cluster *cluster, bool stalls);
/* From now on, no link or disk stalls at random, no connection breaks, and no message is lost or
 * reordered. */
void cluster_calm(struct cluster *cluster);
/* The leader makes one attempt to hand over to @node. False if it could not begin. */
bool cluster_hand_over(struct cluster *cluster, unsigned node);
void cluster_jump_clock(struct cluster *cluster, unsigned node, int64_t offset_ms);
void cluster_leave(struct cluster *cluster, unsigned node);
/* While @holds is set, leaders do not raise the feature level, like those of the previous release
 * during their feature delay. Clients must be quiet, because such a leader accepts writes. */
void cluster_hold_level(struct cluster *cluster, bool holds);
/* Clients stop sending; what is under way goes on. */
void cluster_quiet(struct cluster *cluster, bool quiet);

/* Free space as node @node reports it. */
void cluster_set_free_disk(struct cluster *cluster, unsigned node, uint64_t bytes);
/* @n requests of @size bytes at once, at every node. */
void cluster_flood(struct cluster *cluster, unsigned n, size_t size);
/* Something is due at once, until a maintenance command is executed. */
void cluster_set_due(struct cluster *cluster);

/* Looking. */
bool cluster_takes_large_values(const struct cluster *cluster);
bool cluster_has_distance(const struct cluster *cluster);
unsigned cluster_round_trip_ms(const struct cluster *cluster, unsigned a, unsigned b);
/* What a node that lives tells of itself and the others. */
struct node_status;
void cluster_status(const struct cluster *cluster, unsigned node, struct node_status *status);
int cluster_leader(const struct cluster *cluster); /* -1: none. */
uint64_t cluster_term(const struct cluster *cluster, unsigned node);
uint64_t cluster_applied(const struct cluster *cluster, unsigned node);
/* The cluster's feature level, as far as @node has executed. */
unsigned cluster_feature_level(const struct cluster *cluster, unsigned node);
uint64_t cluster_true_ms(const struct cluster *cluster); /* What a right clock shows. */
uint64_t cluster_time_ms(const struct cluster *cluster); /* The last stamp that was executed. */
uint64_t cluster_highest(const struct cluster *cluster); /* Executed by any node. */
bool cluster_needs_state(const struct cluster *cluster, unsigned node);
bool cluster_storage_full(const struct cluster *cluster, unsigned node);
/* The flags of the last entry executed (storage/schema/entry.h). */
unsigned cluster_last_flags(const struct cluster *cluster);

/* With a crowd: are all registered? From then on, they poll three times in a lease. */
bool cluster_crowd_is_complete(const struct cluster *cluster);
/* Is the first group of instances waiting for the response to a poll? */
bool cluster_crowd_is_polling(const struct cluster *cluster);
/* They poll no more; or once more, up to @late_ms after their leases should have ended. */
void cluster_silence_crowd(struct cluster *cluster);
void cluster_end_crowd(struct cluster *cluster, unsigned late_ms);

/* The state of each node, into the trace. */
void cluster_describe(struct cluster *cluster);

struct cluster_counts {
    uint64_t acknowledged;
    uint64_t refused;
    uint64_t uncertain;
    uint64_t reads;
    uint64_t failed_reads;
    uint64_t elections; /* Leaders seen, by term. */
    uint64_t resubmitted;
    uint64_t snapshots;
    uint64_t maintained;
    uint64_t crashes;
    uint64_t cuts;           /* Of entries that another leader's replaced. */
    uint64_t compared;       /* States of different nodes at an equal index. */
    uint64_t transfers;      /* Of the state to a node that lacked it. */
    uint64_t histories;      /* Of items and sessions that were checked. */
    uint64_t changes;        /* Of members, that were done. */
    uint64_t replaced;       /* Dead voters, by standbys. */
    uint64_t raised;         /* Feature levels. */
    uint64_t at_base;        /* Commands of clients that were executed at the base level, ... */
    uint64_t above_base;     /* ... and at a higher one. */
    uint64_t upgrades;       /* Restarts with a program of a higher level. */
    uint64_t unsupported;    /* Commands that the cluster's level did not have. */
    uint64_t configurations; /* That leaders wrote. */
    uint64_t by_majority;    /* Of those, with the same voters, and without waiting for all. */
    uint64_t given;          /* Tasks, to workers. */
    uint64_t completed;      /* Tasks. */
    uint64_t records;        /* Steps, suspensions and signals. */
    uint64_t chat_commands;  /* That the model of chats has judged. */
    uint64_t ended_leases;   /* Of the crowd. */
    uint64_t departed;       /* Temporary members that stopped and left. */
    uint64_t killed;         /* Those that were killed instead. */
    uint64_t torn;           /* Log ends that looked like a normal crash. */
    uint64_t doubts;         /* Times that a node began to be in doubt. */
    uint64_t repairs;        /* States and logs that were set aside. */
    uint64_t postponed;      /* Snapshots that found damage. */
    uint64_t diverged;       /* Nodes that stopped with another history. */
};
void cluster_counts(const struct cluster *cluster, struct cluster_counts *counts);

/* What clients saw of each item and session is linearizable; at the end of a run. */
void cluster_check_histories(struct cluster *cluster);

/* Everything acknowledged was executed on every living node that does not wait for state, and they
 * have all executed entry @index. To be asked when the cluster is quiet and healed. */
void cluster_check_converged(struct cluster *cluster, uint64_t index);

#endif
