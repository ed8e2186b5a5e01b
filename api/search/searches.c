/* Runs the searches of one api thread. Each loop iteration gives one search a short time slice, in
 * a new view, so other requests are served between any two slices.
 *
 * If the state exceeds memory, a search reads its items in batches. Unless a batch was read
 * recently, a background thread (warmer.h) first loads it into the page cache. This is called
 * warming, and keeps the api thread from waiting for the disk. */
#include <stdlib.h>
#include <xxhash.h>

#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/metrics/metrics.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/search/handlers.h"
#include "api/search/ranking.h"
#include "api/thread/context.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "storage/machine/warmer.h"

#define SLICE_NS    250000U
#define BATCH_ITEMS 64U
#define BATCH_BYTES (1U << 20)

struct batch {
    unsigned n_items;
    size_t bytes;
};

struct search {
    struct link link;
    struct request *request;
    const struct search_query *query; /* Owned by request->state. */
    struct ranking *ranking;
    uint64_t namespace_id;
    uint64_t number; /* Sequence number, in order of arrival. */
    uint64_t now_ms; /* Time of the first view; all slices use it to check item expiry. */
    struct buffer position;
    bool has_failed;
    unsigned n_turns;
    /* When the current time slice ends, and how many items were scanned in it. */
    uint64_t end_ns;
    unsigned n_items;
    /* Used only if the state exceeds memory. */
    bool has_batches;
    bool is_warming;
    struct batch batch;
    struct warmer_job job;
    struct message warmed;
};

/* The running searches of one api thread. Allocated only while there are any. */
struct searches {
    uv_idle_t idle;
    uint64_t n_begun;
    struct queue queue; /* The searches, in the order in which they get their next slice. */
};

/* The outcome of a search. It is acted on only after the view is closed, because a response can
 * start the connection's next request, which must not see that view. */
struct ending {
    struct response response;
    uint64_t awaited_ms; /* If not 0, restart the search when the state reaches this time. */
};

static void begin(struct request *request, struct view *view);
static void on_turn(uv_idle_t *idle);

static struct search *next_search(struct searches *searches, const struct search *search)
{
    struct link *link = search == NULL ? queue_first(&searches->queue)
                                       : queue_next(&searches->queue, &search->link);

    return link == NULL ? NULL : CONTAINER_OF(link, struct search, link);
}

/* --- Loading batches into the page cache --- */

/* Returns false if the batch is full; @row then belongs to the next batch. */
static bool add_to_batch(void *data, const struct item_row *row)
{
    struct batch *batch = data;

    if (batch->n_items >= BATCH_ITEMS || batch->bytes >= BATCH_BYTES) {
        return false;
    }
    batch->n_items++;
    batch->bytes += row->value.size;
    return true;
}

static void touch(struct warmer_job *job, struct view *view)
{
    const struct search *search = CONTAINER_OF(job, struct search, job);
    struct buffer position = BUFFER_EMPTY;
    struct batch batch = {0};

    buffer_append_slice(&position, buffer_slice(&search->position));
    /* Prefetch two extra items: a scan also reads the one before the batch, and the one after. */
    view_prefetch_items(view, search->namespace_id, search->query->prefix, buffer_slice(&position),
                        BATCH_ITEMS + 2, BATCH_BYTES);
    /* Ignore errors: the search's next slice hits the same error, and reports it. */
    (void)!view_items(view, search->namespace_id, search->query->prefix, ORDER_ASC, &position,
                      add_to_batch, &batch);
    buffer_close(&position);
}

static void on_touched(struct warmer_job *job)
{
    struct search *search = CONTAINER_OF(job, struct search, job);

    mailbox_post(&search->request->thread->mailbox, &search->warmed);
}

static void on_warmed(struct message *message)
{
    struct search *search = CONTAINER_OF(message, struct search, warmed);

    search->is_warming = false;
    CHECK(uv_idle_start(&search->request->thread->searches->idle, on_turn) == 0);
}

static void begin_batch(struct search *search)
{
    struct api_thread *thread = search->request->thread;
    const struct slice start =
        search->position.size > 0 ? buffer_slice(&search->position) : search->query->prefix;
    const uint64_t hash = XXH3_64bits_withSeed(start.data, start.size, search->namespace_id);

    search->batch = (struct batch){0};
    search->job = (struct warmer_job){.touch = touch, .on_done = on_touched};
    search->is_warming = !warmer_note_use(thread->warmer, hash, api_now_ms(thread)) &&
                         warmer_submit(thread->warmer, &search->job);
}

