/* 1. A request finds an image that is fresh enough, or waits in the queue.
 * 2. The thread makes one, of the state as it is then. Every request for that index or an earlier
 * one gets it, also if it arrived meanwhile. If nobody can use it any more, the thread stops.
 * 3. The image stays in the list, and in its file, until nobody has used it for a while.
 *
 * What can go wrong:
 * - There is no room, or the file cannot be written: everybody who waits is told, and what was
 *   written is removed.
 * - All files are in use: STATUS_BUSY. One that is too old gives no more bytes, so its users go,
 * and ask for another.
 *
 * A spool has one reference of the list, while it is in there, and one of each user. When the last
 * is given back, the thread removes its file. */
#include "storage/snapshot/image_spool_private.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/core/limits.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/core/memory.h"
#include "base/os/thread.h"

#define DISCARD_WAIT_NS 5000000000u

void image_spools_lock(struct image_spools *spools)
{
    CHECK(pthread_mutex_lock(&spools->mutex) == 0);
}

void image_spools_unlock(struct image_spools *spools)
{
    CHECK(pthread_mutex_unlock(&spools->mutex) == 0);
}

static void release_spools(struct image_spools *spools)
{
    CHECK(pthread_mutex_destroy(&spools->mutex) == 0);
    CHECK(pthread_cond_destroy(&spools->wake) == 0);
    CHECK(pthread_cond_destroy(&spools->made) == 0);
    free(spools->directory);
    free(spools);
}

/* --- References. With the lock held. --- */

static void unref(struct image_spool *spool)
{
    CHECK(spool->refs > 0);
    spool->used_ms = clock_ms();
    if (--spool->refs == 0) {
        queue_push(&spool->spools->dead, &spool->link);
    }
}

/* Remove the files that nobody has any more; without the lock meanwhile. */
static void bury(struct image_spools *spools)
{
    struct link *link;

    while ((link = queue_pop(&spools->dead)) != NULL) {
        struct image_spool *spool = CONTAINER_OF(link, struct image_spool, link);
        uint64_t bytes = spool->totals.file_bytes;

        image_spools_unlock(spools);
        image_spool_release_file(spool);
        image_spools_lock(spools);
        spools->n_spools--;
        spools->statistics.files--;
        spools->statistics.file_bytes -= bytes;
    }
}

static struct image_spool *ref(struct image_spool *spool)
{
    spool->refs++;
    spool->used_ms = clock_ms();
    return spool;
}

static void unlist(struct image_spool *spool)
{
    CHECK(spool->is_listed);
    queue_remove(&spool->link);
    spool->is_listed = false;
    unref(spool);
}

static bool is_unused(const struct image_spool *spool)
{
    return spool->refs == 1 && spool->is_listed;
}

/* --- Keeping few, and not for long. With the lock held. --- */

static struct image_spool *spool_of(struct link *link)
{
    return CONTAINER_OF(link, struct image_spool, link);
}

/* Reading extends the life of a file, so its size does not limit a transfer. */
static uint64_t expiry_ms(const struct image_spool *spool)
{
    uint64_t read_bytes = atomic_load(&spool->read_bytes);
    uint64_t bytes = read_bytes < spool->totals.file_bytes ? read_bytes : spool->totals.file_bytes;

    return spool->made_ms + spool->spools->options.max_age_ms + (bytes >> 20) * 1000;
}

/* Remove what is too old; gives when to look again, UINT64_MAX if nothing is there. */
static uint64_t sweep(struct image_spools *spools)
{
    struct link *link = queue_first(&spools->list);
    uint64_t next_ms = UINT64_MAX;
    uint64_t now = clock_ms();

    while (link != NULL) {
        struct image_spool *spool = spool_of(link);
        uint64_t end_ms = expiry_ms(spool);
        uint64_t unused_ms = spool->used_ms + spools->options.keep_ms;

        link = queue_next(&spools->list, link);
        if (is_unused(spool) && unused_ms < end_ms) {
            end_ms = unused_ms;
        }
        if (now >= end_ms) {
            atomic_store(&spool->is_too_old, true);
            unlist(spool);
        } else {
            next_ms = end_ms < next_ms ? end_ms : next_ms;
        }
    }
    return next_ms;
}

