#include "tests/lib/raft/offline_fixture.h"

#include <fcntl.h>
#include <inttypes.h>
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

#include "base/core/wire.h"
#include "raft/log/segments.h"
#include "storage/machine/rebase.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/snapshot/image_export.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"

void offline_fixture_run(const char *format, const char *path)
{
    char command[256];

    (void)snprintf(command, sizeof command, format, path, path);
    // NOLINTNEXTLINE(bugprone-command-processor): the tests write the commands.
    assert_int_equal(system(command), 0);
}

/* --- A data directory --- */

/* The entry of index @f->index + 1: an item, and a member. */
static void make_entry(struct state_fixture *f)
{
    char key[32];
    char value[64];
    struct operation put;
    struct operation member = {.kind = OPERATION_MEMBER_PUT};
    const struct command commands[] = {
        {.ns = slice_of_string("default"), .n_operations = 1, .operations = &put},
        {.n_operations = 1, .operations = &member},
    };

    (void)snprintf(key, sizeof key, "item/%" PRIu64, f->index + 1);
    (void)snprintf(value, sizeof value, "\"value %" PRIu64 "\"", f->index + 1);
    put = item_put(key, value);
    member.member.id = f->index % 3 + 1;
    member.member.name = slice_of_string("member");
    member.member.peer_address = slice_of_string("127.0.0.1:1");
    member.member.api_address = slice_of_string("127.0.0.1:2");
    member.member.version = slice_of_string("1");
    f->now_ms += 1000;
    state_make_entry(f, commands, 2);
}

static void add_batch(struct buffer *file, struct slice entry, uint64_t term, uint8_t type)
{
    size_t start = file->size;
    size_t data;

    wire_put_u64(file, 0); /* The checksums. */
    wire_put_u64(file, 1);
    wire_put_u64(file, term);
    wire_put_u32(file, type);
    wire_put_u32(file, (uint32_t)entry.size);
    data = file->size;
    buffer_append_slice(file, entry);
    wire_set_u32(file, start, log_batch_checksum(file->data + start + 8, data - start - 8, 0));
    wire_set_u32(file, start + 4, log_batch_checksum(file->data + data, entry.size, 0));
}

static void save(const char *directory, const char *name, struct buffer *content)
{
    char path[192];
    int fd;

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, content->data, content->size), content->size);
    assert_int_equal(close(fd), 0);
    buffer_close(content);
}

static void save_metadata(const char *directory)
{
    struct buffer content = BUFFER_EMPTY;

    wire_put_u64(&content, 1);
    wire_put_u64(&content, 7);
    wire_put_u64(&content,
                 OFFLINE_FIXTURE_TERM + 1); /* It has voted in a later term than that of its log. */
    wire_put_u64(&content, OFFLINE_FIXTURE_OWN_ID);
    save(directory, "metadata1", &content);
}

/* A state in @directory, open; with nothing executed. */
static struct state_fixture *open_state(const char *directory)
{
    struct state_fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    assert_int_equal(mkdir(directory, 0700), 0);
    assert_true(strlen(directory) < sizeof f->directory);
    strcpy(f->directory, directory);
    f->now_ms = STATE_START_MS;
    f->map_bytes = 64u << 20;
    state_open(f);
    return f;
}

static void close_state(struct state_fixture *f)
{
    state_close(f);
    buffer_close(&f->entry);
    for (unsigned i = 0; i < sizeof f->results / sizeof *f->results; i++) {
        buffer_close(&f->results[i]);
    }
    free(f);
}

/* Execute @n entries; those up to the fourth go into a closed segment, the others into an open one.
 * The eighth is a barrier. */
static void execute(struct state_fixture *f, unsigned n, struct buffer *closed, struct buffer *open)
{
    for (unsigned i = 1; i <= n; i++) {
        struct buffer *segment = i <= 4 ? closed : open;

        if (i == 8) {
            assert_int_equal(machine_skip_to(f->machine, i, OFFLINE_FIXTURE_TERM, &f->error),
                             STATUS_OK);
            f->index = i;
            add_batch(segment, slice_of("barrier ", 8), OFFLINE_FIXTURE_TERM, 2);
            continue;
        }
        make_entry(f);
        add_batch(segment, buffer_slice(&f->entry), i < 3 ? 1 : OFFLINE_FIXTURE_TERM, 1);
        state_execute_entry(f);
    }
}

