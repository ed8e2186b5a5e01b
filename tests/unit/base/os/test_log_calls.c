/* Every call of log_error(), log_warn(), log_info() and log_debug() in the node's source, repeated
 * with its format string and made-up arguments. */
#include <ctype.h>
#include <ftw.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/os/log_fields.h"
#include "tests/lib/base/ecs_lines.h"
#include "tests/lib/base/scratch.h"

#define MAX_CALLS     1000
#define MAX_ARGUMENTS 12
#define COMMON_FIELDS 10 /* Those of every line. */
#define FORGERY       "a\",\"trace.id\":\"b\"}\n{ index=7 {term}%s"

struct call {
    enum log_level level;
    char subject[LOG_FORMAT_BYTES];
    char format[LOG_FORMAT_BYTES];
    /* The calling conventions that we build for pass each integer and pointer in a slot of this
     * size. */
    uintptr_t arguments[MAX_ARGUMENTS];
    unsigned n_named;
};

static struct call calls[MAX_CALLS];
static size_t n_calls;
static const char *text_argument;
static char directory[SCRATCH_BYTES];
static char path[SCRATCH_BYTES + 8];

/* --- The source --- */

/* Join the string literals of one argument in @text. Returns what follows it. */
static const char *read_argument(const char *at, char text[LOG_FORMAT_BYTES])
{
    size_t used = 0;

    for (; *at != ',' && *at != ')'; at++) {
        assert_true(used < LOG_FORMAT_BYTES - sizeof PRIu64);
        if (strncmp(at, "PRIu64", 6) == 0 || strncmp(at, "PRIx64", 6) == 0) {
            used += (size_t)sprintf(text + used, "%s", at[3] == 'u' ? PRIu64 : PRIx64);
            at += 5;
        } else if (*at == '"') {
            for (at++; *at != '"'; at++) {
                at += *at == '\\';
                assert_true(used < LOG_FORMAT_BYTES - 1);
                text[used++] = *at;
            }
        } else if (!isspace((unsigned char)*at)) {
            fail_msg("the subject and the format must be literals: %.80s", at);
        }
    }
    text[used] = '\0';
    return at + 1;
}

static void read_calls(const char *source)
{
    static const char *const names[] = {[LOG_ERROR] = " log_error(",
                                        [LOG_WARN] = " log_warn(",
                                        [LOG_INFO] = " log_info(",
                                        [LOG_DEBUG] = " log_debug("};

    for (int level = LOG_ERROR; level <= LOG_DEBUG; level++) {
        for (const char *at = source; (at = strstr(at, names[level])) != NULL;) {
            at += strlen(names[level]);
            if (*at == ')') { /* A comment mentions it. */
                continue;
            }
            assert_true(n_calls < MAX_CALLS);
            calls[n_calls].level = (enum log_level)level;
            at = read_argument(at, calls[n_calls].subject);
            at = read_argument(at, calls[n_calls++].format);
        }
    }
}

static int on_file(const char *name, const struct stat *facts, int kind)
{
    char *source = NULL;
    size_t capacity = 0;
    FILE *file;

    (void)facts;
    if (kind != FTW_F || strcmp(name + strlen(name) - 2, ".c") != 0) {
        return 0;
    }
    file = fopen(name, "re");
    assert_non_null(file);
    assert_true(getdelim(&source, &capacity, '\0', file) > 0);
    read_calls(source);
    free(source);
    return fclose(file);
}

static int setup(void **state)
{
    static const char *const folders[] = {HOLDFAST_SOURCE "/api", HOLDFAST_SOURCE "/base",
                                          HOLDFAST_SOURCE "/daemon", HOLDFAST_SOURCE "/raft",
                                          HOLDFAST_SOURCE "/storage"};

    (void)state;
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        assert_int_equal(ftw(folders[i], on_file, 8), 0);
    }
    assert_true(n_calls > 150);
    scratch_directory(directory, "log-calls");
    (void)snprintf(path, sizeof path, "%s/log", directory);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(directory);
    return 0;
}

/* --- The calls --- */

