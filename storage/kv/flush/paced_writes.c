/* This file defines both pwrite() and pwrite64(), so keep libc's headers from renaming the
 * first. */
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

/* Sleeping 2 ms after each 256 KiB chunk caps writes at 130 MB/s. A chunk is small enough not to
 * delay a Raft log write noticeably. */
#define PIECE_BYTES (256u << 10)
#define REST_NS     2000000
/* Chunk size for urgent flushes, which do not sleep. Large enough to keep a disk busy. */
#define URGENT_PIECE_BYTES (1u << 20)

typedef ssize_t pwrite_fn(int fd, const void *bytes, size_t size, off_t offset);
typedef ssize_t writev_fn(int fd, const struct iovec *pieces, int n);

static _Thread_local const atomic_bool *urgent; /* NULL if this thread is not paced. */
static _Thread_local size_t n_written;          /* Bytes in the current chunk so far. */

void paced_writes_begin(const atomic_bool *is_urgent)
{
    urgent = is_urgent;
    n_written = 0;
}

void paced_writes_end(void)
{
    urgent = NULL;
}

/* After each full chunk, start its writeback and, unless urgent, sleep. Returns @written, or -1 if
 * writeback fails, which may be due to an earlier chunk. */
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
        (void)nanosleep(&rest, NULL); /* An interrupted sleep is harmless. */
    }
    return written;
}

/* These symbols are weak, so that tests can override them to inject write errors. */
__attribute__((weak)) ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    static interposed_fn *_Atomic found;
    pwrite_fn *original = (pwrite_fn *)interposed_original(&found, "pwrite");

    return pace(fd, original(fd, bytes, size, offset));
}

#ifdef __GLIBC__
/* LMDB calls this variant if it was compiled with _FILE_OFFSET_BITS=64. */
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
