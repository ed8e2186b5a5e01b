/* Writing one snapshot or export to its file, at a limited rate. */
#include "storage/snapshot/image_spool_private.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/core/memory.h"
#include "storage/snapshot/image_export.h"

#define MAX_WAIT_MS 100u /* Until it is looked again whether there is any hurry. */
#define CHECK_MS    1000u /* Between two checks of whether anybody can still use the file. */
/* A snapshot that did not fit is retried after this multiple of the time that it took, or when the
 * free space has grown or the state has shrunk by an eighth. */
#define SHORTAGE_PAUSE 20u

static struct image_making begin_making(struct image_spools *spools, struct image_spool *spool)
{
    uint64_t most = spools->options.reserve_bytes;
    uint64_t least = most / 8;
    uint64_t reserve = image_spools_free_bytes(spools) / 3 * 2;

    return (struct image_making){
        .spools = spools,
        .spool = spool,
        .next_check_ms = clock_ms() + CHECK_MS,
        .pace = pace_of(spools->options.bytes_per_second, clock_ms()),
        .reserve_bytes = reserve < least ? least : reserve > most ? most : reserve,
    };
}

static bool is_urgent(const struct image_spools *spools)
{
    return spools->options.is_urgent != NULL && spools->options.is_urgent(spools->options.data);
}

uint64_t image_spools_progress(const struct image_spools *spools)
{
    return atomic_load(&spools->progress);
}

static enum status check_making(const struct image_making *making, struct error *error)
{
    struct image_spools *spools = making->spools;
    const char *what = spools->options.has_exports ? "an export" : "a snapshot";

    if (atomic_load(&spools->is_closing)) {
        return error_set(error, STATUS_CANCELED, "the node is shutting down");
    }
    if (atomic_load(&spools->is_discarded)) {
        return error_set(error, STATUS_DISK_FULL,
                         "not enough free space for %s in \"%s\": writes to the state need it",
                         what, spools->directory);
    }
    if (image_spools_free_bytes(spools) <= making->reserve_bytes) {
        return error_set(error, STATUS_DISK_FULL,
                         "not enough free space for %s in \"%s\": %llu MiB must stay free",
                         what, spools->directory, (unsigned long long)(making->reserve_bytes >> 20));
    }
    return STATUS_OK;
}

/* Wait until the rate allows more. The state file can grow meanwhile, so keep checking the disk. */
static enum status keep_pace(struct image_making *making, uint64_t bytes, struct error *error)
{
    struct image_spools *spools = making->spools;
    enum status status;

    if (!is_urgent(spools)) {
        pace_spend(&making->pace, bytes);
    }
    while ((status = check_making(making, error)) == STATUS_OK &&
           !pace_allows(&making->pace, clock_ms()) && !is_urgent(spools)) {
        const uint64_t wait_ms = pace_wait_ms(&making->pace);

        image_spools_lock(spools);
        image_spools_wait_until(spools,
                                clock_ms() + (wait_ms < MAX_WAIT_MS ? wait_ms : MAX_WAIT_MS));
        image_spools_unlock(spools);
    }
    return status;
}

/* A later request needs the state of its own time. So a file that nobody waits for is useless after
 * the next write, but on an idle cluster it serves a client that retries. */
static enum status check_use(const struct image_making *making, struct error *error)
{
    struct image_spools *spools = making->spools;
    struct txn *txn = NULL;
    enum status status;
    bool is_wanted;

    image_spools_lock(spools);
    is_wanted = image_spool_is_awaited(making->spool);
    image_spools_unlock(spools);
    if (is_wanted) {
        return STATUS_OK;
    }
    status = txn_begin_read(spools->options.store, &txn, error);
    if (status != STATUS_OK) {
        return status;
    }
    is_wanted = txn_state(txn)->applied_index == making->spool->facts.state.applied_index;
    txn_end_read(txn);
    txn_reader_close(txn);
    if (is_wanted) {
        return STATUS_OK;
    }
    log_info("image", "stopped writing the %s, because its client has disconnected",
             image_spools_noun(spools));
    return error_set(error, STATUS_CANCELED, "its client has disconnected");
}

enum status image_making_advance(struct image_making *making, uint64_t bytes, struct error *error)
{
    enum status status;

    atomic_fetch_add(&making->spools->progress, bytes);
    status = keep_pace(making, bytes, error);
    if (status != STATUS_OK || clock_ms() < making->next_check_ms) {
        return status;
    }
    making->next_check_ms = clock_ms() + CHECK_MS;
    return check_use(making, error);
}

static enum status on_progress(void *data, const struct image_facts *facts, uint64_t bytes,
                               struct error *error)
{
    struct image_making *making = data;

    making->spool->facts.state = facts->state;
    return image_making_advance(making, bytes, error);
}

static char *make_path(struct image_spools *spools)
{
    struct buffer path = BUFFER_EMPTY;

    buffer_append_format(&path, "%s/%s%llu", spools->directory, spools->prefix,
                         (unsigned long long)spools->next_number++);
    buffer_append_byte(&path, 0);
    return (char *)path.data; /* From malloc, as buffers are. */
}

/* Returns the descriptor for writing, or -1. All downloads share a second one, so that their number
 * cannot exhaust the descriptors that the node keeps for its log. */
static int make_file(struct image_spool *spool, struct error *error)
{
    int fd = open(spool->path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0) {
        (void)files_error("create", spool->path, error); /* Its status is in @error. */
        return -1;
    }
    spool->download_fd = open(spool->path, O_RDONLY | O_CLOEXEC);
    if (spool->download_fd < 0) {
        (void)files_error("open", spool->path, error);
        (void)close(fd); /* Nothing was written. */
        return -1;
    }
    return fd;
}

