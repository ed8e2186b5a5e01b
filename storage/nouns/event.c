#include "storage/nouns/event.h"

#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/mutation.h"
#include "storage/json/document.h"
#include "storage/nouns/event_log.h"
#include "storage/nouns/operations.h"
#include "storage/nouns/session.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/event_frames.h"
#include "storage/state/event_id.h"
#include "storage/state/expiry.h"

/* --- Ids -------------------------------------------------------------------------------------- */

/* Parsing and writing a document counts as this many times its size in work_bytes. */
#define REWRITE_WEIGHT 8u

static bool has_hash(const struct new_event *event, const struct event_id *known)
{
    uint64_t hash[2];

    new_event_hash(event, hash);
    return hash[0] == known->hash[0] && hash[1] == known->hash[1];
}

/* Is the plain @event the one that is @known, once document_write() has written its data? */
static bool has_hash_if_rewritten(const struct new_event *event, const struct event_id *known)
{
    struct new_event rewritten = *event;
    struct buffer text = BUFFER_EMPTY;
    json_t *data;
    bool is_same;

    if (event->data.size > FEATURE_SMALL_EVENT_BYTES ||
        document_parse(event->data, &data, NULL) != STATUS_OK) {
        return false;
    }
    document_write(data, &text);
    rewritten.data = buffer_slice(&text);
    is_same = has_hash(&rewritten, known);
    json_decref(data);
    buffer_close(&text);
    return is_same;
}

/* The same for a compressed @event. An entry can hold thousands, so they count as its work. Frames
 * that cannot be read match nothing: an error would stop every node at this entry. */
static bool has_hash_if_decompressed(struct execution *execution, const struct new_event *event,
                                     const struct event_id *known)
{
    struct event_frames frames = {.bytes = event->data, .plain_bytes = event->plain_bytes};
    struct event_decompressor decompressor = {.zstd = NULL};
    struct new_event plain = {.type = event->type};
    bool is_same;

    if (event->plain_bytes > FEATURE_SMALL_EVENT_BYTES) {
        return false;
    }
    execution->work_bytes += (uint64_t)event->plain_bytes * REWRITE_WEIGHT;
    is_same = event_decompress(&decompressor, frames, 0, SIZE_MAX, &plain.data) == STATUS_OK &&
              has_hash_if_rewritten(&plain, known);
    event_decompressor_close(&decompressor);
    return is_same;
}

/* Are these the contents of the event that is @known? One that was stored below
 * FEATURE_LEVEL_JSON_TEXT has its numbers as document_write() writes them, and a client repeats it
 * with its own digits. No large event is that old, and parsing one would take much time and memory.
 */
static bool has_contents(struct execution *execution, const struct new_event *event,
                         const struct event_id *known)
{
    if (has_hash(event, known)) {
        return true;
    }
    return event->plain_bytes > 0 ? has_hash_if_decompressed(execution, event, known)
                                  : has_hash_if_rewritten(event, known);
}

/* Does one append give an id twice? */
static bool has_twins(const struct append_operation *append)
{
    uint16_t table[LIMIT_APPEND_EVENTS * 2] = {0}; /* Open hashing: number of the event plus 1. */
    const size_t slots = sizeof table / sizeof *table;

    for (uint32_t i = 0; i < append->n_events; i++) {
        struct slice id = append->events[i].id;
        size_t slot = XXH3_64bits(id.data, id.size) % slots;

        while (table[slot] != 0) {
            if (slice_equals(append->events[table[slot] - 1].id, id)) {
                return true;
            }
            slot = (slot + 1) % slots;
        }
        table[slot] = (uint16_t)(i + 1);
    }
    return false;
}

enum replay {
    REPLAY_NONE,    /* No id is known. */
    REPLAY_EXACT,   /* All of an earlier append, in order and unchanged. */
    REPLAY_DIFFERS, /* Some of one, or changed. */
};

/* Is @event the one at @place of the append that @first opened? */
static bool is_same(struct execution *execution, const struct new_event *event,
                    const struct event_id *known, const struct event_id *first, uint32_t place)
{
    return known->first_seq == first->seq && known->last_seq == first->last_seq &&
           known->seq == first->seq + place && has_contents(execution, event, known);
}

