/* The file passes through three buffers, which are swapped instead of copied:
 *
 *     reader thread -> filling -> ready -> sending -> API thread
 *
 * The reader waits while "ready" is full, so a slow client costs no more memory than a fast one.
 *
 * Failure handling:
 * - If reading fails before the first bytes, the request gets an error response.
 * - If it fails later, the bytes read so far are sent, and then the connection is closed.
 * - If the client disconnects, the reader is canceled, and the download is freed once it exits. */
#include "api/admin/download.h"

#include <stdlib.h>

#include "api/admin/download_response.h"
#include "api/http/problem.h"
#include "api/thread/context.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "storage/archive/archiver/archive.h"

#define PIECE_BYTES (256u << 10)

struct download {
    struct api_thread *thread;
    pthread_t reader;
    struct image_spool *spool; /* NULL for a full backup, which uses @contents and @source. */
    struct contents *contents;
    struct contents_source source;
    bool is_head;
    struct download_response response; /* The reader sets this before it first posts @wake. */
    atomic_bool is_canceled;

    struct buffer filling; /* Only the reader thread uses this buffer. */

    /* Guards @ready, @is_waking and @is_done. The reader sets @status and @error together with
     * @is_done; after that, the API thread reads both without the mutex. */
    pthread_mutex_t mutex;
    pthread_cond_t was_taken;
    struct buffer ready;
    struct message wake;
    bool is_waking; /* True if @wake is in the mailbox, or about to be posted. */
    bool is_done;
    enum status status;
    struct error error;

    /* Only the API thread uses the remaining fields. */
    struct request *request; /* NULL once the response has been started. */
    struct body_source body;
    struct buffer sending;
    size_t sent_bytes;   /* Bytes of @sending already passed to the connection. */
    uint64_t left_bytes; /* Bytes of the body that remain to be sent. */
    bool has_body;
    bool has_reader;
};

static atomic_uint n_downloads; /* Running downloads of all API threads, for LIMIT_DOWNLOADS. */

static void lock(struct download *download)
{
    CHECK(pthread_mutex_lock(&download->mutex) == 0);
}

static void unlock(struct download *download)
{
    CHECK(pthread_mutex_unlock(&download->mutex) == 0);
}

static void swap(struct buffer *a, struct buffer *b)
{
    struct buffer old = *a;

    *a = *b;
    *b = old;
}

/* --- The reader thread --- */

static bool is_canceled(void *data)
{
    struct download *download = data;

    return atomic_load(&download->is_canceled);
}

static void unlock_and_wake(struct download *download)
{
    const bool was_waking = download->is_waking;

    download->is_waking = true;
    unlock(download);
    if (!was_waking) {
        mailbox_post(&download->thread->mailbox, &download->wake);
    }
}

static void hand_over(struct download *download)
{
    lock(download);
    while (download->ready.size > 0 && !is_canceled(download)) {
        CHECK(pthread_cond_wait(&download->was_taken, &download->mutex) == 0);
    }
    if (download->ready.size == 0) {
        swap(&download->filling, &download->ready);
    }
    unlock_and_wake(download);
    buffer_clear(&download->filling);
}

/* Choose the byte range to read. HEAD reads one byte, so that it gets the same status as GET. */
static struct image_range choose(void *data, const struct image_label *label)
{
    struct download *download = data;
    struct image_range range;

    download_response_choose(&download->response, label);
    range = download->response.range;
    return download->is_head && range.end > 0 ? (struct image_range){0, 1} : range;
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    struct download *download = data;

    while (bytes.size > 0 && !is_canceled(download)) {
        const size_t room = PIECE_BYTES - download->filling.size;
        const size_t size = bytes.size < room ? bytes.size : room;

        buffer_append(&download->filling, bytes.data, size);
        bytes = slice_from(bytes, size);
        if (size == room) {
            hand_over(download);
        }
    }
    return is_canceled(download) ? error_set(error, STATUS_CANCELED, "the download was canceled")
                                 : STATUS_OK;
}

static void *run_reader(void *data)
{
    struct download *download = data;
    const struct image_receiver receiver = {download, is_canceled, choose, take};
    struct error error = {.text = ""};
    enum status status;

    thread_set_name("download");
    thread_ignore_broken_pipes();
    if (download->spool != NULL) {
        status = image_spool_send(download->spool, &receiver, &error);
    } else {
        status = contents_send(download->contents, &download->source, &receiver, &error);
        contents_release(download->contents);
    }
    if (download->filling.size > 0) {
        hand_over(download);
    }
    lock(download);
    download->status = status;
    download->error = error;
    download->is_done = true;
    unlock_and_wake(download);
    return NULL;
}

/* --- The API thread --- */

static void cancel(struct download *download)
{
    lock(download);
    atomic_store(&download->is_canceled, true);
    CHECK(pthread_cond_signal(&download->was_taken) == 0);
    unlock(download);
}

