/* The call stack of a thread of this process. */
#ifndef HOLDFAST_BASE_BACKTRACE_H
#define HOLDFAST_BASE_BACKTRACE_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#define BACKTRACE_MOST_FRAMES 48u

struct backtrace {
    unsigned n_frames;
    uintptr_t frames[BACKTRACE_MOST_FRAMES]; /* Innermost frame first. */
};

/* Capture the calling thread's stack. In a signal handler, the trace starts at the interrupted
 * instruction. The process's first call initializes the unwinder, so it must not be in a
 * handler. */
void backtrace_walk(struct backtrace *stack);

/* Install the handler for SIGRTMIN. Call it once, before backtrace_of(). */
void backtrace_prepare(void);

/* Interrupt @thread and write its stack to @text, innermost frame first, truncated to @size:
 * "holdfastd+0x4f2a1 libuv.so.1+0xf9d0(uv_run)". addr2line accepts these offsets. If the thread
 * does not respond within two seconds, @text says so.
 *
 * If @then is not NULL, @thread calls it from the signal handler before it resumes.
 *
 * Allocates nothing, so @thread may hold malloc()'s lock. Calls must not overlap. */
void backtrace_of(pthread_t thread, void (*then)(void), char *text, size_t size);

#endif
