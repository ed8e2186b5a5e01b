/* holdfast recover --inspect with damaged data directories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/raft/offline_fixture.h"

static struct cli_options options;
static struct cli cli;

static enum cli_exit inspect(const char *directory, ...)
{
    const char *const first[] = {"recover", "--inspect", directory, NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, directory);
    code = cli_run_arguments(&cli, &options, first, more);
    va_end(more);
    return code;
}

static bool has_printed(const char *words)
{
    return strstr((const char *)cli.out.data, words) != NULL;
}

static void a_damaged_directory_is_listed_with_its_log(void **state)
{
    struct offline_fixture *f = *state;
    char damaged[128];
    json_t *json;
    json_t *row;

    (void)snprintf(damaged, sizeof damaged, "%s/damaged", f->base);
    offline_fixture_run("cd %s && cp -a d damaged && yes | head -c 8192 >damaged/state/data.mdb",
                        f->base);
    assert_int_equal(inspect(damaged, f->directory, "/nowhere", NULL), CLI_FAILURE);
    assert_true(has_printed("newest") && has_printed("unreadable") && has_printed("warning: "));
    assert_false(has_printed("is ahead"));

    assert_int_equal(inspect(damaged, f->directory, "-o", "json", NULL), CLI_FAILURE);
    json = json_loads((const char *)cli.out.data, 0, NULL);
    row = json_array_get(json_object_get(json, "unusable"), 0);
    assert_string_equal(json_string_value(json_object_get(json, "newest")), f->directory);
    assert_true(json_is_true(json_object_get(row, "damaged")));
    assert_true(json_equal(
        json_object_get(row, "last_index"),
        json_object_get(json_array_get(json_object_get(json, "directories"), 0), "last_index")));
    json_decref(json);
    buffer_close(&cli.out);
}

static void data_that_was_set_aside_may_be_ahead(void **state)
{
    struct offline_fixture *f = *state;

    offline_fixture_run("cd %s && cp -a d aside && echo a bad page >aside/damaged", f->base);
    assert_int_equal(offline_fixture_recover(f), STATUS_OK);
    offline_fixture_run("cd %s && cp -a aside d/set-aside", f->base);
    assert_int_equal(inspect(f->directory, NULL), CLI_OK);
    assert_true(has_printed("/set-aside\" was set aside: a bad page"));
    assert_false(has_printed("is ahead")); /* It has another cluster. */

    /* The recovered log is in a later term. */
    offline_fixture_run("cd %s && mv d new && mv aside d && rm -r d/damaged new/set-aside && "
                        "cp d/identity new && echo why >new/damaged && mv new d/set-aside",
                        f->base);
    assert_int_equal(inspect(f->directory, NULL), CLI_OK);
    assert_true(has_printed("/set-aside is ahead of the others"));
    buffer_close(&cli.out);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, offline_fixture_setup_survivor, offline_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_damaged_directory_is_listed_with_its_log),
        TEST(data_that_was_set_aside_may_be_ahead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
