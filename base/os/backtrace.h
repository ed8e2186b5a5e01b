/* The call stack of a thread of this process. */
#ifndef HOLDFAST_BASE_BACKTRACE_H
#define HOLDFAST_BASE_BACKTRACE_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#define BACKTRACE_MOST_FRAMES 48u

struct backtrace {
    unsigned n_frames;
    uintptr_t frames[BACKTRACE_MOST_FRAMES]; /* The innermost first. */
};

/* The stack of the calling thread. In a signal handler, it begins at the interrupted instruction.
 * The first call of a process must not be in a handler, as the unwinder initializes itself then. */
void backtrace_walk(struct backtrace *stack);

/* Once, before backtrace_of(). It takes the signal SIGRTMIN. */
void backtrace_prepare(void);

/* Interrupt @thread, and write where it is to @text, innermost frame first, as far as there is
 * room: "holdfastd+0x4f2a1 libuv.so.1+0xf9d0(uv_run)". addr2line takes these offsets. Without an
 * answer from the thread within two seconds, @text says so.
 *
 * Then the thread calls @then, unless that is NULL, in a signal handler; and it continues.
 *
 * Allocates nothing, so @thread may hold the lock of malloc(). One call at a time. */
void backtrace_of(pthread_t thread, void (*then)(void), char *text, size_t size);

#endif
