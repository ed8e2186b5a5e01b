/* Requests from other threads to the consensus thread: writes, reads, drafts, surveys and
 * membership changes.
 *
 * Each kind has its own struct, which begins with struct node_request. Zero it, set
 * @base.message.deliver, @base.home and the kind's inputs, and pass it to the kind's function in
 * raft/node/node.h. If that succeeds, the message is delivered to @home once, with @status and the
 * result filled in. Until then, the node owns the memory; the caller may use only atomic fields. */
#ifndef HOLDFAST_RAFT_REQUESTS_H
#define HOLDFAST_RAFT_REQUESTS_H

#include <stdatomic.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/limits.h"
#include "base/net/tls.h"
#include "base/os/mailbox.h"
#include "raft/model/draft_table.h"
#include "storage/schema/command.h"

enum node_request_kind {
    NODE_REQUEST_WRITE,  /* struct submission */
    NODE_REQUEST_READ,   /* struct read_ticket */
    NODE_REQUEST_CHANGE, /* struct member_change */
    NODE_REQUEST_DRAFT,  /* struct draft_addition */
    NODE_REQUEST_SURVEY, /* struct member_survey */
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

/* A write: a command for the cluster to execute. @status is one of:
 * - STATUS_OK: executed; @result is set.
 * - STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED: definitely not executed.
 * - STATUS_NOT_FOUND: not executed, because this node is waiting for a state transfer.
 * - STATUS_UNSUPPORTED: not executed, because the cluster's feature level is below @feature_level
 *   or below FEATURE_LEVEL_BASE.
 * - STATUS_UNCERTAIN: the command may or may not have been executed. */
struct submission {
    struct node_request base;
    struct buffer command;  /* Encoded as in command.h. The caller frees this and @result. */
    unsigned feature_level; /* The level that the command needs: command_feature_level(). */
    /* Set when the caller stops waiting. The command is then not put into a new bundle. */
    atomic_bool abandoned;
    struct buffer result; /* Output, encoded as in result.h. */
    /* Monotonic time at which this node learned of the commit; 0 until then. */
    atomic_uint_least64_t committed_ms;
};

/* Asks for the index that must be visible before a linearizable read. @status is STATUS_OK, or
 * STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED or STATUS_NOT_FOUND as for struct submission. */
struct read_ticket {
    struct node_request base;
    uint64_t index;   /* Output: the index to wait for. */
    uint64_t time_ms; /* Output: the cluster time when @index was determined; 0 if unknown. */
};

/* Adds parts to a draft. @status is one of:
 * - STATUS_OK: this node has the parts, and they were sent to all reachable members.
 * - STATUS_MISMATCH: the draft has @n_parts parts, not @from.
 * - STATUS_TOO_LARGE: the draft would exceed LIMIT_DRAFT_BYTES.
 * - STATUS_UNSUPPORTED, STATUS_NO_LEADER, STATUS_BUSY or STATUS_CLOSED. */
struct draft_addition {
    struct node_request base;
    struct draft_key key;
    struct draft_writer writer;
    uint32_t from; /* The expected number of existing parts; 0 restarts the draft. */
    /* Encoded as in struct draft. If @parts is empty and @from is 0, the draft is withdrawn. */
    struct slice parts;
    uint32_t n_parts;    /* Output: the draft's number of parts. */
    struct buffer bytes; /* The memory that the slices point into. The caller frees it. */
    /* Private. */
    uint64_t number;
    bool was_repeated; /* The addition was resent, so the leader may already have it. */
};

/* Which report a survey asks for. Only struct node_reporter interprets these fields. */
struct survey_question {
    uint8_t topic;
    uint32_t limit;
};

struct survey_member {
    char name[LIMIT_NAME_BYTES + 1];
    struct buffer report; /* Empty if the member did not report in time. The caller frees it. */
    /* Private. */
    uint64_t id;
    bool is_awaited;
};

#define SURVEY_MEMBERS (LIMIT_MEMBERS + 1u) /* One more for this node, if not yet a member. */

/* Asks all members for a report. Needs no leader, and always completes with STATUS_OK. */
struct member_survey {
    struct node_request base;
    struct survey_question question;
    /* Output. members[0] is this node. */
    unsigned n_members;
    struct survey_member members[SURVEY_MEMBERS];
    /* Private. */
    uint64_t number;
    uint64_t wait_ms;
};

/* A change of membership or leadership that an operator can request. These values are sent to
 * peers: never change or reuse one. */
enum member_change_kind {
    MEMBER_CHANGE_ADD = 0, /* Add the node at @peer_address, which is waiting to join. */
    MEMBER_CHANGE_ROLE = 1,
    MEMBER_CHANGE_REMOVE = 2,
    /* The member hands over leadership, and avoids it until undrained or restarted. */
    MEMBER_CHANGE_DRAIN = 3,
    MEMBER_CHANGE_UNDRAIN = 4,
    MEMBER_CHANGE_TRANSFER = 5, /* Hand leadership to @name, or to the best voter if "". */
    MEMBER_CHANGE_UPDATE = 6,   /* Change the member's addresses. */
    /* Like DRAIN, but only if the member may restart now. Otherwise the request completes at
     * once with STATUS_TIMEOUT, and @text names the member to wait for. */
    MEMBER_CHANGE_RESTART = 7,
    /* Like ADD, but replaces a lost member of the same name. */
    MEMBER_CHANGE_REPLACE = 8,
    /* The numbers 9 and 10 are reserved. */
    /* Approve a large step of cluster time, if @from is today's date. */
    MEMBER_CHANGE_ACCEPT_TIME = 11,
    MEMBER_CHANGE_KINDS
};

/* Why a change was refused, or what it is waiting for. These values are sent to peers: never
 * change or reuse one. */
enum member_reason {
    MEMBER_REASON_NONE = 0,
    MEMBER_REASON_UNKNOWN = 1,     /* There is no member of that name. */
    MEMBER_REASON_UNREACHABLE = 2, /* The leader got no response from the new node. */
    /* A member already has the name, the new node has a different name than requested, or it
     * lacks authority.pem and so cannot replace the lost member of that name. */
    MEMBER_REASON_NAME_TAKEN = 3,
    MEMBER_REASON_ADDRESS_TAKEN = 4,
    /* The new node already belongs to a cluster, or has begun to join another cluster or to join
     * with another id. */
    MEMBER_REASON_OTHER_CLUSTER = 5,
    MEMBER_REASON_NOT_JOINING = 6, /* The new node is not waiting to join. */
    MEMBER_REASON_VERSION = 7,     /* A version or feature level is incompatible. */
    /* The new node's clock is too far from the leader's, or the date of an ACCEPT_TIME does not
     * match the voters' clocks. */
    MEMBER_REASON_CLOCK = 8,
    MEMBER_REASON_REMOVED = 9, /* The new node is a removed former member. */
    MEMBER_REASON_TOO_MANY = 10,
    MEMBER_REASON_LAST_VOTER = 11,
    /* Some of the resulting voters are unavailable, or no other voter can become leader. */
    MEMBER_REASON_QUORUM = 12,
    MEMBER_REASON_INCOMPLETE = 13, /* The member lacks the state, or has not caught up. */
    /* The member is silent, far behind, in doubt or diverged, or lacks the complete state. */
    MEMBER_REASON_UNHEALTHY = 14,
    /* The member's role does not allow the change, or the requested role does not match the
     * node's --temporary setting. */
    MEMBER_REASON_ROLE = 15,
    MEMBER_REASON_DRAINED = 16,
    MEMBER_REASON_BUSY = 17,      /* Not possible yet, e.g. during another change. */
    MEMBER_REASON_RUNNING = 18,   /* UPDATE: a running member advertises its own addresses. */
    MEMBER_REASON_TEMPORARY = 19, /* The new node accepts, but only as a temporary member. */
    MEMBER_REASONS
};

/* A request to change membership or leadership. @status is one of:
 * - STATUS_OK: the change is complete.
 * - STATUS_TIMEOUT: the change was accepted and will be carried out; @text says what it waits for.
 *   The exception is MEMBER_CHANGE_RESTART, which the caller must request again.
 * - STATUS_PERMISSION: refused, with @reason and @text. Nothing has changed.
 * - STATUS_NO_LEADER: the request was never sent to a leader.
 * - STATUS_UNCERTAIN: the leader gave no final answer.
 * - STATUS_CLOSED: this node is shutting down. */
struct member_change {
    struct node_request base;
    enum member_change_kind kind;
    char name[LIMIT_NAME_BYTES + 1];
    /* The member's addresses, for ADD and UPDATE. In an UPDATE, "" keeps the old address. */
    char peer_address[LIMIT_ADDRESS_BYTES + 1];
    char api_address[LIMIT_ADDRESS_BYTES + 1];
    char zone[LIMIT_NAME_BYTES + 1]; /* The new node's zone, for ADD; "" if it has none. */
    /* For ADD: the invitation with which the leader authenticates to the new node
     * (invitation_identify()), or "" to use the cluster's authority key. */
    char invitation[TLS_IDENTITY_BYTES + 1];
    enum member_wanted wanted; /* The desired role, for ADD and ROLE. */
    bool is_forced;            /* Allow unavailable voters, as long as a majority is healthy. */
    /* For REPAIR_*: the damaged member's id. For ACCEPT_TIME: noon UTC of a date, in
     * milliseconds. For TRANSFER: set by the node to the id of the leader when the request
     * began. */
    uint64_t from;
    /* Output. */
    enum member_reason reason;
    uint64_t id; /* The member's id; 0 if unknown. */
    char text[ERROR_MAX_TEXT];
    bool was_agreed; /* The leader has reported the change as under way. */
    /* Private. */
    uint64_t number;
    uint64_t asked_ms;
    bool was_asked;
};

#endif
