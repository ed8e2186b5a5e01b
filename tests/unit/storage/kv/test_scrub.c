/* Scrubbing: what is well is found well whatever is flushed in between, and what is damaged, lost
 * or came back is found though nobody asks for it. */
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
#include <sys/stat.h>

#include "base/os/usage.h"
#include "storage/kv/compact.h"
#include "storage/kv/record.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/kv/store_private.h"
#include "tests/lib/base/scratch.h"

#define MAP_BYTES  (64u << 20)
#define RECORDS    2000u
#define MOST_STEPS 1000u
#define SECOND_NS  1000000000ull

struct fixture {
    char directory[64];
    struct store_options options;
    struct store *store;
    struct txn *txn;
    unsigned damages;
    char damage[256];
    unsigned random;
    struct error error;
};

static void on_damage(void *data, const char *what)
{
    struct fixture *f = data;

    f->damages++;
    (void)snprintf(f->damage, sizeof f->damage, "%s", what);
}

static void open_store(struct fixture *f)
{
    assert_int_equal(store_open(&f->options, &f->store, &f->error), STATUS_OK);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->directory, "scrub");
    f->options = (struct store_options){
        .directory = f->directory, .map_size_bytes = MAP_BYTES, .on_damage = on_damage, .data = f};
    f->random = 7;
    open_store(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    store_close(f->store);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

static unsigned draw(struct fixture *f, unsigned n)
{
    return (unsigned)rand_r(&f->random) % n;
}

static struct slice name(char text[32], unsigned number)
{
    (void)snprintf(text, 32, "record-%05u", number);
    return slice_of_string(text);
}

static void put(struct fixture *f, unsigned number, const char *value)
{
    char text[32];

    assert_int_equal(txn_put(f->txn, name(text, number), slice_of_string(value)), STATUS_OK);
}

static void begin(struct fixture *f)
{
    assert_int_equal(txn_begin_write(f->store, &f->txn, &f->error), STATUS_OK);
}

static void flush(struct fixture *f)
{
    txn_commit(f->txn);
    store_freeze(f->store);
    assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
}

/* More than one step reads, each of its own value. */
static void fill(struct fixture *f)
{
    char value[32];

    begin(f);
    for (unsigned i = 0; i < RECORDS; i++) {
        (void)snprintf(value, sizeof value, "value-%05u", i);
        put(f, i, value);
    }
    flush(f);
}

/* One scrub, or what is left of it. */
static enum status scrub(struct fixture *f, struct scrub_progress *progress)
{
    enum status status = STATUS_OK;

    *progress = (struct scrub_progress){.records = 0};
    for (unsigned i = 0; status == STATUS_OK && !progress->is_complete; i++) {
        assert_true(i < MOST_STEPS);
        status = scrub_step(f->store, progress, &f->error);
    }
    return status;
}

static void assert_well(struct fixture *f, uint64_t records)
{
    struct scrub_progress progress;

    assert_int_equal(scrub(f, &progress), STATUS_OK);
    assert_int_equal(progress.records, records);
    assert_int_equal(f->damages, 0);
}

static void assert_found(struct fixture *f, const char *what)
{
    struct scrub_progress progress;

    assert_int_equal(scrub(f, &progress), STATUS_CORRUPT);
    assert_int_equal(f->damages, 1);
    assert_non_null(strstr(f->damage, what));
    assert_non_null(strstr(f->damage, f->directory));
}

/* --- Well --- */

static void an_empty_store_is_well(void **state)
{
    assert_well(*state, 1); /* The saved facts, which belong to this node. */
}

static void all_that_is_there_is_read_again_and_again(void **state)
{
    struct fixture *f = *state;

    fill(f);

    assert_well(f, RECORDS + 1);
    assert_well(f, RECORDS + 1);
}

static void a_step_is_bounded_by_records(void **state)
{
    struct fixture *f = *state;
    struct scrub_progress progress;

    fill(f);

    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    assert_int_equal(progress.records, SCRUB_STEP_RECORDS);
    assert_false(progress.is_complete);
    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    assert_int_equal(progress.records, 2 * SCRUB_STEP_RECORDS);
}

static void a_step_is_bounded_by_bytes(void **state)
{
    struct fixture *f = *state;
    struct scrub_progress progress;
    char *large = malloc(SCRUB_STEP_BYTES);

    assert_non_null(large);
    memset(large, 'x', SCRUB_STEP_BYTES - 1);
    large[SCRUB_STEP_BYTES - 1] = '\0';
    begin(f);
    for (unsigned i = 0; i < 4; i++) {
        put(f, i, large);
    }
    flush(f);
    free(large);

    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);

    assert_int_equal(progress.records, 2); /* One is a byte less than the bound. */
    assert_well(f, 5);
}

