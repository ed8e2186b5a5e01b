/* A thread can only walk its own stack, so the target thread does that in a signal handler. The
 * compiler's unwinder is called directly: the C library's backtrace() would load it with dlopen(),
 * which would hide the dependency from packages and container images. */
#include "base/os/backtrace.h"

#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unwind.h>

#include "base/core/check.h"
#include "base/os/clock.h"

#define WAIT_MS 2000u
#define POLL_MS 5u

enum stage { IDLE, ASKED, WALKING, DONE };

/* The other fields must be written before @stage is set to ASKED or DONE. */
static struct {
    atomic_int stage;
    pthread_t thread;
    void (*then)(void);
    struct backtrace stack;
} trace;

struct walk {
    struct backtrace *stack;
    bool is_past_handler;
};

static _Unwind_Reason_Code on_frame(struct _Unwind_Context *context, void *data)
{
    struct walk *walk = data;
    struct backtrace *stack = walk->stack;
    int was_interrupted = 0;
    uintptr_t address = _Unwind_GetIPInfo(context, &was_interrupted);

    if (was_interrupted && !walk->is_past_handler) {
        walk->is_past_handler = true;
        stack->n_frames = 0; /* Discard the frames of the signal handler itself. */
    }
    if (address == 0 || stack->n_frames == BACKTRACE_MOST_FRAMES) {
        return _URC_END_OF_STACK;
    }
    /* A return address may belong to the next line or function, so step back into the call. */
    stack->frames[stack->n_frames++] = was_interrupted ? address : address - 1;
    return _URC_NO_REASON;
}

void backtrace_walk(struct backtrace *stack)
{
    struct walk walk = {.stack = stack};

    stack->n_frames = 0;
    (void)_Unwind_Backtrace(on_frame, &walk); /* Frames found before an error are valid. */
}

static void on_signal(int number)
{
    int saved_errno = errno;
    int asked = ASKED;
    void (*then)(void);

    (void)number;
    if (atomic_load(&trace.stage) != ASKED || !pthread_equal(trace.thread, pthread_self()) ||
        !atomic_compare_exchange_strong(&trace.stage, &asked, WALKING)) {
        return; /* The request has timed out, or another process sent the signal. */
    }
    then = trace.then;
    backtrace_walk(&trace.stack);
    atomic_store(&trace.stage, DONE);
    if (then != NULL) {
        then();
    }
    errno = saved_errno;
}

void backtrace_prepare(void)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

    backtrace_walk(&trace.stack); /* Initialize the unwinder outside of a signal handler. */
    CHECK(sigaction(SIGRTMIN, &action, NULL) == 0);
}

/* Signal @thread to walk its stack. Returns false if it does not finish within WAIT_MS. */
static bool ask(pthread_t thread, void (*then)(void))
{
    int asked = ASKED;

    if (atomic_load(&trace.stage) == WALKING) {
        return false; /* The thread of the previous request is still walking its stack. */
    }
    trace.thread = thread;
    trace.then = then;
    atomic_store(&trace.stage, ASKED);
    (void)pthread_kill(thread, SIGRTMIN); /* If this fails, the wait below times out. */
    for (unsigned ms = 0; ms < WAIT_MS && atomic_load(&trace.stage) != DONE; ms += POLL_MS) {
        clock_sleep_ms(POLL_MS);
    }
    return !atomic_compare_exchange_strong(&trace.stage, &asked, IDLE) && asked == DONE;
}

/* Returns the untruncated length, like snprintf(). */
static int format_frame(uintptr_t address, char *text, size_t size)
{
    struct link_map *module;
    const char *slash;
    Dl_info info;

    if (dladdr1((void *)address, &info, (void **)&module, RTLD_DL_LINKMAP) == 0) {
        return snprintf(text, size, "%#zx", (size_t)address);
    }
    slash = strrchr(info.dli_fname, '/');
    return snprintf(text, size, info.dli_sname == NULL ? "%s+%#zx" : "%s+%#zx(%s)",
                    slash == NULL ? info.dli_fname : slash + 1, (size_t)(address - module->l_addr),
                    info.dli_sname);
}

void backtrace_of(pthread_t thread, void (*then)(void), char *text, size_t size)
{
    size_t used = 0;

    CHECK(size > 0);
    if (!ask(thread, then)) {
        (void)snprintf(text, size, "unavailable, because the thread did not respond to a signal");
        return;
    }
    text[0] = '\0';
    for (unsigned i = 0; i < trace.stack.n_frames && used + 1 < size; i++) {
        if (i > 0) {
            text[used++] = ' ';
        }
        used += (size_t)format_frame(trace.stack.frames[i], text + used, size - used);
    }
}
