#include "tools/commands/issuer_keys.h"

#include <string.h>
#include <strings.h>

#include "api/keys/jwt_key_files.h"
#include "base/net/address.h"
#include "base/net/exchange.h"
#include "base/os/saved_text.h"
#include "storage/json/outline.h"

#define CONNECT_MS     5000
#define MAX_BODY_BYTES (1u << 20)
#define WAITS          3u /* For a configuration, for the keys, and for the cluster. */

static bool begins_with(const char *text, const char *start)
{
    return strncasecmp(text, start, strlen(start)) == 0;
}

static bool is_url(const char *text)
{
    return begins_with(text, "http://") || begins_with(text, "https://");
}

/* --- Fetching --- */

/* Is the server of this http URL on this machine? */
static bool is_local(const char *url)
{
    const char *host = url + strlen("http://");
    struct sockaddr_storage socket;
    struct address address;

    if (!begins_with(url, "http://") ||
        address_parse(slice_of(host, strcspn(host, "/?#")), ADDRESS_REMOTE, 80, &address, NULL) !=
            STATUS_OK) {
        return false;
    }
    return address_is_literal(&address, &socket) ? address_is_loopback((struct sockaddr *)&socket)
                                                 : strcasecmp(address.host, "localhost") == 0;
}

static enum cli_exit take_answer(struct cli *cli, const char *url, struct exchange_answer *answer,
                                 struct buffer *text)
{
    struct slice location = exchange_field(answer, "location");

    if (answer->status >= 300 && answer->status < 400 && location.size > 0) {
        return cli_fail(cli, CLI_FAILURE,
                        "%s redirects to %.*s: if you trust that URL, use it instead", url,
                        (int)location.size, (const char *)location.data);
    }
    if (answer->status != 200) {
        return cli_fail(cli, CLI_FAILURE, "%s returned HTTP status %u", url, answer->status);
    }
    *text = buffer_take(&answer->body);
    return saved_text_decode(text, url, &cli->error) == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

static enum cli_exit fetch(struct cli *cli, const char *url, struct buffer *text)
{
    const struct exchange_options options = {.connect_ms = CONNECT_MS, .is_direct = is_local(url)};
    const struct name_value accept = {"Accept", "application/json"};
    const struct exchange_request request = {.method = "GET",
                                             .url = url,
                                             .fields = &accept,
                                             .n_fields = 1,
                                             .timeout_ms =
                                                 (unsigned)client_share_ms(cli->client, WAITS),
                                             .max_body = MAX_BODY_BYTES};
    struct exchange_client *client;
    struct exchange_answer answer = {0};
    enum cli_exit code;

    if (!begins_with(url, "https://") && !is_local(url)) {
        return cli_fail(cli, CLI_USAGE,
                        "the keys from %s could be tampered with in transit: use https://", url);
    }
    client = exchange_open(&options);
    if (exchange_run(client, &request, &answer, &cli->error) == STATUS_OK) {
        code = take_answer(cli, url, &answer, text);
    } else {
        (void)error_prefix(&cli->error, "could not fetch %s", url);
        code = CLI_FAILURE;
    }
    exchange_answer_close(&answer);
    exchange_close(client);
    return code;
}

/* --- Reading --- */

static enum cli_exit read_text(struct cli *cli, const char *from, struct buffer *text)
{
    struct buffer path = BUFFER_EMPTY;
    enum cli_exit code;

    if (is_url(from)) {
        return fetch(cli, from, text);
    }
    if (strcmp(from, "-") != 0 && from[0] != '@') {
        buffer_append_byte(&path, '@');
    }
    buffer_append(&path, from, strlen(from) + 1);
    code = cli_read_text(cli, "keys", (const char *)path.data, text);
    buffer_close(&path);
    return code;
}

/* The configuration of an issuer (OpenID Connect Discovery 1.0, 3), or NULL if @text is something
 * else. */
static json_t *read_configuration(struct slice text)
{
    json_t *document;

    if (outline_parse_all(text, NULL, &document, NULL) != STATUS_OK) {
        return NULL;
    }
    if (json_is_string(json_object_get(document, "jwks_uri"))) {
        return document;
    }
    json_decref(document);
    return NULL;
}

static enum cli_exit convert(struct cli *cli, const char *from, struct slice text, json_t **set)
{
    struct buffer json = BUFFER_EMPTY;
    enum status status = jwt_keys_convert(text, &json, &cli->error);

    if (status == STATUS_OK) {
        status = outline_parse_all(buffer_slice(&json), NULL, set, &cli->error);
    }
    buffer_close(&json);
    if (status == STATUS_OK) {
        return CLI_OK;
    }
    if (is_url(from)) {
        (void)error_prefix(
            &cli->error,
            "%s has no usable keys; the URL of the issuer's OpenID configuration, which points to "
            "them, usually ends with /.well-known/openid-configuration",
            from);
        return CLI_FAILURE;
    }
    (void)error_prefix(&cli->error, "%s has no usable keys",
                       strcmp(from, "-") == 0 ? "standard input" : from);
    return CLI_USAGE;
}

enum cli_exit issuer_keys_read(struct cli *cli, const char *from, struct issuer_keys *keys)
{
    struct buffer text = BUFFER_EMPTY;
    struct issuer_keys found = {0};
    json_t *configuration = NULL;
    enum cli_exit code = read_text(cli, from, &text);

    if (code == CLI_OK) {
        configuration = read_configuration(buffer_slice(&text));
    }
    if (configuration != NULL) {
        from = json_string_value(json_object_get(configuration, "jwks_uri"));
        found.issuer = json_incref(json_object_get(configuration, "issuer"));
        buffer_close(&text);
        code = fetch(cli, from, &text);
    }
    if (code == CLI_OK) {
        code = convert(cli, from, buffer_slice(&text), &found.set);
    }
    if (code == CLI_OK) {
        *keys = found;
    } else {
        issuer_keys_close(&found);
    }
    json_decref(configuration);
    buffer_close(&text);
    return code;
}

void issuer_keys_close(struct issuer_keys *keys)
{
    json_decref(keys->set);
    json_decref(keys->issuer);
    *keys = (struct issuer_keys){0};
}

/* --- Comparing --- */

static bool has(const json_t *list, const json_t *key)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), key)) {
            return true;
        }
    }
    return false;
}

static bool has_all(const json_t *list, const json_t *keys)
{
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (!has(list, json_array_get(keys, i))) {
            return false;
        }
    }
    return true;
}

bool issuer_keys_are_same(const json_t *a, const json_t *b)
{
    const json_t *keys_a = json_object_get(a, "keys");
    const json_t *keys_b = json_object_get(b, "keys");

    if (!json_is_array(keys_a) || !json_is_array(keys_b)) {
        return json_equal(a, b);
    }
    return has_all(keys_a, keys_b) && has_all(keys_b, keys_a);
}
