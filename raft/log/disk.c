#include "raft/log/disk.h"

#include <inttypes.h>
#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/os/files.h"
#include "base/os/foreground.h"
#include "base/os/log.h"
#include "raft/log/ignored_errors.h"
#include "raft/log/loaded.h"
#include "raft/log/log_submitter.h"
#include "raft/log/preallocation.h"
#include "raft/log/promise.h"
#include "raft/log/reached.h"
#include "raft/log/temporary_file.h"
#include "raft/model/identity.h"

/* Segments are filled with zeros before they are used, and a start waits for the first two. The
 * largest entry fits into one. */
#define SEGMENT_BYTES (8u << 20)
/* For the two that a start waits for. A node that has filled its disk gets that much back from the
 * unused segments of its last run. */
#define LEAST_FREE_BYTES (2 * SEGMENT_BYTES)
#define CONNECT_RETRY_MS 50u
/* A full disk: how soon to try again to allocate a segment. */
#define DISK_RETRY_MS 100u
#define NEVER_MS      (24u * 3600 * 1000)
/* Asynchronous I/O events that one node may use: a segment in use, some prepared, some slack. */
#define AIO_EVENTS 64u

/* What libraft says when it is about to repeat a write that failed (its uv_append.c), and when it
 * tries again to make a segment, or has made one (uv_prepare.c). */
#define RETRY_TRACE   "retry failed write"
#define WAITING_TRACE "retry creating segment"
#define MADE_TRACE    "completed creation of"

struct disk {
    struct raft_io io;
    struct promises *promises;
    struct promise promised; /* Of which libraft has stored the term at least. */
    /* What libraft put into io. */
    int (*load)(struct raft_io *io, raft_term *term, raft_id *voted_for,
                struct raft_snapshot **snapshot, raft_index *start_index,
                struct raft_entry *entries[], size_t *n_entries);
    int (*set_term)(struct raft_io *io, raft_term term);
    int (*set_vote)(struct raft_io *io, raft_id server_id);
    int (*truncate)(struct raft_io *io, raft_index index);
    int (*snapshot_put)(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb);
    struct reached *reached;
    struct raft_tracer tracer;
    struct ignored_errors ignored_errors;
    struct disk_options options;
    bool failed;
    struct error trouble; /* STATUS_OK: there is none. */
    struct log_reminder reminder;
};

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* The log goes on for as long as its last file has room. */
static void note_missing_segment(struct disk *disk)
{
    int why = preallocation_error();

    (void)error_set(&disk->trouble, why == 0 ? STATUS_IO : status_from_errno(why),
                    "could not create the next log segment (%u MiB): %s", SEGMENT_BYTES >> 20,
                    why == 0 ? "cannot create files in its directory" : strerror(why)); /* Kept. */
    if (log_reminder_is_due(&disk->reminder, true, uv_now(disk->options.loop))) {
        log_warn("raft", "{error.message}%s; retrying", disk->trouble.text);
    }
}

static void forget_missing_segment(struct disk *disk)
{
    disk->trouble.status = STATUS_OK;
    (void)log_reminder_is_due(&disk->reminder, false, uv_now(disk->options.loop)); /* Ends it. */
}

static void fail(struct disk *disk, const char *what)
{
    struct error error;

    disk->failed = true;
    /* It says so before it sets the timer for the next try, in which it would crash: it finds
     * another object's data there. The process ends on its own terms first. */
    raft_uv_set_disk_retry(&disk->io, NEVER_MS);
    error_set(&error, STATUS_IO, "could not write to the log: %s", what);
    disk->options.on_failure(disk->options.data, &error);
}

static void on_trace(struct raft_tracer *tracer, int type, const void *info)
{
    const struct raft_tracer_info *details = info;
    struct disk *disk = tracer->impl;
    const char *message;

    if (type != RAFT_TRACER_DIAGNOSTIC) {
        return;
    }
    message = details->diagnostic.message;
    ignored_errors_watch(&disk->ignored_errors, message);
    if (disk->failed) {
        return;
    }
    if (begins_with(message, RETRY_TRACE)) {
        fail(disk, message + strlen("retry "));
    } else if (begins_with(message, WAITING_TRACE)) {
        note_missing_segment(disk);
    } else if (begins_with(message, MADE_TRACE)) {
        forget_missing_segment(disk);
    }
}

static int on_append(struct raft_io *io, struct raft_io_append *request,
                     const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    const struct disk *disk = CONTAINER_OF(io, struct disk, io);

    for (unsigned i = 0; i < n; i++) {
        preallocation_note_used(entries[i].buf.len);
    }
    foreground_note();
    return reached_append(disk->reached, request, entries, n, cb);
}

/* --- Term and vote, kept once more --- */

