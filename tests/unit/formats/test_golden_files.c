/* Files and objects of earlier releases outside the state are read, and written as they were. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "raft/log/promise.h"
#include "raft/model/identity.h"
#include "raft/seam/seam_private.h"
#include "storage/archive/backup/delta.h"
#include "storage/archive/backup/manifest.h"
#include "storage/archive/backup/parent.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/machine/journal.h"
#include "tests/lib/base/golden.h"
#include "tests/lib/base/scratch.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)
#define MAX_BYTES     (1u << 16) /* Of a file. */
#define CLUSTER       "01234567-89ab-cdef-0123-456789abcdef"
#define DELTA         CLUSTER "/cluster/log/00000000000000000005"
#define SEGMENT       CLUSTER "/cluster/full/00000000000000000004-00000007/seg-000000"

/* Where promise.c writes first: its second place. */
#define PROMISE_OFFSET 4096u
#define PROMISE_BYTES  32u

struct fixture {
    char directory[SCRATCH_BYTES];
    struct repository *repository;
    struct master_keys *keys;
    struct error error;
    struct buffer content; /* Of the object that was read. */
    unsigned n_steps;      /* Of the delta that was read. */
};

/* --- Files --- */

static FILE *open_file(const struct fixture *f, const char *name, const char *mode)
{
    char path[256];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    file = fopen(path, mode);
    assert_non_null(file);
    return file;
}

static void write_file(const struct fixture *f, const char *name, struct slice bytes)
{
    FILE *file = open_file(f, name, "w");

    assert_int_equal(fwrite(bytes.data, 1, bytes.size, file), bytes.size);
    assert_int_equal(fchmod(fileno(file), 0600), 0);
    assert_int_equal(fclose(file), 0);
}

/* What the file @name has from @offset on, @size bytes at most. */
static struct buffer read_file(const struct fixture *f, const char *name, long offset, size_t size)
{
    FILE *file = open_file(f, name, "r");
    struct buffer bytes = BUFFER_EMPTY;

    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    bytes.size = fread(buffer_reserve(&bytes, size), 1, size, file);
    assert_int_equal(fclose(file), 0);
    return bytes;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    char url[96];
    char path[96];

    assert_non_null(f);
    scratch_directory(f->directory, "golden");
    (void)snprintf(url, sizeof url, "file://%s", f->directory);
    assert_int_equal(
        repository_open(&(struct repository_options){.url = url}, &f->repository, &f->error),
        STATUS_OK);
    write_file(f, ".keys",
               TEXT("key-1 000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"));
    (void)snprintf(path, sizeof path, "%s/.keys", f->directory);
    assert_int_equal(master_keys_open(path, &f->keys, &f->error), STATUS_OK);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    repository_close(f->repository);
    master_keys_close(f->keys);
    buffer_close(&f->content);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

/* --- The journal --- */

/* One with an entry, and one for log indexes that have none. */
static void make_steps(struct step steps[2])
{
    steps[0] = (struct step){5, 5, 6, 7, 8, {9, 10}, TEXT("entry")};
    steps[1] = (struct step){6, 11, 12, 13, 14, {15, 16}, TEXT("")};
}

static void check_step(const struct step *read, const struct step *step)
{
    assert_int_equal(read->first_index, step->first_index);
    assert_int_equal(read->index, step->index);
    assert_int_equal(read->term, step->term);
    assert_int_equal(read->revision, step->revision);
    assert_int_equal(read->time_ms, step->time_ms);
    assert_memory_equal(read->hash, step->hash, sizeof step->hash);
    assert_true(slice_equals(read->entry, step->entry));
}

static void steps_are_as_they_were(void **state)
{
    struct slice sample;
    struct buffer written = BUFFER_EMPTY;
    struct step steps[2];
    struct step read;

    (void)state;
    make_steps(steps);
    step_append(&written, &steps[0]);
    step_append(&written, &steps[1]);
    golden_check("steps", buffer_slice(&written));
    buffer_close(&written);

    sample = golden_sample("steps");
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(step_take(&sample, &read), STATUS_OK);
        check_step(&read, &steps[i]);
    }
    assert_int_equal(sample.size, 0);
}

static void journal_is_as_it_was(void **state)
{
    struct fixture *f = *state;
    struct journal_options options = {.directory = f->directory};
    struct slice sample = golden_sample("steps");
    struct buffer bytes = BUFFER_EMPTY;
    struct journal *journal;
    struct step steps[2];

    make_steps(steps);
    assert_int_equal(journal_open(&options, &journal, &f->error), STATUS_OK);
    journal_append(journal, &steps[0]);
    journal_append(journal, &steps[1]);
    journal_close(journal);
    bytes = read_file(f, "00000000000000000005-open", 0, MAX_BYTES);
    assert_true(slice_equals(buffer_slice(&bytes), sample));

    buffer_clear(&bytes);
    assert_int_equal(journal_open(&options, &journal, &f->error), STATUS_OK);
    assert_int_equal(journal_read(journal, 4, 1u << 16, &bytes, &f->error), STATUS_OK);
    assert_true(slice_equals(buffer_slice(&bytes), sample));
    journal_close(journal);
    buffer_close(&bytes);
}