/* What precedes @at, or the end of the format, gives the conversion from @at to @last a name. */
static bool is_named(const char *format, const char *at, const char *last)
{
    if (at == format) {
        return last[1] == '\0';
    }
    return at[-1] == '=' || at[-1] == '}' ||
           (at > format + 1 &&
            (strncmp(at - 2, "=\"", 2) == 0 || (strncmp(at - 2, ": ", 2) == 0 && last[1] == '\0')));
}

static void make_arguments(struct call *call)
{
    unsigned n = 0;

    call->n_named = 0;
    for (const char *at = call->format; (at = strchr(at, '%')) != NULL;) {
        const char *last = at + 1 + strspn(at + 1, "0123456789.*lz");

        if (*last != '%') {
            assert_true(n + 2 <= MAX_ARGUMENTS);
            if (memchr(at, '*', (size_t)(last - at)) != NULL) {
                call->arguments[n++] = strlen(text_argument);
            }
            call->arguments[n++] = *last == 's' ? (uintptr_t)text_argument : 7;
            call->n_named += is_named(call->format, at, last);
            if (*last != 's' && !is_named(call->format, at, last)) {
                fail_msg("a number has no name (see log_fields.h): %s", call->format);
            }
        }
        at = last + 1;
    }
}

static void repeat_calls(void)
{
    for (size_t i = 0; i < n_calls; i++) {
        const uintptr_t *a = calls[i].arguments;

        log_write(calls[i].level, calls[i].subject, calls[i].format, a[0], a[1], a[2], a[3], a[4],
                  a[5], a[6], a[7], a[8], a[9], a[10], a[11]);
    }
}

static void write_lines(enum log_format format, const char *text)
{
    text_argument = text;
    for (size_t i = 0; i < n_calls; i++) {
        make_arguments(&calls[i]);
    }
    assert_int_equal(ecs_lines_write(path, format, repeat_calls), 0);
}

/* Each line has exactly the fields that its format names. */
static void expect_all_fields(const char *text)
{
    json_t *lines;

    write_lines(LOG_FORMAT_ECS, text);
    lines = ecs_lines_read(path);
    assert_int_equal(json_array_size(lines), n_calls);
    for (size_t i = 0; i < n_calls; i++) {
        json_t *line = json_array_get(lines, i);
        bool is_cut = json_object_get(line, "holdfast.truncated") != NULL;

        expect_text_field(line, "log.logger", calls[i].subject);
        expect_text_field(line, "service.node.name", "n1");
        expect_text_field(line, "trace.id", NULL);
        if (json_object_size(line) != COMMON_FIELDS + calls[i].n_named + is_cut) {
            fail_msg("\"%s\" gave %s", calls[i].format, json_dumps(line, 0));
        }
    }
    json_decref(lines);
}

static void each_call_has_its_fields_and_each_field_has_one_type(void **state)
{
    (void)state;
    expect_all_fields("text");
}

static void no_argument_adds_a_field_or_changes_its_type(void **state)
{
    (void)state;
    expect_all_fields(FORGERY);
    expect_all_fields("7");
}

static void long_arguments_displace_no_field(void **state)
{
    static char text[5000];

    (void)state;
    memset(text, '\x01', sizeof text - 1);
    expect_all_fields(text);
}

static void the_json_format_has_the_same_message_and_shows_no_mark(void **state)
{
    json_t *lines;
    FILE *file;

    (void)state;
    write_lines(LOG_FORMAT_ECS, "text");
    lines = ecs_lines_read(path);
    write_lines(LOG_FORMAT_JSON, "text");

    file = fopen(path, "re");
    assert_non_null(file);
    for (size_t i = 0; i < n_calls; i++) {
        json_t *line = json_loadf(file, JSON_DISABLE_EOF_CHECK, NULL);
        const char *message = json_string_value(json_object_get(line, "msg"));

        assert_int_equal(json_object_size(line), 5);
        expect_text_field(json_array_get(lines, i), "message", message);
        assert_null(strstr(message, "}text"));
        assert_null(strstr(message, "}7"));
        json_decref(line);
    }
    assert_int_equal(fclose(file), 0);
    json_decref(lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_call_has_its_fields_and_each_field_has_one_type),
        cmocka_unit_test(no_argument_adds_a_field_or_changes_its_type),
        cmocka_unit_test(long_arguments_displace_no_field),
        cmocka_unit_test(the_json_format_has_the_same_message_and_shows_no_mark),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