static int tell_libraft(struct disk *disk, const struct error *error)
{
    (void)snprintf(disk->io.errmsg, sizeof disk->io.errmsg, "%.*s", (int)sizeof disk->io.errmsg - 1,
                   error->text);
    return error->status == STATUS_CORRUPT ? RAFT_CORRUPT : RAFT_IOERR;
}

/* libraft's copy of the term and the vote may be what was damaged. */
static int restore_promise(struct disk *disk, raft_term *term, raft_id *voted_for)
{
    const struct promise loaded = {.term = *term, .vote = *voted_for};
    const struct promise kept = promises_kept(disk->promises);
    int rv;

    if (!disk->options.is_refilling || promises_check(disk->promises, &loaded, NULL) == STATUS_OK) {
        return 0;
    }
    *term = kept.term;
    *voted_for = kept.vote;
    rv = disk->set_term(&disk->io, kept.term);
    return rv == 0 && kept.vote != 0 ? disk->set_vote(&disk->io, kept.vote) : rv;
}

static int on_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
                   struct raft_snapshot **snapshot, raft_index *start_index,
                   struct raft_entry *entries[], size_t *n_entries)
{
    struct disk *disk = CONTAINER_OF(io, struct disk, io);
    struct error error;
    uint64_t end;
    int rv = disk->load(io, term, voted_for, snapshot, start_index, entries, n_entries);

    if (rv != 0) {
        return rv;
    }
    rv = restore_promise(disk, term, voted_for);
    if (rv != 0) {
        loaded_release(*snapshot, *entries, *n_entries);
        return rv;
    }
    disk->promised = (struct promise){.term = *term, .vote = *voted_for};
    if (promises_check(disk->promises, &disk->promised, &error) != STATUS_OK) {
        loaded_release(*snapshot, *entries, *n_entries);
        return tell_libraft(disk, &error);
    }
    end = *start_index + *n_entries - 1;
    reached_loaded(disk->reached,
                   *snapshot != NULL && (*snapshot)->index > end ? (*snapshot)->index : end);
    return 0;
}

/* A failure stops the process: what was kept is less than what libraft has, which is right. */
static int keep(struct disk *disk)
{
    struct error error;

    return promises_keep(disk->promises, &disk->promised, &error) == STATUS_OK
               ? 0
               : tell_libraft(disk, &error);
}

static int on_set_term(struct raft_io *io, raft_term term)
{
    struct disk *disk = CONTAINER_OF(io, struct disk, io);
    int rv = disk->set_term(io, term);

    if (rv != 0) {
        return rv;
    }
    disk->promised = (struct promise){.term = term};
    return keep(disk);
}

static int on_set_vote(struct raft_io *io, raft_id id)
{
    struct disk *disk = CONTAINER_OF(io, struct disk, io);
    int rv = disk->set_vote(io, id);

    if (rv != 0) {
        return rv;
    }
    disk->promised.vote = id;
    return keep(disk);
}

/* --- How far the log reaches --- */

static int on_truncate(struct raft_io *io, raft_index index)
{
    struct disk *disk = CONTAINER_OF(io, struct disk, io);
    struct error error;

    return reached_continue_after(disk->reached, index - 1, &error) == STATUS_OK
               ? disk->truncate(io, index)
               : tell_libraft(disk, &error);
}

/* Without trailing entries, the checkpoint replaces the whole log. */
static int on_snapshot_put(struct raft_io *io, unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct disk *disk = CONTAINER_OF(io, struct disk, io);
    struct error error;

    reached_end_segment(disk->reached);
    if (trailing == 0 &&
        reached_continue_after(disk->reached, snapshot->index, &error) != STATUS_OK) {
        return tell_libraft(disk, &error);
    }
    return disk->snapshot_put(io, trailing, request, snapshot, cb);
}

void disk_record_reach(struct disk *disk)
{
    reached_begin(disk->reached);
}

/* --- Opening --- */

/* libraft's own numbers depend on the time in milliseconds alone. Nodes of one machine that start
 * together would choose the same election timeouts, and so vote for themselves again and again. */
static int on_random(struct raft_io *io, int low, int high)
{
    (void)io;
    return low + (int)(identity_draw_id() % (unsigned)(high - low));
}

static void wrap(struct disk *disk, uint64_t reached_index)
{
    const struct reached_options reached = {
        .directory = disk->options.directory,
        .loop = disk->options.loop,
        .index = reached_index,
        .segment_bytes = SEGMENT_BYTES,
        .io = &disk->io,
        .append = disk->io.append,
        .data = disk->options.data,
        .on_failure = disk->options.on_failure,
    };

    disk->reached = reached_open(&reached);
    disk->load = disk->io.load;
    disk->set_term = disk->io.set_term;
    disk->set_vote = disk->io.set_vote;
    disk->truncate = disk->io.truncate;
    disk->snapshot_put = disk->io.snapshot_put;
    disk->io.truncate = on_truncate;
    disk->io.snapshot_put = on_snapshot_put;
    disk->io.append = on_append;
    disk->io.load = on_load;
    disk->io.set_term = on_set_term;
    disk->io.set_vote = on_set_vote;
    disk->io.random = on_random;
}

