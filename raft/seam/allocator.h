/* Makes libraft use this program's allocator (base/core/memory.h), which exits with a message
 * when memory runs out. libraft's own handling of a failed allocation can crash. */
#ifndef HOLDFAST_RAFT_ALLOCATOR_H
#define HOLDFAST_RAFT_ALLOCATOR_H

/* Must be called before other threads start. */
void allocator_install(void);

#endif
