/* With these, the C library's headers would rename pwrite to pwrite64. Both are defined here. */
#undef _FILE_OFFSET_BITS
#undef _TIME_BITS

#include "storage/kv/flush/paced_writes.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/os/files.h"
#include "base/os/interposed.h"

/* At most 130 MB/s. A piece takes about as long as a write to the log may wait unnoticed. */
#define PIECE_BYTES (256u << 10)
#define REST_NS     2000000
/* Without rests, and enough to keep a disk busy. */
#define URGENT_PIECE_BYTES (1u << 20)

typedef ssize_t pwrite_fn(int fd, const void *bytes, size_t size, off_t offset);
typedef ssize_t writev_fn(int fd, const struct iovec *pieces, int n);

static _Thread_local const atomic_bool *urgent; /* NULL: this thread is not paced. */
static _Thread_local size_t n_written;          /* Of the current piece. */

void paced_writes_begin(const atomic_bool *is_urgent)
{
    urgent = is_urgent;
    n_written = 0;
}

void paced_writes_end(void)
{
    urgent = NULL;
}

/* Gives what the write is to return: it fails if the disk has failed with an earlier piece. */
static ssize_t pace(int fd, ssize_t written)
{
    static const struct timespec rest = {.tv_nsec = REST_NS};

    if (urgent == NULL || written <= 0) {
        return written;
    }
    n_written += (size_t)written;
    if (n_written < (atomic_load(urgent) ? URGENT_PIECE_BYTES : PIECE_BYTES)) {
        return written;
    }
    n_written = 0;
    if (!files_sync_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE)) {
        return -1;
    }
    if (!atomic_load(urgent)) {
        (void)nanosleep(&rest, NULL); /* A shorter one does no harm. */
    }
    return written;
}

/* Weak, as tests define their own ones, which make writes fail. */
__attribute__((weak)) ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    static interposed_fn *_Atomic found;
    pwrite_fn *original = (pwrite_fn *)interposed_original(&found, "pwrite");

    return pace(fd, original(fd, bytes, size, offset));
}

#ifdef __GLIBC__
/* What an LMDB calls that was compiled with _FILE_OFFSET_BITS=64. */
__attribute__((weak)) ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset)
{
    static interposed_fn *_Atomic found;
    pwrite_fn *original = (pwrite_fn *)interposed_original(&found, "pwrite64");

    return pace(fd, original(fd, bytes, size, offset));
}
#endif

__attribute__((weak)) ssize_t writev(int fd, const struct iovec *pieces, int n)
{
    static interposed_fn *_Atomic found;
    writev_fn *original = (writev_fn *)interposed_original(&found, "writev");

    return pace(fd, original(fd, pieces, n));
}
