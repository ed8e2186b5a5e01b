/* Loaded into a program together with clock_shift.c: the shift counts as time that has passed. It
 * also moves the monotonic clocks and the times of files, so it must never decrease. The third
 * integer of the clock's file is the number of nanoseconds in which a waiting thread notices. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_S 1000000000

struct clock_file {
    _Atomic int64_t shift_s;
    int64_t n_shifted; /* Belongs to clock_shift.c. */
    _Atomic int64_t slice_ns;
};

static struct clock_file *file;
static int (*next_clock)(clockid_t clock, struct timespec *now);
static int (*next_fstatat)(int directory, const char *path, struct stat *facts, int flags);

/* Each function calls it too, because another library's constructor may come first. */
__attribute__((constructor)) static void prepare(void)
{
    const char *path;
    int fd;

    if (file != NULL) {
        return;
    }
    path = getenv("HOLDFAST_TEST_CLOCK");
    fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        abort();
    }
    file = mmap(NULL, sizeof *file, PROT_READ, MAP_SHARED, fd, 0);
    if (file == MAP_FAILED) {
        abort();
    }
    (void)close(fd); /* Nothing was written. */
    *(void **)&next_clock = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&next_fstatat = dlsym(RTLD_NEXT, "fstatat");
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    int rc;

    prepare();
    rc = next_clock(clock, now);
    if (rc == 0 && (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE ||
                    clock == CLOCK_MONOTONIC_RAW || clock == CLOCK_BOOTTIME)) {
        now->tv_sec += atomic_load(&file->shift_s);
    }
    return rc;
}

/* Holdfast's conditions use the monotonic clock. The end of a slice is a spurious wakeup: waiting
 * again here could miss a signal. */
int pthread_cond_timedwait(pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict until)
{
    struct timespec end;
    time_t until_s;
    int rc;

    prepare();
    until_s = until->tv_sec - atomic_load(&file->shift_s);
    (void)next_clock(CLOCK_MONOTONIC, &end); /* Cannot fail with these arguments. */
    end.tv_nsec += atomic_load(&file->slice_ns);
    end.tv_sec += end.tv_nsec / NS_PER_S;
    end.tv_nsec %= NS_PER_S;
    if (until_s < end.tv_sec || (until_s == end.tv_sec && until->tv_nsec <= end.tv_nsec)) {
        end = (struct timespec){.tv_sec = until_s < 0 ? 0 : until_s, .tv_nsec = until->tv_nsec};
        return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &end);
    }
    rc = pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &end);
    return rc == ETIMEDOUT ? 0 : rc;
}

/* A file keeps its real age. Otherwise one that is being written would look abandoned. A time in
 * the machine's future was set by the program, and has the shift already. */
int fstatat(int directory, const char *restrict path, struct stat *restrict facts, int flags)
{
    int64_t shift_s;
    int rc;

    prepare();
    rc = next_fstatat(directory, path, facts, flags);
    shift_s = atomic_load(&file->shift_s);
    if (rc == 0 && facts->st_mtime + shift_s <= time(NULL)) {
        facts->st_mtime += shift_s;
    }
    return rc;
}

int fstat(int fd, struct stat *facts)
{
    return fstatat(fd, "", facts, AT_EMPTY_PATH);
}

int stat(const char *restrict path, struct stat *restrict facts)
{
    return fstatat(AT_FDCWD, path, facts, 0);
}
