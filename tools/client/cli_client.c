#include "tools/client/cli_client.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/net/exchange.h"
#include "base/core/memory.h"
#include "base/text/uuid.h"
#include "tools/client/authorization.h"
#include "tools/client/cli_progress.h"
#include "tools/client/cli_reply.h"
#include "tools/client/cli_retry.h"
#include "tools/client/cli_text.h"

#define CONNECT_MS        2000
#define READ_ATTEMPT_MS   3000 /* A node gives up on a read after at most 2 s... */
#define WRITE_ATTEMPT_MS  7000 /* ...and on a write after 6 s. */
#define UPLOAD_MS_PER_KIB 8
#define MAX_BODY_BYTES    (16u << 20)
#define MAX_RETRY_AFTER_S 3600
#define MAX_FIELDS        7
#define QUESTION_MS       300 /* Of the time, for finding out why nothing was answered. */
#define SILENT_MS         500 /* A retry sooner than that is nobody's concern. */
#define REFUSAL_MS        1200 /* A node needs so long to say that there is no leader. */

struct client {
    char refusal_reason[PROBLEM_REASON_BYTES];
    const struct endpoints *endpoints;
    size_t endpoint; /* The one that answered last. */
    uint64_t deadline_ms;
    uint64_t last_ms; /* Until when nodes are asked; the rest is for is_without_leader(). */
    unsigned n_sent; /* How often the last client_send() reached a node. */
    struct exchange_client *exchange;
    struct progress progress;
};

/* Why a request failed so far, in words: the last answer of a node, or if there was none, what
 * became of the last attempt. */
struct failure {
    struct buffer reason;
    enum cli_exit code;
    bool was_answered;
    bool was_late; /* The last attempt ran out of time. */
    bool was_foreign; /* The reason is a response that did not come from a node. */
};

/* --- One attempt --- */

static const struct address *current_node(const struct client *client)
{
    return &client->endpoints->list[client->endpoint];
}

static void add_field(struct exchange_request *sent, struct name_value *fields, const char *name,
                      const void *value)
{
    if (value != NULL) {
        fields[sent->n_fields++] = (struct name_value){.name = name, .value = value};
    }
}

static unsigned time_left_ms(const struct client *client, uint64_t longest)
{
    uint64_t now = clock_ms();
    uint64_t left = client->last_ms > now ? client->last_ms - now : 1;

    return (unsigned)(left < longest ? left : longest);
}

/* Complete @sent, which has its own fields in @fields, and send it to the current node. */
static enum status send_once(struct client *client, const struct client_request *request,
                             struct exchange_request *sent, struct name_value *fields,
                             struct exchange_answer *answer, struct error *error)
{
    struct buffer url = BUFFER_EMPTY;
    char node[ADDRESS_URL_BYTES];
    enum status status;

    buffer_append_string(&url, address_format_url(current_node(client), node));
    buffer_append_slice(&url, buffer_slice(&request->path));
    buffer_append_byte(&url, '\0');
    sent->method = request->method;
    sent->url = (const char *)url.data;
    sent->fields = fields;
    sent->max_body = MAX_BODY_BYTES;
    add_field(sent, fields, "User-Agent", "holdfast/" HOLDFAST_VERSION);
    add_field(sent, fields, "Authorization",
              authorization_for(client->endpoints, current_node(client)));
    add_field(sent, fields, "Content-Type", request->content_type);
    add_field(sent, fields, "If-Match", request->if_match.data);
    add_field(sent, fields, "If-None-Match", request->if_none_match);
    add_field(sent, fields, request->field.name, request->field.value);
    if (request->content_type != NULL) {
        sent->body = request->body.size == 0 ? slice_of_string("") : buffer_slice(&request->body);
    }
    status = exchange_run(client->exchange, sent, answer, error);
    buffer_close(&url);
    return status;
}

/* How long an attempt may be silent. Socket buffers and proxies hide an upload's progress, so a body
 * adds the time that a slow link needs, provided that time remains for another node. */
static unsigned silence_ms(const struct client *client, const struct client_request *request)
{
    unsigned least = strcmp(request->method, "GET") == 0 ? READ_ATTEMPT_MS : WRITE_ATTEMPT_MS;
    unsigned most = time_left_ms(client, UINT32_MAX) / (client->endpoints->count > 1 ? 2 : 1);
    uint64_t wanted = least + (request->body.size / 1024 * UPLOAD_MS_PER_KIB);

    if (wanted <= most) {
        return (unsigned)wanted;
    }
    return most > least ? most : least;
}

