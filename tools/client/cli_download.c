/* 1. The first attempt requests everything from the first endpoint.
 * 2. If the connection breaks, the next attempt requests the rest from the same node, by its ETag:
 *    other nodes mostly do not have the same bytes. A node that does not answer is skipped.
 * 3. A node that no longer has that ETag answers with everything, and the file starts over.
 *
 * A full backup is resumed at its Content-Location, which every node serves. If it cannot be had,
 * the download starts over at fallback_path.
 *
 * What can go wrong: an error status ends the download, unless another attempt may cure it. So does
 * a standstill. With waits_while_alive, a standstill or the loss of a node that was writing the
 * file ends it only once every endpoint has had its turn. */
#include "tools/client/cli_download.h"
#include "tools/client/authorization.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/backoff.h"
#include "base/os/clock.h"
#include "base/net/exchange.h"
#include "base/os/files.h"
#include "tools/client/cli_retry.h"
#include "tools/client/cli_text.h"

#define CONNECT_MS     2000
#define FIRST_PAUSE_MS 100u
#define MAX_PAUSE_MS   5000
#define LIVEZ_BYTES    4096
#define TRIES_PER_NODE 2 /* Attempts that bring nothing before the next endpoint is asked. */
#define BACKUP_TRIES   6 /* Failed attempts after which a status 503 ends the wait for a backup. */
#define BACKUP_PREFIX  "/v1/archives/"
#define PATH_BYTES     "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.:/"

struct arrival {
    struct download *download;
    struct exchange_client *client;
    struct error *error;
    /* Of the whole download. */
    const char *path;   /* Of the next request. */
    char location[640]; /* The path of the full backup that the file holds a part of. */
    char etag[128]; /* With its quotes; of what the file holds. */
    uint64_t of;    /* Its length; 0: not known. */
    uint64_t progress_ms;
    /* Of this attempt. */
    const struct address *node;
    struct exchange_answer answer;
    bool has_begun;
    uint64_t began_at; /* Bytes. */
};

/* --- What the exchange calls --- */

/* "bytes FIRST-LAST/SIZE" */
static bool continues(const struct arrival *arrival, const struct exchange_answer *answer)
{
    char range[96];
    char etag[sizeof arrival->etag];
    uint64_t first;
    uint64_t last;
    uint64_t of;

    return exchange_copy_field(answer, "Content-Range", range, sizeof range) &&
           sscanf(range, "bytes %" SCNu64 "-%" SCNu64 "/%" SCNu64, &first, &last, &of) == 3 &&
           first == arrival->download->bytes && of == arrival->of &&
           exchange_copy_field(answer, "ETag", etag, sizeof etag) &&
           strcmp(etag, arrival->etag) == 0;
}

static void note_location(struct arrival *arrival, const struct exchange_answer *answer)
{
    char *location = arrival->location;

    if (arrival->path == arrival->download->path && arrival->download->fallback_path != NULL &&
        exchange_copy_field(answer, "Content-Location", location, sizeof arrival->location) &&
        strncmp(location, BACKUP_PREFIX, strlen(BACKUP_PREFIX)) == 0 &&
        strspn(location, PATH_BYTES) == strlen(location) && strstr(location, "/..") == NULL) {
        arrival->path = location;
    }
}

/* The body of this attempt begins: continue the file, or empty it. */
static enum status begin_body(struct arrival *arrival, const struct exchange_answer *answer,
                              struct error *error)
{
    struct download *download = arrival->download;
    char length[24] = "0";

