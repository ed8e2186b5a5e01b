#include "tests/lib/api/plain_events.h"

#include "api/dispatch/event_compressor.h"

static bool skips_compression;

bool __real_event_compressor_run(struct event_compressor *compressor, struct command *command,
                                 struct arena *arena);
bool __wrap_event_compressor_run(struct event_compressor *compressor, struct command *command,
                                 struct arena *arena);

bool __wrap_event_compressor_run(struct event_compressor *compressor, struct command *command,
                                 struct arena *arena)
{
    return !skips_compression && __real_event_compressor_run(compressor, command, arena);
}

void plain_events_set(bool are_plain)
{
    skips_compression = are_plain;
}
