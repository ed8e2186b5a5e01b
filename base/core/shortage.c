#include "base/core/shortage.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/incident.h"

/* Maximum size of a thread's stack, including its guard page. */
#define STACK_BYTES (9u << 20)
/* Columns of /proc/self/statm; see proc(5). */
#define STATM_SIZE 0u
#define STATM_DATA 5u

static shortage_report_cb report;

uint64_t shortage_limit(int resource)
{
    struct rlimit limit;

    CHECK(getrlimit((unsigned)resource, &limit) == 0); /* glibc takes an unsigned enum. */
    return limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX : limit.rlim_cur;
}

/* Returns 0 if /proc/self/statm cannot be read. */
static uint64_t read_statm_bytes(unsigned column)
{
    char text[256] = "";
    char *at = text;
    uint64_t pages = 0;
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return 0;
    }
    if (read(fd, text, sizeof text - 1) > 0) {
        for (unsigned i = 0; i <= column; i++) {
            pages = strtoull(at, &at, 10);
        }
    }
    (void)close(fd); /* Nothing was written. */
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

static uint64_t room_bytes(uint64_t limit_bytes, unsigned column)
{
    uint64_t used = read_statm_bytes(column);

    return limit_bytes > used ? limit_bytes - used : 0;
}

/* Find the memory rlimit with the least headroom. If that headroom is below @wanted_bytes,
 * describe the limit in @shortage. */
static void blame_memory_limit(struct shortage *shortage, uint64_t wanted_bytes)
{
    uint64_t addresses = shortage_limit(RLIMIT_AS);
    uint64_t data = shortage_limit(RLIMIT_DATA);
    uint64_t address_room = room_bytes(addresses, STATM_SIZE);
    uint64_t data_room = room_bytes(data, STATM_DATA);
    bool is_data = data_room < address_room;
    uint64_t limit = is_data ? data : addresses;

    if (limit == UINT64_MAX || (is_data ? data_room : address_room) >= wanted_bytes) {
        return;
    }
    (void)snprintf(shortage->text, sizeof shortage->text,
                   "this process is limited to %llu MiB of %s; raise the limit (%s)",
                   (unsigned long long)(limit >> 20), is_data ? "data memory" : "virtual memory",
                   is_data ? "ulimit -d, LimitDATA" : "ulimit -v, LimitAS"); /* Never truncated. */
}

struct shortage shortage_of_memory(void)
{
    struct shortage shortage = {"the operating system refused to allocate more memory"};

    /* Name the tightest limit whatever its headroom: memory may have been freed meanwhile. */
    blame_memory_limit(&shortage, UINT64_MAX);
    return shortage;
}

struct shortage shortage_of_threads(void)
{
    struct shortage shortage = {"this process has reached its thread limit; raise the limit "
                                "(ulimit -u, TasksMax, or pids.max of its cgroup)"};

    blame_memory_limit(&shortage, STACK_BYTES);
    return shortage;
}

void shortage_report_to(shortage_report_cb cb)
{
    report = cb;
}

void shortage_exit(const char *failure)
{
    struct shortage cause = shortage_of_memory();

    incident_report(INCIDENT_FATAL, "memory", cause.text, NULL);
    if (report != NULL) {
        report(failure, cause.text);
    } else {
        (void)fprintf(stderr, "%s: %s\n", failure, cause.text); /* Nowhere to report a failure. */
    }
    _exit(EXIT_FAILURE);
}