/* --- Running one time slice --- */

static bool on_item(void *data, const struct item_row *row)
{
    struct search *search = data;

    if ((search->n_items > 0 && clock_ns() > search->end_ns) ||
        (search->has_batches && !add_to_batch(&search->batch, row))) {
        return false;
    }
    search->n_items++;
    search->has_failed = !ranking_add(search->ranking, row);
    return !search->has_failed;
}

static bool end_with(struct ending *ending, enum problem problem, const char *detail)
{
    problem_begin(&ending->response, problem, "%s", detail);
    problem_end(&ending->response);
    return true;
}

/* scan() and run_slice() return true if the search has ended, and then fill @ending. */
static bool scan(struct search *search, struct view *view, struct ending *ending)
{
    struct namespace_row ns;
    enum status status = view_namespace(view, search->request->ns, &ns);

    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && ns.id != search->namespace_id)) {
        return end_with(ending, PROBLEM_NOT_READY,
                        "the namespace was deleted or replaced during the search");
    }
    view->now_ms = search->now_ms;
    if (status == STATUS_OK) {
        status = view_items(view, ns.id, search->query->prefix, ORDER_ASC, &search->position,
                            on_item, search);
    }
    if (status != STATUS_OK) {
        return end_with(ending, PROBLEM_INTERNAL, "could not read the state; see this node's log");
    }
    ending->awaited_ms = view->awaited_ms;
    if (view->awaited_ms == 0 && (search->has_failed || search->position.size == 0)) {
        ending->response = ranking_response(search->ranking);
        render_revision(&ending->response, view->state->revision);
        return true;
    }
    return view->awaited_ms != 0;
}

static bool run_slice(struct search *search, size_t all_row_bytes, struct ending *ending)
{
    struct api_thread *thread = search->request->thread;
    const uint64_t began_ns = clock_ns();
    struct view *view;
    bool has_ended;

    if (thread->is_draining || request_is_gone(search->request)) {
        return end_with(ending, PROBLEM_NOT_READY, "the node is shutting down");
    }
    if (api_now_ms(thread) > search->query->deadline_ms) {
        return end_with(ending, PROBLEM_OVERLOADED, "the search did not finish within 5 s");
    }
    if (all_row_bytes > SEARCHES_ROW_BYTES && ranking_bytes(search->ranking) > 0) {
        return end_with(ending, PROBLEM_OVERLOADED,
                        "the rows of all searches take too much memory");
    }
    view = reads_view_begin(thread->reads);
    if (view == NULL) {
        return end_with(ending, PROBLEM_INTERNAL, "could not open the state; see this node's log");
    }
    search->end_ns = began_ns + SLICE_NS;
    search->n_items = 0;
    has_ended = scan(search, view, ending);
    reads_view_end(thread->reads);
    metrics_search(thread->metrics, search->n_items, clock_ns() - began_ns);
    return has_ended;
}

/* --- Scheduling --- */

static void on_closed(uv_handle_t *idle)
{
    free(CONTAINER_OF((uv_idle_t *)idle, struct searches, idle));
}

static void finish(struct search *search, struct ending *ending)
{
    struct request *request = search->request;
    struct api_thread *thread = request->thread;
    const uint64_t now_ms = search->now_ms;

    queue_remove(&search->link);
    ranking_free(search->ranking);
    buffer_close(&search->position);
    free(search);
    thread->outstanding--;
    if (queue_is_empty(&thread->searches->queue)) {
        uv_close((uv_handle_t *)&thread->searches->idle, on_closed);
        thread->searches = NULL;
    }
    if (ending->awaited_ms != 0) {
        reads_again(request, begin, now_ms, ending->awaited_ms);
    } else {
        ending->response.is_of_read = true;
        request_respond(request, &ending->response);
    }
}

/* Returns the first search that is not waiting for the warmer, or NULL. For fairness between
 * namespaces, moves the later searches of the same namespace to the end of the queue, followed by
 * the returned search. */
static struct search *take_turn(struct searches *searches, size_t *all_row_bytes)
{
    struct search *chosen = NULL;
    struct queue same;