/* @answer is written in any case; the caller closes it. */
static enum attempt attempt_once(struct client *client, const struct client_request *request,
                                 const char *key, struct exchange_answer *answer,
                                 struct error *error)
{
    struct name_value fields[MAX_FIELDS];
    struct exchange_request sent = {.timeout_ms = time_left_ms(client, UINT32_MAX),
                                    .silence_ms = silence_ms(client, request)};
    enum status status;

    add_field(&sent, fields, "Idempotency-Key", key);
    status = send_once(client, request, &sent, fields, answer, error);
    client->n_sent += answer->n_sent;
    if (status == STATUS_OK && answer->status / 100 == 2 && !reply_is_from_node(request, answer)) {
        (void)error_set(error, STATUS_MISMATCH,
                        "the response %u did not come from a Holdfast node; check the routes and "
                        "fixed responses of any proxy",
                        answer->status); /* The attempt has failed. */
        return ATTEMPT_LOST;
    }
    if (status == STATUS_OK) {
        return ATTEMPT_ANSWERED;
    }
    return answer->n_sent == 0 ? ATTEMPT_NOT_CONNECTED : ATTEMPT_LOST;
}

enum status client_stream(struct client *client, const struct client_request *request,
                          exchange_write_cb take, void *data, struct exchange_answer *answer,
                          struct error *error)
{
    struct name_value fields[MAX_FIELDS];
    struct exchange_request sent = {
        .timeout_ms = time_left_ms(client, UINT32_MAX), .write = take, .data = data};

    add_field(&sent, fields, "Accept", "text/event-stream");
    return send_once(client, request, &sent, fields, answer, error);
}

/* W/"12" and "12" are 12. */
static void strip_quotes(char *etag)
{
    char *start = strchr(etag, '"');
    char *end = start == NULL ? NULL : strchr(start + 1, '"');

    if (end != NULL) {
        *end = '\0';
        memmove(etag, start + 1, (size_t)(end - start));
    }
}

static struct client_answer take_answer(struct exchange_answer *from)
{
    struct client_answer answer = {.status = from->status};

    answer.body = buffer_take(&from->body);
    (void)exchange_copy_field(from, "Content-Type", answer.content_type, /* All may be absent. */
                              sizeof answer.content_type);
    (void)exchange_copy_field(from, "Holdfast-Expires-At", answer.expires_at,
                              sizeof answer.expires_at);
    (void)exchange_copy_field(from, "Holdfast-Revision", answer.revision, sizeof answer.revision);
    (void)exchange_copy_field(from, "ETag", answer.etag, sizeof answer.etag);
    strip_quotes(answer.etag);
    return answer;
}

/* How long the server wants to be left alone; 0: it does not say. */
static uint64_t asked_pause_ms(const struct exchange_answer *answer)
{
    uint64_t ms = problem_retry_after_ms(buffer_slice(&answer->body));
    char seconds[16] = "";
    unsigned long value;

    if (ms > 0 || !exchange_copy_field(answer, "Retry-After", seconds, sizeof seconds)) {
        return ms;
    }
    value = strtoul(seconds, NULL, 10); /* A date gives 0: a short wait. */
    return 1000 * (value > MAX_RETRY_AFTER_S ? MAX_RETRY_AFTER_S : value);
}

/* Only a node's 408, 503 or 507 means that nothing was executed. A proxy may have forwarded the
 * request, so its status counts as the nearest one that leaves the outcome unknown. */
static unsigned effective_status(const struct exchange_answer *answer)
{
    if (problem_is_from_node(buffer_slice(&answer->body))) {
        return answer->status;
    }
    if (answer->status == 408 || answer->status == 503) {
        return 502;
    }
    return answer->status == 499 || answer->status == 507 ? 500 : answer->status;
}

/* --- All attempts --- */

static const char *advise_on_tls(const struct exchange_answer *answer, const struct error *error)
{
    if (answer->is_plain) {
        return "use http:// without --ca and HOLDFAST_CA, or configure the node with an authority "
               "or --tls-cert";
    }
    return strstr(error->text, "subject name") != NULL
               ? "if this address belongs to the node, add it to the node's --tls-names"
               : "run \"holdfast tls ca\" on a member to get the certificate for --ca";
}

