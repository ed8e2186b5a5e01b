/* 1. exchange_run() sets up libcurl's handle, which keeps its connections, and lets it run.
 * 2. on_prepared(): the connection stands, and the request is about to be sent.
 * 3. on_send() hands over the body, piece by piece; on_rewind(): again from the beginning.
 * 4. on_head() and on_body() collect the answer, within limits, or give it away.
 *
 * What can go wrong: on_progress(), which runs all the time, ends it when it is canceled or silent;
 * libcurl ends it at its times; a callback that fails ends it, and the run keeps its status. */
#include "base/net/exchange.h"

#include <pthread.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <curl/curl.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/ca_store.h"
#include "base/net/pem.h"
#include "base/os/clock.h"

#define MAX_HEAD          (64u << 10)
#define MAX_DATE_BYTES    64u
#define SLOWEST_RATE      1024L /* Bytes per second. */
#define SEND_BUFFER_BYTES (512L << 10)

struct exchange_client {
    struct exchange_options options;
    struct curl_slist *connect_to; /* NULL: as the URL says. */
    CURL *curl;
    const char *ca_store;  /* The host's CA file; NULL if libcurl was built to use none. */
    struct buffer host_cas; /* That file and SSL_CERT_FILE; empty: the variable is not in use. */
    struct buffer trusted; /* What options.ca_file holds; empty: not read yet. */
    struct stat ca_facts;  /* Of that file when it was read. */
};

/* What the callbacks of one exchange share. */
struct run {
    struct exchange_client *client;
    struct error ca_error; /* Why SSL_CERT_FILE cannot be used, or STATUS_OK. */
    const struct exchange_request *request;
    struct exchange_answer *answer;
    struct error *error;
    enum status status; /* Of the callback that ended it. */
    uint64_t size;      /* Of what is sent; */
    uint64_t offset;    /* and what of it was handed over. */
    curl_off_t moved;   /* Bytes of both bodies so far, */
    uint64_t moved_ms;  /* and when that number last changed. */
    bool is_cut;        /* The rest of the body was not read. */
    char why[CURL_ERROR_SIZE];
};

static void initialize(void)
{
    CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
}

/* "::HOST:PORT": instead of any host and port. */
static struct curl_slist *make_connect_to(const char *address)
{
    struct buffer text = BUFFER_EMPTY;
    struct curl_slist *list;

    buffer_append_format(&text, "::%s", address);
    buffer_append_byte(&text, 0);
    list = curl_slist_append(NULL, (const char *)text.data);
    CHECK(list != NULL); /* It fails for want of memory only. */
    buffer_close(&text);
    return list;
}

struct exchange_client *exchange_open(const struct exchange_options *options)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct exchange_client *client = memory_new_zeroed(1, sizeof *client);
    char *built_in = NULL;

    CHECK(pthread_once(&once, initialize) == 0);
    client->options = *options;
    if (options->connect_to != NULL) {
        client->connect_to = make_connect_to(options->connect_to);
    }
    client->curl = curl_easy_init();
    CHECK(client->curl != NULL); /* It fails for want of memory only. */
    CHECK(curl_easy_getinfo(client->curl, CURLINFO_CAINFO, &built_in) == CURLE_OK);
    client->ca_store = built_in == NULL ? NULL : ca_store_find(built_in);
    return client;
}

void exchange_set_times(struct exchange_client *client, unsigned connect_ms, unsigned stall_s)
{
    client->options.connect_ms = connect_ms;
    client->options.stall_s = stall_s;
}

/* --- What libcurl calls --- */

static bool is_silent(struct run *run, curl_off_t moved)
{
    uint64_t now_ms = clock_ms();

    if (moved != run->moved) {
        run->moved = moved;
        run->moved_ms = now_ms;
    }
    return run->request->silence_ms > 0 && now_ms - run->moved_ms >= run->request->silence_ms;
}