static void make_log(const char *directory)
{
    char scratch[160];
    struct buffer closed = BUFFER_EMPTY;
    struct buffer open = BUFFER_EMPTY;
    struct state_fixture *f;

    (void)snprintf(scratch, sizeof scratch, "%s.s", directory);
    f = open_state(scratch);
    wire_put_u64(&closed, 1);
    wire_put_u64(&open, 1);
    execute(f, OFFLINE_FIXTURE_ENTRIES, &closed, &open);
    memset(buffer_extend(&open, 4096), 0, 4096);
    close_state(f);
    scratch_remove(scratch);
    assert_int_equal(mkdir(directory, 0700), 0);
    save(directory, "0000000000000001-0000000000000004", &closed);
    save(directory, "open-1", &open);
    save_metadata(directory);
}

void offline_fixture_make_state(const char *directory, unsigned n_entries)
{
    struct buffer closed = BUFFER_EMPTY;
    struct buffer open = BUFFER_EMPTY;
    struct state_fixture *f = open_state(directory);

    execute(f, n_entries, &closed, &open);
    machine_set_stored(f->machine, n_entries);
    state_flush(f);
    close_state(f);
    buffer_close(&closed);
    buffer_close(&open);
}

static void make_identity(struct offline_fixture *f)
{
    struct identity identity = {
        .stage = IDENTITY_MEMBER,
        .cluster_id = OFFLINE_FIXTURE_OLD_CLUSTER,
        .id = OFFLINE_FIXTURE_OWN_ID,
        .name = "n2",
        .has_log = true,
        .n_members = 2,
        .members = {{1, "n1", "127.0.0.1:1", "127.0.0.1:2"},
                    {OFFLINE_FIXTURE_OWN_ID, "n2", "127.0.0.1:3", "127.0.0.1:4"}},
    };
    struct identity_directory *directory;
    struct identity found;

    assert_int_equal(identity_open(f->directory, "n2", &directory, &found, &f->error), STATUS_OK);
    assert_int_equal(identity_store(directory, &identity, &f->error), STATUS_OK);
    identity_close(directory);
}

static void make_directory(struct offline_fixture *f)
{
    char path[128];

    assert_int_equal(mkdir(f->directory, 0700), 0);
    (void)snprintf(path, sizeof path, "%s/raft", f->directory);
    make_log(path);
    (void)snprintf(path, sizeof path, "%s/state", f->directory);
    offline_fixture_make_state(path, OFFLINE_FIXTURE_EXECUTED);
    make_identity(f);
}

static void make_image(struct offline_fixture *f)
{
    char path[128];
    struct buffer closed = BUFFER_EMPTY;
    struct buffer open_segment = BUFFER_EMPTY;
    struct image_export options = {.cluster_id = OFFLINE_FIXTURE_OLD_CLUSTER};
    struct image_facts facts;
    struct image_totals totals;
    struct state_fixture *state;

    (void)snprintf(path, sizeof path, "%s/s", f->base);
    state = open_state(path);
    execute(state, OFFLINE_FIXTURE_ENTRIES, &closed, &open_segment);
    state_commit(state);
    options.store = state->store;
    options.fd = open(f->image, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_true(options.fd >= 0);
    assert_int_equal(image_export(&options, &facts, &totals, &f->error), STATUS_OK);
    assert_int_equal(close(options.fd), 0);
    close_state(state);
    buffer_close(&closed);
    buffer_close(&open_segment);
    scratch_remove(path);
}

int offline_fixture_setup(void **state)
{
    struct offline_fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->base, "off");
    (void)snprintf(f->directory, sizeof f->directory, "%s/d", f->base);
    (void)snprintf(f->image, sizeof f->image, "%s/image", f->base);
    f->n_entries = OFFLINE_FIXTURE_ENTRIES;

    *state = f;
    return 0;
}

int offline_fixture_setup_survivor(void **state)
{
    (void)offline_fixture_setup(state);
    make_directory(*state);
    return 0;
}

int offline_fixture_setup_image(void **state)
{
    (void)offline_fixture_setup(state);
    make_image(*state);
    return 0;
}