static enum status find_replay(struct execution *execution, uint64_t object_id,
                               const struct append_operation *append, enum replay *replay,
                               struct event_id *first)
{
    uint32_t n_known = 0;
    uint32_t n_same = 0;

    for (uint32_t i = 0; i < append->n_events; i++) {
        const struct new_event *event = &append->events[i];
        struct event_id known;
        enum status status = event_id_read(execution->txn, object_id, event->id, &known);

        if (MUTATION(event_ids_forgotten)) {
            status = STATUS_NOT_FOUND;
        }
        if (status == STATUS_NOT_FOUND) {
            continue;
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (i == 0) {
            *first = known;
        }
        n_known++;
        if (n_known == i + 1 && is_same(execution, event, &known, first, i)) {
            n_same++;
        }
    }
    if (n_known == 0) {
        *replay = REPLAY_NONE;
    } else if (n_same == append->n_events &&
               first->last_seq - first->first_seq + 1 == append->n_events) {
        *replay = REPLAY_EXACT;
    } else {
        *replay = REPLAY_DIFFERS;
    }
    return STATUS_OK;
}

/* --- Appending -------------------------------------------------------------------------------- */

/* One append on its way through the checks; nothing is written before all have passed. */
struct append {
    struct execution *execution;
    const struct operation *operation;
    const struct append_operation *wanted;
    struct operation_result *result;
    struct session_object object;
    bool creates;
    struct log_cut cut;
    struct buffer state; /* Merged. */
};

static void answer_append(struct append *append, enum outcome outcome, const struct append_row *row)
{
    struct buffer *bytes = &append->execution->row;

    buffer_clear(bytes);
    append_row_encode(row, bytes);
    append->result->outcome = outcome;
    append->result->etag = append->object.row.revision;
    append->result->row_kind = ROW_APPEND;
    append->result->row = buffer_slice(bytes);
}

/* Answer or refuse an append whose ids are known. */
static enum status check_replay(struct append *append, bool *answered)
{
    struct event_id first = {0};
    enum replay replay = REPLAY_NONE;
    enum status status = STATUS_OK;

    *answered = false;
    if (append->wanted->events[0].id.size == 0) {
        return STATUS_OK;
    }
    if (!append->creates) {
        status = find_replay(append->execution, append->object.row.object_id, append->wanted,
                             &replay, &first);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (replay == REPLAY_EXACT && !append->execution->in_transaction) {
        answer_append(append, OUTCOME_OK,
                      &(struct append_row){.first_seq = first.first_seq,
                                           .last_seq = first.last_seq,
                                           .duplicate = true,
                                           .session_created = first.session_created});
        *answered = true;
    } else if (replay != REPLAY_NONE || has_twins(append->wanted)) {
        append->result->outcome = OUTCOME_EVENT_ID_REUSED;
        *answered = true;
    }
    return STATUS_OK;
}

static bool refuse(struct append *append, enum outcome outcome, uint64_t number)
{
    append->result->outcome = outcome;
    append->result->number = number;
    return true;
}

/* If-*, closed, expected_seq: the first failure answers. */
static bool refuse_by_preconditions(struct append *append)
{
    const struct session_row *row = &append->object.row;

    if (!session_may_write(&append->object, &append->operation->preconditions, append->result)) {
        return true;
    }
    if (!append->creates && row->status == SESSION_CLOSED) {
        return refuse(append, OUTCOME_SESSION_CLOSED, 0);
    }
    if (append->wanted->has_expected_seq && append->wanted->expected_seq != row->last_seq) {
        return refuse(append, OUTCOME_SEQUENCE_CONFLICT, row->last_seq);
    }
    return false;
}

static struct event_record record_of(const struct append *append, const struct new_event *event)
{
    return (struct event_record){
        .row.id = event->id,
        .row.type = event->type,
        .row.data = event->data,
        .row.created_at_ms = append->execution->now_ms,
        .plain_bytes = event->plain_bytes,
    };
}

/* Change the row as the append will; refuses what does not fit. */
static bool refuse_by_size(struct append *append)
{
    struct session_row *row = &append->object.row;

    for (uint32_t i = 0; i < append->wanted->n_events; i++) {
        struct event_record event = record_of(append, &append->wanted->events[i]);

        log_advance(row, &event);
    }
    if (row->event_count > LIMIT_LOG_EVENTS || row->event_bytes > LIMIT_LOG_BYTES) {
        return refuse(append, OUTCOME_SESSION_FULL, 0);
    }
    return false;
}

/* Merge the state patch into the row. */
static enum status patch_state(struct append *append)
{
    struct session_row *row = &append->object.row;
    enum status status;

