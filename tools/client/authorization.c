#include "tools/client/authorization.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/net/authority_file.h"
#include "base/os/saved_text.h"
#include "base/text/hex.h"
#include "tools/client/environment.h"

#define VARIABLE     "HOLDFAST_TOKEN"
#define MAX_FILE     65536u
#define SECRET_BYTES (TOKEN_DIGITS / 2)

static enum status take(struct slice text, const char *source, char value[AUTHORIZATION_BYTES],
                        struct error *error)
{
    uint8_t secret[SECRET_BYTES];
    char token[sizeof TOKEN_PREFIX + TOKEN_DIGITS];
    struct slice line = slice_of(NULL, 0);

    while (line.size == 0 && saved_text_next_line(&text, &line)) {
        line = slice_trim(line);
    }
    if (line.size != sizeof token - 1 || !slice_starts_with(line, slice_of_string(TOKEN_PREFIX))) {
        return error_set(error, STATUS_INVALID,
                         "%s does not contain a token: expected " TOKEN_PREFIX
                         " followed by %u digits, as printed by \"holdfast token create\"",
                         source, TOKEN_DIGITS);
    }
    memcpy(token, line.data, line.size);
    token[line.size] = '\0';
    if (!hex_read(token + strlen(TOKEN_PREFIX), secret, sizeof secret)) {
        return error_set(error, STATUS_INVALID, "%s contains a corrupted token: copy it again",
                         source);
    }
    (void)snprintf(value, AUTHORIZATION_BYTES, "Bearer %s", token); /* Cannot be truncated. */
    return STATUS_OK;
}

static void warn_of_readers(const char *path)
{
    struct stat facts;

    if (stat(path, &facts) == 0 && S_ISREG(facts.st_mode) && authority_file_is_exposed(path)) {
        (void)fprintf(stderr,
                      "holdfast: warning: other users of this machine can read the token in this "
                      "file; run:\n  chmod 600 %s\n",
                      path);
    }
}

static enum status take_variable(char value[AUTHORIZATION_BYTES], struct error *error)
{
    const char *token = environment_get(ENVIRONMENT_TOKEN);

    return token == NULL ? STATUS_OK : take(slice_of_string(token), VARIABLE, value, error);
}

enum status authorization_read(const char *path, char value[AUTHORIZATION_BYTES],
                               struct error *error)
{
    struct buffer text;
    enum status status;

    value[0] = '\0';
    if (path == NULL) {
        return take_variable(value, error);
    }
    if (strncmp(path, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0 &&
        strlen(path) == strlen(TOKEN_PREFIX) + TOKEN_DIGITS) {
        return error_set(error, STATUS_INVALID,
                         "expected a file name, but got a token, which other users can see in the "
                         "process list: put it in a file or in " VARIABLE
                         ", and rotate it if it must stay secret (holdfast token rotate)");
    }
    status = saved_text_read(path, MAX_FILE, &text, error);
    if (status != STATUS_OK) {
        return status;
    }
    warn_of_readers(path);
    status = take(buffer_slice(&text), path, value, error);
    buffer_close(&text);
    return status;
}

/* True if the connection to @node is encrypted or stays on this machine. The name "localhost" is
 * safe because libcurl never resolves it through DNS. */
static bool is_private(const struct address *node)
{
    struct sockaddr_storage socket;

    if (node->scheme == ADDRESS_HTTPS) {
        return true;
    }
    return address_is_literal(node, &socket) ? address_is_loopback((struct sockaddr *)&socket)
                                             : strcasecmp(node->host, "localhost") == 0;
}

const char *authorization_for(const struct endpoints *endpoints, const struct address *node)
{
    return endpoints->authorization != NULL && is_private(node) ? endpoints->authorization : NULL;
}

enum status authorization_check_private(const struct endpoints *endpoints, struct error *error)
{
    for (size_t i = 0; i < endpoints->count; i++) {
        char url[ADDRESS_URL_BYTES];

        if (!is_private(&endpoints->list[i])) {
            return error_set(error, STATUS_INVALID,
                             "the connection to %s is not encrypted, so the token could be "
                             "intercepted: use https://",
                             address_format_url(&endpoints->list[i], url));
        }
    }
    return STATUS_OK;
}
