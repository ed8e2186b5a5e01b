/* What a start does with a damaged data directory. Running nodes are in
 * tests/faults/platform/test_repair. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "raft/log/promise.h"
#include "raft/repair/repair.h"
#include "raft/repair/set_aside.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/fault.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/scratch.h"

#define NOW_MS UINT64_C(1800000000000)

struct fixture {
    char directory[SCRATCH_BYTES];
    struct identity identity;
    struct identity_cluster cluster;
    struct repair_options options;
    struct repair repair;
    struct error error;
};

static uint64_t free_bytes;

enum status fake_files_space(const char *path, struct files_space *space,
                             struct error *error) __asm__("__wrap_files_space");

enum status fake_files_space(const char *path, struct files_space *space, struct error *error)
{
    (void)path;
    (void)error;
    *space = (struct files_space){.total_bytes = UINT64_MAX, .free_bytes = free_bytes};
    return STATUS_OK;
}

static bool can_set_times = true;
static bool exits_before_setting_times;

int real_futimens(int fd, const struct timespec times[2]) __asm__("__real_futimens");
int fake_futimens(int fd, const struct timespec times[2]) __asm__("__wrap_futimens");

int fake_futimens(int fd, const struct timespec times[2])
{
    if (exits_before_setting_times) {
        _exit(0);
    }
    if (!can_set_times) {
        errno = ENOSYS;
        return -1;
    }
    return real_futimens(fd, times);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    free_bytes = REPAIR_FREE_BYTES;
    scratch_directory(f->directory, "set-aside");
    f->options = (struct repair_options){.directory = f->directory, .name = "n1", .is_on = true};
    f->identity = (struct identity){.stage = IDENTITY_MEMBER,
                                    .cluster_id = "0b0ff1ce-0000-4000-8000-000000000001",
                                    .id = 1,
                                    .name = "n1",
                                    .n_members = 1,
                                    .members = {{1, "n1", "h:1", "h:2"}}};
    f->cluster = (struct identity_cluster){.level = FEATURE_LEVEL_REPAIR,
                                           .n_members = 3,
                                           .members = {
                                               {{1, "n1", "h:1", "h:2"}, NODE_ROLE_VOTER, "1.0"},
                                               {{2, "n2", "h:3", "h:4"}, NODE_ROLE_VOTER, "1.0"},
                                               {{3, "n3", "h:5", "h:6"}, NODE_ROLE_VOTER, "1.0"},
                                           }};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    scratch_remove(f->directory);
    free(f);
    return 0;
}

static const char *path_of(const struct fixture *f, const char *name)
{
    static char path[SCRATCH_BYTES + 32];

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    return path;
}

static void store(struct fixture *f)
{
    struct identity_directory *directory;
    struct identity found;

    assert_int_equal(identity_open(f->directory, "n1", &directory, &found, &f->error), STATUS_OK);
    if (found.stage == IDENTITY_EMPTY) {
        assert_int_equal(identity_store(directory, &f->identity, &f->error), STATUS_OK);
    }
    assert_int_equal(identity_store_cluster(directory, &f->cluster, &f->error), STATUS_OK);
    identity_close(directory);
}

static void shell(const struct fixture *f, const char *command)
{
    if (!process_run("/dev/null", "cd %s && %s", f->directory, command)) {
        fail_msg("\"%s\" fails", command);
    }
}

static void mark(struct fixture *f, const char *name, enum data_part part)
{
    assert_int_equal(identity_write_mark(f->directory, name, "a cause", part, NULL), STATUS_OK);
}

/* A new directory whose @part is damaged. Only a damaged state has data.mdb, which is never opened.
 */
static void make(struct fixture *f, enum data_part part)
{
    struct promises *promises;

    shell(f, "rm -rf ./* && mkdir raft state journal archive");
    store(f);
    shell(f, "touch raft/metadata1 raft/seen raft/reached raft/open-1 journal/1 archive/1");
    shell(f, part == DATA_PART_LOG ? "touch state/other" : "echo old >state/data.mdb");
    assert_int_equal(promises_open(path_of(f, "raft"), &promises, NULL), STATUS_OK);
    assert_int_equal(promises_keep(promises, &(struct promise){.term = 3}, NULL), STATUS_OK);
    promises_close(promises);
    mark(f, IDENTITY_DAMAGED, part);
}