/* The thread only. */
static bool drop_oldest_unused(struct image_spools *spools)
{
    struct link *link;

    for (link = queue_first(&spools->list); link != NULL; link = queue_next(&spools->list, link)) {
        if (is_unused(spool_of(link))) {
            unlist(spool_of(link));
            bury(spools);
            return true;
        }
    }
    return false;
}

static enum status make_room(struct image_spools *spools, struct error *error)
{
    struct store_statistics store = {.used_bytes = 0};

    (void)sweep(spools);
    bury(spools);
    while (spools->n_spools >= spools->options.max_files) {
        if (!drop_oldest_unused(spools)) {
            return error_set(error, STATUS_BUSY, "%u %ss are already being read", spools->n_spools,
                             image_spools_noun(spools));
        }
    }
    /* An image is hardly ever larger than the state. One that is not wanted goes before that. */
    if (store_statistics(spools->options.store, &store, NULL) != STATUS_OK) {
        return STATUS_OK; /* Whether there is room shows while it is written. */
    }
    while (image_spools_spare_bytes(spools) < store.used_bytes && drop_oldest_unused(spools)) {
    }
    return STATUS_OK;
}

/* Without the lock. */
void image_spools_discard(struct image_spools *spools)
{
    const uint64_t until_ns = clock_ns() + DISCARD_WAIT_NS;
    struct link *link;

    image_spools_lock(spools);
    atomic_store(&spools->is_discarded, spools->is_making);
    CHECK(pthread_cond_signal(&spools->wake) == 0);
    while (atomic_load(&spools->is_discarded) &&
           clock_condition_wait(&spools->made, &spools->mutex, until_ns)) {
    }
    while ((link = queue_first(&spools->list)) != NULL) {
        struct image_spool *spool = spool_of(link);

        log_warn("image", "removed the %s, because the state needs its disk space",
                 image_spools_noun(spools));
        atomic_store(&spool->is_too_old, true);
        /* Removing the file would free nothing while a reader has it open. */
        if (truncate(spool->path, 0) != 0) {
            log_warn("image", "could not empty \"{file.path}%s\": %s", spool->path,
                     strerror(errno));
        }
        unlist(spool);
    }
    CHECK(pthread_cond_signal(&spools->wake) == 0);
    image_spools_unlock(spools);
}

void image_spools_wait_until(struct image_spools *spools, uint64_t ms)
{
    (void)clock_condition_wait(&spools->wake, &spools->mutex,
                               ms == UINT64_MAX ? UINT64_MAX : ms * 1000000);
}

/* --- Answering. With the lock held. --- */

static struct image_spool_request *request_of(struct link *link)
{
    return CONTAINER_OF(CONTAINER_OF(link, struct message, link), struct image_spool_request,
                        message);
}

static void post(struct image_spools *spools, struct image_spool_request *request)
{
    queue_remove(&request->message.link);
    spools->n_requests--;
    mailbox_post(request->home, &request->message);
}

/* All who want what is called @source; NULL: all. */
static void answer_all(struct image_spools *spools, const char *source, enum status status,
                       const struct error *error)
{
    struct link *link = queue_first(&spools->requests);

    while (link != NULL) {
        struct image_spool_request *request = request_of(link);

        link = queue_next(&spools->requests, link);
        if (source == NULL || strcmp(source, request->source) == 0) {
            request->status = status;
            request->error = *error;
            post(spools, request);
        }
    }
}

static bool is_fresh(const struct image_spool *spool, const struct image_spool_request *request)
{
    return strcmp(spool->source, request->source) == 0 &&
           spool->facts.state.applied_index >= request->min_index &&
           strcmp(spool->facts.cluster_id, request->cluster_id) == 0;
}

bool image_spool_is_awaited(const struct image_spool *spool)
{
    struct queue *requests = &spool->spools->requests;

    for (struct link *link = queue_first(requests); link != NULL;
         link = queue_next(requests, link)) {
        if (request_of(link)->is_for_member || is_fresh(spool, request_of(link))) {
            return true;
        }
    }
    return spool->is_for_member;
}

