#include "tools/backup/apart.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/mapped_page.h"
#include "storage/kv/store.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum ending { ENDING_UNKNOWN, ENDING_RETURNED, ENDING_DAMAGE, ENDING_READ_ERROR };

/* The child's outcome. Stored in memory shared by both processes, and followed there by a copy
 * of apart->result. */
struct report {
    volatile sig_atomic_t ending;
    enum status status;
    struct error error;
};

static const int passed_on[] = {SIGINT, SIGTERM, SIGHUP};

/* Global because the signal handlers need them. */
static struct report *report;
static volatile sig_atomic_t child;

/* --- Child process --- */

static void on_crash(int number, siginfo_t *info, void *context)
{
    struct mapped_page page;

    (void)context;
    if (number == SIGBUS && info->si_code > 0 && mapped_page_find(info->si_addr, &page)) {
        report->ending = page.is_beyond_end ? ENDING_DAMAGE : ENDING_READ_ERROR;
        _exit(0);
    }
    if (store_is_following_pages() && (info->si_code > 0 || info->si_pid == getpid())) {
        report->ending = ENDING_DAMAGE;
        _exit(0);
    }
    /* Any other crash is a bug, so die of the signal. SA_RESETHAND has restored its default
     * action. */
    (void)raise(number);
}

static _Noreturn void run_child(const struct apart *apart, pid_t parent, const sigset_t *mask)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGFPE, SIGABRT};
    const struct sigaction action = {.sa_sigaction = on_crash,
                                     .sa_flags = (int)(SA_SIGINFO | SA_RESETHAND)};

    CHECK(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0);
    if (getppid() != parent) {
        _exit(1);
    }
    for (size_t i = 0; i < COUNT(crashes); i++) {
        CHECK(sigaction(crashes[i], &action, NULL) == 0);
    }
    CHECK(sigprocmask(SIG_SETMASK, mask, NULL) == 0);
    report->status = apart->run(apart->data, &report->error);
    memcpy(report + 1, apart->result, apart->result_bytes);
    report->ending = ENDING_RETURNED;
    /* _exit() does not flush stdio. A failure here loses only messages, and cannot be reported. */
    (void)fflush(NULL);
    _exit(0);
}

/* --- Parent process --- */

static void pass_on(int number)
{
    (void)kill(child, number); /* Fails only if the child has already exited. */
}

/* Forward signals to the child until it exits. Returns the wait status from waitpid(). */
static int wait_for_child(const sigset_t *mask)
{
    const struct sigaction action = {.sa_handler = pass_on};
    struct sigaction before[COUNT(passed_on)];
    int result = 0;

    for (size_t i = 0; i < COUNT(passed_on); i++) {
        CHECK(sigaction(passed_on[i], &action, &before[i]) == 0);
    }
    CHECK(sigprocmask(SIG_SETMASK, mask, NULL) == 0);
    while (waitpid(child, &result, 0) < 0 && errno == EINTR) {
    }
    for (size_t i = 0; i < COUNT(passed_on); i++) {
        CHECK(sigaction(passed_on[i], &before[i], NULL) == 0);
    }
    return result;
}

static enum status read_report(struct apart *apart, int result, struct error *error)
{
    switch ((enum ending)report->ending) {
    case ENDING_RETURNED:
        memcpy(apart->result, report + 1, apart->result_bytes);
        *error = report->error;
        return report->status;
    case ENDING_DAMAGE:
        apart->has_crashed = true;
        return error_set(error, STATUS_CORRUPT,
                         "the state in \"%s\" is damaged: reading one of its pages crashed",
                         apart->directory);
    case ENDING_READ_ERROR:
        return error_set(error, STATUS_IO,
                         "could not read a page of a file in \"%s\": check the disk",
                         apart->directory);
    case ENDING_UNKNOWN:
        break;
    }
    if (WIFSIGNALED(result)) {
        (void)signal(WTERMSIG(result), SIG_DFL); /* Fails only for SIGKILL. */
        (void)raise(WTERMSIG(result));
    }
    return error_set(error, STATUS_IO, "the process that worked on \"%s\" ended unexpectedly",
                     apart->directory);
}

enum status apart_run(struct apart *apart, struct error *error)
{
    const size_t size = sizeof *report + apart->result_bytes;
    const pid_t parent = getpid();
    enum status status;
    sigset_t blocked;
    sigset_t mask;

    apart->has_crashed = false;
    report = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (report == MAP_FAILED) {
        return error_set(error, STATUS_BUSY, "could not allocate memory: %s", strerror(errno));
    }
    CHECK(sigemptyset(&blocked) == 0);
    for (size_t i = 0; i < COUNT(passed_on); i++) {
        CHECK(sigaddset(&blocked, passed_on[i]) == 0);
    }
    /* Flush before fork(), or both processes would write the buffered output. */
    (void)fflush(NULL);
    CHECK(sigprocmask(SIG_BLOCK, &blocked, &mask) == 0);
    child = fork();
    if (child == 0) {
        run_child(apart, parent, &mask);
    }
    if (child > 0) {
        status = read_report(apart, wait_for_child(&mask), error);
    } else {
        status = error_set(error, STATUS_BUSY, "could not start a process: %s", strerror(errno));
        CHECK(sigprocmask(SIG_SETMASK, &mask, NULL) == 0);
    }
    (void)munmap(report, size); /* Cannot fail: the range is valid. */
    return status;
}
