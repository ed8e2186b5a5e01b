/* Resource usage and limits of this process. Callable from any thread; no disk I/O. */
#ifndef HOLDFAST_BASE_USAGE_H
#define HOLDFAST_BASE_USAGE_H

#include <stdint.h>

/* Resident memory, excluding mapped files; 0 if it is unknown. */
uint64_t usage_memory_bytes(void);

/* The memory that the process may use: the lowest of its cgroup limits (v1 or v2), the
 * configured limit and physical memory. @root is prepended to /proc and /sys; pass "" except in
 * tests. */
uint64_t usage_memory_limit_bytes(const char *root);
/* Set the configured memory limit, or 0 for none. It is meant for a cgroup limit that the
 * process cannot see. Call before threads start. */
void usage_configure_memory_limit(uint64_t bytes);

/* CPU time used by all threads of the process. */
uint64_t usage_processor_ns(void);

/* Page faults of the calling thread that waited for a disk. */
uint64_t usage_thread_major_faults(void);
/* Bytes that the calling thread has requested from disks, including prefetched ones. */
uint64_t usage_thread_read_bytes(void);

/* The number of open file descriptors. Takes time proportional to that number. */
unsigned usage_descriptors(void);

#endif
