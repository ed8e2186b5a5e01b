#include "base/os/thread.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/shortage.h"

#define NAME_BYTES 16 /* Of Linux, with NUL. */
/* Each step is a factor of about 1.25 in the share of a processor. */
#define NICE_STEPS 10

enum status thread_start(pthread_t *thread, const char *name, void *(*run)(void *), void *data,
                         struct error *error)
{
    int rv = pthread_create(thread, NULL, run, data);

    if (rv != 0) {
        return error_set(error, STATUS_IO, "could not start the %s thread: %s", name,
                         rv == EAGAIN ? shortage_of_threads().text : strerror(rv));
    }
    return STATUS_OK;
}

void thread_set_name(const char *name)
{
    CHECK(strlen(name) < NAME_BYTES);
    (void)pthread_setname_np(pthread_self(), name); /* It works without. */
}

/* Linux keeps it for each thread, whatever POSIX says. */
void thread_give_way(void)
{
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE_STEPS); /* It works without. */
}

void thread_ignore_broken_pipes(void)
{
    sigset_t pipe;

    CHECK(sigemptyset(&pipe) == 0);
    CHECK(sigaddset(&pipe, SIGPIPE) == 0);
    CHECK(pthread_sigmask(SIG_BLOCK, &pipe, NULL) == 0);
}
