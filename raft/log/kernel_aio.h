/* Checks for Linux asynchronous I/O, which libraft needs to write the log. Thread-safe. */
#ifndef HOLDFAST_RAFT_LOG_KERNEL_AIO_H
#define HOLDFAST_RAFT_LOG_KERNEL_AIO_H

#include "base/core/error.h"

/* Returns STATUS_IO if the system lacks or forbids AIO.
 *
 * Call this before opening the state, to fail early under CPU emulators. They lack AIO, and QEMU
 * would first allocate tens of gigabytes to track the pages of the state's memory map. */
MUST_USE enum status kernel_aio_check(struct error *error);

#endif
