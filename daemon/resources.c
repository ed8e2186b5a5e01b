#include "daemon/resources.h"

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <jansson.h>
#include <uv.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/core/memory.h"
#include "base/core/shortage.h"
#include "base/os/log.h"
#include "base/os/usage.h"
#include "raft/seam/allocator.h"

#define FEW_FILES 1024
/* Below this open file limit, exit with a message: libuv could abort while creating a loop. */
#define LEAST_FILES 16

/* Thread stack sizes. The small one is used under "ulimit -v" and "ulimit -d", which also count
 * memory that is only reserved, such as stacks and malloc() arenas. It equals the C library's
 * default for a thread when the stack size is unlimited. */
#define STACK_BYTES       (8u << 20)
#define SMALL_STACK_BYTES (2u << 20)
/* Memory to set aside for all thread stacks, including libuv's pool, whose stacks stay large. */
#define ALL_STACKS_BYTES (96u << 20)
/* A malloc() arena reserves 64 MiB of address space. Allow one per this many bytes of memory. */
#define BYTES_PER_HEAP (512u << 20)

/* Allocations of at least this size get their own mapping, which free() returns to the system.
 * With the default of 128 KiB, log entries and records would constantly fault in new pages. */
#define OWN_MAPPING_BYTES (1 << 20)

/* --- Open files --- */

/* Each client and peer connection needs a descriptor, so raise the soft limit to the hard limit. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;

    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    limit.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        log_warn("daemon", "could not raise the open file limit: %s", strerror(errno));
    } else if (limit.rlim_max < FEW_FILES) {
        log_warn("daemon",
                 "the open file limit is only {limit}%llu, and each client connection uses one "
                 "file: raise the limit (ulimit -n, LimitNOFILE)",
                 (unsigned long long)limit.rlim_max);
    }
}

/* --- Memory --- */

static bool counts_reserved_memory(void)
{
    return shortage_limit(RLIMIT_AS) != UINT64_MAX || shortage_limit(RLIMIT_DATA) != UINT64_MAX;
}

/* The memory that the node can use under all of its limits. */
static uint64_t usable_memory_bytes(void)
{
    uint64_t unmapped = budget_unmapped_bytes(shortage_limit(RLIMIT_AS));
    uint64_t data = shortage_limit(RLIMIT_DATA);
    uint64_t reservable = unmapped < data ? unmapped : data;
    uint64_t usable = reservable > ALL_STACKS_BYTES ? reservable - ALL_STACKS_BYTES : 0;
    uint64_t resident = usage_memory_limit_bytes("");

    return usable < resident ? usable : resident;
}

static void size_stacks(size_t size)
{
    pthread_attr_t attributes;

    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, size) == 0);
    CHECK(pthread_setattr_default_np(&attributes) == 0);
    CHECK(pthread_attr_destroy(&attributes) == 0);
}

static void tell_of_budget(uint64_t memory_bytes)
{
    unsigned long long mib = memory_bytes >> 20;

    if (memory_bytes < BUDGET_LEAST_BYTES) {
        log_warn("daemon",
                 "this node can use only {memory_mib}%llu MiB of memory, and large requests can "
                 "need {needed_mib}%llu MiB: raise the limit of its container or service, or "
                 "ulimit -v and ulimit -d",
                 mib, BUDGET_LEAST_BYTES >> 20);
    } else if (memory_bytes < BUDGET_FULL_BYTES) {
        log_info("daemon", "queues and buffers are sized for {memory_mib}%llu MiB of memory", mib);
    }
}

static struct budget plan_memory(void)
{
    uint64_t memory_bytes = usable_memory_bytes();
    struct budget budget = budget_of(memory_bytes);

    /* Use Holdfast's allocator, which exits with a message when memory runs out. Otherwise
     * jansson would report invalid input, and libuv might abort. */
    json_set_alloc_funcs(memory_new, free);
    CHECK(uv_replace_allocator(memory_new, memory_resize, memory_new_zeroed, free) == 0);
    allocator_install();
    size_stacks(counts_reserved_memory() ? SMALL_STACK_BYTES : STACK_BYTES);
    if (counts_reserved_memory()) {
        budget.kept_bytes = budget_of(0).kept_bytes;
    }
    if (shortage_limit(RLIMIT_AS) != UINT64_MAX) {
        /* Failure is ignored: a sanitizer's malloc() accepts no options. */
        (void)mallopt(M_ARENA_MAX, (int)(1 + memory_bytes / BYTES_PER_HEAP));
    }
    tell_of_budget(memory_bytes);
    return budget;
}

void resources_keep_memory(const struct budget *budget)
{
    (void)mallopt(M_TOP_PAD, (int)budget->kept_bytes); /* Both may fail under a sanitizer. */
    (void)mallopt(M_MMAP_THRESHOLD, OWN_MAPPING_BYTES);
}

void resources_explain(const struct error *error)
{
    /* Search the text, because libraft's errors have no status for a lack of memory. */
    if (strstr(error->text, strerror(ENOMEM)) != NULL ||
        strstr(error->text, uv_strerror(UV_ENOMEM)) != NULL) {
        log_error("memory", "an allocation failed: %s", shortage_of_memory().text);
    }
}

/* --- The thread pool of libuv --- */

/* Handle libuv's abort() when it cannot start its thread pool. Logging is safe in this handler:
 * the main thread is inside libuv, so it holds no lock that logging needs. */
static void on_pool_abort(int number)
{
    (void)number;
    incident_report(INCIDENT_FATAL, "exit", "could not start the thread pool", NULL);
    log_error("daemon", "could not start the thread pool: %s", shortage_of_threads().text);
    _exit(EXIT_FAILURE);
}

static void do_nothing(uv_work_t *work)
{
    (void)work;
}

/* libraft runs its disk flushes on this pool. libuv starts all pool threads on first use, and
 * aborts without a message if that fails. So use the pool here first, where an abort can be
 * explained. */
static void start_thread_pool(void)
{
    const struct sigaction explain = {.sa_handler = on_pool_abort};
    struct sigaction before;
    uv_loop_t loop;
    uv_work_t work;
    int rv = shortage_limit(RLIMIT_NOFILE) < LEAST_FILES ? UV_EMFILE : uv_loop_init(&loop);

    if (rv != 0) {
        incident_report(INCIDENT_FATAL, "exit", "could not create an event loop", NULL);
        log_error("daemon", "could not create an event loop: %s", uv_strerror(rv));
        _exit(EXIT_FAILURE);
    }
    if (setenv("UV_THREADPOOL_SIZE", "8", 0) != 0) {
        log_warn("daemon", "could not set the size of the thread pool: %s", strerror(errno));
    }
    CHECK(sigaction(SIGABRT, &explain, &before) == 0);
    CHECK(uv_queue_work(&loop, &work, do_nothing, NULL) == 0);
    CHECK(sigaction(SIGABRT, &before, NULL) == 0);
    CHECK(uv_run(&loop, UV_RUN_DEFAULT) == 0);
    CHECK(uv_loop_close(&loop) == 0);
}

struct budget resources_prepare(void)
{
    struct budget budget;

    raise_descriptor_limit();
    budget = plan_memory();
    start_thread_pool();
    return budget;
}
