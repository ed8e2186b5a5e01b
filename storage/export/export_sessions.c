/* Exports sessions. Each session is followed by its events, and then by the event id records
 * (storage/state/event_id.h) that an import cannot derive from those events:
 *
 * 1. Ids of events that were appended together with others, or that created the session.
 * 2. Ids of rewound or trimmed events, found by scanning the id records keyed by the session.
 * 3. Ids of rewound or trimmed events that are not purged yet and whose id records are still keyed
 *    by time. These are found by scanning the session's stored events. */
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/export/walk.h"
#include "storage/state/event_id.h"
#include "storage/state/event_record.h"
#include "storage/state/expiry.h"

/* The id of an event that shared an append with others or created the session. Buffered until all
 * events of the session are written. */
struct waiting_id {
    struct event_id known;
    size_t size;
    uint8_t id[LIMIT_ID_BYTES];
};

struct session_walk {
    struct export_walk *walk;
    struct session_row row;
    struct buffer ids;  /* Array of at most LIMIT_LOG_EVENTS struct waiting_id. */
    enum status status; /* The error that made a callback return false. */
};

static struct import_record id_record(const struct session_walk *session, struct slice id,
                                      const struct event_id *known, bool is_gone)
{
    return (struct import_record){
        .kind = IMPORT_EVENT_ID,
        .event_id = {.session_id = session->row.id,
                     .id = id,
                     .seq = known->seq,
                     .first_seq = known->first_seq,
                     .last_seq = known->last_seq,
                     .session_created = known->session_created,
                     .has_hash = is_gone,
                     .hash = {known->hash[0], known->hash[1]}},
    };
}

static enum status read_id(const struct session_walk *session, struct slice id,
                           struct event_id *known)
{
    enum status status =
        id.size > LIMIT_ID_BYTES
            ? STATUS_CORRUPT
            : event_id_read(session->walk->view->txn, session->row.object_id, id, known);

    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* --- Events in the log --- */

static enum status add_event(struct session_walk *session, const struct event_row *row)
{
    struct import_record record = {.kind = IMPORT_EVENT,
                                   .event = {.session_id = session->row.id, .row = *row}};
    struct waiting_id waiting = {.size = row->id.size};
    const struct event_id *known = &waiting.known;
    enum status status;

    /* Omit prev_seq if an import can infer it. The file needs it only for the session's first
     * remaining event, and only if the trimmed event before it was not number seq - 1. */
    if (row->seq != session->row.first_seq || row->prev_seq == row->seq - 1) {
        record.event.row.prev_seq = 0;
    }
    status = export_walk_add(session->walk, &record);
    if (status != STATUS_OK || row->id.size == 0) {
        return status;
    }
    status = read_id(session, row->id, &waiting.known);
    if (status == STATUS_OK && (known->first_seq != known->last_seq || known->session_created)) {
        memcpy(waiting.id, row->id.data, row->id.size);
        buffer_append(&session->ids, &waiting, sizeof waiting);
    }
    return status;
}

static bool on_event(void *data, const struct event_row *row)
{
    struct session_walk *session = data;

    session->status = add_event(session, row);
    return session->status == STATUS_OK;
}

static enum status add_events(struct session_walk *session)
{
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    buffer_clear(&session->ids);
    do {
        status = view_events(session->walk->view, &session->row, 0, UINT64_MAX, ORDER_ASC,
                             &position, on_event, session);
        status = status == STATUS_OK ? session->status : status;
    } while (status == STATUS_OK && position.size > 0);
    buffer_close(&position);
    return status;
}

static enum status add_waiting_ids(const struct session_walk *session)
{
    const struct waiting_id *ids = (const void *)session->ids.data;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < session->ids.size / sizeof *ids && status == STATUS_OK; i++) {
        struct import_record record =
            id_record(session, slice_of(ids[i].id, ids[i].size), &ids[i].known, false);

        status = export_walk_add(session->walk, &record);
    }
    return status;
}

/* --- Ids of rewound or trimmed events --- */

static bool on_found(void *data, const struct event_row *row)
{
    (void)row; /* Unused: the requested range holds only the wanted event. */
    *(bool *)data = true;
    return true;
}

static enum status is_in_log(const struct session_walk *session, uint64_t seq, bool *is_there)
{
    const struct session_row *row = &session->row;
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    *is_there = row->event_count > 0 && seq >= row->first_seq && seq <= row->last_seq;
    if (!*is_there || row->last_seq - row->first_seq + 1 == row->event_count) {
        return STATUS_OK;
    }
    *is_there = false;
    status = view_events(session->walk->view, row, seq - 1, seq + 1, ORDER_ASC, &position, on_found,
                         is_there);
    buffer_close(&position);
    return status;
}

static enum status add_id_if_gone(const struct session_walk *session, struct slice id)
{
    struct import_record record;
    struct event_id known;
    bool is_there = true;
    enum status status = read_id(session, id, &known);

