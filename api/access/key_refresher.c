#include "api/access/key_refresher.h"

#include <stdlib.h>
#include <xxhash.h>

#include "api/keys/jwt_key_files.h"
#include "api/keys/jwt_keys.h"
#include "api/keys/key_fetch.h"
#include "api/keys/key_merge.h"
#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/job_warning.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "storage/nouns/issuer.h"
#include "storage/schema/result.h"

#define TICK_MS      100u
#define IDLE_TICK_MS 1000u /* Timer interval while no issuer has a keys_url. */
/* Minimum interval between fetches for one issuer: any client can trigger one with a bad token. */
#define PAUSE_MS   4000u
#define RETRY_MS   30000u  /* Retry delay after a failed fetch. */
#define PERIOD_MS  300000u /* Refresh interval, unless the response has a shorter max-age. */
#define TIMEOUT_MS 10000u
#define MAX_JOBS   8u
/* Attempts to merge one fetched key set; concurrent issuer updates force retries. */
#define MAX_MERGES 4u
/* After a fetch that followed a bad signature, wait this long before another bad signature may
 * trigger one, unless its JWT header has been seen REPEATED times. */
#define QUIET_MS 60000u
#define HEADERS  1024u
/* A JWT header counts as repeated after this many signature failures. It must be above two,
 * because a single rejected request is checked twice. */
#define REPEATED 3u

/* The refresh state of an issuer that has a keys_url. */
struct source {
    struct link link;
    struct buffer name;
    struct buffer url;
    uint64_t created_at_ms;
    uint64_t revision;
    uint64_t listed_at; /* refresher->revision when the issuer last had a keys_url. */
    uint64_t allowed_ms;
    uint64_t due_ms;
    uint64_t quiet_until_ms;
    bool was_missed;      /* A signature has failed since the last fetch began. */
    struct error failure; /* The error of the last fetch, or STATUS_OK. */
    struct job *job;      /* The running job, or NULL. */
};

/* One fetch, and the command that stores the keys if they have changed. */
struct job {
    struct key_refresher *refresher;
    struct source *source;
    struct buffer url;  /* NUL-terminated. */
    struct buffer keys; /* The fetched keys; empty if there was no well-formed response. */
    struct key_response response;
    unsigned n_merges;
    uint64_t wait_ms; /* Delay until the next job, if this one succeeds. */
    struct key_fetch fetch;
    enum status status;
    struct error error;
    pthread_t thread;
    struct message fetched;
    struct submission submission;
};

struct key_refresher {
    struct api_thread *thread;
    uv_timer_t timer;
    uint64_t revision; /* Revision of the last issuer change that @sources reflects. */
    unsigned n_jobs;
    /* Guards @headers, @sources and each source. The refresher's own thread does not lock to
     * read fields that no other thread writes. */
    pthread_mutex_t mutex;
    struct queue sources;
    /* Counts signature failures by hash of the JWT header. Tokens signed with a new key share
     * their header, so a repeated header triggers a fetch sooner than random ones do. */
    struct {
        uint32_t hash;
        uint32_t misses;
    } headers[HEADERS];
};

/* Return the source after @source, or the first if @source is NULL. Returns NULL at the end. */
static struct source *next_source(struct key_refresher *refresher, struct source *source)
{
    struct link *link = source == NULL ? queue_first(&refresher->sources)
                                       : queue_next(&refresher->sources, &source->link);

    return link == NULL ? NULL : CONTAINER_OF(link, struct source, link);
}

static void remove_source(struct source *source)
{
    queue_remove(&source->link);
    buffer_close(&source->name);
    buffer_close(&source->url);
    free(source);
}

static void publish_warning(struct key_refresher *refresher)
{
    const struct source *first = NULL;
    unsigned n = 0;

    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        if (source->failure.status != STATUS_OK && n++ == 0) {
            first = source;
        }
    }
    if (first == NULL) {
        job_warning_clear(JOB_WARNING_KEYS);
        return;
    }
    job_warning_set(JOB_WARNING_KEYS, "node %s cannot refresh the keys of issuer %.*s%s: %s",
                    refresher->thread->name, (int)first->name.size, (const char *)first->name.data,
                    n > 1 ? " and of others" : "", first->failure.text);
}

static uint64_t cluster_time_ms(struct key_refresher *refresher)
{
    return api_node_status(refresher->thread)->time_ms;
}

/* Return the maximum delay of the next fetch: half the time until a key in @keys is due for
 * removal (key_merge.h). Fetches become more frequent as that time nears, so each node has several
 * chances to find the key again, and otherwise the key is removed on time. */
static uint64_t wait_for_marks_ms(struct key_refresher *refresher, struct slice keys)
{
    const uint64_t mark_ms = key_merge_first_mark(keys);
    const uint64_t now_ms = cluster_time_ms(refresher);

    return mark_ms > now_ms ? (mark_ms - now_ms) / 2 : 0;
}

