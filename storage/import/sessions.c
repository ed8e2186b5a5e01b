/* Importing sessions: see batch.h.
 *
 * A session's events and event ids arrive first, in any number of batches. They are written under a
 * new object id that only the import's row refers to. The session's row is written last, so clients
 * see either the whole session or nothing. */
#include "storage/import/batch.h"
#include "storage/nouns/event_log.h"
#include "storage/nouns/session.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/origin.h"
#include "storage/state/event_id.h"

#define OTHER_SESSION                                                                              \
    "session_id differs from that of the preceding events, whose session is missing"

static uint64_t highest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Start collecting events for the session @id in batch->row.log, unless already started. Returns
 * false if the events of another session are pending. */
static bool open_log(struct import_batch *batch, struct slice id)
{
    struct session_row *log = &batch->row.log;

    if (log->object_id == 0) {
        log->id = id;
        log->object_id = txn_state(batch->execution->txn)->next_object_id++;
        log->next_seq = 1;
    }
    return slice_equals(log->id, id);
}

/* --- Events and their ids --- */

static enum status add_id(struct import_batch *batch, const struct import_event *given,
                          uint64_t seq)
{
    const struct new_event event = {
        .type = given->row.type,
        .data = given->row.data,
        .plain_bytes = (uint32_t)given->plain_bytes,
        .plain_hash = {given->plain_hash[0], given->plain_hash[1]},
    };
    uint64_t object_id = batch->row.log.object_id;
    struct event_id id;
    enum status status = event_id_read(batch->execution->txn, object_id, given->row.id, &id);

    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK ? import_refuse(batch, "id duplicates an earlier event")
                                   : status;
    }
    id = (struct event_id){.seq = seq, .first_seq = seq, .last_seq = seq};
    new_event_hash(&event, id.hash);
    return event_id_add(batch->execution, object_id, given->row.id, &id);
}

enum status import_event(struct import_batch *batch, const struct import_event *given)
{
    struct execution *execution = batch->execution;
    struct event_record event = {.row = given->row, .plain_bytes = (uint32_t)given->plain_bytes};
    struct session_row *log = &batch->row.log;

    if (!open_log(batch, given->session_id)) {
        return import_refuse(batch, OTHER_SESSION);
    }
    if (given->row.seq != 0 && given->row.seq < log->next_seq) {
        return import_refuse(batch, "seq must be greater than that of the preceding event");
    }
    log->next_seq = highest(log->next_seq, given->row.seq);
    /* First event: link it to the last trimmed event (prev_seq, or else seq - 1). */
    if (log->event_count == 0) {
        bool is_known = given->row.prev_seq != 0 && given->row.prev_seq < log->next_seq;

        log->last_seq = is_known ? given->row.prev_seq : log->next_seq - 1;
    }
    event.row.created_at_ms = import_time(batch, given->row.created_at_ms);
    log_advance(log, &event);
    if (log->event_count > LIMIT_LOG_EVENTS || log->event_bytes > LIMIT_LOG_BYTES) {
        return import_refuse(batch,
                             "data exceeds the number of events or bytes that a session can hold");
    }
    log_write_event(execution, log->object_id, &event);
    execution->work_bytes += given->row.data.size;
    batch->row.log_records++;
    return given->row.id.size > 0 ? add_id(batch, given, event.row.seq) : STATUS_OK;
}

/* Set *@has to whether event @seq exists in the pending session and has the id @id. */
static enum status has_event(struct import_batch *batch, uint64_t seq, struct slice id, bool *has)
{
    struct key key = key_event(batch->row.log.object_id, seq);
    struct event_record event;
    struct slice payload;
    enum status status = txn_get(batch->execution->txn, key_slice(&key), &payload);

    if (status == STATUS_OK) {
        batch->execution->work_bytes += payload.size;
        status = event_record_decode(seq, payload, &event);
    }
    *has = status == STATUS_OK && slice_equals(event.row.id, id);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Import an event id record. If the id's event was imported, keep the hash that was computed from
 * the event. A record that contradicts that event is ignored. */
enum status import_event_id(struct import_batch *batch, const struct import_event_id *given)
{
    struct execution *execution = batch->execution;
    struct import_row *row = &batch->row;
    struct event_id id = {
        .seq = given->seq,
        .first_seq = given->first_seq != 0 ? given->first_seq : given->seq,
        .last_seq = highest(given->last_seq, given->seq),
        .session_created = given->session_created,
        .hash = {given->hash[0], given->hash[1]},
    };
    struct event_id known;
    bool is_in_log;
    enum status status;

