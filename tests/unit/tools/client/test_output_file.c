/* The files that commands write: one that is there is replaced only by a whole one, and what is no
 * regular file is written to and stays what it is. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/snapshot/image.h"
#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/scratch.h"
#include "tools/cli/cli_run.h"
#include "tools/client/output_file.h"
#include "tools/commands/cli_catalog.h"

#define PATH_BYTES (SCRATCH_BYTES + 64)

struct fixture {
    char directory[SCRATCH_BYTES];
    char path[PATH_BYTES];
    char partial[PATH_BYTES];
    char other[PATH_BYTES];
    struct output_file file;
    struct error error;
    struct buffer image;
    struct cli_options options;
    struct cli cli;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->directory, "output-file");
    (void)snprintf(f->path, sizeof f->path, "%s/backup", f->directory);
    (void)snprintf(f->partial, sizeof f->partial, "%s/backup.partial", f->directory);
    (void)snprintf(f->other, sizeof f->other, "%s/other", f->directory);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    scratch_remove(f->directory);
    buffer_close(&f->image);
    buffer_close(&f->cli.out);
    free(f);
    return 0;
}

static void put_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void assert_file(const char *path, const char *text)
{
    char found[64] = "";
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    assert_int_equal(fread(found, 1, sizeof found - 1, file), strlen(text));
    assert_string_equal(found, text);
    (void)fclose(file); /* Only read. */
}

static mode_t kind_of(const char *path)
{
    struct stat there;

    assert_int_equal(lstat(path, &there), 0);
    return there.st_mode & S_IFMT;
}

static void open_and_write(struct fixture *f, const char *path, const char *text)
{
    if (output_file_open(path, &f->file, &f->error) != STATUS_OK) {
        fail_msg("%s", f->error.text);
    }
    assert_int_equal(write(f->file.fd, text, strlen(text)), strlen(text));
}

static void finish(struct fixture *f)
{
    assert_int_equal(output_file_finish(&f->file, &f->error), STATUS_OK);
    output_file_close(&f->file);
}

/* --- Regular files --- */

static void a_file_is_replaced_when_the_new_one_is_whole(void **state)
{
    struct fixture *f = *state;

    put_file(f->path, "old");
    open_and_write(f, f->path, "new");
    assert_file(f->path, "old");
    finish(f);
    assert_file(f->path, "new");
    assert_int_equal(access(f->partial, F_OK), -1);
}

static void a_file_stays_when_writing_is_given_up(void **state)
{
    struct fixture *f = *state;

    put_file(f->path, "old");
    open_and_write(f, f->path, "half of i");
    output_file_close(&f->file);
    assert_file(f->path, "old");
    assert_int_equal(access(f->partial, F_OK), -1);
}

static void a_link_stays_a_link(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(symlink("other", f->path), 0);
    for (unsigned i = 0; i < 2; i++) { /* To nothing yet, then to a file. */
        open_and_write(f, f->path, i == 0 ? "first" : "second");
        finish(f);
        assert_int_equal(kind_of(f->path), S_IFLNK);
        assert_file(f->other, i == 0 ? "first" : "second");
    }
}

static void two_commands_do_not_write_one_file(void **state)
{
    struct fixture *f = *state;
    struct output_file second;

    open_and_write(f, f->path, "first");
    assert_int_equal(output_file_open(f->path, &second, &f->error), STATUS_BUSY);
    finish(f);
    assert_file(f->path, "first");
    open_and_write(f, f->path, "second");
    finish(f);
    assert_file(f->path, "second");
}

static void a_directory_is_refused_at_once(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(output_file_open(f->directory, &f->file, &f->error), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "is a directory"));
}

/* --- Others --- */

static void a_device_is_written_to_and_stays(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(symlink("/dev/null", f->path), 0);
    open_and_write(f, f->path, "gone");
    assert_true(f->file.is_stream);
    finish(f);
    assert_int_equal(kind_of(f->path), S_IFLNK);
    assert_int_equal(kind_of("/dev/null"), S_IFCHR);
    assert_int_equal(access(f->partial, F_OK), -1);
}

