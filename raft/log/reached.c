/* Delays libraft's append callbacks until the file "reached" is up to date (reached.h):
 *
 * 1. reached_append() counts bytes as libraft does, to predict which append begins a segment.
 * 2. on_written() marks an append as completed.
 * 3. release() runs libraft's callbacks in order. It pauses at an append that begins a segment,
 *    until store() has persisted that append's first index on another thread. */
#include "raft/log/reached.h"

#include <endian.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/core/wire.h"
#include "base/os/files.h"
#include "raft/log/log_batch.h"
#include "raft/log/note_file.h"

#define FILE_NAME    "/reached"
#define FORMAT_BYTES 8U

struct append {
    struct raft_io_append real;
    struct link link;
    struct reached *reached;
    struct raft_io_append *request;
    raft_io_append_cb cb;
    uint64_t first_index;
    uint64_t last_index;
    bool must_be_noted; /* Persist first_index in the file before calling libraft back. */
    bool is_written;
    int rv;
};

struct reached {
    struct reached_options options;
    char *path;
    bool has_begun;
    uint64_t next_index;    /* First index of the next append. */
    uint64_t written_index; /* Last index known to be in the log on disk. */
    uint64_t used_bytes;    /* Bytes in the current segment; 0 if the next append begins one. */
    struct queue appends;   /* Oldest first. */
    uv_work_t work;
    bool is_working;

    pthread_mutex_t mutex; /* Guards the fields below; held while the file is written. */
    uint64_t wanted;       /* The index to persist. Its only writer, the loop, reads it unlocked. */
    uint64_t stored;
    struct error failure;
};

/* --- Reading and writing the file --- */

enum status reached_read(const char *directory, uint64_t *index, struct error *error)
{
    char *path = files_join(directory, FILE_NAME);
    struct buffer record = BUFFER_EMPTY;
    const enum status status = note_file_read(path, &record, error);
    struct wire_reader reader = wire_reader_of(buffer_slice(&record));

    *index = status == STATUS_OK ? wire_get_u64(&reader) : 0;
    buffer_close(&record);
    free(path);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Must not allocate: the first malloc() on a thread of libuv's pool would create an arena, which
 * counts as up to 64 MiB against the data memory limit. */
static enum status write_index(const char *path, uint64_t index, struct error *error)
{
    const uint64_t record = htole64(index);

    return note_file_write(path, slice_of(&record, sizeof record), error);
}

enum status reached_write(const char *directory, uint64_t index, struct error *error)
{
    char *path = files_join(directory, FILE_NAME);
    const enum status status = write_index(path, index, error);