static int note_reader(const char *line, void *data)
{
    unsigned *n = data;
    unsigned long pid;
    unsigned long thread;
    unsigned long transaction;

    *n += sscanf(line, "%lu %lx %lu", &pid, &thread, &transaction) == 3;
    return 0;
}

static void no_transaction_outlives_a_step(void **state)
{
    struct fixture *f = *state;
    struct scrub_progress progress;
    unsigned n = 0;

    fill(f);
    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    assert_false(progress.is_complete);

    assert_true(mdb_reader_list(f->store->env, note_reader, &n) >= 0);

    assert_int_equal(n, 0); /* A place is kept, and no moment of the state. */
}

/* Behind, at and in front of the place where the scrub stands, records come, change and go. */
static void what_is_flushed_meanwhile_does_not_matter(void **state)
{
    struct fixture *f = *state;
    struct scrub_progress progress = {.records = 0};
    char value[32];
    char text[32];
    unsigned rounds = 0;

    fill(f);
    for (unsigned completed = 0; completed < 30; rounds++) {
        assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
        completed += progress.is_complete;
        if (draw(f, 3) == 0) {
            continue;
        }
        begin(f);
        for (unsigned i = draw(f, 200) + 1; i > 0; i--) {
            unsigned number = draw(f, 2 * RECORDS);

            if (draw(f, 3) > 0) {
                (void)snprintf(value, sizeof value, "value-%u-%u", rounds, i);
                put(f, number, value);
            } else {
                enum status status = txn_delete(f->txn, name(text, number));

                assert_true(status == STATUS_OK || status == STATUS_NOT_FOUND);
            }
        }
        flush(f);
    }

    assert_true(rounds > 100);
    assert_int_equal(f->damages, 0);
}

static void what_is_not_flushed_is_none_of_it(void **state)
{
    struct fixture *f = *state;

    fill(f);
    begin(f);
    put(f, RECORDS, "not flushed");
    put(f, 0, "nor this");
    txn_commit(f->txn);

    assert_well(f, RECORDS + 1);
}

/* --- Damaged --- */

/* Let one bit in each copy of @text in the file become another. */
static void flip(struct fixture *f, const char *text)
{
    char path[128];
    struct stat status;
    char *bytes;
    char *at;
    int fd;

    (void)snprintf(path, sizeof path, "%s/data.mdb", f->directory);
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fstat(fd, &status), 0);
    bytes = malloc((size_t)status.st_size);
    assert_non_null(bytes);
    assert_int_equal(pread(fd, bytes, (size_t)status.st_size, 0), status.st_size);
    at = memmem(bytes, (size_t)status.st_size, text, strlen(text));
    assert_non_null(at);
    while (at != NULL) {
        char byte = (char)(*at ^ 4);

        assert_int_equal(pwrite(fd, &byte, 1, at - bytes), 1);
        at = memmem(at + 1, (size_t)(bytes + status.st_size - at - 1), text, strlen(text));
    }
    free(bytes);
    assert_int_equal(close(fd), 0);
}

static void a_flipped_bit_is_found_where_nobody_reads(void **state)
{
    struct fixture *f = *state;

    fill(f);
    flip(f, "value-01700");

    assert_found(f, "wrong checksum");
}

static void a_flipped_bit_of_a_key_is_found(void **state)
{
    struct fixture *f = *state;

    fill(f);
    flip(f, "ecord-01700"); /* Its first byte sorts elsewhere, too. */

    assert_found(f, "");
}

static void a_flipped_bit_of_what_belongs_to_the_node_is_found(void **state)
{
    struct fixture *f = *state;

    begin(f);
    txn_put_local(f->txn, slice_of_string("mine"), slice_of_string("own-record"));
    flush(f);
    flip(f, "own-record");

    assert_found(f, "wrong checksum");
}

