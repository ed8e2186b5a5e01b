/* Loaded into a daemon by LD_PRELOAD: threads that spin or wait, and processor time that passes ten
 * times as fast, so that a test of the watchdog is short.
 *
 * HOLDFAST_TEST_FAIL names a file. While it exists with one of these suffixes:
 *
 *   .spin-NAME   the thread of that name spins, from its next look at a clock on
 *   .wait-NAME   it sleeps instead, as on a slow disk
 *   .busy-NAME   it spins for BURST_NS at each look at a clock, and continues
 *   .locks       while a thread spins, malloc() and gmtime_r() block, as if it held their locks
 *   .log         while a thread spins, writes to standard error block
 *   .suspended   the processor time of each thread is an hour more
 *   .samples     this file grows by a byte whenever the processor time of a thread is read */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000ll
#define BURST_NS  2000000
#define SPEED     10
#define HOUR_S    3600
/* A sanitizer calls malloc() before it is ready for instrumented code. */
#define UNSANITIZED __attribute__((no_sanitize("address", "undefined")))

static atomic_bool holds_locks;
static atomic_bool holds_log;

/* It is exported, so a backtrace shows its name. */
void stall_spin(const char *name);

static void make_path(const char *suffix, const char *name, char path[PATH_MAX])
{
    const char *base = getenv("HOLDFAST_TEST_FAIL");

    (void)snprintf(path, PATH_MAX, "%s%s%s", base == NULL ? "" : base, suffix, name);
}

static bool is_asked(const char *suffix, const char *name)
{
    char path[PATH_MAX];

    make_path(suffix, name, path);
    return access(path, F_OK) == 0;
}

UNSANITIZED static void block_while(const atomic_bool *is_held)
{
    while (atomic_load(is_held)) {
        (void)usleep(1000);
    }
}

static int64_t own_time_ns(void)
{
    struct timespec used = {0};

    (void)syscall(SYS_clock_gettime, CLOCK_THREAD_CPUTIME_ID, &used);
    return used.tv_sec * SECOND_NS + used.tv_nsec;
}

__attribute__((noinline)) void stall_spin(const char *name)
{
    atomic_store(&holds_locks, is_asked(".locks", ""));
    atomic_store(&holds_log, is_asked(".log", ""));
    while (is_asked(".spin-", name)) {
    }
    atomic_store(&holds_locks, false);
    atomic_store(&holds_log, false);
}

static void stall(void)
{
    char name[16] = "";

    (void)prctl(PR_GET_NAME, name);
    if (is_asked(".spin-", name)) {
        stall_spin(name);
    }
    while (is_asked(".wait-", name)) {
        (void)usleep(1000);
    }
    if (is_asked(".busy-", name)) {
        for (int64_t end_ns = own_time_ns() + BURST_NS; own_time_ns() < end_ns;) {
        }
    }
}

static void count_sample(void)
{
    char path[PATH_MAX];
    int fd;

    make_path(".samples", "", path);
    fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd >= 0 && (write(fd, ".", 1) != 1 || close(fd) != 0)) {
        abort();
    }
}

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int64_t ns;

    if (clock >= 0) {
        stall();
        return (int)syscall(SYS_clock_gettime, clock, time);
    }
    if (syscall(SYS_clock_gettime, clock, time) != 0) { /* It is of pthread_getcpuclockid(). */
        return -1;
    }
    ns = (time->tv_sec * SECOND_NS + time->tv_nsec) * SPEED;
    time->tv_sec = ns / SECOND_NS + (is_asked(".suspended", "") ? HOUR_S : 0);
    time->tv_nsec = ns % SECOND_NS;
    count_sample();
    return 0;
}

ssize_t write(int fd, const void *data, size_t size)
{
    if (fd == STDERR_FILENO) {
        block_while(&holds_log);
    }
    return syscall(SYS_write, fd, data, size);
}

UNSANITIZED void *malloc(size_t size)
{
    static void *(*real)(size_t); /* Found before there is a second thread. */

    if (real == NULL) {
        *(void **)&real = dlsym(RTLD_NEXT, "malloc");
    }
    block_while(&holds_locks);
    return real(size);
}

struct tm *gmtime_r(const time_t *time, struct tm *parts)
{
    struct tm *(*real)(const time_t *, struct tm *);

    *(void **)&real = dlsym(RTLD_NEXT, "gmtime_r");
    block_while(&holds_locks);
    return real(time, parts);
}
