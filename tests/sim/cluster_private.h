/* What the parts of a simulated cluster share: its nodes (node.c), their network (network.c), the
 * clients (clients.c), the executors (executor.c) and what is known to be true (checks.c,
 * model.c). */
#ifndef HOLDFAST_TESTS_SIM_CLUSTER_PRIVATE_H
#define HOLDFAST_TESTS_SIM_CLUSTER_PRIVATE_H

#include "raft/agreement/agreement.h"
#include "raft/repair/plan.h"
#include "raft/seam/seam.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster.h"
#include "tests/sim/executor.h"
#include "tests/sim/history.h"
#include "tests/sim/meter.h"
#include "tests/sim/model.h"
#include "tests/sim/sim_io.h"
#include "tests/sim/sim_link.h"

#define CLUSTER_ID       "00000000-0000-4000-8000-000000000001"
#define SIM_HEARTBEAT_MS 30u
#define SIM_ELECTION_MS  150u
#define WORKERS          3u
#define SIM_SILENT_MS    6000u /* Then a temporary member is removed. */
#define WALL_EPOCH_MS    1700000000000ull

/* Maxima that a burst reaches. */
#define SIM_PENDING_COMMANDS 250u
#define SIM_PENDING_BYTES    (1u << 20)
#define SIM_APPLY_BYTES      (1u << 20)
#define SIM_PEER_QUEUE_BYTES (512u << 10)

/* Those maxima, or the ones of a real node. */
struct node_limits {
    unsigned pending_commands;
    uint64_t pending_bytes;
    uint64_t apply_bytes;
    uint64_t unexecuted_bytes;
    uint64_t peer_queue_bytes;
    uint64_t window_bytes;
    uint64_t entry_bytes;
    uint64_t message_bytes; /* What libraft sends at once, over what its receiver may have. */
};

enum op_fate { OP_OPEN, OP_ACKNOWLEDGED, OP_REFUSED, OP_UNCERTAIN };

/* One try of a client's request. The command carries its number, so that it is known in the log. */
struct op {
    struct submission submission; /* Valid while @is_out. */
    struct cluster *cluster;
    struct request *request;
    uint64_t number;
    unsigned node;
    unsigned feature_level; /* That the command needs. */
    bool is_out;
    enum op_fate fate;
    uint64_t position; /* Where it was executed; 0: it was not. */
    uint64_t index;
    uint64_t true_ms; /* When it was submitted. */
    uint64_t after_position; /* What was acknowledged before it was sent. */
    uint64_t call;           /* A moment (history.h). */
    uint64_t executed;       /* Another: when a node executed it first, and what came of it. */
    bool succeeded;
    bool was_full; /* The cluster's disks were, so nothing was looked at. */
    uint64_t first_seq;
    uint64_t sent_ms;
    uint64_t result_hash; /* Of what its execution gave. */
};

/* What is known to be at an index: the same on all nodes. 0: not seen. */
struct slot {
    uint64_t entry_hash; /* 1: none of the state's business. */
    uint64_t results_hash;
    uint64_t state_hash[2];
    uint64_t executed_ms;          /* By the first node. */
    uint64_t sent_term[MAX_NODES]; /* When it was last sent to each node. */
};

struct connection {
    bool is_up;
    uint64_t epoch;
    uint64_t arrival_ms; /* Of the last frame: they do not overtake. */
    uint64_t usable_ms;  /* At a distance: when the handshake ends; 0: none has begun. */
};

/* What a data directory has beside its log and its state. */
struct directory {
    enum data_part damaged_part; /* The mark "damaged"; DATA_PART_NONE: there is none. */
    bool has_diverged;
    enum data_part diverged_part;
    bool has_hidden_damage;
    enum set_aside_stage stage;
    enum data_part aside_part;
    uint64_t replaced_ms;
    struct terms terms; /* The file raft/terms. */
    /* For the checks. */
    uint64_t aside_index; /* A replacement must reach it; 0: there is nothing to lose. */
    uint64_t lost_term;
    uint64_t kept_index; /* It had executed this entry when a majority was reverted; 0: none. */
    uint64_t kept_hash;
};