/* What a disk does that loses a write, or brings an old page: each record by itself is whole. */
static void change_file(struct fixture *f, unsigned number, const char *value)
{
    uint8_t sealed[64];
    char text[32];
    struct slice key = name(text, number);
    MDB_val mdb_key = val_of(key);
    MDB_val mdb_value = {.mv_data = sealed};
    MDB_txn *mdb;

    assert_int_equal(mdb_txn_begin(f->store->env, NULL, 0, &mdb), 0);
    if (value == NULL) {
        assert_int_equal(mdb_del(mdb, f->store->records, &mdb_key, NULL), 0);
    } else {
        record_seal(key, slice_of_string(value), sealed);
        mdb_value.mv_size = RECORD_HEADER_BYTES + strlen(value);
        assert_int_equal(mdb_put(mdb, f->store->records, &mdb_key, &mdb_value, 0), 0);
    }
    assert_int_equal(mdb_txn_commit(mdb), 0);
    store_close(f->store);
    open_store(f);
}

static void a_record_that_was_lost_is_found(void **state)
{
    struct fixture *f = *state;

    fill(f);
    change_file(f, 1234, NULL);

    assert_found(f, "a record is missing, or an old one has reappeared");
}

static void a_record_that_came_back_is_found(void **state)
{
    struct fixture *f = *state;
    char text[32];

    fill(f);
    begin(f);
    assert_int_equal(txn_delete(f->txn, name(text, 1234)), STATUS_OK);
    flush(f);
    change_file(f, 1234, "value-01234");

    assert_found(f, "a record is missing, or an old one has reappeared");
}

static void an_old_record_in_the_place_of_a_new_one_is_found(void **state)
{
    struct fixture *f = *state;

    fill(f);
    begin(f);
    put(f, 1234, "newer");
    flush(f);
    change_file(f, 1234, "value-01234");

    assert_found(f, "a record is missing, or an old one has reappeared");
}

/* Change the byte at @offset of the first page with @flags (1: a branch, 2: a leaf, 4: a large
 * value) that has records. With @in_key, the offset counts from the last byte of its second key. */
static void change_page(struct fixture *f, uint16_t flags, bool in_key, size_t offset, uint8_t bits)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *page = malloc(page_bytes);
    uint16_t header[10];
    char path[128];
    off_t at = 0;
    int fd;

    (void)snprintf(path, sizeof path, "%s/data.mdb", f->directory);
    fd = open(path, O_RDWR | O_CLOEXEC);
    do {
        at += (off_t)page_bytes;
        assert_int_equal(pread(fd, page, page_bytes, at), page_bytes);
        memcpy(header, page, sizeof header);
    } while (header[5] != flags || memmem(page, page_bytes, "record-", 7) == NULL);
    offset += in_key ? header[9] + 8 + strlen("record-0000") : 0;
    page[offset] ^= bits;
    assert_int_equal(pwrite(fd, page, page_bytes, at), page_bytes);
    assert_int_equal(close(fd), 0);
    free(page);
}

/* No record is reported as missing. Gives how many reads found the damage. */
static unsigned read_all(struct fixture *f)
{
    unsigned n_failed = 0;
    struct slice value;
    struct txn *txn = NULL;
    char text[32];

    for (unsigned i = 0; i < RECORDS; i++) {
        enum status status;

        assert_int_equal(txn_begin_read(f->store, &txn, &f->error), STATUS_OK);
        status = txn_get(txn, name(text, i), &value);
        txn_end_read(txn);
        assert_true(status == STATUS_OK || status == STATUS_CORRUPT);
        n_failed += status == STATUS_CORRUPT;
    }
    txn_reader_close(txn);
    return n_failed;
}

static void a_flipped_bit_of_a_key_is_no_missing_record(void **state)
{
    fill(*state);
    change_page(*state, 2, true, 0, 0x40);
    assert_true(read_all(*state) > 0);
}

static void a_flipped_bit_of_a_branch_is_found_by_scrubs_and_reads(void **state)
{
    struct fixture *f = *state;

    fill(f);
    change_page(f, 1, true, 0, 0x40);
    assert_found(f, "does not find a record");
    assert_true(read_all(f) > 0);
}

