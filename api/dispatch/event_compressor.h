/* Compresses the data of the events in a command before it is sent to the leader.
 *
 * The log, journal and state of all nodes then hold the same zstd frames; see
 * storage/state/event_frames.h. Reads return the original data. One compressor per api thread. */
#ifndef HOLDFAST_API_EVENT_COMPRESSOR_H
#define HOLDFAST_API_EVENT_COMPRESSOR_H

#include "api/http/arena.h"
#include "storage/schema/command.h"

/* Data up to this size is not compressed, nor is data that would shrink by less than an eighth. */
#define EVENT_COMPRESSOR_PLAIN_BYTES 512u

/* A zeroed struct is ready for use. The zstd context is allocated on first use. */
struct event_compressor {
    /* Private. */
    struct ZSTD_CCtx_s *zstd;
};

/* Replace the event data in @command with zstd frames, allocated in @arena. Returns true if any
 * was replaced: the command is then smaller. */
bool event_compressor_run(struct event_compressor *compressor, struct command *command,
                          struct arena *arena);

/* Like event_compressor_run(), for one event. Returns false if the event is left unchanged. */
bool event_compressor_run_one(struct event_compressor *compressor, struct new_event *event,
                              struct arena *arena);

void event_compressor_close(struct event_compressor *compressor);

#endif
