/* holdfast archive list, show, verify, pin, unpin, prune and copy, on a repository, without nodes.
 */
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <jansson.h>

#include "base/os/files.h"
#include "base/text/quantity.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/backup/marks.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/archive/archive_harm.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/scratch.h"
#include "tools/cli/cli_run.h"

/* Days that no full of these tests is old. */
#define LONG "36500"

struct fixture {
    struct archive_fixture *archive;
    struct cli_options options;
    struct cli cli;
};

/* An archive with two fulls and some deltas. */
static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    (void)archive_fixture_setup(state);
    f->archive = *state;
    archive_fixture_open_archiver(f->archive);
    archive_fixture_await_first_full(f->archive);
    archive_fixture_go_on(f->archive, 20);
    (void)archive_fixture_ask(f->archive);
    archive_fixture_go_on(f->archive, 20);
    archive_fixture_catch_up(f->archive);
    archive_fixture_close_archiver(f->archive);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    void *archive = f->archive;

    buffer_close(&f->cli.out);
    free(f);
    return archive_fixture_teardown(&archive);
}

/* Run "holdfast archive ..." with the arguments up to the NULL. */
static enum cli_exit run(struct fixture *f, ...)
{
    static const char *const first[] = {"archive", NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, f);
    code = cli_run_arguments(&f->cli, &f->options, first, more);
    va_end(more);
    return code;
}

static const char *output(const struct fixture *f)
{
    return (const char *)f->cli.out.data;
}

static json_t *output_as_json(const struct fixture *f)
{
    json_t *json = json_loads(output(f), JSON_REJECT_DUPLICATES, NULL);

    assert_non_null(json);
    return json;
}

/* The newest full of the only chain, as the list has it. */
static json_t *get_newest(struct fixture *f, const char *url)
{
    json_t *chains;
    json_t *full;

    assert_int_equal(run(f, "list", url, "-o", "json", NULL), CLI_OK);
    chains = output_as_json(f);
    assert_int_equal(json_array_size(chains), 1);
    full = json_incref(json_array_get(json_object_get(json_array_get(chains, 0), "items"), 0));
    assert_non_null(full);
    json_decref(chains);
    return full;
}

static void copy_id(struct fixture *f, char id[128])
{
    json_t *full = get_newest(f, f->archive->url);

    (void)snprintf(id, 128, "%s", json_string_value(json_object_get(full, "id")));
    json_decref(full);
}

static bool newest_is_pinned(struct fixture *f)
{
    json_t *full = get_newest(f, f->archive->url);
    bool is_pinned = json_is_true(json_object_get(full, "pinned"));

    json_decref(full);
    return is_pinned;
}

static void chains_and_fulls_are_listed(void **state)
{
    struct fixture *f = *state;
    const struct archive_fixture_point *last = &f->archive->points[f->archive->n_points - 1];
    char text[128];
    char id[128];

    copy_id(f, id);
    assert_int_equal(run(f, "list", f->archive->url, NULL), CLI_OK);
    (void)snprintf(text, sizeof text, "up to revision %llu, ", (unsigned long long)last->revision);
    assert_non_null(strstr(output(f), text));
    assert_non_null(strstr(output(f), id));

    assert_int_equal(run(f, "list", "file:///nowhere/at/all", NULL), CLI_NOT_FOUND);
    assert_int_equal(run(f, "list", "ftp://x", NULL), CLI_USAGE);
}

