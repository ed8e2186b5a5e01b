/* What is seen before a node starts, and which addresses it tells the others. */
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

#include "base/net/authority_file.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "daemon/encryption.h"
#include "daemon/start.h"
#include "daemon/temporary.h"
#include "tests/lib/base/scratch.h"

#define MAX_ARGS 20
#define CLUSTER  "n1=127.0.0.1:1,n2=127.0.0.1:2"

struct fixture {
    char base[SCRATCH_BYTES];
    char data[SCRATCH_BYTES + 8];
    struct options options;
    struct error error;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->base, "start");
    (void)snprintf(f->data, sizeof f->data, "%s/data", f->base);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    options_close(&f->options);
    scratch_remove(f->base);
    free(f);
    return 0;
}

/* The node n1 with the flags up to the NULL. */
static enum status prepare(struct fixture *f, ...)
{
    char *argv[MAX_ARGS] = {(char *)"holdfastd", (char *)"--name", (char *)"n1",
                            (char *)"--data-dir", f->data};
    enum options_action action;
    int argc = 5;
    va_list args;
    char *arg;

    va_start(args, f);
    while ((arg = va_arg(args, char *)) != NULL) {
        assert_true(argc < MAX_ARGS);
        argv[argc++] = arg;
    }
    va_end(args);
    options_close(&f->options);
    assert_int_equal(options_parse(argc, argv, &f->options, &action, &f->error), STATUS_OK);
    return start_prepare(&f->options, &f->error);
}

