/* Warnings for the operator, derived from this node's view of the cluster. The log, the API and
 * the command line all show the same texts. Pure functions, except for warnings_log(). */
#ifndef HOLDFAST_RAFT_WARNINGS_H
#define HOLDFAST_RAFT_WARNINGS_H

#include "raft/model/status.h"

enum warning_kind {
    WARNING_STATE_DIFFERS, /* A member's state differs from this node's. */
    WARNING_STATES_SPLIT,  /* No majority of the voters has the same state. */
    WARNING_NO_MAJORITY,   /* Fewer than a majority of the voters are in contact. */
    WARNING_NO_LEADER,     /* A majority is in contact, but there is no leader. */
    WARNING_SILENT,        /* A member has stopped sending messages to this node. */
    WARNING_UNREACHED,     /* A member sends messages, but this node cannot connect to it. */
    WARNING_DISK,          /* A member is short of disk space. */
    WARNING_PLAIN,         /* A peer connection is unencrypted, although this node has keys. */
    WARNING_OPEN,          /* Other machines have full access to the API without a token. */
    WARNING_FALLS_BEHIND,  /* A member catches up more slowly than clients write. */
    WARNING_ARCHIVES,      /* A member lacks another member's shared repository. */
    WARNING_MIRRORS,       /* A member lacks another member's mirror. */
    WARNING_TIME_ZONE,     /* The leader lacks the time zone of a schedule. */
    WARNING_TRANSFER,      /* The state cannot be sent to a member that needs it. */
    WARNING_LAGS,          /* A member responds, but its log is far behind. */
    WARNING_COPY,          /* A second process has run with a member's id. */
    WARNING_DOUBT,         /* A member may have lost entries, so its voting is restricted. */
    WARNING_DAMAGE,        /* A member found damage; repair is pending, running or done. */
    WARNING_DIVERGED,      /* A member has committed a conflicting history. */
    WARNING_CLOCK,         /* A member's clock differs from the majority clock. */
    WARNING_TIME_HELD,     /* A jump of cluster time awaits the operator's confirmation. */
    WARNING_TIME_OFFSET,   /* Cluster time differs from the majority clock. */
    WARNING_FORMS_ALONE,   /* With an empty disk, this node would form a second cluster. */
    WARNING_ZONE,          /* One zone's failure would stop the cluster; new roles can fix it. */
    WARNING_KINDS
};

struct warning {
    enum warning_kind kind;
    uint64_t member; /* The member concerned; 0 for a cluster-wide warning. */
    char text[ERROR_MAX_TEXT];
};

#define WARNINGS_MAX (7u * LIMIT_MEMBERS + 14u)

/* Fill @list with the current warnings, roughly the most severe first. Returns their number. */
unsigned warnings_find(const struct node_status *status, struct warning list[WARNINGS_MAX]);

/* The warning's machine-readable code, such as "no-majority". */
const char *warning_code(enum warning_kind kind);

/* The active warnings, and when each was last logged. Zero it before use. */
struct warnings_log {
    unsigned n;
    struct {
        enum warning_kind kind;
        uint64_t member;
        uint64_t told_ms;
    } told[WARNINGS_MAX];
};

/* Log new warnings, and repeat active ones every minute. For some kinds, also log their end.
 * Warnings that are not urgent, or whose cause may be intentional, are not repeated. */
void warnings_log(struct warnings_log *log, const struct node_status *status, uint64_t now_ms);

#endif
