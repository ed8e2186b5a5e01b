/* The read-only memory of the program and its libraries: their code and their constants.
 *
 * After segments_load(), any thread and any signal handler may use it. */
#ifndef HOLDFAST_DAEMON_SENTRY_SEGMENTS_H
#define HOLDFAST_DAEMON_SENTRY_SEGMENTS_H

#include <stdint.h>

struct segment {
    uintptr_t start;
    uintptr_t end;
    uintptr_t base;     /* Subtract it from an address to get the offset for addr2line. */
    const char *module; /* The name of the file, without its directory. */
};

/* Call it before other threads start. Libraries that are loaded later stay unknown. */
void segments_load(void);

/* NULL if @address is in none of them. */
const struct segment *segments_find(uintptr_t address);

#endif