int offline_fixture_teardown(void **state)
{
    struct offline_fixture *f = *state;

    scratch_remove(f->base);
    free(f);
    return 0;
}

/* --- What has to come out --- */

/* A state that executed all entries and was made that of the same new cluster. */
static void expected_hash(struct offline_fixture *f, uint64_t hash[2])
{
    char path[128];
    struct buffer closed = BUFFER_EMPTY;
    struct buffer open = BUFFER_EMPTY;
    struct state_fixture *state;

    (void)snprintf(path, sizeof path, "%s/e", f->base);
    state = open_state(path);
    execute(state, f->n_entries, &closed, &open);
    state_commit(state);
    machine_close(state->machine);
    assert_int_equal(rebase(state->store, f->made.identity.cluster_id, f->made.index, f->made.term,
                            f->made.revision, &f->error),
                     STATUS_OK);
    assert_int_equal(machine_open(state->store, FEATURE_LEVEL, &state->machine, &f->error),
                     STATUS_OK);
    state_hash(state, hash);
    close_state(state);
    buffer_close(&closed);
    buffer_close(&open);
    scratch_remove(path);
}

/* The directory is that of the new cluster, with all that the entries did, and a log behind it. */
void offline_fixture_check(struct offline_fixture *f, const char *name, bool has_hash)
{
    struct identity_directory *directory;
    struct store_options store_options = {.directory = NULL};
    struct identity identity;
    struct segments_summary log;
    struct store *store;
    struct txn *txn = NULL;
    uint64_t expected[2];
    uint64_t hash[2];
    uint64_t term;

    assert_int_equal(identity_open(f->directory, name, &directory, &identity, &f->error),
                     STATUS_OK);
    assert_int_equal(identity.stage, IDENTITY_MEMBER);
    assert_true(identity.has_log);
    assert_int_equal(identity.n_members, 1);
    assert_int_equal(identity.members[0].id, identity.id);
    assert_string_not_equal(identity.cluster_id, OFFLINE_FIXTURE_OLD_CLUSTER);
    assert_int_not_equal(identity.id, OFFLINE_FIXTURE_OWN_ID);
    assert_string_equal(identity.cluster_id, f->made.identity.cluster_id);

    store_options.directory = identity_state_directory(directory);
    assert_int_equal(store_open(&store_options, &store, &f->error), STATUS_OK);
    assert_int_equal(machine_position(store, &f->facts.state, &f->error), STATUS_OK);
    assert_true(f->facts.state.applied_index > OFFLINE_FIXTURE_ENTRIES);
    assert_int_equal(f->facts.state.stored, f->facts.state.applied_index);
    assert_int_equal(f->facts.state.revision, f->made.revision);
    assert_int_equal(f->facts.state.origin_revision, f->made.old_revision);
    if (has_hash) {
        assert_int_equal(txn_begin_read(store, &txn, &f->error), STATUS_OK);
        txn_state_hash(txn, hash);
        txn_end_read(txn);
        txn_reader_close(txn);
        expected_hash(f, expected);
        assert_memory_equal(hash, expected, sizeof hash);
    }
    store_close(store);

    assert_int_equal(
        segments_check(identity_raft_directory(directory), f->facts.state.stored, &log, &f->error),
        STATUS_OK);
    assert_int_equal(log.snapshot_index, f->facts.state.applied_index);
    assert_int_equal(log.snapshot_term, f->made.term);
    assert_int_equal(log.snapshot_term, f->facts.state.applied_term);
    assert_int_equal(segments_term(identity_raft_directory(directory), &term, &f->error),
                     STATUS_OK);
    assert_int_equal(term, log.snapshot_term);
    identity_close(directory);
}

enum status offline_fixture_recover(struct offline_fixture *f)
{
    return offline_recover(f->directory, &f->made, &f->error);
}

enum status offline_fixture_restore(struct offline_fixture *f)
{
    const struct offline_restore options = {
        .image = f->image,
        .directory = f->directory,
        .name = "n7",
        .peer_address = "127.0.0.1:5",
        .api_address = "127.0.0.1:6",
    };

    return offline_restore(&options, &f->made, &f->error);
}
