/* A transport for libraft's disk when there is no network: nobody connects, and nobody is there. */
#ifndef HOLDFAST_RAFT_NOWHERE_H
#define HOLDFAST_RAFT_NOWHERE_H

#include <raft/uv.h>

struct raft_uv_transport nowhere_transport(void);

#endif