    if (status == STATUS_OK) {
        status = is_in_log(session, known.seq, &is_there);
    }
    if (status != STATUS_OK || is_there) {
        return status;
    }
    record = id_record(session, id, &known, true);
    return export_walk_add(session->walk, &record);
}

static enum status take_stored_id(void *data, struct slice key, struct slice payload)
{
    uint64_t object_id;
    struct slice id;

    (void)payload; /* event_id_read() reads the record again. */
    return key_parse_id_name(key, KEY_EVENT_ID, &object_id, &id) ? add_id_if_gone(data, id)
                                                                 : STATUS_CORRUPT;
}

/* Called for each stored event, including removed ones that await purging. Exports the id of a
 * removed event unless take_stored_id() has already done so. */
static enum status take_stored_event(void *data, struct slice key, struct slice payload)
{
    const struct session_walk *session = data;
    struct event_record record;
    uint64_t object_id;
    struct key id_key;
    uint64_t seq;
    enum status status = key_parse_event(key, &object_id, &seq)
                             ? event_record_decode(seq, payload, &record)
                             : STATUS_CORRUPT;

    if (status != STATUS_OK || record.row.id.size == 0) {
        return status;
    }
    id_key = key_event_id(object_id, record.row.id);
    status = txn_get(session->walk->view->txn, key_slice(&id_key), &payload);
    return status == STATUS_NOT_FOUND ? add_id_if_gone(session, record.row.id) : status;
}

static enum status add_gone_ids(struct session_walk *session)
{
    const uint64_t object_id = session->row.object_id;
    struct view *view = session->walk->view;
    struct purge purge;
    enum status status = export_walk_records(view, key_prefix_of_id(KEY_EVENT_ID, object_id),
                                             take_stored_id, session);

    if (status != STATUS_OK) {
        return status;
    }
    status = purge_find_events(view->txn, object_id, 0, &purge);
    if (status != STATUS_OK) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    return export_walk_records(view, key_prefix_of_id(KEY_EVENT, object_id), take_stored_event,
                               session);
}

/* --- Sessions --- */

static enum status add_session(struct session_walk *session, struct slice id)
{
    struct import_record record = {.kind = IMPORT_SESSION};
    struct export_walk *walk = session->walk;
    enum status status = view_session(walk->view, walk->namespace_id, id, &session->row);

    if (status != STATUS_OK) {
        /* The session was just found in the same view, so a missing one means corruption. */
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    record.session = session->row;
    status = export_walk_add(walk, &record);
    if (status == STATUS_OK) {
        status = add_events(session);
    }
    if (status == STATUS_OK) {
        status = add_waiting_ids(session);
    }
    return status == STATUS_OK ? add_gone_ids(session) : status;
}

static bool on_session(void *data, const struct session_row *row)
{
    struct session_walk *session = data;

    session->status = add_session(session, row->id);
    return session->status == STATUS_OK;
}

static enum status add_all(struct session_walk *session)
{
    const struct session_filter all = {.sort = SESSION_SORT_CREATED, .order = ORDER_ASC};
    struct export_walk *walk = session->walk;
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    do {
        status =
            view_sessions(walk->view, walk->namespace_id, &all, &position, on_session, session);
        status = status == STATUS_OK ? session->status : status;
    } while (status == STATUS_OK && position.size > 0);
    buffer_close(&position);
    return status;
}

struct named {
    uint64_t object_id; /* 0 if the session does not exist. */
    struct slice id;
};

static int compare_named(const void *a, const void *b)
{
    uint64_t first = ((const struct named *)a)->object_id;
    uint64_t second = ((const struct named *)b)->object_id;

    return first < second ? -1 : first > second;
}

static enum status find_named(const struct export_walk *walk, struct slice id, struct named *named)
{
    struct session_row row;
    enum status status = grammar_is_id(id) ? view_session(walk->view, walk->namespace_id, id, &row)
                                           : STATUS_NOT_FOUND;

    *named = (struct named){.object_id = status == STATUS_OK ? row.object_id : 0, .id = id};
    return status == STATUS_NOT_FOUND || status == STATUS_CLOSED ? STATUS_OK : status;
}

static enum status add_named(struct session_walk *session)
{
    const struct export_options *options = session->walk->options;
    struct named *named = memory_new_zeroed(options->n_sessions + 1, sizeof *named);
    enum status status = STATUS_OK;
    uint64_t last = 0;

    for (size_t i = 0; i < options->n_sessions && status == STATUS_OK; i++) {
        status = find_named(session->walk, options->sessions[i], &named[i]);
    }
    qsort(named, options->n_sessions, sizeof *named, compare_named);
    for (size_t i = 0; i < options->n_sessions && status == STATUS_OK; i++) {
        if (named[i].object_id > last) {
            last = named[i].object_id;
            status = add_session(session, named[i].id);
        }
    }
    free(named);
    return status;
}

enum status export_walk_sessions(struct export_walk *walk)
{
    struct session_walk session = {.walk = walk};
    enum status status = walk->options->is_filtered ? add_named(&session) : add_all(&session);

    buffer_close(&session.ids);
    return status;
}
