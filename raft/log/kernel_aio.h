/* Checks for Linux asynchronous I/O, which libraft needs to write the log. Any thread. */
#ifndef HOLDFAST_RAFT_LOG_KERNEL_AIO_H
#define HOLDFAST_RAFT_LOG_KERNEL_AIO_H

#include "base/core/error.h"

/* STATUS_IO: the system lacks or forbids it.
 *
 * Call this before opening the state. CPU emulators lack AIO, and QEMU allocates tens of gigabytes
 * to track the pages of the state's map. */
MUST_USE enum status kernel_aio_check(struct error *error);

#endif
