#include "raft/model/draft_table.h"

#include <stdlib.h>

#include <xxhash.h>

#include "base/core/buffer.h"
#include "base/core/limits.h"
#include "base/core/memory.h"

#define PLACES 4096u

/* A member lists all its drafts to a peer at once (drafts.h), which takes NEWS_BYTES plus the
 * ids per draft. Each draft counts NEWS_WEIGHT times that size against the table's limit. So the
 * list takes at most an eighth of the limit, and many small drafts cannot flood the connections. */
#define NEWS_BYTES  64u
#define NEWS_WEIGHT 8u

/* A sweep starts after the table has grown by 1/SWEEP_DIVISOR of its limit. The table may exceed
 * its limit by at most 1/EXCESS_DIVISOR of it. */
#define SWEEP_DIVISOR  16u
#define EXCESS_DIVISOR 4u
#define SWEEP_STEP     256u /* Drafts checked per call of draft_table_sweep(). */

struct entry {
    struct link place;
    struct link age;   /* In the table's @ages, which is ordered by last change. */
    struct link stage; /* In the table's @live, @unswept or @finished. */
    bool is_finished;
    struct session *session; /* NULL if draft_table_hide() has hidden the draft. */
    struct draft draft;      /* Its slices point into the fields below. */
    struct buffer parts;
    uint8_t task_id[LIMIT_ID_BYTES];
    uint8_t names[];
};

struct slot {
    uint64_t change;
    struct entry *entry; /* NULL if the draft has since changed, or was hidden or removed. */
};

/* The drafts of one session, ordered by last change. They are kept in an array, so that a reader
 * can find its position by binary search. */
struct session {
    struct link place;
    struct draft_key key; /* key.id is empty, and key.session_id points into @name. */
    struct slot *slots;
    size_t n_slots;
    size_t n_entries; /* The number of non-empty slots, always at least half of @n_slots. */
    size_t capacity;
    uint8_t name[];
};

struct draft_table {
    size_t most_bytes;
    /* Guards the table. Only the consensus thread writes drafts, so it reads them unlocked. */
    pthread_mutex_t mutex;
    size_t bytes;
    uint64_t n_changes;
    uint64_t notified; /* The value of @n_changes at the last draft_table_notify(). */
    uint64_t released; /* The highest change number among the freed entries. */
    struct queue ages;
    struct queue live;
    struct queue unswept; /* Live drafts that the current sweep has not checked yet. */
    struct queue finished;
    size_t new_bytes;   /* Bytes added since the last sweep began. */
    size_t sweep_bytes; /* @new_bytes when the current sweep began; 0 between sweeps. */
    struct queue listeners;
    struct queue places[PLACES];
    struct queue session_places[PLACES];
};

uint32_t draft_count(struct slice parts)
{
    uint32_t n = 0;

    for (size_t i = 0; i < parts.size; i++) {
        n += parts.data[i] == '\n';
    }
    return n;
}

size_t draft_size(struct slice parts, uint32_t n)
{
    struct slice rest = parts;

    for (; n > 0 && rest.size > 0; n--) {
        const uint8_t *end = memchr(rest.data, '\n', rest.size);

        CHECK(end != NULL);
        rest = slice_from(rest, (size_t)(end - rest.data) + 1);
    }
    return parts.size - rest.size;
}

static void lock(struct draft_table *table)
{
    CHECK(pthread_mutex_lock(&table->mutex) == 0);
}

static void unlock(struct draft_table *table)
{
    CHECK(pthread_mutex_unlock(&table->mutex) == 0);
}

struct draft_table *draft_table_open(size_t most_bytes)
{
    struct draft_table *table = memory_new_zeroed(1, sizeof *table);

    table->most_bytes = most_bytes;
    CHECK(pthread_mutex_init(&table->mutex, NULL) == 0);
    queue_init(&table->ages);
    queue_init(&table->live);
    queue_init(&table->unswept);
    queue_init(&table->finished);
    queue_init(&table->listeners);
    for (size_t i = 0; i < PLACES; i++) {
        queue_init(&table->places[i]);
        queue_init(&table->session_places[i]);
    }
    return table;
}