static void free_if_unused(struct download *download)
{
    if (download->has_reader || download->has_body) {
        return;
    }
    CHECK(pthread_cond_destroy(&download->was_taken) == 0);
    CHECK(pthread_mutex_destroy(&download->mutex) == 0);
    download_response_close(&download->response);
    image_spool_release(download->spool);
    buffer_close(&download->filling);
    buffer_close(&download->ready);
    buffer_close(&download->sending);
    free(download);
    atomic_fetch_sub(&n_downloads, 1);
}

static enum body_progress on_read(struct body_source *body, size_t size, struct buffer *bytes)
{
    struct download *download = CONTAINER_OF(body, struct download, body);
    struct buffer *sending = &download->sending;

    if (download->sent_bytes == sending->size) {
        bool is_done;

        buffer_clear(sending);
        download->sent_bytes = 0;
        lock(download);
        swap(sending, &download->ready);
        is_done = download->is_done;
        CHECK(pthread_cond_signal(&download->was_taken) == 0);
        unlock(download);
        if (sending->size == 0 && !is_done) {
            return BODY_LATER;
        }
        if (sending->size == 0) {
            log_info("http", "a download ended early: %s", download->error.text);
            return BODY_FAILED;
        }
    }
    size =
        size < sending->size - download->sent_bytes ? size : sending->size - download->sent_bytes;
    buffer_append(bytes, sending->data + download->sent_bytes, size);
    download->sent_bytes += size;
    download->left_bytes -= size;
    return download->left_bytes > 0 ? BODY_MORE : BODY_END;
}

static void on_close(struct body_source *body)
{
    struct download *download = CONTAINER_OF(body, struct download, body);

    download->has_body = false;
    cancel(download);
    free_if_unused(download);
}

static void on_gone(struct request *request)
{
    cancel(request->on_gone_data);
}

/* Start the response. Called once the first bytes are ready or the reader has finished. */
static void respond(struct download *download, bool has_bytes)
{
    const struct download_response *response = &download->response;
    struct request *request = download->request;

    download->request = NULL;
    request->on_gone = NULL;
    if (has_bytes) {
        download->left_bytes = response->range.end - response->range.first;
        download->body =
            (struct body_source){.size = download->left_bytes, .read = on_read, .close = on_close};
        download->has_body = true;
        download_response_send(response, request, &download->body);
    } else if (download->status == STATUS_OK) {
        download_response_send(response, request, NULL);
    } else {
        download_response_fail(request, "read", response->noun, download->status, &download->error);
    }
}

static void on_wake(struct message *message)
{
    struct download *download = CONTAINER_OF(message, struct download, wake);
    bool has_bytes;
    bool is_done;

    lock(download);
    download->is_waking = false;
    has_bytes = download->ready.size > 0;
    is_done = download->is_done;
    unlock(download);
    if (download->request != NULL) {
        respond(download, has_bytes);
    } else if (download->has_body) {
        body_source_resume(&download->body);
    }
    if (is_done) {
        CHECK(pthread_join(download->reader, NULL) == 0);
        download->thread->outstanding--;
        download->has_reader = false;
        free_if_unused(download);
    }
}

static enum status start_reader(struct download *download, struct error *error)
{
    if (atomic_fetch_add(&n_downloads, 1) >= LIMIT_DOWNLOADS) {
        return error_set(error, STATUS_BUSY, "this node is already serving %u downloads",
                         LIMIT_DOWNLOADS);
    }
    return thread_start(&download->reader, "download", run_reader, download, error);
}

static void start(struct download *download, struct request *request)
{
    struct error error;

    download->thread = request->thread;
    download->request = request;
    download->is_head = request->method == METHOD_HEAD;
    download->wake.deliver = on_wake;
    download_response_open(&download->response, request);
    CHECK(pthread_mutex_init(&download->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&download->was_taken, NULL) == 0);
    if (start_reader(download, &error) != STATUS_OK) {
        if (download->contents != NULL) {
            contents_release(download->contents);
        }
        free_if_unused(download);
        request_fail(request, PROBLEM_OVERLOADED, "%s", error.text);
        return;
    }
    download->has_reader = true;
    download->thread->outstanding++;
    request->on_gone = on_gone;
    request->on_gone_data = download;
    request->awaits_file = true;
}

static struct download *new_download(void)
{
    struct download *download = memory_new_zeroed(1, sizeof *download);

    download->response.noun = "snapshot";
    download->response.content_type = "application/octet-stream";
    return download;
}

void download_spool(struct request *request, struct image_spool *spool)
{
    struct download *download = new_download();

    download->spool = spool;
    if (image_spool_is_export(spool)) {
        download->response.noun = "export";
        download->response.file_name = image_spool_source(spool);
        download->response.content_type =
            image_spool_is_compressed_export(spool) ? "application/zstd" : "application/x-ndjson";
    }
    start(download, request);
}

void download_backup(struct request *request, const struct contents_source *source,
                     bool names_location)
{
    struct download *download = new_download();

    download->contents = archive_contents(node_archive(request->thread->node));
    download->source = *source;
    download->response.backup_id = names_location ? download->source.id : NULL;
    contents_retain(download->contents);
    start(download, request);
}
