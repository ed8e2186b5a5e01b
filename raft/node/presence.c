#include "raft/node/presence.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/log.h"

#define MAX_FILES 8u

struct watched {
    char *path;
    unsigned number;
    int fd;
    bool has_links; /* The file system reports a link count for this file. */
};

struct presence {
    unsigned n;
    struct watched files[MAX_FILES];
};

static bool has_links(int fd)
{
    struct stat facts;

    return fstat(fd, &facts) != 0 || facts.st_nlink > 0;
}

struct presence *presence_open(const char *const paths[])
{
    struct presence *opened = memory_new_zeroed(1, sizeof *opened);

    for (unsigned i = 0; paths[i] != NULL && opened->n < MAX_FILES; i++) {
        int fd = open(paths[i], O_PATH | O_CLOEXEC);

        if (fd < 0) {
            log_warn("node", "could not watch \"{path}%s\": %s", paths[i], strerror(errno));
            continue;
        }
        opened->files[opened->n++] = (struct watched){.path = memory_copy_string(paths[i]),
                                                      .number = i,
                                                      .fd = fd,
                                                      .has_links = has_links(fd)};
    }
    return opened;
}

/* True if the file was deleted or replaced; an I/O error does not count. Both checks are needed:
 * the path misses a replaced file, and the link count misses a file that NFS renamed on unlink. */
static bool is_gone(const struct watched *file)
{
    return (access(file->path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) ||
           (file->has_links && !has_links(file->fd));
}

enum status presence_check(const struct presence *presence, unsigned *number, struct error *error)
{
    for (unsigned i = 0; i < presence->n; i++) {
        if (is_gone(&presence->files[i])) {
            *number = presence->files[i].number;
            return error_set(error, STATUS_NOT_FOUND,
                             "\"%s\" was removed while this node was running, so data that the "
                             "node has acknowledged is lost: if the data directory was moved, move "
                             "it back; otherwise remove this member from the cluster, and run "
                             "\"holdfast member rejoin\" on the node",
                             presence->files[i].path);
        }
    }
    return STATUS_OK;
}

void presence_close(struct presence *presence)
{
    if (presence == NULL) {
        return;
    }
    for (unsigned i = 0; i < presence->n; i++) {
        free(presence->files[i].path);
        (void)close(presence->files[i].fd); /* O_PATH descriptor: nothing was written. */
    }
    free(presence);
}