static void start(struct fixture *f)
{
    assert_int_equal(repair_prepare(&f->options, &f->repair, &f->error), STATUS_OK);
}

static void expect_moved(struct fixture *f, enum data_part part)
{
    assert_true(f->repair.is_unfinished);
    assert_int_equal(f->repair.damage.part, part);
    assert_string_equal(f->repair.damage.reason, "a cause");
    shell(f, "ls identity archive/1 raft/promise raft/metadata1 raft/seen set-aside/damaged && "
             "! ls damaged && ! ls set-aside.new");
    shell(f, part == DATA_PART_LOG
                 ? "ls set-aside/raft/open-1 set-aside/raft/reached state/other journal/1 && "
                   "! ls raft/open-1 && grep -x part=log doubt"
                 : "grep old set-aside/state/data.mdb && ls set-aside/journal/1 raft/open-1 && "
                   "! ls state/data.mdb && ! ls doubt");
}

static void expect_unmoved(struct fixture *f)
{
    assert_false(f->repair.is_unfinished);
    shell(f,
          "ls damaged identity raft/open-1 raft/reached journal/1 state/* && ! ls -d set-aside*");
}

static void expect_refusal(struct fixture *f, const char *words)
{
    assert_false(repair_is_next(&f->options, NULL, &f->error));
    if (strstr(f->error.text, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", f->error.text, words);
    }
    start(f);
    expect_unmoved(f);
}

static void expect_repair(struct fixture *f, enum data_part part)
{
    make(f, part);
    assert_true(repair_is_next(&f->options, NULL, &f->error));
    start(f);
    expect_moved(f, part);
}

static void a_log_needs_a_majority_and_a_state_one_other_member(void **state)
{
    struct fixture *f = *state;

    expect_repair(f, DATA_PART_LOG);
    f->cluster.members[2].role = NODE_ROLE_STANDBY;
    make(f, DATA_PART_LOG);
    expect_refusal(f, "not a majority");
    f->cluster.n_members = 2;
    expect_repair(f, DATA_PART_STATE);
    f->cluster.n_members = 1;
    make(f, DATA_PART_STATE);
    expect_refusal(f, "the only member");
}

static void a_log_needs_its_promise(void **state)
{
    struct fixture *f = *state;

    make(f, DATA_PART_LOG);
    shell(f, "tr '\\3' '\\2' <raft/promise >changed && mv changed raft/promise");
    expect_refusal(f, "raft/promise");
    shell(f, "rm raft/promise");
    expect_refusal(f, "raft/promise");
}

static void other_cases_are_left_to_a_person(void **state)
{
    struct fixture *f = *state;

    make(f, DATA_PART_NONE);
    expect_refusal(f, "not known to be in its state or its log");
    make(f, DATA_PART_STATE);
    free_bytes--;
    expect_refusal(f, "less than 96 MiB");
    free_bytes++;
    shell(f, "ln -s . received");
    expect_refusal(f, "a link");
    mark(f, IDENTITY_DIVERGED, DATA_PART_NONE);
    expect_refusal(f, "it has diverged");
    f->options.is_on = false;
    expect_refusal(f, "--repair is off");
    f->options.is_on = true;
    f->cluster.level = FEATURE_LEVEL_REPAIR - 1;
    make(f, DATA_PART_STATE);
    expect_refusal(f, "feature level 6");
    f->cluster.level = FEATURE_LEVEL + 1;
    make(f, DATA_PART_STATE);
    expect_refusal(f, "later version");
}

static void a_second_damage_keeps_both_copies(void **state)
{
    struct fixture *f = *state;

    expect_repair(f, DATA_PART_STATE);
    shell(f, "mkdir state && echo new >state/data.mdb");
    mark(f, IDENTITY_DAMAGED, DATA_PART_STATE);
    assert_false(repair_is_next(&f->options, NULL, &f->error));
    assert_non_null(strstr(f->error.text, "set-aside/"));
    for (unsigned is_on = 0; is_on < 2; is_on++) {
        f->options.is_on = is_on;
        start(f);
        shell(f, "grep old set-aside/state/data.mdb && grep new state/data.mdb && ls damaged");
    }
}

static bool is_due(struct fixture *f, uint64_t time_ms)
{
    struct set_aside aside;

    assert_int_equal(set_aside_read(f->options.directory, &aside, NULL), STATUS_OK);
    return set_aside_is_due(&aside, time_ms);
}

static void only_what_was_replaced_expires(void **state)
{
    struct fixture *f = *state;
    struct set_aside aside;

    expect_repair(f, DATA_PART_STATE);
    assert_false(is_due(f, 2 * NOW_MS));
    assert_int_equal(set_aside_read(f->options.directory, &aside, NULL), STATUS_OK);
    assert_int_equal(set_aside_note_replaced(f->options.directory, &aside, NOW_MS, NULL),
                     STATUS_OK);
    assert_false(is_due(f, NOW_MS + SET_ASIDE_KEEP_MS - 1));
    assert_true(is_due(f, NOW_MS + SET_ASIDE_KEEP_MS));
    shell(f, "touch -d @1 set-aside/replaced");
    start(f); /* It does not know cluster time yet. */
    assert_true(f->repair.damage.is_set && !f->repair.is_unfinished);
    assert_int_equal(set_aside_remove(f->options.directory, NULL), STATUS_OK);
    start(f);
    shell(f, "! ls -d set-aside*");
    assert_false(f->repair.damage.is_set);
}

static void nothing_expires_by_the_time_of_this_machine(void **state)
{
    struct fixture *f = *state;
    struct set_aside aside;

    expect_repair(f, DATA_PART_STATE);
    assert_int_equal(set_aside_read(f->options.directory, &aside, NULL), STATUS_OK);
    can_set_times = false;
    assert_int_not_equal(set_aside_note_replaced(f->options.directory, &aside, NOW_MS, &f->error),
                         STATUS_OK);
    can_set_times = true;
    assert_non_null(strstr(f->error.text, "set-aside/ stays until you delete it"));
    assert_false(is_due(f, 2 * NOW_MS));
}

static void a_crash_leaves_no_marker_with_the_time_of_this_machine(void **state)
{
    struct fixture *f = *state;
    struct set_aside aside;
    int exit_status;
    pid_t child;

    expect_repair(f, DATA_PART_STATE);
    assert_int_equal(set_aside_read(f->directory, &aside, NULL), STATUS_OK);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        exits_before_setting_times = true;
        _exit(set_aside_note_replaced(f->directory, &aside, NOW_MS, NULL) == STATUS_OK ? 1 : 2);
    }
    assert_int_equal(waitpid(child, &exit_status, 0), child);
    assert_int_equal(exit_status, 0);
    assert_false(is_due(f, 2 * NOW_MS));

    assert_int_equal(set_aside_note_replaced(f->directory, &aside, NOW_MS, NULL), STATUS_OK);
    assert_false(is_due(f, NOW_MS + SET_ASIDE_KEEP_MS - 1));
    assert_true(is_due(f, NOW_MS + SET_ASIDE_KEEP_MS));
}