static void a_full_is_shown(void **state)
{
    struct fixture *f = *state;
    char id[128];
    char of_node[160];
    json_t *json;

    copy_id(f, id);
    (void)snprintf(of_node, sizeof of_node, "node-1:0-%s", id); /* As a node calls it. */
    assert_int_equal(run(f, "show", f->archive->url, of_node, NULL), CLI_OK);
    assert_non_null(strstr(output(f), id));
    assert_non_null(strstr(output(f), "none (not encrypted)"));

    assert_int_equal(run(f, "show", f->archive->url, id, "-o", "json", NULL), CLI_OK);
    json = output_as_json(f);
    assert_string_equal(json_string_value(json_object_get(json, "node")), "n1");
    assert_true(json_is_null(json_object_get(json, "key")));
    assert_int_equal(json_array_size(json_object_get(json, "segments")), 1);
    json_decref(json);

    id[strlen(id) - 1] ^= 1;
    assert_int_equal(run(f, "show", f->archive->url, id, NULL), CLI_NOT_FOUND);
    assert_non_null(strstr(f->cli.error.text, id));
}

static void a_full_is_pinned_and_unpinned(void **state)
{
    struct fixture *f = *state;
    char id[128];

    copy_id(f, id);
    assert_false(newest_is_pinned(f));
    for (unsigned i = 0; i < 2; i++) { /* The second time, it is so already. */
        assert_int_equal(
            run(f, "pin", f->archive->url, id, "--work-dir", f->archive->directory, NULL), CLI_OK);
        assert_true(newest_is_pinned(f));
    }
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(run(f, "unpin", f->archive->url, id, NULL), CLI_OK);
        assert_false(newest_is_pinned(f));
    }
}

static void an_archive_is_verified(void **state)
{
    struct fixture *f = *state;
    json_t *json;

    assert_int_equal(
        run(f, "verify", f->archive->url, "--work-dir", f->archive->directory, "-o", "json", NULL),
        CLI_OK);
    json = output_as_json(f);
    assert_int_equal(json_integer_value(json_object_get(json, "revision")),
                     f->archive->points[f->archive->n_points - 1].revision);
    json_decref(json);
}

/* The fulls are some moments old: only the policy of no days at all, which there is none of, would
 * remove them. What is left over and what goes is told as the plan has it (test_archive_chain). */
static void what_is_wanted_is_not_pruned(void **state)
{
    struct fixture *f = *state;
    struct archive_fixture_objects before;
    struct archive_fixture_objects after;
    json_t *json;

    archive_fixture_list(f->archive, &before);
    assert_int_equal(run(f, "prune", f->archive->url, "--yes", NULL), CLI_USAGE);
    assert_int_equal(run(f, "prune", f->archive->url, "--retention=30", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "nothing was removed; to remove these backups, add --yes"));
    assert_int_equal(
        run(f, "prune", f->archive->url, "--retention", LONG, "--yes", "-o", "json", NULL), CLI_OK);
    json = output_as_json(f);
    assert_true(json_is_true(json_object_get(json_array_get(json, 0), "done")));
    assert_int_equal(json_integer_value(json_object_get(json_array_get(json, 0), "fulls")), 0);
    json_decref(json);
    archive_fixture_list(f->archive, &after);
    assert_int_equal(after.n, before.n);

    assert_int_equal(run(f, "prune", f->archive->url, "--retention", "0", NULL), CLI_USAGE);
    assert_int_equal(run(f, "prune", f->archive->url, "--retention", "x", NULL), CLI_USAGE);
}

static enum status ignore_progress(void *data, uint64_t bytes, struct error *error)
{
    (void)data;
    (void)bytes;
    (void)error;
    return STATUS_OK;
}

static void make_old_full(struct fixture *f, const char *cluster_id, uint64_t now_ms,
                          char directory[NAMES_BYTES])
{
    struct archive_fixture *archive = f->archive;
    char base[NAMES_BASE_BYTES];
    const struct full_making making = {.repository = archive->repository,
                                       .base = base,
                                       .store = archive->state->store,
                                       .cluster_id = cluster_id,
                                       .node = "n1",
                                       .program = "test",
                                       .work_directory = archive->work_path,
                                       .now_ms = now_ms,
                                       .on_progress = ignore_progress};
    struct manifest manifest;

    names_base(cluster_id, 0, base);
    assert_int_equal(full_create(&making, &manifest, directory, &archive->error), STATUS_OK);
    manifest_close(&manifest);
    archive_fixture_go_on(archive, 1);
}

