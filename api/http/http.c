#include "api/http/http.h"

#include "api/http/header_value.h"
#include "base/core/check.h"

/* Empty lines and the method, before the target. */
#define MAX_BEFORE_TARGET 64

/* People type paths and queries as they speak. */
#define BAD_TARGET                                                                                 \
    "the path and query must be ASCII without spaces; percent-encode other characters as UTF-8: "  \
    "a space is %20, and \u00fc is %C3%BC"

/* What the token rule of RFC 9110, section 5.6.2, allows in a header's name. */
static const uint8_t is_token[256] = {
    ['!'] = 1, ['#'] = 1, ['$'] = 1, ['%'] = 1,         ['&'] = 1,         ['\''] = 1,
    ['*'] = 1, ['+'] = 1, ['-'] = 1, ['.'] = 1,         ['^'] = 1,         ['_'] = 1,
    ['`'] = 1, ['|'] = 1, ['~'] = 1, ['0' ... '9'] = 1, ['A' ... 'Z'] = 1, ['a' ... 'z'] = 1,
};

/* Headers that may come once. Lists (Accept, Forwarded, ...) may be spread over several lines. */
static const char *const singletons[] = {
    "host",          "content-length", "transfer-encoding", "content-type",     "idempotency-key",
    "if-match",      "if-none-match",  "session-epoch",     "expect",           "authorization",
    "last-event-id", "range",          "if-range",          "content-encoding", "task-epoch",
};

static int fail(struct http *http, enum problem problem, const char *detail)
{
    http->problem = problem;
    http->detail = detail;
    return -1;
}

static bool name_equals(const uint8_t *bytes, struct http_span name, const char *lower)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = bytes[name.offset + i];

        if (byte >= 'A' && byte <= 'Z') {
            byte = (uint8_t)(byte | 0x20);
        }
        if (byte != (uint8_t)lower[i]) {
            return false;
        }
    }
    return lower[name.size] == '\0';
}

bool http_next_header(const struct http *http, const uint8_t *bytes, const char *name,
                      unsigned *position, struct slice *value)
{
    size_t size = strlen(name);

    while (*position < http->n_fields) {
        const struct http_field *field = &http->fields[(*position)++];

        if (field->name.size == size && name_equals(bytes, field->name, name)) {
            *value = http_slice(bytes, field->value);
            return true;
        }
    }
    return false;
}

bool http_header(const struct http *http, const uint8_t *bytes, const char *name,
                 struct slice *value)
{
    unsigned position = 0;

    return http_next_header(http, bytes, name, &position, value);
}

/* Grow @span by a piece that follows what is there; llhttp gives parts where the input was cut. */
static void span_add(struct http_span *span, size_t offset, size_t size)
{
    if (span->size == 0) {
        span->offset = (uint32_t)offset;
    }
    span->size = (uint32_t)(offset + size - span->offset);
}

static size_t offset_of(const struct http *http, const char *at)
{
    return (size_t)((const uint8_t *)at - http->bytes);
}

/* Look at the lines in bytes[checked .. until): each ends with CR LF, and none begins with a blank,
 * which would fold it into the one before. */
static int check_lines(struct http *http, size_t until)
{
    const uint8_t *bytes = http->bytes;
    size_t at = http->checked;

    if (at >= until) {
        return 0;
    }
    if (http->previous == '\n' && (bytes[at] == ' ' || bytes[at] == '\t')) {
        return fail(http, PROBLEM_MALFORMED, "a header must not continue on the next line");
    }
    while (at < until) {
        const uint8_t *found = memchr(bytes + at, '\n', until - at);
        uint8_t before;

        if (found == NULL) {
            break;
        }
        before = found == bytes + http->checked ? http->previous : found[-1];
        if (before != '\r') {
            return fail(http, PROBLEM_MALFORMED, "each header line must end with CR LF");
        }
        at = (size_t)(found - bytes) + 1;
        if (at < until && (bytes[at] == ' ' || bytes[at] == '\t')) {
            return fail(http, PROBLEM_MALFORMED, "a header must not continue on the next line");
        }
    }
    http->overhead += until - http->checked;
    http->previous = bytes[until - 1];
    http->checked = until;
    if (http->stage >= HTTP_STAGE_BODY && http->overhead > LIMIT_CHUNK_OVERHEAD_BYTES) {
        return fail(http, PROBLEM_HEADERS_TOO_LARGE,
                    "the chunked body has too many bytes of chunk extensions or trailers");
    }
    return 0;
}

