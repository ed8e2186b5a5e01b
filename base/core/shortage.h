/* Which limit of the process made an allocation or the start of a thread fail. The system reports
 * only ENOMEM or EAGAIN, whichever limit it was.
 *
 * Any thread. These functions allocate nothing. */
#ifndef HOLDFAST_BASE_SHORTAGE_H
#define HOLDFAST_BASE_SHORTAGE_H

#include <stdint.h>

/* The cause and the remedy, to follow a colon in a message. */
struct shortage {
    char text[200];
};

/* The soft limit of a resource of getrlimit(), such as RLIMIT_DATA; UINT64_MAX: none. */
uint64_t shortage_limit(int resource);

/* An allocation or a mapping has just failed. */
struct shortage shortage_of_memory(void);

/* A thread could not be started just now. */
struct shortage shortage_of_threads(void);

/* Make shortage_exit() report through @cb, which must not allocate, instead of writing a plain line
 * to standard error. Call it before other threads start. */
typedef void (*shortage_report_cb)(const char *failure, const char *cause);
void shortage_report_to(shortage_report_cb cb);

/* Report @failure, which a lack of memory has caused, and exit with status 1. */
__attribute__((noreturn, cold)) void shortage_exit(const char *failure);

#endif
