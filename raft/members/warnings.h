/* What an operator has to know or do something about, as this node sees the cluster: one sentence
 * each, the same in the log, in the API and on the command line. Pure, but for warnings_log(). */
#ifndef HOLDFAST_RAFT_WARNINGS_H
#define HOLDFAST_RAFT_WARNINGS_H

#include "raft/model/status.h"

enum warning_kind {
    WARNING_STATE_DIFFERS, /* A member has another state. */
    WARNING_STATES_SPLIT,  /* No majority has the same. */
    WARNING_NO_MAJORITY,   /* Too few voters are heard. */
    WARNING_NO_LEADER,     /* Enough are, and none leads. */
    WARNING_SILENT,        /* A member is not heard. */
    WARNING_UNREACHED,     /* It is heard, and cannot be reached. */
    WARNING_DISK,          /* It is short of disk space. */
    WARNING_PLAIN,         /* There is an authority, and it is reached without encryption. */
    WARNING_OPEN,          /* Other machines may do everything in this node's API. */
    WARNING_FALLS_BEHIND,  /* A member catches up more slowly than clients write. */
    WARNING_ARCHIVES,      /* Members have different shared repositories. */
    WARNING_MIRRORS,       /* They have different mirrors. */
    WARNING_TIME_ZONE,     /* The leader lacks the time zone of a schedule. */
    WARNING_TRANSFER,      /* The state cannot be sent to a member that needs it. */
    WARNING_LAGS,          /* A member responds, but its log is far behind. */
    WARNING_COPY,          /* A second process has run as a member. */
    WARNING_DOUBT,         /* A member may have lost entries, and does not vote. */
    WARNING_DAMAGE,        /* It has found damage, and waits, repairs it, or has done so. */
    WARNING_DIVERGED,      /* It has committed another history. */
    WARNING_CLOCK,         /* Its clock differs from the majority clock. */
    WARNING_TIME_HELD,     /* Cluster time waits for consent. */
    WARNING_TIME_OFFSET,   /* It differs from the majority clock. */
    WARNING_FORMS_ALONE,   /* With an empty disk, this node would form a second cluster. */
    WARNING_ZONE,          /* The loss of one zone would leave no majority, avoidably. */
    WARNING_KINDS
};

struct warning {
    enum warning_kind kind;
    uint64_t member; /* 0: it is about the cluster. */
    char text[ERROR_MAX_TEXT];
};

#define WARNINGS_MAX (7u * LIMIT_MEMBERS + 14u)

/* Fill in @list, the worst first; gives how many there are. */
unsigned warnings_find(const struct node_status *status, struct warning list[WARNINGS_MAX]);

/* The word for programs: "no-majority", ... */
const char *warning_code(enum warning_kind kind);

/* What the log said last, and when. Zero it first. */
struct warnings_log {
    unsigned n;
    struct {
        enum warning_kind kind;
        uint64_t member;
        uint64_t told_ms;
    } told[WARNINGS_MAX];
};

/* Write to the log what is new, what has been so for another minute, and what is over. What is not
 * urgent, or may be intended, is said once. */
void warnings_log(struct warnings_log *log, const struct node_status *status, uint64_t now_ms);

#endif
