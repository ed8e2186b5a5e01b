#include "tests/lib/base/scratch.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"

#define MEMORY     "/dev/shm"
#define ROOM_BYTES (1ull << 30) /* What several tests at a time need. */
#define MAX_PARENT 32           /* So that the names fit. */
#define MAX_OPEN   16
#define ATTEMPTS   2000 /* 20 s. */

static const char *parent(void)
{
    const char *given = getenv("TMPDIR");
    struct statvfs facts;

    if (given != NULL && strlen(given) <= MAX_PARENT) {
        return given;
    }
    return access(MEMORY, W_OK) == 0 && statvfs(MEMORY, &facts) == 0 &&
                   facts.f_bavail * facts.f_frsize >= ROOM_BYTES
               ? MEMORY
               : "/tmp";
}

static void make_directory(char *path, const char *in, const char *name)
{
    int length = snprintf(path, SCRATCH_BYTES, "%s/holdfast-%s-XXXXXX", in, name);

    CHECK(length < SCRATCH_BYTES);
    CHECK(mkdtemp(path) != NULL);
}

void scratch_directory(char *path, const char *name)
{
    make_directory(path, parent(), name);
}

void scratch_directory_on_disk(char *path, const char *name)
{
    make_directory(path, "/var/tmp", name);
}

int scratch_file(void)
{
    char path[SCRATCH_BYTES];
    int fd;

    (void)snprintf(path, sizeof path, "%s/holdfast-file-XXXXXX", parent()); /* Fits. */
    fd = mkstemp(path);
    CHECK(fd >= 0);
    CHECK(unlink(path) == 0);
    return fd;
}

static int remove_one(const char *path, const struct stat *facts, int type, struct FTW *place)
{
    (void)facts;
    (void)type;
    (void)place;
    return remove(path);
}

void scratch_remove(const char *path)
{
    struct timespec rest = {.tv_nsec = 10000000};

    for (unsigned i = 0; nftw(path, remove_one, MAX_OPEN, FTW_DEPTH | FTW_PHYS) != 0; i++) {
        CHECK(i < ATTEMPTS);
        (void)nanosleep(&rest, NULL);
    }
}
