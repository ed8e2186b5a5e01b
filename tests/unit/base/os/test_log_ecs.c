/* The ecs format: values, long lines, and the lines that do not come from log_write(). */
#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/check.h"
#include "base/core/shortage.h"
#include "base/os/log_ecs.h"
#include "base/text/timestamp.h"
#include "tests/lib/base/ecs_lines.h"
#include "tests/lib/base/scratch.h"

static char directory[SCRATCH_BYTES];
static char path[SCRATCH_BYTES + 8];
static json_t *lines;

static int setup(void **state)
{
    (void)state;
    scratch_directory(directory, "log-ecs");
    (void)snprintf(path, sizeof path, "%s/log", directory);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(lines);
    scratch_remove(directory);
    return 0;
}

/* The first of the @n lines that @write must log. */
static const json_t *log_of(void (*write)(void), size_t n)
{
    (void)ecs_lines_write(path, LOG_FORMAT_ECS, write); /* Some end their process. */
    json_decref(lines);
    lines = ecs_lines_read(path);
    assert_int_equal(json_array_size(lines), n);
    return json_array_get(lines, 0);
}

static void write_values(void)
{
    log_warn("raft",
             "100%% of {member}%s %s id={member_id}%016" PRIx64 " mask=%x signal=%d index=%" PRIu64
             " n=%zu took_ms=%u empty=%s task=%.*s path=\"%s\": %s",
             "n2", "failed", (uint64_t)0xabc, 0xfU, -1, UINT64_MAX, (size_t)3, 25U, "", 2, "t1t2",
             "/a b", "m\xfc\n");
    log_info("raft", "ms=%" PRIu64 " index=%" PRIu64, (uint64_t)INT64_MAX, (uint64_t)INT64_MAX + 1);
    log_info("raft", "term=%u ratio=%.1f index=%u", 1U, 0.5, 2U);
}

static void values_become_fields(void **state)
{
    const json_t *line = log_of(write_values, 3);

    (void)state;
    expect_text_field(line, "log.level", "warn");
    expect_text_field(line, "message",
                      "100% of n2 failed id=0000000000000abc mask=f signal=-1 "
                      "index=18446744073709551615 n=3 took_ms=25 empty= task=t1 path=\"/a b\": "
                      "m\xef\xbf\xbd\n");
    expect_text_field(line, "holdfast.member", "n2");
    expect_text_field(line, "holdfast.member_id", "0000000000000abc");
    expect_text_field(line, "holdfast.mask", "f");
    expect_number_field(line, "holdfast.signal", -1);
    expect_number_field(line, "holdfast.index", INT64_MAX);
    expect_number_field(line, "holdfast.n", 3);
    expect_number_field(line, "event.duration", 25000000);
    expect_text_field(line, "holdfast.empty", NULL);
    expect_text_field(line, "holdfast.task", "t1");
    expect_text_field(line, "file.path", "/a b");
    expect_text_field(line, "error.message", "m\xef\xbf\xbd\n");
    expect_number_field(json_array_get(lines, 1), "event.duration", INT64_MAX);
    expect_number_field(json_array_get(lines, 1), "holdfast.index", INT64_MAX);
    expect_number_field(json_array_get(lines, 2), "holdfast.term", 1);
    expect_text_field(json_array_get(lines, 2), "holdfast.index", NULL);
}

static json_t *format_event(const struct log_ecs_event *event, size_t *size)
{
    char line[LOG_LINE_BYTES];
    json_t *parsed;

    *size = log_ecs_format(event, line);
    parsed = json_loadb(line, *size, 0, NULL);
    assert_non_null(parsed);
    assert_int_equal(line[*size - 1], '\n');
    return parsed;
}

static void the_time_is_that_of_the_other_formats(void **state)
{
    static const uint64_t times_ms[] = {0, 1709168523004, 4102444799999};
    struct log_ecs_event event = {.level = "info", .node = "", .subject = "test"};
    char expected[TIMESTAMP_BYTES];
    size_t size;

    (void)state;
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        json_t *line;

        event.wall_ms = times_ms[i];
        line = format_event(&event, &size);
        timestamp_format(times_ms[i], expected);
        expect_text_field(line, "@timestamp", expected);
        expect_text_field(line, "service.node.name", NULL);
        json_decref(line);
    }
}

static void a_line_is_cut_only_if_it_does_not_fit(void **state)
{
    static char text[LOG_LINE_BYTES];
    struct log_ecs_event event = {.level = "info", .node = "n1", .subject = "test"};
    size_t size;
    json_t *line = format_event(&event, &size);

    (void)state;
    json_decref(line);
    memset(text, 'a', sizeof text);
    event.message = slice_of(text, LOG_LINE_BYTES - size);
    line = format_event(&event, &size);
    assert_int_equal(size, LOG_LINE_BYTES);
    assert_null(json_object_get(line, "holdfast.truncated"));
    json_decref(line);

    event.message.size++;
    line = format_event(&event, &size);
    assert_true(json_is_true(json_object_get(line, "holdfast.truncated")));
    json_decref(line);
}

