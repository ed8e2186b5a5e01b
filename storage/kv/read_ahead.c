#include "storage/kv/read_ahead.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/os/log.h"

struct read_ahead read_ahead_of(const void *place)
{
    struct read_ahead found = {.page_bytes = (size_t)sysconf(_SC_PAGESIZE)};
    FILE *maps = fopen("/proc/self/maps", "re");
    char line[512];

    while (maps != NULL && found.map == NULL && fgets(line, sizeof line, maps) != NULL) {
        void *begin;
        void *end;

        /* fgets() may split a long line. That is harmless: the remainder fails this pattern. */
        if (sscanf(line, "%p-%p ", &begin, &end) == 2 && place >= begin && place < end) {
            found.map = begin;
            found.size = (size_t)((char *)end - (char *)begin);
        }
    }
    if (maps != NULL) {
        (void)fclose(maps); /* The file was only read. */
    }
    return found;
}

/* Turn read-ahead off or on. Returns true if the setting has changed. */
static bool advise(struct read_ahead *read_ahead, bool is_off)
{
    if (read_ahead->map == NULL || is_off == read_ahead->is_off) {
        return false;
    }
    read_ahead->is_off = is_off;
    if (madvise(read_ahead->map, read_ahead->size, is_off ? MADV_RANDOM : MADV_NORMAL) != 0) {
        log_warn("store", "could not set the read-ahead advice for the state file: %s",
                 strerror(errno));
        return false;
    }
    return true;
}

void read_ahead_disable(struct read_ahead *read_ahead)
{
    (void)advise(read_ahead, true); /* advise() logs any failure. */
}

void read_ahead_adjust(struct read_ahead *read_ahead, uint64_t file_bytes, uint64_t memory_bytes)
{
    /* Leave a third of the memory for other files and the process itself. */
    bool is_off = memory_bytes != 0 && file_bytes > memory_bytes / 3 * 2;

    if (!advise(read_ahead, is_off)) {
        return;
    }
    log_info("store", "%s state_bytes=%" PRIu64 " memory_bytes=%" PRIu64,
             is_off ? "the state may not fit in memory: rarely used data will be read from disk"
                    : "the state fits in memory",
             file_bytes, memory_bytes);
}
