#include "tests/lib/raft/disk_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "raft/log/loaded.h"
#include "raft/log/nowhere.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"

#define MAX_FIXTURES  24
#define ADDRESS       "127.0.0.1:1"
#define PAYLOAD_BYTES 64

static struct disk_fixture fixtures[MAX_FIXTURES];
static unsigned n_fixtures;

static void on_failure(void *data, const struct error *error)
{
    struct disk_fixture *f = data;

    f->n_failures++;
    f->failure = *error;
}

static void on_limit(uv_timer_t *timer)
{
    struct disk_fixture *f = timer->data;

    f->is_late = true;
}

struct disk_fixture *disk_fixture_next(const char *directory)
{
    struct disk_fixture *f = &fixtures[n_fixtures++];

    assert_true(n_fixtures < MAX_FIXTURES);
    (void)snprintf(f->directory, sizeof f->directory, "%s", directory);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    f->limit.data = f;
    assert_int_equal(uv_timer_init(&f->loop, &f->limit), 0);
    assert_int_equal(uv_timer_start(&f->limit, on_limit, PATIENCE_MS, 0), 0);
    f->transport = nowhere_transport();
    return f;
}

struct disk_fixture *disk_fixture_open(void)
{
    char directory[] = "/tmp/holdfast-disk-XXXXXX"; /* libraft uses a real disk differently. */

    assert_non_null(mkdtemp(directory));
    return disk_fixture_next(directory);
}

void disk_fixture_close(struct disk_fixture *f)
{
    disk_abandon(f->disk);
    scratch_remove(f->directory);
}

enum status disk_fixture_try(struct disk_fixture *f, uint64_t stored)
{
    const struct disk_options options = {.directory = f->directory,
                                         .loop = &f->loop,
                                         .transport = &f->transport,
                                         .state_stored = stored,
                                         .data = f,
                                         .on_failure = on_failure};

    return disk_open(&options, &f->disk, &f->error);
}

static void on_tick(struct raft_io *io)
{
    (void)io;
}

static void on_message(struct raft_io *io, struct raft_message *message)
{
    (void)io;
    (void)message;
}

void disk_fixture_start(struct disk_fixture *f, uint64_t stored)
{
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_index first;
    raft_term term;
    raft_id vote;

    assert_int_equal(disk_fixture_try(f, stored), STATUS_OK);
    f->io = disk_io(f->disk);
    assert_int_equal(f->io->init(f->io, 1, ADDRESS), 0);
    assert_int_equal(f->io->load(f->io, &term, &vote, &snapshot, &first, &entries, &f->n_loaded),
                     0);
    if (snapshot != NULL) {
        f->loaded_checkpoint = snapshot->index;
        loaded_release(snapshot, NULL, 0);
    }
    if (f->n_loaded > 0) {
        assert_memory_equal(entries[0].buf.base, "written", 7);
        loaded_separate(entries, f->n_loaded);
        loaded_release(NULL, entries, f->n_loaded);
    }
    assert_int_equal(f->io->start(f->io, 1000, on_tick, on_message), 0);
}

static void on_appended(struct raft_io_append *request, int status)
{
    struct disk_fixture *f = request->data;

    f->n_appended++;
    f->append_status = status;
}

static void append_bytes(struct disk_fixture *f, char *payload, size_t size)
{
    f->entry =
        (struct raft_entry){.term = 1, .type = RAFT_COMMAND, .buf = {.base = payload, .len = size}};
    f->request.data = f;
    assert_int_equal(f->io->append(f->io, &f->request, &f->entry, 1, on_appended), 0);
}

void disk_fixture_append(struct disk_fixture *f)
{
    static char payload[PAYLOAD_BYTES] = "written";

    append_bytes(f, payload, sizeof payload);
}

void disk_fixture_write(struct disk_fixture *f, unsigned n, char *payload, size_t size)
{
    for (unsigned i = 0; i < n; i++) {
        append_bytes(f, payload, size);
        disk_fixture_run_until(f, &f->n_appended, f->n_appended + 1);
    }
}

void disk_fixture_run_until(struct disk_fixture *f, const unsigned *count, unsigned wanted)
{
    while (*count < wanted) {
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_ONCE); /* Says whether handles are left; there are. */
    }
}
