/* A first HTTP request fetches one byte from the other node, to learn the backup's size and ETag. A
 * second request streams the range that the receiver chose, with If-Match on that ETag. */
#include "storage/archive/backup/contents_relay.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/net/authority_file.h"
#include "base/net/exchange.h"
#include "base/net/node_token.h"

#define CONNECT_MS 3000u
/* How long the other node may send nothing. Time in which the receiver blocks does not count. */
#define SILENCE_MS 60000u
/* The TLS server name between nodes. --tls-cert does not cover this reserved name, so the other
 * node responds with a certificate that it signs with the cluster's keys (authority.pem). */
#define NODE_NAME "node.holdfast.invalid"

struct relay {
    const struct image_receiver *receiver;
    struct exchange_client *client;
    char url[sizeof "https:///v1/archives//content" + LIMIT_ADDRESS_BYTES + CONTENTS_ID_BYTES];
    char authorization[sizeof "Bearer " + NODE_TOKEN_BYTES]; /* Empty if no token is sent. */
    char etag[IMAGE_TAG_BYTES + 2]; /* Includes the quotes; empty until the first response. */
    struct image_label label;
    struct image_range rest; /* The part of the requested range that has not arrived yet. */
    bool has_begun;          /* The headers of the current response were checked. */
};

static enum status status_of_answer(unsigned status)
{
    switch (status) {
    case 404:
    case 412:
        return STATUS_NOT_FOUND;
    case 500:
        return STATUS_CORRUPT;
    case 503:
        return STATUS_BUSY;
    case 507:
        return STATUS_DISK_FULL;
    default:
        return STATUS_IO;
    }
}

static enum status refuse(const struct exchange_answer *answer, struct error *error)
{
    json_t *problem = json_loadb((const char *)answer->body.data, answer->body.size, 0, NULL);
    const char *detail = json_string_value(json_object_get(problem, "detail"));

    (void)error_set(error, status_of_answer(answer->status), "HTTP status %u: %s", answer->status,
                    detail == NULL ? "no reason given" : detail);
    json_decref(problem); /* Accepts NULL. */
    return error->status;
}

static enum status wrong_range(struct error *error)
{
    return error_set(error, STATUS_IO, "the response does not have the requested range");
}

/* Check that the response has the requested range, and fill in the label from its headers. */
static bool read_head(struct relay *relay, const struct exchange_answer *answer)
{
    struct image_label *label = &relay->label;
    char range[96];
    char wanted[sizeof range];
    const int size = snprintf(wanted, sizeof wanted, "bytes %" PRIu64 "-%" PRIu64 "/",
                              relay->rest.first, relay->rest.end - 1);

    if (answer->status != 206 ||
        !exchange_copy_field(answer, "content-range", range, sizeof range) ||
        strncmp(range, wanted, (size_t)size) != 0 ||
        !exchange_copy_field(answer, "etag", relay->etag, sizeof relay->etag) ||
        strlen(relay->etag) <= 2) {
        return false;
    }
    label->bytes = strtoull(range + size, NULL, 10);
    label->revision = strtoull(relay->etag + 1, NULL, 10);
    (void)snprintf(label->tag, sizeof label->tag, "%.*s", (int)strlen(relay->etag) - 2,
                   relay->etag + 1); /* Cannot be truncated. */
    return label->bytes >= relay->rest.end;
}

/* Check that the received bytes are within the requested range, and count them without storing. */
static enum status count_bytes(void *data, const struct exchange_answer *answer, struct slice bytes,
                               struct error *error)
{
    struct relay *relay = data;

    if ((!relay->has_begun && !read_head(relay, answer)) ||
        bytes.size > relay->rest.end - relay->rest.first) {
        return wrong_range(error);
    }
    relay->has_begun = true;
    relay->rest.first += bytes.size;
    return STATUS_OK;
}

static enum status pass_bytes(void *data, const struct exchange_answer *answer, struct slice bytes,
                              struct error *error)
{
    const struct image_receiver *receiver = ((struct relay *)data)->receiver;
    enum status status = count_bytes(data, answer, bytes, error);

    return status == STATUS_OK ? receiver->take(receiver->data, bytes, error) : status;
}

static enum status get_range(struct relay *relay, struct image_range wanted,
                             exchange_write_cb write, struct error *error)
{
    char range[64];
    struct name_value fields[4] = {{"via", CONTENTS_VIA}, {"range", range}};
    struct exchange_request request = {.method = "GET",
                                       .url = relay->url,
                                       .fields = fields,
                                       .n_fields = 2,
                                       .silence_ms = SILENCE_MS,
                                       .write = write,
                                       .data = relay};
    struct exchange_answer answer = {.status = 0};
    enum status status;

    relay->rest = wanted;
    relay->has_begun = false;
    (void)snprintf(range, sizeof range, "bytes=%" PRIu64 "-%" PRIu64, wanted.first,
                   wanted.end - 1); /* Cannot be truncated. */
    if (relay->etag[0] != '\0') {
        fields[request.n_fields++] = (struct name_value){"if-match", relay->etag};
    }
    if (relay->authorization[0] != '\0') {
        fields[request.n_fields++] = (struct name_value){"authorization", relay->authorization};
    }
    status = exchange_run(relay->client, &request, &answer, error);
    if (status == STATUS_OK && answer.status >= 300) {
        status = refuse(&answer, error);
    } else if (status == STATUS_OK && relay->rest.first < relay->rest.end) {
        status = wrong_range(error);
    }
    exchange_answer_close(&answer);
    return status;
}

static enum status get_backup(struct relay *relay, struct error *error)
{
    enum status status = get_range(relay, (struct image_range){0, 1}, count_bytes, error);
    struct image_range range;

    if (status != STATUS_OK) {
        return status;
    }
    range = relay->receiver->choose(relay->receiver->data, &relay->label);
    return range.first == range.end ? STATUS_OK : get_range(relay, range, pass_bytes, error);
}

/* If this node has the cluster's keys (authority.pem), connect with TLS and authenticate with them.
 * The other node must then have the same keys. */
enum status contents_relay(const struct contents_options *options,
                           const struct contents_source *source,
                           const struct image_receiver *receiver, struct error *error)
{
    struct authority *authority =
        options->authority == NULL ? NULL : authority_file_get(options->authority);
    struct exchange_options exchange = {.connect_ms = CONNECT_MS,
                                        .is_direct = true,
                                        .is_canceled = receiver->is_canceled,
                                        .data = receiver->data};
    struct relay relay = {.receiver = receiver};
    struct buffer ca = BUFFER_EMPTY;
    enum status status;

    if (authority != NULL) {
        char token[NODE_TOKEN_BYTES];

        node_token_make(authority, token);
        (void)snprintf(relay.authorization, sizeof relay.authorization, "Bearer %s", token);
        authority_write_public(authority, &ca);
        exchange.ca = buffer_slice(&ca);
        exchange.connect_to = source->api_address;
    }
    /* The URL cannot be truncated. */
    (void)snprintf(relay.url, sizeof relay.url, "%s://%s/v1/archives/%s/content",
                   authority == NULL ? "http" : "https",
                   authority == NULL ? source->api_address : NODE_NAME, source->id);
    relay.client = exchange_open(&exchange);
    status = get_backup(&relay, error);
    exchange_close(relay.client);
    buffer_close(&ca);
    authority_release(authority);
    return status == STATUS_OK || status == STATUS_CANCELED
               ? status
               : error_prefix(error, "the node at %s", source->api_address);
}
