#include "api/access/key_refresher.h"

#include <stdlib.h>
#include <xxhash.h>

#include "api/keys/jwt_key_files.h"
#include "api/keys/jwt_keys.h"
#include "api/keys/key_fetch.h"
#include "api/thread/context.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "storage/json/outline.h"
#include "storage/nouns/issuer.h"
#include "storage/schema/result.h"

#define TICK_MS      100u
#define IDLE_TICK_MS 1000u   /* While no issuer has a URL. */
#define PAUSE_MS     4000u   /* Between two fetches for an issuer: anybody can send bad tokens. */
#define RETRY_MS     30000u  /* After a failure. */
#define PERIOD_MS    300000u /* Unless the response has a shorter max-age. */
#define TIMEOUT_MS   10000u
#define MAX_JOBS     8u
#define QUIET_MS     60000u /* Between two fetches for key ids that have come only once. */
#define HEADERS      1024u
#define REPEATED     3u /* Misses, of which one refused request causes two. */

/* An issuer with a URL. */
struct source {
    struct link link;
    struct buffer name;
    uint64_t revision;
    uint64_t listed_at; /* The last revision of all issuers at which it had a URL. */
    uint64_t allowed_ms;
    uint64_t due_ms;
    uint64_t quiet_until_ms;
    bool was_missed; /* Since its last fetch began. */
    bool is_failing;
    struct job *job; /* NULL: none is running. */
};

/* A fetch, and the command that may follow it. */
struct job {
    struct key_refresher *refresher;
    struct source *source;
    uint64_t revision;
    struct buffer url; /* With a NUL. */
    struct buffer old_keys;
    struct buffer new_keys; /* Empty: they are the same. */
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
    uint64_t revision; /* Of all issuers, when they were listed. */
    unsigned n_jobs;
    pthread_mutex_t mutex; /* For changing the sources, and for reading them on other threads. */
    struct queue sources;
    /* Recent headers of refused tokens. Those of a new key repeat, and random ones do not. */
    struct {
        uint32_t hash;
        uint32_t misses;
    } headers[HEADERS];
};

/* The one after @source, or the first after NULL. */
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
    free(source);
}

/* --- A job --- */

static enum status keep_if_changed(struct job *job)
{
    json_t *fetched = NULL;
    json_t *stored = NULL;
    enum status status;

    if (job->new_keys.size > LIMIT_ISSUER_KEYS_BYTES) {
        return error_set(&job->error, STATUS_TOO_LARGE, "the keys have more than %u bytes",
                         LIMIT_ISSUER_KEYS_BYTES);
    }
    status = outline_parse_all(buffer_slice(&job->new_keys), NULL, &fetched, &job->error);
    if (status == STATUS_OK) {
        status = outline_parse_all(buffer_slice(&job->old_keys), NULL, &stored, &job->error);
    }
    if (status == STATUS_OK && jwt_keys_are_same(fetched, stored)) {
        buffer_close(&job->new_keys);
    }
    json_decref(fetched);
    json_decref(stored);
    return status;
}

static void *fetch_keys(void *data)
{
    struct job *job = data;
    struct buffer text = BUFFER_EMPTY;

    thread_set_name("keys");
    job->status = key_fetch_run(&job->fetch, &text, &job->error);
    if (job->status == STATUS_OK) {
        job->status = jwt_keys_convert(buffer_slice(&text), &job->new_keys, &job->error);
    }
    if (job->status == STATUS_OK) {
        job->status = keep_if_changed(job);
    }
    buffer_close(&text);
    mailbox_post(&job->refresher->thread->mailbox, &job->fetched);
    return NULL;
}

