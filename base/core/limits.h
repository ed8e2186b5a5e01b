/* Every maximum of Holdfast, with its reason. Those that clients meet are part of the API. */
#ifndef HOLDFAST_BASE_LIMITS_H
#define HOLDFAST_BASE_LIMITS_H

/* Clients: part of the API. */
#define LIMIT_BODY_BYTES            (4u << 20)   /* One request body, and one transaction. */
#define LIMIT_STATE_BYTES           (256u << 10) /* A session's state, as compact JSON. */
#define LIMIT_EVENT_DATA_BYTES      (4u << 20)   /* One event's data, as compact JSON. */
#define LIMIT_DRAFT_BYTES           (256u << 10) /* One draft, which every node has in memory. */
#define LIMIT_ITEM_BYTES            (4u << 20)   /* One item's value. */
#define LIMIT_LOG_EVENTS            50000u       /* Live events of one session. */
#define LIMIT_LOG_BYTES             (64u << 20)  /* Live bytes of one session's events. */
#define LIMIT_TRANSACTION_OPS       256u         /* Operations of one transaction. */
#define LIMIT_TRANSACTION_WRITES    (96u << 20)  /* Items it writes, also by small patches. */
#define LIMIT_APPEND_EVENTS         256u         /* Events of one append. */
#define LIMIT_BATCH_DRAFTS          256u         /* Drafts of one request. */
#define LIMIT_NAMESPACE_BYTES       63u          /* A namespace's name. */
#define LIMIT_ID_BYTES              128u /* Session ids, event ids, agent_id, user_id, ... */
#define LIMIT_TYPE_BYTES            128u /* An event's type. */
#define LIMIT_ITEM_KEY_BYTES        384u /* An item's key: an index key still fits LMDB's 511. */
#define LIMIT_IDEMPOTENCY_KEY_BYTES 128u
#define LIMIT_METADATA_PAIRS        16u
#define LIMIT_METADATA_KEY_BYTES    64u
#define LIMIT_METADATA_VALUE_BYTES  512u
#define LIMIT_JSON_DEPTH            64u
#define LIMIT_TTL_MS                1000000000000ull /* 10^12 ms, about 31 years. */
#define LIMIT_PAGE_ROWS             500u
#define LIMIT_PAGE_ROWS_DEFAULT     50u
#define LIMIT_PAGE_BYTES            (1u << 20)
#define LIMIT_PAGE_SCAN             5000u        /* Rows looked at for one page: bounds a read. */
#define LIMIT_PAGE_SCAN_BYTES       (256u << 20) /* Their bytes, all of which are checked. */
#define LIMIT_READ_BYTES            (16u << 20)  /* What one request reads by its names. */
#define LIMIT_PREFIX_DELETE_ITEMS   1000u        /* Items removed by one entry. */
#define LIMIT_PREFIX_DELETE_BYTES   (16u << 20)
#define LIMIT_CONTENT_TYPE_BYTES    128u
#define LIMIT_TAGS                  16u /* Entity tags in one If-Match. */
#define LIMIT_ISSUERS               256u        /* Each new token of a user is looked up there. */
#define LIMIT_ISSUER_KEYS_BYTES     (64u << 10) /* Its JWK set. */
#define LIMIT_ISSUER_TEXT_BYTES     512u        /* Its issuer, audience, or name of a claim. */
#define LIMIT_ISSUER_URL_BYTES      2048u
#define LIMIT_ISSUER_AUDIENCES      16u
#define LIMIT_ORIGINS_BYTES         4096u       /* Of one issuer. */
#define LIMIT_EXPORT_LINE_BYTES     (8u << 20)  /* An item of 4 MiB grows in a line. */

/* Tasks, and who works on them. */
#define LIMIT_CREATED_TASKS          256u         /* By one request. */
#define LIMIT_HELD_TASKS             256u         /* By one instance. */
#define LIMIT_TAKEN_TASKS            256u         /* By one poll. */
#define LIMIT_POLL_BYTES             (1u << 20)   /* Of the payloads that one poll brings. */
#define LIMIT_TASK_BYTES             (256u << 10) /* A payload, or a result. */
#define LIMIT_PROGRESS_BYTES         (16u << 10)
#define LIMIT_TASK_ERROR_BYTES       2048u
#define LIMIT_TASK_ATTEMPTS          1000u
#define LIMIT_KEPT_ATTEMPTS          5u       /* Of a task, that did not succeed. */
#define LIMIT_STARTS_PER_MINUTE      1000000u /* The highest max_starts_per_minute. */
#define LIMIT_BULK_CHANGED_TASKS     1000u    /* By one retry, cancel or purge of an agent. */
#define LIMIT_BULK_EXAMINED_TASKS    5000u
#define LIMIT_TASK_STEPS             4000u       /* Records of steps and waits, of one task. */
#define LIMIT_TASK_STEP_BYTES        (32u << 20) /* Their names, values and errors. */
#define LIMIT_TASK_PRIORITY          9u
#define LIMIT_LANE_PARALLEL          100u
#define LIMIT_LEASE_MS               300000u
#define LIMIT_INSTANCE_ADDRESS_BYTES 512u
#define LIMIT_ENDED_LEASES           500u               /* By one command. */
#define LIMIT_SCHEDULE_RUNS          200u               /* By one command. */
#define LIMIT_SCHEDULE_ID_BYTES      100u               /* Its tasks are named ID@TIME. */
#define LIMIT_SCHEDULE_TIMING_BYTES  256u               /* Of cron, and of time_zone. */
#define LIMIT_TIME_MS                253402300799999ull /* The end of the year 9999. */

