/* The call stack of another thread of this process, as text for the log. */
#ifndef HOLDFAST_BASE_BACKTRACE_H
#define HOLDFAST_BASE_BACKTRACE_H

#include <pthread.h>
#include <stddef.h>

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