static enum cli_exit abandon(struct fixture *f, const char *cluster_id)
{
    return run(f, "prune", f->archive->url, "--abandoned", "--cluster", cluster_id, "--retention=1", "--yes", NULL);
}

static void a_parent_is_kept_until_its_child_is_verified(void **state)
{
    static const char old[] = "00000000-0000-4000-8000-000000000001";
    const struct names_verification verification = {.when_ms = 1};
    struct fixture *f = *state;
    struct archive_fixture *archive = f->archive;
    struct parent parent = {.cluster_id = "00000000-0000-4000-8000-000000000002",
                            .old_index = archive->state->index,
                            .index = archive->state->index + 1};
    char base[NAMES_BASE_BYTES];
    char full[NAMES_BYTES];

    make_old_full(f, old, 1000, full);
    make_old_full(f, old, 2000, full);
    make_old_full(f, parent.cluster_id, 3000, full);
    names_base(old, 0, parent.old_base);
    names_base(parent.cluster_id, 0, base);
    assert_int_equal(
        parent_create(archive->repository, base, &parent, archive->work_path, &archive->error),
        STATUS_OK);
    assert_int_equal(
        run(f, "prune", archive->url, "--retention=30", "--cluster", old, "--yes", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "were removed: 0 full"));
    assert_int_equal(abandon(f, old), CLI_CONFLICT);
    assert_non_null(strstr(output(f), "kept (needed)"));

    assert_int_equal(marks_verified(archive->repository, full, &verification, archive->work_path,
                                    &archive->error),
                     STATUS_OK);
    assert_int_equal(
        run(f, "prune", archive->url, "--retention=30", "--cluster", old, "--yes", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "were removed: 1 full"));
    for (unsigned i = 0; i < 2; i++) { /* Nothing of them remains for the second run. */
        assert_int_equal(abandon(f, old), i == 0 ? CLI_OK : CLI_NOT_FOUND);
        assert_int_equal(abandon(f, parent.cluster_id), i == 0 ? CLI_OK : CLI_NOT_FOUND);
    }
    archive_fixture_check_restore(archive, UINT64_MAX, archive->points[30].time_ms, &archive->points[30]);
}

static void a_damaged_parent_keeps_the_chains_of_all_other_clusters(void **state)
{
    static const char old[] = "00000000-0000-4000-8000-000000000001";
    struct fixture *f = *state;
    struct archive_fixture *archive = f->archive;
    struct parent parent = {.cluster_id = "00000000-0000-4000-8000-000000000002",
                            .old_index = archive->state->index,
                            .index = archive->state->index + 1};
    char base[NAMES_BASE_BYTES];
    char name[NAMES_BYTES];

    make_old_full(f, old, 1000, name);
    make_old_full(f, old, 2000, name);
    names_base(old, 0, parent.old_base);
    names_base(parent.cluster_id, 0, base);
    assert_int_equal(
        parent_create(archive->repository, base, &parent, archive->work_path, &archive->error),
        STATUS_OK);
    names_parent(base, name);
    archive_harm(archive->repository, name, HARM_HEADER);
    assert_int_equal(abandon(f, old), CLI_CONFLICT);
    assert_non_null(strstr(output(f), "PARENT"));
    assert_int_equal(abandon(f, parent.cluster_id), CLI_CONFLICT); /* Nothing else has a time. */
    assert_non_null(strstr(output(f), name));

    make_old_full(f, parent.cluster_id, 3000, name);
    assert_int_equal(
        run(f, "prune", archive->url, "--retention=30", "--cluster", old, "--yes", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "were removed: 0 full"));
    assert_non_null(strstr(output(f), parent.cluster_id));
    assert_int_equal(
        run(f, "prune", archive->url, "--retention=30", "--cluster", old, "-ojson", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "\"needed\""));

    assert_int_equal(abandon(f, parent.cluster_id), CLI_OK);
    assert_int_equal(abandon(f, old), CLI_OK);
    assert_non_null(strstr(output(f), "were removed: 2 full"));
}