/* Imports. */
#define LIMIT_IMPORT_RECORDS        500u               /* Of one batch. */
#define LIMIT_IMPORT_BYTES          (256u << 10)       /* Of its lines, if it has several. */
#define LIMIT_IMPORT_SEQ            (7ull << 50)       /* Later events stay below 2^53. */
#define LIMIT_IMPORT_CYCLE_TASKS    64u                /* Of a cycle of blocks that is found. */
#define LIMIT_IMPORT_NAMED_ERASURES 20u                /* That a refusal lists. */
#define LIMIT_IMPORT_IDLE_MS        (3600ull * 1000)   /* Then it is discarded. */

/* Durations of the state machine, in milliseconds of the cluster's time. */
#define LIMIT_IDEMPOTENCY_MS      (24ull * 3600 * 1000)
#define LIMIT_TOMBSTONE_MS        (24ull * 3600 * 1000)
#define LIMIT_CHANGES_MS          (3600ull * 1000)
#define LIMIT_CHANGES             1000000u
#define LIMIT_ERASURE_MS          (400ull * 24 * 3600 * 1000) /* A finished erasure is remembered. */
#define LIMIT_MAINTENANCE_RECORDS 500u /* Records one maintenance step touches. */

/* What was written leaves the logs and journals of nodes within a day: what is older than the
 * newest entry by LIMIT_LOG_AGE_MS is removed, file by file, when a file ends. One does after
 * LIMIT_LOG_FILE_MS, and the leader writes an empty entry after LIMIT_LOG_IDLE_MS, so that this
 * also happens while nobody writes. */
#define LIMIT_LOG_AGE_MS  (14ull * 3600 * 1000)
#define LIMIT_LOG_FILE_MS (90ull * 60 * 1000)
#define LIMIT_LOG_IDLE_MS (2ull * 3600 * 1000)

/* Waiting, in milliseconds. */
#define LIMIT_NO_LEADER_WAIT_MS 1000u /* A request waits this long for a leader. */
#define LIMIT_OUTCOME_WAIT_MS   5000u /* Then the outcome is called unknown. */
/* Writes are refused while so many bytes wait and the oldest has waited so long: they would have to
 * wait as long, or longer. */
#define LIMIT_QUEUE_WAIT_MS     2500u
#define LIMIT_QUEUE_WAIT_BYTES  (1u << 20)
#define LIMIT_SURVEY_WAIT_MS    500u  /* A survey waits this long for the other members. */
#define LIMIT_REPLICA_WAIT_MS   1000u /* min_revision and ReadIndex wait this long. */

/* HTTP: what one connection may ask for or hold. */
#define LIMIT_TARGET_BYTES         (8u << 10)   /* A request's target: 414 beyond. */
#define LIMIT_HEADER_BYTES         (32u << 10)  /* All header fields of a request: 431 beyond. */
#define LIMIT_HEADER_FIELDS        100u         /* Their number: 431 beyond. */
#define LIMIT_CHUNK_OVERHEAD_BYTES (8u << 10)   /* Between two pieces of a chunked body. */
#define LIMIT_AHEAD_BYTES          (64u << 10)  /* Read while a response is pending. */
#define LIMIT_UNSENT_BYTES         (256u << 10) /* Unsent answers beyond which no request starts. */
#define LIMIT_LARGE_BODIES_BYTES   (256u << 20) /* Memory of all bodies above LIMIT_AHEAD_BYTES. */
#define LIMIT_LARGE_ANSWERS_BYTES  (512u << 20) /* All answers above LIMIT_UNSENT_BYTES. */
#define LIMIT_DISCARDED_BYTES      (16u << 20)  /* Read behind the last answer: then cut. */
#define LIMIT_OPEN_BODY_BYTES      (16u << 10)  /* Unsent, of a body without a known length. */
#define LIMIT_CONNECTIONS          65536u       /* Default of --max-connections. */
#define LIMIT_LOCAL_CONNECTIONS    256u         /* To the metrics address. */
#define LIMIT_OWN_DESCRIPTORS      256u         /* Kept from clients: log, members, archive, ... */

/* Inside. */
#define LIMIT_ENTRY_BYTES       (256u << 10) /* One log entry, unless one command is larger. */
#define LIMIT_ENTRIES_IN_FLIGHT 2u           /* Entries proposed and not committed. */
/* With a far majority there are more, within a quarter of the smallest budget for LIMIT_APPLY_BYTES:
 * followers that are full of uncommitted entries would refuse the entry that commits them. */
