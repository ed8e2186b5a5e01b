#include "base/os/usage.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"

#define LINE_BYTES 4200 /* Fits a line of /proc/self/cgroup: a path and its prefix. */

/* --- Memory --- */

uint64_t usage_memory_bytes(void)
{
    static const char *const parts[] = {"RssAnon:", "RssShmem:"};
    FILE *file = fopen("/proc/self/status", "re");
    uint64_t kib = 0;
    char line[256];

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        for (unsigned i = 0; i < sizeof parts / sizeof parts[0]; i++) {
            size_t size = strlen(parts[i]);

            if (strncmp(line, parts[i], size) == 0) {
                kib += strtoull(line + size, NULL, 10);
            }
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* Nothing was written. */
    }
    return kib * 1024;
}

/* Returns the number after @prefix at the start of a line in the file @path. Returns UINT64_MAX
 * if the value is "max", or if the line or the file is missing. */
static uint64_t read_limit(const char *path, const char *prefix)
{
    FILE *file = fopen(path, "re");
    const size_t size = strlen(prefix);
    uint64_t limit = UINT64_MAX;
    char line[128];

    if (file == NULL) {
        return UINT64_MAX;
    }
    while (limit == UINT64_MAX && fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, prefix, size) == 0 && line[size] >= '0' && line[size] <= '9') {
            limit = strtoull(line + size, NULL, 10);
        }
    }
    (void)fclose(file); /* Nothing was written. */
    return limit;
}

struct limit_file {
    const char *name;
    const char *prefix;
};

#define LIMIT_FILES 2
/* memory.high counts too: above it, the kernel throttles the cgroup and reclaims its memory. */
static const struct limit_file version_2[LIMIT_FILES] = {{"memory.max", ""}, {"memory.high", ""}};
/* hierarchical_memory_limit includes parent cgroups that a container cannot see. */
static const struct limit_file version_1[LIMIT_FILES] = {
    {"memory.limit_in_bytes", ""}, {"memory.stat", "hierarchical_memory_limit "}};

/* The lowest memory limit of @group and its ancestors. Missing groups are skipped, because a
 * container may see its own cgroup mounted at @top while @group is still the host's path. */
static uint64_t lowest_limit(const char *top, char *group,
                             const struct limit_file files[LIMIT_FILES])
{
    uint64_t lowest = UINT64_MAX;
    char path[2 * LINE_BYTES];
    char *end;

    for (;;) {
        for (unsigned i = 0; i < LIMIT_FILES; i++) {
            uint64_t limit;

            (void)snprintf(path, sizeof path, "%s%s/%s", top, group,
                           files[i].name); /* A truncated path fails to open. */
            limit = read_limit(path, files[i].prefix);
            lowest = limit < lowest ? limit : lowest;
        }
        end = strrchr(group, '/');
        if (end == NULL) {
            return lowest;
        }
        *end = '\0';
    }
}

/* The memory limit for a line of /proc/self/cgroup: "NUMBER:CONTROLLERS:PATH". CONTROLLERS is
 * empty in cgroup v2. */
static uint64_t limit_of_line(const char *root, char *line)
{
    char *controllers = strchr(line, ':');
    char *group = controllers == NULL ? NULL : strchr(controllers + 1, ':');
    char top[LINE_BYTES];

    if (group == NULL) {
        return UINT64_MAX;
    }
    *group++ = '\0';
    group[strcspn(group, "\n")] = '\0';
    if (controllers[1] == '\0') {
        (void)snprintf(top, sizeof top, "%s/sys/fs/cgroup", root);
        return lowest_limit(top, group, version_2);
    }
    if (strcmp(controllers + 1, "memory") == 0) {
        (void)snprintf(top, sizeof top, "%s/sys/fs/cgroup/memory", root);
        return lowest_limit(top, group, version_1);
    }
    return UINT64_MAX;
}

static uint64_t machine_memory_bytes(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

static uint64_t configured_bytes;

void usage_configure_memory_limit(uint64_t bytes)
{
    configured_bytes = bytes;
}

uint64_t usage_memory_limit_bytes(const char *root)
{
    uint64_t lowest = machine_memory_bytes();
    char line[LINE_BYTES];
    FILE *file;

    if (configured_bytes != 0 && configured_bytes < lowest) {
        lowest = configured_bytes;
    }
    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    file = fopen(line, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        uint64_t limit = limit_of_line(root, line);

        lowest = limit < lowest ? limit : lowest;
    }
    if (file != NULL) {
        (void)fclose(file); /* Nothing was written. */
    }
    return lowest;
}

/* --- CPU time, page faults and file descriptors --- */

uint64_t usage_processor_ns(void)
{
    struct timespec time;

    CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time) == 0);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

uint64_t usage_thread_major_faults(void)
{
    struct rusage usage;

    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_majflt : 0;
}

uint64_t usage_thread_read_bytes(void)
{
    struct rusage usage;

    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_inblock * 512 : 0;
}

unsigned usage_descriptors(void)
{
    DIR *directory = opendir("/proc/self/fd");
    const struct dirent *entry;
    unsigned count = 0;

    /* opendir() itself needs a descriptor. If it fails with EMFILE, all of them are in use. */
    if (directory == NULL) {
        return errno == EMFILE ? (unsigned)sysconf(_SC_OPEN_MAX) : 0;
    }
    while ((entry = readdir(directory)) != NULL) {
        count += entry->d_name[0] != '.' ? 1 : 0;
    }
    (void)closedir(directory); /* Nothing was written. */
    return count - 1;          /* Exclude the directory's own descriptor. */
}