    arrival->has_begun = true;
    if (answer->status == 206 && continues(arrival, answer)) {
        download->kept_bytes += download->bytes;
        return STATUS_OK;
    }
    if (answer->status != 200) {
        return error_set(error, STATUS_INVALID, "the node did not send the requested range");
    }
    if (download->take != NULL && download->bytes > 0) {
        return error_set(error, STATUS_IO,
                         "the connection was lost, and the node no longer has the rest of the "
                         "download for \"%s\": run the command again",
                         download->file);
    }
    if (download->take == NULL &&
        (ftruncate(download->fd, 0) != 0 || lseek(download->fd, 0, SEEK_SET) != 0)) {
        return files_error("empty", download->file, error);
    }
    download->bytes = 0;
    arrival->etag[0] = '\0';
    (void)exchange_copy_field(answer, "ETag", arrival->etag, sizeof arrival->etag);
    (void)exchange_copy_field(answer, "Content-Length", length, sizeof length);
    arrival->of = strtoull(length, NULL, 10);
    note_location(arrival, answer);
    return STATUS_OK;
}

static enum status on_body(void *data, const struct exchange_answer *answer, struct slice bytes,
                           struct error *error)
{
    struct arrival *arrival = data;
    struct download *download = arrival->download;
    enum status status = arrival->has_begun ? STATUS_OK : begin_body(arrival, answer, error);

    if (status == STATUS_OK) {
        /* A node may share the disk. Its log would wait for one large flush at the end. */
        status = download->take != NULL ? download->take(download->data, bytes, error)
                                        : files_write_gently(download->fd, download->bytes, bytes,
                                                             download->file, error);
    }
    if (status == STATUS_OK) {
        download->bytes += bytes.size;
    }
    arrival->progress_ms = clock_ms(); /* Behind a pipe whose reader takes its time, too. */
    return status;
}

static struct exchange_options options_for(const struct endpoints *endpoints)
{
    return (struct exchange_options){.connect_ms = CONNECT_MS,
                                     .is_direct = true,
                                     .ca_file = endpoints->ca_file,
                                     .socket_path = endpoints->socket_path};
}

/* Uses a client of its own, because the download's is waiting for its response. */
static bool is_node_alive(const struct arrival *arrival)
{
    const struct exchange_options options = options_for(arrival->download->endpoints);
    struct exchange_client *client = exchange_open(&options);
    char node_url[ADDRESS_URL_BYTES];
    char url[ADDRESS_URL_BYTES + sizeof "/livez"];
    const struct exchange_request request = {
        .method = "GET",
        .url = url,
        .timeout_ms = (unsigned)arrival->download->standstill_ms,
        .max_body = LIVEZ_BYTES};
    struct exchange_answer answer = {0};
    struct error error; /* The caller reports that the download received nothing. */
    bool is_alive;

    (void)snprintf(url, sizeof url, "%s/livez", address_format_url(arrival->node, node_url));
    is_alive = exchange_run(client, &request, &answer, &error) == STATUS_OK && answer.status == 200;
    exchange_answer_close(&answer);
    exchange_close(client);
    return is_alive;
}

static bool stands_still(void *data)
{
    struct arrival *arrival = data;
    const struct download *download = arrival->download;

    if (download->on_progress != NULL) {
        download->on_progress(download->data, download->bytes, arrival->of);
    }
    if (clock_ms() - arrival->progress_ms <=
        (arrival->has_begun ? download->standstill_ms : download->first_byte_ms)) {
        return false;
    }
    if (arrival->has_begun || !download->waits_while_alive || !is_node_alive(arrival)) {
        return true;
    }
    arrival->progress_ms = clock_ms();
    return false;
}

/* --- One attempt --- */

static enum status attempt(struct arrival *arrival, const struct address *node)
{
    struct download *download = arrival->download;
    char range[64];
    const char *authorization = authorization_for(download->endpoints, node);
    struct name_value fields[4] = {{"User-Agent", "holdfast/" HOLDFAST_VERSION}};
    struct exchange_request request = {
        .method = "GET", .fields = fields, .n_fields = 1, .write = on_body, .data = arrival};
    struct buffer url = BUFFER_EMPTY;
    char node_url[ADDRESS_URL_BYTES];
    enum status status;