#define LIMIT_FAR_ENTRIES_IN_FLIGHT 32u
#define LIMIT_UNCOMMITTED_BYTES (LIMIT_UNEXECUTED_BYTES / 2)
#define LIMIT_WINDOW_BYTES      (4u << 20)  /* Entries sent to one member and not acknowledged. */
#define LIMIT_COMMAND_BYTES     (5u << 20)  /* One encoded command: a full body and its envelope. */
#define LIMIT_PENDING_COMMANDS  65536u      /* Commands that wait on one node, sent or not. */
#define LIMIT_PENDING_BYTES     (64u << 20) /* Their bytes. */
#define LIMIT_PENDING_READS     65536u      /* ReadIndex requests that wait on one node. */
#define LIMIT_PENDING_DRAFTS    4096u       /* Additions to drafts that wait on one node. */
#define LIMIT_DRAFTS_BYTES      (64u << 20) /* Of all drafts; see draft_table.h. */
#define LIMIT_PENDING_SURVEYS   64u         /* Surveys of the members that wait on one node. */
#define LIMIT_PENDING_CHANGES   64u         /* Changes of members that wait on one node. */
#define LIMIT_UNEXECUTED_BYTES  (8u << 20)  /* Committed, not executed: a leader waits beyond. */
#define LIMIT_APPLY_BYTES       (64u << 20) /* Committed entries that wait for the apply thread. */
#define LIMIT_REPLAY_ENTRIES    4096u       /* A new node gets the state instead of more. */
#define LIMIT_REPLAY_RATE       (16u << 20) /* Bytes per second of log that its state is ahead of. */
#define LIMIT_FLUSH_BYTES           (384u << 20) /* Executed, and in no flush yet; ... */
#define LIMIT_FLUSH_PAGES           81920u       /* ... and the pages that this may change. */
#define LIMIT_CHECKPOINT_BYTES      (128u << 20) /* Of log between two checkpoints. */
#define LIMIT_PEER_QUEUE_BYTES  (32u << 20) /* Bytes queued towards one peer. */
#define LIMIT_FRAME_BYTES       (8u << 20) /* One frame between peers: a bundle and its envelope. */
#define LIMIT_ARRIVAL_MS        10000u     /* An incomplete message counts as contact this long. */
#define LIMIT_STATE_PULLS       16u        /* Pieces of a state that are asked for at a time. */
#define LIMIT_TRANSFER_RATE     (64u << 20) /* Bytes of state per second to all who get it. */
#define LIMIT_JOIN_ADDRESSES    16u         /* Members that a new node is told of. */
#define LIMIT_MEMBERS           15u         /* Members of one cluster, of all roles. */
#define LIMIT_KNOWN_MEMBERS     29u         /* Itself, 14 in an outdated table, 14 newer ones. */
#define LIMIT_REMOVED_TEMPORARY 64u         /* Removed temporary members whose ids are kept. */
#define LIMIT_NAME_BYTES        63u         /* A member's name. */
#define LIMIT_ADDRESS_BYTES     261u        /* HOST:PORT, with a host name of 255 bytes. */
#define LIMIT_STATE_KEY_BYTES   511u        /* LMDB's own limit. */

/* One record of the state. Snapshots hold none larger. It is more than a command brings, and more
 * than the changes of a step of maintenance: 128 tasks end, and each starts 100 in its lane. */
#define LIMIT_RECORD_BYTES (7u << 20)

/* The archive. */
#define LIMIT_JOURNAL_BYTES           (4ull << 30) /* What is not archived yet: hours of writes. */
#define LIMIT_JOURNAL_FILE_BYTES      (8u << 20)   /* Removed as a whole. */
#define LIMIT_JOURNAL_KEPT_BYTES      (64u << 20)  /* Archived, in case the archive loses it. */
#define LIMIT_JOURNAL_UNWRITTEN_BYTES (32u << 20)  /* In memory: a slow disk makes a gap beyond. */

/* Members keep their logs for so long after another one has needed the state: it restarts, and
 * catches up. A member that starts keeps its journal for as long. */
#define LIMIT_HOLD_MS 30000u

/* Images of the state in files of this node. */
#define LIMIT_SPOOL_FILES    4u               /* Each may be as large as the state. */
#define LIMIT_SPOOL_KEEP_MS  (5u * 60 * 1000) /* Unused: a broken download can go on until then. */
#define LIMIT_SPOOL_AGE_MS   (6u * 3600 * 1000) /* Then its readers are cut off. */
#define LIMIT_SPOOL_REQUESTS 256u               /* That wait for one. */
#define LIMIT_DOWNLOADS      256u               /* Per node. Each needs a thread and 1 MiB. */
#define LIMIT_BACKUP_READERS 16u                /* That read a full backup, with 10 MB each. */
#define LIMIT_STREAM_BYTES   (128u << 10)       /* Of a file, on its way to one client. */

#endif
