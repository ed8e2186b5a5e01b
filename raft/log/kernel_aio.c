#include "raft/log/kernel_aio.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum status kernel_aio_check(struct error *error)
{
    /* Probe with invalid arguments, which a kernel with AIO rejects with EINVAL. Creating and
     * destroying a real context would delay each start by tens of milliseconds. */
    aio_context_t context = 1;

    if (syscall(SYS_io_setup, 0L, &context) == 0 || errno == EINVAL) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_IO,
                     "the log needs Linux asynchronous I/O (AIO), which is not available "
                     "(io_setup: %s): under CPU emulation, use a build for this machine's "
                     "processor; otherwise, check the seccomp profile and the kernel's CONFIG_AIO",
                     strerror(errno));
}
