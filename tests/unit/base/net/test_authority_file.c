/* The authority comes, changes, and is broken while somebody looks at its file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/net/authority_file.h"
#include "tests/lib/base/scratch.h"

static void store(const char *path, const struct authority *authority)
{
    struct stat facts;

    assert_int_equal(authority_file_store(path, authority, NULL), STATUS_OK);
    assert_int_equal(stat(path, &facts), 0);
    assert_int_equal(facts.st_mode & 0777, 0600);
}

static void expect_id(struct authority_file *file, const struct authority *expected)
{
    struct authority *found = authority_file_get(file);

    assert_non_null(found);
    assert_string_equal(authority_id(found, 0), authority_id(expected, 0));
    authority_release(found);
}

static void spoil(const char *path, const char *text)
{
    FILE *stream = fopen(path, "w");

    assert_non_null(stream);
    assert_true(fputs(text, stream) >= 0);
    assert_int_equal(fclose(stream), 0);
}

static void it_comes_and_changes_while_the_node_runs(void **state)
{
    char directory[SCRATCH_BYTES];
    struct authority *first = authority_new();
    struct authority *second = authority_new();
    struct authority_file *file;
    struct error error;
    char path[256];
    unsigned version;

    (void)state;
    scratch_directory(directory, "authority");
    (void)snprintf(path, sizeof path, "%s/authority.pem", directory);
    assert_int_equal(authority_file_open(path, &file, NULL), STATUS_OK);
    assert_null(authority_file_get(file));
    authority_file_look(file);
    assert_null(authority_file_get(file));
    store(path, first);
    authority_file_look(file);
    expect_id(file, first);
    version = authority_file_version(file);
    authority_file_look(file);
    assert_int_equal(authority_file_version(file), version);
    store(path, second);
    authority_file_look(file);
    expect_id(file, second);
    assert_int_not_equal(authority_file_version(file), version);
    spoil(path, "-----BEGIN PRIVATE KEY-----\nMIG"); /* Half a copy. */
    authority_file_look(file);
    expect_id(file, second);
    assert_int_equal(unlink(path), 0);
    authority_file_look(file);
    expect_id(file, second);
    authority_file_close(file);
    spoil(path, "");
    assert_int_equal(authority_file_open(path, &file, &error), STATUS_INVALID);
    authority_release(first);
    authority_release(second);
    scratch_remove(directory);
}

static void its_group_may_read_it_and_nobody_else(void **state)
{
    static const struct {
        mode_t mode;
        bool is_exposed;
    } samples[] = {{0600, false}, {0440, false}, {0660, true}, {0604, true}, {0644, true}};
    char directory[SCRATCH_BYTES];
    struct authority *authority = authority_new();
    char path[256];

    (void)state;
    scratch_directory(directory, "authority");
    (void)snprintf(path, sizeof path, "%s/authority.pem", directory);
    store(path, authority);
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        assert_int_equal(chmod(path, samples[i].mode), 0);
        assert_int_equal(authority_file_is_exposed(path), samples[i].is_exposed);
    }
    authority_release(authority);
    scratch_remove(directory);
}

static void a_file_with_too_many_keys_says_so(void **state)
{
    struct buffer pem = BUFFER_EMPTY;
    struct authority *authority;
    struct error error;

    (void)state;
    for (unsigned i = 0; i <= AUTHORITY_KEYS; i++) {
        authority = authority_new();
        authority_write(authority, &pem);
        authority_release(authority);
    }

    assert_int_equal(authority_parse(buffer_slice(&pem), &authority, &error), STATUS_INVALID);

    assert_non_null(strstr(error.text, "at most 4 keys"));
    buffer_close(&pem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_group_may_read_it_and_nobody_else),
        cmocka_unit_test(it_comes_and_changes_while_the_node_runs),
        cmocka_unit_test(a_file_with_too_many_keys_says_so),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
