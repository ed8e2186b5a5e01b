/* Root runs holdfast on the files of a node that runs as another user: they stay that user's. */
#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/scratch.h"
#include "tools/backup/data_owner.h"

#define NODE_UID 61001u
#define NODE_GID 61002u

static void make_file(const char *name)
{
    int fd = open(name, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
}

static void assert_owner(const char *name, unsigned uid, unsigned gid)
{
    struct stat facts;

    assert_int_equal(lstat(name, &facts), 0);
    assert_int_equal(facts.st_uid, uid);
    assert_int_equal(facts.st_gid, gid);
}

/* In the current directory, "data" is the node's, and has what root made. */
static int setup(void **state)
{
    static char directory[SCRATCH_BYTES];

    scratch_directory(directory, "owner");
    assert_int_equal(chdir(directory), 0);
    *state = directory;
    if (geteuid() != 0) {
        return 0;
    }
    assert_int_equal(mkdir("data", 0700), 0);
    assert_int_equal(chown("data", NODE_UID, NODE_GID), 0);
    assert_int_equal(mkdir("data/state", 0700), 0);
    make_file("data/identity");
    make_file("data/state/data.mdb");
    return 0;
}

static int teardown(void **state)
{
    assert_int_equal(chdir("/"), 0);
    scratch_remove(*state);
    return 0;
}

static void skip_unless_root(void)
{
    if (geteuid() != 0) {
        print_message("only root can give files away\n");
        skip();
    }
}

static void files_of_root_get_the_owner_of_their_directory(void **state)
{
    (void)state;
    skip_unless_root();

    assert_int_equal(data_owner_restore("data", NULL), STATUS_OK);

    assert_owner("data/identity", NODE_UID, NODE_GID);
    assert_owner("data/state", NODE_UID, NODE_GID);
    assert_owner("data/state/data.mdb", NODE_UID, NODE_GID);
}

static void files_elsewhere_stay_with_root(void **state)
{
    (void)state;
    skip_unless_root();
    make_file("linked");
    make_file("pointed_at");
    assert_int_equal(link("linked", "data/link"), 0);
    assert_int_equal(symlink("../pointed_at", "data/pointer"), 0);

    assert_int_equal(data_owner_restore("data", NULL), STATUS_OK);

    assert_owner("linked", 0, 0);
    assert_owner("pointed_at", 0, 0);
}

static void files_of_others_stay_theirs(void **state)
{
    (void)state;
    skip_unless_root();
    assert_int_equal(chown("data/identity", NODE_UID + 7, NODE_GID + 7), 0);

    assert_int_equal(data_owner_restore("data", NULL), STATUS_OK);

    assert_owner("data/identity", NODE_UID + 7, NODE_GID + 7);
}

static void directories_that_are_nested_too_deeply_are_reported(void **state)
{
    char path[64] = "data";

    (void)state;
    skip_unless_root();
    for (unsigned depth = 1; depth <= 17; depth++) {
        memcpy(path + strlen(path), "/d", sizeof "/d");
        assert_int_equal(mkdir(path, 0700), 0);

        assert_int_equal(data_owner_restore("data", NULL) == STATUS_OK, depth <= 16);
    }
}

static void run_holdfast(struct cli_fixture *f, ...)
{
    static const char *const none[] = {NULL};
    enum cli_exit code;
    va_list words;

    va_start(words, f);
    code = cli_run_arguments(&f->cli, &f->options, none, words);
    va_end(words);
    assert_int_equal(code, CLI_OK);
}

/* As "sudo" makes it for the daemon's user. */
static void a_key_file_belongs_to_the_owner_of_its_directory(void **state)
{
    void *cli;

    (void)state;
    skip_unless_root();
    assert_int_equal(cli_setup(&cli), 0);

    run_holdfast(cli, "tls", "new", "data/authority.pem", NULL);
    assert_owner("data/authority.pem", NODE_UID, NODE_GID);
    run_holdfast(cli, "tls", "rotate", "data/authority.pem", NULL);
    assert_owner("data/authority.pem", NODE_UID, NODE_GID);

    assert_int_equal(cli_teardown(&cli), 0);
}

static int has_other_owner(const char *path, const struct stat *facts, int kind)
{
    (void)path;
    (void)kind;
    return facts->st_uid != NODE_UID || facts->st_gid != NODE_GID;
}

/* A node that runs as root makes a full backup in "data/archive". */
static struct archive_fixture *archive_as_root(const char *directory)
{
    char url[SCRATCH_BYTES + 32];
    void *archive;

    assert_int_equal(archive_fixture_setup(&archive), 0);
    (void)snprintf(url, sizeof url, "file://%s/data/archive", directory);
    archive_fixture_use_url(archive, url);
    archive_fixture_go_on(archive, 3);
    archive_fixture_open_archiver(archive);
    archive_fixture_await_first_full(archive);
    return archive;
}

static void copies_and_pins_belong_to_the_owner_of_their_directory(void **state)
{
    char copy[SCRATCH_BYTES + 32];
    struct archiver_status status;
    struct archive_fixture *archive;
    const char *id;
    void *cli;

    skip_unless_root();
    archive = archive_as_root(*state);
    archiver_status(archive->archiver, &status);
    id = strrchr(status.last_full.directory, '/') + 1;
    (void)snprintf(copy, sizeof copy, "file://%s/data/copy", (const char *)*state);
    assert_int_equal(cli_setup(&cli), 0);

    run_holdfast(cli, "archive", "copy", archive->url, copy, NULL);
    run_holdfast(cli, "archive", "pin", copy, id, NULL);
    run_holdfast(cli, "archive", "pin", archive->url, id, NULL);

    assert_int_equal(ftw("data/copy", has_other_owner, 8), 0);
    assert_owner("data/archive", 0, 0);
    assert_owner("data/archive/" ARCHIVE_FIXTURE_CLUSTER "/node-0000000000000007/pins", 0, 0);
    assert_int_equal(cli_teardown(&cli), 0);
    assert_int_equal(archive_fixture_teardown(&(void *){archive}), 0);
}

static void a_link_in_a_repository_gives_nothing_away(void **state)
{
    static const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char copy[SCRATCH_BYTES + 32];
    struct archive_fixture *archive;
    void *cli;

    skip_unless_root();
    archive = archive_as_root(*state);
    assert_int_equal(mkdir("other", 0700), 0);
    make_file("other/old");
    assert_int_equal(utimensat(AT_FDCWD, "other/old", long_ago, 0), 0);
    assert_int_equal(symlink("../other", "data/" ARCHIVE_FIXTURE_CLUSTER), 0);
    assert_int_equal(symlink("../other", "data/.new"), 0);
    (void)snprintf(copy, sizeof copy, "file://%s/data", (const char *)*state);
    assert_int_equal(cli_setup(&cli), 0);

    run_holdfast(cli, "archive", "copy", archive->url, copy, NULL);

    assert_owner("other", 0, 0);
    assert_owner("other/old", 0, 0);
    assert_owner("other/node-0000000000000007", 0, 0);
    assert_int_equal(cli_teardown(&cli), 0);
    assert_int_equal(archive_fixture_teardown(&(void *){archive}), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(files_of_root_get_the_owner_of_their_directory),
        TEST(files_elsewhere_stay_with_root),
        TEST(files_of_others_stay_theirs),
        TEST(directories_that_are_nested_too_deeply_are_reported),
        TEST(a_key_file_belongs_to_the_owner_of_its_directory),
        TEST(copies_and_pins_belong_to_the_owner_of_their_directory),
        TEST(a_link_in_a_repository_gives_nothing_away),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