/* Schedule the next fetch of @source in at most @wait_ms. The caller must hold the mutex. */
static void make_due_within(struct key_refresher *refresher, struct source *source,
                            uint64_t wait_ms)
{
    const uint64_t due_ms =
        api_now_ms(refresher->thread) + (wait_ms < PERIOD_MS ? wait_ms : PERIOD_MS);

    source->due_ms = due_ms < source->due_ms ? due_ms : source->due_ms;
}

/* --- Fetching and storing keys --- */

/* Parse the response into job->keys. For a well-formed set without a usable key, returns an
 * error but still stores an empty set, so that the issuer's keys are eventually removed. */
static enum status read_response(struct job *job, struct slice text)
{
    const enum status status = jwt_keys_convert(text, &job->keys, &job->error);

    if (status != STATUS_OK && jwt_keys_are_unusable(text)) {
        buffer_append_string(&job->keys, "{\"keys\":[]}");
    }
    if (job->keys.size > LIMIT_ISSUER_KEYS_BYTES) {
        buffer_close(&job->keys);
        return error_set(&job->error, STATUS_TOO_LARGE, "the keys have more than %u bytes",
                         LIMIT_ISSUER_KEYS_BYTES);
    }
    return status;
}

static void *fetch_keys(void *data)
{
    struct job *job = data;
    struct buffer text = BUFFER_EMPTY;

    thread_set_name("keys");
    job->status = key_fetch_run(&job->fetch, &text, &job->error);
    if (job->status == STATUS_OK) {
        job->status = read_response(job, buffer_slice(&text));
    }
    buffer_close(&text);
    mailbox_post(&job->refresher->thread->mailbox, &job->fetched);
    return NULL;
}

