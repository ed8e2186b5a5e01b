#include "raft/net/arrivals.h"

#include <linux/tcp.h> /* glibc's struct tcp_info lacks tcpi_data_segs_in. */
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>

static ino_t inode_of(int fd)
{
    struct stat file;

    return fstat(fd, &file) == 0 && S_ISSOCK(file.st_mode) ? file.st_ino : 0;
}

void arrivals_watch(struct arrivals *arrivals, int fd)
{
    *arrivals = (struct arrivals){.fd = fd, .inode = inode_of(fd)};
    (void)arrivals_poll(arrivals); /* Set the baseline, so that earlier data is ignored. */
}

static bool is_open(const struct arrivals *arrivals)
{
    return arrivals->inode != 0 && inode_of(arrivals->fd) == arrivals->inode;
}

bool arrivals_poll(struct arrivals *arrivals)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    if (!is_open(arrivals) || getsockopt(arrivals->fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        info.tcpi_data_segs_in == arrivals->n_segments) {
        return false;
    }
    arrivals->n_segments = info.tcpi_data_segs_in;
    return true;
}
