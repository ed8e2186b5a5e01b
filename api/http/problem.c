#include "api/http/problem.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/core/check.h"
#include "base/text/utf8.h"

/* Longer sentences are cut. */
#define MAX_DETAIL 512

struct problem_facts {
    const char *name;
    const char *title;
    unsigned status;
};

static const struct problem_facts facts[PROBLEMS] = {
#define PROBLEM_FACTS(id, text, number, headline)                                                  \
    [PROBLEM_##id] = {.name = text, .title = headline, .status = number},
    PROBLEM_LIST(PROBLEM_FACTS)
#undef PROBLEM_FACTS
};

/* Elections take a few hundred milliseconds, a full queue and a late replica less. */
static unsigned retry_after_ms(enum problem problem)
{
    switch (problem) {
    case PROBLEM_RATE_LIMITED:
    case PROBLEM_NOT_READY:
    case PROBLEM_READ_ONLY:
    case PROBLEM_IMPORTING:
        return 1000;
    case PROBLEM_NO_LEADER:
        return 300;
    case PROBLEM_OVERLOADED:
        return 200;
    case PROBLEM_REPLICA_BEHIND:
        return 100;
    default:
        return 0;
    }
}

unsigned problem_status(enum problem problem)
{
    CHECK(problem < PROBLEMS);
    return facts[problem].status;
}

const char *problem_name(enum problem problem)
{
    CHECK(problem < PROBLEMS);
    return facts[problem].name;
}

const char *problem_title(enum problem problem)
{
    CHECK(problem < PROBLEMS);
    return facts[problem].title;
}

enum problem problem_find(struct slice name)
{
    for (enum problem problem = 0; problem < PROBLEMS; problem++) {
        if (slice_equals_string(name, facts[problem].name)) {
            return problem;
        }
    }
    return PROBLEMS;
}

enum problem problem_of_outcome(enum outcome outcome)
{
    const char *name = outcome_problem(outcome);

    CHECK(name != NULL);
    return problem_find(slice_of_string(name));
}

void problem_append_text(struct buffer *buffer, struct slice text)
{
    buffer_append_byte(buffer, '"');
    while (text.size > 0) {
        uint32_t character;
        size_t size = utf8_decode(text, &character);

        if (size == 0) {
            buffer_append_string(buffer, "\\ufffd");
            size = 1;
        } else if (text.data[0] == '"' || text.data[0] == '\\') {
            buffer_append_byte(buffer, '\\');
            buffer_append_byte(buffer, text.data[0]);
        } else if (text.data[0] < 0x20 || text.data[0] == 0x7f) {
            buffer_append_format(buffer, "\\u%04x", text.data[0]);
        } else {
            buffer_append(buffer, text.data, size);
        }
        text = slice_from(text, size);
    }
    buffer_append_byte(buffer, '"');
}

static void append_member(struct response *response, const char *name)
{
    buffer_append_string(&response->body, ",\"");
    buffer_append_string(&response->body, name);
    buffer_append_string(&response->body, "\":");
}

static void begin(struct response *response, enum problem problem, uint64_t wait_ms,
                  const char *format, va_list args)
{
    char detail[MAX_DETAIL];

    CHECK(problem < PROBLEMS);
    CHECK(vsnprintf(detail, sizeof(detail), format, args) >= 0);
    buffer_clear(&response->body);
    response->status = facts[problem].status;
    response->content_type = "application/problem+json";
    buffer_append_format(&response->body,
                         "{\"type\":\"/problems/%s\",\"title\":\"%s\",\"status\":%u,\"detail\":",
                         facts[problem].name, facts[problem].title, facts[problem].status);
    problem_append_text(&response->body, slice_of_string(detail));
    response_header(response, "Holdfast-Problem", "%s", facts[problem].name);
    if (wait_ms > 0) {
        response_header(response, "Retry-After", "%" PRIu64, (wait_ms + 999) / 1000);
        problem_number(response, "retry_after_ms", wait_ms);
    }
}

void problem_begin(struct response *response, enum problem problem, const char *detail_format, ...)
{
    va_list args;

    va_start(args, detail_format);
    begin(response, problem, retry_after_ms(problem), detail_format, args);
    va_end(args);
}

void problem_begin_later(struct response *response, enum problem problem, uint64_t wait_ms,
                         const char *detail_format, ...)
{
    va_list args;

    va_start(args, detail_format);
    begin(response, problem, wait_ms, detail_format, args);
    va_end(args);
}

void problem_number(struct response *response, const char *name, uint64_t number)
{
    append_member(response, name);
    buffer_append_format(&response->body, "%llu", (unsigned long long)number);
}

void problem_text(struct response *response, const char *name, struct slice text)
{
    append_member(response, name);
    problem_append_text(&response->body, text);
}

void problem_null(struct response *response, const char *name)
{
    append_member(response, name);
    buffer_append_string(&response->body, "null");
}

void problem_texts(struct response *response, const char *name, const char *const *texts,
                   unsigned count)
{
    append_member(response, name);
    buffer_append_byte(&response->body, '[');
    for (unsigned i = 0; i < count; i++) {
        if (i > 0) {
            buffer_append_byte(&response->body, ',');
        }
        problem_append_text(&response->body, slice_of_string(texts[i]));
    }
    buffer_append_byte(&response->body, ']');
}

void problem_end(struct response *response)
{
    buffer_append_byte(&response->body, '}');
}

void request_fail(struct request *request, enum problem problem, const char *detail_format, ...)
{
    struct response response = {0};
    va_list args;

    va_start(args, detail_format);
    begin(&response, problem, retry_after_ms(problem), detail_format, args);
    va_end(args);
    problem_end(&response);
    request_respond(request, &response);
}

void request_fail_field(struct request *request, enum problem problem, const char *field,
                        const char *detail_format, ...)
{
    struct response response = {0};
    va_list args;

    va_start(args, detail_format);
    begin(&response, problem, retry_after_ms(problem), detail_format, args);
    va_end(args);
    problem_text(&response, "field", slice_of_string(field));
    problem_end(&response);
    request_respond(request, &response);
}