struct node {
    struct cluster *cluster;
    unsigned number;
    uint64_t id; /* 0: there is no such node. */
    bool is_alive;
    bool is_lost;     /* Its disk lost what it must not: it never starts again. */
    bool is_absent;   /* It is no member, and waits to be one. */
    bool is_accepted; /* It was offered an id, and stored it. */
    bool is_mute;     /* Raft's messages from and to it are lost. */
    bool loses_entries; /* The next message that brings it some. */
    bool in_turn;
    uint64_t next_turn_ms; /* That agreement asked for. */
    bool is_receiving;      /* The state of another node. */
    unsigned feature_level; /* That its program knows. */
    struct sim_owner owner;
    struct sim_disk disk;
    struct condition_start notes; /* The files "doubt" and "seen". */
    struct directory directory;
    bool has_postponed;
    bool holds_level; /* It has led during cluster_hold_level(). */
    bool holds_snapshots;
    uint64_t repairs_due_ms;
    uint64_t undrained_ms;
    struct old_copy *copy;    /* Of its data directory; or NULL. */
    struct sim_io *io;
    struct seam *seam;
    struct agreement *agreement;
    struct executor executor;
    struct buffer renewals; /* Of leases, which the leader was not told yet. */
    uint64_t looked_ms;     /* When it looked for leases that have ended. */
    struct queue reads;     /* struct read_op that wait until their index is visible. */
    uint64_t free_disk_bytes;
    int64_t wall_offset_ms;
    unsigned n_out;
    uint64_t commit_index; /* The highest seen in this life. */
    uint64_t led_term;     /* If it led when it was seen last: the term, else 0; ... */
    uint64_t led_index;    /* ... what every voter has to have before the voters change. */
    struct seam_configuration led_configuration; /* ... and its configuration. */
    uint64_t booted_ms;    /* When this life began. */
    uint64_t elected_ms;   /* When it last began to lead. */
    uint64_t stopped_ms;   /* When this temporary member got SIGTERM; 0: it has not. */
    uint64_t start_ms;     /* When the next temporary member starts in this slot. */
    uint64_t start_bytes;  /* What the log held when this life began. */
    uint64_t full_term;    /* The term, if too much waited for the executor at the last turn ... */
    uint64_t full_index;   /* ... and the end of the log then. */
    uint64_t resubmitted;
    uint64_t snapshots;
};

/* What time_cases.c has done to the clocks, and what cluster time may do therefore. */
struct clocks {
    uint64_t slept_ms;    /* True time is so far ahead of the monotonic clocks. */
    uint64_t restored_ms; /* For the nodes that start. */
    uint64_t ahead_ms;    /* A majority of the clocks is, or was, so far ahead. */
    bool has_consent;     /* To one step of any length. */
    bool must_not_lag;
    bool are_arbitrary; /* All may be wrong, so cluster time is not compared with true time. */
};

struct term_leader {
    uint64_t term;
    uint64_t id;
    uint64_t booted_ms;
};

struct cluster {
    struct sim *sim;
    struct clocks clocks;
    struct cluster_options options;
    struct node_limits limits;
    struct node nodes[MAX_NODES];
    uint64_t founder_ids[MAX_NODES];
    struct churn *churn;     /* Or NULL. */
    struct workers *workers; /* Or NULL. */
    struct chats *chats;     /* Or NULL. */
    struct crowd *crowd;     /* Or NULL. */
    /* The network. */
    bool cut[MAX_NODES][MAX_NODES];
    uint64_t link_ms[MAX_NODES][MAX_NODES];
    struct connection connections[MAX_NODES][MAX_NODES]; /* [lower][higher] */
    struct sim_link links[MAX_NODES][MAX_NODES];         /* [from][to], at a distance. */
    unsigned loss_percent;
    bool is_calm;
    unsigned n_flying; /* Messages of raft that are under way. */
    unsigned n_places; /* Numbers that were ever used. */
    /* Clients. */
    struct sim_owner load_owners[MAX_NODES];
    bool is_quiet;
    bool is_unconnected; /* Control connections are not made. */
    bool is_due;
    bool holds_level;
    bool crashes_at_change;
    bool crashes_mute;
    uint32_t crashed_at_change; /* Which nodes did, as bits. */
    struct op **ops;
    size_t n_ops;
    struct request **requests;
    size_t n_requests;
    uint64_t acknowledged_position; /* The highest of what was acknowledged ... */
    uint64_t acknowledged_index;    /* ... and its index, or what was read. */
    /* What is known. */
    bool has_forked; /* A majority was reverted, so nothing below holds any more. */
    unsigned last_flags;
    unsigned last_level;  /* Of the last entry. */
    unsigned state_level; /* The cluster's feature level after the last command. */
    uint64_t last_term;
    uint64_t last_time_ms;
    uint64_t highest_index; /* Executed by anyone. */
    uint64_t next_position;
    struct slot *slots; /* By index. */
    size_t n_slots;
    struct model model;
    struct histories histories;
    struct term_leader *leaders;
    size_t n_terms;
    struct cluster_counts counts;
    struct meter meter;
};

/* cluster.c: a leader wrote a configuration. */
void cluster_changed(struct node *node);

/* node.c */
struct node *node_of(struct cluster *cluster, uint64_t id);
/* The end of a turn of the node's loop. */
void node_turn(struct node *node);
/* @is_first: with the first configuration, of all that there are. */
void node_boot(struct node *node, bool is_first);
void node_die(struct node *node);

/* network.c */
/* Gives how long the message stays in the sender's memory. */
unsigned network_raft_send(void *node, const struct raft_message *message);
bool network_frame_send(void *node, uint64_t peer, const struct frame *frame);
/* For seam_options.send, with a shared connection. */
enum seam_route network_shared_send(void *node, const struct raft_message *message);
void network_init(struct cluster *cluster);
/* The node has died: its connections close. */
void network_disconnect(struct node *node);
void network_start(struct cluster *cluster);
/* Before a tick: tell agreement from whom parts of a message have arrived. */
void network_report_parts(struct node *node);
void network_drop_cut(struct cluster *cluster);

