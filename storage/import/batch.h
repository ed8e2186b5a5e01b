/* The state of one IMPORT_PUT during execution, and the functions that store each kind of record.
 *
 * Each function stores, skips or rejects its record. A rejected record rolls back the whole batch.
 * An import with --replace must not fail after it has deleted the old namespace. So these functions
 * reject only errors that the `holdfast` tool finds when it checks the file beforehand, and repair
 * all other errors. Apply thread only. */
#ifndef HOLDFAST_STORAGE_IMPORT_BATCH_H
#define HOLDFAST_STORAGE_IMPORT_BATCH_H

#include "storage/schema/import/record.h"
#include "storage/state/import_progress.h"

struct import_batch {
    struct execution *execution;
    struct import_row row; /* The import's updated row, saved after the batch. */
    /* The outcome for the current record. */
    enum import_skip skip;
    const char *refusal; /* Message for OUTCOME_INVALID_RECORD; NULL unless rejected. */
};

/* Functions defined in objects.c. */
MUST_USE enum status import_item(struct import_batch *batch, const struct import_record *record);
MUST_USE enum status import_erasure(struct import_batch *batch, const struct erasure_row *given);
MUST_USE enum status import_answer(struct import_batch *batch, const struct import_answer *given);
/* Functions defined in sessions.c. */
MUST_USE enum status import_event(struct import_batch *batch, const struct import_event *given);
MUST_USE enum status import_event_id(struct import_batch *batch,
                                     const struct import_event_id *given);
MUST_USE enum status import_session(struct import_batch *batch, const struct import_record *record);
MUST_USE enum status import_deleted_session(struct import_batch *batch,
                                            const struct import_deleted_session *given);
/* Functions defined in tasks.c. */
MUST_USE enum status import_agent(struct import_batch *batch, const struct agent_row *given);
MUST_USE enum status import_task(struct import_batch *batch, const struct import_task *given);
MUST_USE enum status import_task_step(struct import_batch *batch, const struct import_step *given);
MUST_USE enum status import_schedule(struct import_batch *batch, const struct schedule_row *given);

/* --- Shared helpers --- */

/* Mark the current record as rejected or skipped. Both return STATUS_OK. */
MUST_USE enum status import_refuse(struct import_batch *batch, const char *refusal);
MUST_USE enum status import_skip(struct import_batch *batch, enum import_skip reason);

/* Return @time_ms, or the log entry's time if @time_ms is 0. */
uint64_t import_time(const struct import_batch *batch, uint64_t time_ms);

/* Return @document, or "{}" if it is empty. */
struct slice import_object(struct slice document);

/* The times of a session or an item. */
struct import_times {
    uint64_t ttl_ms;
    uint64_t created_at_ms;
    uint64_t updated_at_ms;
    uint64_t expires_at_ms;
};

/* Fill in the times that the file omits. In a merge import, the object counts as newly written:
 * its update time is now, and its TTL restarts. */
struct import_times import_times(const struct import_batch *batch, struct import_times given);

/* A session or an item that is about to be written. */
struct import_write {
    uint64_t replaces;     /* Newest revision that a merge may overwrite; 0 if none. */
    uint64_t old_revision; /* Revision of the existing object's last update; 0 if none exists. */
    uint64_t old_bytes;    /* Quota bytes of the existing object, even if it has expired. */
    uint64_t new_bytes;
    uint64_t expires_at_ms; /* Expiry time of the new object. */
    const char *duplicate;  /* Error message if the file contains the object twice. */
};

/* True if the object should be written. Otherwise, marks the record as skipped or rejected. */
bool import_admits(struct import_batch *batch, const struct import_write *write);

#endif
