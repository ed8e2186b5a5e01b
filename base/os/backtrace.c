/* Only a thread itself can walk its stack, so it does that in a signal handler. The compiler's
 * unwinder is called directly: the C library's backtrace() would load it with dlopen(), and
 * packages and images would not know that they need it. */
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

/* Who moves the stage to ASKED or DONE has written the other fields before. */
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
        stack->n_frames = 0; /* Those were the frames of the signal handler. */
    }
    if (address == 0 || stack->n_frames == BACKTRACE_MOST_FRAMES) {
        return _URC_END_OF_STACK;
    }
    /* A return address is after its call, perhaps in the next line or function. */
    stack->frames[stack->n_frames++] = was_interrupted ? address : address - 1;
    return _URC_NO_REASON;
}

void backtrace_walk(struct backtrace *stack)
{
    struct walk walk = {.stack = stack};

    stack->n_frames = 0;
    (void)_Unwind_Backtrace(on_frame, &walk); /* The frames before an error are good. */
}

static void on_signal(int number)
{
    int saved_errno = errno;
    int asked = ASKED;
    void (*then)(void);

    (void)number;
    if (atomic_load(&trace.stage) != ASKED || !pthread_equal(trace.thread, pthread_self()) ||
        !atomic_compare_exchange_strong(&trace.stage, &asked, WALKING)) {
        return; /* It is late, or from another process. */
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

    backtrace_walk(&trace.stack); /* The first use, which must not be in a handler. */
    CHECK(sigaction(SIGRTMIN, &action, NULL) == 0);
}

/* False if the thread has not walked its stack in time. */
static bool ask(pthread_t thread, void (*then)(void))
{
    int asked = ASKED;

    if (atomic_load(&trace.stage) == WALKING) {
        return false; /* The previous one is still at it. */
    }
    trace.thread = thread;
    trace.then = then;
    atomic_store(&trace.stage, ASKED);
    (void)pthread_kill(thread, SIGRTMIN); /* If it fails, there is no answer. */
    for (unsigned ms = 0; ms < WAIT_MS && atomic_load(&trace.stage) != DONE; ms += POLL_MS) {
        clock_sleep_ms(POLL_MS);
    }
    return !atomic_compare_exchange_strong(&trace.stage, &asked, IDLE) && asked == DONE;
}

/* Returns as snprintf() does. */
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
