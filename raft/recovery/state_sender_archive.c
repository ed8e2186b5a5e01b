/* Serves a state transfer from this node's archive. A request starts a feed (a background reader),
 * which the sender's timer polls until the response is ready. */
#include <inttypes.h>

#include "base/os/log.h"
#include "raft/model/member_name.h"
#include "raft/recovery/state_sender_private.h"
#include "storage/machine/catch_up.h"

void state_sender_stop_feed(struct guest *guest)
{
    feed_stop(guest->feed);
    guest->feed = NULL;
    guest->feed_stage = FEED_STAGE_NONE;
}

static enum status start_feed(struct guest *guest, struct feed_request *request,
                              struct error *error)
{
    const struct state_sender_options *options = &guest->sender->options;
    struct feeds *feeds = options->feeds(options->data);

    state_sender_stop_feed(guest);
    if (feeds == NULL) {
        return error_set(error, STATUS_NOT_FOUND, "it has no archive");
    }
    memcpy(request->cluster_id, options->cluster_id, sizeof request->cluster_id);
    request->node_id = options->node_id;
    return feed_start(feeds, request, &guest->feed, error);
}

/* --- Full backups --- */

static void refuse_backup(struct guest *guest, const struct error *error)
{
    const struct frame frame = {
        .type = FRAME_STATE_OFFER,
        .state_offer = {.status = STATUS_NOT_FOUND, .reason = slice_of_string(error->text)},
    };

    state_sender_stop_feed(guest);
    state_sender_answer(guest, &frame);
}

void state_sender_find_backup(struct guest *guest, const struct frame_state_ask *ask)
{
    static const enum feed_kind kinds[] = {
        [BACKUP_RECENT] = FEED_RECENT_BACKUP,
        [BACKUP_ANY] = FEED_ANY_BACKUP,
        [BACKUP_BEGUN] = FEED_BEGUN_BACKUP,
    };
    struct feed_request request = {.kind = kinds[ask->backup],
                                   .after = ask->own_index,
                                   .begun_index = ask->index,
                                   .begun_bytes = ask->bytes};
    struct error error;

    if (start_feed(guest, &request, &error) == STATUS_OK) {
        guest->feed_stage = FEED_STAGE_CHOOSING;
    } else {
        refuse_backup(guest, &error);
    }
}

static void offer_backup(struct guest *guest)
{
    struct frame frame = {.type = FRAME_STATE_OFFER, .state_offer.pieces = FRAME_BACKUP_PIECES};
    struct feed_backup backup;
    struct error error;
    enum status status = feed_backup(guest->feed, &backup, &error);

    if (status == STATUS_BUSY) {
        state_sender_report_work(guest);
        return;
    }
    if (status != STATUS_OK) {
        refuse_backup(guest, &error);
        return;
    }
    log_info("state", "sending a full backup to a member peer=%s index=%" PRIu64,
             MEMBER_NAME(guest->peer), backup.facts.state.applied_index);
    frame.state_offer.index = backup.facts.state.applied_index;
    memcpy(frame.state_offer.sum, backup.facts.state.hash, sizeof frame.state_offer.sum);
    frame.state_offer.bytes = backup.image_bytes;
    guest->feed_stage = FEED_STAGE_PIECES;
    state_sender_answer(guest, &frame);
}

enum status state_sender_backup_piece(struct guest *guest, struct error *error)
{
    enum status status = feed_take(guest->feed, &guest->piece, error);

    if (status == STATUS_BUSY) {
        state_sender_report_work(guest);
    }
    /* Ignore requests past the last piece: the receiver does not know how many pieces there are. */
    return status == STATUS_END ? STATUS_BUSY : status;
}

/* --- Log entries from incremental backups --- */

static void refuse_steps(struct guest *guest, const struct error *error)
{
    const struct frame frame = {.type = FRAME_STEPS,
                                .steps = {.after = guest->feed_index,
                                          .status = STATUS_NOT_FOUND,
                                          .reason = slice_of_string(error->text)}};

    state_sender_stop_feed(guest);
    state_sender_answer(guest, &frame);
}

void state_sender_find_steps(struct guest *guest, uint64_t after)
{
    struct feed_request request = {
        .kind = FEED_STEPS, .after = after, .batch_bytes = FRAME_STEPS_BYTES};
    bool continues = guest->feed_stage == FEED_STAGE_STEPS_SENT && guest->feed_index == after;
    struct error error;

    guest->feed_index = after;
    if (continues || start_feed(guest, &request, &error) == STATUS_OK) {
        guest->feed_stage = FEED_STAGE_STEPS_DUE;
    } else {
        refuse_steps(guest, &error);
    }
}

static void send_steps(struct guest *guest, struct slice steps)
{
    struct frame frame = {.type = FRAME_STEPS,
                          .steps = {.after = guest->feed_index, .steps = steps}};
    struct journal_statistics journal;
    struct error error;

    if (catch_up_check(steps, frame.steps.after, &guest->feed_index, &error) != STATUS_OK) {
        refuse_steps(guest, &error);
        return;
    }
    /* Always report that more entries follow, because the archive may lag behind this node. Only a
     * response from the journal can report the end. */
    journal_statistics(guest->sender->options.journal, &journal);
    frame.steps.last_index =
        journal.last_index > guest->feed_index ? journal.last_index : guest->feed_index + 1;
    guest->feed_stage = FEED_STAGE_STEPS_SENT;
    guest->sender->bytes += steps.size;
    state_sender_answer(guest, &frame);
}

static void poll_steps(struct guest *guest)
{
    struct buffer steps = BUFFER_EMPTY;
    struct error error;
    enum status status = feed_take(guest->feed, &steps, &error);

    if (status == STATUS_OK) {
        send_steps(guest, buffer_slice(&steps));
    } else if (status == STATUS_BUSY) {
        state_sender_report_work(guest);
    } else if (status == STATUS_END) {
        /* Start a new feed: the chain may have grown or been merged. This cannot loop, because a
         * feed that finds no entry fails. */
        state_sender_find_steps(guest, guest->feed_index);
    } else {
        refuse_steps(guest, &error);
    }
    buffer_close(&steps);
}

void state_sender_poll_feed(struct guest *guest)
{
    if (guest->feed_stage == FEED_STAGE_CHOOSING) {
        offer_backup(guest);
    } else if (guest->feed_stage == FEED_STAGE_STEPS_DUE) {
        poll_steps(guest);
    }
}