static void note_failure(const struct client *client, const struct client_request *request,
                         enum attempt attempt, const struct exchange_answer *answer,
                         const struct error *error, struct failure *failure)
{
    bool is_answered = attempt == ATTEMPT_ANSWERED;
    bool is_untrusted = !is_answered && error->status == STATUS_INVALID;
    char url[ADDRESS_URL_BYTES];

    failure->was_late = !is_answered && error->status == STATUS_TIMEOUT;
    if (!is_answered && failure->was_answered && error->status != STATUS_TOO_LARGE) {
        return; /* What a node said says more. */
    }
    if (failure->was_late && failure->was_foreign) {
        return; /* The deadline may have interrupted this attempt. */
    }
    buffer_clear(&failure->reason);
    failure->was_answered = is_answered;
    failure->was_foreign = !is_answered && error->status == STATUS_MISMATCH;
    if (is_answered) {
        problem_append(&failure->reason, answer->status, buffer_slice(&answer->body),
                       &request->subject);
        if (answer->status == 401 && client->endpoints->authorization != NULL &&
            authorization_for(client->endpoints, current_node(client)) == NULL) {
            buffer_append_string(&failure->reason,
                                 "; the token was not sent because the connection is not "
                                 "encrypted: use an https:// endpoint");
        }
        if (answer->status == 401 && client->endpoints->authorization == NULL) {
            buffer_append_string(&failure->reason,
                                 "; pass a token with --token-file or HOLDFAST_TOKEN");
        }
        failure->code = problem_exit(answer->status);
        return;
    }
    buffer_append_format(&failure->reason, "%s %s: ",
                         client->endpoints->socket_path != NULL
                             ? client->endpoints->socket_path
                             : address_format_url(current_node(client), url),
                         is_untrusted       ? "cannot be trusted"
                         : answer->is_plain || error->status == STATUS_MISMATCH ? "cannot be used"
                                            : "does not respond");
    text_append_escaped(&failure->reason, slice_of_string(error->text), TEXT_LINE);
    if (is_untrusted || answer->is_plain) {
        buffer_append_format(&failure->reason, "; %s", advise_on_tls(answer, error));
    } else if (strstr(error->text, "alert handshake failure") != NULL) {
        buffer_append_string(&failure->reason,
                             "; if this is the peer port, use the API port (7080 by default)");
    }
    failure->code = CLI_UNAVAILABLE;
}

/* A node waits for a leader as long as an election may take, which can be longer than the user's
 * patience. It knows at once whether there is one. */
static bool is_without_leader(const struct client *client)
{
    struct name_value fields[MAX_FIELDS];
    struct exchange_request sent = {
        .method = "GET", .fields = fields, .timeout_ms = QUESTION_MS, .max_body = MAX_BODY_BYTES};
    struct exchange_answer answer;
    struct buffer url = BUFFER_EMPTY;
    struct error error;
    char node[ADDRESS_URL_BYTES];
    json_t *cluster = NULL;
    bool is_without;

    add_field(&sent, fields, "Authorization",
              authorization_for(client->endpoints, current_node(client)));
    buffer_append_format(&url, "%s/v1/cluster", address_format_url(current_node(client), node));
    buffer_append_byte(&url, '\0');
    sent.url = (const char *)url.data;
    if (exchange_run(client->exchange, &sent, &answer, &error) == STATUS_OK) {
        cluster = json_loadb((const char *)answer.body.data, answer.body.size, 0, NULL);
    }
    is_without = json_is_null(json_object_get(cluster, "leader"));
    json_decref(cluster);
    exchange_answer_close(&answer);
    buffer_close(&url);
    return is_without;
}

/* Say why it failed, and what that means for a write. */
static void explain(const struct client *client, const struct client_request *request,
                    const struct retry *retry, struct failure *failure, struct error *error)
{
    struct buffer *text = &failure->reason;
    bool is_write = strcmp(request->method, "GET") != 0;

    if (!failure->was_answered && failure->was_late && clock_ms() < client->deadline_ms &&
        is_without_leader(client)) {
        buffer_clear(text);
        problem_append_no_leader(text, &request->subject);
    }
    if (is_write && retry_may_have_acted(retry)) {
        buffer_append_string(
            text, "; the outcome is unknown: the write may or may not have been executed");
    } else if (is_write && failure->code == CLI_UNAVAILABLE) {
        buffer_append_string(text, "; nothing was changed");
    }
    if (client->endpoints->is_default && !failure->was_answered && !retry_may_have_acted(retry)) {
        buffer_append_string(
            text, "; if your nodes have different addresses, set --endpoint or HOLDFAST_ENDPOINTS");
    }
    (void)error_set(error, STATUS_IO, "%.*s", (int)text->size, (const char *)text->data);
}

/* Would another attempt be cut off before its answer? Of a write that was only refused so far, nobody
 * would know the outcome then. */
static bool would_be_cut(const struct client *client, const struct retry *retry, enum attempt attempt,
                         uint64_t pause_ms)
{
    return attempt == ATTEMPT_ANSWERED && !retry_may_have_acted(retry) &&
           clock_ms() + pause_ms + REFUSAL_MS > client->last_ms;
}