static void give(struct image_spool *spool, struct image_spool_request *request)
{
    request->status = STATUS_OK;
    request->spool = ref(spool);
}

/* @spool is new: it goes into the list, and to whom it is fresh enough for. */
static void publish(struct image_spools *spools, struct image_spool *spool)
{
    struct link *link = queue_first(&spools->requests);
    unsigned n_given = 0;

    spool->refs = 1;
    spool->made_ms = clock_ms();
    spool->used_ms = spool->made_ms;
    spool->is_listed = true;
    queue_push(&spools->list, &spool->link);
    spools->n_spools++;
    spools->statistics.files++;
    spools->statistics.file_bytes += spool->totals.file_bytes;
    while (link != NULL) {
        struct image_spool_request *request = request_of(link);

        link = queue_next(&spools->requests, link);
        if (is_fresh(spool, request)) {
            give(spool, request);
            post(spools, request);
            n_given++;
        }
    }
    spools->statistics.shared += n_given > 0 ? n_given - 1 : 0;
}

/* --- The thread --- */

/* For the first request; with the lock held, which is given up meanwhile. */
static void serve(struct image_spools *spools)
{
    struct image_spool *spool = NULL;
    char source[IMAGE_SOURCE_BYTES] = "";
    struct error error = {.text = ""};
    enum status status = make_room(spools, &error);
    const char *whom = NULL; /* Without room, nobody gets one. */

    if (status == STATUS_OK && !queue_is_empty(&spools->requests)) { /* Room takes a while. */
        spool = image_spool_new(spools, request_of(queue_first(&spools->requests)));
        memcpy(source, spool->source, sizeof source);
        whom = source;
        spools->is_making = true;
        image_spools_unlock(spools);
        status = image_spool_make(spools, spool, &error);
        image_spools_lock(spools);
        spools->is_making = false;
        atomic_store(&spools->is_discarded, false);
        CHECK(pthread_cond_broadcast(&spools->made) == 0);
    }
    if (status == STATUS_OK && spool != NULL) {
        publish(spools, spool);
    } else if (status != STATUS_OK && status != STATUS_CANCELED) {
        log_warn("image", "could not export %s{source}%s: %s", source[0] == '\0' ? "the state" : "",
                 source, error.text);
        answer_all(spools, whom, status, &error);
    }
}

static void *run(void *data)
{
    struct image_spools *spools = data;
    struct error closed;

    if (spools->options.has_exports) {
        thread_set_name("exports");
        thread_give_way();
    } else {
        /* It holds a read transaction, and a member may wait for it: only its rate slows it. */
        thread_set_name("images");
    }
    (void)error_set(&closed, STATUS_CLOSED, "the node is shutting down");
    image_spools_lock(spools);
    while (!atomic_load(&spools->is_closing)) {
        uint64_t next_ms = sweep(spools);

        if (!queue_is_empty(&spools->dead)) {
            bury(spools);
        } else if (queue_is_empty(&spools->requests)) {
            image_spools_wait_until(spools, next_ms);
        } else {
            serve(spools);
        }
    }
    answer_all(spools, NULL, STATUS_CLOSED, &closed);
    image_spools_unlock(spools);
    return NULL;
}

/* --- Life --- */

static void init_locks(struct image_spools *spools)
{
    clock_condition_init(&spools->wake);
    clock_condition_init(&spools->made);
    CHECK(pthread_mutex_init(&spools->mutex, NULL) == 0);
}

static void set_default(unsigned *value, unsigned otherwise)
{
    *value = *value == 0 ? otherwise : *value;
}

enum status image_spools_open(const struct image_spools_options *options,
                              struct image_spools **spools, struct error *error)
{
    const char *prefix = options->has_exports ? "export-" : "image-";
    enum status status = image_spools_prepare_directory(options->directory, prefix, error);
    struct image_spools *opened;

