/* Feature levels: what all programs of a cluster can execute, so that nodes can be upgraded one by
 * one while the cluster goes on.
 *
 * Each program knows the features up to some level, and says so to the others. The cluster's level,
 * a record of the state, is the lowest of these: it rises by a command (OPERATION_FEATURE_RAISE)
 * when all members are there and know more, and never falls. Each log entry carries the level that
 * it needs, and a node whose program does not know it stops before executing anything of it.
 *
 * A change to what a command does, or a new command, needs a new level here, and is executed only
 * if the state's level allows it: the old nodes and the new ones must execute an entry to the same
 * state.
 *
 * Level 1 is all that there was at first. Level 2 brought:
 *
 * - epochs as preconditions; ITEM_ADD
 * - event numbers that begin above those of the cluster before a restore (origin_row)
 * - JSON that document_parse() refuses; merge patches that keep the digits of numbers (merge.h)
 * - items of more than 1 MiB
 * - commands of more than 64 operations, and with some that may be skipped
 * - nodes that tell each other the time of a read
 * - nodes that tell the leader of their backlog
 * - agents, instances and tasks (tasks/)
 * - quotas of namespaces
 * - erasing users (erasure.h)
 * - tokens (token.h)
 * - issuers of users' tokens (issuer.h)
 * - shorter records of items (item_record.h)
 *
 * Level 3 brought:
 *
 * - answers for idempotency keys are counted, and have a quota (quota.h)
 * - nodes tell each other what they archive and mirror (writers.h)
 * - a PUT of a schedule or an agent that does not mention its pause keeps it (tasks/schedule.c)
 * - more forms of cron expressions and time zones (cron.h)
 * - commands are deferred when their entry has done enough work (execution.h)
 * - a task that waits in its lane keeps its place when it is queued again (tasks/life.c)
 * - a task of another lane that reuses an id is not the newest of a lane (tasks/create.c)
 * - a back-off can be longer than an hour, or have its own limit (tasks/life.c)
 * - a task that is replaced gets the user, session and settings of the new one (tasks/create.c)
 * - a part is kept for the task that it blocks, and blocks it again on retry (tasks/join.h)
 * - an agent's counts of ended tasks are those of its stored tasks (tasks/agent.c)
 * - the error of a task is that of its last attempt, also worker-lost (tasks/instance.c)
 * - a task keeps its last attempts that did not succeed (tasks/attempts.h)
 * - max_starts_per_minute, manual and last_failed_at of agents (tasks/agent.c)
 * - retry, cancel and purge of selected tasks of an agent (tasks/bulk.c); retry with "now"
 * - a fence fails its transaction, and all conditions are checked (nouns/fence.h)
 * - drafts know the task that writes them, and end with its epoch (draft_table.h)
 * - tasks that a poll gets again count for LIMIT_POLL_BYTES (tasks/poll.c)
 * - an instance adopts tasks only up to LIMIT_HELD_TASKS (tasks/poll.c)
 * - the changes of a command fit into one record (change.h)
 * - users cannot tell the sessions of others, also deleted ones, from missing ones (session_user.h)
 * - idempotency keys without a token cannot collide with those of a token (api/access/own_key.h)
 * - issuers with several audiences, or with another claim for them (issuer.h)
 * - a user's newest session keeps its entry in the index by user and update (session_index.h)
 * - nodes ask each other for their rates and recent requests (surveys.h)
 * - a deleted session remembers the token that deleted it (nouns/session.h)
 * - the right read-own (rights.h)
 * - events of more than 256 KiB
 * - answers for idempotency keys of tokens are stored in the order of time (nouns/idempotency.h)
 * - stored answers are packed (packing.h)
 * - event ids that are UUIDs of version 7 are stored in the order of time (event_id.h)
 * - compressed events, and shorter records of events and their ids (event_record.h)
 * - nodes catch up from the journals of others after a state transfer (catch_up.h)
 * - modes of namespaces, imports, and jumps of the revision (nouns/namespace.h, change.h)
 * - temporary members (nouns/member.c)
 *
 * Level 4 brought:
 *
 * - a long purge delays neither lost tasks, erasures nor the change log (nouns/maintenance.c)
 * - state transfers from the archive, and donors that report their progress (state_sender.h)
 * - a namespace's quota and mode can be set while a disk is low (command.h)
 * - a read-only namespace accepts restores, and its tasks lose no attempts (nouns/namespace.h)
 * - a finished erasure keeps a short hash of its user (nouns/erasure.h)
 * - imported sessions without updated_revision are ordered by their times (import/sessions.c)
 * - a member that lags does not write the shared archive or the mirror (writers.h)
 * - nodes tell each other how long their archives keep data (frame.h)
 * - a session's finished task stays for some seconds, whatever its retention (tasks/life.c)
 * - issuers keep the URL of their keys (nouns/issuer.h)
 * - a task that was released or retried still counts as started in its lane (tasks/create.c)
 * - durable steps, waits and signals (tasks/steps/step.h)
 * - a schedule ignores a first time that was computed before it changed (tasks/schedule.c)
 * - a poll takes more than 32 tasks
 * - more than two uncommitted entries if the majority is far (proposer.h)
 *
 * Level 5 brought:
 *
 * - a checksum, the level and the current members in a node's identity (raft/model/identity.h)
 * - nodes that may have lost acknowledged entries do not vote (raft/repair/doubt.h)
 * - the state counts the repairs of damaged states (nouns/member.c)
 * - child tasks (tasks/steps/children.h), and more records of steps in a task
 *
 * Level 6 brought:
 *
 * - a damaged node keeps its id, and fetches the damaged part again (raft/repair/README.md)
 * - members compare their committed histories, and the minority stops (raft/repair/fork.h)
 *
 * Level 7 brought:
 *
 * - log entries carry their own index (entry.h)
 * - the file raft/terms has the terms of entries that have left the log (raft/node/terms_file.h)
 *
 * Levels 1 to 7 are released and never change. */