/* --- Objects --- */

static enum status on_content(void *data, struct slice content, struct error *error)
{
    struct fixture *f = data;

    (void)error;
    buffer_append_slice(&f->content, content);
    return STATUS_OK;
}

static void segment_is_as_it_was(void **state)
{
    struct fixture *f = *state;
    const struct object_head head = {OBJECT_SEGMENT, OBJECT_PLAIN, SEGMENT, TEXT("facts")};
    const struct object_reading reading = {.repository = f->repository,
                                           .name = SEGMENT,
                                           .kind = OBJECT_SEGMENT,
                                           .on_facts = on_content,
                                           .on_content = on_content,
                                           .data = f};
    struct repository_content content;
    struct object_writer *writer;
    struct buffer bytes;
    FILE *file = tmpfile();

    assert_non_null(file);
    assert_int_equal(object_writer_open(&head, NULL, fileno(file), &writer, &f->error), STATUS_OK);
    assert_int_equal(object_writer_add(writer, TEXT(" and content"), &f->error), STATUS_OK);
    assert_int_equal(object_writer_finish(writer, &content, &f->error), STATUS_OK);
    assert_int_equal(repository_create(f->repository, SEGMENT, &content, &f->error), STATUS_OK);
    object_writer_close(writer);
    assert_int_equal(fclose(file), 0);
    bytes = read_file(f, SEGMENT, 0, MAX_BYTES);
    golden_check("segment", buffer_slice(&bytes));
    buffer_close(&bytes);

    assert_int_equal(object_read(&reading, &f->error), STATUS_OK);
    assert_true(slice_equals_string(buffer_slice(&f->content), "facts and content"));
}

static enum status on_step(void *data, const struct step *step, struct error *error)
{
    struct fixture *f = data;
    struct step steps[2];

    (void)error;
    make_steps(steps);
    assert_in_range(f->n_steps, 0, 1);
    check_step(step, &steps[f->n_steps++]);
    return STATUS_OK;
}

/* The sample in place of the delta that this program writes. */
static void check_delta(struct fixture *f, const char *name, const struct master_keys *keys)
{
    struct slice steps = golden_sample("steps");
    struct delta_facts facts;
    struct delta_facts read;
    struct buffer bytes;
    uint64_t size_bytes;
    FILE *file = tmpfile();

    assert_non_null(file);
    delta_describe(steps, &facts);
    assert_int_equal(delta_create(f->repository, DELTA, keys, &facts, steps, fileno(file),
                                  &size_bytes, &f->error),
                     STATUS_OK);
    assert_int_equal(fclose(file), 0);
    bytes = read_file(f, DELTA, 0, MAX_BYTES);
    golden_keep(name, buffer_slice(&bytes));
    buffer_close(&bytes);

    write_file(f, DELTA, golden_sample(name));
    f->n_steps = 0;
    assert_int_equal(delta_read(f->repository, DELTA, keys, &read, on_step, f, &f->error),
                     STATUS_OK);
    assert_int_equal(f->n_steps, 2);
    assert_memory_equal(&read, &facts, sizeof facts);
}

static void delta_is_read(void **state)
{
    check_delta(*state, "delta", NULL);
}

static void encrypted_delta_is_read(void **state)
{
    struct fixture *f = *state;

    check_delta(f, "delta-encrypted", f->keys);
}

/* It may get new fields. */
static void parent_is_as_it_was(void **state)
{
    const struct parent parent = {CLUSTER, CLUSTER "/cluster/", 1, {2, 3}, 4, 5, 6, 7};
    struct buffer bytes = BUFFER_EMPTY;
    struct parent read;

    (void)state;
    parent_encode(&parent, &bytes);
    golden_check("parent", buffer_slice(&bytes));
    assert_true(parent_decode(golden_sample("parent"), &read));
    buffer_clear(&bytes);
    parent_encode(&read, &bytes);
    assert_true(slice_equals(buffer_slice(&bytes), golden_sample("parent")));
    buffer_close(&bytes);
}

