/* A stub transport, for using libraft's disk I/O without a network. It accepts no connections,
 * and every attempt to connect fails. */
#ifndef HOLDFAST_RAFT_NOWHERE_H
#define HOLDFAST_RAFT_NOWHERE_H

#include <raft/uv.h>

struct raft_uv_transport nowhere_transport(void);

#endif
