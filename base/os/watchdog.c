/* Each watched thread increments a progress counter. Four times a second, the watchdog reads that
 * counter and the thread's CPU time, and accumulates the time while the counter stays the same.
 *
 * A stuck thread may hold any lock, so the watchdog allocates nothing and logs without locks. It
 * may still block, for example on a hung log disk. So with WATCHDOG_EXIT, the stuck thread also
 * exits the process itself after a delay, in exit_later(). */
#include "base/os/watchdog.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/core/queue.h"
#include "base/core/shortage.h"
#include "base/os/backtrace.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "base/os/log_fields.h"
#include "base/os/thread.h"

#define SECOND_NS 1000000000ull
#define SAMPLE_MS 250u
/* Cap on the CPU time counted per sample. When a virtual machine is suspended, its kernel may
 * charge the whole pause to the thread that was running. */
#define MOST_SAMPLE_NS SECOND_NS
/* How long the stuck thread waits for the watchdog to log before it exits the process itself. */
#define LOG_WAIT_S    2u
#define STACK_BYTES   (256u << 10)
#define MESSAGE_BYTES 3500u

struct watched {
    atomic_uint progress; /* Only the thread itself writes it. */
    /* Guarded by the mutex. */
    struct link link;
    const char *name;
    enum watchdog_action action;
    pthread_t thread;
    clockid_t clock;
    unsigned seen_progress; /* @progress at the last sample. */
    uint64_t seen_ns;       /* The thread's CPU time at the last sample. */
    uint64_t used_ns;       /* CPU time used since the last progress. */
};

static _Thread_local struct watched self;

/* Watched threads take this mutex only in watchdog_enter() and watchdog_leave(). */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct queue threads = {{&threads.head, &threads.head}};
static atomic_uint n_stuck;
static int stuck_exit_status; /* Written before the watchdog's thread starts. */

static uint64_t processor_ns(clockid_t clock)
{
    struct timespec used;

    CHECK(clock_gettime(clock, &used) == 0);
    return (uint64_t)used.tv_sec * SECOND_NS + (uint64_t)used.tv_nsec;
}

static bool is_stuck(const struct watched *watched)
{
    return watched->used_ns >= WATCHDOG_LIMIT_S * SECOND_NS;
}

/* --- The watched threads --- */

void watchdog_enter(const char *name, enum watchdog_action action)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
    self.name = name;
    self.action = action;
    self.thread = pthread_self();
    CHECK(pthread_getcpuclockid(self.thread, &self.clock) == 0);
    self.seen_ns = processor_ns(self.clock);
    self.used_ns = 0;
    queue_push(&threads, &self.link);
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

void watchdog_leave(void)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
    if (is_stuck(&self)) {
        atomic_fetch_sub(&n_stuck, 1);
    }
    queue_remove(&self.link);
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

void watchdog_progress(void)
{
    unsigned progress = atomic_load_explicit(&self.progress, memory_order_relaxed);

    atomic_store_explicit(&self.progress, progress + 1, memory_order_relaxed);
}

bool watchdog_has_stuck_thread(void)
{
    return atomic_load(&n_stuck) > 0;
}

/* --- The watchdog's thread --- */

/* Runs on the stuck thread, in a signal handler. */
static void exit_later(void)
{
    for (unsigned left_s = LOG_WAIT_S; left_s > 0;) {
        left_s = sleep(left_s);
    }
    _exit(stuck_exit_status);
}

static void report_incident(const struct watched *watched, const char *backtrace)
{
    char message[64];

    /* Cannot be truncated. */
    (void)snprintf(message, sizeof message, "the %s thread is stuck", watched->name);
    incident_report(watched->action == WATCHDOG_EXIT ? INCIDENT_FATAL : INCIDENT_ERROR, "watchdog",
                    message, backtrace);
}

/* Take the backtrace before logging. With WATCHDOG_EXIT, that makes the stuck thread run
 * exit_later(), so the process exits even if logging blocks. */
static void report(const struct watched *watched)
{
    bool exits = watched->action == WATCHDOG_EXIT;
    struct log_fields fields = {0};
    char message[MESSAGE_BYTES];
    int size =
        snprintf(message, sizeof message,
                 "the %s thread is stuck: it has used %u s of CPU time without returning to its "
                 "event loop; %s; backtrace: ",
                 watched->name, WATCHDOG_LIMIT_S,
                 exits ? "the node is exiting" : "the node is not ready until the thread resumes");

    backtrace_of(watched->thread, exits ? exit_later : NULL, message + size,
                 sizeof message - (size_t)size);
    report_incident(watched, message + size);
    log_fields_add_text(&fields, "thread", slice_of_string(watched->name));
    log_fields_add_text(&fields, "error.stack_trace", slice_of_string(message + size));
    log_write_without_lock(LOG_ERROR, "watchdog", &fields, message);
    if (exits) {
        _exit(stuck_exit_status);
    }
}

static void sample(struct watched *watched)
{
    uint64_t now_ns = processor_ns(watched->clock);
    unsigned progress = atomic_load_explicit(&watched->progress, memory_order_relaxed);
    uint64_t added_ns = now_ns - watched->seen_ns;
    bool was_stuck = is_stuck(watched);

    added_ns = added_ns < MOST_SAMPLE_NS ? added_ns : MOST_SAMPLE_NS;
    watched->used_ns = progress == watched->seen_progress ? watched->used_ns + added_ns : 0;
    watched->seen_progress = progress;
    watched->seen_ns = now_ns;
    if (is_stuck(watched) && !was_stuck) {
        if (watched->action == WATCHDOG_REPORT) {
            atomic_fetch_add(&n_stuck, 1);
        }
        report(watched);
    } else if (was_stuck && !is_stuck(watched)) {
        atomic_fetch_sub(&n_stuck, 1);
        log_write_without_lock(LOG_INFO, "watchdog", NULL, "the stuck thread has resumed");
    }
}

static void *run(void *data)
{
    thread_set_name("watchdog");
    for (;;) {
        clock_sleep_ms(SAMPLE_MS);
        CHECK(pthread_mutex_lock(&mutex) == 0);
        for (struct link *link = queue_first(&threads); link != NULL;
             link = queue_next(&threads, link)) {
            sample(CONTAINER_OF(link, struct watched, link));
        }
        CHECK(pthread_mutex_unlock(&mutex) == 0);
    }
    return data;
}

enum status watchdog_start(int exit_status, struct error *error)
{
    pthread_attr_t attributes;
    pthread_t thread;
    int rv;

    stuck_exit_status = exit_status;
    backtrace_prepare();
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    rv = pthread_create(&thread, &attributes, run, NULL);
    CHECK(pthread_attr_destroy(&attributes) == 0);
    if (rv != 0) {
        return error_set(error, STATUS_IO, "could not start the watchdog thread: %s",
                         shortage_of_threads().text);
    }
    return STATUS_OK;
}