/* True if the @nth system call has failed. */
static bool start_with_fault(struct fixture *f, unsigned nth)
{
    enum status status;
    bool has_struck;

    fault_arm(nth, EIO);
    status = repair_prepare(&f->options, &f->repair, &f->error);
    has_struck = fault_disarm();
    assert_true(status == STATUS_OK || (has_struck && status == STATUS_IO));
    return has_struck;
}

static void an_interrupted_move_continues(void **state)
{
    struct fixture *f = *state;

    for (enum data_part part = DATA_PART_STATE; part <= DATA_PART_LOG; part++) {
        unsigned nth = 0;
        bool has_struck;

        do {
            make(f, part);
            has_struck = start_with_fault(f, ++nth);
            start(f);
            expect_moved(f, part);
        } while (has_struck);
        assert_true(nth > 20);
    }
}

static void repair_off_brings_a_state_back_from_any_step(void **state)
{
    struct fixture *f = *state;
    unsigned nth = 0;
    bool has_struck;

    do {
        make(f, DATA_PART_STATE);
        f->options.is_on = true;
        has_struck = start_with_fault(f, ++nth);
        f->options.is_on = false;
        has_struck = start_with_fault(f, nth) || has_struck;
        start(f);
        expect_unmoved(f);
        shell(f, "grep old state/data.mdb");
    } while (has_struck);
}

