/* This node's part in the cluster: the consensus thread, and what other threads ask of it.
 *
 * The thread runs a libuv loop with libraft, the peers' connections, group commit and ReadIndex;
 * the logic is in agreement.[ch] and is simulated without threads. Requests are embedded in the
 * caller's memory and come back, once, to the mailbox that they name. */
#ifndef HOLDFAST_RAFT_NODE_H
#define HOLDFAST_RAFT_NODE_H

#include "base/core/budget.h"
#include "base/core/error.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"
#include "raft/repair/repair.h"

struct node;
struct store;
struct applier;
struct image_spools;
struct archive;
struct rates;
struct authority_file;
struct mirror;
struct totals;

/* What a snapshot for another member met in the last process, which could not continue. */
enum snapshot_fault { SNAPSHOT_FAULT_NONE, SNAPSHOT_FAULT_DAMAGE, SNAPSHOT_FAULT_READ_ERROR };

struct node_options {
    const char *name;
    const char *data_directory;
    const char *peer_address;    /* HOST:PORT to listen on and to announce. */
    const char *peer_advertise;  /* NULL: peer_address. */
    const char *api_address;     /* HOST:PORT to announce to the others. */
    bool never_holds_time;       /* As in agreement.h. */
    bool would_form_alone;       /* With an empty disk, these settings form a cluster at once. */
    bool is_api_exposed;         /* Other machines can reach the API. */
    bool trusts_network;         /* They have all rights while the token "anonymous" is missing. */
    const char *initial_cluster; /* "n1=host:port,..." or NULL once the cluster exists. */
    bool joins;                  /* An empty node waits to be taken into a cluster, if the list does
                                    not name it, or the others formed theirs without it. */
    bool replaces_lost; /* It takes the place of a lost member of its name, and is not ready
                           before it has the vote of that one. */
    struct repair repair; /* From repair_prepare(). */
    enum snapshot_fault snapshot_fault;
    enum data_part *failed_part; /* Set if node_open() fails because of one part; may be NULL. */
    const char *invitation;      /* To that cluster (base/net/invitation.h), of no interest once
                                    the node has its authority; NULL: none. */
    const char *zone;            /* NULL: none. */
    const char *leader_zones;    /* Where the leader should be; NULL: anywhere. */
    unsigned target_voters;      /* Up to so many are made of those that join. 0: 3. */
    uint64_t replace_dead_ms;    /* A voter silent for so long loses its seat; 0: never. */
    uint64_t replace_lost_ms;    /* A new node may replace a member silent for so long. 0: 30 s. */
    bool owns_drain;             /* node_owns_drain() before the process restarted itself. */
    bool is_temporary;           /* It joins as a temporary member, and node_close() has it removed. */
    uint64_t remove_temporary_ms; /* So is a temporary member silent for so long. 0: 10 min. */
    uint64_t checkpoint_bytes;   /* Of the log between two checkpoints. 0: 64 MiB. */
    unsigned authority_look_ms;  /* Between two reads of the authority. 0: AUTHORITY_LOOK_MS. */
    const char *version;
    unsigned feature_level;         /* That the program knows (storage/schema/feature.h) ... */
    unsigned shown_level;           /* ... and says that it does: holds the cluster. 0: the same. */
    uint64_t
        feature_delay_ms; /* All members know a level for so long before the cluster uses it. */
    uint64_t transfer_rate;         /* Bytes of state per second to all. 0: LIMIT_TRANSFER_RATE. */
    const char *authority;          /* File of the cluster's keys, which may come later; NULL:
                                       connections between nodes are never encrypted. */
    bool allow_insecure_peers;      /* Peers may talk beyond loopback without TLS. */
    unsigned election_timeout_ms;   /* 0: 150. */
    unsigned heartbeat_ms;          /* 0: 30. */
    uint64_t free_disk_floor_bytes; /* Below it: storage-full. 0: 256 MiB. */
    uint64_t scrub_interval_s;      /* storage/kv/scrub/scrub.h; 0: never. */
    struct budget budget;           /* Of memory; all zeros: the limits of limits.h. */
    /* storage/archive/archiver/archive.h. */
    const char *archive;          /* Repositories; NULL: none. */
    const char *archive_key_file; /* NULL: nothing is encrypted. */
    uint64_t archive_delta_ms;    /* 0: the default, as for the others. */
    uint64_t archive_full_ms;
    uint64_t archive_restore_target_ms; /* 0: there is none. */
    unsigned archive_retention_days; /* 0: RETENTION_DAYS. */
    uint64_t archive_local_bytes;    /* 0: no bound; or FORECAST_AUTO_BYTES. */
    const char *mirror;              /* storage/archive/mirror/mirror.h; NULL: none. */
    void *data;
    /* Any thread (the consensus thread, or one that met a damaged record): the node cannot go on;
     * @error says why and what to do. */
    void (*on_exit)(void *data, enum node_exit why, const struct error *error);
};