static void a_wrong_page_header_is_found_before_a_write_uses_it(void **state)
{
    static const size_t offsets[] = {0, 10, 14}; /* Its number, its flags, its free space. */
    struct fixture *f = *state;

    fill(f);
    for (size_t i = 0; i < sizeof offsets / sizeof offsets[0]; i++) {
        f->damages = 0;
        change_page(f, 2, false, offsets[i], 0x10);
        assert_found(f, "wrong header");
        change_page(f, offsets[i] == 10 ? 0x12 : 2, false, offsets[i], 0x10);
        store_close(f->store);
        open_store(f);
    }
}

static void a_wrong_header_of_a_large_value_is_found(void **state)
{
    static const size_t offsets[] = {0, 10}; /* Its page number, its flags. */
    static char large[70000] = "record-";
    struct fixture *f = *state;

    memset(large + strlen(large), 'x', sizeof large - strlen(large) - 1);
    begin(f);
    put(f, 0, large);
    flush(f);
    for (size_t i = 0; i < sizeof offsets / sizeof offsets[0]; i++) {
        f->damages = 0;
        assert_well(f, 2);
        change_page(f, 4, false, offsets[i], 0x10);
        assert_found(f, "wrong header");
        change_page(f, offsets[i] == 10 ? 0x14 : 4, false, offsets[i], 0x10);
        store_close(f->store);
        open_store(f);
    }
}

static void a_compaction_does_not_hide_missing_records(void **state)
{
    struct fixture *f = *state;
    struct compaction compaction = {.data = NULL};

    fill(f);
    store_close(f->store);
    f->store = NULL;
    change_page(f, 2, false, 12, 0x02); /* The number of its records. */
    assert_int_equal(compact_store(f->directory, &compaction, &f->error), STATUS_CORRUPT);
}

static void another_version_of_lmdb_is_no_damage(void **state)
{
    struct fixture *f = *state;
    const uint32_t version = 2;
    char path[128];
    int fd;

    store_close(f->store);
    f->store = NULL;
    (void)snprintf(path, sizeof path, "%s/data.mdb", f->directory);
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pwrite(fd, &version, sizeof version, 20), sizeof version);
    assert_int_equal(store_open(&f->options, &f->store, &f->error), STATUS_CORRUPT);
    assert_int_equal(pwrite(fd, &version, sizeof version, sysconf(_SC_PAGESIZE) + 20), 4);
    assert_int_equal(store_open(&f->options, &f->store, &f->error), STATUS_UNSUPPORTED);
    assert_non_null(strstr(f->error.text, "another version of LMDB"));
    assert_int_equal(close(fd), 0);
}

/* In both of LMDB's meta pages. */
static void claim_file_size(struct fixture *f, uint64_t bytes)
{
    const off_t page_bytes = sysconf(_SC_PAGESIZE);
    const uint64_t last_page = bytes / (uint64_t)page_bytes - 1;
    char path[128];
    int fd;

    store_close(f->store);
    (void)snprintf(path, sizeof path, "%s/data.mdb", f->directory);
    fd = open(path, O_RDWR | O_CLOEXEC);
    assert_int_equal(pwrite(fd, &last_page, sizeof last_page, 136), sizeof last_page);
    assert_int_equal(pwrite(fd, &last_page, sizeof last_page, page_bytes + 136), sizeof last_page);
    assert_int_equal(close(fd), 0);
    open_store(f);
}

static void only_a_small_file_is_scrubbed_at_once(void **state)
{
    struct fixture *f = *state;
    bool was_scrubbed;

    fill(f);
    change_page(f, 2, true, 0, 0x40);
    claim_file_size(f, SCRUB_SMALL_BYTES + (uint64_t)sysconf(_SC_PAGESIZE));
    assert_int_equal(scrub_if_small(f->store, &was_scrubbed, &f->error), STATUS_OK);
    assert_false(was_scrubbed);
    claim_file_size(f, SCRUB_SMALL_BYTES);
    assert_int_equal(scrub_if_small(f->store, &was_scrubbed, &f->error), STATUS_CORRUPT);
}

static void a_flush_over_a_damaged_record_tells_it(void **state)
{
    struct fixture *f = *state;
    struct scrub_progress progress;

    fill(f);
    begin(f);
    put(f, 3, "another");
    txn_commit(f->txn);
    store_freeze(f->store);
    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    flip(f, "value-00003");

    assert_int_equal(store_flush(f->store, &f->error), STATUS_CORRUPT);

    assert_int_equal(f->damages, 1);
}

/* --- Restarts --- */

