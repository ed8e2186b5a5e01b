/* The wrapped raft_io: what libraft asks of disk and network goes through here.
 *
 * An append:
 * 1. libraft truncates at the index where entries will go (mostly a no-op), then appends them.
 * 2. The real append writes them; on_appended() notes how long it took and tells libraft.
 *
 * What a leader proposes goes to the others first, and to its own disk then (10.2.1 in the Raft
 * dissertation): theirs are the longer way, and it counts itself only when that is done.
 *
 * A snapshot is a pointer to a state that is durable already:
 * 1. libraft calls snapshot_put; it is held, and on_need_durable() asks for the state.
 * 2. seam_durable() comes, and only then the pointer is stored, and the log cut behind it.
 *
 * What can go wrong: a failed write of term, vote or entries stops the process, as libraft goes on
 * as if it had succeeded, or tries again on top of what was half written. */
#include "raft/seam/seam_private.h"

#include <uv.h>

#include "base/core/check.h"
#include "base/os/log.h"
#include "base/core/mutation.h"
#include "raft/log/loaded.h"
#include "storage/schema/entry.h"

struct append {
    struct raft_io_append real;
    struct link link;
    struct seam *seam;
    struct raft_io_append *request;
    const struct raft_entry *entries; /* libraft's, until it is called back. */
    unsigned n;
    raft_io_append_cb cb;
    uint64_t started_ms;
    uint64_t started_ns;
};

struct get {
    struct raft_io_snapshot_get real;
    struct seam *seam;
    struct raft_io_snapshot_get *request;
    raft_io_snapshot_get_cb cb;
};

struct seam *seam_of(struct raft_io *io)
{
    return CONTAINER_OF(io->data, struct seam, raft);
}

void *seam_new(size_t size)
{
    void *memory = raft_calloc(1, size);

    CHECK(memory != NULL);
    return memory;
}

/* --- Loading --- */

/* Note the sizes of entries from @index on. */
static void count_entries(struct seam *seam, uint64_t index, const struct raft_entry entries[],
                          size_t n, uint64_t snapshot_index)
{
    for (size_t i = 0; i < n; i++, index++) {
        size_t size = entries[i].buf.len + SEAM_ENTRY_BYTES;

        seam->sizes[index % SEAM_SIZES] = size > UINT32_MAX ? UINT32_MAX : (uint32_t)size;
        if (index > snapshot_index) {
            seam->unsnapshotted_bytes += size;
        }
    }
}

static void note_ages(struct seam *seam, uint64_t index, const struct raft_entry entries[],
                      size_t n, void (*note)(struct log_age *age, uint64_t index, uint64_t time_ms))
{
    for (size_t i = 0; i < n; i++, index++) {
        uint64_t time_ms = entries[i].type != RAFT_COMMAND
                               ? 0
                               : entry_time_ms(slice_of(entries[i].buf.base, entries[i].buf.len));

        if (time_ms != 0) {
            note(&seam->age, index, time_ms);
        }
    }
    seam_set_threshold(seam);
}

/* The only voter leads at once when it starts, and libraft lets it do so in the term that it led
 * before: bundles of that term that it took would be taken again. So it begins a new one. Nobody
 * else can lead that: every configuration in which it is not needed comes after one that it has. */
static int begin_term(struct seam *seam, raft_term *term, raft_id *voted_for)
{
    int rv;

    if (MUTATION(rule10_sole_voter_keeps_term)) {
        return 0;
    }
    *term += seam_terms_to_skip(seam, *term);
    rv = seam->original.set_term(seam->io, *term + 1);
    if (rv != 0) {
        error_set(seam->start_error, STATUS_IO, "could not store the term: %s", seam->io->errmsg);
        return rv;
    }
    *term += 1;
    *voted_for = 0;
    return 0;
}