static void an_age_that_only_the_clock_shows_is_reported(void **state)
{
    struct fixture *f = *state;
    struct archive_fixture *archive = f->archive;
    const uint64_t expiry_ms = archive->points[archive->n_points - 1].time_ms + 2 * QUANTITY_DAY;
    char base[NAMES_BASE_BYTES];

    for (unsigned i = 0; i < 2; i++) {
        struct parent later = {.cluster_id = "00000000-0000-4000-8000-000000000002",
                               .old_index = 1,
                               .index = 2,
                               .time_ms = expiry_ms - 1 + i};

        names_base("00000000-0000-4000-8000-000000000001", 0, later.old_base);
        names_base(later.cluster_id, i, base);
        assert_int_equal(
            parent_create(archive->repository, base, &later, archive->work_path, &archive->error),
            STATUS_OK);
        assert_int_equal(run(f, "prune", archive->url, "--abandoned", "--cluster",
                             archive->cluster_id, "--retention=1", NULL),
                         CLI_OK);
        assert_int_equal(strstr(output(f), "only this machine's clock") != NULL, i == 0);
    }
}

static void an_abandoned_chain_stays_if_it_is_young_damaged_or_pinned(void **state)
{
    struct fixture *f = *state;
    struct archive_fixture *archive = f->archive;
    const char *id = archive->cluster_id;
    char manifest[NAMES_BYTES];
    struct catalog catalog;
    size_t n;
    struct archive_fixture_object *objects = archive_fixture_read_objects(archive, &n);

    assert_int_equal(run(f, "prune", archive->url, "--abandoned", "--yes", "--cluster", id, NULL), CLI_USAGE);
    assert_int_equal(run(f, "prune", archive->url, "--abandoned", "--yes", "--retention=1", NULL), CLI_USAGE);
    assert_int_equal(run(f, "prune", archive->url, "--abandoned", "--yes", "--cluster", id, "--retention", LONG, "-ojson", NULL), CLI_CONFLICT);
    assert_non_null(strstr(output(f), "\"young\""));
    assert_int_equal(run(f, "prune", archive->url, "--abandoned", "--cluster", id, "--retention=1", NULL), CLI_OK);
    assert_non_null(strstr(output(f), "last point: 2023-11-14"));
    assert_non_null(strstr(output(f), "this cluster can no longer be restored from this repository"));

    archive_fixture_load(archive, &catalog);
    names_manifest(catalog.fulls[0].directory, manifest);
    archive_fixture_flip(archive, manifest, 20);
    assert_int_equal(abandon(f, id), CLI_CONFLICT);
    assert_non_null(strstr(output(f), "kept (damaged)"));
    archive_fixture_flip(archive, manifest, 20);
    archive_fixture_check_objects(archive, objects, n);

    assert_int_equal(marks_pin(archive->repository, catalog.fulls[1].directory, archive->work_path, &archive->error), STATUS_OK);
    assert_int_equal(abandon(f, id), CLI_OK);
    assert_non_null(strstr(output(f), "were removed: 1 full"));
    assert_non_null(strstr(output(f), "kept (pinned)"));
    assert_null(strstr(output(f), "can no longer be restored"));
    assert_int_equal(run(f, "verify", archive->url, "--work-dir", archive->work_path, NULL), CLI_OK);
    catalog_close(&catalog);
    archive_fixture_forget_objects(objects, n);
}