static uint64_t step(struct fixture *f)
{
    struct scrub_progress progress;

    assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    return progress.records;
}

static void reopen(struct fixture *f)
{
    store_close(f->store);
    open_store(f);
}

static void a_scrub_resumes_from_the_last_flush_after_a_crash(void **state)
{
    struct fixture *f = *state;

    fill(f);
    (void)step(f);
    begin(f);
    put(f, 3, "behind the scrub");
    flush(f);
    (void)step(f);
    f->store->scrub.is_unsaved = false; /* A crash saves nothing. */
    reopen(f);

    assert_int_equal(step(f), 2 * SCRUB_STEP_RECORDS);
    assert_well(f, RECORDS + 2);
}

static void only_an_unfinished_scrub_is_due_at_a_restart(void **state)
{
    struct fixture *f = *state;
    struct scrub_schedule schedule;

    fill(f);
    (void)step(f);
    reopen(f);
    scrub_schedule_init(&schedule, 3600, SECOND_NS, 0);
    scrub_schedule_resume(&schedule, f->store, SECOND_NS);
    assert_int_equal(schedule.due_ns, SECOND_NS);
    assert_int_equal(schedule.progress_records, SCRUB_STEP_RECORDS);

    assert_well(f, RECORDS + 2);
    reopen(f);
    scrub_schedule_init(&schedule, 3600, SECOND_NS, 0);
    scrub_schedule_resume(&schedule, f->store, SECOND_NS);
    assert_true(schedule.due_ns > 1800 * SECOND_NS);
}

/* A released version changes records and the state hash, and leaves the saved scrub as it is. */
static void a_scrub_restarts_after_a_flush_by_an_older_version(void **state)
{
    struct fixture *f = *state;
    struct state changed;
    char text[32];
    MDB_txn *mdb;

    fill(f);
    (void)step(f);
    reopen(f);
    changed = f->store->layers.state;
    record_hash_subtract(changed.hash, name(text, 3), slice_of_string("value-00003"));
    assert_int_equal(mdb_txn_begin(f->store->env, NULL, 0, &mdb), 0);
    assert_int_equal(store_save_state(f->store, mdb, &changed), 0);
    assert_int_equal(mdb_txn_commit(mdb), 0);
    change_file(f, 3, NULL);

    assert_int_equal(step(f), SCRUB_STEP_RECORDS);
    assert_well(f, RECORDS + 1);
}

static void a_failed_flush_does_not_spoil_the_saved_scrub(void **state)
{
    static const uint8_t large[1u << 20];
    struct fixture *f = *state;
    char text[32];

    f->options.map_size_bytes = sizeof large;
    reopen(f);
    fill(f);
    (void)step(f);
    begin(f);
    assert_int_equal(txn_put(f->txn, name(text, 3), slice_of(large, sizeof large)), STATUS_OK);
    txn_commit(f->txn);
    store_freeze(f->store);
    assert_int_equal(store_flush(f->store, &f->error), STATUS_DISK_FULL);
    reopen(f);

    assert_well(f, RECORDS + 1);
}

static void a_resumed_scrub_finds_a_record_lost_before_the_restart(void **state)
{
    struct fixture *f = *state;

    fill(f);
    change_file(f, 3, NULL);
    (void)step(f);
    reopen(f);

    assert_found(f, "a record is missing");
}

/* --- When --- */

static uint64_t fake_ns;

static uint64_t fake_clock(void)
{
    fake_ns += 1000000; /* A step takes half of it. */
    return fake_ns;
}

static void the_first_scrub_is_within_the_interval(void **state)
{
    struct scrub_schedule schedule;

    (void)state;
    for (unsigned random = 0; random < 200; random++) {
        scrub_schedule_init(&schedule, 3600, 5 * SECOND_NS, random);

        assert_true(schedule.due_ns >= (5 + 1800) * SECOND_NS);
        assert_true(schedule.due_ns <= (5 + 3600) * SECOND_NS);
    }
}

static void without_an_interval_there_is_none(void **state)
{
    struct fixture *f = *state;
    struct scrub_schedule schedule;

    scrub_schedule_init(&schedule, 0, SECOND_NS, 1);
    fake_ns = SECOND_NS;

    assert_true(schedule.due_ns == UINT64_MAX);
    assert_int_equal(scrub_turn(&schedule, f->store, fake_clock, &f->error), STATUS_OK);
    assert_int_equal(schedule.completed, 0);
}