    if (status != STATUS_OK) {
        return status;
    }
    opened = memory_new_zeroed(1, sizeof *opened);
    opened->options = *options;
    opened->directory = memory_copy_string(options->directory);
    opened->prefix = prefix;
    set_default(&opened->options.max_files, LIMIT_SPOOL_FILES);
    set_default(&opened->options.keep_ms, LIMIT_SPOOL_KEEP_MS);
    set_default(&opened->options.max_age_ms, LIMIT_SPOOL_AGE_MS);
    if (options->bytes_per_second == 0) {
        opened->options.bytes_per_second = LIMIT_TRANSFER_RATE;
    }
    queue_init(&opened->requests);
    queue_init(&opened->list);
    queue_init(&opened->dead);
    init_locks(opened);
    status = thread_start(&opened->thread, image_spools_noun(opened), run, opened, error);
    if (status != STATUS_OK) {
        release_spools(opened);
        return status;
    }
    *spools = opened;
    return STATUS_OK;
}

/* Called with the lock held, after the thread has ended. Removes the unused files and unlocks.
 * Frees @spools when no image is in use. */
static void unlock_closed(struct image_spools *spools)
{
    bool is_last;

    bury(spools);
    is_last = spools->n_spools == 0;
    image_spools_unlock(spools);
    if (is_last) {
        release_spools(spools);
    }
}

void image_spools_close(struct image_spools *spools)
{
    struct link *link;

    if (spools == NULL) {
        return;
    }
    image_spools_lock(spools);
    atomic_store(&spools->is_closing, true);
    CHECK(pthread_cond_signal(&spools->wake) == 0);
    image_spools_unlock(spools);
    CHECK(pthread_join(spools->thread, NULL) == 0);
    image_spools_lock(spools);
    while ((link = queue_first(&spools->list)) != NULL) {
        unlist(spool_of(link));
    }
    spools->is_closed = true;
    unlock_closed(spools);
}

/* --- Requests --- */

/* The newest that is fresh enough, or NULL. With the lock held. */
static struct image_spool *find_fresh(struct image_spools *spools,
                                      const struct image_spool_request *request)
{
    struct image_spool *found = NULL;
    struct link *link;

    (void)sweep(spools);
    for (link = queue_first(&spools->list); link != NULL; link = queue_next(&spools->list, link)) {
        if (is_fresh(spool_of(link), request) &&
            clock_ms() - spool_of(link)->made_ms <= spools->options.max_age_ms) {
            found = spool_of(link);
        }
    }
    return found;
}

bool image_spools_request(struct image_spools *spools, struct image_spool_request *request)
{
    struct image_spool *spool;
    bool is_done = true;

    CHECK(strlen(request->cluster_id) == IMAGE_CLUSTER_BYTES);
    request->spool = NULL;
    image_spools_lock(spools);
    spool = find_fresh(spools, request);
    if (spool != NULL) {
        give(spool, request);
        spools->statistics.shared++;
    } else if (atomic_load(&spools->is_closing)) {
        request->status = error_set(&request->error, STATUS_CLOSED, "the node is shutting down");
    } else if (spools->n_requests >= LIMIT_SPOOL_REQUESTS) {
        request->status = error_set(&request->error, STATUS_BUSY,
                                    "too many requests are waiting for %s on this node",
                                    spools->options.has_exports ? "an export" : "a snapshot");
    } else {
        queue_push(&spools->requests, &request->message.link);
        spools->n_requests++;
        CHECK(pthread_cond_signal(&spools->wake) == 0);
        is_done = false;
    }
    image_spools_unlock(spools);
    return is_done;
}

void image_spools_cancel(struct image_spools *spools, struct image_spool_request *request)
{
    struct link *link;

    image_spools_lock(spools);
    for (link = queue_first(&spools->requests); link != NULL;
         link = queue_next(&spools->requests, link)) {
        if (request_of(link) == request) {
            request->status = STATUS_CANCELED;
            post(spools, request);
            break;
        }
    }
    image_spools_unlock(spools);
}

/* By @tag if that is not NULL, else by @index. */
static struct image_spool *find(struct image_spools *spools, const char *source,
                                const struct slice *tag, uint64_t index)
{
    struct image_spool *found = NULL;
    struct link *link;

    image_spools_lock(spools);
    (void)sweep(spools);
    for (link = queue_first(&spools->list); link != NULL && found == NULL;
         link = queue_next(&spools->list, link)) {
        struct image_spool *spool = spool_of(link);
        bool is_it = tag != NULL ? slice_equals_string(*tag, spool->tag)
                                 : spool->facts.state.applied_index == index;

        if (is_it && strcmp(source, spool->source) == 0) {
            found = ref(spool);
        }
    }
    image_spools_unlock(spools);
    return found;
}