/* The next job is due after @wait_ms at the latest. */
static void end_job(struct job *job, uint64_t wait_ms)
{
    struct key_refresher *refresher = job->refresher;
    struct source *source = job->source;
    uint64_t due_ms = api_now_ms(refresher->thread) + wait_ms;
    bool is_failing = job->status != STATUS_OK && job->status != STATUS_CANCELED;

    if (is_failing && !source->is_failing) {
        log_warn("http", "could not refresh the keys of issuer %.*s, so the stored ones stay: %s",
                 (int)source->name.size, (const char *)source->name.data, job->error.text);
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    source->is_failing = is_failing;
    source->due_ms = due_ms < source->due_ms ? due_ms : source->due_ms;
    source->job = NULL;
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    refresher->n_jobs--;
    refresher->thread->outstanding--;
    buffer_close(&job->url);
    buffer_close(&job->old_keys);
    buffer_close(&job->new_keys);
    buffer_close(&job->submission.command);
    buffer_close(&job->submission.result);
    free(job);
}

/* Whatever the outcome is, the next fetch shows whether the stored keys are current. */
static void on_stored(struct message *message)
{
    struct job *job = CONTAINER_OF(message, struct job, submission.base.message);
    struct operation_result operation;
    struct result result;

    if (job->submission.base.status == STATUS_OK &&
        result_decode(buffer_slice(&job->submission.result), &result) == STATUS_OK &&
        result_next(&result.operations, &operation) && operation.outcome == OUTCOME_OK) {
        log_info("http", "stored new keys issuer=%.*s", (int)job->source->name.size,
                 (const char *)job->source->name.data);
    }
    end_job(job, PAUSE_MS);
}

static void store_keys(struct job *job)
{
    struct api_thread *thread = job->refresher->thread;
    struct operation operation = {
        .kind = OPERATION_ISSUER_PATCH,
        .preconditions.if_match = {.kind = CONDITION_TAGS, .n_tags = 1, .tags = {job->revision}},
        .issuer = {.name = buffer_slice(&job->source->name),
                   .keys = {FIELD_SET, buffer_slice(&job->new_keys)},
                   .keys_url = {FIELD_SET, slice_of_string(job->fetch.url)}},
    };
    const struct command command = {.n_operations = 1, .operations = &operation};

    job->submission.base.message.deliver = on_stored;
    job->submission.base.home = &thread->mailbox;
    job->submission.feature_level = command_feature_level(&command);
    command_encode(&command, &job->submission.command);
    if (node_enqueue(thread->node, &job->submission) == STATUS_OK) {
        node_wake(thread->node);
    } else {
        end_job(job, PAUSE_MS);
    }
}

static void on_fetched(struct message *message)
{
    struct job *job = CONTAINER_OF(message, struct job, fetched);

    CHECK(pthread_join(job->thread, NULL) == 0);
    if (job->status != STATUS_OK || atomic_load(&job->fetch.is_canceled)) {
        end_job(job, RETRY_MS);
    } else if (job->new_keys.size > 0) {
        store_keys(job);
    } else {
        end_job(job, job->fetch.max_age_s > 0 ? job->fetch.max_age_s * 1000ull : PERIOD_MS);
    }
}

static void start_job(struct key_refresher *refresher, struct source *source,
                      const struct issuer_row *row)
{
    struct job *job = memory_new_zeroed(1, sizeof *job);
    enum status status;

    job->refresher = refresher;
    job->source = source;
    job->revision = row->revision;
    buffer_append_slice(&job->url, row->keys_url);
    buffer_append_byte(&job->url, 0);
    buffer_append_slice(&job->old_keys, row->keys);
    job->fetch.url = (const char *)job->url.data;
    job->fetch.timeout_ms = TIMEOUT_MS;
    job->fetched.deliver = on_fetched;
    source->job = job;
    refresher->n_jobs++;
    refresher->thread->outstanding++;
    status = thread_start(&job->thread, "keys", fetch_keys, job, &job->error);
    if (status != STATUS_OK) {
        job->status = status;
        end_job(job, RETRY_MS);
    }
}

/* --- Scheduling --- */

/* A new or changed issuer is due, so that a wrong URL shows before the provider rotates. */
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
    if (source->revision != row->revision) {
        source->revision = row->revision;
        source->due_ms = 0;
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

/* Of the due sources, the one whose last fetch is oldest, or NULL. Removes those that are gone. */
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
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return due;
}

static void start_due_jobs(struct key_refresher *refresher, struct view *view)
{
    enum status status = list_sources(refresher, view); /* The store itself reports damage. */
    struct source *source;
    struct issuer_row row;

    while (status == STATUS_OK && refresher->n_jobs < MAX_JOBS &&
           (source = take_due(refresher)) != NULL) {
        status = view_issuer(view, buffer_slice(&source->name), &row);
        if (status == STATUS_OK) {
            start_job(refresher, source, &row);
        }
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

/* --- The interface --- */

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

unsigned key_refresher_count_failing(struct key_refresher *refresher)
{
    unsigned n = 0;

    if (refresher == NULL) {
        return 0;
    }
    CHECK(pthread_mutex_lock(&refresher->mutex) == 0);
    for (struct source *source = NULL; (source = next_source(refresher, source)) != NULL;) {
        n += source->is_failing ? 1 : 0;
    }
    CHECK(pthread_mutex_unlock(&refresher->mutex) == 0);
    return n;
}