static void a_scrub_rests_most_of_the_time_and_comes_again(void **state)
{
    struct fixture *f = *state;
    struct scrub_schedule schedule;
    uint64_t worked_ns = 0;
    uint64_t first_ns;

    fill(f);
    scrub_schedule_init(&schedule, 100, 0, 0);
    first_ns = schedule.due_ns;
    while (schedule.completed == 0) {
        uint64_t before_ns = fake_ns = schedule.due_ns;

        assert_int_equal(scrub_turn(&schedule, f->store, fake_clock, &f->error), STATUS_OK);
        worked_ns += fake_ns - before_ns;
    }

    assert_int_equal(schedule.records, RECORDS + 1);
    assert_int_equal(schedule.ended_ns, fake_ns);
    assert_true(schedule.took_ns > 2 * worked_ns); /* In short: it rested. */
    assert_true(schedule.took_ns < SECOND_NS);
    assert_true(schedule.due_ns >= first_ns + 100 * SECOND_NS);
    assert_true(schedule.due_ns < first_ns + 101 * SECOND_NS);
}

static void a_cold_scrub_is_limited_by_its_page_faults(void **state)
{
    struct fixture *f = *state;
    struct scrub_schedule schedule;
    char value[900] = "";
    uint64_t begun_ns;
    uint64_t faults;

    store_close(f->store);
    scratch_remove(f->directory);
    scratch_directory_on_disk(f->directory, "scrub");
    f->options.is_temporary = true;
    open_store(f);
    memset(value, 'x', sizeof value - 1);
    begin(f);
    for (unsigned i = 0; i < RECORDS; i++) {
        put(f, i, value);
    }
    flush(f);
    store_drop_cache(f->store);
    scrub_schedule_init(&schedule, 1, 0, 0);
    begun_ns = schedule.due_ns;

    faults = usage_thread_major_faults();
    while (schedule.completed == 0) {
        fake_ns = schedule.due_ns;
        assert_int_equal(scrub_turn(&schedule, f->store, fake_clock, &f->error), STATUS_OK);
    }
    faults = usage_thread_major_faults() - faults;

    assert_in_range(faults * SECOND_NS / (schedule.due_ns - begun_ns), 1, SCRUB_FAULTS_PER_SECOND);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_empty_store_is_well),
        TEST(all_that_is_there_is_read_again_and_again),
        TEST(a_step_is_bounded_by_records),
        TEST(a_step_is_bounded_by_bytes),
        TEST(no_transaction_outlives_a_step),
        TEST(what_is_flushed_meanwhile_does_not_matter),
        TEST(what_is_not_flushed_is_none_of_it),
        TEST(a_flipped_bit_is_found_where_nobody_reads),
        TEST(a_flipped_bit_of_a_key_is_found),
        TEST(a_flipped_bit_of_what_belongs_to_the_node_is_found),
        TEST(a_record_that_was_lost_is_found),
        TEST(a_record_that_came_back_is_found),
        TEST(an_old_record_in_the_place_of_a_new_one_is_found),
        TEST(a_flipped_bit_of_a_key_is_no_missing_record),
        TEST(a_flipped_bit_of_a_branch_is_found_by_scrubs_and_reads),
        TEST(a_wrong_page_header_is_found_before_a_write_uses_it),
        TEST(a_wrong_header_of_a_large_value_is_found),
        TEST(a_compaction_does_not_hide_missing_records),
        TEST(another_version_of_lmdb_is_no_damage),
        TEST(only_a_small_file_is_scrubbed_at_once),
        TEST(a_flush_over_a_damaged_record_tells_it),
        TEST(a_scrub_resumes_from_the_last_flush_after_a_crash),
        TEST(only_an_unfinished_scrub_is_due_at_a_restart),
        TEST(a_scrub_restarts_after_a_flush_by_an_older_version),
        TEST(a_failed_flush_does_not_spoil_the_saved_scrub),
        TEST(a_resumed_scrub_finds_a_record_lost_before_the_restart),
        TEST(a_cold_scrub_is_limited_by_its_page_faults),
        TEST(the_first_scrub_is_within_the_interval),
        TEST(without_an_interval_there_is_none),
        TEST(a_scrub_rests_most_of_the_time_and_comes_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
