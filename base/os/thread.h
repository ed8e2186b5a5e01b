/* Starting a thread, and what a thread tells the operating system about itself. */
#ifndef HOLDFAST_BASE_THREAD_H
#define HOLDFAST_BASE_THREAD_H

#include <pthread.h>

#include "base/core/error.h"

/* Run @run(@data) in a new thread, which a message calls "the @name thread". STATUS_IO: a limit of
 * the process does not allow it, and @error says which. */
MUST_USE enum status thread_start(pthread_t *thread, const char *name, void *(*run)(void *),
                                  void *data, struct error *error);

/* How this thread is called by those who look at threads (top, ps, debuggers); at most 15
 * characters. */
void thread_set_name(const char *name);

/* This thread's work can wait: where processors are short, others go first. It goes on all the
 * same, at a tenth of what another thread gets. */
void thread_give_way(void);

/* Sockets that are written to without MSG_NOSIGNAL, by libuv say: the other side going away must
 * not end the process. */
void thread_ignore_broken_pipes(void);

#endif
