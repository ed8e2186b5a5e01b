/* The data directory in the service's settings, as people write them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/scratch.h"
#include "tools/backup/service_directory.h"

/* With @text NULL, the file is missing. */
static void save(const char *directory, const char *name, const char *text, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s", directory, name);
    if (text != NULL) {
        FILE *file = fopen(path, "we");

        assert_non_null(file);
        assert_true(fputs(text, file) >= 0);
        assert_int_equal(fclose(file), 0);
    }
}

static void the_files_are_read_as_the_service_reads_them(void **state)
{
    static const struct {
        const char *settings;
        const char *environment;
        const char *found;
        bool is_invalid;
    } cases[] = {
        {NULL, NULL, "", false},
        {"name = n1\n# data-dir = /a\n", "#HOLDFAST_DATA_DIR=/b\n;x=1\n=\nword\n", "", false},
        {"\xef\xbb\xbf"
         "DATA_DIR = \"/srv/a b\" # moved\r\n",
         NULL, "/srv/a b", false},
        {"data-dir = srv/a\n", NULL, "/srv/a", false},
        {"data-dir = ${VOLUME}/h\n", "VOLUME=/mnt\n", "/mnt/h", false},
        {"data-dir = /a\n", " HOLDFAST_DATA_DIR = '/b c' \r\n", "/b c", false},
        {"data-dir = /a\n", "HOLDFAST_DATA_DIR=/b\nHOLDFAST_DATA_DIR=\n", "/a", false},
        {NULL, "HOLDFAST_DATA_DIR=/b", "/b", false},
        {"data-dir = /a\nheartbeat = soon\n", NULL, "/a", true},
    };

    (void)state;
    assert_int_equal(setenv("HOLDFAST_DATA_DIR", "/of/the/shell", 1), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char directory[SCRATCH_BYTES];
        char settings[PATH_MAX];
        char environment[PATH_MAX];
        char found[PATH_MAX];
        const struct service_files files = {settings, environment};
        struct error error;

        scratch_directory(directory, "service");
        save(directory, "conf", cases[i].settings, settings);
        save(directory, "env", cases[i].environment, environment);
        assert_int_equal(service_directory_find(&files, found, &error),
                         cases[i].is_invalid ? STATUS_INVALID : STATUS_OK);
        assert_string_equal(found, cases[i].found);
        scratch_remove(directory);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_files_are_read_as_the_service_reads_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
