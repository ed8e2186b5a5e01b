/* holdfast namespace export against a server that breaks off, or sends something else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/base/scratch.h"

#define HEADER        "{\"kind\":\"header\",\"format\":7,\"revision\":42,\"later\":true}\n"
#define ITEM          "{\"kind\":\"later\"}\n"
#define SHA256        "57d3d15730eab4378b7446174b0fe48fffe03cf079a1aa86987d0b4d22bccd1e"
#define END_OF(lines) "{\"kind\":\"end\",\"lines\":" #lines ",\"sha256\":\"" SHA256 "\"}"
#define WHOLE         HEADER ITEM END_OF(2) "\n"
#define TAG           "ETag: \"a\"\r\n"
#define EARLIER       "an earlier export"

static char directory[SCRATCH_BYTES];
static char path[SCRATCH_BYTES + 16];

static int setup(void **state)
{
    FILE *file;

    scratch_directory(directory, "export");
    (void)snprintf(path, sizeof path, "%s/shop.jsonl", directory);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(EARLIER, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return cli_setup(state);
}

static int teardown(void **state)
{
    scratch_remove(directory);
    return cli_teardown(state);
}

static void assert_file(const char *expected)
{
    char partial[sizeof path + 16];
    char content[512] = "";
    FILE *file = fopen(path, "re");

    assert_non_null(file);
    assert_int_equal(fread(content, 1, sizeof content - 1, file), strlen(expected));
    assert_int_equal(fclose(file), 0);
    assert_string_equal(content, expected);
    (void)snprintf(partial, sizeof partial, "%s.partial", path);
    assert_int_equal(access(partial, F_OK), -1);
}

/* The lines are of a later format, which the command does not have to understand. */
static void a_download_that_breaks_off_is_continued(void **state)
{
    struct cli_fixture *f = *state;
    char fields[128];
    char range[64];
    const struct stub_step script[] = {
        {STUB_CUT, 200, TAG, HEADER ITEM END_OF(2)}, {STUB_ANSWER, 206, fields, "\n"}, STUB_LAST};
    struct stub_server *server;

    (void)snprintf(fields, sizeof fields, TAG "Content-Range: bytes %zu-%zu/%zu\r\n",
                   strlen(WHOLE) - 1, strlen(WHOLE) - 1, strlen(WHOLE));
    server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "namespace", "export", "shop", path, NULL), CLI_OK);

    assert_file(WHOLE);
    assert_non_null(strstr(cli_output(f), "saved and verified, revision 42, 3 lines"));
    assert_int_equal(stub_server_count(server), 2);
    cli_header_of(stub_server_request(server, 1), "If-Range", range);
    assert_string_equal(range, "\"a\"");
}

static void a_damaged_export_replaces_nothing(void **state)
{
    static const char *const cases[][2] = {
        {HEADER ITEM, "the end line is missing"},
        {HEADER "{\"kind\":\"other\"}\n" END_OF(2) "\n", "the checksum does not match"},
        {HEADER ITEM END_OF(3) "\n", "the checksum does not match"},
        {WHOLE ITEM, "unexpected data after the end line"},
        {"<html>\n", "invalid JSON"},
    };
    const size_t n = sizeof cases / sizeof *cases;
    struct stub_step script[2 * sizeof cases / sizeof *cases + 1];
    struct cli_fixture *f = *state;

    for (size_t i = 0; i < 2 * n; i++) {
        script[i] = (struct stub_step){STUB_ANSWER, 200, TAG, cases[i / 2][0]};
    }
    script[2 * n] = (struct stub_step)STUB_LAST;
    (void)cli_serve(f, script);

    for (size_t i = 0; i < 2 * n; i++) {
        const char *file = i % 2 == 0 ? path : "/dev/null"; /* A stream is checked on its way. */

        assert_int_equal(cli_call(f, "namespace", "export", "shop", file, NULL), CLI_FAILURE);
        assert_non_null(strstr(f->cli.error.text, cases[i / 2][1]));
        assert_file(EARLIER);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_download_that_breaks_off_is_continued, setup, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_export_replaces_nothing, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
