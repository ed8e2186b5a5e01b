/* Shared by state_sender.c (connections, snapshots, the journal) and state_sender_archive.c. */
#ifndef HOLDFAST_RAFT_STATE_SENDER_PRIVATE_H
#define HOLDFAST_RAFT_STATE_SENDER_PRIVATE_H

#include "base/core/pace.h"
#include "raft/recovery/state_sender.h"

/* Transitions: NONE -> CHOOSING -> PIECES, or NONE -> STEPS_DUE <-> STEPS_SENT; any -> NONE. */
enum feed_stage {
    FEED_STAGE_NONE,
    FEED_STAGE_CHOOSING,
    FEED_STAGE_PIECES,
    FEED_STAGE_STEPS_DUE,
    FEED_STAGE_STEPS_SENT,
};

/* A connected member that requests the state or log entries from this node. */
struct guest {
    struct link link;
    struct state_sender *sender;
    struct channel *channel; /* NULL once closed; the snapshot request may still be pending. */
    uint64_t peer;
    uint64_t active_ms;
    struct image_spool_request request;
    bool is_waiting; /* The snapshot request is pending. */
    struct image_spool *spool;
    unsigned n_pulls;
    uint64_t pulls[LIMIT_STATE_PULLS];
    struct buffer piece; /* The contents of the piece pulls[0]. */
    size_t sent;         /* Bytes of that piece that were already sent. */

    struct feed *feed;
    enum feed_stage feed_stage;
    uint64_t feed_index; /* The feed's next log entries follow this index. */

    bool wants_reports; /* The receiver has asked for progress reports (FRAME_STATE_WATCH). */
    uint64_t reported_ms;
    uint64_t spool_progress; /* The last value of image_spools_progress(). */
};

struct state_sender {
    struct state_sender_options options;
    uv_timer_t timer;
    struct queue guests;
    unsigned n_guests;
    struct pace pace;
    uint64_t bytes;
    struct state_failure failure;
    void (*closed)(void *data);
    void *closed_data;
};

/* state_sender.c */

void state_sender_answer(struct guest *guest, const struct frame *frame);
/* Call while a response is being prepared, so that neither side times out. */
void state_sender_report_work(struct guest *guest);

/* state_sender_archive.c */

/* Handle a request for a full backup, or for the log entries after @after. The response is sent
 * immediately, or from a later state_sender_poll_feed(). */
void state_sender_find_backup(struct guest *guest, const struct frame_state_ask *ask);
void state_sender_find_steps(struct guest *guest, uint64_t after);
void state_sender_poll_feed(struct guest *guest);
/* Read the backup's next piece into guest->piece. Returns STATUS_BUSY if no piece is ready, and
 * STATUS_NOT_FOUND if the backup cannot be read. */
MUST_USE enum status state_sender_backup_piece(struct guest *guest, struct error *error);
void state_sender_stop_feed(struct guest *guest);

#endif