    queue_init(&same);
    for (struct search *each = next_search(searches, NULL), *next; each != NULL; each = next) {
        next = next_search(searches, each);
        *all_row_bytes += ranking_bytes(each->ranking);
        if (chosen == NULL && !each->is_warming) {
            chosen = each;
        } else if (chosen != NULL && each->namespace_id == chosen->namespace_id) {
            queue_remove(&each->link);
            queue_push(&same, &each->link);
        }
    }
    if (chosen != NULL) {
        queue_remove(&chosen->link);
        queue_append(&searches->queue, &same);
        queue_push(&searches->queue, &chosen->link);
    }
    return chosen;
}

static struct search *oldest_of_namespace(struct searches *searches, struct search *oldest)
{
    for (struct search *each = next_search(searches, NULL); each != NULL;
         each = next_search(searches, each)) {
        if (each->namespace_id == oldest->namespace_id && each->number < oldest->number &&
            !each->is_warming) {
            oldest = each;
        }
    }
    return oldest;
}

static void on_turn(uv_idle_t *idle)
{
    struct searches *searches = CONTAINER_OF(idle, struct searches, idle);
    size_t all_row_bytes = 0;
    struct search *search = take_turn(searches, &all_row_bytes);
    struct ending ending = {.awaited_ms = 0};

    /* A search donates half of its time slices to the oldest search of its namespace. If all got
     * equal time, all searches of a burst would reach their deadline unfinished. */
    if (search != NULL && ++search->n_turns % 2 == 0) {
        search = oldest_of_namespace(searches, search);
    }
    if (search == NULL) {
        CHECK(uv_idle_stop(idle) == 0);
    } else if (run_slice(search, all_row_bytes, &ending)) {
        finish(search, &ending);
    } else if (search->batch.n_items >= BATCH_ITEMS || search->batch.bytes >= BATCH_BYTES) {
        begin_batch(search);
    }
}

/* --- Starting a search --- */

static struct slice caller_of(const struct request *request)
{
    return slice_of(request->caller, request->caller_size);
}

/* If too many searches are running, responds to @request with an error and returns false. */
static bool admit(struct request *request, uint64_t namespace_id)
{
    struct searches *searches = request->thread->searches;
    unsigned n_all = 0;
    unsigned n_namespace = 0;
    unsigned n_caller = 0;

    for (const struct search *each = searches == NULL ? NULL : next_search(searches, NULL);
         each != NULL; each = next_search(searches, each)) {
        n_all++;
        n_namespace += each->namespace_id == namespace_id;
        n_caller += slice_equals(caller_of(each->request), caller_of(request));
    }
    if (scope_is_user(request) && n_caller >= SEARCHES_OF_USER) {
        request_fail(request, PROBLEM_RATE_LIMITED, "you already have %u running searches",
                     n_caller);
    } else if (n_all >= SEARCHES_OF_THREAD || n_namespace >= SEARCHES_OF_NAMESPACE) {
        request_fail(request, PROBLEM_OVERLOADED, "too many searches are running on this node");
    } else {
        return true;
    }
    return false;
}

static void begin(struct request *request, struct view *view)
{
    struct api_thread *thread = request->thread;
    struct search_query *query = request->state;
    struct namespace_row ns;
    struct search *search;

    if (!page_namespace(request, view, &ns) || !admit(request, ns.id)) {
        return;
    }
    if (query->deadline_ms == 0) {
        query->deadline_ms = api_now_ms(thread) + SEARCH_LONGEST_MS;
    }
    if (thread->searches == NULL) {
        thread->searches = memory_new_zeroed(1, sizeof *thread->searches);
        queue_init(&thread->searches->queue);
        CHECK(uv_idle_init(&thread->loop, &thread->searches->idle) == 0);
    }
    search = memory_new(sizeof *search);
    *search = (struct search){.request = request,
                              .query = query,
                              .ranking = ranking_new(query),
                              .namespace_id = ns.id,
                              .number = thread->searches->n_begun++,
                              .now_ms = view->now_ms,
                              .has_batches = store_exceeds_memory(thread->store),
                              .warmed.deliver = on_warmed};
    queue_push(&thread->searches->queue, &search->link);
    thread->outstanding++;
    CHECK(uv_idle_start(&thread->searches->idle, on_turn) == 0);
    if (search->has_batches) {
        begin_batch(search);
    }
}

void search_items(struct request *request)
{
    struct search_query *query;
    struct input input;

    input_init(&input, request);
    if (search_query_read(&input, &query) == STATUS_OK) {
        request->state = query;
        request->is_long_poll = true;
        consistency_read(request, begin);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
}
