#include "storage/archive/feed/feed_private.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/os/clock.h"
#include "base/os/thread.h"
#include "storage/archive/repository/names.h"

#define QUEUED_BYTES    (4U << 20)
#define DAMAGED_BACKUPS 8U
/* Fail a feed that delivers nothing for this long. Requests to servers have their own timeouts, but
 * a network file system can hang. */
#define STALL_MS 600000U

struct item {
    struct link link;
    struct buffer bytes;
};

struct feed {
    struct feeds *feeds;
    struct feed_request request;
    pthread_t thread;
    atomic_bool is_stopped;
    uint64_t taken_ms; /* When the last item was taken, or else when the feed started. */
    /* The remaining fields are guarded by feeds->mutex. */
    struct queue items;
    size_t queued_bytes;
    struct feed_backup backup; /* Zeroed until a backup is chosen. */
    enum status status;        /* STATUS_BUSY while the thread runs, then its result. */
    struct error error;
};

struct feeds {
    struct feeds_options options;
    struct feed *slots[FEEDS_MAX]; /* A stopped feed stays until its slot is reused. */
    pthread_mutex_t mutex;
    pthread_cond_t has_room;
    /* A ring of the directories of damaged full backups, guarded by the mutex. */
    char damaged[DAMAGED_BACKUPS][NAMES_BYTES];
    unsigned n_damaged;
};

static void lock(const struct feed *feed)
{
    CHECK(pthread_mutex_lock(&feed->feeds->mutex) == 0);
}

static void unlock(const struct feed *feed)
{
    CHECK(pthread_mutex_unlock(&feed->feeds->mutex) == 0);
}

/* --- The feed's thread --- */

bool feed_is_stopped(void *feed)
{
    return atomic_load(&((struct feed *)feed)->is_stopped);
}

void feed_set_backup(struct feed *feed, const struct feed_backup *backup)
{
    lock(feed);
    feed->backup = *backup;
    unlock(feed);
}

enum status feed_put(void *feed, struct slice bytes, struct error *error)
{
    struct feed *self = feed;
    struct item *item;

    lock(self);
    /* Wait for room in the queue. feed_stop() ends this wait too, by emptying the queue. */
    while (self->queued_bytes >= QUEUED_BYTES) {
        CHECK(pthread_cond_wait(&self->feeds->has_room, &self->feeds->mutex) == 0);
    }
    if (feed_is_stopped(self)) {
        unlock(self);
        return error_set(error, STATUS_CANCELED, "the transfer has ended");
    }
    item = memory_new_zeroed(1, sizeof *item);
    buffer_append_slice(&item->bytes, bytes);
    queue_push(&self->items, &item->link);
    self->queued_bytes += bytes.size;
    unlock(self);
    return STATUS_OK;
}

void feed_note_damage(struct feed *feed, const char *directory)
{
    struct feeds *feeds = feed->feeds;

    lock(feed);
    (void)snprintf(feeds->damaged[feeds->n_damaged++ % DAMAGED_BACKUPS], NAMES_BYTES, "%s",
                   directory); /* Cannot be truncated. */
    unlock(feed);
}

bool feed_knows_damage(struct feed *feed, const char *directory)
{
    bool is_known = false;

    lock(feed);
    for (unsigned i = 0; i < DAMAGED_BACKUPS && !is_known; i++) {
        is_known = strcmp(feed->feeds->damaged[i], directory) == 0;
    }
    unlock(feed);
    return is_known;
}

static void *run(void *data)
{
    struct feed *feed = data;
    struct error error = {.text = ""};
    enum status status;

    thread_set_name("feed");
    thread_ignore_broken_pipes();
    status = feed_produce(feed, &feed->feeds->options, &feed->request, &error);
    lock(feed);
    feed->status = status == STATUS_OK ? STATUS_END : STATUS_NOT_FOUND;
    feed->error = error;
    unlock(feed);
    return NULL;
}

/* --- Starting, reading and stopping a feed --- */

struct feeds *feeds_open(const struct feeds_options *options)
{
    struct feeds *feeds = memory_new_zeroed(1, sizeof *feeds);