static int on_url(llhttp_t *parser, const char *at, size_t size)
{
    struct http *http = parser->data;
    size_t offset = offset_of(http, at);

    if (http->target.size == 0 && offset > MAX_BEFORE_TARGET) {
        return fail(http, PROBLEM_MALFORMED,
                    "the method is too long, or there are too many empty lines before the request");
    }
    http->stage = HTTP_STAGE_HEAD;
    span_add(&http->target, offset, size);
    if (http->target.size > LIMIT_TARGET_BYTES) {
        return fail(http, PROBLEM_URI_TOO_LONG, "the path and query are longer than 8 KiB");
    }
    return 0;
}

static int check_head_size(struct http *http, size_t until)
{
    if (until - http->target.offset - http->target.size > LIMIT_HEADER_BYTES) {
        return fail(http, PROBLEM_HEADERS_TOO_LARGE, "the headers are larger than 32 KiB in total");
    }
    return 0;
}

static int on_header_field(llhttp_t *parser, const char *at, size_t size)
{
    struct http *http = parser->data;
    size_t offset = offset_of(http, at);

    if (http->stage != HTTP_STAGE_HEAD) {
        return 0; /* A trailer: allowed, counted as overhead, and of no meaning to us. */
    }
    if (http->n_fields == 0 || http->in_value) {
        if (http->n_fields == LIMIT_HEADER_FIELDS) {
            return fail(http, PROBLEM_HEADERS_TOO_LARGE, "there are more than 100 headers");
        }
        http->fields[http->n_fields++] = (struct http_field){.name = {.offset = (uint32_t)offset}};
        http->in_value = false;
    }
    span_add(&http->fields[http->n_fields - 1].name, offset, size);
    return check_head_size(http, offset + size);
}

static int on_header_value(llhttp_t *parser, const char *at, size_t size)
{
    struct http *http = parser->data;
    size_t offset = offset_of(http, at);
    struct http_span *value;

    if (http->stage != HTTP_STAGE_HEAD) {
        return 0;
    }
    if (http->n_fields == 0) {
        return fail(http, PROBLEM_MALFORMED, "a header has no name");
    }
    value = &http->fields[http->n_fields - 1].value;
    if (http->in_value && offset != value->offset + value->size) {
        return fail(http, PROBLEM_MALFORMED, "a header has no name, or continues on the next line");
    }
    if (!http->in_value) {
        value->offset = (uint32_t)offset;
    }
    http->in_value = true;
    span_add(value, offset, size);
    return check_head_size(http, offset + size);
}

/* METHOD SP TARGET SP HTTP/1.x CR LF, with one blank each. */
static int check_request_line(struct http *http)
{
    const uint8_t *bytes = http->bytes;
    const size_t at = http->target.offset;
    const uint8_t *version = bytes + at + http->target.size;
    const uint8_t *start = bytes;

    while (*start == '\r' || *start == '\n') {
        start++; /* Empty lines before a request are ignored: RFC 9112, section 2.2. */
    }
    if (at < 2 || bytes[at - 1] != ' ' ||
        memchr(start, ' ', (size_t)(bytes + at - start)) != bytes + at - 1) {
        return fail(http, PROBLEM_MALFORMED,
                    "the request line must be METHOD TARGET HTTP/1.1, separated by single spaces");
    }
    if (http->given - at - http->target.size < 11 || memcmp(version, " HTTP/1.", 8) != 0 ||
        (version[8] != '0' && version[8] != '1') || memcmp(version + 9, "\r\n", 2) != 0) {
        return fail(http, PROBLEM_MALFORMED, "only HTTP/1.0 and HTTP/1.1 are supported");
    }
    http->is_old = version[8] == '0';
    return 0;
}