static void a_copy_has_what_the_archive_has(void **state)
{
    struct fixture *f = *state;
    char copy[128];
    json_t *one;
    json_t *other;
    json_t *json;

    (void)snprintf(copy, sizeof copy, "file://%s/copy", f->archive->directory);
    for (unsigned i = 0; i < 2; i++) { /* The second time, all is there. */
        assert_int_equal(run(f, "copy", f->archive->url, copy, "--work-dir", f->archive->directory,
                             "-o", "json", NULL),
                         CLI_OK);
        json = output_as_json(f);
        assert_int_equal(json_integer_value(json_object_get(json, "copied_objects")) > 0, i == 0);
        json_decref(json);
    }
    one = get_newest(f, f->archive->url);
    other = get_newest(f, copy);
    assert_true(json_equal(one, other));
    json_decref(one);
    json_decref(other);
}

/* It takes connections, and says nothing; gives its port. */
static unsigned listen_in_silence(int *fd)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;

    *fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(*fd >= 0);
    assert_int_equal(bind(*fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(*fd, 16), 0);
    assert_int_equal(getsockname(*fd, (struct sockaddr *)&address, &size), 0);
    return ntohs(address.sin_port);
}

/* By itself, it would be waited for longer than this program may run. */
static void a_server_that_is_silent_is_given_up_in_time(void **state)
{
    struct fixture *f = *state;
    int fd;
    unsigned port = listen_in_silence(&fd);
    char url[128];

    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "key", 1), 0);
    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "secret", 1), 0);
    (void)snprintf(url, sizeof url, "s3://bucket?endpoint=http://127.0.0.1:%u", port);
    assert_int_equal(run(f, "list", url, "-t", "300ms", NULL), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "could not list s3://bucket"));
    (void)snprintf(url, sizeof url, "postgres://keeper@127.0.0.1:%u/archive", port);
    assert_int_equal(run(f, "list", url, "-t", "300ms", NULL), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "could not list postgres://keeper@127.0.0.1"));
    assert_int_equal(run(f, "verify", url, "-t", "300ms", NULL), CLI_FAILURE);
    assert_int_equal(close(fd), 0);
}

/* Its directory would have the data of all tenants, decrypted. */
static void an_interrupted_verification_leaves_nothing_behind(void **state)
{
    struct fixture *f = *state;
    struct pollfd server = {.events = POLLIN};
    char directory[SCRATCH_BYTES];
    struct process child = {0};
    char url[128];

    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "key", 1), 0);
    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "secret", 1), 0);
    (void)snprintf(url, sizeof url, "s3://bucket?endpoint=http://127.0.0.1:%u",
                   listen_in_silence(&server.fd));
    scratch_directory(directory, "verify");
    child.pid = fork();
    assert_true(child.pid >= 0);
    if (child.pid == 0) {
        _exit((int)run(f, "verify", url, "--work-dir", directory, "-t", "5m", NULL));
    }
    assert_int_equal(poll(&server, 1, PATIENCE_MS), 1);
    assert_int_equal(kill(child.pid, SIGTERM), 0);
    assert_true(process_await(&child));
    assert_true(process_exited_with(&child, CLI_FAILURE));
    assert_int_equal(rmdir(directory), 0);
    assert_int_equal(close(server.fd), 0);
}

/* Run "holdfast restore" with @from and the arguments up to the NULL. */
static enum cli_exit restore(struct fixture *f, const char *from, ...)
{
    const char *const first[] = {"restore", from, NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, from);
    code = cli_run_arguments(&f->cli, &f->options, first, more);
    va_end(more);
    return code;
}

static void only_files_and_urls_are_restored(void **state)
{
    struct fixture *f = *state;
    char directory[SCRATCH_BYTES];
    char *pipe_path;

    scratch_directory(directory, "restore");
    pipe_path = files_join(directory, "/pipe");
    assert_int_equal(mkfifo(pipe_path, 0600), 0);
    assert_int_equal(restore(f, directory, "--data-dir", "x", NULL), CLI_USAGE);
    assert_non_null(strstr(f->cli.error.text, "specify an archive as file:///"));
    assert_int_equal(restore(f, pipe_path, "--data-dir", "x", NULL), CLI_USAGE);
    assert_non_null(strstr(f->cli.error.text, "not a regular file: save the snapshot to a file"));
    free(pipe_path);
    scratch_remove(directory);
}