    feeds->options = *options;
    CHECK(pthread_mutex_init(&feeds->mutex, NULL) == 0);
    clock_condition_init(&feeds->has_room);
    return feeds;
}

static void clear_slot(struct feed **slot)
{
    if (*slot != NULL) {
        CHECK(feed_is_stopped(*slot));
        CHECK(pthread_join((*slot)->thread, NULL) == 0);
        free(*slot);
        *slot = NULL;
    }
}

void feeds_close(struct feeds *feeds)
{
    if (feeds == NULL) {
        return;
    }
    for (unsigned i = 0; i < FEEDS_MAX; i++) {
        clear_slot(&feeds->slots[i]);
    }
    CHECK(pthread_cond_destroy(&feeds->has_room) == 0);
    CHECK(pthread_mutex_destroy(&feeds->mutex) == 0);
    free(feeds);
}

static bool is_in_use(struct feed *feed)
{
    bool is_running;

    lock(feed);
    is_running = feed->status == STATUS_BUSY;
    unlock(feed);
    return is_running || !feed_is_stopped(feed);
}

enum status feed_start(struct feeds *feeds, const struct feed_request *request, struct feed **feed,
                       struct error *error)
{
    struct feed *started;
    enum status status;
    unsigned i = 0;

    while (i < FEEDS_MAX && feeds->slots[i] != NULL && is_in_use(feeds->slots[i])) {
        i++;
    }
    if (i == FEEDS_MAX) {
        return error_set(error, STATUS_BUSY, "%u transfers are already reading its archive",
                         FEEDS_MAX);
    }
    clear_slot(&feeds->slots[i]);
    started = memory_new_zeroed(1, sizeof *started);
    started->feeds = feeds;
    started->request = *request;
    started->taken_ms = clock_ms();
    started->status = STATUS_BUSY;
    queue_init(&started->items);
    status = thread_start(&started->thread, "feed", run, started, error);
    if (status != STATUS_OK) {
        free(started);
        return status;
    }
    feeds->slots[i] = started;
    *feed = started;
    return STATUS_OK;
}

/* Return the status and error for a feed that has nothing available. The mutex must be held. */
static enum status explain(const struct feed *feed, struct error *error)
{
    if (feed->status == STATUS_BUSY && clock_ms() - feed->taken_ms > STALL_MS) {
        return error_set(error, STATUS_NOT_FOUND, "its archive has returned no data for %u seconds",
                         STALL_MS / 1000);
    }
    return error_set(error, feed->status, "%s", feed->error.text);
}

enum status feed_backup(struct feed *feed, struct feed_backup *backup, struct error *error)
{
    enum status status = STATUS_OK;

    lock(feed);
    if (feed->backup.image_bytes > 0) {
        *backup = feed->backup;
    } else {
        status = explain(feed, error);
    }
    unlock(feed);
    return status;
}

/* Move the first queued item to @bytes. False if the queue is empty. The mutex must be held. */
static bool pop(struct feed *feed, struct buffer *bytes)
{
    struct link *link = queue_pop(&feed->items);
    struct item *item;

    if (link == NULL) {
        return false;
    }
    item = CONTAINER_OF(link, struct item, link);
    buffer_close(bytes);
    *bytes = item->bytes;
    free(item);
    feed->queued_bytes -= bytes->size;
    feed->taken_ms = clock_ms();
    CHECK(pthread_cond_broadcast(&feed->feeds->has_room) == 0);
    return true;
}

enum status feed_take(struct feed *feed, struct buffer *item, struct error *error)
{
    enum status status;

    lock(feed);
    status = pop(feed, item) ? STATUS_OK : explain(feed, error);
    unlock(feed);
    return status;
}

void feed_stop(struct feed *feed)
{
    if (feed == NULL) {
        return;
    }
    lock(feed);
    atomic_store(&feed->is_stopped, true);
    for (struct link *link = queue_first(&feed->items); link != NULL;) {
        struct item *item = CONTAINER_OF(link, struct item, link);

        link = queue_next(&feed->items, link);
        buffer_close(&item->bytes);
        free(item);
    }
    queue_init(&feed->items);
    feed->queued_bytes = 0;
    CHECK(pthread_cond_broadcast(&feed->feeds->has_room) == 0);
    unlock(feed);
}
