/* Loaded into a daemon by LD_PRELOAD: it is killed right before its Nth step, of which
 * HOLDFAST_TEST_STEP has the number. A step is what lets the next start find something else: a
 * directory that is made, a file that is renamed or synced. Data is not counted, as that goes on
 * for ever. */
#include <dlfcn.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static atomic_ulong *n_steps; /* Shared with children, in which the command line works. */

__attribute__((constructor)) static void share_steps(void)
{
    n_steps =
        mmap(NULL, sizeof *n_steps, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (n_steps == MAP_FAILED) {
        abort();
    }
}

static void *step(const char *name)
{
    const char *last = getenv("HOLDFAST_TEST_STEP");

    if (last == NULL) {
        abort(); /* A test that kills nobody must not pass. */
    }
    if (atomic_fetch_add(n_steps, 1) + 1 == strtoul(last, NULL, 10)) {
        (void)kill(getpid(), SIGKILL);
        (void)pause();
    }
    return dlsym(RTLD_NEXT, name);
}

int mkdir(const char *path, mode_t mode)
{
    int (*next)(const char *, mode_t);

    *(void **)&next = step("mkdir");
    return next(path, mode);
}

int rename(const char *from, const char *to)
{
    int (*next)(const char *, const char *);

    *(void **)&next = step("rename");
    return next(from, to);
}

int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    int (*next)(int, const char *, int, const char *);

    *(void **)&next = step("renameat");
    return next(from_fd, from, to_fd, to);
}

int fsync(int fd)
{
    int (*next)(int);

    *(void **)&next = step("fsync");
    return next(fd);
}