/* Has the log lost entries that were on this disk before? */
static bool has_lost_entries(const struct seam *seam, uint64_t last_index)
{
    if (MUTATION(rule4_lost_log_accepted)) {
        return false;
    }
    return last_index < seam->options.state_stored;
}

static int on_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
                   struct raft_snapshot **snapshot, raft_index *start_index,
                   struct raft_entry *entries[], size_t *n_entries)
{
    struct seam *seam = seam_of(io);
    uint64_t snapshot_index;
    uint64_t end;
    int rv = seam->original.load(io, term, voted_for, snapshot, start_index, entries, n_entries);

    if (rv != 0) {
        return rv;
    }
    loaded_separate(*entries, *n_entries);
    snapshot_index = *snapshot == NULL ? 0 : (*snapshot)->index;
    end = *start_index + *n_entries - 1;
    if (end < snapshot_index) {
        end = snapshot_index;
    }
    if (has_lost_entries(seam, end)) {
        error_set(seam->start_error, STATUS_MISMATCH,
                  "the log ends at index %llu, but this node had acknowledged entries up to %llu",
                  (unsigned long long)end, (unsigned long long)seam->options.state_stored);
        loaded_release(*snapshot, *entries, *n_entries);
        return RAFT_CORRUPT;
    }
    seam->lacks_own_state =
        seam->options.may_lack_state && snapshot_index > seam->options.state_applied_index;
    if (seam_is_repairing(seam)) {
        /* A sole voter would lead before raft_start() returns. Under this id, it is no member. */
        seam->raft.id = ~seam->options.self;
    } else if (loaded_sole_voter(*snapshot, *entries, *n_entries) == seam->options.self) {
        rv = begin_term(seam, term, voted_for);
        if (rv != 0) {
            loaded_release(*snapshot, *entries, *n_entries);
            return rv;
        }
    }
    /* The stored table may end before the checkpoint, or reach beyond this log. */
    if (*snapshot == NULL) {
        seam->terms.n = 0;
    } else {
        terms_note(&seam->terms, snapshot_index, (*snapshot)->term);
    }
    seam->next_index = end + 1;
    seam->start_index = end;
    count_entries(seam, *start_index, *entries, *n_entries, snapshot_index);
    note_ages(seam, *start_index, *entries, *n_entries, log_age_load);
    return 0;
}

/* --- Term, vote and entries --- */

static int on_set_term(struct raft_io *io, raft_term term)
{
    struct seam *seam = seam_of(io);
    int rv = seam->original.set_term(io, term);

    if (rv != 0) {
        seam_fail(seam, STATUS_IO, "could not store the term: %s", io->errmsg);
    }
    return rv;
}

static int on_set_vote(struct raft_io *io, raft_id id)
{
    struct seam *seam = seam_of(io);
    int rv;

    if (MUTATION(vote_not_stored)) {
        return 0;
    }
    rv = seam->original.set_vote(io, id);
    if (rv != 0) {
        seam_fail(seam, STATUS_IO, "could not store the vote: %s", io->errmsg);
    }
    return rv;
}

static int on_truncate(struct raft_io *io, raft_index index)
{
    struct seam *seam = seam_of(io);
    int rv = seam->original.truncate(io, index);

    seam->next_index = index;
    if (rv != 0) {
        seam_fail(seam, STATUS_IO, "could not truncate the log: %s", io->errmsg);
    }
    return rv;
}

static void fail_append(struct seam *seam)
{
    if (MUTATION(rule5_failed_write_goes_on)) {
        return;
    }
    seam_fail(seam, STATUS_IO, "could not write to the log: %s", seam->io->errmsg);
}

static void on_appended(struct raft_io_append *real, int rv)
{
    struct append *append = real->data;
    struct seam *seam = append->seam;
    struct raft_io_append *request = append->request;
    raft_io_append_cb cb = append->cb;

    queue_remove(&append->link);
    seam->n_appends++;
    seam->append_nanoseconds += uv_hrtime() - append->started_ns;
    raft_free(append);
    if (rv != 0) {
        fail_append(seam);
    }
    if (cb != NULL) {
        cb(request, rv);
    }
}