/* churn.c */
void churn_open(struct cluster *cluster);
void churn_close(struct cluster *cluster);
/* A command on the table of members is executed for the first time. */
void churn_command(struct cluster *cluster, uint64_t index, const struct operation *operation);
/* Tell agreement what the table says. Without churn, the table has only the feature level. */
void churn_tick(struct node *node);
void churn_dial(void *node, const char *peer_address, const char *invitation);
void churn_answer(struct node *node, struct member_change *change);
/* The node ends as one that was removed. */
void churn_retire(struct node *node);
/* Has any operator insisted so far? */
bool churn_is_forced(const struct cluster *cluster);
/* Is it sent what is committed, by what the leader says? */
bool churn_gets_entries(const struct cluster *cluster, const struct node *node);
/* All is well for a while: the cluster's feature level is what its members know. */
void churn_check_level(const struct cluster *cluster);
void churn_describe(struct cluster *cluster);
uint64_t churn_done(const struct cluster *cluster);

/* Is the member @id in the leader's table? Without a leader: false. */
bool churn_has_row(const struct cluster *cluster, uint64_t id);
/* Was @id added as a temporary member? Also if it is gone since. */
bool churn_is_temporary(const struct cluster *cluster, uint64_t id);
bool churn_is_over(const struct cluster *cluster);
/* If the node is drained, ask to end that. False if it is not. */
bool churn_undrain(struct node *node);

/* damage.c */
/* For agreement_options.store_doubt. */
void damage_store_doubt(void *node, const char *reason);
/* At each tick of a life. */
void damage_save_notes(struct node *node);
/* The node's disk is gone. */
void damage_forget(struct node *node);

/* repairs.c */
/* Before a life begins. False: the node exits with status 3. */
bool repairs_prepare(struct node *node);
/* False: the node has no reason to exit in this way. */
bool repairs_mark_exit(struct node *node, enum node_exit why);
void repairs_tick(struct node *node);

/* temporary.c */
void temporary_open(struct cluster *cluster);
bool temporary_is_slot(const struct cluster *cluster, unsigned slot);
/* All is well for a while, and all have stopped: none is a member. */
void temporary_check_gone(const struct cluster *cluster);

/* clients.c */
void clients_start(struct node *node);
/* One request each; the caller ends the turn. */
void clients_put(struct node *node, size_t size);
void clients_read(struct node *node);
/* Many large requests at once. */
void clients_flood(struct node *node, unsigned n, size_t size);
/* More became visible on @node, or (@is_dying) never will. */
void clients_look(struct node *node, bool is_dying);
void clients_close(struct cluster *cluster);

/* workers.c */
void workers_open(struct cluster *cluster);
void workers_close(struct cluster *cluster);
/* A command is executed for the first time. False if it is not on agents or tasks. */
bool workers_executed(struct cluster *cluster, uint64_t index, const struct command *command,
                      struct slice result);
/* A leader has received these renewals. */
void workers_renewed(struct cluster *cluster, const uint64_t *epochs, uint32_t n);

/* chats.c */
void chats_open(struct cluster *cluster);
void chats_close(struct cluster *cluster);
/* Any command is executed for the first time. False if it is not on a chat. */
bool chats_executed(struct cluster *cluster, uint64_t index, const struct command *command,
                    struct slice result);

/* crowd.c */
void crowd_open(struct cluster *cluster);
void crowd_close(struct cluster *cluster);
/* The lease of this registration ends at @index; it may be of somebody else. */
void crowd_check_end(struct cluster *cluster, uint64_t index, uint64_t epoch);

/* checks.c */
struct slot *checks_slot(struct cluster *cluster, uint64_t index);
/* The entry at @index is executed or skipped. True the first time in the cluster. */
bool checks_entry(struct node *node, uint64_t index, uint64_t hash);
void checks_time(struct node *node, uint64_t index, uint64_t time_ms);
/* A command is executed for the first time in the cluster. */
void checks_command(struct cluster *cluster, uint64_t index, struct slice command,
                    struct slice result);
void checks_results(struct node *node, uint64_t index, uint64_t hash);
void checks_state(struct node *node, uint64_t index, const uint64_t hash[2]);
void checks_view(struct node *node, const struct seam_view *view);
void checks_readiness(const struct node *node);
/* The log of @node (a struct node) is cut off from @index on. */
void checks_cut(void *node, uint64_t index);
void checks_configuration(struct node *node, const struct raft_configuration *configuration);
void checks_close(struct cluster *cluster);

/* bounds.c */
void bounds_check(struct node *node);
/* The seam has queued @message, and gives it to the network. */
void bounds_check_message(const struct node *node, const struct raft_message *message);

#endif