    if (!open_log(batch, given->session_id)) {
        return import_refuse(batch, OTHER_SESSION);
    }
    row->log_records++;
    row->log_highest_seq = highest(row->log_highest_seq, id.last_seq);
    status = event_id_read(execution->txn, row->log.object_id, given->id, &known);
    if (status == STATUS_NOT_FOUND) {
        return event_id_add_detached(execution, row->log.object_id, given->id, &id);
    }
    if (status == STATUS_OK) {
        status = has_event(batch, id.seq, given->id, &is_in_log);
    }
    if (status != STATUS_OK || !is_in_log) {
        return status;
    }
    memcpy(id.hash, known.hash, sizeof id.hash);
    return event_id_add(execution, row->log.object_id, given->id, &id);
}

/* --- Sessions --- */

/* Choose the session's next event number. Clients may have seen other events under this session
 * id: in a replaced or deleted session, or in the source cluster after the export. New events must
 * not reuse their numbers. So unless the import has is_gapless set, numbering jumps above both the
 * revision and origin_time_steps(), the current time in units of 2^-20 s. The revision is the
 * higher of the two only briefly after a restore, or if the clock is behind. */
static void set_numbers(const struct import_batch *batch, const struct session_row *given,
                        const struct session_row *replaced, struct session_row *row)
{
    const struct execution *execution = batch->execution;
    uint64_t next_seq = highest(row->next_seq, given->next_seq);

    if (row->event_count == 0) {
        row->last_seq = given->last_seq;
    }
    next_seq = highest(next_seq, highest(row->last_seq, batch->row.log_highest_seq) + 1);
    if (batch->row.is_gapless) {
        row->numbers_above = given->numbers_above;
    } else {
        row->numbers_above =
            highest(highest(next_seq, replaced->next_seq) - 1,
                    highest(origin_time_steps(execution->now_ms), execution->revision));
    }
    row->next_seq = highest(next_seq, row->numbers_above + 1);
}

/* Return the session's sort key for lists with sort=updated. Later writes must sort after it, so it
 * never exceeds the current revision. If the file has no updated_revision, as when it comes from
 * another system, the update time in milliseconds is used instead. That works because importing
 * such a file raises the cluster's revision far above any timestamp. */
static uint64_t updated_revision(const struct import_batch *batch, const struct session_row *given,
                                 uint64_t updated_at_ms)
{
    const struct execution *execution = batch->execution;
    uint64_t position = given->updated_revision;

    if (position == 0 && execution->feature_level >= FEATURE_LEVEL_IMPORT_ORDER) {
        position = updated_at_ms;
    }
    return batch->row.mode != IMPORT_MERGE && position != 0 && position <= execution->revision
               ? position
               : execution->revision;
}

static struct session_row make_session(const struct import_batch *batch,
                                       const struct session_row *given)
{
    struct import_times times =
        import_times(batch, (struct import_times){given->ttl_ms, given->created_at_ms,
                                                  given->updated_at_ms, given->expires_at_ms});
    struct session_row row = batch->row.log;

    row.id = given->id;
    row.agent_id = given->agent_id;
    row.user_id = given->user_id;
    row.status = given->status;
    row.metadata = import_object(given->metadata);
    row.state = import_object(given->state);
    row.state_bytes = row.state.size;
    row.sliding = given->sliding;
    row.write_policy = given->write_policy;
    row.revision = batch->execution->revision;
    row.updated_revision = updated_revision(batch, given, times.updated_at_ms);
    row.ttl_ms = times.ttl_ms;
    row.created_at_ms = times.created_at_ms;
    row.updated_at_ms = times.updated_at_ms;
    row.expires_at_ms = times.expires_at_ms;
    return row;
}

static bool admits(struct import_batch *batch, uint64_t replaces,
                   const struct session_object *object)
{
    const struct import_write write = {
        .replaces = replaces,
        .old_revision = object->presence == SESSION_PRESENT ? object->was.updated_revision : 0,
        .old_bytes = session_bytes(&object->was),
        .new_bytes = session_bytes(&object->row),
        .expires_at_ms = object->row.expires_at_ms,
        .duplicate = "id duplicates an earlier session",
    };

    return import_admits(batch, &write);
}

enum status import_session(struct import_batch *batch, const struct import_record *record)
{
    struct execution *execution = batch->execution;
    const struct session_row *given = &record->session;
    struct session_object object;
    struct session_row *row = &object.row;
    bool has_events;
    enum status status;

    if (!open_log(batch, given->id)) {
        return import_refuse(batch, "id does not match the session_id of the preceding events");
    }
    status = session_load(execution, given->id, &object);
    if (status != STATUS_OK) {
        return status;
    }
    *row = make_session(batch, given);
    set_numbers(batch, given, &object.was, row);
    if (!admits(batch, record->replaces, &object)) {
        if (batch->row.log_records == 0) {
            /* No events were stored, so keep import_drop_log() from queuing a purge. */
            batch->row.log.object_id = 0;
        }
        return import_drop_log(execution->txn, &batch->row);
    }
    has_events = row->event_count > 0 || object.was.event_count > 0;
    execution_note_change(execution, RESOURCE_SESSION, CHANGE_IMPORT, row->id, row->agent_id,
                          row->user_id);
    if (has_events) {
        execution_note_change(execution, RESOURCE_EVENTS, CHANGE_IMPORT, row->id, row->agent_id,
                              row->user_id);
    }
    execution->work_bytes += row->state_bytes;
    batch->row.log = (struct session_row){0};
    batch->row.log_records = 0;
    batch->row.log_highest_seq = 0;
    return session_import(execution, &object);
}

enum status import_deleted_session(struct import_batch *batch,
                                   const struct import_deleted_session *given)
{
    struct execution *execution = batch->execution;
    struct import_deleted_session deleted = *given;
    struct session_object object;
    enum status status = session_load(execution, given->id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    if (object.presence == SESSION_PRESENT) {
        return import_refuse(batch, "id belongs to an existing session");
    }
    if (object.presence == SESSION_DELETED) {
        return import_skip(batch, IMPORT_SKIP_EXISTS);
    }
    if (deleted.deleted_at_ms == 0 || deleted.deleted_at_ms > execution->now_ms) {
        deleted.deleted_at_ms = execution->now_ms;
    }
    if (deleted.deleted_at_ms + LIMIT_TOMBSTONE_MS <= execution->now_ms) {
        return import_skip(batch, IMPORT_SKIP_EXPIRED);
    }
    return tombstone_write(execution, &deleted);
}
