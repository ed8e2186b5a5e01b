#include "api/keys/key_fetch.h"

#include <ctype.h>
#include <strings.h>

#include "base/core/limits.h"
#include "base/net/address.h"
#include "base/net/exchange.h"
#include "base/os/saved_text.h"

#define CONNECT_MS 5000
#define AGE_DIGITS 9 /* Further digits of max-age are ignored; 9 digits already mean years. */

static bool take_prefix(struct slice *text, const char *prefix)
{
    size_t size = strlen(prefix);

    if (text->size < size || strncasecmp((const char *)text->data, prefix, size) != 0) {
        return false;
    }
    *text = slice_from(*text, size);
    return true;
}

/* Return the authority (user, host and port) of @url; empty if its scheme is not @scheme. */
static struct slice authority_of(struct slice url, const char *scheme)
{
    size_t size = 0;

    if (take_prefix(&url, scheme)) {
        while (size < url.size && strchr("/?#", url.data[size]) == NULL) {
            size++;
        }
    }
    return slice_of(url.data, size);
}

static bool is_local(struct slice url)
{
    struct slice host = authority_of(url, "http://");
    struct sockaddr_storage socket;
    struct address address;

    if (host.size == 0 || address_parse(host, ADDRESS_REMOTE, 80, &address, NULL) != STATUS_OK) {
        return false;
    }
    return address_is_literal(&address, &socket) ? address_is_loopback((struct sockaddr *)&socket)
                                                 : strcasecmp(address.host, "localhost") == 0;
}

bool key_fetch_is_protected(struct slice url)
{
    return authority_of(url, "https://").size > 0 || is_local(url);
}

enum status key_fetch_check_stored(struct slice url, struct error *error)
{
    struct slice authority = authority_of(url, "https://");
    bool is_good = url.size <= LIMIT_ISSUER_URL_BYTES && key_fetch_is_protected(url);

    for (size_t i = 0; i < url.size && is_good; i++) {
        is_good = url.data[i] > ' ' && url.data[i] < 0x7f;
    }
    if (!is_good) {
        return error_set(error, STATUS_INVALID,
                         "keys_url must be an https:// URL (http:// on loopback) of up to %u "
                         "ASCII characters without spaces",
                         LIMIT_ISSUER_URL_BYTES);
    }
    if (memchr(authority.data, '@', authority.size) != NULL) {
        return error_set(error, STATUS_INVALID,
                         "keys_url must not contain credentials, because it appears in logs");
    }
    return STATUS_OK;
}

static unsigned max_age_of(struct slice directives)
{
    unsigned seconds = 0;

    while (directives.size > 0 && seconds == 0) {
        struct slice value = slice_trim(slice_take_until(&directives, ','));
        size_t size = take_prefix(&value, "max-age=") ? value.size : 0;

        for (size_t i = 0; i < size && i < AGE_DIGITS && isdigit(value.data[i]); i++) {
            seconds = seconds * 10 + (unsigned)(value.data[i] - '0');
        }
    }
    return seconds;
}

static enum status take_answer(struct key_fetch *fetch, struct exchange_answer *answer,
                               struct buffer *text, struct error *error)
{
    struct slice location = exchange_field(answer, "location");

    if (answer->status >= 300 && answer->status < 400 && location.size > 0) {
        return error_set(error, STATUS_IO,
                         "%s redirects to %.*s: if you trust that URL, use it instead", fetch->url,
                         (int)location.size, (const char *)location.data);
    }
    if (answer->status != 200) {
        return error_set(error, STATUS_IO, "%s returned HTTP status %u", fetch->url,
                         answer->status);
    }
    fetch->max_age_s = max_age_of(exchange_field(answer, "cache-control"));
    *text = buffer_take(&answer->body);
    return saved_text_decode(text, fetch->url, error);
}

static bool is_canceled(void *data)
{
    struct key_fetch *fetch = data;

    return atomic_load(&fetch->is_canceled);
}

enum status key_fetch_run(struct key_fetch *fetch, struct buffer *text, struct error *error)
{
    /* Send a User-Agent: firewalls in front of some providers refuse requests without one. */
    static const struct name_value fields[] = {{"Accept", "application/json"},
                                               {"User-Agent", "holdfast"}};
    const struct exchange_options options = {.connect_ms = CONNECT_MS,
                                             .is_direct = is_local(slice_of_string(fetch->url)),
                                             .is_canceled = is_canceled,
                                             .data = fetch};
    const struct exchange_request request = {.method = "GET",
                                             .url = fetch->url,
                                             .fields = fields,
                                             .n_fields = sizeof fields / sizeof *fields,
                                             .timeout_ms = fetch->timeout_ms,
                                             .max_body = KEY_FETCH_BYTES};
    struct exchange_answer answer = {0};
    struct exchange_client *client;
    enum status status;

    if (!key_fetch_is_protected(slice_of_string(fetch->url))) {
        return error_set(error, STATUS_INVALID,
                         "the keys from %s could be tampered with in transit: use https://",
                         fetch->url);
    }
    client = exchange_open(&options);
    status = exchange_run(client, &request, &answer, error) == STATUS_OK
                 ? take_answer(fetch, &answer, text, error)
                 : error_prefix(error, "could not fetch %s", fetch->url);
    exchange_answer_close(&answer);
    exchange_close(client);
    return status;
}