/* Free @job, and schedule the next fetch in at most @wait_ms. */
static void end_job(struct job *job, uint64_t wait_ms)
{
    struct key_refresher *refresher = job->refresher;
    struct source *source = job->source;
    bool is_failing = job->status != STATUS_OK && job->status != STATUS_CANCELED;

    if (is_failing && source->failure.status == STATUS_OK) {
        log_warn("http", "could not refresh the keys of issuer %.*s, so the stored ones %s: %s",
                 (int)source->name.size, (const char *)source->name.data,
                 job->keys.size > 0 ? "will be removed" : "stay", job->error.text);
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    source->failure = job->error;
    source->failure.status = is_failing ? job->status : STATUS_OK;
    make_due_within(refresher, source, is_failing && wait_ms > RETRY_MS ? RETRY_MS : wait_ms);
    source->job = NULL;
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    publish_warning(refresher);
    refresher->n_jobs--;
    refresher->thread->outstanding--;
    buffer_close(&job->url);
    buffer_close(&job->keys);
    buffer_close(&job->submission.command);
    buffer_close(&job->submission.result);
    free(job);
}

static void merge_keys(struct job *job);

/* Handle the result of store_keys(). If a concurrent change to the issuer made it fail, this
 * node has applied that change by now, so the merge can be retried immediately. */
static void on_stored(struct message *message)
{
    struct job *job = CONTAINER_OF(message, struct job, submission.base.message);
    struct operation_result operation;
    struct result result;

    if (job->submission.base.status != STATUS_OK) {
        end_job(job, PAUSE_MS);
    } else if (result_decode(buffer_slice(&job->submission.result), &result) == STATUS_OK &&
               result_next(&result.operations, &operation) && operation.outcome == OUTCOME_OK) {
        log_info("http", "stored new keys issuer=%.*s", (int)job->source->name.size,
                 (const char *)job->source->name.data);
        end_job(job, job->wait_ms);
    } else {
        merge_keys(job);
    }
}

static void store_keys(struct job *job, uint64_t revision, struct slice keys)
{
    struct api_thread *thread = job->refresher->thread;
    struct operation operation = {
        .kind = OPERATION_ISSUER_PATCH,
        .preconditions.if_match = {.kind = CONDITION_TAGS, .n_tags = 1, .tags = {revision}},
        .issuer = {.name = buffer_slice(&job->source->name),
                   .keys = {FIELD_SET, keys},
                   .keys_url = {FIELD_SET, slice_of_string(job->fetch.url)}},
    };
    const struct command command = {.n_operations = 1, .operations = &operation};

    buffer_close(&job->submission.command);
    buffer_close(&job->submission.result);
    job->submission =
        (struct submission){.base = {.message.deliver = on_stored, .home = &thread->mailbox},
                            .feature_level = command_feature_level(&command)};
    command_encode(&command, &job->submission.command);
    if (node_enqueue(thread->node, &job->submission) == STATUS_OK) {
        node_wake(thread->node);
    } else {
        end_job(job, PAUSE_MS);
    }
}

/* Return the delay until the next regular fetch, given that @keys is the stored key set. */
static uint64_t usual_wait_ms(struct job *job, struct slice keys)
{
    const uint64_t period_ms =
        job->fetch.max_age_s > 0 ? job->fetch.max_age_s * 1000ULL : PERIOD_MS;
    const uint64_t marks_ms = wait_for_marks_ms(job->refresher, keys);

    return marks_ms < period_ms ? marks_ms : period_ms;
}

/* Merge the response with the issuer's current keys, unless its keys_url has changed since. */
static void merge_keys(struct job *job)
{
    struct api_thread *thread = job->refresher->thread;
    struct buffer merged = BUFFER_EMPTY;
    struct issuer_row row = {.revision = 0};

    job->wait_ms = PAUSE_MS;
    if (job->n_merges++ < MAX_MERGES && !atomic_load(&job->fetch.is_canceled) &&
        view_begin(thread->store, &thread->view, NULL) == STATUS_OK) {
        if (view_issuer(&thread->view, buffer_slice(&job->source->name), &row) == STATUS_OK &&
            slice_equals_string(row.keys_url, job->fetch.url)) {
            key_merge(row.keys, &job->response, &merged);
            job->wait_ms = usual_wait_ms(job, merged.size > 0 ? buffer_slice(&merged) : row.keys);
        }
        view_end(&thread->view);
    }
    if (merged.size == 0) {
        end_job(job, job->wait_ms);
    } else if (api_node_status(thread)->leader_id == 0) {
        end_job(job, PAUSE_MS); /* Without a leader, removal times may be wrong: retry later. */
    } else {
        store_keys(job, row.revision, buffer_slice(&merged));
    }
    buffer_close(&merged);
}

static void on_fetched(struct message *message)
{
    struct job *job = CONTAINER_OF(message, struct job, fetched);

    CHECK(pthread_join(job->thread, NULL) == 0);
    if (job->keys.size == 0) {
        end_job(job, RETRY_MS);
        return;
    }
    job->response.keys = buffer_slice(&job->keys);
    job->response.arrived_ms = cluster_time_ms(job->refresher);
    job->response.max_age_s = job->fetch.max_age_s;
    merge_keys(job);
}

/* Start the fetch for source->job, which take_due() has allocated. */
static void start_job(struct key_refresher *refresher, struct source *source)
{
    struct job *job = source->job;
    enum status status;

    job->refresher = refresher;
    job->source = source;
    buffer_append_slice(&job->url, buffer_slice(&source->url));
    buffer_append_byte(&job->url, 0);
    job->response.asked_ms = cluster_time_ms(refresher);
    job->fetch.url = (const char *)job->url.data;
    job->fetch.timeout_ms = TIMEOUT_MS;
    job->fetched.deliver = on_fetched;
    refresher->n_jobs++;
    refresher->thread->outstanding++;
    status = thread_start(&job->thread, "keys", fetch_keys, job, &job->error);
    if (status != STATUS_OK) {
        job->status = status;
        end_job(job, RETRY_MS);
    }
}

/* --- Scheduling --- */

/* Update the source for @row. A new issuer or URL is fetched immediately, so that a wrong URL is
 * noticed before the provider rotates its keys. */
static bool on_row(void *data, const struct issuer_row *row)
{
    struct key_refresher *refresher = data;
    struct source *source = next_source(refresher, NULL);

    if (row->keys_url.size == 0) {
        return true;
    }
    while (source != NULL && !slice_equals(buffer_slice(&source->name), row->name)) {
        source = next_source(refresher, source);
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    if (source == NULL) {
        source = memory_new_zeroed(1, sizeof *source);
        buffer_append_slice(&source->name, row->name);
        queue_push(&refresher->sources, &source->link);
    }
    if (source->created_at_ms != row->created_at_ms ||
        !slice_equals(buffer_slice(&source->url), row->keys_url)) {
        source->created_at_ms = row->created_at_ms;
        buffer_clear(&source->url);
        buffer_append_slice(&source->url, row->keys_url);
        source->due_ms = 0;
    }
    if (source->revision != row->revision) {
        source->revision = row->revision;
        make_due_within(refresher, source, wait_for_marks_ms(refresher, row->keys));
    }
    source->listed_at = refresher->revision;
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return true;
}

static enum status list_sources(struct key_refresher *refresher, struct view *view)
{
    struct issuers_row summary;
    enum status status = view_issuers_summary(view, &summary);

    if (status != STATUS_OK || summary.revision == refresher->revision) {
        return status;
    }
    refresher->revision = summary.revision;
    return view_all_issuers(view, on_row, refresher);
}

/* Among the sources that are due, return the one whose last fetch is oldest, and allocate its
 * job. Returns NULL if none is due. Also frees the sources whose issuer or keys_url is gone. */
static struct source *take_due(struct key_refresher *refresher)
{
    uint64_t now_ms = api_now_ms(refresher->thread);
    struct source *due = NULL;
    struct source *next;

    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    for (struct source *source = next_source(refresher, NULL); source != NULL; source = next) {
        next = next_source(refresher, source);
        if (source->job != NULL) {
            continue;
        }
        if (source->listed_at != refresher->revision) {
            remove_source(source);
            publish_warning(refresher);
        } else if (source->due_ms <= now_ms &&
                   source->allowed_ms <= (due == NULL ? now_ms : due->allowed_ms)) {
            due = source;
        }
    }
    if (due != NULL) {
        due->allowed_ms = now_ms + PAUSE_MS;
        due->due_ms = now_ms + PERIOD_MS;
        due->quiet_until_ms = due->was_missed ? now_ms + QUIET_MS : 0;
        due->was_missed = false;
        due->job = memory_new_zeroed(1, sizeof *due->job);
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return due;
}

static void start_due_jobs(struct key_refresher *refresher, struct view *view)
{
    /* If listing fails, start no jobs. The store reports corruption itself. */
    enum status status = list_sources(refresher, view);
    struct source *source;

    while (status == STATUS_OK && refresher->n_jobs < MAX_JOBS &&
           (source = take_due(refresher)) != NULL) {
        start_job(refresher, source);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct key_refresher *refresher = timer->data;
    struct api_thread *thread = refresher->thread;

    if (view_begin(thread->store, &thread->view, NULL) == STATUS_OK) {
        start_due_jobs(refresher, &thread->view);
        view_end(&thread->view);
    }
    CHECK(uv_timer_start(timer, on_tick,
                         next_source(refresher, NULL) == NULL ? IDLE_TICK_MS : TICK_MS, 0) == 0);
}

/* --- Public functions --- */

struct key_refresher *key_refresher_new(struct api_thread *thread)
{
    struct key_refresher *refresher = memory_new_zeroed(1, sizeof *refresher);

    refresher->thread = thread;
    queue_init(&refresher->sources);
    CHECK(pthread_mutex_init(&refresher->mutex, NULL) == 0);
    CHECK(uv_timer_init(&thread->loop, &refresher->timer) == 0);
    refresher->timer.data = refresher;
    CHECK(uv_timer_start(&refresher->timer, on_tick, TICK_MS, 0) == 0);
    return refresher;
}

void key_refresher_stop(struct key_refresher *refresher)
{
    uv_close((uv_handle_t *)&refresher->timer, NULL);
    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        if (source->job != NULL) {
            atomic_store(&source->job->fetch.is_canceled, true);
            atomic_store(&source->job->submission.abandoned, true);
        }
    }
}

void key_refresher_free(struct key_refresher *refresher)
{
    struct source *next;

    if (refresher == NULL) {
        return;
    }
    for (struct source *source = next_source(refresher, NULL); source != NULL; source = next) {
        next = next_source(refresher, source);
        remove_source(source);
    }
    CHECK(pthread_mutex_destroy(&refresher->mutex) == 0);
    free(refresher);
}

static bool is_repeated(struct key_refresher *refresher, struct slice token)
{
    struct slice header = slice_take_until(&token, '.');
    uint32_t hash = XXH32(header.data, header.size, 0);
    unsigned i = hash % HEADERS;

    if (refresher->headers[i].hash != hash) {
        refresher->headers[i].hash = hash;
        refresher->headers[i].misses = 0;
    }
    return ++refresher->headers[i].misses >= REPEATED;
}

void key_refresher_note_miss(struct key_refresher *refresher, uint64_t revision, struct slice token)
{
    if (refresher == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        if (source->revision == revision) {
            uint64_t due_ms = is_repeated(refresher, token) ? 0 : source->quiet_until_ms;

            source->due_ms = due_ms < source->due_ms ? due_ms : source->due_ms;
            source->was_missed = true;
        }
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
}

bool key_refresher_fetches_before(struct key_refresher *refresher, uint64_t revision,
                                  uint64_t until_ms)
{
    bool fetches = false;

    if (refresher == NULL || revision == 0) {
        return false;
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        if (source->revision == revision) {
            fetches =
                source->job != NULL || (source->due_ms < until_ms && source->allowed_ms < until_ms);
        }
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return fetches;
}

unsigned key_refresher_count_failing(struct key_refresher *refresher)
{
    unsigned n = 0;

    if (refresher == NULL) {
        return 0;
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        n += source->failure.status != STATUS_OK ? 1 : 0;
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return n;
}
