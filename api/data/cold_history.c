/* Prefetching pages of events takes three steps:
 *
 * 1. cold_reads_add() submits a prefetch job for each page, unless that page was read recently.
 * 2. touch() reads the session and its events on a warmer thread, which loads them from disk.
 * 3. After the last job, on_warm() starts the real read on the api thread.
 *
 * If the warmer's queue is full, the page is skipped, and the real read may block on disk. */
#include "api/data/cold_history.h"

#include <stdlib.h>
#include <xxhash.h>

#include "api/input/consistency.h"
#include "api/thread/context.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "storage/machine/warmer.h"

struct cold_reads {
    struct request *request;
    reads_serve_cb serve;
    unsigned n_pending; /* Unfinished jobs, plus one until the caller calls cold_reads_finish(). */
};

struct history_job {
    struct warmer_job base;
    struct message message;
    struct api_thread *thread;
    struct cold_reads *reads; /* Only the api thread uses this field. */

    struct buffer ns;
    struct buffer session_id;
    struct buffer position;
    uint64_t after_seq;
    uint64_t before_seq;
    enum list_order order;
    uint64_t rows_left;
    size_t read_bytes;
};

static void free_job(struct history_job *job)
{
    buffer_close(&job->ns);
    buffer_close(&job->session_id);
    buffer_close(&job->position);
    free(job);
}

/* Stop about where the real page would: at the first row beyond the row limit or the size limit. */
static bool on_event(void *data, const struct event_row *row)
{
    struct history_job *job = data;

    job->read_bytes += row->data.size;
    return job->rows_left-- > 0 && job->read_bytes <= LIMIT_PAGE_BYTES;
}

static void touch(struct warmer_job *base, struct view *view)
{
    struct history_job *job = CONTAINER_OF(base, struct history_job, base);
    struct session_row session;
    struct namespace_row ns;

    if (view_namespace(view, buffer_slice(&job->ns), &ns) == STATUS_OK &&
        view_session(view, ns.id, buffer_slice(&job->session_id), &session) == STATUS_OK) {
        /* Errors are ignored here: the real read hits the same error, and reports it. */
        (void)!view_events(view, &session, job->after_seq, job->before_seq, job->order,
                           &job->position, on_event, job);
    }
}

static void on_touched(struct warmer_job *base)
{
    struct history_job *job = CONTAINER_OF(base, struct history_job, base);

    mailbox_post(&job->thread->mailbox, &job->message);
}

static void on_warm(struct message *message)
{
    struct history_job *job = CONTAINER_OF(message, struct history_job, message);

    job->thread->outstanding--;
    cold_reads_finish(job->reads);
    free_job(job);
}

/* Identify a page for the "recently read" check. The sequence bounds are divided by the row
 * limit, so that a client that polls for new events usually gets the same hash. */
static uint64_t hash_page(const struct request *request, const struct history_range *range,
                          const struct page_query *query)
{
    const uint64_t numbers[] = {range->after_seq / query->limit, range->before_seq / query->limit,
                                query->limit, query->order};
    uint64_t hash = XXH3_64bits(numbers, sizeof numbers);

    hash = XXH3_64bits_withSeed(request->ns.data, request->ns.size, hash);
    hash = XXH3_64bits_withSeed(range->session_id.data, range->session_id.size, hash);
    return XXH3_64bits_withSeed(query->position.data, query->position.size, hash);
}

static void submit(struct cold_reads *reads, const struct history_range *range,
                   const struct page_query *query)
{
    const struct request *request = reads->request;
    struct history_job *job = memory_new(sizeof *job);

    *job = (struct history_job){
        .base = {.touch = touch, .on_done = on_touched, .size_bytes = sizeof *job},
        .message.deliver = on_warm,
        .thread = request->thread,
        .reads = reads,
        .after_seq = range->after_seq,
        .before_seq = range->before_seq,
        .order = query->order,
        .rows_left = query->limit,
    };
    buffer_append_slice(&job->ns, request->ns);
    buffer_append_slice(&job->session_id, range->session_id);
    buffer_append_slice(&job->position, buffer_slice(&query->position));
    if (!warmer_submit(request->thread->warmer, &job->base)) {
        free_job(job);
        return;
    }
    request->thread->outstanding++;
    reads->n_pending++;
}

struct cold_reads *cold_reads_begin(struct request *request, reads_serve_cb serve)
{
    struct cold_reads *reads;

    if (!store_exceeds_memory(request->thread->store)) {
        consistency_read(request, serve);
        return NULL;
    }
    reads = memory_new(sizeof *reads);
    *reads = (struct cold_reads){.request = request, .serve = serve, .n_pending = 1};
    return reads;
}

void cold_reads_add(struct cold_reads *reads, const struct history_range *range,
                    const struct page_query *query)
{
    const struct request *request = reads->request;

    if (!warmer_note_use(request->thread->warmer, hash_page(request, range, query), clock_ms())) {
        submit(reads, range, query);
    }
}

void cold_reads_finish(struct cold_reads *reads)
{
    if (--reads->n_pending == 0) {
        consistency_read(reads->request, reads->serve);
        free(reads);
    }
}
