/* This node's part in the cluster: the consensus thread, and what other threads ask of it.
 *
 * The thread runs a libuv loop with libraft, the peers' connections, group commit and ReadIndex;
 * the logic is in agreement.[ch] and is simulated without threads. Requests are embedded in the
 * caller's memory and come back, once, to the mailbox that they name. */
#ifndef HOLDFAST_RAFT_NODE_H
#define HOLDFAST_RAFT_NODE_H

#include <stdatomic.h>

#include "base/core/budget.h"
#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/limits.h"
#include "base/os/mailbox.h"
#include "base/net/tls.h"
#include "raft/model/draft_table.h"
#include "storage/schema/command.h"

struct node;
struct store;
struct applier;
struct image_spools;
struct archive;
struct rates;
struct authority_file;
struct mirror;
struct totals;

enum node_exit {
    NODE_EXIT_DAMAGED,  /* A disk, log or record cannot be trusted. */
    NODE_EXIT_REMOVED,  /* This node is no member any more. */
    NODE_EXIT_RESTART,  /* A restart cures it: the supervisor should do that. */
    NODE_EXIT_RELOAD,   /* A state was received: the process starts itself again with it. */
    NODE_EXIT_OUTDATED, /* The cluster has features that this program does not know. */
    NODE_EXIT_SETTINGS, /* A setting is wrong. */
};

struct node_options {
    const char *name;
    const char *data_directory;
    const char *peer_address;    /* HOST:PORT to listen on and to announce. */
    const char *peer_advertise;  /* NULL: peer_address. */
    const char *api_address;     /* HOST:PORT to announce to the others. */
    bool is_api_exposed;         /* Other machines can reach the API. */
    const char *initial_cluster; /* "n1=host:port,..." or NULL once the cluster exists. */
    bool joins;                  /* An empty node waits to be taken into a cluster, if the list does
                                    not name it, or the others formed theirs without it. */
    bool replaces_lost; /* It takes the place of a lost member of its name, and is not ready
                           before it has the vote of that one. */
    const char *invitation;      /* To that cluster (base/net/invitation.h), of no interest once
                                    the node has its authority; NULL: none. */
    const char *zone;            /* NULL: none. */
    unsigned target_voters;      /* Up to so many are made of those that join. 0: 3. */
    uint64_t replace_dead_ms;    /* A voter silent for so long loses its seat; 0: never. */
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
    uint64_t scrub_interval_s;      /* storage/kv/scrub.h; 0: never. */
    struct budget budget;           /* Of memory; all zeros: the limits of limits.h. */
    /* storage/archive/archiver/archive.h. */
    const char *archive;          /* Repositories; NULL: none. */
    const char *archive_key_file; /* NULL: nothing is encrypted. */
    uint64_t archive_delta_ms;    /* 0: the default, as for the others. */
    uint64_t archive_full_ms;
    unsigned archive_retention_days; /* 0: RETENTION_DAYS. */
    uint64_t archive_local_bytes;    /* 0: no bound. */
    const char *mirror;              /* storage/archive/mirror/mirror.h; NULL: none. */
    void *data;
    /* Any thread (the consensus thread, or one that met a damaged record): the node cannot go on;
     * @error says why and what to do. */
    void (*on_exit)(void *data, enum node_exit why, const struct error *error);
};

/* Lock the data directory, read the identity, open the store in it, check the log, start the
 * threads (consensus and apply). A damaged record is marked in the data directory, so that the next
 * start refuses, before on_exit() is called with NODE_EXIT_DAMAGED. Returns before the cluster is
 * formed. STATUS_MISMATCH: the directory belongs to another node or cluster. STATUS_CORRUPT: the
 * log or state is damaged, with what to do. */
MUST_USE enum status node_open(const struct node_options *options, struct node **node,
                               struct error *error);

/* node_close() will follow: hand leadership over, and say NODE_CAUSE_CLOSING, but serve on. Returns
 * at once. */
void node_resign(struct node *node);

/* Hand leadership over, finish what is in flight (2 s at most), sync, and stop the threads.
 * Requests still waiting come back with STATUS_CLOSED or STATUS_UNCERTAIN. Blocks. */
void node_close(struct node *node);

/* For a node that was offered a place in a cluster: the API addresses of its members, separated by
 * commas; "" for any other. As of node_open(); borrowed. */
const char *node_join_addresses(const struct node *node);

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
/* The keys of the cluster, which may come and change at any time; NULL: options.authority was. The
 * node's too. */
struct authority_file *node_authority(struct node *node);

