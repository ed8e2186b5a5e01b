/* What this process uses of its machine, and may use. Any thread: the system tells it without
 * looking at a disk. */
#ifndef HOLDFAST_BASE_USAGE_H
#define HOLDFAST_BASE_USAGE_H

#include <stdint.h>

/* Of memory, without files that are mapped; 0: the system does not say. */
uint64_t usage_memory_bytes(void);

/* What it may come to before the system ends the process: the lowest limit of its control groups
 * (cgroups of version 2 or 1), or the memory of the machine. @root: where /proc and /sys are; "".
 */
uint64_t usage_memory_limit_bytes(const char *root);
/* One more limit, for a group that the process cannot see; 0: none. Before threads start. */
void usage_configure_memory_limit(uint64_t bytes);

/* Processor time of all its threads. */
uint64_t usage_processor_ns(void);

/* Page faults of the calling thread that waited for a disk. */
uint64_t usage_thread_major_faults(void);

/* Files, sockets and the like that are open. Takes longer the more there are. */
unsigned usage_descriptors(void);

#endif