static void show_retry(struct client *client, const struct failure *failure, uint64_t began_ms)
{
    if (clock_ms() - began_ms >= SILENT_MS) {
        progress_say(&client->progress, "retrying: %.*s", (int)failure->reason.size,
                     (const char *)failure->reason.data);
    }
}

static enum cli_exit accept_answer(const struct client_request *request,
                                   struct exchange_answer *got, struct client_answer *answer,
                                   struct error *error)
{
    if (reply_ignores_condition(request, got->status)) {
        (void)error_set(error, STATUS_MISMATCH,
                        "the write has replaced what existed, because a proxy has removed its "
                        "header If-None-Match"); /* The exit status follows. */
        return CLI_FAILURE;
    }
    *answer = take_answer(got);
    return CLI_OK;
}

enum cli_exit client_send(struct client *client, const struct client_request *request,
                          struct client_answer *answer, struct error *error)
{
    bool is_write = strcmp(request->method, "GET") != 0;
    bool has_key = is_write && !request->is_idempotent;
    struct failure failure = {.code = CLI_OK};
    uint64_t began_ms = clock_ms();
    char key[UUID_TEXT_BYTES + 1];
    struct exchange_answer got;
    struct retry retry;
    size_t n_untrusted = 0;

    retry_init(&retry, client->endpoints->count, client->last_ms);
    uuid_make_ordered(clock_wall_ms(), key); /* Nodes store such keys next to each other. */
    client->n_sent = 0;
    client->refusal_reason[0] = '\0';
    for (;;) {
        enum attempt attempt = attempt_once(client, request, has_key ? key : NULL, &got, error);
        uint64_t dice;
        uint64_t pause_ms;

        if (attempt == ATTEMPT_ANSWERED && got.status >= 200 && got.status <= 299) {
            failure.code = accept_answer(request, &got, answer, error);
            break;
        }
        note_failure(client, request, attempt, &got, error, &failure);
        CHECK(getrandom(&dice, sizeof dice, 0) == sizeof dice);
        n_untrusted += attempt != ATTEMPT_ANSWERED && (error->status == STATUS_INVALID || got.is_plain);
        if (request->is_once || n_untrusted == client->endpoints->count ||
            (attempt != ATTEMPT_ANSWERED && error->status == STATUS_TOO_LARGE) ||
            !retry_next(&retry, attempt, effective_status(&got), asked_pause_ms(&got), clock_ms(),
                        dice, &pause_ms) ||
            (is_write && would_be_cut(client, &retry, attempt, pause_ms))) {
            problem_reason(buffer_slice(&got.body), client->refusal_reason);
            explain(client, request, &retry, &failure, error);
            break;
        }
        exchange_answer_close(&got);
        show_retry(client, &failure, began_ms);
        client->endpoint = (client->endpoint + 1) % client->endpoints->count;
        clock_sleep_ms(pause_ms);
    }
    progress_end(&client->progress);
    exchange_answer_close(&got);
    buffer_close(&failure.reason);
    return failure.code;
}

bool client_sent_again(const struct client *client)
{
    return client->n_sent > 1;
}

const char *client_refusal_reason(const struct client *client)
{
    return client->refusal_reason;
}

bool client_has_time(const struct client *client)
{
    return clock_ms() < client->last_ms;
}

uint64_t client_share_ms(const struct client *client, size_t n)
{
    return retry_share_ms(clock_ms(), client->deadline_ms, n);
}

/* --- Life --- */

void client_renew(struct client *client, uint64_t timeout_ms)
{
    client->deadline_ms = clock_ms() + timeout_ms;
    client->last_ms = client->deadline_ms - (timeout_ms > 2 * QUESTION_MS ? QUESTION_MS : 0);
}

struct client *client_open(const struct endpoints *endpoints, uint64_t timeout_ms)
{
    struct client *client = memory_new_zeroed(1, sizeof *client);

    client->endpoints = endpoints;
    client_renew(client, timeout_ms);
    progress_begin(&client->progress, "waiting");
    client->exchange = exchange_open(&(struct exchange_options){
        .connect_ms = CONNECT_MS,
        .is_direct = true,
        .ca_file = endpoints->ca_file,
        .socket_path = endpoints->socket_path,
    });
    return client;
}

void client_close(struct client *client)
{
    if (client != NULL) {
        exchange_close(client->exchange);
        free(client);
    }
}

void client_request_close(struct client_request *request)
{
    buffer_close(&request->path);
    buffer_close(&request->if_match);
    buffer_close(&request->body);
}

void client_answer_close(struct client_answer *answer)
{
    buffer_close(&answer->body);
}
