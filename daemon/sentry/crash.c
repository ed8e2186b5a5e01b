/* The handler calls only async-signal-safe functions, and the compiler's unwinder, which takes no
 * lock since glibc 2.35. If the stack is too damaged or too full for the handler, the kernel ends
 * the process, and the next start reports an exit without a reason. */
#include "daemon/sentry/crash.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/os/backtrace.h"
#include "daemon/sentry/line.h"
#include "daemon/sentry/report.h"
#include "daemon/sentry/segments.h"

static struct fatal_signal {
    int number;
    bool recurs; /* The instruction that caused it fails again when the handler returns. */
    const char *name;
    struct sigaction earlier;
} fatal_signals[] = {
    {.number = SIGSEGV, .recurs = true, .name = "SIGSEGV"},
    {.number = SIGILL, .recurs = true, .name = "SIGILL"},
    {.number = SIGFPE, .recurs = true, .name = "SIGFPE"},
    {.number = SIGABRT, .name = "SIGABRT"},
    {.number = SIGTRAP, .name = "SIGTRAP"},
    {.number = SIGSYS, .name = "SIGSYS"},
    {.number = SIGQUIT, .name = "SIGQUIT"},
    {.number = SIGXCPU, .name = "SIGXCPU"},
};

static void add_frame(struct line *line, uintptr_t address)
{
    const struct segment *segment = segments_find(address);

    if (segment == NULL) {
        line_add(line, "?");
        return;
    }
    line_add(line, segment->module);
    line_add(line, "+");
    line_add_hex(line, address - segment->base);
}

/* The innermost frame outside the C library tells causes apart; abort() and memcpy() would not. */
static void add_culprit(struct line *line, const struct backtrace *stack)
{
    for (unsigned i = 0; i < stack->n_frames; i++) {
        const struct segment *segment = segments_find(stack->frames[i]);

        if (segment != NULL && strncmp(segment->module, "libc.", strlen("libc.")) != 0) {
            line_add(line, " at ");
            add_frame(line, stack->frames[i]);
            return;
        }
    }
}

static void report(const struct fatal_signal *fatal, bool is_from_outside)
{
    char message_text[128];
    char frames_text[sizeof((struct report *)NULL)->backtrace];
    struct line message = line_in(message_text, sizeof message_text);
    struct line frames = line_in(frames_text, sizeof frames_text);
    struct backtrace stack;

    backtrace_walk(&stack);
    for (unsigned i = 0; i < stack.n_frames; i++) {
        line_add(&frames, i == 0 ? "" : " ");
        add_frame(&frames, stack.frames[i]);
    }
    line_add(&message, "the process was terminated by ");
    line_add(&message, fatal->name);
    if (is_from_outside) {
        line_add(&message, " (external signal)");
    } else {
        add_culprit(&message, &stack);
    }
    incident_report(INCIDENT_FATAL, "signal", message_text, frames_text);
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    const struct fatal_signal *fatal = fatal_signals;
    bool is_sent = info->si_code <= 0;
    bool is_from_outside =
        number == SIGQUIT || number == SIGXCPU || (is_sent && info->si_pid != getpid());
    int saved_errno = errno;

    (void)context;
    if (is_from_outside && getpid() == 1) {
        return; /* Such a signal does not end the first process of a container. */
    }
    while (fatal->number != number) {
        fatal++;
    }
    report(fatal, is_from_outside);
    (void)sigaction(number, &fatal->earlier, NULL); /* It worked for this signal before. */
    if (is_sent || !fatal->recurs) {
        (void)raise(number); /* It is delivered when the handler returns. */
    }
    errno = saved_errno;
}

void crash_catch(void)
{
    const struct sigaction action = {.sa_sigaction = on_signal,
                                     .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART};
    struct backtrace ignored;

    backtrace_walk(&ignored);
    for (size_t i = 0; i < sizeof fatal_signals / sizeof fatal_signals[0]; i++) {
        struct fatal_signal *fatal = &fatal_signals[i];

        CHECK(sigaction(fatal->number, NULL, &fatal->earlier) == 0);
        if (fatal->earlier.sa_handler != SIG_IGN) {
            CHECK(sigaction(fatal->number, &action, NULL) == 0);
        }
    }
}