static void tell_too_early(struct append *append)
{
    raft_io_append_cb cb = append->cb;

    if (MUTATION(told_before_stored)) {
        append->cb = NULL;
        cb(append->request, 0);
    }
}

/* Give an append to the disk. */
static int submit(struct seam *seam, struct append *append)
{
    return seam->original.append(seam->io, &append->real, append->entries, append->n, on_appended);
}

static int on_append(struct raft_io *io, struct raft_io_append *request,
                     const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    struct seam *seam = seam_of(io);
    struct append *append = seam_new(sizeof *append);
    int rv;

    append->real.data = append;
    append->seam = seam;
    append->request = request;
    append->cb = cb;
    append->entries = entries;
    append->n = n;
    append->started_ms = io->time(io);
    append->started_ns = uv_hrtime();
    queue_push(&seam->appends, &append->link);
    count_entries(seam, seam->next_index, entries, n, 0);
    note_ages(seam, seam->next_index, entries, n, log_age_append);
    seam->next_index += n;
    if (seam->is_proposing) {
        seam_submit_held(seam); /* In order, should there be one. */
        seam->held_append = append;
        return 0;
    }
    rv = submit(seam, append);
    if (rv != 0) {
        queue_remove(&append->link);
        raft_free(append);
        fail_append(seam);
    } else {
        tell_too_early(append);
    }
    return rv;
}

void seam_submit_held(struct seam *seam)
{
    struct append *append = seam->held_append;
    int rv;

    if (append == NULL) {
        return;
    }
    seam->held_append = NULL;
    rv = submit(seam, append);
    if (rv != 0) {
        on_appended(&append->real, rv); /* libraft believes that it is under way. */
    } else {
        tell_too_early(append);
    }
}

uint64_t seam_oldest_append_ms(struct seam *seam)
{
    struct link *first = queue_first(&seam->appends);
    uint64_t now_ms;

    if (first == NULL) {
        return 0;
    }
    now_ms = seam->io->time(seam->io);
    return now_ms - CONTAINER_OF(first, struct append, link)->started_ms;
}

/* --- Snapshots --- */

static void on_put(struct raft_io_snapshot_put *real, int rv)
{
    struct seam_put *put = real->data;
    struct seam *seam = put->seam;
    struct raft_io_snapshot_put *request = put->request;
    raft_io_snapshot_put_cb cb = put->cb;

    if (rv == 0) {
        seam->snapshots++;
        seam->unsnapshotted_bytes -= put->bytes;
        seam_set_threshold(seam);
    } else {
        seam_fail(seam, STATUS_IO, "could not store a log checkpoint: %s", seam->io->errmsg);
    }
    seam->put = NULL;
    raft_free(put);
    cb(request, rv);
}

void seam_want_state(struct seam *seam, uint64_t index)
{
    seam->needs_state = true;
    seam->needed_index = index;
    seam->options.on_needs_state(seam->options.data, index);
}

void seam_start_put(struct seam *seam)
{
    struct seam_put *put = seam->put;
    int rv;

    put->started = true;
    rv = seam->original.snapshot_put(seam->io, put->trailing, &put->real, put->snapshot, on_put);
    if (rv != 0) {
        seam_fail(seam, STATUS_IO, "could not store a log checkpoint: %s", seam->io->errmsg);
    }
}

/* Is it the leader's pointer to a state that this node does not have? libraft keeps no entries
 * behind what it is offered. */
static bool lacks_state_of(const struct seam *seam, const struct raft_snapshot *snapshot,
                           unsigned trailing)
{
    if (MUTATION(rule17_pointer_without_state)) {
        return false;
    }
    return trailing == 0 && seam->options.state_applied_index < snapshot->index;
}