struct image_spool *image_spools_find(struct image_spools *spools, const char *source,
                                      struct slice tag)
{
    return find(spools, source, &tag, 0);
}

struct image_spool *image_spools_find_index(struct image_spools *spools, uint64_t index)
{
    return find(spools, "", NULL, index);
}

const char *image_spools_noun(const struct image_spools *spools)
{
    return spools->options.has_exports ? "export" : "snapshot";
}

/* --- One image --- */

bool image_spool_is_export(const struct image_spool *spool)
{
    return spool->spools->options.has_exports;
}

const char *image_spool_source(const struct image_spool *spool)
{
    return spool->source;
}

const char *image_spool_tag(const struct image_spool *spool)
{
    return spool->tag;
}

const struct image_facts *image_spool_facts(const struct image_spool *spool)
{
    return &spool->facts;
}

const struct image_totals *image_spool_totals(const struct image_spool *spool)
{
    return &spool->totals;
}

uint64_t image_spool_pieces(const struct image_spool *spool)
{
    return image_file_pieces(spool->file);
}

/* After a read that has ended with @status. A discarded file is empty, which is no damage. */
static enum status check_age(struct image_spool *spool, enum status status, struct error *error)
{
    /* The sweep may be held up by a long export. */
    if (atomic_load(&spool->is_too_old) || clock_ms() > expiry_ms(spool)) {
        return error_set(error, STATUS_CLOSED, "the %s has expired",
                         image_spools_noun(spool->spools));
    }
    return status;
}

enum status image_spool_send(struct image_spool *spool, const struct image_receiver *receiver,
                             struct error *error)
{
    struct image_label label = {.bytes = spool->totals.file_bytes,
                                .revision = spool->facts.state.revision};
    struct buffer bytes = BUFFER_EMPTY;
    enum status status = STATUS_OK;
    struct image_range range;

    memcpy(label.tag, spool->tag, sizeof label.tag);
    range = receiver->choose(receiver->data, &label);
    while (status == STATUS_OK && range.first < range.end) {
        uint64_t size = FILES_GENTLE_BYTES - range.first % FILES_GENTLE_BYTES;

        size = size < range.end - range.first ? size : range.end - range.first;
        buffer_clear(&bytes);
        status =
            files_read_gently(spool->download_fd, range.first, size, spool->path, &bytes, error);
        status = check_age(spool, status, error);
        if (status == STATUS_OK && bytes.size < size) {
            status = error_set(error, STATUS_IO, "\"%s\" was truncated", spool->path);
        }
        if (status == STATUS_OK) {
            atomic_fetch_add(&spool->read_bytes, size);
            status = receiver->take(receiver->data, buffer_slice(&bytes), error);
        }
        range.first += size;
    }
    buffer_close(&bytes);
    return status;
}

enum status image_spool_piece(struct image_spool *spool, uint64_t number, struct buffer *bytes,
                              struct error *error)
{
    const size_t before = bytes->size;
    enum status status = image_file_piece(spool->file, number, bytes, error);

    status = check_age(spool, status, error);
    if (status != STATUS_OK) {
        bytes->size = before;
    }
    atomic_fetch_add(&spool->read_bytes, bytes->size - before);
    return status;
}

void image_spool_release(struct image_spool *spool)
{
    struct image_spools *spools;

    if (spool == NULL) {
        return;
    }
    spools = spool->spools;
    image_spools_lock(spools);
    unref(spool);
    if (spools->is_closed) {
        unlock_closed(spools);
        return;
    }
    CHECK(pthread_cond_signal(&spools->wake) == 0); /* It may be swept earlier now. */
    image_spools_unlock(spools);
}

void image_spools_statistics(struct image_spools *spools,
                             struct image_spools_statistics *statistics)
{
    image_spools_lock(spools);
    *statistics = spools->statistics;
    statistics->waiting = spools->n_requests;
    image_spools_unlock(spools);
}
