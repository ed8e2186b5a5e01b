/* Leases (timekeeper.h): this node tells the leader which were renewed here; the leader proposes
 * the end of those that were not, and whatever else is due.
 *
 * A poll that is answered is good for the whole lease:
 * - The leader hears of it before the read that confirms it.
 * - If the end of the lease is in the log by then, that read waits for it. The poll sees the end,
 *   and takes the lease up again. */
#include <stdlib.h>
#include <string.h>

#include "base/core/wire.h"
#include "raft/agreement/agreement_private.h"

/* Renewals that are kept while the leader cannot be told: longer, and another one leads, who gives
 * each lease its full time. */
#define MAX_UNTOLD_BYTES (1u << 20)
/* What was told so long ago, or twice as long, a new leader need not hear. */
#define LATE_MS 5000u
/* Of one renewal, and of those in one frame. */
#define EPOCH_BYTES sizeof(uint64_t)
#define PIECE_BYTES (1u << 20)

static int compare_epochs(const void *a, const void *b)
{
    return memcmp(a, b, EPOCH_BYTES);
}

/* Keep one renewal of each lease. @epochs is not empty. */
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

/* Somebody else may have led already when they were sent, or the connection broke, and they are
 * answered for all that. */
static void tell_again(struct agreement *agreement)
{
    uint64_t connection = roster_leader_connection(&agreement->roster, &agreement->view);

    if (agreement->view.term != agreement->told_term || connection != agreement->told_connection) {
        agreement->told_term = agreement->view.term;
        agreement->told_connection = connection;
        for (size_t i = 0; i < 2; i++) {
            buffer_append_slice(&agreement->untold_leases,
                                buffer_slice(&agreement->told_leases[i]));
            buffer_clear(&agreement->told_leases[i]);
        }
        /* They count as newly told, so none of them expires while connections keep breaking. */
        if (agreement->untold_leases.size > MAX_UNTOLD_BYTES) {
            remove_repeats(&agreement->untold_leases);
        }
    }
}

static void note_told(struct agreement *agreement)
{
    struct buffer *told = agreement->told_leases;

    if (agreement->now_ms - agreement->told_since_ms > LATE_MS) {
        struct buffer oldest = told[1];

        told[1] = told[0];
        told[0] = oldest;
        buffer_clear(&told[0]);
        agreement->told_since_ms = agreement->now_ms;
    }
    buffer_append_slice(&told[0], buffer_slice(&agreement->untold_leases));
    buffer_clear(&agreement->untold_leases);
}

/* False: there is no connection to the leader. */
static bool send_renewals(struct agreement *agreement, struct slice epochs)
{
    struct frame frame = {.type = FRAME_LEASES};

    while (epochs.size > 0) {
        frame.leases.epochs =
            slice_of(epochs.data, epochs.size < PIECE_BYTES ? epochs.size : PIECE_BYTES);
        epochs = slice_from(epochs, frame.leases.epochs.size);
        if (agreement->view.state == SEAM_LEADER) {
            agreement_on_leases(agreement, &frame.leases);
        } else if (!agreement->options.send(agreement->options.data, agreement->view.leader_id,
                                            &frame)) {
            return false;
        }
    }
    return true;
}

static void tell_leader(struct agreement *agreement)
{
    struct buffer *untold = &agreement->untold_leases;

    if (!roster_reaches_leader(&agreement->roster, &agreement->view)) {
        return;
    }
    tell_again(agreement);
    if (untold->size > 0 && send_renewals(agreement, buffer_slice(untold))) {
        note_told(agreement);
    }
}

static void propose_due(struct agreement *agreement)
{
    struct buffer command = BUFFER_EMPTY;

    if (!agreement->proposer.has_begun || agreement->is_closing) {
        return;
    }
    if (agreement->options.take_due(agreement->options.data, &command)) {
        agreement->due_sequence = agreement_propose_encoded(agreement, buffer_slice(&command));
    }
    buffer_close(&command);
}

void agreement_flush_leases(struct agreement *agreement)
{
    if (agreement->options.take_due == NULL) {
        return;
    }
    agreement->options.take_renewals(agreement->options.data, &agreement->untold_leases);
    tell_leader(agreement);
    if (agreement->untold_leases.size > MAX_UNTOLD_BYTES) {
        buffer_clear(&agreement->untold_leases);
    }
    if (agreement->view.state == SEAM_LEADER) {
        propose_due(agreement);
    }
}

void agreement_on_leases(struct agreement *agreement, const struct frame_leases *leases)
{
    struct wire_reader reader = wire_reader_of(leases->epochs);

    while (agreement->options.take_due != NULL && reader.rest.size > 0 && !reader.failed) {
        uint64_t epochs[64];
        uint32_t n = 0;

        while (n < 64 && reader.rest.size > 0 && !reader.failed) {
            epochs[n++] = wire_get_u64(&reader);
        }
        if (agreement->options.renewed_leases(agreement->options.data, epochs, n)) {
            agreement->awaited_sequence = agreement->due_sequence;
        }
    }
}

bool agreement_awaits_leases(struct agreement *agreement)
{
    const struct pending_bundle *bundle;

    if (agreement->awaited_sequence != 0) {
        bundle = batch_find(&agreement->batch, agreement->awaited_sequence);
        if (bundle == NULL || bundle->sequence != agreement->awaited_sequence) {
            agreement->awaited_sequence = 0;
        }
    }
    return agreement->awaited_sequence != 0;
}
