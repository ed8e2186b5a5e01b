/* What holdfast accepts as an export before it sends anything, and how it names what it refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "base/core/limits.h"
#include "tests/lib/base/scratch.h"
#include "tools/tenant/export_file.h"

#define HEADER      "{\"kind\":\"header\",\"format\":1,\"namespace\":{\"name\":\"shop\"}}\n"
#define SESSION(id) "{\"kind\":\"session\",\"id\":\"" id "\"}\n"
#define ITEM(key)   "{\"kind\":\"item\",\"key\":\"" key "\",\"value_text\":\"\\\"é\\\"\"}\n"
#define EVENT(s, more)                                                                             \
    "{\"kind\":\"event\",\"session_id\":\"" s "\",\"type\":\"m\",\"data\":1" more "}\n"
#define SAMPLE HEADER SESSION("a") EVENT("a", ",\"seq\":3") ITEM("k")

struct fixture {
    struct buffer text;
    struct export_file file;
    struct error error;
};

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    buffer_close(&f->text);
    export_file_close(&f->file);
    free(f);
    return 0;
}

static void set_text(struct fixture *f, const char *text)
{
    buffer_clear(&f->text);
    buffer_append_string(&f->text, text);
}

static void append_end(struct fixture *f)
{
    struct export_end end = {.lines = 0};

    for (size_t i = 0; i < f->text.size; i++) {
        end.lines += f->text.data[i] == '\n';
    }
    assert_non_null(SHA256(f->text.data, f->text.size, end.sha256));
    export_end_write(&end, &f->text);
    buffer_append_byte(&f->text, '\n');
}

static void compress(struct fixture *f)
{
    struct buffer plain = buffer_take(&f->text);
    const size_t room = ZSTD_compressBound(plain.size);

    f->text.size = ZSTD_compress(buffer_reserve(&f->text, room), room, plain.data, plain.size, 1);
    assert_false(ZSTD_isError(f->text.size));
    buffer_close(&plain);
}

static enum status check(struct fixture *f, bool may_be_edited)
{
    export_file_close(&f->file);
    f->file = (struct export_file){.name = "f", .bytes.stream = fdopen(scratch_file(), "w+")};
    assert_int_equal(work_file_write(&f->file.bytes, buffer_slice(&f->text), NULL), STATUS_OK);
    assert_int_equal(work_file_rewind(&f->file.bytes, NULL), STATUS_OK);
    return export_file_check(&f->file, may_be_edited, &f->error);
}

static void assert_accepted(struct fixture *f, bool is_edited)
{
    if (check(f, is_edited) != STATUS_OK) {
        fail_msg("%s", f->error.text);
    }
    assert_int_equal(f->file.check.is_edited, is_edited);
}

static void assert_refused(struct fixture *f, bool may_be_edited, const char *words)
{
    assert_int_equal(check(f, may_be_edited), STATUS_INVALID);
    if (strstr(f->error.text, words) == NULL) {
        fail_msg("\"%s\" is not in: %s", words, f->error.text);
    }
}

static void a_file_saved_on_windows_is_unchanged(void **state)
{
    struct fixture *f = *state;
    struct buffer clean;

    set_text(f, SAMPLE);
    append_end(f);
    assert_accepted(f, false);
    clean = buffer_take(&f->text);
    set_text(f, "\xef\xbb\xbf");
    for (size_t i = 0; i + 1 < clean.size; i++) { /* Without the last line feed. */
        if (clean.data[i] == '\n') {
            buffer_append_string(&f->text, "\r\n\r\n \t\r");
        }
        buffer_append_byte(&f->text, clean.data[i]);
    }
    buffer_close(&clean);
    assert_accepted(f, false);
    assert_int_equal(f->file.check.counts[IMPORT_EVENT], 1);
    assert_true(slice_equals_string(f->file.header.name, "shop"));
    compress(f);
    assert_accepted(f, false);
}

