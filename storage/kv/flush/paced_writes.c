/* This file defines both pwrite() and pwrite64(), so keep libc's headers from renaming the
 * first. */
#undef _FILE_OFFSET_BITS
#undef _TIME_BITS

#include "storage/kv/flush/paced_writes.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/foreground.h"
#include "base/os/interposed.h"

/* A cloud disk transfers about this much in the time of one request. */
#define REQUEST_BYTES (40u << 10)
/* The pause per request without haste. It leaves two thirds of 3000 requests per second free. */
#define REST_NS 1000000u
/* If others keep the disk busy, the pause is this many times as long as the slice has taken. */
#define REST_FACTOR 3u
/* The haste may rise during a pause. */
#define LONGEST_REST_NS 30000000u
/* The most buffers in one part of a writev(): a part of LMDB's smallest pages. */
#define PART_PIECES (FILES_GENTLE_BYTES / 4096)

typedef ssize_t pwrite_fn(int fd, const void *bytes, size_t size, off_t offset);
typedef ssize_t writev_fn(int fd, const struct iovec *pieces, int n);

static _Thread_local struct {
    bool is_on;
    const atomic_uint *haste_percent; /* NULL for a job. */
    uint64_t began_ms;
    size_t n_requests; /* In the current slice so far. */
} pacing;

static _Thread_local struct {
    paced_writes_observer *call;
    void *data;
} observer;

void paced_writes_observe(paced_writes_observer *observe, void *data)
{
    observer.call = observe;
    observer.data = data;
}

static void observe_pieces(int fd, const struct iovec *pieces, int n)
{
    off_t offset = observer.call != NULL ? lseek(fd, 0, SEEK_CUR) : -1;

    for (int i = 0; i < n && offset >= 0; offset += (off_t)pieces[i++].iov_len) {
        observer.call(observer.data, fd, (uint64_t)offset,
                      slice_of(pieces[i].iov_base, pieces[i].iov_len));
    }
}

void paced_writes_begin(const atomic_uint *haste_percent)
{
    pacing.is_on = true;
    pacing.haste_percent = haste_percent;
    pacing.began_ms = clock_ms();
    pacing.n_requests = 0;
}

void paced_writes_begin_job(void)
{
    paced_writes_begin(NULL);
}

void paced_writes_end(void)
{
    pacing.is_on = false;
}

/* Wait for the previous slice, and start this one. */
static bool start_slice(int fd, unsigned more_flags)
{
    return files_sync_range(fd, 0, 0,
                            SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | more_flags);
}

static bool finish_slice_and_rest(int fd, uint64_t haste_percent)
{
    const uint64_t start_ns = clock_ns();
    const uint64_t age_percent = (clock_ms() - pacing.began_ms) * 100 / PACED_WRITES_PATIENCE_MS;
    const uint64_t percent = age_percent > haste_percent ? age_percent : haste_percent;
    const uint64_t usual_ns = pacing.n_requests * REST_NS;
    uint64_t rest_ns;

    if (percent >= 100) {
        return start_slice(fd, 0);
    }
    if (!start_slice(fd, SYNC_FILE_RANGE_WAIT_AFTER)) {
        return false;
    }
    rest_ns = (clock_ns() - start_ns) * REST_FACTOR;
    rest_ns = rest_ns < usual_ns ? usual_ns : rest_ns;
    clock_sleep_ns((rest_ns < LONGEST_REST_NS ? rest_ns : LONGEST_REST_NS) / 100 * (100 - percent));
    return true;
}

/* Count a write of adjacent pages. If it completes a slice, hand that to the disk. Returns
 * @written, or -1 if writeback has failed, perhaps of an earlier slice. */
