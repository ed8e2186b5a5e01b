#include "storage/machine/warmer.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/log.h"
#include "base/os/thread.h"

#define RECENT_SLOTS 32768u

struct warmer {
    struct store *store;
    const char *thread_name;

    pthread_mutex_t mutex; /* Protects the fields down to @is_closing. */
    pthread_cond_t wake;
    struct queue waiting;
    unsigned n_jobs;
    size_t job_bytes;
    unsigned n_threads;
    unsigned max_threads;
    pthread_t threads[WARMER_THREADS];
    bool is_closing;

    /* Each slot packs the upper 32 bits of a hash and the lower 32 bits of its last use time. */
    atomic_uint_least64_t recent[RECENT_SLOTS];
};

struct warmer *warmer_open(struct store *store, const char *thread_name)
{
    struct warmer *warmer = memory_new_zeroed(1, sizeof *warmer);

    warmer->store = store;
    warmer->thread_name = thread_name;
    warmer->max_threads = WARMER_THREADS;
    queue_init(&warmer->waiting);
    CHECK(pthread_mutex_init(&warmer->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&warmer->wake, NULL) == 0);
    return warmer;
}

bool warmer_note_use(struct warmer *warmer, uint64_t hash, uint64_t now_ms)
{
    uint64_t last =
        atomic_exchange_explicit(&warmer->recent[hash % RECENT_SLOTS],
                                 hash >> 32 << 32 | (uint32_t)now_ms, memory_order_relaxed);

    return last >> 32 == hash >> 32 && (uint32_t)(now_ms - last) <= WARMER_RECENT_MS;
}

/* Called with the mutex held; releases it while the job runs. */
static void run_job(struct warmer *warmer, struct warmer_job *job, struct view *view)
{
    bool is_skipped = warmer->is_closing;
    size_t size_bytes = job->size_bytes;

    CHECK(pthread_mutex_unlock(&warmer->mutex) == 0);
    if (!is_skipped && view_begin(warmer->store, view, NULL) == STATUS_OK) {
        job->touch(job, view);
        view_end(view);
    }
    job->on_done(job);
    CHECK(pthread_mutex_lock(&warmer->mutex) == 0);
    warmer->n_jobs--;
    warmer->job_bytes -= size_bytes;
}

static void *run(void *data)
{
    struct warmer *warmer = data;
    struct view view = {.txn = NULL};
    struct link *link;

    thread_set_name(warmer->thread_name);
    CHECK(pthread_mutex_lock(&warmer->mutex) == 0);
    while ((link = queue_pop(&warmer->waiting)) != NULL || !warmer->is_closing) {
        if (link != NULL) {
            run_job(warmer, CONTAINER_OF(link, struct warmer_job, link), &view);
        } else {
            CHECK(pthread_cond_wait(&warmer->wake, &warmer->mutex) == 0);
        }
    }
    CHECK(pthread_mutex_unlock(&warmer->mutex) == 0);
    view_close(&view);
    return NULL;
}

/* Start a thread if all are busy. Returns false if the pool has no thread. Needs the mutex held. */
static bool provide_thread(struct warmer *warmer)
{
    struct error error;

    if (warmer->n_jobs < warmer->n_threads || warmer->n_threads == warmer->max_threads) {
        return warmer->n_threads > 0;
    }
    if (thread_start(&warmer->threads[warmer->n_threads], warmer->thread_name, run, warmer,
                     &error) == STATUS_OK) {
        warmer->n_threads++;
    } else {
        log_warn("store", "reads from disk may delay other requests: %s", error.text);
        warmer->max_threads = warmer->n_threads;
    }
    return warmer->n_threads > 0;
}

bool warmer_submit(struct warmer *warmer, struct warmer_job *job)
{
    bool is_accepted;

    if (!store_exceeds_memory(warmer->store)) {
        return false;
    }
    CHECK(pthread_mutex_lock(&warmer->mutex) == 0);
    is_accepted = !warmer->is_closing && warmer->n_jobs < WARMER_JOBS &&
                  warmer->job_bytes + job->size_bytes <= WARMER_BYTES && provide_thread(warmer);
    if (is_accepted) {
        warmer->n_jobs++;
        warmer->job_bytes += job->size_bytes;
        queue_push(&warmer->waiting, &job->link);
        CHECK(pthread_cond_signal(&warmer->wake) == 0);
    }
    CHECK(pthread_mutex_unlock(&warmer->mutex) == 0);
    return is_accepted;
}

void warmer_close(struct warmer *warmer)
{
    if (warmer == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&warmer->mutex) == 0);
    warmer->is_closing = true;
    CHECK(pthread_cond_broadcast(&warmer->wake) == 0);
    CHECK(pthread_mutex_unlock(&warmer->mutex) == 0);
    for (unsigned i = 0; i < warmer->n_threads; i++) {
        CHECK(pthread_join(warmer->threads[i], NULL) == 0);
    }
    CHECK(warmer->n_jobs == 0);
    CHECK(pthread_cond_destroy(&warmer->wake) == 0);
    CHECK(pthread_mutex_destroy(&warmer->mutex) == 0);
    free(warmer);
}