static void other_encodings_are_named(void **state)
{
    static const struct {
        const char *start;
        size_t size;
        const char *name;
    } files[] = {
        {"\xff\xfe{\0\"\0", 6, "UTF-16"}, {"\xfe\xff\0{", 4, "UTF-16"},
        {"{\0\"\0\n\0", 6, "UTF-16"},     {"\x1f\x8b\x08", 3, "gzip"},
        {"HOLDFAST\1", 9, "snapshot"},    {"\r\n", 2, "empty"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        buffer_clear(&f->text);
        buffer_append(&f->text, files[i].start, files[i].size);
        assert_refused(f, true, files[i].name);
    }
    set_text(f, HEADER "{\"kind\":\"item\",\"key\":\"caf\xe9\",\"value_text\":\"1\"}\n");
    assert_refused(f, true, "line 2");
    assert_non_null(strstr(f->error.text, "UTF-8"));
}

static void a_file_that_is_cut_anywhere_is_refused(void **state)
{
    struct fixture *f = *state;

    for (int is_compressed = 0; is_compressed < 2; is_compressed++) {
        set_text(f, SAMPLE);
        append_end(f);
        f->text.size--; /* The last line feed does not count. */
        if (is_compressed) {
            compress(f);
        }
        while (--f->text.size >= 4) {
            assert_refused(f, is_compressed, "truncated");
        }
    }
}

static void a_changed_file_needs_the_flag(void **state)
{
    struct fixture *f = *state;

    set_text(f, SAMPLE);
    assert_refused(f, false, "f: line 4: the file is truncated");
    assert_accepted(f, true);
    append_end(f);
    *(char *)memchr(f->text.data, '3', f->text.size) = '4';
    assert_refused(f, false, "line 5, field \"sha256\"");
    assert_accepted(f, true);

    set_text(f, HEADER);
    export_end_write(&(struct export_end){.lines = 2}, &f->text);
    assert_refused(f, false, "line 2, field \"lines\"");
}

static void lines_that_contradict_each_other_are_refused(void **state)
{
    static const char *const files[][2] = {
        {SESSION("a"), "line 1, field \"kind\": the first line"},
        {HEADER HEADER, "line 2, field \"kind\""},
        {HEADER ITEM("k") "\n" ITEM("j") ITEM("k"),
         "line 5, field \"key\": duplicate of the item in line 2"},
        {HEADER SESSION("a") SESSION("a"),
         "line 3, field \"id\": duplicate of the session in line 2"},
        {HEADER SESSION("a") "{\"kind\":\"deleted_session\",\"id\":\"a\"}", "line 3, field \"id\""},
        {HEADER SESSION("a") EVENT("a", ",\"id\":\"e\"") EVENT("a", ",\"id\":\"e\""),
         "line 4, field \"id\""},
        {HEADER SESSION("a") EVENT("a", "") EVENT("a", ",\"seq\":1"), "line 4, field \"seq\""},
        {HEADER SESSION("a") EVENT("b", ""), "line 3, field \"session_id\""},
        {SAMPLE EVENT("a", ""), "line 5, field \"session_id\""},
        {SAMPLE SESSION("b"), "line 5, field \"kind\": \"session\" cannot follow \"item\""},
        {HEADER "{\"kind\":\"session\",\"id\":\"a\",\"userid\":\"u\"}", "line 2, field \"userid\""},
        {HEADER "{\"kind\":\"session\",\"id\":\"a\",\"replaces\":1}", "line 2, field \"replaces\""},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        set_text(f, files[i][0]);
        assert_refused(f, true, files[i][1]);
    }
    set_text(f, HEADER);
    append_end(f);
    buffer_append_string(&f->text, ITEM("k"));
    assert_refused(f, true, "line 3, field \"kind\": unexpected data after the end");

    set_text(f, HEADER SESSION("a") EVENT("a", ",\"id\":\"e\"") SESSION("b")
                    EVENT("b", ",\"id\":\"e\"") ITEM("a"));
    assert_accepted(f, true);
}

#define TASK(id)       "{\"kind\":\"task\",\"id\":\"" id "\",\"agent_id\":\"a\"}\n"
#define STEP(id, name) "{\"kind\":\"step\",\"task_id\":\"" id "\",\"name\":\"" name "\"}\n"

static void no_step_of_an_imported_task_is_lost(void **state)
{
    struct fixture *f = *state;

    set_text(f, HEADER TASK("a") STEP("b", "pay") STEP("b", "ship") TASK("b"));
    assert_refused(f, true, "line 3, field \"task_id\": the step must come after its task \"b\"");

    set_text(f, HEADER TASK("a") STEP("a", "pay") TASK("b") STEP("gone", "pay"));
    for (unsigned i = 1; i < LIMIT_TASK_STEPS; i++) {
        buffer_append_format(&f->text, STEP("a", "%u"), i);
    }
    assert_accepted(f, true);
    buffer_append_string(&f->text, STEP("a", "last"));
    assert_refused(f, true, "line 4005, field \"task_id\": a task can have at most 4000 steps");
}

static void append_repeated(struct fixture *f, char byte, size_t n)
{
    memset(buffer_extend(&f->text, n), byte, n);
}

static void a_line_has_at_most_8_mib(void **state)
{
    struct fixture *f = *state;

    for (size_t more = 0; more <= 8; more = more * 7 + 1) {
        set_text(f, HEADER SESSION("a"));
        f->text.size--;
        append_repeated(f, ' ', LIMIT_EXPORT_LINE_BYTES - (sizeof SESSION("a") - 2) + more);
        buffer_append_string(&f->text, more == 8 ? "" : "\r\n");
        if (more == 0) {
            assert_accepted(f, true);
        } else {
            assert_refused(f, true, "line 2: the line is longer than 8 MiB");
        }
    }
}

static void a_log_has_its_limits(void **state)
{
    struct fixture *f = *state;

    set_text(f, HEADER SESSION("b") EVENT("b", "") SESSION("a"));
    for (unsigned i = 0; i < LIMIT_LOG_EVENTS; i++) {
        buffer_append_string(&f->text, EVENT("a", ""));
    }
    assert_accepted(f, true);
    buffer_append_string(&f->text, EVENT("a", ""));
    assert_refused(f, true, "line 50005, field \"session_id\": a session can have at most 50000");

    for (size_t more = 0; more < 2; more++) {
        set_text(f, HEADER SESSION("a"));
        for (unsigned i = 0; i < LIMIT_LOG_BYTES >> 20; i++) {
            buffer_append_string(
                &f->text, "{\"kind\":\"event\",\"session_id\":\"a\",\"type\":\"m\",\"data\":\"");
            append_repeated(f, 'x', (1u << 20) - 3 + (i == 0 ? more : 0));
            buffer_append_string(&f->text, "\"}\n");
        }
        assert_int_equal(check(f, true), more == 0 ? STATUS_OK : STATUS_INVALID);
    }
    assert_non_null(strstr(f->error.text, "line 66, field \"data\""));
}

static enum status count_record(void *data, const struct import_record *record,
                                const struct export_text *line, struct error *error)
{
    (void)record;
    (void)line;
    (void)error;
    ++*(unsigned *)data;
    return STATUS_OK;
}

static void a_change_after_the_check_is_noticed(void **state)
{
    struct fixture *f = *state;
    struct progress progress;
    unsigned n = 0;

    set_text(f, SAMPLE);
    assert_accepted(f, true);
    progress_begin(&progress, "reading");
    assert_int_equal(export_file_each(&f->file, &progress, count_record, &n, &f->error), STATUS_OK);
    assert_int_equal(n, 3);
    assert_int_equal(ftruncate(fileno(f->file.bytes.stream), sizeof HEADER - 1), 0);
    assert_int_equal(export_file_each(&f->file, &progress, count_record, &n, &f->error),
                     STATUS_MISMATCH);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_saved_on_windows_is_unchanged),         TEST(other_encodings_are_named),
        TEST(a_file_that_is_cut_anywhere_is_refused),       TEST(a_changed_file_needs_the_flag),
        TEST(lines_that_contradict_each_other_are_refused), TEST(a_line_has_at_most_8_mib),
        TEST(no_step_of_an_imported_task_is_lost),          TEST(a_log_has_its_limits),
        TEST(a_change_after_the_check_is_noticed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