/* The number in a file of /proc; false if it cannot be read. */
static bool read_number(const char *path, uint64_t *number)
{
    FILE *file = fopen(path, "re");
    bool found;

    if (file == NULL) {
        return false;
    }
    found = fscanf(file, "%" SCNu64, number) == 1;
    (void)fclose(file); /* Only read. */
    return found;
}

static enum status check_aio(struct error *error)
{
    uint64_t most;
    uint64_t used;

    if (!read_number("/proc/sys/fs/aio-max-nr", &most) ||
        !read_number("/proc/sys/fs/aio-nr", &used)) {
        return STATUS_OK; /* Not told: libraft will say if there are too few. */
    }
    if (used + AIO_EVENTS > most) {
        return error_set(error, STATUS_BUSY,
                         "the system allows too few asynchronous disk operations (%" PRIu64
                         " are in use, fs.aio-max-nr is %" PRIu64
                         "): raise the limit, for example with \"sysctl -w fs.aio-max-nr=1048576\"",
                         used, most);
    }
    return STATUS_OK;
}

/* The first write to the log needs a file of its own, and would wait for it for ever. */
static enum status check_space(const struct disk_options *options, struct error *error)
{
    struct files_space space;
    enum status status = files_space(options->directory, &space, error);

    if (status != STATUS_OK || space.free_bytes >= LEAST_FREE_BYTES) {
        return status;
    }
    return error_set(error, STATUS_DISK_FULL,
                     "the disk of \"%s\" has %" PRIu64 " MiB free of %" PRIu64
                     " MiB, but the log needs %u MiB for its next segments: free some space, "
                     "or use a larger disk",
                     options->directory, space.free_bytes >> 20, space.total_bytes >> 20,
                     LEAST_FREE_BYTES >> 20);
}

static enum status check_log(const struct disk_options *options, uint64_t *reached_index,
                             struct error *error)
{
    const struct log_end_options end = {
        .directory = options->directory,
        .data_directory = options->data_directory,
        .state_stored = options->state_stored,
        .policy = options->policy,
    };

    return log_end_prepare(&end, reached_index, error);
}

enum status disk_open(const struct disk_options *options, struct disk **result, struct error *error)
{
    struct disk *disk;
    uint64_t reached_index = 0;
    enum status status = check_aio(error);
    int rv;

    if (status == STATUS_OK) {
        status = check_log(options, &reached_index, error);
    }
    if (status == STATUS_OK) {
        status = check_space(options, error);
    }
    if (status == STATUS_OK) {
        status = temporary_file_probe(options->directory, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    disk = memory_new_zeroed(1, sizeof *disk);
    status = promises_open(options->directory, &disk->promises, error);
    if (status != STATUS_OK) {
        free(disk);
        return status;
    }
    disk->options = *options;
    disk->tracer.impl = disk;
    disk->tracer.version = 2;
    disk->tracer.emit = on_trace;
    log_submitter_start();
    preallocation_fill(SEGMENT_BYTES);
    rv = raft_uv_init(&disk->io, options->loop, options->directory, options->transport);
    if (rv != 0) {
        status =
            error_set(error, STATUS_IO, "could not open the log in \"%s\": %s", options->directory,
                      disk->io.errmsg[0] != '\0' ? disk->io.errmsg : raft_strerror(rv));
        promises_close(disk->promises);
        free(disk);
        return status;
    }
    raft_uv_set_segment_size(&disk->io, SEGMENT_BYTES);
    raft_uv_set_auto_recovery(&disk->io,
                              false); /* It would move damaged segments out of the way. */
    raft_uv_set_disk_retry(&disk->io, DISK_RETRY_MS);
    raft_uv_set_connect_retry_delay(&disk->io, CONNECT_RETRY_MS);
    raft_uv_set_tracer(&disk->io, &disk->tracer);
    wrap(disk, reached_index);
    *result = disk;
    return STATUS_OK;
}

struct raft_io *disk_io(struct disk *disk)
{
    return &disk->io;
}

const struct error *disk_trouble(const struct disk *disk)
{
    return disk->trouble.status == STATUS_OK ? NULL : &disk->trouble;
}

void disk_abandon(struct disk *disk)
{
    if (disk != NULL) {
        promises_close(disk->promises);
        reached_close(disk->reached);
    }
    free(disk);
}
