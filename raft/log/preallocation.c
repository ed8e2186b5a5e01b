/* With these, the C library's headers would rename posix_fallocate. Both names are defined here. */
#undef _FILE_OFFSET_BITS
#undef _TIME_BITS

#include "raft/log/preallocation.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/interposed.h"

#define PIECE_BYTES (128u << 10)
#define REST_MS     4u
#define AT_START    2u    /* Segments that a start waits for (libraft's uv_prepare.c). */
#define DISK_BLOCK  4096u /* What O_DIRECT wants memory to be aligned to, at most. */

typedef int allocate_fn(int fd, off_t offset, off_t size);

static atomic_size_t segment_size; /* 0: fill nothing. */
static atomic_size_t used_bytes;   /* By the log, since the latest segment was begun. */
static atomic_uint n_filled;
static atomic_int last_error; /* An errno, or 0. */

void preallocation_fill(size_t segment_bytes)
{
    atomic_store(&n_filled, 0);
    atomic_store(&segment_size, segment_bytes);
}

void preallocation_note_used(size_t bytes)
{
    atomic_fetch_add(&used_bytes, bytes);
}

static bool is_empty(int fd)
{
    struct stat facts;

    return fstat(fd, &facts) == 0 && facts.st_size == 0;
}

static bool is_segment(int fd, off_t offset, off_t size)
{
    return offset == 0 && size > 0 && (size_t)size == atomic_load(&segment_size) && is_empty(fd);
}

/* Zeros come at least twice as fast as entries, so that a reserve that was used is made up for. */
static bool may_rest(size_t written)
{
    return atomic_load(&n_filled) >= AT_START && written > 2 * atomic_load(&used_bytes);
}

/* An errno, or 0. */
static int write_zeros(int fd, size_t size)
{
    static _Alignas(DISK_BLOCK) const uint8_t zeros[PIECE_BYTES];
    size_t written = 0;

    while (written < size) {
        size_t left = size - written;
        ssize_t n = pwrite(fd, zeros, left < sizeof zeros ? left : sizeof zeros, (off_t)written);

        if (n < 0 && errno != EINTR) {
            return errno;
        }
        written += n > 0 ? (size_t)n : 0;
        if (may_rest(written)) {
            clock_sleep_ms(REST_MS);
        }
    }
    return fdatasync(fd) == 0 ? 0 : errno;
}

/* Past the page cache, where that is possible: it would hold zeros that nobody reads. Some file
 * systems take the flag, and refuse the write, each with an error of its own. */
static int fill(int fd, size_t size)
{
    int flags = fcntl(fd, F_GETFL);
    int rv;

    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) != 0) {
        return write_zeros(fd, size);
    }
    rv = write_zeros(fd, size);
    if (fcntl(fd, F_SETFL, flags) != 0) {
        return errno;
    }
    return rv == 0 || rv == ENOSPC || rv == EDQUOT ? rv : write_zeros(fd, size);
}

/* libraft asks for durability only with a flag of each asynchronous write, which gVisor ignores.
 * fcntl() cannot set O_DSYNC, so the file is opened again. Returns an errno, or 0. */
static int make_synchronous(int fd)
{
    char path[32];
    int synchronous;
    int rv;

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd); /* Fits. */
    synchronous = open(path, O_WRONLY | O_DSYNC | O_CLOEXEC);
    if (synchronous < 0) {
        return errno;
    }
    rv = dup3(synchronous, fd, O_CLOEXEC) < 0 ? errno : 0;
    (void)close(synchronous); /* Nothing was written through it. */
    return rv;
}

/* As the C library's. What fails to be filled is told like what fails to be allocated. */
int posix_fallocate(int fd, off_t offset, off_t size)
{
    static interposed_fn *_Atomic found;
    allocate_fn *allocate = (allocate_fn *)interposed_original(&found, "posix_fallocate");
    int rv;

    if (!is_segment(fd, offset, size)) {
        return allocate(fd, offset, size);
    }
    atomic_store(&used_bytes, 0);
    rv = allocate(fd, offset, size);
    rv = rv == 0 || rv == EOPNOTSUPP ? fill(fd, (size_t)size) : rv;
    rv = rv == 0 ? make_synchronous(fd) : rv; /* Last, or each piece of zeros would be synced. */
    if (rv == 0) {
        atomic_fetch_add(&n_filled, 1);
    }
    atomic_store(&last_error, rv);
    return rv == EOPNOTSUPP ? EIO : rv; /* After EOPNOTSUPP, libraft would use the file anyway. */
}

#ifdef __GLIBC__
/* What a libraft calls that was compiled with _FILE_OFFSET_BITS=64. */
int posix_fallocate64(int fd, off64_t offset, off64_t size)
{
    return posix_fallocate(fd, offset, size);
}
#endif

int preallocation_error(void)
{
    return atomic_load(&last_error);
}
