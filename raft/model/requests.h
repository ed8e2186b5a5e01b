/* What other threads ask of the consensus thread: writes, reads, drafts, surveys and changes of
 * members.
 *
 * Each kind has a struct of its own, which begins with struct node_request. Zero it, set
 * @base.message.deliver, @base.home and what the kind needs, and pass it to the kind's function in
 * raft/node/node.h. The message is delivered to @home once, when @status and the result are filled
 * in; until then the memory belongs to the node. */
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
    atomic_bool abandoned;  /* The caller no longer waits: it is not sent again. */
    struct buffer result;   /* Filled in (result.h). */
    /* When this node learned that it is committed, by the monotonic clock; 0: not yet. */
    atomic_uint_least64_t committed_ms;
};

/* A linearizable read: the index that must be visible before reading. STATUS_OK and @index, or
 * STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED, STATUS_NOT_FOUND as above. */
struct read_ticket {
    struct node_request base;
    uint64_t index;   /* Filled in, ... */
    uint64_t time_ms; /* ... with the cluster's time at that moment; 0: not known. */
};

/* Parts for a draft: STATUS_OK: all members that can be reached are told, and this one has them.
 * STATUS_MISMATCH: it has another number of parts, @n_parts. STATUS_TOO_LARGE: more than
 * LIMIT_DRAFT_BYTES. STATUS_UNSUPPORTED, STATUS_NO_LEADER, STATUS_BUSY, STATUS_CLOSED. */
struct draft_addition {
    struct node_request base;
    struct draft_key key;
    struct draft_writer writer;
    uint32_t from;       /* How many there are already; 0: it begins anew. */
    struct slice parts;  /* As in struct draft; without any, and 0, it is taken back. */
    uint32_t n_parts;    /* Filled in: how many there are. */
    struct buffer bytes; /* The caller's, who closes it: what the slices borrow. */
    /* Private. */
    uint64_t number;
    bool was_repeated; /* It was sent before, and may have arrived. */
};

/* What a survey asks. Its meaning is up to the reporter (struct node_reporter). */
struct survey_question {
    uint8_t topic;
    uint32_t limit;
};

struct survey_member {
    char name[LIMIT_NAME_BYTES + 1];
    struct buffer report; /* Empty: it gave none in time. The caller closes it. */
    /* Private. */
    uint64_t id;
    bool is_awaited;
};

#define SURVEY_MEMBERS (LIMIT_MEMBERS + 1u) /* This node may not be a member yet. */

/* A question to all members, which needs no leader. It always ends with STATUS_OK. */
struct member_survey {
    struct node_request base;
    struct survey_question question;
    /* Filled in; the first is this node. */
    unsigned n_members;
    struct survey_member members[SURVEY_MEMBERS];
    /* Private. */
    uint64_t number;
    uint64_t wait_ms;
};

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
    /* Of release 0.5.0: REPLACE of the member @from, whose node has found damage in its log or its
     * state. A leader of this version refuses both. */
    MEMBER_CHANGE_REPAIR_LOG = 9,
    MEMBER_CHANGE_REPAIR_STATE = 10,
    MEMBER_CHANGE_ACCEPT_TIME = 11, /* Held time steps, if @from is today. Needs feature level 6. */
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
    MEMBER_REASON_BUSY = 17,      /* Another change has to be done first. */
    MEMBER_REASON_RUNNING = 18,   /* The member runs, and says itself where it is reached. */
    MEMBER_REASON_TEMPORARY = 19, /* The new node accepts, but only as a temporary member. */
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
    bool is_forced;            /* Also while voters are missing, as long as a majority is well. */
    /* REPAIR: the damaged member. ACCEPT_TIME: noon of a date in UTC, in milliseconds. TRANSFER,
     * filled in: who led when it began. */
    uint64_t from;
    /* Filled in. */
    enum member_reason reason;
    uint64_t id; /* Of the member; 0 if it is not known. */
    char text[ERROR_MAX_TEXT];
    bool was_agreed; /* The leader has begun with it. */
    /* Private. */
    uint64_t number;
    uint64_t asked_ms;
    bool was_asked;
};

#endif