#ifndef HOLDFAST_STORAGE_FEATURE_H
#define HOLDFAST_STORAGE_FEATURE_H

#include "storage/kv/store.h"

/* What this program knows. */
#ifndef FEATURE_LEVEL
#define FEATURE_LEVEL 7
#endif

/* Of a new cluster, until all have said what they know. */
#define FEATURE_LEVEL_FIRST 1

/* The first that knows origin_row: a state that has one is at this level or above. */
#define FEATURE_LEVEL_ORIGIN 2

/* The first that knows tokens. */
#define FEATURE_LEVEL_TOKENS 2

/* The first that knows the short records of items. */
#define FEATURE_LEVEL_SHORT_ITEMS 2

/* The first at which a task that waits in its lane keeps its place when it is queued again. */
#define FEATURE_LEVEL_LANE_PLACES 3

/* The first that checks that the newest task of a lane is still in that lane. */
#define FEATURE_LEVEL_LANE_NEWEST 3

/* The first that hides the sessions and idempotency keys of users from each other in all cases. */
#define FEATURE_LEVEL_USER_PRIVACY 3

/* The first that knows several audiences of an issuer, and other claims for them than "aud". */
#define FEATURE_LEVEL_AUDIENCES 3

/* The first whose programs know FRAME_DUTIES. */
#define FEATURE_LEVEL_DUTIES 3

/* The first at which a PUT of a schedule or an agent that does not mention its pause keeps it. */
#define FEATURE_LEVEL_KEPT_PAUSE 3

/* The first whose programs evaluate extended cron expressions, and offsets as time zones. */
#define FEATURE_LEVEL_EXTENDED_CRON 3

/* The first at which a back-off can be longer than an hour, or have its own limit. */
#define FEATURE_LEVEL_LONG_BACKOFF 3

/* The first at which all that describes a payload goes with it when a task is replaced. */
#define FEATURE_LEVEL_WHOLE_REPLACE 3

/* The first that keeps a part for the task that it blocks, and lets a retried part block again. */
#define FEATURE_LEVEL_KEPT_PARTS 3

/* The first at which an agent's counts of ended tasks also fall. */
#define FEATURE_LEVEL_AGENT_COUNTS 3

/* The first that gives a task the error worker-lost, and keeps no error of an earlier attempt. */
#define FEATURE_LEVEL_ATTEMPT_ERRORS 3

/* The first at which a task keeps its last attempts, and an agent the time of its last failure. */
#define FEATURE_LEVEL_ATTEMPT_HISTORY 3

/* The first that knows max_starts_per_minute and manual of an agent. */
#define FEATURE_LEVEL_START_RATE 3

/* The first at which a retry can make a queued task due. */
#define FEATURE_LEVEL_RETRY_NOW 3

/* The first that never skips a fenced operation, and checks the conditions of all operations. */
#define FEATURE_LEVEL_ALL_CONDITIONS 3

/* The first at which nodes tell each other which task writes a draft. */
#define FEATURE_LEVEL_DRAFT_WRITERS 3

/* The first that refuses a client's command whose changes do not fit into one record. */
#define FEATURE_LEVEL_CHANGE_LIMIT 3

/* The first at which a node catches up from the journals of others after a state transfer. */
#define FEATURE_LEVEL_CATCH_UP 3

/* The first at which a user's newest session can keep its entry in the index by update. */
#define FEATURE_LEVEL_STABLE_USER_INDEX 3

/* The first at which a command with a hashed idempotency key carries the time of that key. */
#define FEATURE_LEVEL_ORDERED_KEYS 3

/* The first that packs the answers for idempotency keys. */
#define FEATURE_LEVEL_PACKED_ANSWERS 3