static int check_target(struct http *http)
{
    struct slice target = http_slice(http->bytes, http->target);

    for (size_t i = 0; i < target.size; i++) {
        if (target.data[i] <= 0x20 || target.data[i] >= 0x7f || target.data[i] == '#') {
            return fail(http, PROBLEM_MALFORMED, BAD_TARGET);
        }
    }
    return 0;
}

static int check_names(struct http *http)
{
    uint32_t seen = 0;

    for (unsigned i = 0; i < http->n_fields; i++) {
        struct http_span name = http->fields[i].name;

        if (name.size == 0) {
            return fail(http, PROBLEM_MALFORMED, "a header has no name");
        }
        for (size_t at = name.offset; at < name.offset + name.size; at++) {
            if (!is_token[http->bytes[at]]) {
                return fail(http, PROBLEM_MALFORMED, "a header name contains an invalid character");
            }
        }
        for (unsigned s = 0; s < sizeof(singletons) / sizeof(singletons[0]); s++) {
            if ((singletons[s][0] ^ http->bytes[name.offset]) & 0xdf ||
                !name_equals(http->bytes, name, singletons[s])) {
                continue;
            }
            if (seen & (1u << s)) {
                return fail(http, PROBLEM_MALFORMED,
                            "a header that may be sent only once is repeated");
            }
            seen |= 1u << s;
            break;
        }
    }
    return 0;
}

/* Blanks behind a value are no part of it; llhttp leaves some in. */
static void trim_values(struct http *http)
{
    for (unsigned i = 0; i < http->n_fields; i++) {
        struct http_span *value = &http->fields[i].value;

        while (value->size > 0 && (http->bytes[value->offset + value->size - 1] == ' ' ||
                                   http->bytes[value->offset + value->size - 1] == '\t')) {
            value->size--;
        }
    }
}

static bool is_host(struct slice host)
{
    for (size_t i = 0; i < host.size; i++) {
        uint8_t byte = host.data[i];

        if (byte <= 0x20 || byte >= 0x7f || strchr("/?#@,\\\"<>^`{|}", byte) != NULL) {
            return false;
        }
    }
    return true;
}

static int check_host_and_method(struct http *http)
{
    struct slice value;

    if (!http_header(http, http->bytes, "host", &value)) {
        if (!http->is_old) {
            return fail(http, PROBLEM_MALFORMED, "the Host header is missing");
        }
    } else if (!is_host(value)) {
        return fail(http, PROBLEM_MALFORMED, "the Host header is not valid");
    }
    if (http->parser.method == HTTP_CONNECT) {
        return fail(http, PROBLEM_MALFORMED, "the CONNECT method is not supported");
    }
    return 0;
}

/* Is it PUT /v1/namespaces/NAME/import/ID/batches/N? The router has not seen the request yet. */
static bool is_import_batch(const struct http *http)
{
    static const char *const segments[] = {"", "v1", "namespaces", NULL, "import", NULL, "batches"};
    struct slice rest = http_slice(http->bytes, http->target);

    for (size_t i = 0; i < sizeof segments / sizeof *segments; i++) {
        const uint8_t *slash = rest.size == 0 ? NULL : memchr(rest.data, '/', rest.size);
        struct slice segment = slice_of(rest.data, slash == NULL ? 0 : (size_t)(slash - rest.data));

        if (slash == NULL || memchr(segment.data, '?', segment.size) != NULL ||
            (segments[i] != NULL && !slice_equals_string(segment, segments[i]))) {
            return false;
        }
        rest = slice_from(rest, segment.size + 1);
    }
    return http->method == METHOD_PUT;
}

static int check_body_size(struct http *http, uint64_t size)
{
    if (size <= LIMIT_BODY_BYTES) {
        return 0;
    }
    if (!is_import_batch(http)) {
        return fail(http, PROBLEM_TOO_LARGE, "the body is larger than 4 MiB");
    }
    return size <= LIMIT_EXPORT_LINE_BYTES
               ? 0
               : fail(http, PROBLEM_TOO_LARGE, "the batch is larger than 8 MiB");
}