static int on_progress(void *user, curl_off_t down_total, curl_off_t down_now, curl_off_t up_total,
                       curl_off_t up_now)
{
    struct run *run = user;
    const struct exchange_options *options = &run->client->options;

    (void)down_total;
    (void)up_total;
    if (is_silent(run, down_now + up_now)) {
        run->status = error_set(run->error, STATUS_TIMEOUT, "timed out after %u ms without data",
                                run->request->silence_ms);
        return 1;
    }
    if (options->is_canceled != NULL && options->is_canceled(options->data)) {
        run->status = error_set(run->error, STATUS_CANCELED, "the node is shutting down");
        return 1;
    }
    return 0;
}

static int on_prepared(void *user, char *ip, char *local_ip, int port, int local_port)
{
    struct run *run = user;

    (void)ip;
    (void)local_ip;
    (void)port;
    (void)local_port;
    run->answer->n_sent++;
    run->offset = 0; /* Nothing was handed over to this connection. */
    if (run->size == 0) {
        run->answer->was_sent_whole = true;
    }
    return CURL_PREREQFUNC_OK;
}

static size_t on_send(char *place, size_t size, size_t count, void *user)
{
    struct run *run = user;
    const struct exchange_request *request = run->request;
    uint64_t left = run->size - run->offset;
    size_t n = 0;

    size *= count;
    if (left == 0) {
        return 0;
    }
    if (left < size) {
        size = (size_t)left;
    }
    if (request->read == NULL) {
        memcpy(place, request->body.data + run->offset, size);
        n = size;
    } else {
        run->status =
            request->read(request->data, run->offset, (uint8_t *)place, size, &n, run->error);
    }
    if (run->status != STATUS_OK) {
        return CURL_READFUNC_ABORT;
    }
    CHECK(n > 0 && n <= size);
    run->offset += n;
    if (run->offset == run->size) {
        run->answer->was_sent_whole = true;
    }
    return n;
}

static int on_rewind(void *user, curl_off_t offset, int origin)
{
    struct run *run = user;

    if (offset != 0 || origin != SEEK_SET) {
        return CURL_SEEKFUNC_CANTSEEK;
    }
    run->offset = 0;
    return CURL_SEEKFUNC_OK;
}

static size_t on_head(char *data, size_t size, size_t count, void *user)
{
    struct run *run = user;
    struct buffer *head = &run->answer->head;

    size *= count;
    if (size >= 5 && memcmp(data, "HTTP/", 5) == 0) {
        buffer_clear(head); /* Of an interim answer. */
    }
    if (size > MAX_HEAD - head->size) {
        run->status =
            error_set(run->error, STATUS_TOO_LARGE, "the headers of the response are too large");
        return 0;
    }
    buffer_append(head, data, size);
    return size;
}

static size_t on_body(char *data, size_t size, size_t count, void *user)
{
    struct run *run = user;
    struct buffer *body = &run->answer->body;
    long http_status = 0;
    size_t most;

    size *= count;
    (void)curl_easy_getinfo(run->client->curl, CURLINFO_RESPONSE_CODE, &http_status);
    run->answer->status = (unsigned)http_status;
    if (http_status < 300 && run->request->write != NULL) {
        run->status =
            run->request->write(run->request->data, run->answer, slice_of(data, size), run->error);
        return run->status == STATUS_OK ? size : 0;
    }
    most = http_status >= 300 ? EXCHANGE_MAX_PROBLEM : run->request->max_body;
    if (size > most - body->size) {
        buffer_append(body, data, most - body->size);
        run->is_cut = true;
        return 0;
    }
    buffer_append(body, data, size);
    return size;
}

/* --- One exchange --- */

/* An option that libcurl does not take is our mistake, or it is too old for what configure saw. */
#define SET(curl, option, value) CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK)

