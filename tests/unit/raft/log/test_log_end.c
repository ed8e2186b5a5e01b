/* The table of docs/damage.md, on segments that libraft has written. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "raft/log/log_batch.h"
#include "raft/log/reached.h"
#include "raft/log/segments.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/raft/disk_fixture.h"

#define ENTRY_BYTES 2000U
#define BATCH_BYTES (LOG_BATCH_HEAD_BYTES + LOG_BATCH_ENTRY_BYTES + ENTRY_BYTES)
#define LARGE_BYTES (5U << 20) /* Two do not fit into one segment. */
#define REFUSED     UINT64_MAX

static char payload[LARGE_BYTES];

static int setup(void **state)
{
    memset(payload, 'x', sizeof payload);
    *state = disk_fixture_open();
    return 0;
}

static int teardown(void **state)
{
    disk_fixture_close(*state);
    return 0;
}

static void append(struct disk_fixture *f, unsigned n, size_t size)
{
    disk_fixture_write(f, n, payload, size);
}

static const char *path_of(const struct disk_fixture *f, const char *name)
{
    static char path[128];

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    return path;
}

/* Batches count from 1, as their entries do. */
static off_t offset_of(unsigned batch)
{
    return 8 + (off_t)(batch - 1) * BATCH_BYTES;
}

static void overwrite(const struct disk_fixture *f, off_t offset, const void *bytes, size_t size)
{
    const int fd = open(path_of(f, "open-1"), O_WRONLY | O_CLOEXEC);

    assert_int_equal(pwrite(fd, bytes, size, offset), size);
    assert_int_equal(close(fd), 0);
}

static void lose_sector(const struct disk_fixture *f, unsigned batch)
{
    static const char zeros[LOG_BATCH_SECTOR_BYTES];

    overwrite(f, (offset_of(batch) / LOG_BATCH_SECTOR_BYTES + 2) * LOG_BATCH_SECTOR_BYTES, zeros,
              sizeof zeros);
}

static void flip_bit(const struct disk_fixture *f, unsigned batch)
{
    overwrite(f, offset_of(batch) + 100, "y", 1);
}

/* A start leaves the log ending at @last, and the node in doubt for @reason (NULL: not). */
static void expect(struct disk_fixture *f, enum log_end_policy policy, uint64_t stored,
                   uint64_t last, const char *reason)
{
    struct log_end_options options = {
        .directory = f->directory, .state_stored = stored, .policy = policy};
    struct segments_summary summary;
    char directory[SCRATCH_BYTES];
    char doubt[ERROR_MAX_TEXT];
    uint64_t reached;
    enum status status;

    scratch_directory(directory, "doubt");
    assert_int_equal(identity_lock(directory, &options.data_directory, &f->error), STATUS_OK);
    status = log_end_prepare(&options, &reached, &f->error);
    identity_close(options.data_directory);
    assert_int_equal(identity_read_mark(directory, IDENTITY_DOUBT, doubt), reason != NULL);
    assert_true(reason == NULL || strstr(doubt, reason) != NULL);
    scratch_remove(directory);
    if (last == REFUSED) {
        assert_true(status == STATUS_CORRUPT || status == STATUS_MISMATCH);
        return;
    }
    assert_int_equal(status, STATUS_OK);
    assert_true(reached <= last);
    assert_int_equal(segments_check(f->directory, stored, &summary, &f->error), STATUS_OK);
    assert_int_equal(summary.last_index, last);
}

static struct disk_fixture *with_three_batches(void **state)
{
    disk_fixture_start(*state, 0);
    append(*state, 3, ENTRY_BYTES);
    return *state;
}

static void a_torn_last_batch_is_a_crash(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    expect(f, LOG_END_DOUBT, 3, 3, NULL);
    lose_sector(f, 3);
    expect(f, LOG_END_DOUBT, 3, REFUSED, NULL); /* The state knows that it was stored. */
    expect(f, LOG_END_DOUBT, 2, 2, NULL);
}

static void any_other_bad_last_batch_causes_doubt_once(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    flip_bit(f, 3);
    expect(f, LOG_END_DOUBT, 0, 2, "wrong checksum");
    expect(f, LOG_END_DOUBT, 0, 2, NULL);
}

static void a_sole_voter_only_warns(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    flip_bit(f, 3);
    expect(f, LOG_END_WARN, 0, 2, NULL);
}

static void valid_batches_after_a_torn_one_cause_doubt(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    lose_sector(f, 2);
    expect(f, LOG_END_REFUSE, 0, REFUSED, NULL);
    expect(f, LOG_END_WARN, 0, REFUSED, NULL);
    expect(f, LOG_END_DOUBT, 0, 1, "valid batches follow");
}

static void valid_batches_after_a_flipped_bit_are_damage(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    flip_bit(f, 2);
    expect(f, LOG_END_DOUBT, 0, REFUSED, NULL);
}

static void a_truncated_batch_is_cut_off(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    assert_int_equal(truncate(path_of(f, "open-1"), offset_of(4) - 1), 0);
    expect(f, LOG_END_REFUSE, 0, REFUSED, NULL);
    expect(f, LOG_END_DOUBT, 0, 2, "ends within a batch");
}

static uint64_t reached_of(struct disk_fixture *f)
{
    uint64_t index;

    assert_int_equal(reached_read(f->directory, &index, &f->error), STATUS_OK);
    return index;
}

static void a_missing_last_segment_causes_doubt(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    assert_int_equal(reached_of(f), 0); /* Below feature level 5. */
    disk_record_reach(f->disk);
    append(f, 1, LARGE_BYTES);
    assert_int_equal(reached_of(f), 3);
    append(f, 1, LARGE_BYTES);
    assert_int_equal(reached_of(f), 5); /* Before the entry is acknowledged. */
    append(f, 1, ENTRY_BYTES);
    assert_int_equal(reached_of(f), 5);

    while (access(path_of(f, "open-1"), F_OK) == 0) { /* libraft renames the full segment. */
        assert_false(f->is_late);
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_int_equal(unlink(path_of(f, "open-2")), 0);
    expect(f, LOG_END_DOUBT, 0, 4, "had reached 5");
    expect(f, LOG_END_DOUBT, 0, 4, NULL);
}

static void a_truncation_lowers_the_reached_index_first(void **state)
{
    struct disk_fixture *f = with_three_batches(state);

    disk_record_reach(f->disk);
    append(f, 1, ENTRY_BYTES);
    assert_int_equal(reached_of(f), 3);
    assert_int_equal(f->io->truncate(f->io, 3), 0);
    assert_int_equal(reached_of(f), 2);
    append(f, 1, ENTRY_BYTES);
    assert_int_equal(reached_of(f), 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_torn_last_batch_is_a_crash),
        TEST(any_other_bad_last_batch_causes_doubt_once),
        TEST(a_sole_voter_only_warns),
        TEST(valid_batches_after_a_torn_one_cause_doubt),
        TEST(valid_batches_after_a_flipped_bit_are_damage),
        TEST(a_truncated_batch_is_cut_off),
        TEST(a_missing_last_segment_causes_doubt),
        TEST(a_truncation_lowers_the_reached_index_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
