#include "raft/log/log_submitter.h"

#include <linux/aio_abi.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/interposed.h"
#include "base/os/thread.h"

#define ARGUMENTS    6u
#define MOST_WAITING 64u /* Queue capacity; each log has only a few writes in flight. */

typedef long syscall_fn(long number, ...);

/* A queued write. libraft keeps @request alive until it receives the completion event. */
struct write {
    aio_context_t context;
    struct iocb *request;
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static atomic_bool is_running;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t wake = PTHREAD_COND_INITIALIZER;
static struct write waiting[MOST_WAITING]; /* Ring buffer. */
static unsigned first;
static unsigned n_waiting;

static syscall_fn *real_syscall(void)
{
    static interposed_fn *_Atomic found;

    return (syscall_fn *)interposed_original(&found, "syscall");
}

/* --- The submitting thread --- */

static struct write take_first(void)
{
    struct write write;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    while (n_waiting == 0) {
        CHECK(pthread_cond_wait(&wake, &mutex) == 0);
    }
    write = waiting[first];
    first = (first + 1) % MOST_WAITING;
    n_waiting--;
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    return write;
}

static void *run(void *data)
{
    (void)data;
    thread_set_name("log");
    for (;;) {
        struct write write = take_first();

        /* Disk errors arrive with the completion event. io_submit() itself fails only for an
         * invalid request or a full context, and libraft causes neither. */
        CHECK(real_syscall()(SYS_io_submit, write.context, 1L, &write.request) == 1);
    }
    return NULL;
}

static void start(void)
{
    pthread_t thread;

    /* If the thread cannot be created, libraft still works: it falls back to libuv's pool. */
    if (pthread_create(&thread, NULL, run, NULL) == 0) {
        CHECK(pthread_detach(thread) == 0);
        atomic_store(&is_running, true);
    }
}

void log_submitter_start(void)
{
    CHECK(pthread_once(&once, start) == 0);
}

/* --- Destroying AIO contexts --- */

static void *destroy(void *context)
{
    thread_set_name("log-close");
    /* Cannot fail: libraft passes a valid, idle context. */
    (void)real_syscall()(SYS_io_destroy, (aio_context_t)context);
    return NULL;
}

/* Destroy @context on a new thread. Returns false if the caller must destroy it instead. */
static bool destroy_later(aio_context_t context)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, destroy, (void *)context) != 0) { // NOLINT: int as pointer.
        return false;
    }
    CHECK(pthread_detach(thread) == 0);
    return true;
}

/* --- Intercepting libraft's system calls --- */

/* True if the kernel's coarse clock has ticked since this thread's last call. The state is
 * thread-local because each log is written from its own thread. */
static bool is_new_tick(void)
{
    static _Thread_local struct timespec last;
    struct timespec now;
    bool is_new;

    CHECK(clock_gettime(CLOCK_REALTIME_COARSE, &now) == 0);
    is_new = now.tv_nsec != last.tv_nsec || now.tv_sec != last.tv_sec;
    last = now;
    return is_new;
}

/* True if @request is a log write. Unlike those, libraft's one-time probe of the file system
 * uses RWF_NOWAIT without an eventfd. */
static bool is_log_write(const struct iocb *request)
{
    return (request->aio_rw_flags & RWF_NOWAIT) != 0 && (request->aio_flags & IOCB_FLAG_RESFD) != 0;
}

/* Queue @request for the submitting thread. Returns false if the caller must submit it instead. */
static bool hand_over(aio_context_t context, struct iocb *request)
{
    bool has_room;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    has_room = n_waiting < MOST_WAITING;
    if (has_room) {
        request->aio_rw_flags &= ~RWF_NOWAIT;
        waiting[(first + n_waiting) % MOST_WAITING] = (struct write){context, request};
        n_waiting++;
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    CHECK(pthread_cond_signal(&wake) == 0);
    return has_room;
}

/* Replaces the C library's syscall(). It is weak, so that tests can define their own to inject
 * disk faults. AddressSanitizer is off because, like the original, it reads more arguments than
 * most callers pass. */
__attribute__((weak, no_sanitize_address)) long syscall(long number, ...)
{
    long arguments[ARGUMENTS];
    va_list list;

    va_start(list, number);
    for (unsigned i = 0; i < ARGUMENTS; i++) {
        arguments[i] = va_arg(list, long);
    }
    va_end(list);
#ifdef HOLDFAST_THREAD_SANITIZER
    /* libuv closes descriptors with syscall(), which ThreadSanitizer does not see. Call close()
     * instead, or it reports a race with the next thread that gets the same descriptor number. */
    if (number == SYS_close) {
        return close((int)arguments[0]);
    }
#endif
    if (number == SYS_io_submit && arguments[1] == 1 && atomic_load(&is_running)) {
        struct iocb *request = *(struct iocb **)arguments[2]; // NOLINT: really a pointer.

        if (is_log_write(request) && is_new_tick() &&
            hand_over((aio_context_t)arguments[0], request)) {
            return 1;
        }
    }
    if (number == SYS_io_destroy && atomic_load(&is_running) &&
        destroy_later((aio_context_t)arguments[0])) {
        return 0;
    }
    return real_syscall()(number, arguments[0], arguments[1], arguments[2], arguments[3],
                          arguments[4], arguments[5]);
}
