/* One IMPORT_PUT while it is executed, and the functions that store each kind of record.
 *
 * Such a function stores its record, skips it, or refuses it. The machine undoes a batch with a
 * refused record. `holdfast` checks a file before --replace deletes anything, so execution refuses
 * only what that check finds too, and repairs all else. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_IMPORT_BATCH_H
#define HOLDFAST_STORAGE_IMPORT_BATCH_H

#include "storage/schema/import/record.h"
#include "storage/state/import_progress.h"

struct import_batch {
    struct execution *execution;
    struct import_row row; /* As it will be stored. */
    /* What became of the current record: */
    enum import_skip skip;
    const char *refusal; /* The text of OUTCOME_INVALID_RECORD; NULL: it is not refused. */
};

/* In objects.c: */
MUST_USE enum status import_item(struct import_batch *batch, const struct import_record *record);
MUST_USE enum status import_erasure(struct import_batch *batch, const struct erasure_row *given);
MUST_USE enum status import_answer(struct import_batch *batch, const struct import_answer *given);
/* In sessions.c: */
MUST_USE enum status import_event(struct import_batch *batch, const struct import_event *given);
MUST_USE enum status import_event_id(struct import_batch *batch,
                                     const struct import_event_id *given);
MUST_USE enum status import_session(struct import_batch *batch, const struct import_record *record);
MUST_USE enum status import_deleted_session(struct import_batch *batch,
                                            const struct import_deleted_session *given);
/* In tasks.c: */
MUST_USE enum status import_agent(struct import_batch *batch, const struct agent_row *given);
MUST_USE enum status import_task(struct import_batch *batch, const struct import_task *given);
MUST_USE enum status import_task_step(struct import_batch *batch, const struct import_step *given);
MUST_USE enum status import_schedule(struct import_batch *batch, const struct schedule_row *given);

/* --- What these functions share --- */

/* Both return STATUS_OK. */
MUST_USE enum status import_refuse(struct import_batch *batch, const char *refusal);
MUST_USE enum status import_skip(struct import_batch *batch, enum import_skip reason);

/* @time_ms, or the entry's time if it is not given. */
uint64_t import_time(const struct import_batch *batch, uint64_t time_ms);

/* @document, or "{}" if it is not given. */
struct slice import_object(struct slice document);

/* The times of a session or an item. */
struct import_times {
    uint64_t ttl_ms;
    uint64_t created_at_ms;
    uint64_t updated_at_ms;
    uint64_t expires_at_ms;
};

/* Complete the times that a file gives. A merge is a new write, which starts the ttl again. */
struct import_times import_times(const struct import_batch *batch, struct import_times given);

/* A session or an item that is about to be written. */
struct import_write {
    uint64_t replaces;     /* As in struct import_record. */
    uint64_t old_revision; /* Of the last update of the one that exists; 0: it is missing. */
    uint64_t old_bytes;    /* That are counted under its name, also if it has expired. */
    uint64_t new_bytes;
    uint64_t expires_at_ms; /* Of the new one. */
    const char *duplicate;  /* The refusal if a file has it twice. */
};

/* Whether to write it. If not, it is skipped or refused. */
bool import_admits(struct import_batch *batch, const struct import_write *write);

#endif
