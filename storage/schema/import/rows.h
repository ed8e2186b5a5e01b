/* The row of an import: see storage/schema/rows.h and row_format.h. */
#ifndef HOLDFAST_STORAGE_IMPORT_ROWS_H
#define HOLDFAST_STORAGE_IMPORT_ROWS_H

#include "storage/schema/rows.h"

/* Stored: never change or reuse a number. */
enum import_status {
    IMPORT_RUNNING = 0,
    IMPORT_DONE = 1,
    IMPORT_DISCARDED_BY_REQUEST = 2,
    IMPORT_DISCARDED_IDLE = 3,
    IMPORT_DISCARDED_BY_ERASURE = 4,
    IMPORT_STATUSES
};

/* Why a record was left out. Stored: never change or reuse a number. */
enum import_skip {
    IMPORT_SKIP_NONE = 0,
    IMPORT_SKIP_EXISTS = 1,
    IMPORT_SKIP_CHANGED = 2, /* It exists, and is newer than "replaces" allows. */
    IMPORT_SKIP_EXPIRED = 3,
    IMPORT_SKIP_QUOTA = 4,
    IMPORT_SKIP_TOO_LARGE = 5,
    IMPORT_SKIPS
};

/* The last import of a namespace. */
struct import_row {
    uint64_t id; /* The revision of IMPORT_BEGIN. */
    enum import_mode mode;
    enum import_status status;
    uint64_t next_batch;
    /* Of records. Events and their ids count as skipped once their session is. */
    uint64_t imported;
    uint64_t skipped;
    struct slice last_skipped; /* Of the last batch; see import_skipped_next(). */
    uint64_t started_at_ms;
    uint64_t updated_at_ms;

    /* The rest is only for execution. */
    bool is_paused;
    bool is_gapless;           /* Event numbers continue as in the file. */
    bool is_erasing;           /* An erasure has begun anew, which would miss later objects. */
    uint64_t spare_erasure_id; /* The highest that may be free, for an erasure that needs one. */
    uint64_t quotas[QUOTAS];   /* For IMPORT_END. */
    /* The events that have no session yet: id, object_id and the fields of the log. An object id of
     * 0: there are none. */
    struct session_row log;
    uint64_t log_records;     /* Events and ids. */
    uint64_t log_highest_seq; /* That its ids name. */
};

ROW_CODEC(import_row);

struct import_skipped {
    uint32_t line; /* The position of the record in its batch, from 1. */
    enum import_skip reason;
};

void import_skipped_add(struct buffer *list, const struct import_skipped *skipped);
/* Read the next entry; false after the last one. @walk starts as row->last_skipped. */
bool import_skipped_next(struct slice *walk, struct import_skipped *skipped);

/* As the API calls them. */
const char *import_mode_name(enum import_mode mode);
const char *import_status_name(enum import_status status);
const char *import_skip_name(enum import_skip reason);

#endif
