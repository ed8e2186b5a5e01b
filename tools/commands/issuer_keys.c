#include "tools/commands/issuer_keys.h"

#include <string.h>
#include <strings.h>

#include "api/keys/jwt_key_files.h"
#include "api/keys/key_fetch.h"
#include "storage/json/outline.h"

/* Each fetch gets this fraction (1/WAITS) of the remaining timeout, because up to three requests
 * share it: for the OpenID configuration, for the keys, and to the cluster. */
#define WAITS 3u

static bool begins_with(const char *text, const char *start)
{
    return strncasecmp(text, start, strlen(start)) == 0;
}

static bool is_url(const char *text)
{
    return begins_with(text, "http://") || begins_with(text, "https://");
}

static enum cli_exit fetch(struct cli *cli, const char *url, struct buffer *text)
{
    struct key_fetch request = {.url = url,
                                .timeout_ms = (unsigned)client_share_ms(cli->client, WAITS)};

    if (key_fetch_run(&request, text, &cli->error) == STATUS_OK) {
        return CLI_OK;
    }
    return key_fetch_is_protected(slice_of_string(url)) ? CLI_FAILURE : CLI_USAGE;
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

/* Parse @text as an OpenID configuration (OpenID Connect Discovery 1.0, section 3). Returns NULL
 * if it is something else. */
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
        if (key_fetch_check_stored(slice_of_string(from), NULL) == STATUS_OK) {
            found.url = json_string(from);
        }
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
    json_decref(keys->url);
    *keys = (struct issuer_keys){0};
}