static void the_most_fields_fit_and_are_cut_between_characters(void **state)
{
    static char names[LOG_MAX_FIELDS + 1][48];
    static char text[6000];
    struct log_fields fields = {0};
    struct log_ecs_event event = {.level = "info",
                                  .node = "n1",
                                  .subject = "test",
                                  .message = slice_of(text, sizeof text),
                                  .fields = &fields};
    size_t size;
    json_t *line;

    (void)state;
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = "\xe2\x82\xac\"\n"[i % 5];
    }
    for (unsigned i = 0; i <= LOG_MAX_FIELDS; i++) {
        (void)snprintf(names[i], sizeof names[i], "%02u%039u", i, 0U);
        log_fields_add_text(&fields, names[i], event.message);
    }
    line = format_event(&event, &size);

    assert_int_equal(json_object_size(line), 10 + LOG_MAX_FIELDS + 1);
    json_decref(line);
}

/* --- Lines that do not come from log_write() --- */

static void on_signal(int number)
{
    (void)number;
    log_write_in_handler(LOG_WARN, "it is \"late\""); /* NOLINT(bugprone-signal-handler) */
}

static void write_in_handler(void)
{
    const struct sigaction action = {.sa_handler = on_signal};

    CHECK(sigaction(SIGALRM, &action, NULL) == 0);
    CHECK(raise(SIGALRM) == 0);
}

static void a_signal_handler_writes_ecs_and_else_plain_text(void **state)
{
    const json_t *line = log_of(write_in_handler, 1);
    char text[64] = "";
    FILE *file;

    (void)state;
    expect_text_field(line, "log.level", "warn");
    expect_text_field(line, "message", "it is \"late\"");

    assert_int_equal(ecs_lines_write(path, LOG_FORMAT_JSON, write_in_handler), 0);
    file = fopen(path, "re");
    assert_non_null(file);
    assert_true(fread(text, 1, sizeof text - 1, file) > 0);
    assert_string_equal(text, "holdfastd: it is \"late\"\n");
    assert_int_equal(fclose(file), 0);
}

static void fail_check(void)
{
    CHECK(getpid() == 0);
}

static void fail_assertion(void)
{
    assert(getpid() == 0); /* NOLINT(bugprone-assert-side-effect): it has none. */
}

static void a_failed_check_or_assertion_is_an_error_line(void **state)
{
    (void)state;
    expect_text_field(log_of(fail_check, 1), "log.level", "error");
    assert_non_null(ecs_lines_find(lines, ": assertion failed: getpid() == 0"));
    expect_text_field(log_of(fail_assertion, 1), "log.level", "error");
    assert_non_null(ecs_lines_find(lines, "Assertion `getpid() == 0' failed"));
}

static void print_as_a_library(void)
{
    (void)fputs("WARNING: in ", stderr);
    (void)fputs("two parts\n\nsecond\n", stderr);
    (void)fprintf(stderr, "%6000s\n", "long");
}

static void each_line_that_a_library_prints_is_wrapped(void **state)
{
    const json_t *line = log_of(print_as_a_library, 4);

    (void)state;
    expect_text_field(line, "log.level", "warn");
    expect_text_field(line, "log.logger", "stderr");
    expect_text_field(line, "message", "WARNING: in two parts");
    expect_text_field(json_array_get(lines, 1), "message", "second");
    assert_non_null(ecs_lines_find(lines, " long"));
}

static void run_out_of_memory(void)
{
    shortage_exit("an allocation failed");
}

static void a_shortage_of_memory_is_an_error_line(void **state)
{
    const json_t *line = log_of(run_out_of_memory, 1);

    (void)state;
    expect_text_field(line, "log.level", "error");
    expect_text_field(line, "log.logger", "memory");
    assert_non_null(json_object_get(line, "error.message"));
}

static void drop_two_lines(void)
{
    int file = dup(STDERR_FILENO);

    CHECK(close(STDERR_FILENO) == 0);
    log_info("test", "first");
    log_info("test", "second");
    CHECK(dup2(file, STDERR_FILENO) == STDERR_FILENO);
    log_info("test", "third");
}

static void dropped_lines_are_counted_in_a_field(void **state)
{
    (void)state;
    expect_number_field(log_of(drop_two_lines, 2), "holdfast.count", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_become_fields),
        cmocka_unit_test(the_time_is_that_of_the_other_formats),
        cmocka_unit_test(a_line_is_cut_only_if_it_does_not_fit),
        cmocka_unit_test(the_most_fields_fit_and_are_cut_between_characters),
        cmocka_unit_test(a_signal_handler_writes_ecs_and_else_plain_text),
        cmocka_unit_test(a_failed_check_or_assertion_is_an_error_line),
        cmocka_unit_test(each_line_that_a_library_prints_is_wrapped),
        cmocka_unit_test(a_shortage_of_memory_is_an_error_line),
        cmocka_unit_test(dropped_lines_are_counted_in_a_field),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
