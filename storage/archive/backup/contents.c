/* A download of a full backup waits for its turn, and then reads the backup from a repository or
 * from another node (contents_relay.c). All downloads share one rate. */
#include "storage/archive/backup/contents.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/pace.h"
#include "base/core/queue.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/backup/contents_relay.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/backup/repository_open.h"

#define LONGEST_WAIT_MS 100u /* Before a download checks whether it was canceled. */

struct contents {
    struct contents_options options;
    pthread_mutex_t mutex; /* Guards what follows. */
    pthread_cond_t changed;
    unsigned refs;
    unsigned n_reading;
    struct queue waiting; /* For their turn. */
    struct pace pace;
};

static void lock(struct contents *contents)
{
    CHECK(pthread_mutex_lock(&contents->mutex) == 0);
}

static void unlock(struct contents *contents)
{
    CHECK(pthread_mutex_unlock(&contents->mutex) == 0);
}

static void unlock_and_wake(struct contents *contents)
{
    CHECK(pthread_cond_broadcast(&contents->changed) == 0);
    unlock(contents);
}

static enum status canceled(struct error *error)
{
    return error_set(error, STATUS_CANCELED, "the download was canceled");
}

/* --- Turns and the rate --- */

/* False: the download was canceled. */
static bool await_turn(struct contents *contents, const struct image_receiver *receiver)
{
    struct link link = {0};
    bool has_turn = false;

    lock(contents);
    queue_push(&contents->waiting, &link);
    while (!has_turn && !receiver->is_canceled(receiver->data)) {
        has_turn =
            queue_first(&contents->waiting) == &link && contents->n_reading < LIMIT_BACKUP_READERS;
        if (!has_turn) {
            (void)clock_condition_wait_ms(&contents->changed, &contents->mutex, LONGEST_WAIT_MS);
        }
    }
    queue_remove(&link);
    contents->n_reading += has_turn ? 1 : 0;
    unlock_and_wake(contents);
    return has_turn;
}

static void end_turn(struct contents *contents)
{
    lock(contents);
    contents->n_reading--;
    unlock_and_wake(contents);
}

/* A receiver that passes the bytes on to another one, at the shared rate. */
struct pacing {
    struct contents *contents;
    const struct image_receiver *receiver;
};

static bool is_paced_canceled(void *data)
{
    const struct pacing *pacing = data;

    return pacing->receiver->is_canceled(pacing->receiver->data);
}

static struct image_range choose_paced(void *data, const struct image_label *label)
{
    const struct pacing *pacing = data;

    return pacing->receiver->choose(pacing->receiver->data, label);
}

/* Each download waits for the debt of those before it, so that they take turns. */
static enum status take_paced(void *data, struct slice bytes, struct error *error)
{
    const struct pacing *pacing = data;
    struct pace *pace = &pacing->contents->pace;
    uint64_t due_ms;

    lock(pacing->contents);
    due_ms = clock_ms();
    due_ms += pace_allows(pace, due_ms) ? 0 : pace_wait_ms(pace);
    pace_spend(pace, bytes.size);
    unlock(pacing->contents);
    for (uint64_t now_ms = clock_ms(); now_ms < due_ms; now_ms = clock_ms()) {
        if (is_paced_canceled(data)) {
            return canceled(error);
        }
        clock_sleep_ms(due_ms - now_ms < LONGEST_WAIT_MS ? due_ms - now_ms : LONGEST_WAIT_MS);
    }
    return pacing->receiver->take(pacing->receiver->data, bytes, error);
}

/* --- From a repository --- */

struct reading {
    struct object_reading object;
    const struct image_receiver *receiver;
    const char *directory;
    struct manifest manifest;
    struct image_range rest;
    uint64_t skipped_bytes;   /* Of the next block. */
    struct buffer last_block; /* Of the backup. It is sent once its segment has been verified. */
};

/* STATUS_END: the range is complete. */
static enum status on_block(void *data, struct slice block, struct error *error)
{
    struct reading *reading = data;
    struct image_range *rest = &reading->rest;
    enum status status;

    block = slice_from(block,
                       reading->skipped_bytes < block.size ? reading->skipped_bytes : block.size);
    reading->skipped_bytes = 0;
    block.size = block.size < rest->end - rest->first ? block.size : rest->end - rest->first;
    rest->first += block.size;
    if (rest->first == reading->manifest.image_bytes) {
        buffer_append_slice(&reading->last_block, block);
        return STATUS_OK;
    }
    status = reading->receiver->take(reading->receiver->data, block, error);
    return status == STATUS_OK && rest->first == rest->end ? STATUS_END : status;
}

/* Read one block, or all remaining segments if the next byte is the first of a segment. */
static enum status read_more(struct reading *reading, struct error *error)
{
    struct object_reading object = reading->object;
    uint64_t offset = reading->rest.first;
    const unsigned segment = manifest_find_segment(&reading->manifest, &offset);
    char name[NAMES_BYTES];
    enum status status;