/* What other threads ask of the consensus thread. Each kind has a struct of its own, which begins
 * with this one. Zero it, set @base.message.deliver, @base.home and what the kind needs, and hand
 * it to the kind's function below. The message is delivered to @home once, when @status and the
 * result are filled in; until then the memory belongs to the node. */
enum node_request_kind {
    NODE_REQUEST_WRITE,  /* struct submission */
    NODE_REQUEST_READ,   /* struct read_ticket */
    NODE_REQUEST_CHANGE, /* struct member_change */
    NODE_REQUEST_DRAFT,  /* struct draft_addition */
    NODE_REQUEST_KINDS
};

struct node_request {
    struct message message;
    struct mailbox *home;
    enum status status;
    /* Private. */
    enum node_request_kind kind;
    uint64_t submitted_ms;
};

/* A command that the cluster executes. @status and what it says:
 * STATUS_OK: executed, with @result.
 * STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED: certainly not executed.
 * STATUS_NOT_FOUND: nor this one; the node has no state yet, but receives another member's.
 * STATUS_UNSUPPORTED: nor this one; the cluster's feature level is below @feature_level.
 * STATUS_UNCERTAIN: it may or may not have been. */
struct submission {
    struct node_request base;
    struct buffer command;  /* Encoded (command.h). The caller closes it, and @result. */
    unsigned feature_level; /* That it needs: command_feature_level(). */
    atomic_bool abandoned; /* The caller no longer waits: it is not sent again. */
    struct buffer result;  /* Filled in (result.h). */
};

/* Any thread. STATUS_BUSY: too many requests of this kind wait on this node, or it is closing;
 * nothing was taken and no message comes. */
MUST_USE enum status node_submit(struct node *node, struct submission *submission);
/* The same in two steps, so that many writes share a wake-up, a bundle and a message. */
MUST_USE enum status node_enqueue(struct node *node, struct submission *submission);
void node_wake(struct node *node);

/* A linearizable read: the index that must be visible before reading. STATUS_OK and @index, or
 * STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED, STATUS_NOT_FOUND as above. */
struct read_ticket {
    struct node_request base;
    uint64_t index;   /* Filled in, ... */
    uint64_t time_ms; /* ... with the cluster's time at that moment; 0: not known. */
};

/* Any thread. STATUS_BUSY as above. */
MUST_USE enum status node_read(struct node *node, struct read_ticket *ticket);

/* Parts for a draft: STATUS_OK: all members that can be reached are told, and this one has them.
 * STATUS_MISMATCH: it has another number of parts, @n_parts. STATUS_TOO_LARGE: more than
 * LIMIT_DRAFT_BYTES. STATUS_UNSUPPORTED, STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED. */
struct draft_addition {
    struct node_request base;
    struct draft_key key;
    uint32_t from;       /* How many there are already; 0: it begins anew. */
    struct slice parts;  /* As in struct draft; without any, and 0, it is taken back. */
    uint32_t n_parts;    /* Filled in: how many there are. */
    struct buffer bytes; /* The caller's, who closes it: what the slices borrow. */
    /* Private. */
    uint64_t number;
    bool was_repeated; /* It was sent before, and may have arrived. */
};

/* Any thread. STATUS_BUSY as above. */
MUST_USE enum status node_add_to_draft(struct node *node, struct draft_addition *addition);

/* A change of the members, or of who leads, as an operator asks for it. Sent: never change or reuse
 * a number. */
enum member_change_kind {
    MEMBER_CHANGE_ADD = 0, /* The node at @peer_address, which waits to join. */
    MEMBER_CHANGE_ROLE = 1,
    MEMBER_CHANGE_REMOVE = 2,
    MEMBER_CHANGE_DRAIN = 3, /* It hands leadership over, and takes none until it is undrained or
                            started again. */
    MEMBER_CHANGE_UNDRAIN = 4,
    MEMBER_CHANGE_TRANSFER = 5, /* Leadership goes to @name; "": to whoever can take it best. */
    MEMBER_CHANGE_UPDATE = 6,   /* It is reached at other addresses now. Needs feature level 2. */
    MEMBER_CHANGE_RESTART = 7,  /* DRAIN, if it is its turn to restart. STATUS_TIMEOUT, at once: it
                                   is  not yet, and @text says for whom it waits. Needs a leader of
                                   feature  level 2. */
    MEMBER_CHANGE_REPLACE = 8, /* ADD; if there is a member of that name, in its place, should it be
                                  lost. Needs a leader of feature level 2. */
    MEMBER_CHANGE_KINDS
};