/* --- Sessions --- */

static uint64_t hash_session(const struct draft_key *key)
{
    return XXH3_64bits_withSeed(key->session_id.data, key->session_id.size, key->namespace_id);
}

static struct queue *session_place_of(const struct draft_table *table, const struct draft_key *key)
{
    return (struct queue *)&table->session_places[hash_session(key) % PLACES];
}

static bool is_of_session(const struct draft_key *key, const struct draft_key *session)
{
    return key->object_id == session->object_id && key->namespace_id == session->namespace_id &&
           slice_equals(key->session_id, session->session_id);
}

static struct session *find_session(const struct draft_table *table, const struct draft_key *key)
{
    const struct queue *place = session_place_of(table, key);

    for (struct link *link = queue_first(place); link != NULL; link = queue_next(place, link)) {
        struct session *session = CONTAINER_OF(link, struct session, place);

        if (is_of_session(key, &session->key)) {
            return session;
        }
    }
    return NULL;
}

static struct session *add_session(struct draft_table *table, const struct draft_key *key)
{
    struct session *session = memory_new_zeroed(1, sizeof *session + key->session_id.size);

    memcpy(session->name, key->session_id.data, key->session_id.size);
    session->key.namespace_id = key->namespace_id;
    session->key.object_id = key->object_id;
    session->key.session_id = slice_of(session->name, key->session_id.size);
    queue_push_front(session_place_of(table, key), &session->place);
    return session;
}

