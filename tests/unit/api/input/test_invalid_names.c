/* Names in a path or query become parts of keys, which have a fixed size and end their parts with
 * NUL. Every route has to check such a name before it looks it up. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/server/routes.h"
#include "base/core/limits.h"
#include "tests/lib/api/api_fixture.h"

#define NAMESPACE_PATTERN "/v1/namespaces/{ns}"

enum invalid_name { TOO_LONG, WITH_NUL, NOT_UTF8, INVALID_NAMES };

static void append_invalid(struct buffer *target, enum invalid_name kind)
{
    if (kind == TOO_LONG) {
        memset(buffer_extend(target, LIMIT_STATE_KEY_BYTES + 1), 'a', LIMIT_STATE_KEY_BYTES + 1);
    } else {
        buffer_append_string(target, kind == WITH_NUL ? "a%00b" : "a%FFb");
    }
}

/* Appends a path for @pattern in which placeholder number @nth is invalid, and all others are
 * "default". False if the pattern has no such placeholder. */
static bool append_path(struct buffer *target, const char *pattern, unsigned nth,
                        enum invalid_name kind)
{
    unsigned n = 0;

    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at != '{') {
            buffer_append_byte(target, (uint8_t)*at);
            continue;
        }
        if (n++ == nth) {
            append_invalid(target, kind);
        } else {
            buffer_append_string(target, "default");
        }
        at += strcspn(at, "}");
    }
    return nth < n;
}

/* Calls each method of @route, and expects a status from @least to 499. */
static void call_route(struct api_fixture *f, const struct route *route, struct buffer *target,
                       unsigned least)
{
    buffer_append_byte(target, 0);
    for (enum method method = METHOD_GET; method < METHOD_OPTIONS; method++) {
        bool has_body = method == METHOD_PUT || method == METHOD_POST || method == METHOD_PATCH;
        const struct reply *reply;

        if (method == METHOD_HEAD || route_handler(route, method).call == NULL) {
            continue;
        }
        reply = api_call(f, method_name(method), (const char *)target->data, "",
                         has_body ? "{}" : NULL);
        if (reply->status < least || reply->status >= 500) {
            fail_msg("%s %s: %u %s", method_name(method), (const char *)target->data, reply->status,
                     reply_body(reply));
        }
    }
    buffer_close(target);
}

static void every_route_refuses_an_invalid_name_in_its_path(void **state)
{
    struct buffer target = BUFFER_EMPTY;

    for (const struct route *route = routes; route->pattern != NULL; route++) {
        for (enum invalid_name kind = TOO_LONG; kind < INVALID_NAMES; kind++) {
            for (unsigned nth = 0; append_path(&target, route->pattern, nth, kind); nth++) {
                call_route(*state, route, &target, 400);
            }
            buffer_close(&target);
        }
    }
}

/* Some routes accept any text as a filter that matches nothing. */
static void no_route_fails_on_an_invalid_name_in_its_query(void **state)
{
    static const char *const parameters[] = {"after",  "agent_id", "before",     "blocks",
                                             "cursor", "prefix",   "session_id", "user_id"};
    struct buffer target = BUFFER_EMPTY;

    for (const struct route *route = routes; route->pattern != NULL; route++) {
        if (strncmp(route->pattern, NAMESPACE_PATTERN "/", sizeof NAMESPACE_PATTERN) != 0) {
            continue;
        }
        for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++) {
            for (enum invalid_name kind = TOO_LONG; kind < INVALID_NAMES; kind++) {
                assert_false(append_path(&target, route->pattern, UINT_MAX, kind));
                buffer_append_format(&target, "?%s=", parameters[i]);
                append_invalid(&target, kind);
                call_route(*state, route, &target, 200);
            }
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_route_refuses_an_invalid_name_in_its_path),
        TEST(no_route_fails_on_an_invalid_name_in_its_query),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