/* Why a change was refused. Sent: never change or reuse a number. */
enum member_reason {
    MEMBER_REASON_NONE = 0,
    MEMBER_REASON_UNKNOWN = 1,     /* There is no member of that name. */
    MEMBER_REASON_UNREACHABLE = 2, /* The new node did not answer the leader. */
    MEMBER_REASON_NAME_TAKEN = 3,
    MEMBER_REASON_ADDRESS_TAKEN = 4,
    MEMBER_REASON_OTHER_CLUSTER = 5, /* The new node belongs to another one. */
    MEMBER_REASON_NOT_JOINING = 6,   /* The new node does not wait to join. */
    MEMBER_REASON_VERSION = 7,       /* The new node speaks another protocol. */
    MEMBER_REASON_CLOCK = 8,         /* The clocks differ too much. */
    MEMBER_REASON_REMOVED = 9,       /* The new node was a member that was removed. */
    MEMBER_REASON_TOO_MANY = 10,
    MEMBER_REASON_LAST_VOTER = 11,
    MEMBER_REASON_QUORUM = 12,     /* Too few of the resulting voters are well. */
    MEMBER_REASON_INCOMPLETE = 13, /* The member waits for state. */
    MEMBER_REASON_UNHEALTHY = 14,  /* The member itself was not heard of late, or is far behind. */
    MEMBER_REASON_ROLE = 15,       /* The member's role does not allow it. */
    MEMBER_REASON_DRAINED = 16,
    MEMBER_REASON_BUSY = 17,    /* Another change has to be done first. */
    MEMBER_REASON_RUNNING = 18, /* The member runs, and says itself where it is reached. */
    MEMBER_REASONS
};

/* STATUS_OK: it is so. STATUS_TIMEOUT: the cluster agreed and will do it, and @text says what it
 * waits for. STATUS_PERMISSION: refused, nothing changes, with @reason and @text. STATUS_NO_LEADER:
 * no leader was asked. STATUS_UNCERTAIN: the leader did not answer. STATUS_CLOSED. */
struct member_change {
    struct node_request base;
    enum member_change_kind kind;
    char name[LIMIT_NAME_BYTES + 1];
    char peer_address[LIMIT_ADDRESS_BYTES + 1]; /* ADD; UPDATE, "": as it is. */
    char api_address[LIMIT_ADDRESS_BYTES + 1];  /* The same. */
    char zone[LIMIT_NAME_BYTES + 1];            /* ADD; "": none. */
    /* ADD: how the leader shows itself to the node (invitation_identify()); "": by the authority.
     */
    char invitation[TLS_IDENTITY_BYTES + 1];
    enum member_wanted wanted; /* ADD, ROLE. */
    bool is_forced; /* Also while voters are missing, as long as a majority is well. */
    /* Filled in. */
    enum member_reason reason;
    uint64_t id; /* Of the member; 0 if it is not known. */
    char text[ERROR_MAX_TEXT];
    /* Private. */
    uint64_t number;
    uint64_t asked_ms;
    uint64_t from; /* TRANSFER: who led when it began. */
    bool was_asked;
    bool was_agreed;
};

/* Any thread. Takes 5 s at most. STATUS_BUSY as above. */
MUST_USE enum status node_change(struct node *node, struct member_change *change);

/* Any thread: the instance with this registration has polled (storage/tasks). The poll may be answered
 * once a linearizable read that began later has its index: then the leader knows. */
void node_renew_lease(struct node *node, uint64_t epoch);

enum node_role { NODE_ROLE_NONE, NODE_ROLE_VOTER, NODE_ROLE_STANDBY, NODE_ROLE_SPARE };
enum node_state {
    NODE_FORMING,
    NODE_JOINING,
    NODE_FOLLOWER,
    NODE_CANDIDATE,
    NODE_LEADER,
    NODE_CLOSING
};

/* How this node reaches another one. */
enum node_link { NODE_LINK_NONE, NODE_LINK_PLAIN, NODE_LINK_ENCRYPTED };

/* How far a member is that receives the state of another one. */
struct state_progress {
    uint64_t donor;            /* 0: nobody, at the moment. */
    uint64_t bytes;            /* Received of this image, and ... */
    uint64_t total_bytes;      /* ... so many there are; 0: not known. */
    uint64_t bytes_per_second; /* Over the last seconds. */
    /* After the image, it executes the steps of the donor's journal. Then @bytes counts these. */
    uint64_t missing_steps;
    bool is_falling_behind; /* More are missing than some seconds ago. */
};

