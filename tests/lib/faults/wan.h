/* Controls bench-wan, which adds delay, a bandwidth limit and loss between nodes. Its commands are
 * described in tools/compare/wan/main.c. It exits with the test.
 *
 * Main thread only: any error fails the test. */
#ifndef HOLDFAST_TESTS_WAN_H
#define HOLDFAST_TESTS_WAN_H

#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

struct wan {
    /* Private. */
    pid_t pid; /* 0: not started. */
    FILE *socket;
};

/* The program is the one that HOLDFAST_WAN names, or the one in this build directory. */
void wan_start(struct wan *wan);

/* Execute a command, and return the number in its response. */
uint64_t wan_command(struct wan *wan, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Does nothing to a zeroed struct. */
void wan_stop(struct wan *wan);

#endif