    if (download->bytes > 0 && arrival->etag[0] != '\0') {
        (void)snprintf(range, sizeof range, "bytes=%" PRIu64 "-", download->bytes); /* Fits. */
        fields[request.n_fields++] = (struct name_value){"Range", range};
        fields[request.n_fields++] = (struct name_value){"If-Range", arrival->etag};
    }
    if (authorization != NULL) {
        fields[request.n_fields++] = (struct name_value){"Authorization", authorization};
    }
    buffer_append_format(&url, "%s%s", address_format_url(node, node_url), arrival->path);
    buffer_append_byte(&url, 0);
    request.url = (const char *)url.data;
    arrival->node = node;
    arrival->has_begun = false;
    arrival->began_at = download->bytes;
    download->attempts++;
    exchange_answer_close(&arrival->answer);
    status = exchange_run(arrival->client, &request, &arrival->answer, arrival->error);
    buffer_close(&url);
    if (status == STATUS_CANCELED) {
        return error_set(arrival->error, status, "no data was received for %" PRIu64 " s",
                         (clock_ms() - arrival->progress_ms) / 1000);
    }
    if (status == STATUS_OK && arrival->answer.status < 300 &&
        (!arrival->has_begun || download->bytes != arrival->of)) {
        return error_set(arrival->error, STATUS_IO,
                         "the connection was closed before the end of the response");
    }
    return status;
}

/* --- All attempts --- */

/* Put into words why the last attempt failed. */
static enum cli_exit explain(const struct arrival *arrival, enum status status,
                             const struct address *node)
{
    const struct exchange_answer *answer = &arrival->answer;
    struct buffer text = BUFFER_EMPTY;
    enum cli_exit code = CLI_UNAVAILABLE;
    char url[ADDRESS_URL_BYTES];

    if (status == STATUS_OK) {
        problem_append(&text, answer->status, buffer_slice(&answer->body),
                       arrival->download->subject);
        code = problem_exit(answer->status);
    } else {
        buffer_append_format(&text, "%s: ", address_format_url(node, url));
        text_append_escaped(&text, slice_of_string(arrival->error->text), TEXT_LINE);
    }
    (void)error_set(arrival->error, STATUS_IO, "%.*s", (int)text.size, (const char *)text.data);
    buffer_close(&text);
    return code;
}

static void pause_before_next(const struct arrival *arrival, unsigned n_in_vain)
{
    /* The clock is dice enough. */
    uint64_t wait_ms = backoff_ms(FIRST_PAUSE_MS, MAX_PAUSE_MS, n_in_vain, clock_ns());
    char seconds[24] = "0";
    uint64_t asked_ms;

    (void)exchange_copy_field(&arrival->answer, "Retry-After", seconds, sizeof seconds);
    asked_ms = 1000 * strtoull(seconds, NULL, 10);
    wait_ms = wait_ms < asked_ms ? asked_ms : wait_ms;
    clock_sleep_ms(wait_ms < MAX_PAUSE_MS ? wait_ms : MAX_PAUSE_MS);
}

/* True if an attempt failed after so long that the node must have been writing the file. That time
 * says nothing about the other nodes. A proxy reports such a loss with a status. */
static bool was_node_lost(const struct arrival *arrival, enum status status, uint64_t took_ms)
{
    return !arrival->has_begun && took_ms > arrival->download->refused_ms / 2 &&
           (status != STATUS_OK || retry_is_passing(arrival->answer.status));
}

/* Has nothing come for so long that nothing will? */
static bool is_in_vain(const struct arrival *arrival, uint64_t failing_since_ms)
{
    const struct download *download = arrival->download;
    uint64_t now = clock_ms();

    return (download->bytes == 0 && download->refused_ms > 0 &&
            now - failing_since_ms > download->refused_ms) ||
           (download->bytes > 0 && now - arrival->progress_ms > download->standstill_ms);
}

/* Whether to stop asking for a full backup after this failure, because the backup is gone, is
 * damaged, or is on a node that is down. */