static ssize_t pace(int fd, ssize_t written)
{
    const bool is_job = pacing.haste_percent == NULL;
    const unsigned haste_percent = is_job ? 0 : atomic_load(pacing.haste_percent);

    if (!pacing.is_on || written <= 0) {
        return written;
    }
    pacing.n_requests += 1 + (size_t)written / REQUEST_BYTES;
    if (pacing.n_requests < (haste_percent < PACED_WRITES_URGENT
                                 ? PACED_WRITES_SLICE_REQUESTS
                                 : PACED_WRITES_URGENT_SLICE_REQUESTS)) {
        return written;
    }
    if (haste_percent < PACED_WRITES_URGENT) {
        foreground_yield();
    }
    if (!(is_job ? start_slice(fd, 0) : finish_slice_and_rest(fd, haste_percent))) {
        return -1;
    }
    pacing.n_requests = 0;
    return written;
}

/* One call may write a value of several megabytes. A paced thread divides it into parts, because a
 * kernel with large folios would send all of it to the disk at once. */
static size_t part_bytes(size_t left_bytes)
{
    return pacing.is_on && left_bytes > FILES_GENTLE_BYTES ? FILES_GENTLE_BYTES : left_bytes;
}

static ssize_t pwrite_in_parts(ssize_t (*write_part)(int, const void *, size_t, int64_t), int fd,
                               const char *bytes, size_t size, int64_t offset)
{
    size_t done = 0;
    size_t part;
    ssize_t written;

    if (observer.call != NULL) {
        observer.call(observer.data, fd, (uint64_t)offset, slice_of(bytes, size));
    }
    do {
        part = part_bytes(size - done);
        written = pace(fd, write_part(fd, bytes + done, part, offset + (int64_t)done));
        if (written < 0) {
            return -1;
        }
        done += (size_t)written;
    } while ((size_t)written == part && done < size);
    return (ssize_t)done;
}

static ssize_t writev_in_parts(writev_fn *write_part, int fd, const struct iovec *pieces, int n)
{
    const struct iovec *end = pieces + n;
    size_t taken = 0; /* Of *pieces. */
    size_t done = 0;
    size_t size;
    ssize_t written;

    do {
        struct iovec part[PART_PIECES];
        unsigned n_part = 0;

        for (size = 0; pieces < end && size < FILES_GENTLE_BYTES && n_part < PART_PIECES;) {
            const size_t length = part_bytes(size + pieces->iov_len - taken) - size;

            part[n_part++] = (struct iovec){(char *)pieces->iov_base + taken, length};
            size += length;
            taken += length;
            if (taken == pieces->iov_len) {
                pieces++;
                taken = 0;
            }
        }
        written = pace(fd, write_part(fd, part, (int)n_part));
        if (written < 0) {
            return -1;
        }
        done += (size_t)written;
    } while ((size_t)written == size && pieces < end);
    return (ssize_t)done;
}

static ssize_t original_pwrite(int fd, const void *bytes, size_t size, int64_t offset)
{
    static interposed_fn *_Atomic found;

    return ((pwrite_fn *)interposed_original(&found, "pwrite"))(fd, bytes, size, (off_t)offset);
}

/* These symbols are weak, so that tests can override them to inject write errors. */
__attribute__((weak)) ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    return pwrite_in_parts(original_pwrite, fd, bytes, size, offset);
}

#ifdef __GLIBC__
static ssize_t original_pwrite64(int fd, const void *bytes, size_t size, int64_t offset)
{
    typedef ssize_t pwrite64_fn(int fd, const void *bytes, size_t size, off64_t offset);
    static interposed_fn *_Atomic found;

    return ((pwrite64_fn *)interposed_original(&found, "pwrite64"))(fd, bytes, size, offset);
}

/* LMDB calls this variant if it was compiled with _FILE_OFFSET_BITS=64. */
__attribute__((weak)) ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset)
{
    return pwrite_in_parts(original_pwrite64, fd, bytes, size, offset);
}
#endif

__attribute__((weak)) ssize_t writev(int fd, const struct iovec *pieces, int n)
{
    static interposed_fn *_Atomic found;
    writev_fn *original = (writev_fn *)interposed_original(&found, "writev");

    observe_pieces(fd, pieces, n);
    return pacing.is_on ? writev_in_parts(original, fd, pieces, n) : original(fd, pieces, n);
}