static void a_restore_says_how_the_node_gets_its_key(void **state)
{
    struct fixture *f = *state;
    char directory[SCRATCH_BYTES];

    scratch_directory(directory, "restore");
    assert_int_equal(restore(f, f->archive->url, "--data-dir", directory, NULL), CLI_OK);
    assert_non_null(strstr(output(f), "If the old cluster had an authority.pem"));
    assert_non_null(strstr(output(f), "holdfast tls new "));
    assert_null(strstr(output(f), "--allow-insecure-peers"));
    scratch_remove(directory);
}

static void the_printed_command_does_not_turn_encryption_off(void **state)
{
    struct fixture *f = *state;
    char directory[SCRATCH_BYTES];

    scratch_directory(directory, "restore");
    assert_int_equal(restore(f, f->archive->url, "--data-dir", directory, "--peer-address",
                             "10.0.0.1:7081", NULL),
                     CLI_OK);
    assert_non_null(
        strstr(output(f), ":7081 --authority FILE\n\nOnly if the old cluster had no key"));
    scratch_remove(directory);
    scratch_directory(directory, "restore");
    assert_int_equal(restore(f, f->archive->url, "--data-dir", directory, "--peer-address",
                             "10.0.0.1:7081", "-o", "json", NULL),
                     CLI_OK);
    assert_non_null(strstr(output(f), ":7081 --allow-insecure-peers\""));
    scratch_remove(directory);
}

/* Of the objects with @part in their names, the one with this @number; -1 is the last. */
static void harm(struct fixture *f, const char *part, int number, enum harm_kind kind)
{
    struct archive_fixture_objects objects;
    const char *name = NULL;
    int seen = 0;

    archive_fixture_list(f->archive, &objects);
    for (size_t i = 0; i < objects.n; i++) {
        if (strstr(objects.names[i], part) != NULL && (seen++ == number || number < 0)) {
            name = objects.names[i];
        }
    }
    assert_non_null(name);
    archive_harm(f->archive->repository, name, kind);
}

static void verify_reports_damage_that_a_restore_avoids(void **state)
{
    struct fixture *f = *state;

    harm(f, "/seg-", 1, HARM_CONTENT);
    archive_fixture_check_latest(f->archive);
    assert_int_equal(run(f, "verify", f->archive->url, NULL), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "the archive is damaged, although"));
    harm(f, "/seg-", 1, HARM_REMOVAL);
    assert_int_equal(run(f, "verify", f->archive->url, NULL), CLI_FAILURE);
}

static void the_list_shows_gaps(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run(f, "list", f->archive->url, NULL), CLI_OK);
    assert_null(strstr(output(f), "gap"));
    harm(f, "/log/", 0, HARM_REMOVAL);
    assert_int_equal(run(f, "list", f->archive->url, NULL), CLI_OK);
    assert_non_null(strstr(output(f), "gap: nothing can be restored after revision"));
    assert_non_null(strstr(output(f), "and before revision"));
    harm(f, "/MANIFEST", 0, HARM_REMOVAL);
    harm(f, "/MANIFEST", 0, HARM_REMOVAL);
    assert_int_equal(run(f, "list", f->archive->url, NULL), CLI_OK);
    assert_non_null(strstr(output(f), "because no full backup is complete"));
}

static void a_copy_leaves_out_damaged_objects(void **state)
{
    struct fixture *f = *state;
    struct archive_fixture_objects before;
    struct archive_fixture_objects after;
    char second[96];

    (void)snprintf(second, sizeof second, "file://%s/second", f->archive->directory);
    archive_fixture_list(f->archive, &before);
    harm(f, "/log/", 0, HARM_CONTENT);
    harm(f, "/seg-", 0, HARM_REMOVAL);
    assert_int_equal(run(f, "copy", f->archive->url, second, NULL), CLI_FAILURE);
    assert_non_null(strstr(f->cli.error.text, "missing in the source: 2"));
    harm(f, "/seg-", 0, HARM_TRUNCATION); /* Its copy is intact. */
    assert_int_equal(run(f, "copy", f->archive->url, second, NULL), CLI_FAILURE);

    archive_fixture_use_url(f->archive, second);
    archive_fixture_list(f->archive, &after);
    assert_int_equal(after.n, before.n - 2);
    archive_fixture_check_latest(f->archive);
}

