#include "base/os/mapped_page.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static uint64_t take_hex(const char **text)
{
    static const char digits[] = "0123456789abcdef";
    uint64_t number = 0;

    for (; **text != '\0' && strchr(digits, **text) != NULL; (*text)++) {
        number = number * 16 + (uint64_t)(strchr(digits, **text) - digits);
    }
    return number;
}

/* A line of /proc/self/maps is "FROM-TO MODE OFFSET DEVICE INODE PATH". */
static bool take_line(const char *line, uintptr_t address, struct mapped_page *page)
{
    const char *path = strchr(line, '/');
    const uint64_t from = take_hex(&line);
    struct stat facts;
    uint64_t to;

    if (path == NULL) {
        return false;
    }
    line++;
    to = take_hex(&line);
    if (address < from || address >= to) {
        return false;
    }
    line += strlen(" rwxp ");
    page->path = path;
    page->offset = take_hex(&line) + (address - from);
    page->is_beyond_end = stat(path, &facts) == 0 && page->offset >= (uint64_t)facts.st_size;
    return true;
}

bool mapped_page_find(const void *address, struct mapped_page *page)
{
    static char line[PATH_MAX + 128];
    const int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    char piece[1024];
    size_t length = 0;
    bool is_found = false;
    ssize_t got;

    if (fd < 0) {
        return false;
    }
    while (!is_found && (got = read(fd, piece, sizeof piece)) > 0) {
        for (ssize_t i = 0; i < got && !is_found; i++) {
            if (piece[i] == '\n') {
                line[length] = '\0';
                length = 0;
                is_found = take_line(line, (uintptr_t)address, page);
            } else if (length < sizeof line - 1) {
                line[length++] = piece[i];
            }
        }
    }
    (void)close(fd); /* Nothing was written. */
    return is_found;
}