    if (offset == 0) {
        return full_read_from(object.repository, reading->directory, &reading->manifest,
                              object.keys, segment, on_block, reading, error);
    }
    names_segment(reading->directory, segment, name);
    object.name = name;
    reading->skipped_bytes = offset % OBJECT_BLOCK_BYTES;
    status = object_read_block(&object, offset / OBJECT_BLOCK_BYTES, error);
    return status == STATUS_NOT_FOUND
               ? error_prefix(error, "could not read a segment of the full backup")
               : status;
}

static enum status read_range(struct reading *reading, struct error *error)
{
    const struct image_receiver *receiver = reading->receiver;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && reading->rest.first < reading->rest.end) {
        const uint64_t before = reading->rest.first;

        status = read_more(reading, error);
        if (status == STATUS_OK && reading->rest.first == before) {
            status = error_set(error, STATUS_CORRUPT, "\"%s\" is shorter than its manifest says",
                               reading->directory);
        }
    }
    if (status == STATUS_OK && reading->last_block.size > 0) {
        status = receiver->take(receiver->data, buffer_slice(&reading->last_block), error);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status read_full(struct reading *reading, struct error *error)
{
    struct manifest *manifest = &reading->manifest;
    struct image_label label;
    enum status status =
        full_manifest(reading->object.repository, reading->directory, manifest, error);

    if (status != STATUS_OK) {
        return status;
    }
    label.bytes = manifest->image_bytes;
    label.revision = manifest->facts.state.revision;
    image_write_tag(label.revision, manifest->digest, label.tag);
    if (label.bytes == 0) {
        status = error_set(error, STATUS_CORRUPT, "\"%s\" is empty", reading->directory);
    } else {
        reading->rest = reading->receiver->choose(reading->receiver->data, &label);
        status = read_range(reading, error);
    }
    buffer_close(&reading->last_block);
    manifest_close(manifest);
    return status;
}

static enum status send_from_repository(const struct contents_options *options,
                                        const struct contents_source *source,
                                        const struct image_receiver *receiver, struct error *error)
{
    const struct repository_options opening = {
        .url = options->find_url(options->data, source->repository),
        .data = receiver->data,
        .is_canceled = receiver->is_canceled,
        .reads_gently = true,
    };
    struct reading reading = {.object = {.kind = OBJECT_SEGMENT,
                                         .keys = options->keys,
                                         .on_content = on_block,
                                         .data = &reading},
                              .receiver = receiver,
                              .directory = source->directory};
    enum status status;

    CHECK(opening.url != NULL);
    status = repository_open(&opening, &reading.object.repository, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = read_full(&reading, error);
    if (status != STATUS_OK && status != STATUS_CANCELED) {
        log_warn("archive", "could not read a full backup for a download repository=%s: %s",
                 repository_url(reading.object.repository), error->text);
    }
    repository_close(reading.object.repository);
    return status == STATUS_CORRUPT ? error_prefix(error, "the full backup is damaged") : status;
}

/* --- Downloads --- */

/* If requests of other nodes waited for a turn, two nodes could wait for each other. */
enum status contents_send(struct contents *contents, const struct contents_source *source,
                          const struct image_receiver *receiver, struct error *error)
{
    struct pacing pacing = {contents, receiver};
    const struct image_receiver paced = {&pacing, is_paced_canceled, choose_paced, take_paced};
    enum status status;

    if (!source->is_for_relay && !await_turn(contents, receiver)) {
        return canceled(error);
    }
    status = source->api_address[0] == '\0'
                 ? send_from_repository(&contents->options, source, &paced, error)
                 : contents_relay(&contents->options, source, &paced, error);
    if (!source->is_for_relay) {
        end_turn(contents);
    }
    return status;
}

void contents_retain(struct contents *contents)
{
    lock(contents);
    contents->refs++;
    unlock(contents);
}

void contents_release(struct contents *contents)
{
    lock(contents);
    contents->refs--;
    unlock_and_wake(contents);
}

struct contents *contents_open(const struct contents_options *options)
{
    struct contents *contents = memory_new_zeroed(1, sizeof *contents);

    contents->options = *options;
    contents->pace = pace_of(options->bytes_per_second, clock_ms());
    queue_init(&contents->waiting);
    clock_condition_init(&contents->changed);
    CHECK(pthread_mutex_init(&contents->mutex, NULL) == 0);
    return contents;
}

void contents_close(struct contents *contents)
{
    if (contents == NULL) {
        return;
    }
    lock(contents);
    while (contents->refs > 0) {
        CHECK(pthread_cond_wait(&contents->changed, &contents->mutex) == 0);
    }
    unlock(contents);
    CHECK(pthread_cond_destroy(&contents->changed) == 0);
    CHECK(pthread_mutex_destroy(&contents->mutex) == 0);
    free(contents);
}
