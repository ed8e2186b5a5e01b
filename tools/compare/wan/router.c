#include "tools/compare/wan/router.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define HEADER_BYTES 20 /* Size of an IPv4 header, which ends with the destination address. */
#define BURST        64 /* Packets read from one device before serving the next. */

void router_init(struct router *router, struct line lines[LINE_SITES][LINE_SITES])
{
    router->lines = lines;
    for (unsigned from = 0; from < LINE_SITES; from++) {
        router->devices[from] = -1;
        for (unsigned to = 0; to < LINE_SITES; to++) {
            queue_init(&router->packets[from][to]);
        }
    }
}

/* Report errno, and close @fd unless it is negative. */
static enum status fail(int fd, const char *action, const char *path, struct error *error)
{
    enum status status =
        error_set(error, STATUS_IO, "could not %s %s: %s", action, path, strerror(errno));

    if (fd >= 0) {
        (void)close(fd); /* Nothing was written. */
    }
    return status;
}

static enum status create_device(const char *path, int *device, struct error *error)
{
    struct ifreq request = {.ifr_name = "wan", .ifr_flags = IFF_TUN | IFF_NO_PI};
    int fd = open(path, O_RDONLY);

    if (fd < 0 || setns(fd, CLONE_NEWNET) != 0) {
        return fail(fd, "enter the namespace", path, error);
    }
    (void)close(fd); /* Nothing was written. */
    fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0) {
        return fail(fd, "create a TUN device in", path, error);
    }
    *device = fd;
    return STATUS_OK;
}

enum status router_add(struct router *router, unsigned site, const char *path, struct error *error)
{
    static const char own_path[] = "/proc/self/ns/net";
    int own = open(own_path, O_RDONLY);
    enum status status;

    /* Check first that returning to our own namespace is permitted. */
    if (own < 0 || setns(own, CLONE_NEWNET) != 0) {
        return fail(own, "enter the namespace", own_path, error);
    }
    status = create_device(path, &router->devices[site], error);
    CHECK(setns(own, CLONE_NEWNET) == 0);
    (void)close(own); /* Nothing was written. */
    return status;
}

void router_deliver(struct router *router, struct pollfd polled[LINE_SITES], uint64_t now_ns,
                    uint64_t *wake_ns)
{
    for (unsigned to = 0; to < LINE_SITES; to++) {
        polled[to] = (struct pollfd){.fd = router->devices[to], .events = POLLIN};
        for (unsigned from = 0; from < LINE_SITES && router->devices[to] >= 0; from++) {
            struct line *line = &router->lines[from][to];
            struct queue *packets = &router->packets[from][to];
            const struct line_piece *packet;

            while ((packet = line_arrived(packets, now_ns, wake_ns)) != NULL) {
                /* Loss is decided on arrival, so cutting a line also drops packets in transit. */
                if (100 * drand48() < line->loss_percent ||
                    write(router->devices[to], packet->data, packet->size) < 0) {
                    line->lost_packets++;
                }
                line_remove_first(packets);
            }
        }
    }
}

static void route(struct router *router, unsigned from, struct slice packet, uint64_t now_ns)
{
    unsigned to = packet.data[HEADER_BYTES - 1];
    struct line *line;

    if (packet.data[0] >> 4 != 4 || to >= LINE_SITES || router->devices[to] < 0) {
        return;
    }
    line = &router->lines[from][to];
    if (line_room_ns(line) > now_ns) {
        line->lost_packets++;
        return;
    }
    line_send(line, &router->packets[from][to], packet, now_ns);
}

void router_receive(struct router *router, const struct pollfd polled[LINE_SITES], uint64_t now_ns)
{
    uint8_t packet[LINE_PIECE_BYTES];

    for (unsigned from = 0; from < LINE_SITES; from++) {
        for (unsigned i = 0; i < BURST && polled[from].revents != 0; i++) {
            ssize_t size = read(router->devices[from], packet, sizeof packet);

            if (size < HEADER_BYTES) {
                break;
            }
            route(router, from, slice_of(packet, (size_t)size), now_ns);
        }
    }
}
