/* Compresses the data of the events in a command before it is sent to the leader.
 *
 * The log, the journal and the state then hold the same frames (storage/state/event_frames.h) on
 * every node. Clients never send or receive a frame. One compressor per api thread. */
#ifndef HOLDFAST_API_EVENT_COMPRESSOR_H
#define HOLDFAST_API_EVENT_COMPRESSOR_H

#include "api/http/arena.h"
#include "storage/schema/command.h"

/* Data of up to this size stays plain. So does data that shrinks by less than an eighth. */
#define EVENT_COMPRESSOR_PLAIN_BYTES 512u

/* A zeroed struct is ready; it allocates when it is first used. */
struct event_compressor {
    /* Private. */
    struct ZSTD_CCtx_s *zstd;
};

/* Replace the data of the events in @command by frames, which are allocated in @arena. True if any
 * was replaced: the command then needs FEATURE_LEVEL_COMPRESSED_EVENTS, and its encoding is
 * shorter. */
bool event_compressor_run(struct event_compressor *compressor, struct command *command,
                          struct arena *arena);

/* The same for one event. False: it stays as it is. */
bool event_compressor_run_one(struct event_compressor *compressor, struct new_event *event,
                              struct arena *arena);

void event_compressor_close(struct event_compressor *compressor);

#endif