static int check_length(struct http *http)
{
    struct slice value;
    bool has_coding = http_header(http, http->bytes, "transfer-encoding", &value);

    if (has_coding && (http->is_old || !equals_ignoring_case(value, "chunked"))) {
        return fail(http, PROBLEM_MALFORMED,
                    "the only supported Transfer-Encoding is chunked, with HTTP/1.1");
    }
    http->has_length = http_header(http, http->bytes, "content-length", &value);
    if (has_coding && http->has_length) {
        return fail(http, PROBLEM_MALFORMED,
                    "Content-Length and Transfer-Encoding cannot be used together");
    }
    if (http->has_length) {
        http->length_bytes = http->parser.content_length;
        if (check_body_size(http, http->length_bytes) != 0) {
            return -1;
        }
    }
    http->expects_continue = !http->is_old && (has_coding || http->length_bytes > 0) &&
                             http_header(http, http->bytes, "expect", &value) &&
                             equals_ignoring_case(value, "100-continue");
    return 0;
}

static enum method method_of(uint8_t method)
{
    switch (method) {
    case HTTP_GET:
        return METHOD_GET;
    case HTTP_HEAD:
        return METHOD_HEAD;
    case HTTP_PUT:
        return METHOD_PUT;
    case HTTP_POST:
        return METHOD_POST;
    case HTTP_PATCH:
        return METHOD_PATCH;
    case HTTP_DELETE:
        return METHOD_DELETE;
    case HTTP_OPTIONS:
        return METHOD_OPTIONS;
    default:
        return METHOD_OTHER;
    }
}

/* Behind the empty line, of which llhttp took the line feed just now: the second one behind the
 * last part that it gave to us. */
static size_t head_end(const struct http *http)
{
    const struct http_field *last = &http->fields[http->n_fields == 0 ? 0 : http->n_fields - 1];
    size_t at = http->target.offset + http->target.size;

    if (http->n_fields > 0) {
        /* llhttp gives an empty value's place only after it saw the next line. */
        at = last->value.size > 0 ? last->value.offset + last->value.size
                                  : last->name.offset + last->name.size;
    }
    for (unsigned i = 0; i < 2; i++) {
        const uint8_t *feed = memchr(http->bytes + at, '\n', http->given - at);

        at = feed == NULL ? http->given : (size_t)(feed - http->bytes) + 1;
    }
    return at;
}

static int on_headers_complete(llhttp_t *parser)
{
    struct http *http = parser->data;

    if (check_lines(http, head_end(http)) != 0) {
        return -1;
    }
    trim_values(http);
    if (check_request_line(http) != 0 || check_target(http) != 0 || check_names(http) != 0 ||
        check_host_and_method(http) != 0) {
        return -1;
    }
    parser->upgrade = 0; /* Else llhttp takes what follows for the other protocol. */
    http->method = method_of(parser->method);
    http->keep_alive = llhttp_should_keep_alive(parser) != 0;
    http->stage = HTTP_STAGE_BODY;
    http->overhead = 0;
    return check_length(http);
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct http *http = parser->data;
    size_t offset = offset_of(http, at);
    size_t body_end = http->body.offset + http->body.size;

    if (check_lines(http, offset) != 0) {
        return -1;
    }
    if (check_body_size(http, http->body.size + size) != 0) {
        return -1;
    }
    if (http->body.size == 0) {
        http->body.offset = (uint32_t)offset;
    } else if (offset != body_end) {
        memmove(http->bytes + body_end, at, size); /* Close the gap that a chunk's head left. */
    }
    http->body.size += (uint32_t)size;
    http->checked = offset + size;
    http->previous = 0;
    http->overhead = 0;
    return 0;
}