/* A descriptor is written to where it stands, which opening its path again would not do. */
static void a_named_descriptor_goes_on_where_it_stands(void **state)
{
    struct fixture *f = *state;
    char name[32];
    int fd;

    put_file(f->other, "before ");
    fd = open(f->other, O_WRONLY | O_APPEND);
    assert_true(fd >= 0);
    (void)snprintf(name, sizeof name, "/dev/fd/%d", fd);
    open_and_write(f, name, "and after");
    finish(f);
    assert_int_equal(close(fd), 0);
    assert_file(f->other, "before and after");
}

/* --- With a command --- */

/* The smallest snapshot: of a state without records. */
static void make_image(struct fixture *f)
{
    const struct image_facts facts = {.cluster_id = "01234567-89ab-cdef-0123-456789abcdef",
                                      .state = {.revision = 7}};
    struct image_writer *writer = image_writer_open(&facts, &f->image);
    struct image_totals totals;

    image_writer_finish(writer, &f->image, &totals);
    image_writer_close(writer);
}

static bool answer_with_image(void *data, const char *request, size_t size, struct buffer *answer)
{
    const struct fixture *f = data;

    (void)request;
    (void)size;
    buffer_append_format(answer, "HTTP/1.1 200 OK\r\nETag: \"a\"\r\nContent-Length: %zu\r\n\r\n",
                         f->image.size);
    buffer_append_slice(answer, buffer_slice(&f->image));
    return true;
}

/* Run "holdfast snapshot save @path" against a server that has such a snapshot. */
static enum cli_exit save(struct fixture *f, const char *path)
{
    struct stub_server *server = stub_server_open_with(answer_with_image, f);
    char *argv[] = {(char *)"holdfast",
                    (char *)"-e",
                    (char *)stub_server_url(server),
                    (char *)"snapshot",
                    (char *)"save",
                    (char *)path,
                    NULL};
    enum cli_action action;
    enum cli_exit code;

    assert_int_equal(cli_options_parse(cli_catalog, 6, argv, &f->options, &action, &f->cli.error),
                     STATUS_OK);
    f->cli.options = &f->options;
    code = f->options.command->run(&f->cli);
    buffer_append_byte(&f->cli.out, '\0');
    stub_server_close(server);
    return code;
}

static void a_snapshot_goes_into_a_pipe(void **state)
{
    struct fixture *f = *state;
    uint8_t received[4096];
    int reader;

    make_image(f);
    assert_int_equal(mkfifo(f->path, 0600), 0);
    reader = open(f->path, O_RDONLY | O_NONBLOCK);
    assert_true(reader >= 0);
    assert_int_equal(save(f, f->path), CLI_OK);
    assert_int_equal(kind_of(f->path), S_IFIFO);
    assert_int_equal(read(reader, received, sizeof received), f->image.size);
    assert_memory_equal(received, f->image.data, f->image.size);
    assert_non_null(strstr((const char *)f->cli.out.data, "saved and verified, revision 7"));
    assert_int_equal(close(reader), 0);
}

static void who_stops_reading_is_told(void **state)
{
    struct fixture *f = *state;
    char name[32];
    int ends[2];

    make_image(f);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(close(ends[0]), 0);
    (void)snprintf(name, sizeof name, "/dev/fd/%d", ends[1]);
    assert_int_equal(save(f, name), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "could not write"));
    assert_non_null(strstr(f->cli.error.text, "Broken pipe"));
    assert_int_equal(close(ends[1]), 0);
}

static void a_full_disk_is_told_by_name(void **state)
{
    struct fixture *f = *state;

    make_image(f);
    assert_int_equal(save(f, "/dev/full"), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "could not write \"/dev/full\": No space left"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_is_replaced_when_the_new_one_is_whole),
        TEST(a_file_stays_when_writing_is_given_up),
        TEST(a_link_stays_a_link),
        TEST(two_commands_do_not_write_one_file),
        TEST(a_directory_is_refused_at_once),
        TEST(a_device_is_written_to_and_stays),
        TEST(a_named_descriptor_goes_on_where_it_stands),
        TEST(a_snapshot_goes_into_a_pipe),
        TEST(who_stops_reading_is_told),
        TEST(a_full_disk_is_told_by_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
