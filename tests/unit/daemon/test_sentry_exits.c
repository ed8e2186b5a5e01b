/* The reasons for abnormal exits: how they are found, and the file that keeps them. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "daemon/sentry/crash.h"
#include "daemon/sentry/exit_file.h"
#include "daemon/sentry/redact.h"
#include "daemon/sentry/segments.h"
#include "tests/lib/base/scratch.h"

#define EARLIER_HANDLER_STATUS 42

static char directory[SCRATCH_BYTES];
static struct exit_file file;
static struct report earlier[EXIT_FILE_SLOTS];

static int setup(void **state)
{
    (void)state;
    scratch_directory(directory, "exits");
    assert_int_equal(exit_file_open(&file, directory, earlier, NULL), STATUS_OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    exit_file_close(&file);
    scratch_remove(directory);
    return 0;
}

static void restart(void)
{
    exit_file_close(&file);
    assert_int_equal(exit_file_open(&file, directory, earlier, NULL), STATUS_OK);
}

static void exit_because(const char *message)
{
    struct report report;

    report_init(&report, true, "exit", message, NULL);
    report_make_id(report.id);
    assert_true(exit_file_write(&file, file.own_slot, &report));
    restart();
}

/* --- The file --- */

static void the_largest_report_is_read_back(void **state)
{
    char text[EXIT_FILE_SLOT_BYTES] = "";
    struct report report;

    (void)state;
    memset(text, 'x', sizeof text - 1);
    text[1] = '\n';
    report_init(&report, true, text, text, text);
    report_make_id(report.id);
    report.time_ms = 1900000000123;

    assert_true(exit_file_write(&file, file.own_slot, &report));
    assert_true(exit_file_sync(&file));
    restart();

    assert_true(report_has_same_cause(&earlier[0], &report));
    assert_string_equal(earlier[0].id, report.id);
    assert_string_equal(earlier[0].backtrace, report.backtrace);
    assert_int_equal(earlier[0].time_ms, report.time_ms);
    assert_int_equal(file.own_slot, 1);
}

static void the_first_format_stays_readable_and_damaged_slots_are_free(void **state)
{
    static const char slot[] = "1\n0123456789abcdef0123456789abcdef\n0x3e8\n0.1\nexit\nwhy\n\n";

    (void)state;
    for (size_t size = 0; size <= strlen(slot); size++) {
        assert_int_equal(pwrite(file.fd, slot, size, 0), size);
        restart();
        assert_int_equal(earlier[0].count, size == strlen(slot));
    }
    assert_string_equal(earlier[0].version, "0.1");
    assert_string_equal(earlier[0].message, "why");
    assert_int_equal(earlier[0].time_ms, 1000);

    assert_int_equal(pwrite(file.fd, "\"", 1, 5), 1);
    restart();
    assert_int_equal(earlier[0].count, 0);
}

static void a_full_file_gives_up_repeats_before_other_causes(void **state)
{
    (void)state;
    exit_because("first");
    for (unsigned i = 1; i < EXIT_FILE_SLOTS - 1; i++) {
        exit_because("again");
    }
    assert_false(file.has_evicted);
    exit_because("other");
    assert_true(file.has_evicted);
    exit_because("again");

    assert_string_equal(earlier[0].message, "first");
    assert_string_equal(earlier[EXIT_FILE_SLOTS - 1].message, "other");
    assert_int_equal(earlier[file.own_slot].count, 0);
    assert_int_equal(lseek(file.fd, 0, SEEK_END), EXIT_FILE_SLOTS * EXIT_FILE_SLOT_BYTES);
}

static void one_process_has_the_file_at_a_time(void **state)
{
    struct exit_file second;

    (void)state;
    assert_int_equal(exit_file_open(&second, directory, earlier, NULL), STATUS_BUSY);
}

/* --- Crashes --- */

static void on_incident(enum incident_kind kind, const char *subject, const char *message,
                        const char *backtrace)
{
    static struct report report;

    if (kind == INCIDENT_FATAL && report.count == 0) {
        report_init(&report, true, subject, message, backtrace);
        memset(report.id, '0', REPORT_ID_BYTES);
        CHECK(exit_file_write(&file, 0, &report));
    }
}

static void on_earlier_signal(int number)
{
    (void)number;
    _exit(EARLIER_HANDLER_STATUS);
}

/* Run @crash in a child, and return its status. earlier[0] is its report. */
static int run(void (*crash)(void), void (*earlier_handler)(int))
{
    static const struct incident_observer observer = {redact_format, on_incident};
    pid_t child = fork();
    int status = 0;

    assert_true(child >= 0);
    if (child == 0) {
        CHECK(prctl(PR_SET_DUMPABLE, 0) == 0);
        CHECK(signal(SIGSEGV, earlier_handler) != SIG_ERR);
        segments_load();
        incident_observe(&observer);
        crash_catch();
        crash();
        _exit(EXIT_SUCCESS);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    restart();
    assert_int_equal(earlier[0].count, 1);
    return status;
}

static volatile char *forbidden_page(void)
{
    return mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

static void fault_here(void)
{
    forbidden_page()[0] = 1;
}

static void fault_there(void)
{
    forbidden_page()[1] = 2;
}

static void fail_a_check(void)
{
    errno = 0;
    CHECK(file.fd < 0);
}

static void run_out_of_memory(void)
{
    errno = ENOMEM;
    CHECK(file.fd < 0);
}

static void faults_are_told_apart_by_their_place(void **state)
{
    int status = run(fault_here, SIG_DFL);
    struct report first = earlier[0];

    (void)state;
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
    assert_non_null(strstr(first.message, "SIGSEGV at holdfastd+0x"));
    assert_non_null(strstr(first.backtrace, " holdfastd+0x"));

    (void)run(fault_here, SIG_DFL);
    assert_true(report_has_same_cause(&first, &earlier[0]));
    (void)run(fault_there, SIG_DFL);
    assert_false(report_has_same_cause(&first, &earlier[0]));
}

/* As that of a sanitizer. */
static void an_earlier_handler_still_gets_the_signal(void **state)
{
    int status = run(fault_here, on_earlier_signal);

    (void)state;
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == EARLIER_HANDLER_STATUS);
}

static void an_abort_is_reported(void **state)
{
    int status = run(abort, SIG_DFL);

    (void)state;
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_non_null(strstr(earlier[0].message, "SIGABRT at "));
}

static void a_failed_check_is_reported_with_its_fact(void **state)
{
    int status = run(fail_a_check, SIG_DFL);

    (void)state;
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_string_equal(earlier[0].subject, "check");
    assert_non_null(strstr(earlier[0].message, "assertion failed: file.fd < 0"));
}

static void a_shortage_of_memory_is_reported(void **state)
{
    int status = run(run_out_of_memory, SIG_DFL);

    (void)state;
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == EXIT_FAILURE);
    assert_string_equal(earlier[0].subject, "memory");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_largest_report_is_read_back),
        TEST(the_first_format_stays_readable_and_damaged_slots_are_free),
        TEST(a_full_file_gives_up_repeats_before_other_causes),
        TEST(one_process_has_the_file_at_a_time),
        TEST(faults_are_told_apart_by_their_place),
        TEST(an_earlier_handler_still_gets_the_signal),
        TEST(an_abort_is_reported),
        TEST(a_failed_check_is_reported_with_its_fact),
        TEST(a_shortage_of_memory_is_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
