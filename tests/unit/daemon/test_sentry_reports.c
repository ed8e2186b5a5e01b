/* Reports of errors: what they contain, how repeats are queued, and the rate limits. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/incident.h"
#include "base/os/log.h"
#include "daemon/sentry/backlog.h"
#include "daemon/sentry/rate_limit.h"
#include "daemon/sentry/redact.h"
#include "daemon/sentry/segments.h"

static struct report reported;

static void on_incident(enum incident_kind kind, const char *subject, const char *message,
                        const char *backtrace)
{
    report_init(&reported, kind == INCIDENT_FATAL, subject, message, backtrace);
}

static int observe(void **state)
{
    static const struct incident_observer observer = {redact_format, on_incident};

    (void)state;
    segments_load();
    incident_observe(&observer);
    return 0;
}

/* --- Redaction --- */

static void only_constants_of_the_program_are_reported(void **state)
{
    static char in_static_memory[] = "token";
    char on_the_stack[] = "namespace";
    char *on_the_heap = strdup("key");

    (void)state;
    log_error("store", "could not %s a=%s b=%.*s c=%s index=%llu size=%zu n=%d (100%%): %s", "read",
              in_static_memory, 4, on_the_stack, on_the_heap, 1ULL << 40, sizeof on_the_stack, -1,
              strerror(ENOSPC));
    free(on_the_heap);

    assert_false(reported.is_fatal);
    assert_string_equal(reported.subject, "store");
    assert_string_equal(reported.message, "could not read a=... b=... c=... index=... size=... "
                                          "n=... (100%): No space left on device");
}

static void warnings_are_not_reported(void **state)
{
    (void)state;
    log_error("a", "an error");
    log_warn("a", "a warning");

    assert_string_equal(reported.message, "an error");
}

static void a_quoted_error_gives_its_causes_without_their_arguments(void **state)
{
    char row[] = "Key (id)=(alice) already exists";
    char url[] = "postgres://user:password@host/db";
    struct error inner;
    struct error outer;

    (void)state;
    (void)error_set(&inner, STATUS_IO, "the server said: %s", row);
    (void)error_prefix(&inner, "could not write to %s", url);
    (void)error_set(&outer, STATUS_IO, "%.300s: try again", error_quote(&inner));

    log_error("a", "%s", error_quote(&outer));
    assert_string_equal(reported.message,
                        "could not write to ...: the server said: ...: try again");
    assert_non_null(strstr(outer.text, row));
    log_error("a", "%s", inner.text);
    assert_string_equal(reported.message, "...");
}

static void a_summary_is_cut_and_ends_at_an_unknown_conversion(void **state)
{
    char secret[] = "secret";
    struct error error;

    (void)state;
    (void)error_set(&error, STATUS_IO, "after %.1f s: %s", 1.5, secret);
    assert_string_equal(error.summary, "after ...");

    for (unsigned i = 0; i < ERROR_MAX_SUMMARY; i++) {
        (void)error_prefix(&error, "again");
    }
    assert_int_equal(strlen(error.summary), ERROR_MAX_SUMMARY - 1);
}

/* --- The backlog --- */

static bool add(struct backlog *backlog, unsigned cause)
{
    struct report report;
    char message[32];

    (void)snprintf(message, sizeof message, "cause %u", cause);
    report_init(&report, false, "test", message, NULL);
    return backlog_add(backlog, &report);
}

/* Returns the count of the report, or 0 if none is due. */
static uint64_t take(struct backlog *backlog, uint64_t now_ms)
{
    struct report report;
    uint64_t due_ms;

    return backlog_take(backlog, now_ms, &report, &due_ms) ? report.count : 0;
}

static void repeats_after_a_burst_become_one_report(void **state)
{
    static struct backlog backlog;
    struct report report;
    uint64_t due_ms;

    (void)state;
    for (unsigned i = 0; i < BACKLOG_BURST + 1000; i++) {
        assert_true(add(&backlog, 0));
        assert_int_equal(take(&backlog, 5), i < BACKLOG_BURST);
    }
    assert_true(add(&backlog, 1));
    assert_int_equal(take(&backlog, 5), 1);

    assert_false(backlog_take(&backlog, 4 + BACKLOG_PERIOD_MS, &report, &due_ms));
    assert_int_equal(due_ms, 5 + BACKLOG_PERIOD_MS);
    assert_int_equal(take(&backlog, due_ms), 1000);
    assert_false(backlog_take(&backlog, due_ms, &report, &due_ms));
    assert_true(due_ms == UINT64_MAX);
}

static void a_full_backlog_takes_repeats_but_no_new_cause(void **state)
{
    static struct backlog backlog;

    (void)state;
    for (unsigned i = 0; i < BACKLOG_CAUSES; i++) {
        assert_true(add(&backlog, i));
    }

    assert_false(add(&backlog, BACKLOG_CAUSES));
    assert_true(add(&backlog, 0));
    assert_int_equal(take(&backlog, 1), 2);
    assert_true(add(&backlog, BACKLOG_CAUSES));
}

/* --- Rate limits --- */

static void rate_limits_are_read_from_any_answer(void **state)
{
#define LIMITS "X-Sentry-Rate-Limits: "
    static const struct {
        const char *head;
        unsigned status;
        unsigned seconds;
    } cases[] = {
        {"", 200, 0},
        {"Retry-After: 7", 200, 0},
        {"", 429, RATE_LIMIT_DEFAULT_S},
        {"retry-after: 7", 429, 7},
        {"Retry-After: soon", 429, RATE_LIMIT_DEFAULT_S},
        {"Retry-After: -1", 429, RATE_LIMIT_DEFAULT_S},
        {"Retry-After: Thu, 01 Jan 1970 00:20:00 GMT", 429, 200},
        {"Retry-After: Thu, 01 Jan 1970 00:00:01 GMT", 429, 0},
        {"Retry-After: 2678401", 429, RATE_LIMIT_MOST_S},
        {"Retry-After: 99999999999999999999999", 429, RATE_LIMIT_MOST_S},
        {LIMITS "9:error:key", 200, 9},
        {LIMITS "1.5::organization", 200, 2},
        {LIMITS "5", 200, 5},
        {LIMITS "90:transaction:key, 8:security;default:project:quota, 3::key,,", 429, 8},
        {LIMITS "90:transaction;errors:key\r\nRetry-After: 90", 429, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct exchange_answer answer = {.status = cases[i].status};

        buffer_append_format(&answer.head, "%s\r\n", cases[i].head);
        assert_int_equal(rate_limit_s(&answer, 1000), cases[i].seconds);
        exchange_answer_close(&answer);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_constants_of_the_program_are_reported),
        cmocka_unit_test(warnings_are_not_reported),
        cmocka_unit_test(a_quoted_error_gives_its_causes_without_their_arguments),
        cmocka_unit_test(a_summary_is_cut_and_ends_at_an_unknown_conversion),
        cmocka_unit_test(repeats_after_a_burst_become_one_report),
        cmocka_unit_test(a_full_backlog_takes_repeats_but_no_new_cause),
        cmocka_unit_test(rate_limits_are_read_from_any_answer),
    };

    return cmocka_run_group_tests(tests, observe, NULL);
}
