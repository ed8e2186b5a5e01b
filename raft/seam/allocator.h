/* Makes libraft allocate as the rest of the program does (base/core/memory.h): a failure ends the
 * process with a message. libraft's own handling of a failed allocation can crash. */
#ifndef HOLDFAST_RAFT_ALLOCATOR_H
#define HOLDFAST_RAFT_ALLOCATOR_H

/* Call it before other threads start. */
void allocator_install(void);

#endif