    free(path);
    return status;
}

/* Persist the wanted index if it has changed. Thread-safe. A failure is permanent. */
static enum status store(struct reached *reached, struct error *error)
{
    CHECK(pthread_mutex_lock(&reached->mutex) == 0);
    if (reached->failure.status == STATUS_OK && reached->stored != reached->wanted &&
        write_index(reached->path, reached->wanted, &reached->failure) == STATUS_OK) {
        reached->stored = reached->wanted;
    }
    *error = reached->failure;
    CHECK(pthread_mutex_unlock(&reached->mutex) == 0);
    return error->status;
}

static void want(struct reached *reached, uint64_t index)
{
    CHECK(pthread_mutex_lock(&reached->mutex) == 0);
    reached->wanted = index;
    CHECK(pthread_mutex_unlock(&reached->mutex) == 0);
}

/* --- Raising the index --- */

static void release(struct reached *reached);

static void on_work(uv_work_t *work)
{
    struct error error;

    (void)store(work->data, &error); /* on_worked() reports a failure. */
}

static void on_worked(uv_work_t *work, int rv)
{
    struct reached *reached = work->data;
    struct error error;

    CHECK(rv == 0); /* The work is never canceled. */
    if (store(reached, &error) != STATUS_OK) {
        reached->options.on_failure(reached->options.data, &error);
        return; /* is_working stays set, so no further append is acknowledged. */
    }
    reached->is_working = false;
    release(reached);
}

static void raise_to(struct reached *reached, uint64_t index)
{
    want(reached, index);
    reached->is_working = true;
    CHECK(uv_queue_work(reached->options.loop, &reached->work, on_work, on_worked) == 0);
}

static void release(struct reached *reached)
{
    struct link *link = queue_first(&reached->appends);

    while (!reached->is_working && link != NULL) {
        struct append *append = CONTAINER_OF(link, struct append, link);

        if (!append->is_written) {
            return;
        }
        if (append->must_be_noted && append->rv == 0 && reached->has_begun &&
            append->first_index > reached->wanted) {
            raise_to(reached, append->first_index);
            return;
        }
        if (append->rv == 0 && append->last_index > reached->written_index) {
            reached->written_index = append->last_index;
        }
        append->cb(append->request, append->rv); /* The callback may queue more appends. */
        link = queue_next(&reached->appends, link);
        queue_remove(&append->link);
        free(append);
    }
}

static void on_written(struct raft_io_append *real, int rv)
{
    struct append *append = real->data;

    append->is_written = true;
    append->rv = rv;
    release(append->reached);
}

/* Predict whether this append begins a new segment, mirroring libraft's
 * uvAppendEnqueueRequest(). */
static bool begins_segment(struct reached *reached, const struct raft_entry entries[], unsigned n)
{
    uint64_t bytes = LOG_BATCH_HEAD_BYTES + (uint64_t)n * LOG_BATCH_ENTRY_BYTES;
    bool is_first;

    for (unsigned i = 0; i < n; i++) {
        bytes += (entries[i].buf.len + 7) / 8 * 8;
    }
    is_first =
        reached->used_bytes == 0 || reached->used_bytes + bytes > reached->options.segment_bytes;
    reached->used_bytes = (is_first ? FORMAT_BYTES : reached->used_bytes) + bytes;
    return is_first;
}

int reached_append(struct reached *reached, struct raft_io_append *request,
                   const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    struct append *append = memory_new_zeroed(1, sizeof *append);
    int rv;

    append->real.data = append;
    append->reached = reached;
    append->request = request;
    append->cb = cb;
    append->first_index = reached->next_index;
    append->last_index = reached->next_index + n - 1;
    append->must_be_noted = begins_segment(reached, entries, n);
    reached->next_index += n;
    queue_push(&reached->appends, &append->link);
    rv = reached->options.append(reached->options.io, &append->real, entries, n, on_written);
    if (rv != 0) {
        queue_remove(&append->link);
        free(append);
    }
    return rv;
}

void reached_begin(struct reached *reached)
{
    if (!reached->has_begun) {
        reached->has_begun = true;
        if (reached->written_index > reached->wanted) {
            raise_to(reached, reached->written_index);
        }
    }
}

/* --- Lowering the index --- */

enum status reached_continue_after(struct reached *reached, uint64_t last, struct error *error)
{
    const bool removes_entries = last + 1 < reached->next_index;

    reached->next_index = last + 1;
    if (!removes_entries) {
        /* Nothing is removed. This is the usual case, as libraft "truncates" before every
         * append. */
        return STATUS_OK;
    }
    reached_end_segment(reached);
    for (struct link *link = queue_first(&reached->appends); link != NULL;
         link = queue_next(&reached->appends, link)) {
        struct append *append = CONTAINER_OF(link, struct append, link);

        append->must_be_noted = append->must_be_noted && append->first_index <= last;
        append->last_index = append->last_index < last ? append->last_index : last;
    }
    reached->written_index = reached->written_index < last ? reached->written_index : last;
    if (reached->wanted <= last) {
        return STATUS_OK;
    }
    want(reached, last);
    return store(reached, error);
}

void reached_end_segment(struct reached *reached)
{
    reached->used_bytes = 0;
}

/* --- Opening and closing --- */

struct reached *reached_open(const struct reached_options *options)
{
    struct reached *reached = memory_new_zeroed(1, sizeof *reached);

    reached->options = *options;
    reached->path = files_join(options->directory, FILE_NAME);
    reached->next_index = 1;
    reached->wanted = options->index;
    reached->stored = options->index;
    reached->work.data = reached;
    queue_init(&reached->appends);
    CHECK(pthread_mutex_init(&reached->mutex, NULL) == 0);
    return reached;
}

void reached_loaded(struct reached *reached, uint64_t index)
{
    reached->written_index = index;
    reached->next_index = index + 1;
}

void reached_close(struct reached *reached)
{
    struct link *link;
    struct link *next;

    if (reached == NULL) {
        return;
    }
    for (link = queue_first(&reached->appends); link != NULL; link = next) {
        next = queue_next(&reached->appends, link);
        free(CONTAINER_OF(link, struct append, link));
    }
    CHECK(pthread_mutex_destroy(&reached->mutex) == 0);
    free(reached->path);
    free(reached);
}