static enum status export_state(struct image_spools *spools, struct image_spool *spool,
                                struct error *error)
{
    char cluster_id[IMAGE_CLUSTER_BYTES + 1];
    struct image_making making = begin_making(spools, spool);
    struct image_export options = {.store = spools->options.store,
                                   .cluster_id = cluster_id,
                                   .on_progress = on_progress,
                                   .data = &making};
    enum status status;

    memcpy(cluster_id, spool->facts.cluster_id, sizeof cluster_id); /* The export writes there. */
    options.fd = make_file(spool, error);
    if (options.fd < 0) {
        return error->status;
    }
    status = spools->options.has_exports
                 ? image_spool_write_export(&making, spool, options.fd, error)
                 : image_export(&options, &spool->facts, &spool->totals, error);
    if (status != STATUS_OK) {
        (void)close(options.fd); /* The first failure is the one to tell. */
        return status;
    }
    if (spools->options.has_exports) {
        spool->file = image_file_of_bytes(options.fd, spool->path, spool->totals.file_bytes);
        return STATUS_OK;
    }
    spool->file = image_file_of_written(options.fd, spool->path, &spool->facts, &spool->totals);
    return STATUS_OK;
}

void image_spools_refuse(struct image_spools *spools, uint64_t ms, const struct error *why)
{
    image_spools_lock(spools);
    spools->refused_until_ms = ms == UINT64_MAX ? ms : clock_ms() + ms;
    spools->refusal = *why;
    image_spools_unlock(spools);
}

static enum status check_refusal(struct image_spools *spools, struct error *error)
{
    enum status status = STATUS_OK;

    image_spools_lock(spools);
    if (clock_ms() < spools->refused_until_ms) {
        *error = spools->refusal;
        status = error->status;
    }
    image_spools_unlock(spools);
    return status;
}

static enum status export_snapshot(struct image_spools *spools, struct image_spool *spool,
                                   struct error *error)
{
    struct error finding = {.status = STATUS_OK};
    enum status status = check_refusal(spools, error);

    if (status != STATUS_OK) {
        return status;
    }
    store_divert_damage(spool->is_for_member && spools->options.on_damage != NULL ? &finding
                                                                                  : NULL);
    status = export_state(spools, spool, error);
    store_divert_damage(NULL);
    if (finding.status != STATUS_OK) {
        (void)error_set(error, STATUS_CORRUPT, "its state is damaged"); /* Returned below. */
        image_spools_refuse(spools, UINT64_MAX, error);
        spools->options.on_damage(spools->options.data, finding.text);
        status = STATUS_CORRUPT;
    }
    return status;
}

static enum status make_snapshot(struct image_spools *spools, struct image_spool *spool,
                                 struct error *error)
{
    struct image_shortage *last = &spools->shortage;
    uint64_t began_ms = clock_ms();
    struct store_statistics store;
    enum status status = store_statistics(spools->options.store, &store, error);
    struct image_shortage now = {.free_bytes = image_spools_free_bytes(spools)};

    if (status != STATUS_OK) {
        return status;
    }
    now.state_bytes = store.used_bytes + store.unflushed_bytes;
    if (began_ms < last->until_ms && now.free_bytes / 9 <= last->free_bytes / 8 &&
        now.state_bytes / 7 >= last->state_bytes / 8) {
        *error = last->error;
        return error->status;
    }
    status = export_snapshot(spools, spool, error);
    if (status == STATUS_DISK_FULL) {
        now.until_ms = clock_ms() + SHORTAGE_PAUSE * (clock_ms() - began_ms);
        now.error = *error;
    }
    *last = now;
    return status;
}

struct image_spool *image_spool_new(struct image_spools *spools,
                                    const struct image_spool_request *request)
{
    struct image_spool *spool = memory_new_zeroed(1, sizeof *spool);

    spool->spools = spools;
    spool->download_fd = -1;
    spool->path = make_path(spools);
    spool->is_for_member = request->is_for_member;
    memcpy(spool->source, request->source, sizeof spool->source);
    memcpy(spool->facts.cluster_id, request->cluster_id, sizeof spool->facts.cluster_id);
    return spool;
}

enum status image_spool_make(struct image_spools *spools, struct image_spool *spool,
                             struct error *error)
{
    uint64_t started_ns = clock_ns();
    enum status status = spools->options.has_exports ? export_state(spools, spool, error)
                                                     : make_snapshot(spools, spool, error);

    image_spools_lock(spools);
    spools->statistics.exports++;
    spools->statistics.export_nanoseconds += clock_ns() - started_ns;
    spools->statistics.exported_bytes += spool->totals.file_bytes;
    spools->statistics.failures += status == STATUS_OK || status == STATUS_CANCELED ? 0 : 1;
    image_spools_unlock(spools);
    if (status != STATUS_OK) {
        image_spool_release_file(spool);
        return status;
    }
    image_write_tag(spool->facts.state.revision, spool->totals.digest, spool->tag);
    log_info("image",
             "exported%s{path}%s revision=%" PRIu64 " index=%" PRIu64 " bytes=%" PRIu64
             " duration_ms=%" PRIu64,
             spools->options.has_exports ? " file=" : "",
             spools->options.has_exports ? spool->source : "", spool->facts.state.revision,
             spool->facts.state.applied_index, spool->totals.file_bytes,
             (clock_ns() - started_ns) / 1000000);
    return STATUS_OK;
}