static void set_method(CURL *curl, const struct run *run)
{
    const struct exchange_request *request = run->request;

    if (request->read != NULL || request->body.data != NULL ||
        strcmp(request->method, "PUT") == 0) {
        SET(curl, CURLOPT_UPLOAD, 1L);
        SET(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)run->size);
        SET(curl, CURLOPT_UPLOAD_BUFFERSIZE, SEND_BUFFER_BYTES);
    }
    if (strcmp(request->method, "HEAD") == 0) {
        SET(curl, CURLOPT_NOBODY, 1L);
    } else {
        SET(curl, CURLOPT_CUSTOMREQUEST, request->method);
    }
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/* libcurl would read the file less tolerantly, and not say what is wrong with it. It is read again
 * when it was replaced, but a pipe only once. */
static enum status read_trusted(struct exchange_client *client, const char *url, struct error *error)
{
    const char *path = client->options.ca_file;
    struct stat facts = {0};
    struct buffer trusted;
    enum status status;

    if (path == NULL || strncasecmp(url, "https:", strlen("https:")) != 0) {
        return STATUS_OK;
    }
    if ((stat(path, &facts) != 0 || !S_ISREG(facts.st_mode) ||
         is_same_file(&facts, &client->ca_facts)) &&
        client->trusted.size > 0) {
        return STATUS_OK;
    }
    status = pem_read_trusted(path, &trusted, error);
    if (status == STATUS_OK) {
        pem_close(&client->trusted);
        client->trusted = trusted;
        client->ca_facts = facts;
    }
    return status;
}

static bool lacks_ca_store(const struct exchange_client *client)
{
    return client->ca_store != NULL && access(client->ca_store, F_OK) != 0;
}

/* Unlike the curl program, libcurl ignores SSL_CERT_FILE and SSL_CERT_DIR. They are read here. */
static void set_ca_store(struct run *run)
{
    struct exchange_client *client = run->client;
    const char *directory = ca_store_directory();
    struct curl_blob cas;

    if (client->ca_store != NULL) {
        /* With a missing file, libcurl fails before it learns whether the server speaks TLS. */
        const char *file = lacks_ca_store(client) ? NULL : client->ca_store;

        SET(client->curl, CURLOPT_CAINFO, file);
        SET(client->curl, CURLOPT_PROXY_CAINFO, file);
    }
    if (directory != NULL) {
        SET(client->curl, CURLOPT_CAPATH, directory);
        SET(client->curl, CURLOPT_PROXY_CAPATH, directory);
    }
    /* A failure matters only if a certificate cannot be verified: see settle(). */
    if (client->host_cas.size == 0) {
        run->ca_error.status =
            ca_store_read_added(client->ca_store, &client->host_cas, &run->ca_error);
    }
    if (client->host_cas.size > 0) {
        cas = (struct curl_blob){.data = client->host_cas.data, .len = client->host_cas.size};
        SET(client->curl, CURLOPT_CAINFO_BLOB, &cas);
        SET(client->curl, CURLOPT_PROXY_CAINFO_BLOB, &cas);
    }
}

/* libcurl would trust the system's directory of certificates beside them. */
static void set_trust(struct run *run)
{
    const struct exchange_client *client = run->client;
    struct slice pem =
        client->options.ca.data != NULL ? client->options.ca : buffer_slice(&client->trusted);
    struct curl_blob ca = {.data = (void *)pem.data, .len = pem.size};

    set_ca_store(run);
    if (client->options.ca.data != NULL || pem.size > 0) {
        SET(client->curl, CURLOPT_CAINFO, NULL);
        SET(client->curl, CURLOPT_CAPATH, NULL);
        SET(client->curl, CURLOPT_CAINFO_BLOB, &ca);
    }
}