static void others_get_an_address_that_they_can_reach(void **state)
{
    struct fixture *f = *state;

    /* As the initial cluster names this node; the API is at the same host. */
    assert_int_equal(prepare(f, "--api-address", "0.0.0.0:7080", "--peer-address", "[::]:1",
                             "--initial-cluster", CLUSTER, "--allow-insecure-peers", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.peer_advertise, "127.0.0.1:1");
    assert_string_equal(f->options.api_advertise, "127.0.0.1:7080");

    assert_int_equal(
        prepare(f, "--api-address", "0.0.0.0", "--peer-address", "h1", "--join", "h2", NULL),
        STATUS_OK);
    assert_string_equal(f->options.api_advertise, "h1:7080");
    assert_null(f->options.peer_advertise);
}

static void an_address_that_nobody_can_reach_is_refused(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(prepare(f, "--peer-address", "0.0.0.0:7081", "--join", "h2",
                             "--allow-insecure-peers", NULL),
                     STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--peer-advertise is missing"));
    assert_int_equal(prepare(f, "--api-advertise", "0.0.0.0:7080", "--peer-address", "0.0.0.0:7081",
                             "--peer-advertise", "[::]:7081", "--join", "h2",
                             "--allow-insecure-peers", NULL),
                     STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "at [::]:7081"));
    assert_int_equal(prepare(f, "--api-address", "[::]:7080", "--initial-cluster", CLUSTER,
                             "--peer-address", "127.0.0.1:1", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.api_advertise, "[::1]:7080");
    assert_int_equal(prepare(f, "--api-address", "[::]:7080", "--peer-address", "10.0.0.1:1",
                             "--join", "h2", "--allow-insecure-peers", NULL),
                     STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--api-advertise is missing"));
}

static void what_would_not_start_is_told_before(void **state)
{
    static const struct {
        const char *flag;
        const char *value;
        enum status status;
        const char *words;
    } cases[] = {
        {"--initial-cluster", "127.0.0.1:7081", STATUS_INVALID, "is not NAME=HOST:PORT"},
        {"--initial-cluster", "n1=http://127.0.0.1:7081", STATUS_INVALID, "omit http://"},
        {"--initial-cluster", "n2=127.0.0.1:7081", STATUS_INVALID, "does not list this node"},
        {"--initial-cluster", "n1=127.0.0.1:9", STATUS_INVALID, "the two must match"},
        {"--initial-cluster", "n1=127.0.0.1:7081,n2=10.0.0.2:7081", STATUS_PERMISSION,
         "--allow-insecure-peers"},
        {"--peer-address", "10.0.0.1", STATUS_PERMISSION, "other machines can reach 10.0.0.1:7081"},
        {"--archive", "ftp://h", STATUS_INVALID, "--archive: "},
        {"--archive-key-file", "/nowhere/keys", STATUS_NOT_FOUND, "--archive-key-file: "},
        {"--invitation", "holdfastjoin_01", STATUS_INVALID, "the invitation is incomplete"},
        {"--authority", "/nowhere/authority.pem", STATUS_NOT_FOUND, "--authority: could not read"},
        {"--authority", "/etc/passwd", STATUS_INVALID, "not a complete authority.pem"},
        {"--mirror", "mysql://h", STATUS_INVALID, "--mirror: "},
        {"--data-dir", "/nowhere/data", STATUS_INVALID, "directory \"/nowhere\" does not exist"},
        {"--api-address", "127.0.0.1:7081", STATUS_INVALID, "both use port 7081"},
        {"--metrics-address", "0.0.0.0:7080", STATUS_INVALID, "both use port 7080"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (prepare(f, cases[i].flag, cases[i].value, NULL) != cases[i].status ||
            strstr(f->error.text, cases[i].words) == NULL) {
            fail_msg("%s %s: %s", cases[i].flag, cases[i].value, f->error.text);
        }
    }
    assert_int_equal(access(f->data, F_OK), -1); /* Looking makes nothing. */
}

static void make_authority(const char *path)
{
    struct authority *authority = authority_new();

    assert_int_equal(authority_file_store(path, authority, NULL), STATUS_OK);
    authority_release(authority);
}

static bool has_authority(const struct fixture *f)
{
    return access(f->options.authority, F_OK) == 0;
}

/* Each message names the ways that are open to this node. */
static void a_start_that_would_be_unsafe_is_refused(void **state)
{
    struct fixture *f = *state;
    char path[SCRATCH_BYTES + 16];

    assert_int_equal(prepare(f, "--peer-address", "10.0.0.1:1", "--initial-cluster",
                             "n1=10.0.0.1:1,n2=10.0.0.2:1", NULL),
                     STATUS_PERMISSION);
    assert_non_null(strstr(f->error.text, "holdfast tls new"));
    assert_non_null(strstr(f->error.text, "--allow-insecure-peers"));
    assert_int_equal(prepare(f, "--peer-address", "10.0.0.1:1", "--join", "10.0.0.2", NULL),
                     STATUS_PERMISSION);
    assert_non_null(strstr(f->error.text, "holdfast member invite n1"));

    (void)snprintf(path, sizeof path, "%s/key", f->base);
    make_authority(path);
    assert_int_equal(prepare(f, "--peer-address", "10.0.0.1:1", "--initial-cluster",
                             "n1=10.0.0.1:1,n2=10.0.0.2:1", "--authority", path, NULL),
                     STATUS_OK);
    assert_int_equal(
        prepare(f, "--peer-address", "10.0.0.1:1", "--join", "10.0.0.2", "--authority", path, NULL),
        STATUS_OK);
}

static void one_node_alone_makes_the_key_if_others_can_reach_it(void **state)
{
    struct fixture *f = *state;

    /* As it ever was. */
    assert_int_equal(prepare(f, "--initial-cluster", "n1=127.0.0.1:7081", NULL), STATUS_OK);
    assert_int_equal(encryption_make_authority(&f->options, &f->error), STATUS_OK);
    assert_false(has_authority(f));
    assert_int_equal(prepare(f, "--peer-address", "10.0.0.1:1", "--initial-cluster",
                             "n1=10.0.0.1:1", "--allow-insecure-peers", NULL),
                     STATUS_OK);
    assert_int_equal(encryption_make_authority(&f->options, &f->error), STATUS_OK);
    assert_false(has_authority(f));

    assert_int_equal(
        prepare(f, "--peer-address", "10.0.0.1:1", "--initial-cluster", "n1=10.0.0.1:1", NULL),
        STATUS_OK);
    assert_int_equal(access(f->data, F_OK), -1); /* Looking makes nothing. */
    assert_int_equal(encryption_make_authority(&f->options, &f->error), STATUS_OK);
    assert_true(has_authority(f));
    assert_int_equal(
        prepare(f, "--peer-address", "10.0.0.1:1", "--initial-cluster", "n1=10.0.0.1:1", NULL),
        STATUS_OK);
    assert_false(f->options.makes_authority);
}

/* Wrong, for another name, too old; and one that is of no use any more. */
static void an_invitation_is_for_one_node_and_one_hour(void **state)
{
    struct fixture *f = *state;
    struct authority *authority = authority_new();
    uint64_t now_s = clock_wall_ms() / 1000;
    struct invitation invitation;
    char text[INVITATION_TEXT_BYTES];
    char path[SCRATCH_BYTES + 32];

    invitation_make(authority, "n1", now_s + 60, &invitation);
    invitation_write(&invitation, text);
    assert_int_equal(prepare(f, "--peer-address", "10.0.0.1:1", "--join", "10.0.0.2",
                             "--invitation", text, NULL),
                     STATUS_OK);
    assert_non_null(f->options.invitation);
    assert_int_equal(prepare(f, "--invitation", text, NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "requires --join"));

    invitation_make(authority, "n2", now_s + 60, &invitation);
    invitation_write(&invitation, text);
    assert_int_equal(prepare(f, "--join", "h2", "--invitation", text, NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "for a node named \"n2\""));
    invitation_make(authority, "n1", now_s - 60, &invitation);
    invitation_write(&invitation, text);
    assert_int_equal(prepare(f, "--join", "h2", "--invitation", text, NULL), STATUS_PERMISSION);
    assert_non_null(strstr(f->error.text, "expired 1 minutes ago"));

    assert_int_equal(mkdir(f->data, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/authority.pem", f->data);
    make_authority(path);
    assert_int_equal(prepare(f, "--join", "h2", "--invitation", text, NULL), STATUS_OK);
    assert_null(f->options.invitation);
    authority_release(authority);
}

/* The file that the manual shows, as an operator copies it. */
static void the_manuals_file_is_valid(void **state)
{
    struct fixture *f = *state;
    FILE *manual = fopen(HOLDFAST_SOURCE "/docs/operations.md", "re");
    char path[SCRATCH_BYTES + 8];
    char key[SCRATCH_BYTES + 16];
    FILE *file;
    char line[512];
    bool is_inside = false;

    (void)snprintf(path, sizeof path, "%s/conf", f->base);
    file = fopen(path, "we");
    assert_non_null(manual);
    assert_non_null(file);
    while (fgets(line, sizeof line, manual) != NULL) {
        is_inside = strncmp(line, "    ", 4) == 0 &&
                    (is_inside || strstr(line, "# /etc/holdfast.conf") != NULL);
        assert_true(!is_inside || fputs(line, file) >= 0);
    }
    assert_int_equal(fclose(manual), 0);
    assert_int_equal(fclose(file), 0);

    /* The key that the file names is not on this machine. */
    (void)snprintf(key, sizeof key, "%s/authority.pem", f->base);
    make_authority(key);
    if (prepare(f, "--config", path, "--authority", key, NULL) != STATUS_OK) {
        fail_msg("%s", f->error.text);
    }
    assert_string_equal(f->options.api_address, "10.0.0.1:7080");
    assert_non_null(f->options.initial_cluster);
}

static void a_node_without_a_cluster_is_warned_of(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(prepare(f, NULL), STATUS_OK);
    buffer_append_byte(&f->options.warnings, '\0');
    assert_non_null(
        strstr((const char *)f->options.warnings.data, "requires --initial-cluster or --join"));
}

static void an_archive_that_cannot_be_written_is_warned_of(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(prepare(f, "--archive", "local file:///nowhere/else/archive?shared", NULL),
                     STATUS_OK);
    buffer_append_byte(&f->options.warnings, '\0');
    assert_non_null(
        strstr((const char *)f->options.warnings.data,
               "file:///nowhere/else/archive?shared at the moment: the parent directory of"));
}

static void more_api_threads_than_are_started_are_warned_of(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(prepare(f, "--api-threads", "64", NULL), STATUS_OK);
    buffer_append_byte(&f->options.warnings, '\0');
    assert_null(strstr((const char *)f->options.warnings.data, "--api-threads"));

    assert_int_equal(prepare(f, "--api-threads", "65", NULL), STATUS_OK);
    buffer_append_byte(&f->options.warnings, '\0');
    assert_non_null(strstr((const char *)f->options.warnings.data, "only 64 threads"));
}

static const char *entry_path(const struct fixture *f, const char *name)
{
    static char path[sizeof f->data + 32];

    (void)snprintf(path, sizeof path, "%s/%s", f->data, name);
    return path;
}

static void make_entry(const struct fixture *f, const char *name)
{
    FILE *file = fopen(entry_path(f, name), "w");

    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
}

static bool has_entry(const struct fixture *f, const char *name)
{
    return access(entry_path(f, name), F_OK) == 0;
}

static void the_data_of_a_permanent_member_is_never_deleted(void **state)
{
    struct fixture *f = *state;
    bool continues;

    assert_int_equal(mkdir(f->data, 0700), 0);
    make_entry(f, "identity");
    assert_int_equal(prepare(f, "--temporary", "--join", "h2", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "permanent member"));
    assert_int_equal(temporary_prepare(f->data, &continues, &f->error), STATUS_INVALID);
    assert_true(has_entry(f, "identity"));
    assert_false(has_entry(f, "temporary"));
}

static void an_operators_entry_named_temporary_is_not_the_mark(void **state)
{
    struct fixture *f = *state;
    bool is_set;

    assert_int_equal(mkdir(f->data, 0700), 0);
    make_entry(f, "identity");
    assert_int_equal(mkdir(entry_path(f, "temporary"), 0700), 0);
    assert_int_equal(temporary_check(f->data, false, &is_set, &f->error), STATUS_OK);
    assert_int_equal(temporary_prepare(f->data, &is_set, &f->error), STATUS_INVALID);

    assert_int_equal(rmdir(entry_path(f, "temporary")), 0);
    make_entry(f, "temporary");
    assert_int_equal(truncate(entry_path(f, "temporary"), 1), 0);
    assert_int_equal(temporary_check(f->data, false, &is_set, &f->error), STATUS_OK);
    assert_int_equal(temporary_prepare(f->data, &is_set, &f->error), STATUS_INVALID);
    assert_true(has_entry(f, "identity"));
}

static void a_temporary_member_starts_empty(void **state)
{
    struct fixture *f = *state;
    struct identity_directory *locked;
    bool continues;

    assert_int_equal(temporary_prepare(f->data, &continues, &f->error), STATUS_OK);
    assert_int_equal(mkdir(entry_path(f, "state"), 0700), 0);
    make_entry(f, "state/data.mdb");
    make_entry(f, "removed");
    make_entry(f, "notes");
    assert_int_equal(prepare(f, "--join", "h2", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "set --temporary"));
    assert_int_equal(prepare(f, "--temporary", "--join", "h2", "--archive", "s3://bucket/a",
                             "--mirror", "postgres://u@h/d", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.archive, "none");
    assert_null(f->options.mirror);

    /* Not while another process uses it, nor when it restarts with a state that it received. */
    assert_int_equal(identity_lock(f->data, &locked, &f->error), STATUS_OK);
    assert_int_equal(temporary_prepare(f->data, &continues, &f->error), STATUS_BUSY);
    identity_close(locked);
    assert_int_equal(temporary_keep(f->data, &f->error), STATUS_OK);
    assert_int_equal(temporary_prepare(f->data, &continues, &f->error), STATUS_OK);
    assert_true(continues);
    assert_true(has_entry(f, "state/data.mdb"));

    assert_int_equal(temporary_prepare(f->data, &continues, &f->error), STATUS_OK);
    assert_false(continues);
    assert_false(has_entry(f, "state"));
    assert_false(has_entry(f, "removed"));
    assert_true(has_entry(f, "notes"));

    /* An offline command makes the directory that of a permanent member. */
    assert_int_equal(identity_lock(f->data, &locked, &f->error), STATUS_OK);
    assert_int_equal(identity_begin_change(locked, "holdfast recover", &f->error), STATUS_OK);
    identity_close(locked);
    assert_false(has_entry(f, "temporary"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(others_get_an_address_that_they_can_reach),
        TEST(an_address_that_nobody_can_reach_is_refused),
        TEST(what_would_not_start_is_told_before),
        TEST(a_start_that_would_be_unsafe_is_refused),
        TEST(one_node_alone_makes_the_key_if_others_can_reach_it),
        TEST(an_invitation_is_for_one_node_and_one_hour),
        TEST(the_manuals_file_is_valid),
        TEST(a_node_without_a_cluster_is_warned_of),
        TEST(more_api_threads_than_are_started_are_warned_of),
        TEST(an_archive_that_cannot_be_written_is_warned_of),
        TEST(the_data_of_a_permanent_member_is_never_deleted),
        TEST(an_operators_entry_named_temporary_is_not_the_mark),
        TEST(a_temporary_member_starts_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