static void a_copy_says_what_it_could_not_check(void **state)
{
    struct fixture *f = *state;
    struct master_keys *keys = archive_fixture_use_key(f->archive);
    char second[96];
    char key_file[96];

    archive_fixture_open_archiver(f->archive);
    archive_fixture_go_on(f->archive, 1);
    archive_fixture_catch_up(f->archive);
    archive_fixture_close_archiver(f->archive);
    master_keys_close(keys);
    harm(f, "/log/", -1, HARM_CONTENT);
    (void)snprintf(second, sizeof second, "file://%s/second", f->archive->directory);
    (void)snprintf(key_file, sizeof key_file, "%s/keys", f->archive->directory);

    assert_int_equal(run(f, "copy", f->archive->url, second, "--archive-key-file", key_file, NULL),
                     CLI_FAILURE);
    assert_int_equal(run(f, "copy", f->archive->url, second, NULL), CLI_OK);
    assert_non_null(strstr(output(f), "1 encrypted objects were not checked"));

    /* Without the key, the failure must not suggest that the backup is incomplete. */
    assert_int_not_equal(run(f, "verify", f->archive->url, NULL), CLI_OK);
    assert_non_null(strstr(f->cli.error.text, "pass the key file"));
    assert_null(strstr(f->cli.error.text, "is missing"));
}

static void an_export_is_not_taken_for_a_damaged_snapshot(void **state)
{
    static const char *const starts[] = {"{\"kind\":\"header\"}\n", "\x28\xb5\x2f\xfd"};
    struct fixture *f = *state;
    char directory[SCRATCH_BYTES];
    char *path;

    scratch_directory(directory, "restore");
    path = files_join(directory, "/export");
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        FILE *file = fopen(path, "w");

        assert_non_null(file);
        assert_true(fputs(starts[i], file) >= 0);
        assert_int_equal(fclose(file), 0);
        assert_int_equal(restore(f, path, "--data-dir", "x", NULL), CLI_FAILURE);
        assert_non_null(strstr(f->cli.error.text, "use holdfast namespace import"));
    }
    free(path);
    scratch_remove(directory);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(chains_and_fulls_are_listed),
        TEST(a_full_is_shown),
        TEST(a_full_is_pinned_and_unpinned),
        TEST(an_archive_is_verified),
        TEST(what_is_wanted_is_not_pruned),
        TEST(a_copy_has_what_the_archive_has),
        TEST(a_server_that_is_silent_is_given_up_in_time),
        TEST(an_interrupted_verification_leaves_nothing_behind),
        TEST(only_files_and_urls_are_restored),
        TEST(a_restore_says_how_the_node_gets_its_key),
        TEST(the_printed_command_does_not_turn_encryption_off),
        TEST(verify_reports_damage_that_a_restore_avoids),
        TEST(the_list_shows_gaps),
        TEST(a_parent_is_kept_until_its_child_is_verified),
        TEST(a_damaged_parent_keeps_the_chains_of_all_other_clusters),
        TEST(an_age_that_only_the_clock_shows_is_reported),
        TEST(an_abandoned_chain_stays_if_it_is_young_damaged_or_pinned),
        TEST(a_copy_leaves_out_damaged_objects),
        TEST(a_copy_says_what_it_could_not_check),
        TEST(an_export_is_not_taken_for_a_damaged_snapshot),
    };

    process_limit_test(60);

    return cmocka_run_group_tests(tests, NULL, NULL);
}
