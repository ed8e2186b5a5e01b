#include "raft/protocols/renewals.h"

#include <stdlib.h>
#include <string.h>

#include "base/core/wire.h"

/* When unsent renewals exceed this size, they are dropped ABANDONED_MS later. The polls that
 * made them have long failed by then (LIMIT_NO_LEADER_WAIT_MS, LIMIT_OUTCOME_WAIT_MS). */
#define MAX_UNTOLD_BYTES (1u << 20)
#define ABANDONED_MS     30000U
/* Sent renewals are kept at least this long, so that they can be resent to a new leader. */
#define LATE_MS 5000u
/* The size of one renewal, and the maximum size of the renewals in one frame. */
#define EPOCH_BYTES sizeof(uint64_t)
#define PIECE_BYTES (1u << 20)

static int compare_epochs(const void *a, const void *b)
{
    return memcmp(a, b, EPOCH_BYTES);
}

/* Sort @epochs and remove duplicates. @epochs must not be empty. */
static void remove_repeats(struct buffer *epochs)
{
    size_t kept = EPOCH_BYTES;

    qsort(epochs->data, epochs->size / EPOCH_BYTES, EPOCH_BYTES, compare_epochs);
    for (size_t at = EPOCH_BYTES; at < epochs->size; at += EPOCH_BYTES) {
        if (compare_epochs(epochs->data + at, epochs->data + kept - EPOCH_BYTES) != 0) {
            memmove(epochs->data + kept, epochs->data + at, EPOCH_BYTES);
            kept += EPOCH_BYTES;
        }
    }
    epochs->size = kept;
}

/* Queue the recent renewals again after a change of term or connection. They may have been lost,
 * or sent to a deposed leader, yet their polls can still succeed. */
static void tell_again(struct renewals *renewals, const struct renewals_view *view)
{
    if (view->term != renewals->told_term || view->connection != renewals->told_connection) {
        renewals->told_term = view->term;
        renewals->told_connection = view->connection;
        for (size_t i = 0; i < 2; i++) {
            buffer_append_slice(&renewals->untold, buffer_slice(&renewals->told[i]));
            buffer_clear(&renewals->told[i]);
        }
        /* Remove duplicates from a large queue. Resent renewals count as new and never age out,
         * so they would pile up while connections keep breaking. */
        if (renewals->untold.size > MAX_UNTOLD_BYTES) {
            remove_repeats(&renewals->untold);
            /* Sorting has mixed old and new renewals, so drop_abandoned() must start over. */
            renewals->marked_bytes = 0;
        }
    }
}

static void note_told(struct renewals *renewals, uint64_t now_ms)
{
    struct buffer *told = renewals->told;

    if (now_ms - renewals->told_since_ms > LATE_MS) {
        struct buffer oldest = told[1];

        told[1] = told[0];
        told[0] = oldest;
        buffer_clear(&told[0]);
        renewals->told_since_ms = now_ms;
    }
    buffer_append_slice(&told[0], buffer_slice(&renewals->untold));
    buffer_clear(&renewals->untold);
    renewals->marked_bytes = 0;
}

/* Drop old unsent renewals, to limit the memory of a node that cannot reach a leader. Recent
 * ones must stay, because their polls can still succeed. */
static void drop_abandoned(struct renewals *renewals, uint64_t now_ms)
{
    struct buffer *untold = &renewals->untold;

    if (renewals->marked_bytes > 0 && now_ms - renewals->marked_ms > ABANDONED_MS) {
        buffer_consume(untold, renewals->marked_bytes);
        renewals->marked_bytes = 0;
    }
    if (renewals->marked_bytes == 0 && untold->size > MAX_UNTOLD_BYTES) {
        renewals->marked_bytes = untold->size;
        renewals->marked_ms = now_ms;
    }
}

/* Returns false if there is no connection to the leader. */
static bool send_renewals(struct renewals *renewals, const struct renewals_view *view,
                          struct slice epochs)
{
    struct frame frame = {.type = FRAME_LEASES};

    while (epochs.size > 0) {
        frame.leases.epochs =
            slice_of(epochs.data, epochs.size < PIECE_BYTES ? epochs.size : PIECE_BYTES);
        epochs = slice_from(epochs, frame.leases.epochs.size);
        if (view->is_leader) {
            renewals_hear(renewals, &frame.leases);
        } else if (!renewals->options.send(renewals->options.data, view->leader_id, &frame)) {
            return false;
        }
    }
    return true;
}

void renewals_init(struct renewals *renewals, const struct renewals_options *options)
{
    *renewals = (struct renewals){.options = *options};
}

bool renewals_flush(struct renewals *renewals, const struct renewals_view *view, uint64_t now_ms)
{
    struct buffer *untold = &renewals->untold;
    bool is_told = false;

    renewals->options.take(renewals->options.data, untold);
    if (view->reaches_leader) {
        tell_again(renewals, view);
        if (untold->size > 0 && send_renewals(renewals, view, buffer_slice(untold))) {
            note_told(renewals, now_ms);
        }
        is_told = untold->size == 0;
    }
    drop_abandoned(renewals, now_ms);
    return is_told;
}

void renewals_hear(struct renewals *renewals, const struct frame_leases *leases)
{
    struct wire_reader reader = wire_reader_of(leases->epochs);

    while (reader.rest.size > 0 && !reader.failed) {
        uint64_t epochs[64];
        uint32_t n = 0;

        while (n < 64 && reader.rest.size > 0 && !reader.failed) {
            epochs[n++] = wire_get_u64(&reader);
        }
        if (renewals->options.renewed(renewals->options.data, epochs, n)) {
            renewals->awaited_sequence = renewals->due_sequence;
        }
    }
}

void renewals_proposed_due(struct renewals *renewals, uint64_t sequence)
{
    renewals->due_sequence = sequence;
}

uint64_t renewals_awaited_bundle(const struct renewals *renewals)
{
    return renewals->awaited_sequence;
}

void renewals_close(struct renewals *renewals)
{
    buffer_close(&renewals->untold);
    buffer_close(&renewals->told[0]);
    buffer_close(&renewals->told[1]);
}