static bool leaves_backup(const struct arrival *arrival, enum status status, unsigned in_vain,
                          bool is_last)
{
    const struct download *download = arrival->download;
    const unsigned answer = status == STATUS_OK ? arrival->answer.status : 0;

    if (download->fallback_path == NULL || arrival->path == download->fallback_path ||
        (download->take != NULL && download->bytes > 0)) {
        return false;
    }
    return answer == 404 || answer == 500 || (answer == 503 && in_vain > BACKUP_TRIES) ||
           (is_last && arrival->path == arrival->location);
}

static void start_over(struct arrival *arrival)
{
    struct download *download = arrival->download;

    download->on_fallback(download->data, arrival->error->text);
    download->bytes = 0;
    arrival->path = download->fallback_path;
    arrival->of = 0;
    arrival->progress_ms = clock_ms();
}

static enum cli_exit run(struct arrival *arrival)
{
    const struct download *download = arrival->download;
    const struct endpoints *endpoints = download->endpoints;
    uint64_t failing_since_ms = 0;
    struct error refusal = {0}; /* What a node said last. */
    unsigned in_vain = 0; /* Attempts since something came. */
    size_t endpoint = 0;
    size_t n_lost = 0; /* Nodes that froze, or failed while they wrote the file. */

    for (;;) {
        const struct address *node = &endpoints->list[endpoint];
        const uint64_t began_ms = clock_ms();
        enum status status = attempt(arrival, node);
        enum cli_exit code;
        bool is_last;

        if (status == STATUS_OK && arrival->answer.status < 300) {
            return CLI_OK;
        }
        if (status != STATUS_OK && status != STATUS_CANCELED && arrival->answer.was_ended_here) {
            return CLI_FAILURE; /* By on_body(), which said why. */
        }
        in_vain = download->bytes != arrival->began_at ? 1 : in_vain + 1;
        failing_since_ms = in_vain == 1 ? clock_ms() : failing_since_ms;
        code = explain(arrival, status, node);
        if (status == STATUS_OK) {
            refusal = *arrival->error;
        } else if (status == STATUS_CANCELED && download->bytes == 0 && refusal.text[0] != '\0') {
            *arrival->error = refusal; /* It says more than that nothing came. */
        }
        is_last = (status == STATUS_OK && !retry_is_passing(arrival->answer.status)) ||
                  status == STATUS_CANCELED || is_in_vain(arrival, failing_since_ms);
        if (leaves_backup(arrival, status, in_vain, is_last)) {
            start_over(arrival);
            endpoint = status == STATUS_OK ? endpoint : (endpoint + 1) % endpoints->count;
            in_vain = 0;
            continue;
        }
        if ((status == STATUS_CANCELED || was_node_lost(arrival, status, clock_ms() - began_ms)) &&
            download->waits_while_alive && ++n_lost < endpoints->count) {
            is_last = false; /* The cluster may work without that node. */
            in_vain = 0;
            arrival->progress_ms = clock_ms();
        }
        if (is_last) {
            return code;
        }
        if (download->on_retry != NULL) {
            download->on_retry(download->data, arrival->error->text);
        }
        if (download->bytes == 0 || in_vain % TRIES_PER_NODE == 0) {
            endpoint = (endpoint + 1) % endpoints->count;
        }
        pause_before_next(arrival, in_vain);
    }
}

enum cli_exit download_run(struct download *download, struct error *error)
{
    struct arrival arrival = {
        .download = download, .path = download->path, .progress_ms = clock_ms(), .error = error};
    struct exchange_options options = options_for(download->endpoints);
    enum cli_exit code;

    download->bytes = 0;
    download->attempts = 0;
    download->kept_bytes = 0;
    options.is_canceled = stands_still;
    options.data = &arrival;
    arrival.client = exchange_open(&options);
    code = run(&arrival);
    exchange_answer_close(&arrival.answer);
    exchange_close(arrival.client);
    return code;
}