static void a_log_never_returns(void **state)
{
    struct fixture *f = *state;

    expect_repair(f, DATA_PART_LOG);
    f->options.is_on = false;
    start(f);
    expect_moved(f, DATA_PART_LOG);
}

static void a_repair_of_release_5_is_taken_back_until_it_has_an_identity(void **state)
{
    static const char *const stages[] = {
        "mkdir set-aside.new && mv journal set-aside.new",
        "mkdir set-aside.new && mv journal state raft identity set-aside.new",
        "mkdir set-aside && mv journal state raft identity damaged set-aside && mkdir raft state",
    };
    struct fixture *f = *state;

    f->cluster.level = FEATURE_LEVEL_DAMAGE;
    for (size_t i = 0; i < sizeof stages / sizeof stages[0]; i++) {
        make(f, DATA_PART_NONE);
        shell(f, stages[i]);
        shell(f, "touch read-errors");
        start(f);
        expect_unmoved(f);
        shell(f, "grep old state/data.mdb && ! ls read-errors");
    }
    shell(f, stages[2]);
    store(f);
    start(f);
    assert_true(f->repair.is_unfinished);
    shell(f, "grep old set-aside/state/data.mdb && touch -d @1800000000 set-aside/ready");
    assert_true(is_due(f, NOW_MS + SET_ASIDE_KEEP_MS));
}

static void data_goes_for_space_only_when_its_replacement_arrives(void **state)
{
    struct plan_progress progress = {
        .stage = SET_ASIDE_WAITING, .part = DATA_PART_STATE, .needs_space = true, .is_due = true};

    (void)state;
    assert_int_equal(plan_cleanup(&progress), PLAN_KEEP);
    progress.is_arriving = true;
    assert_int_equal(plan_cleanup(&progress), PLAN_DELETE_DATA);
    progress.part = DATA_PART_LOG;
    assert_int_equal(plan_cleanup(&progress), PLAN_KEEP);
    progress.is_whole = true;
    assert_int_equal(plan_cleanup(&progress), PLAN_NOTE_REPLACED);
    progress.stage = SET_ASIDE_FOREIGN;
    assert_int_equal(plan_cleanup(&progress), PLAN_KEEP);
}

static void no_flipped_bit_changes_what_the_identity_says(void **state)
{
    struct fixture *f = *state;
    struct fixture *intact = calloc(1, sizeof *intact);
    uint8_t byte;
    int fd;

    store(f);
    assert_int_equal(identity_read(f->directory, &intact->identity, &intact->cluster, NULL),
                     STATUS_OK);
    fd = open(path_of(f, "identity"), O_RDWR | O_CLOEXEC);
    for (off_t bit = 0; pread(fd, &byte, 1, bit / 8) == 1; bit++) {
        const uint8_t flipped = byte ^ (uint8_t)(1U << bit % 8);
        enum status status;

        assert_int_equal(pwrite(fd, &flipped, 1, bit / 8), 1);
        status = identity_read(f->directory, &f->identity, &f->cluster, NULL);
        assert_int_equal(pwrite(fd, &byte, 1, bit / 8), 1);
        if (status != STATUS_CORRUPT) {
            assert_int_equal(status, STATUS_OK);
            assert_memory_equal(&f->identity, &intact->identity, sizeof f->identity);
            assert_memory_equal(&f->cluster, &intact->cluster, sizeof f->cluster);
        }
    }
    assert_int_equal(close(fd), 0);
    free(intact);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_log_needs_a_majority_and_a_state_one_other_member),
        TEST(a_log_needs_its_promise),
        TEST(other_cases_are_left_to_a_person),
        TEST(a_second_damage_keeps_both_copies),
        TEST(only_what_was_replaced_expires),
        TEST(nothing_expires_by_the_time_of_this_machine),
        TEST(a_crash_leaves_no_marker_with_the_time_of_this_machine),
        TEST(an_interrupted_move_continues),
        TEST(repair_off_brings_a_state_back_from_any_step),
        TEST(a_log_never_returns),
        TEST(a_repair_of_release_5_is_taken_back_until_it_has_an_identity),
        TEST(data_goes_for_space_only_when_its_replacement_arrives),
        TEST(no_flipped_bit_changes_what_the_identity_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
