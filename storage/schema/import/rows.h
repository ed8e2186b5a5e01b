/* The stored progress of an import; see storage/schema/rows.h and row_format.h. */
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

/* Why a record was skipped. Stored: never change or reuse a number. */
enum import_skip {
    IMPORT_SKIP_NONE = 0,
    IMPORT_SKIP_EXISTS = 1,
    IMPORT_SKIP_CHANGED = 2, /* The existing object is newer than "replaces" allows. */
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
    /* Numbers of imported and skipped records. If a session is skipped, its events and event
     * ids, which were imported before it, are recounted as skipped. */
    uint64_t imported;
    uint64_t skipped;
    struct slice last_skipped; /* Records skipped in the last batch; see import_skipped_next(). */
    uint64_t started_at_ms;
    uint64_t updated_at_ms;

    /* The remaining fields are internal to execution. */
    bool is_paused;
    bool is_gapless; /* Event numbers continue from those in the file, without a gap. */
    /* An unfinished erasure was imported and is running again. It could miss later sessions, items
     * or tasks, so all kinds that precede erasures in an export are now rejected. */
    bool is_erasing;
    uint64_t spare_erasure_id; /* Next id to try, counting down, if an erasure needs a free id. */
    uint64_t quotas[QUOTAS];   /* The quotas that IMPORT_END will set. */
    /* The session whose events are being imported; its own record comes after them. Only id,
     * object_id and the fields that describe the event log are used. object_id is 0 if there is no
     * such session. */
    struct session_row log;
    uint64_t log_records;     /* Number of event and event id records imported into @log. */
    uint64_t log_highest_seq; /* Highest seq that the event id records of @log refer to. */
};

ROW_CODEC(import_row);

struct import_skipped {
    uint32_t line; /* The position of the record in its batch, from 1. */
    enum import_skip reason;
};

void import_skipped_add(struct buffer *list, const struct import_skipped *skipped);
/* Read the next skipped record from @walk, and advance @walk; false after the last one.
 * Initialize @walk to row->last_skipped. */
bool import_skipped_next(struct slice *walk, struct import_skipped *skipped);

/* The names that the API uses for these enum values. */
const char *import_mode_name(enum import_mode mode);
const char *import_status_name(enum import_status status);
const char *import_skip_name(enum import_skip reason);

#endif