struct node_member {
    uint64_t id;
    char name[LIMIT_NAME_BYTES + 1];
    char peer_address[LIMIT_ADDRESS_BYTES + 1];
    char api_address[LIMIT_ADDRESS_BYTES + 1];
    char version[32];
    unsigned feature_level; /* That its program knows; 0: it was not heard. */
    enum node_role role;
    uint64_t match_index;     /* As the leader knows it; elsewhere what the member reported. */
    uint64_t applied_index;   /* As the member reported it. */
    uint64_t last_contact_ms; /* Milliseconds since it was heard; UINT64_MAX: never. 0 for self. */
    uint64_t watched_ms;      /* So long this node has listened for it. */
    bool state_differs;       /* It has another state at the same index than this node. */
    bool healthy;             /* Heard within a second, reached, and not short of disk. */
    uint64_t unreached_ms;    /* Since this node has no connection to it; 0: it has, ... */
    enum node_link link;      /* ... and of this kind. */
    bool is_short_of_disk;    /* It said so last ... */
    uint64_t free_disk_bytes; /* ... with so much free; UINT64_MAX: it is not known. */
    bool needs_state;         /* It is further behind than the leader's log, or new and far, ... */
    struct state_progress receiving; /* ... and so far with getting another member's state. */
    bool is_drained;
    bool is_leaving; /* It is being removed. */
    enum member_wanted wanted;
};

/* Why this node is not ready; bits. */
#define NODE_CAUSE_FORMING     1u  /* The cluster is not formed yet. */
#define NODE_CAUSE_NO_LEADER   2u  /* It sees no leader. */
#define NODE_CAUSE_BEHIND      4u  /* It has not executed what was committed when it started. */
#define NODE_CAUSE_NEEDS_STATE 8u  /* It waits for the state from another member. */
#define NODE_CAUSE_SLOW_DISK   16u /* A log write is pending for over a second. */
#define NODE_CAUSE_CLOSING     32u
#define NODE_CAUSE_JOINING     64u /* It waits to be taken in, or for its first state. */
#define NODE_CAUSE_APPLY_STUCK 128u /* The apply thread spins (base/os/watchdog.h). */

/* What is wrong though it may serve; bits. */
#define NODE_WARNING_STATE_DIFFERS 1u /* A member has another state than this node. */
#define NODE_WARNING_STATES_SPLIT  2u /* No majority of the voters has the same state. */

/* More than clocks differ that are set by NTP: worth a warning. */
#define NODE_CLOCK_OFFSET_WARNING_MS 10000

/* A copy of what the consensus thread knew at its last turn (100 ms old at most). */
struct node_status {
    char cluster_id[37]; /* UUID, or "" while forming. */
    uint64_t id;
    enum node_state state;
    uint64_t leader_id; /* 0: none known. */
    uint64_t term;
    uint64_t last_index; /* Of this node's log. */
    uint64_t commit_index;
    uint64_t applied_index;
    uint32_t causes;         /* NODE_CAUSE_*: 0 is ready. */
    uint32_t warnings;       /* NODE_WARNING_*. */
    uint64_t time_ms;        /* The cluster's; this machine's while that is not known. */
    int64_t clock_offset_ms; /* How far the cluster's time is ahead of the voters' clocks. */
    unsigned feature_level;  /* The cluster's (storage/schema/feature.h). */
    uint64_t compared_index; /* The newest at which a majority has the same state; 0: none. */
    bool storage_full;       /* A voter is short of disk: what adds is refused. */
    uint64_t free_disk_floor_bytes; /* Of this node. */
    uint64_t replace_dead_ms;       /* The same; the leader's counts. */
    uint64_t leaderless_ms;         /* Since there is no leader that it can reach; 0: there is. */
    uint64_t elections;      /* Leader changes seen since start. */
    uint64_t pending_commands;
    uint64_t pending_bytes;
    uint64_t forwarded_bundles;
    uint64_t resubmitted_bundles;
    uint64_t entries_proposed;
    uint64_t commands_proposed; /* With the above: the batch size. */
    uint64_t bytes_proposed;
    uint64_t read_rounds;
    uint64_t reads;
    uint64_t log_appends;
    uint64_t log_append_nanoseconds; /* Sum of the time to write to this node's log. */
    uint64_t snapshots;
    /* State transfer (state_transfer.h). */
    struct state_progress receiving; /* This node's. */
    uint64_t sent_state_bytes;
    uint64_t state_receivers; /* Members that get state from this one. */
    bool has_authority;       /* Members should be reached encrypted. */
    bool needs_no_token;      /* Requests without one may do everything ... */
    bool is_api_exposed;      /* ... and may come from other machines. */
    unsigned n_members;
    struct node_member members[LIMIT_MEMBERS];
};

/* Any thread; never waits for the consensus thread. */
void node_status(struct node *node, struct node_status *status);
/* Who archives to what all nodes share, and mirrors, as far as @status tells; NULL: nobody. */
const struct node_member *node_archiving_member(const struct node_status *status);

#endif