    if (append->wanted->state_patch.size == 0) {
        return STATUS_OK;
    }
    status = session_merge_state(append->execution, &append->object, append->wanted->state_patch,
                                 "/state_patch", &append->state, append->result);
    if (status == STATUS_OK && outcome_is_success(append->result->outcome)) {
        row->state = buffer_slice(&append->state);
        row->state_bytes = row->state.size;
        session_changed_document(append->execution, row);
    }
    return status;
}

/* Write the events and their ids. @log is the row as it was before them. */
static enum status write_events(struct append *append, struct session_row *log)
{
    struct execution *execution = append->execution;
    uint64_t object_id = append->object.row.object_id;
    struct event_id id = {.first_seq = log->next_seq,
                          .last_seq = append->object.row.last_seq,
                          .session_created = append->creates};

    for (uint32_t i = 0; i < append->wanted->n_events; i++) {
        const struct new_event *wanted = &append->wanted->events[i];
        struct event_record event = record_of(append, wanted);
        enum status status = STATUS_OK;

        log_advance(log, &event);
        log_write_event(execution, object_id, &event);
        if (wanted->id.size > 0) {
            id.seq = event.row.seq;
            new_event_hash(wanted, id.hash);
            status = event_id_add(execution, object_id, wanted->id, &id);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

static void note(struct execution *execution, enum change_resource resource,
                 enum change_action action, const struct session_row *row)
{
    execution_note_change(execution, resource, action, row->id, row->agent_id, row->user_id);
}

static void note_append(const struct append *append)
{
    const struct session_row *row = &append->object.row;

    if (append->creates || append->wanted->state_patch.size > 0) {
        note(append->execution, RESOURCE_SESSION, CHANGE_PUT, row);
    }
    if (append->cut.deleted > 0) {
        note(append->execution, RESOURCE_EVENTS, CHANGE_TRIM, row);
    }
    note(append->execution, RESOURCE_EVENTS, CHANGE_APPEND, row);
}

/* All checks have passed, and object.row is as it shall be. @log is the row before the events. */
static enum status write_append(struct append *append, struct session_row *log)
{
    bool writes_state = append->creates || append->wanted->state_patch.size > 0;
    uint64_t first_seq = log->next_seq;
    enum status status;

    session_changed_log(append->execution, &append->object.row);
    session_slide(append->execution, &append->object.row);
    status = session_save(append->execution, &append->object, writes_state);
    if (status != STATUS_OK) {
        return status;
    }
    status = log_write_cut(append->execution->txn, append->object.row.object_id, &append->cut);
    if (status != STATUS_OK) {
        return status;
    }
    status = write_events(append, log);
    if (status != STATUS_OK) {
        return status;
    }
    note_append(append);
    answer_append(append, OUTCOME_CREATED,
                  &(struct append_row){.first_seq = first_seq,
                                       .last_seq = append->object.row.last_seq,
                                       .session_created = append->creates});
    return STATUS_OK;
}

/* The session is there, or is to be made. */
static enum status run_append(struct append *append)
{
    uint64_t numbers_above = append->execution->numbers_above;
    struct session_row *row = &append->object.row;
    struct session_row log;
    bool answered;
    enum status status = check_replay(append, &answered);

    if (status != STATUS_OK || answered || refuse_by_preconditions(append)) {
        return status;
    }
    if (numbers_above < append->execution->ns.numbers_above) {
        numbers_above = append->execution->ns.numbers_above;
    }
    if (row->next_seq <= numbers_above) {
        row->next_seq = numbers_above + 1;
    }
    if (append->wanted->has_truncate_after) {
        uint64_t last_seq = append->wanted->truncate_after;

        if (MUTATION(rewind_leaves_one)) {
            last_seq++;
        }
        status = log_rewind(append->execution->txn, row, last_seq, &append->cut);
        if (status != STATUS_OK) {
            return status;
        }
    }
    log = *row;
    if (refuse_by_size(append)) {
        return STATUS_OK;
    }
    status = patch_state(append);
    if (status != STATUS_OK || !outcome_is_success(append->result->outcome)) {
        return status;
    }
    return write_append(append, &log);
}

enum status execute_events_append(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    struct append append = {
        .execution = execution,
        .operation = operation,
        .wanted = &operation->append,
        .result = result,
    };
    enum status status = session_load(execution, operation->append.session_id, &append.object);

    CHECK(operation->append.n_events > 0);
    if (status != STATUS_OK) {
        return status;
    }
    if (operation->append.has_create &&
        !session_admits_user(execution, &append.object, &operation->append.create, result)) {
        return STATUS_OK;
    }
    append.creates = append.object.presence != SESSION_PRESENT;
    if (append.creates) {
        if (append.object.presence == SESSION_DELETED || !operation->append.has_create) {
            session_refuse_absent(&append.object, result);
            return STATUS_OK;
        }
        session_make(execution, operation->append.session_id, &operation->append.create,
                     &append.object);
    }
    status = run_append(&append);
    buffer_close(&append.state);
    return status;
}

/* --- Rewinding and trimming ------------------------------------------------------------------- */

static void answer_trim(struct execution *execution, const struct session_row *row,
                        uint64_t deleted, struct operation_result *result)
{
    struct trim_row answer = {
        .deleted = deleted, .first_seq = row->first_seq, .last_seq = row->last_seq};

    buffer_clear(&execution->row);
    trim_row_encode(&answer, &execution->row);
    result->outcome = OUTCOME_OK;
    result->etag = row->revision;
    result->row_kind = ROW_TRIM;
    result->row = buffer_slice(&execution->row);
}

static enum status cut_log(struct execution *execution, const struct trim_operation *trim,
                           struct session_object *object, struct operation_result *result)
{
    struct session_row *row = &object->row;
    struct log_cut cut;
    enum status status = trim->is_rewind ? log_rewind(execution->txn, row, trim->seq, &cut)
                                         : log_trim(execution->txn, row, trim->seq, &cut);

    if (status != STATUS_OK) {
        return status;
    }
    session_changed_log(execution, row);
    session_slide(execution, row);
    status = session_save(execution, object, false);
    if (status != STATUS_OK) {
        return status;
    }
    status = log_write_cut(execution->txn, row->object_id, &cut);
    if (status != STATUS_OK) {
        return status;
    }
    note(execution, RESOURCE_EVENTS, CHANGE_TRIM, row);
    answer_trim(execution, row, cut.deleted, result);
    return STATUS_OK;
}

enum status execute_events_delete(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct trim_operation *trim = &operation->trim;
    struct session_object object;
    enum status status = session_load(execution, trim->session_id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    if (object.presence != SESSION_PRESENT) {
        session_refuse_absent(&object, result);
        return STATUS_OK;
    }
    if (!session_may_write(&object, &operation->preconditions, result)) {
        return STATUS_OK;
    }
    if (trim->has_expected_seq && trim->expected_seq != object.row.last_seq) {
        result->outcome = OUTCOME_SEQUENCE_CONFLICT;
        result->number = object.row.last_seq;
        return STATUS_OK;
    }
    return cut_log(execution, trim, &object, result);
}

/* --- Purging ---------------------------------------------------------------------------------- */

enum status event_abandon(struct txn *txn, const struct session_row *row)
{
    if (row->next_seq == 1) {
        return STATUS_OK; /* It never had an event. */
    }
    return purge_add_events(txn, row->object_id, 0, UINT64_MAX);
}

enum status event_purge(struct execution *execution, const struct purge *purge, uint32_t *budget,
                        bool *done)
{
    bool session_is_gone = purge->from_seq == 0 && purge->below_seq == UINT64_MAX;
    enum status status = log_delete(execution->txn, purge->id, purge->from_seq, purge->below_seq,
                                    session_is_gone, budget);

    if (status == STATUS_OK && session_is_gone) {
        status = event_id_purge(execution->txn, purge->id, budget);
    }
    if (status == STATUS_OK) {
        *done = *budget > 0; /* With nothing left of it, the next step will tell. */
    }
    return status;
}