/* The first that stores event ids in the order of time. */
#define FEATURE_LEVEL_ORDERED_EVENT_IDS 3

/* The first whose programs know FRAME_SURVEY_ASK. */
#define FEATURE_LEVEL_SURVEYS 3

/* The first that tells when a session was deleted, and by which token. */
#define FEATURE_LEVEL_DELETED_BY 3

/* The first that knows the right read-own. */
#define FEATURE_LEVEL_READ_OWN 3

/* The first that takes events whose data has more than FEATURE_SMALL_EVENT_BYTES. */
#define FEATURE_LEVEL_LARGE_EVENTS 3
#define FEATURE_SMALL_EVENT_BYTES  (256u << 10)

/* The first that knows compressed events, and the short records of events and their ids. */
#define FEATURE_LEVEL_COMPRESSED_EVENTS 3

/* The first that knows the modes of namespaces, imports, and jumps of the revision. */
#define FEATURE_LEVEL_IMPORTS 3

/* The first that knows MEMBER_TEMPORARY. */
#define FEATURE_LEVEL_TEMPORARY 3

/* The first whose programs know the frames for a state transfer from the archive. */
#define FEATURE_LEVEL_ARCHIVE_TRANSFER 4

/* The first at which a namespace's quota and mode can be set while a disk is low. */
#define FEATURE_LEVEL_LOW_DISK 4

/* The first at which a read-only namespace accepts a merge, and its tasks lose no attempts. */
#define FEATURE_LEVEL_READ_ONLY_REPAIR 4

/* The first at which a finished erasure keeps a short hash of its user. */
#define FEATURE_LEVEL_ERASURE_HASH 4

/* The first that orders imported sessions by updated_at if they have no updated_revision. */
#define FEATURE_LEVEL_IMPORT_ORDER 4

/* The first at which maintenance does urgent work before long purges. */
#define FEATURE_LEVEL_PURGE_ORDER 4

/* The first whose programs quickly replace many uncommitted entries after a change of leader. */
#define FEATURE_LEVEL_PIPELINING 4

/* The first at which a member that lags leaves the shared archive and the mirror to another. */
#define FEATURE_LEVEL_CURRENT_WRITERS 4

/* The first at which an issuer can have a URL for its keys. */
#define FEATURE_LEVEL_KEYS_URL 4

/* The first whose programs know FRAME_DUTIES_RETENTION. */
#define FEATURE_LEVEL_RETENTION 4

/* The first that keeps a session's finished task until its followers have seen it. */
#define FEATURE_LEVEL_LAST_FRAME 4

/* The first at which "replace" and "interrupt" treat a released or retried task as started. */
#define FEATURE_LEVEL_EVER_STARTED 4

/* The first at which all nodes show a task's timeout, backoff and retention. */
#define FEATURE_LEVEL_TASK_SETTINGS 4

/* The first that knows the steps and waits of tasks. */
#define FEATURE_LEVEL_STEPS 4

/* The first at which a poll takes more than FEATURE_SMALL_POLL_TASKS. */
#define FEATURE_LEVEL_LARGE_POLLS 4
#define FEATURE_SMALL_POLL_TASKS  32u

/* The first at which nodes know doubt. */
#define FEATURE_LEVEL_DAMAGE 5

/* The first whose archive links a restored cluster to the old one. */
#define FEATURE_LEVEL_PARENT 5

/* The first that knows child tasks. */
#define FEATURE_LEVEL_CHILDREN 5

/* The first at which a task has more than FEATURE_FEW_STEPS records. */
#define FEATURE_LEVEL_MANY_STEPS 5
#define FEATURE_FEW_STEPS        2000U

/* The first at which nodes repair themselves after damage, and find forks. */
#define FEATURE_LEVEL_REPAIR 6
/* The leader knows MEMBER_CHANGE_ACCEPT_TIME. */
#define FEATURE_LEVEL_TIME 6U

/* Log entries carry their own index. */
#define FEATURE_LEVEL_ENTRY_INDEX 7U

/* Nodes write the file raft/terms. */
#define FEATURE_LEVEL_TERMS 7U

/* What the programs of the first level take at most: limits.h has what the later ones take. */
#define FEATURE_FIRST_ITEM_BYTES (1u << 20)
#define FEATURE_FIRST_OPERATIONS 64u
#define FEATURE_LARGE_LEVEL      2

/* The cluster's level, in the record that also holds the state's format (key_header()).
 * STATUS_NOT_FOUND: nothing was executed yet, and it is the first. STATUS_UNSUPPORTED: the state
 * has a later format. */
MUST_USE enum status feature_level_decode(struct slice record, unsigned *level);
MUST_USE enum status feature_level_read(struct txn *txn, unsigned *level);
MUST_USE enum status feature_level_write(struct txn *txn, unsigned level);

#endif
