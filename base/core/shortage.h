/* Works out which process limit made an allocation or a thread creation fail. The system only
 * reports ENOMEM or EAGAIN, without naming the limit.
 *
 * Any thread may call these functions. They allocate nothing. */
#ifndef HOLDFAST_BASE_SHORTAGE_H
#define HOLDFAST_BASE_SHORTAGE_H

#include <stdint.h>

/* The cause and the remedy, to follow a colon in a message. */
struct shortage {
    char text[200];
};

/* The soft limit of @resource, such as RLIMIT_DATA; UINT64_MAX if it is unlimited. */
uint64_t shortage_limit(int resource);

/* Explain why an allocation or a mapping has just failed. */
struct shortage shortage_of_memory(void);

/* Explain why creating a thread has just failed. */
struct shortage shortage_of_threads(void);

/* Make shortage_exit() report through @cb, which must not allocate, instead of writing a plain line
 * to standard error. Call it before other threads start. */
typedef void (*shortage_report_cb)(const char *failure, const char *cause);
void shortage_report_to(shortage_report_cb cb);

/* Report @failure, which was caused by a lack of memory, and exit with status 1. */
__attribute__((noreturn, cold)) void shortage_exit(const char *failure);

#endif