static void manifest_is_read(void **state)
{
    struct fixture *f = *state;
    struct manifest_segment segments[] = {{1, 2, {3}}, {4, 5, {6}}};
    struct manifest manifest = {
        .facts = {CLUSTER, {7, 8, 9, 10, 11, {12, 13}}},
        .state_hash = {14, 15},
        .image_bytes = 7, /* Of both segments. */
        .records = 17,
        .content_bytes = 18,
        .digest = {19},
        .created_ms = 20,
        .node = "n1",
        .key = "key-1",
        .program = "1.0",
        .n_segments = 2,
        .segments = segments,
    };
    struct buffer written = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    struct manifest read;

    manifest_encode(&manifest, &written);
    golden_keep("manifest", buffer_slice(&written));
    assert_int_equal(manifest_decode(golden_sample("manifest"), &read, &f->error), STATUS_OK);
    manifest_encode(&read, &again);
    assert_true(slice_equals(buffer_slice(&again), buffer_slice(&written)));
    manifest_close(&read);
    buffer_close(&written);
    buffer_close(&again);
}

/* --- The data directory --- */

/* It may get new fields. */
static void identity_is_read(void **state)
{
    struct fixture *f = *state;
    struct identity identity = {
        .stage = IDENTITY_MEMBER,
        .cluster_id = CLUSTER,
        .id = 1,
        .name = "n1",
        .has_log = true,
        .n_members = 2,
        .members = {{1, "n1", "h:1", "h:2"}, {2, "n2", "h:3", "h:4"}},
    };
    struct identity_directory *directory;
    struct identity read;
    struct buffer bytes;

    assert_int_equal(identity_open(f->directory, "n1", &directory, &read, &f->error), STATUS_OK);
    assert_int_equal(identity_store(directory, &identity, &f->error), STATUS_OK);
    identity_close(directory);
    bytes = read_file(f, "identity", 0, MAX_BYTES);
    golden_keep("identity", buffer_slice(&bytes));
    buffer_close(&bytes);

    write_file(f, "identity", golden_sample("identity"));
    assert_int_equal(identity_open(f->directory, "n1", &directory, &read, &f->error), STATUS_OK);
    identity_close(directory);
    assert_int_equal(read.stage, IDENTITY_MEMBER);
    assert_string_equal(read.cluster_id, CLUSTER);
    assert_int_equal(read.id, 1);
    assert_false(read.is_joining);
    assert_true(read.has_log);
    assert_int_equal(read.n_members, 2);
    assert_int_equal(read.members[1].id, 2);
    assert_string_equal(read.members[1].name, "n2");
    assert_string_equal(read.members[1].peer_address, "h:3");
    assert_string_equal(read.members[1].api_address, "h:4");
}

static void promise_is_as_it_was(void **state)
{
    struct fixture *f = *state;
    const struct promise promise = {.term = 5, .vote = 6};
    const struct promise earlier = {.term = 4, .vote = 6};
    struct promises *promises;
    struct buffer bytes;

    assert_int_equal(promises_open(f->directory, &promises, &f->error), STATUS_OK);
    assert_int_equal(promises_keep(promises, &promise, &f->error), STATUS_OK);
    promises_close(promises);
    bytes = read_file(f, "promise", PROMISE_OFFSET, PROMISE_BYTES);
    golden_check("promise", buffer_slice(&bytes));
    buffer_close(&bytes);

    assert_int_equal(promises_open(f->directory, &promises, &f->error), STATUS_OK);
    assert_int_equal(promises_check(promises, &promise, &f->error), STATUS_OK);
    assert_int_equal(promises_check(promises, &earlier, &f->error), STATUS_CORRUPT);
    promises_close(promises);
}

/* What libraft keeps as a snapshot; tests/sim reads them. */
static void pointer_is_as_it_was(void **state)
{
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    seam_encode_pointer(CLUSTER, 7, &bytes);
    golden_check("pointer", buffer_slice(&bytes));
    buffer_close(&bytes);
}

static void terms_are_as_they_were(void **state)
{
    const struct terms terms = {.n = 2, .ranges = {{2, 3, 4}, {220000000, 5, 6}}};
    struct buffer bytes = BUFFER_EMPTY;
    struct terms decoded;

    (void)state;
    terms_encode(&terms, CLUSTER, &bytes);
    golden_check("terms", buffer_slice(&bytes));
    assert_true(terms_decode(buffer_slice(&bytes), CLUSTER, &decoded));
    assert_int_equal(terms_find(&decoded, 6), 220000000);
    buffer_close(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_are_as_they_were),
        cmocka_unit_test_setup_teardown(journal_is_as_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(segment_is_as_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(delta_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(encrypted_delta_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(parent_is_as_it_was, setup, teardown),
        cmocka_unit_test_setup_teardown(manifest_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(identity_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(promise_is_as_it_was, setup, teardown),
        cmocka_unit_test(pointer_is_as_it_was),
        cmocka_unit_test(terms_are_as_they_were),
    };

    golden_open("files.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