static size_t first_slot_after(const struct session *session, uint64_t change)
{
    size_t low = 0;
    size_t high = session->n_slots;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (session->slots[middle].change <= change) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void resize_slots(struct session *session)
{
    session->capacity = 2 * session->n_slots + 2;
    session->slots = memory_resize(session->slots, session->capacity * sizeof *session->slots);
}

static void remove_empty_slots(struct session *session)
{
    size_t n = 0;

    for (size_t i = 0; i < session->n_slots; i++) {
        if (session->slots[i].entry != NULL) {
            session->slots[n++] = session->slots[i];
        }
    }
    session->n_slots = n;
    resize_slots(session);
}

/* Does nothing if @entry is in no session. */
static void leave_session(struct entry *entry)
{
    struct session *session = entry->session;

    if (session == NULL) {
        return;
    }
    entry->session = NULL;
    session->slots[first_slot_after(session, entry->draft.change - 1)].entry = NULL;
    if (--session->n_entries == 0) {
        queue_remove(&session->place);
        free(session->slots);
        free(session);
    } else if (session->n_slots > 2 * session->n_entries) {
        remove_empty_slots(session);
    }
}

/* Append @entry to its session's slots. It must be the table's most recently changed entry. */
static void enter_session(struct draft_table *table, struct entry *entry)
{
    struct session *session = find_session(table, &entry->draft.key);

    if (session == NULL) {
        session = add_session(table, &entry->draft.key);
    }
    if (session->n_slots == session->capacity) {
        resize_slots(session);
    }
    session->slots[session->n_slots++] = (struct slot){entry->draft.change, entry};
    session->n_entries++;
    entry->session = session;
}

/* --- Entries --- */

static struct queue *place_of(const struct draft_table *table, const struct draft_key *key)
{
    uint64_t hash = XXH3_64bits_withSeed(key->id.data, key->id.size, hash_session(key));

    return (struct queue *)&table->places[hash % PLACES];
}

static struct entry *find(const struct draft_table *table, const struct draft_key *key)
{
    const struct queue *place = place_of(table, key);
    struct link *link = queue_first(place);

    for (; link != NULL; link = queue_next(place, link)) {
        struct entry *entry = CONTAINER_OF(link, struct entry, place);

        if (is_of_session(&entry->draft.key, key) && slice_equals(entry->draft.key.id, key->id)) {
            return entry;
        }
    }
    return NULL;
}

static size_t size_of(const struct entry *entry)
{
    size_t names = entry->draft.key.session_id.size + entry->draft.key.id.size;

    return sizeof *entry + names + NEWS_WEIGHT * (NEWS_BYTES + names) + entry->parts.capacity;
}

static struct entry *add(struct draft_table *table, const struct draft_key *key)
{
    struct entry *entry = memory_new_zeroed(1, sizeof *entry + key->session_id.size + key->id.size);

    memcpy(entry->names, key->session_id.data, key->session_id.size);
    memcpy(entry->names + key->session_id.size, key->id.data, key->id.size);
    entry->draft.key = *key;
    entry->draft.key.session_id = slice_of(entry->names, key->session_id.size);
    entry->draft.key.id = slice_of(entry->names + key->session_id.size, key->id.size);
    /* Insert at the front of the bucket, because old drafts are rarely looked up. */
    queue_push_front(place_of(table, key), &entry->place);
    queue_push(&table->live, &entry->stage);
    queue_push(&table->ages, &entry->age);
    table->bytes += size_of(entry);
    return entry;
}

static void release(struct draft_table *table, struct entry *entry)
{
    table->bytes -= size_of(entry);
    if (entry->draft.change > table->released) {
        table->released = entry->draft.change;
    }
    leave_session(entry);
    queue_remove(&entry->place);
    queue_remove(&entry->stage);
    queue_remove(&entry->age);
    buffer_close(&entry->parts);
    free(entry);
}

void draft_table_close(struct draft_table *table)
{
    struct link *link = table == NULL ? NULL : queue_first(&table->ages);

    if (table == NULL) {
        return;
    }
    CHECK(queue_is_empty(&table->listeners));
    while (link != NULL) {
        struct entry *entry = CONTAINER_OF(link, struct entry, age);

        link = queue_next(&table->ages, link);
        release(table, entry);
    }
    CHECK(pthread_mutex_destroy(&table->mutex) == 0);
    free(table);
}

/* --- Changes --- */

static void set_finished(struct draft_table *table, struct entry *entry, bool is_finished)
{
    entry->is_finished = is_finished;
    queue_remove(&entry->stage);
    queue_push(is_finished ? &table->finished : &table->live, &entry->stage);
}

static void note_change(struct draft_table *table, struct entry *entry, uint64_t now_ms)
{
    struct session *session = entry->session;

    if (session != NULL && session->slots[session->n_slots - 1].entry == entry) {
        entry->draft.change = ++table->n_changes;
        session->slots[session->n_slots - 1].change = entry->draft.change;
    } else {
        leave_session(entry);
        entry->draft.change = ++table->n_changes;
        enter_session(table, entry);
    }
    if (entry->is_finished || entry->draft.n_parts == 0) {
        set_finished(table, entry, entry->draft.n_parts == 0);
    }
    entry->draft.changed_ms = now_ms;
    entry->draft.parts = buffer_slice(&entry->parts);
    queue_remove(&entry->age);
    queue_push(&table->ages, &entry->age);
}

static void tell_listeners(struct draft_table *table)
{
    struct link *link = queue_first(&table->listeners);

    for (; link != NULL; link = queue_next(&table->listeners, link)) {
        struct draft_listener *listener = CONTAINER_OF(link, struct draft_listener, link);

        if (!listener->is_posted) {
            listener->is_posted = true;
            mailbox_post(listener->home, &listener->message);
        }
    }
}

/* Remove a draft. If it has parts, an empty entry remains for a while, so that listeners see the
 * removal. */
static void drop(struct draft_table *table, struct entry *entry, uint64_t now_ms)
{
    if (entry->draft.n_parts == 0) {
        release(table, entry);
        return;
    }
    table->bytes -= entry->parts.capacity;
    buffer_close(&entry->parts);
    entry->draft.n_parts = 0;
    note_change(table, entry, now_ms);
}

void draft_table_expire(struct draft_table *table, uint64_t now_ms)
{
    struct link *link = queue_first(&table->ages);

    while (link != NULL) {
        struct entry *entry = CONTAINER_OF(link, struct entry, age);

        link = queue_next(&table->ages, link);
        if (now_ms >= entry->draft.changed_ms + DRAFT_LIFE_MS) {
            lock(table);
            drop(table, entry, now_ms);
            unlock(table);
        }
    }
    draft_table_notify(table);
}

/* True if all listeners have seen the last change of @entry. */
static bool is_reported(const struct draft_table *table, const struct entry *entry)
{
    const struct link *link = queue_first(&table->listeners);

    while (link != NULL &&
           CONTAINER_OF(link, struct draft_listener, link)->seen >= entry->draft.change) {
        link = queue_next(&table->listeners, link);
    }
    return link == NULL;
}

/* Return by how many bytes the table may exceed its limit for now. The excess is tolerated
 * because a sweep may find finished drafts, which can be evicted instead of live ones. */
static size_t allowed_excess(const struct draft_table *table)
{
    size_t most = queue_is_empty(&table->listeners) ? 0 : table->most_bytes / EXCESS_DIVISOR;
    size_t unswept = table->new_bytes + table->sweep_bytes;

    return unswept < most && queue_is_empty(&table->finished) ? unswept : most;
}

/* Evict drafts while the table is too large. Never evicts @written, which has the newest change. */
static void make_room(struct draft_table *table, const struct entry *written, uint64_t now_ms)
{
    struct link *link = queue_first(&table->finished);

    while (table->bytes > table->most_bytes && link != NULL) {
        struct entry *entry = CONTAINER_OF(link, struct entry, stage);

        if (entry == written || !is_reported(table, entry)) {
            break;
        }
        link = queue_next(&table->finished, link);
        drop(table, entry, now_ms);
    }
    link = queue_first(&table->ages);
    while (table->bytes > table->most_bytes + allowed_excess(table) && link != &written->age) {
        struct entry *entry = CONTAINER_OF(link, struct entry, age);

        link = queue_next(&table->ages, link);
        drop(table, entry, now_ms);
    }
}

static void set_writer(struct entry *entry, const struct draft_writer *writer)
{
    CHECK(writer->task_id.size <= sizeof entry->task_id);
    if (writer->task_id.size > 0) {
        memcpy(entry->task_id, writer->task_id.data, writer->task_id.size);
    }
    entry->draft.writer = *writer;
    entry->draft.writer.task_id = slice_of(entry->task_id, writer->task_id.size);
}

void draft_table_write(struct draft_table *table, const struct draft_key *key,
                       const struct draft_writer *writer, uint64_t version, uint32_t from,
                       struct slice parts, uint64_t changed_ms)
{
    struct entry *entry;
    size_t bytes_before;

    lock(table);
    bytes_before = table->bytes;
    entry = find(table, key);
    if (entry == NULL) {
        entry = add(table, key);
    }
    CHECK(from <= entry->draft.n_parts);
    table->bytes -= entry->parts.capacity;
    if (from < entry->draft.n_parts) {
        entry->parts.size = draft_size(entry->draft.parts, from);
    }
    buffer_append_slice(&entry->parts, parts);
    table->bytes += entry->parts.capacity;
    if (from == 0 || writer->task_id.size > 0) {
        set_writer(entry, writer);
    }
    entry->draft.version = version;
    entry->draft.n_parts = from + draft_count(parts);
    note_change(table, entry, changed_ms);
    table->new_bytes += table->bytes - bytes_before;
    make_room(table, entry, changed_ms);
    unlock(table);
}

void draft_table_notify(struct draft_table *table)
{
    if (table->notified != table->n_changes) {
        table->notified = table->n_changes;
        lock(table);
        tell_listeners(table);
        unlock(table);
    }
}

/* --- Reading --- */

bool draft_table_find(const struct draft_table *table, const struct draft_key *key,
                      struct draft *draft)
{
    const struct entry *entry = find(table, key);

    *draft = entry == NULL ? (struct draft){.key = *key} : entry->draft;
    return entry != NULL;
}

void draft_table_walk(const struct draft_table *table, draft_cb cb, void *data)
{
    const struct link *link = queue_first(&table->ages);

    for (; link != NULL; link = queue_next(&table->ages, link)) {
        cb(data, &CONTAINER_OF(link, struct entry, age)->draft);
    }
}

bool draft_table_follow(struct draft_table *table, const struct draft_key *key,
                        struct draft_position *position, draft_follow_cb cb, void *data)
{
    const struct session *session;
    bool is_at_end = true;

    lock(table);
    position->has_missed = position->has_missed || table->released > position->seen;
    session = find_session(table, key);
    for (size_t i = session == NULL ? 0 : first_slot_after(session, position->seen);
         session != NULL && i < session->n_slots && is_at_end; i++) {
        const struct slot *slot = &session->slots[i];

        is_at_end = slot->entry == NULL || cb(data, &slot->entry->draft);
        position->seen = is_at_end ? slot->change : position->seen;
    }
    position->seen = is_at_end ? table->n_changes : position->seen;
    unlock(table);
    return is_at_end;
}

bool draft_table_has(struct draft_table *table, const struct draft_key *key)
{
    bool has;

    lock(table);
    has = find(table, key) != NULL;
    unlock(table);
    return has;
}

void draft_table_hide(struct draft_table *table, const struct draft_key *key, uint64_t change)
{
    struct entry *entry;

    lock(table);
    entry = find(table, key);
    if (entry != NULL && entry->draft.change == change) {
        leave_session(entry);
    }
    unlock(table);
}

void draft_table_listen(struct draft_table *table, struct draft_listener *listener)
{
    lock(table);
    listener->seen = table->n_changes;
    queue_push(&table->listeners, &listener->link);
    unlock(table);
}

void draft_table_ignore(struct draft_table *table, struct draft_listener *listener)
{
    lock(table);
    queue_remove(&listener->link);
    unlock(table);
}

void draft_table_news(struct draft_table *table, struct draft_listener *listener, draft_cb cb,
                      void *data)
{
    const struct link *first = &table->ages.head;

    lock(table);
    while (first->prev != &table->ages.head &&
           CONTAINER_OF(first->prev, struct entry, age)->draft.change > listener->seen) {
        first = first->prev;
    }
    for (; first != &table->ages.head; first = first->next) {
        cb(data, &CONTAINER_OF(first, struct entry, age)->draft);
    }
    listener->seen = table->n_changes;
    listener->is_posted = false;
    unlock(table);
}

/* --- Finding finished drafts --- */

static struct slice copy_id(uint8_t room[LIMIT_ID_BYTES], struct slice id)
{
    CHECK(id.size <= LIMIT_ID_BYTES);
    memcpy(room, id.data, id.size);
    return slice_of(room, id.size);
}

/* Mark @entry as finished if @is_finished says so. The table must be locked. It is unlocked
 * during the callback, so @entry may be freed meanwhile and is looked up again. */
static void sweep_one(struct draft_table *table, struct entry *entry, draft_finished_cb is_finished,
                      void *data)
{
    uint8_t ids[3][LIMIT_ID_BYTES];
    struct draft copy = entry->draft;
    bool has_finished;

    copy.key.session_id = copy_id(ids[0], copy.key.session_id);
    copy.key.id = copy_id(ids[1], copy.key.id);
    copy.writer.task_id = copy_id(ids[2], copy.writer.task_id);
    set_finished(table, entry, false);
    unlock(table);
    has_finished = is_finished(data, &copy.key, &copy.writer);
    lock(table);
    entry = has_finished ? find(table, &copy.key) : NULL;
    if (entry != NULL && entry->draft.change == copy.change) {
        set_finished(table, entry, true);
    }
}

static bool is_sweep_due(const struct draft_table *table)
{
    return table->new_bytes > table->most_bytes / SWEEP_DIVISOR;
}

void draft_table_sweep(struct draft_table *table, draft_finished_cb is_finished, void *data)
{
    lock(table);
    if (table->sweep_bytes == 0 && is_sweep_due(table)) {
        queue_append(&table->unswept, &table->live);
        table->sweep_bytes = table->new_bytes;
        table->new_bytes = 0;
    }
    for (unsigned i = 0; i < SWEEP_STEP && !queue_is_empty(&table->unswept); i++) {
        sweep_one(table, CONTAINER_OF(queue_first(&table->unswept), struct entry, stage),
                  is_finished, data);
    }
    if (queue_is_empty(&table->unswept)) {
        table->sweep_bytes = 0;
    }
    if (table->sweep_bytes > 0 || is_sweep_due(table)) {
        tell_listeners(table);
    }
    unlock(table);
}