static int on_snapshot_put(struct raft_io *io, unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct seam *seam = seam_of(io);
    struct seam_put *put;

    if (lacks_state_of(seam, snapshot, trailing)) {
        /* Storing the pointer would tell the leader that the state is here. So the request is held:
         * this node gets the state and starts with it. */
        seam_want_state(seam, snapshot->index);
        return 0;
    }
    CHECK(seam->put == NULL);
    put = seam_new(sizeof *put);
    put->real.data = put;
    put->seam = seam;
    put->request = request;
    put->snapshot = snapshot;
    put->cb = cb;
    put->trailing = trailing;
    put->requested_ms = io->time(io);
    put->bytes = seam->unsnapshotted_bytes;
    seam->put = put;
    if (trailing == 0) {
        /* The state at the start of this node was that far already, durably: it was received. Its
         * log ended before, or libraft would have had no use for the pointer. */
        seam_start_put(seam);
        return 0;
    }
    if (MUTATION(rule6_pointer_before_state)) {
        seam_start_put(seam);
    }
    /* The last entry before it may be a configuration; the state must have passed that, too, or it
     * would be older than the pointer when the node starts again. */
    seam_tell_skipped(seam);
    seam->options.on_need_durable(seam->options.data, snapshot->index);
    return 0;
}

static void on_got(struct raft_io_snapshot_get *real, struct raft_snapshot *snapshot, int rv)
{
    struct get *get = real->data;
    struct seam *seam = get->seam;
    struct raft_io_snapshot_get *request = get->request;
    raft_io_snapshot_get_cb cb = get->cb;

    raft_free(get);
    if (rv != 0) {
        /* libraft would release fields that it never filled in. It asks again after the install
         * timeout; only the request's few bytes are lost. */
        log_warn("raft", "could not read the log checkpoint to send it: %s", seam->io->errmsg);
        return;
    }
    seam->loaded_index = snapshot->index;
    seam->loaded_term = snapshot->term;
    cb(request, snapshot, rv);
}

static int on_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *request,
                           raft_io_snapshot_get_cb cb)
{
    struct seam *seam = seam_of(io);
    struct get *get = seam_new(sizeof *get);
    int rv;

    get->real.data = get;
    get->seam = seam;
    get->request = request;
    get->cb = cb;
    rv = seam->original.snapshot_get(io, &get->real, on_got);
    if (rv != 0) {
        raft_free(get);
        /* Never an error (see the head of the file); the leader asks again later. */
        log_warn("raft", "could not read the log checkpoint to send it: %s", io->errmsg);
    }
    return 0;
}

/* --- All --- */

/* A log that is being filled passes through old configurations, in which this node may be alone. */
static bool would_elect_itself(const struct seam *seam)
{
    return seam_is_repairing(seam) &&
           configuration_sole_voter(&seam->raft.configuration) == seam->options.self;
}

static void on_tick(struct raft_io *io)
{
    struct seam *seam = seam_of(io);

    if (!seam->failed && !would_elect_itself(seam)) {
        seam_hasten_first_election(seam);
        seam_ask_before_standing(seam);
        seam->tick(io);
    }
}

static int on_start(struct raft_io *io, unsigned period_ms, raft_io_tick_cb tick,
                    raft_io_recv_cb recv)
{
    struct seam *seam = seam_of(io);

    seam->tick = tick;
    seam->recv = recv;
    return seam->original.start(io, period_ms, on_tick, seam_on_recv);
}

void seam_wrap(struct seam *seam)
{
    struct raft_io *io = seam->io;

    seam->original = *io;
    io->load = on_load;
    io->start = on_start;
    io->set_term = on_set_term;
    io->set_vote = on_set_vote;
    io->truncate = on_truncate;
    io->append = on_append;
    io->snapshot_put = on_snapshot_put;
    io->snapshot_get = on_snapshot_get;
    io->send = seam_on_send;
}
