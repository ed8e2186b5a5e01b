/* Sentry's DSN and rate limits. A DSN is rejected, or gives a complete URL without credentials and
 * a header value of one line. No response stops events for longer than the maximum. */
#include <string.h>

#include "base/core/buffer.h"
#include "base/core/check.h"
#include "daemon/sentry/rate_limit.h"
#include "daemon/settings/dsn.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define KEY      "Zq7Key4Fuzz"
#define ENDPOINT "/envelope/"
#define WALL_S   1700000000U

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
}

static void check_accepted(const struct dsn *dsn)
{
    CHECK(strncmp(dsn->url, "http://", strlen("http://")) == 0 ||
          strncmp(dsn->url, "https://", strlen("https://")) == 0);
    CHECK(strcmp(dsn->url + strlen(dsn->url) - strlen(ENDPOINT), ENDPOINT) == 0);
    CHECK(strpbrk(dsn->url, "@?# ") == NULL);
    CHECK(is_printable(dsn->url) && is_printable(dsn->auth));
    CHECK(strlen(dsn->auth) < sizeof dsn->auth - 1); /* It was not cut off. */
}

static void check_dsn(const char *prefix, struct slice input)
{
    struct buffer text = BUFFER_EMPTY;
    struct error error = {.text = ""};
    struct dsn dsn;
    enum status status;

    buffer_append_string(&text, prefix);
    buffer_append(&text, input.data, input.size);
    buffer_append_byte(&text, 0);
    status = dsn_parse((const char *)text.data, &dsn, &error);
    CHECK(status == STATUS_OK || status == STATUS_INVALID);
    if (status == STATUS_OK) {
        check_accepted(&dsn);
    }
    /* The key of @prefix is never shown, unless the input repeats it elsewhere. */
    if (strstr((const char *)text.data + strlen(prefix), KEY) == NULL) {
        CHECK(strstr(status == STATUS_OK ? dsn.url : error.text, KEY) == NULL);
    }
    buffer_close(&text);
}

static void check_limits(const char *prefix, struct slice input)
{
    struct exchange_answer answer = {.status = 429};
    uint64_t seconds;

    buffer_append_string(&answer.head, prefix);
    buffer_append(&answer.head, input.data, input.size);
    seconds = rate_limit_s(&answer, WALL_S);
    CHECK(seconds <= RATE_LIMIT_MOST_S);
    /* Sentry's own header counts with any status, Retry-After only with 429. */
    answer.status = 200;
    CHECK(rate_limit_s(&answer, WALL_S) ==
          (exchange_field(&answer, "x-sentry-rate-limits").size > 0 ? seconds : 0));
    exchange_answer_close(&answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size);

    check_dsn("", input);
    check_dsn("https://" KEY, input);
    check_dsn("http://key:" KEY "@", input);
    check_limits("X-Sentry-Rate-Limits: ", input);
    check_limits("Retry-After: ", input);
    return 0;
}