static void set_up(struct run *run, struct curl_slist *fields)
{
    const struct exchange_options *options = &run->client->options;
    CURL *curl = run->client->curl;

    curl_easy_reset(curl); /* Keeps the connections. */
    SET(curl, CURLOPT_PATH_AS_IS, 1L);
    SET(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    SET(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(curl, CURLOPT_HTTPHEADER, fields);
    SET(curl, CURLOPT_NOSIGNAL, 1L);
    SET(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)options->connect_ms);
    SET(curl, CURLOPT_TIMEOUT_MS, (long)run->request->timeout_ms);
    SET(curl, CURLOPT_QUICK_EXIT, 1L); /* Canceled, nobody waits for a name server. */
    SET(curl, CURLOPT_LOW_SPEED_LIMIT, SLOWEST_RATE);
    SET(curl, CURLOPT_LOW_SPEED_TIME, (long)options->stall_s);
    SET(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    SET(curl, CURLOPT_ERRORBUFFER, run->why);
    SET(curl, CURLOPT_NOPROGRESS, 0L);
    SET(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    SET(curl, CURLOPT_XFERINFODATA, run);
    SET(curl, CURLOPT_PREREQFUNCTION, on_prepared);
    SET(curl, CURLOPT_PREREQDATA, run);
    SET(curl, CURLOPT_READFUNCTION, on_send);
    SET(curl, CURLOPT_READDATA, run);
    SET(curl, CURLOPT_SEEKFUNCTION, on_rewind);
    SET(curl, CURLOPT_SEEKDATA, run);
    SET(curl, CURLOPT_HEADERFUNCTION, on_head);
    SET(curl, CURLOPT_HEADERDATA, run);
    SET(curl, CURLOPT_WRITEFUNCTION, on_body);
    SET(curl, CURLOPT_WRITEDATA, run);
    if (options->is_direct) {
        SET(curl, CURLOPT_PROXY, "");
    }
    if (options->is_spread) {
        SET(curl, CURLOPT_DNS_SHUFFLE_ADDRESSES, 1L);
        SET(curl, CURLOPT_DNS_CACHE_TIMEOUT, 0L); /* What it has kept stays in its order. */
    }
    if (run->client->connect_to != NULL) {
        SET(curl, CURLOPT_CONNECT_TO, run->client->connect_to);
    }
    set_trust(run);
    if (options->socket_path != NULL) {
        SET(curl, CURLOPT_UNIX_SOCKET_PATH, options->socket_path);
    }
    set_method(curl, run);
}

static struct curl_slist *add_line(struct curl_slist *list, const char *line)
{
    struct curl_slist *longer = curl_slist_append(list, line);

    CHECK(longer != NULL); /* It fails for want of memory only. */
    return longer;
}

/* Ours, and without those that libcurl would add. */
static struct curl_slist *make_fields(const struct exchange_request *request)
{
    struct curl_slist *list = add_line(add_line(NULL, "Expect:"), "Accept:");
    struct buffer line = BUFFER_EMPTY;

    for (size_t i = 0; i < request->n_fields; i++) {
        buffer_clear(&line);
        buffer_append_format(&line, "%s: %s", request->fields[i].name, request->fields[i].value);
        buffer_append_byte(&line, 0);
        list = add_line(list, (const char *)line.data);
    }
    buffer_close(&line);
    return list;
}

static enum status status_from_curl(CURLcode code)
{
    switch (code) {
    case CURLE_OK:
        return STATUS_OK;
    case CURLE_OPERATION_TIMEDOUT:
        return STATUS_TIMEOUT;
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_ENGINE_INITFAILED:
        return STATUS_INVALID;
    default:
        return STATUS_IO;
    }
}

/* What OpenSSL says, in its various versions, if the first bytes of a server are not TLS. */
static bool is_plain_server(const struct run *run, CURLcode code)
{
    return code == CURLE_SSL_CONNECT_ERROR && (strstr(run->why, "wrong version number") != NULL ||
                                               strstr(run->why, "packet length too long") != NULL ||
                                               strstr(run->why, "record layer failure") != NULL);
}

static enum status settle(struct run *run, CURLcode code)
{
    long http_status = 0;

    (void)curl_easy_getinfo(run->client->curl, CURLINFO_RESPONSE_CODE, &http_status);
    run->answer->status = (unsigned)http_status;
    if (run->status != STATUS_OK) {
        run->answer->was_ended_here = true;
        return run->status;
    }
    if (run->is_cut) {
        return http_status >= 300 ? STATUS_OK
                                  : error_set(run->error, STATUS_TOO_LARGE,
                                              "the response is longer than expected");
    }
    if (is_plain_server(run, code)) {
        run->answer->is_plain = true;
        return error_set(run->error, STATUS_IO, "the server speaks plain HTTP, not HTTPS");
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION && run->ca_error.status != STATUS_OK) {
        return error_set(run->error, STATUS_INVALID, "%s; SSL_CERT_FILE was ignored: %s", run->why,
                         run->ca_error.text);
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION && run->client->options.ca.data == NULL &&
        run->client->options.ca_file == NULL && lacks_ca_store(run->client)) {
        return error_set(run->error, STATUS_INVALID, "%s; this host has no CA file \"%s\"",
                         run->why, run->client->ca_store);
    }
    if (code != CURLE_OK) {
        return error_set(run->error, status_from_curl(code), "%s",
                         run->why[0] != '\0' ? run->why : curl_easy_strerror(code));
    }
    return STATUS_OK;
}

enum status exchange_run(struct exchange_client *client, const struct exchange_request *request,
                         struct exchange_answer *answer, struct error *error)
{
    struct run run = {.client = client,
                      .request = request,
                      .answer = answer,
                      .error = error,
                      .moved_ms = clock_ms(),
                      .size = request->read != NULL ? request->size_bytes : request->body.size};
    struct curl_slist *fields;
    enum status status = read_trusted(client, request->url, error);

    *answer = (struct exchange_answer){0};
    if (status != STATUS_OK) {
        return status;
    }
    fields = make_fields(request);
    set_up(&run, fields);
    /* libcurl refuses more than 8 MB, and a server may have supplied a part of the URL. */
    if (curl_easy_setopt(client->curl, CURLOPT_URL, request->url) != CURLE_OK) {
        status = error_set(error, STATUS_INVALID, "the URL is too long");
    } else if (on_progress(&run, 0, 0, 0, 0) != 0) { /* libcurl asks only once it waits. */
        status = run.status;
    } else {
        status = settle(&run, curl_easy_perform(client->curl));
    }
    curl_easy_reset(client->curl); /* It points to what is gone now. */
    curl_slist_free_all(fields);
    return status;
}

struct slice exchange_field(const struct exchange_answer *answer, const char *name)
{
    const char *line = answer->head.size == 0 ? "" : (const char *)answer->head.data;
    const char *end = line + answer->head.size;
    size_t size = strlen(name);

    while (line < end) {
        const char *next = memchr(line, '\n', (size_t)(end - line));
        const char *last = next == NULL ? end : next;

        if ((size_t)(last - line) > size && line[size] == ':' &&
            strncasecmp(line, name, size) == 0) {
            line += size + 1;
            while (line < last && (*line == ' ' || *line == '\t')) {
                line++;
            }
            while (last > line && (last[-1] == ' ' || last[-1] == '\t' || last[-1] == '\r')) {
                last--;
            }
            return slice_of(line, (size_t)(last - line));
        }
        line = next == NULL ? end : next + 1;
    }
    return slice_of("", 0);
}

bool exchange_copy_field(const struct exchange_answer *answer, const char *name, char *value,
                         size_t size)
{
    struct slice field = exchange_field(answer, name);

    if (field.size == 0 || field.size >= size) {
        return false;
    }
    memcpy(value, field.data, field.size);
    value[field.size] = '\0';
    return true;
}

bool exchange_date(const struct exchange_answer *answer, int64_t *time_s)
{
    char text[MAX_DATE_BYTES];
    time_t parsed =
        exchange_copy_field(answer, "date", text, sizeof text) ? curl_getdate(text, NULL) : -1;

    if (parsed < 0) {
        return false;
    }
    *time_s = parsed;
    return true;
}

void exchange_answer_close(struct exchange_answer *answer)
{
    buffer_close(&answer->head);
    buffer_close(&answer->body);
}

void exchange_close(struct exchange_client *client)
{
    if (client != NULL) {
        curl_easy_cleanup(client->curl);
        curl_slist_free_all(client->connect_to); /* Accepts NULL. */
        pem_close(&client->trusted);
        buffer_close(&client->host_cas);
        free(client);
    }
}