/* Lock the data directory, read the identity, open the store in it, check the log, start the
 * threads (consensus and apply). Damage and divergence that on_exit() reports are marked in the
 * data directory before. Returns before the cluster is formed. STATUS_MISMATCH: the directory
 * belongs to another node or cluster. STATUS_CORRUPT: the log or state is damaged. */
MUST_USE enum status node_open(const struct node_options *options, struct node **node,
                               struct error *error);

/* The part that @why names, if any. */
enum data_part node_exit_part(enum node_exit why);

/* node_close() will follow: hand leadership over, and say NODE_CAUSE_CLOSING, but serve on. Returns
 * at once. */
void node_resign(struct node *node);

/* Hand leadership over, finish what is in flight (2 s at most), sync, archive the last entries (2 s
 * at most), and stop the threads. Requests still waiting come back with STATUS_CLOSED or
 * STATUS_UNCERTAIN. Blocks. */
void node_close(struct node *node);

/* For a node that was offered a place in a cluster: the API addresses of its members, separated by
 * commas; "" for any other. As of node_open(); borrowed. */
const char *node_join_addresses(const struct node *node);

/* Any thread: this node cannot continue. Only the first call reaches on_exit(). NODE_EXIT_REMOVED
 * with STATUS_CLOSED marks the data directory as that of a removed member. */
void node_exit_with(struct node *node, enum node_exit why, const struct error *error);

/* Any thread: while there is no leader, also look for members at "n1=HOST:PORT,...". */
void node_suggest_addresses(struct node *node, const char *list);

/* Any thread: has this node ended the drains that were requested before it started? */
bool node_owns_drain(struct node *node);

/* Any thread. True only if this node is certain that the member @id was removed. */
bool node_has_removed(struct node *node, uint64_t id);

/* The state, for reading, and the applier, for visibility waits; the node owns both. */
struct store *node_store(struct node *node);
struct applier *node_applier(struct node *node);
/* What is being written for sessions; the node's too. */
struct draft_table *node_drafts(struct node *node);
/* The archive; NULL: there is none. The node's too. */
struct archive *node_archive(struct node *node);

/* How fast namespaces are written to (storage/machine/rates.h); the node's too. */
struct rates *node_rates(struct node *node);
/* The mirror; NULL: there is none. The node's too. */
struct mirror *node_mirror(struct node *node);
/* What all namespaces hold together; the node's too. */
struct totals *node_totals(struct node *node);
/* Images of the state, in files; the node's too. */
struct image_spools *node_spools(struct node *node);
/* The same for exports of namespaces. */
struct image_spools *node_exports(struct node *node);
/* The keys of the cluster, which may come and change at any time; NULL: options.authority was. The
 * node's too. */
struct authority_file *node_authority(struct node *node);

/* Requests from other threads (raft/model/requests.h). */

/* Any thread. STATUS_BUSY: too many requests of this kind wait on this node, or it is closing;
 * nothing was taken and no message comes. */
MUST_USE enum status node_submit(struct node *node, struct submission *submission);
/* The same in two steps, so that many writes share a wake-up, a bundle and a message. */
MUST_USE enum status node_enqueue(struct node *node, struct submission *submission);
void node_wake(struct node *node);

/* Any thread. STATUS_BUSY as above. */
MUST_USE enum status node_read(struct node *node, struct read_ticket *ticket);

/* Any thread. STATUS_BUSY as above. Call node_wake() after the last addition. */
MUST_USE enum status node_add_to_draft(struct node *node, struct draft_addition *addition);

/* Any thread. Takes 5 s at most. STATUS_BUSY as above. */
MUST_USE enum status node_change(struct node *node, struct member_change *change);

/* Any thread. Waits only briefly for the others (surveys.h). STATUS_BUSY as above. */
MUST_USE enum status node_survey(struct node *node, struct member_survey *survey);

/* Makes this node's reports for surveys. Both functions run on the consensus thread, and must be
 * quick. */
struct node_reporter {
    void *data;
    /* Every 10 ms. @now_ms is of the monotonic clock. */
    void (*on_status)(void *data, const struct node_status *status, uint64_t now_ms);
    void (*report)(void *data, const struct survey_question *question, struct buffer *report);
};

/* Any thread. @reporter is copied; NULL: none. The earlier one is not called after this returns. */
void node_set_reporter(struct node *node, const struct node_reporter *reporter);

/* Any thread: the instance with this registration has polled (storage/tasks). The poll may be answered
 * once a linearizable read that began later has its index: then the leader knows. */
void node_renew_lease(struct node *node, uint64_t epoch);

/* Any thread; never waits for the consensus thread. */
void node_status(struct node *node, struct node_status *status);

#endif