static int on_message_complete(llhttp_t *parser)
{
    struct http *http = parser->data;

    http->stage = HTTP_STAGE_DONE;
    return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
    .on_url = on_url,
    .on_header_field = on_header_field,
    .on_header_value = on_header_value,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

void http_init(struct http *http)
{
    http_next(http);
}

void http_next(struct http *http)
{
    *http = (struct http){.stage = HTTP_STAGE_START, .problem = PROBLEMS};
    llhttp_init(&http->parser, HTTP_REQUEST, &settings);
    http->parser.data = http;
}

/* What the callbacks see only at the end of a part. */
static int check_sizes(struct http *http)
{
    switch (http->stage) {
    case HTTP_STAGE_START:
        return http->fed <= MAX_BEFORE_TARGET ? 0
                                              : fail(http, PROBLEM_MALFORMED,
                                                     "the method is too long, or there are too "
                                                     "many empty lines before the request");
    case HTTP_STAGE_HEAD:
        return check_head_size(http, http->fed);
    case HTTP_STAGE_BODY:
    case HTTP_STAGE_DONE:
        return 0;
    }
    return 0;
}

/* Why llhttp refuses, for those who typed the request. */
static const char *detail_of(const llhttp_t *parser)
{
    const char *reason = llhttp_get_error_reason(parser);

    switch (llhttp_get_errno(parser)) {
    case HPE_INVALID_METHOD:
        return "the request does not begin with an uppercase HTTP method, such as GET";
    case HPE_INVALID_URL:
        return BAD_TARGET;
    case HPE_INVALID_CONSTANT:
        return "the request line must be METHOD TARGET HTTP/1.1; percent-encode a space in the "
               "path or query as %20";
    case HPE_INVALID_VERSION:
    case HPE_PAUSED_H2_UPGRADE:
        return "only HTTP/1.0 and HTTP/1.1 are supported";
    case HPE_INVALID_HEADER_TOKEN:
        return "a header name may contain only ASCII letters, digits and -, and a header value "
               "must not contain control characters";
    default:
        return reason == NULL ? "the request is not valid HTTP/1.1" : reason;
    }
}

static enum http_verdict bad(struct http *http)
{
    if (http->problem == PROBLEMS) {
        http->problem = PROBLEM_MALFORMED;
        http->detail = detail_of(&http->parser);
    }
    return HTTP_BAD;
}

/* Bytes of a chunked body's framing are done with once they were read; the next ones go right
 * behind the body. */
static size_t drop_framing(struct http *http, size_t size)
{
    size_t body_end = http->body.offset + http->body.size;

    if (http->stage != HTTP_STAGE_BODY || http->body.size == 0 || body_end >= size) {
        return size;
    }
    http->checked = body_end;
    return body_end;
}

/* llhttp before 9.2 takes the method QUERY for a malformed request. It is given PURGE instead, which
 * no route has either, so the answer is 405 with every version. False: more bytes are needed. */
static bool replace_query_method(uint8_t *bytes, size_t size)
{
    static const char query[] = "QUERY";
    static const char purge[] = "PURGE";
    size_t length = sizeof query - 1;

    if (size == 0 || memcmp(bytes, query, size < length ? size : length) != 0) {
        return true;
    }
    if (size >= length) {
        memcpy(bytes, purge, length);
    }
    return size >= length;
}

enum http_verdict http_parse(struct http *http, uint8_t *bytes, size_t *size)
{
    llhttp_errno_t error;
    size_t taken;

    CHECK(http->stage != HTTP_STAGE_DONE);
    CHECK(*size >= http->fed);
    http->bytes = bytes;
    http->given = *size;
    if (http->fed == 0 && !replace_query_method(bytes, *size)) {
        return HTTP_MORE;
    }
    error = llhttp_execute(&http->parser, (const char *)bytes + http->fed, *size - http->fed);
    if (error != HPE_OK && error != HPE_PAUSED) {
        return bad(http);
    }
    taken = error == HPE_PAUSED ? offset_of(http, llhttp_get_error_pos(&http->parser)) : *size;
    if (check_lines(http, taken) != 0) {
        return bad(http);
    }
    http->fed = taken;
    if (check_sizes(http) != 0) {
        return bad(http);
    }
    if (error == HPE_PAUSED) {
        CHECK(http->stage == HTTP_STAGE_DONE);
        http->end = taken;
        return HTTP_DONE;
    }
    http->fed = drop_framing(http, taken);
    *size = http->fed;
    return HTTP_MORE;
}
