/* bench-wan emulates a wide-area network on one machine, for tests and benchmarks. It does not need
 * the kernel's netem.
 *
 * Sites are numbered from 1 to 15, and each direction between two sites is a "line" (line.h). The
 * program reads commands from standard input until that ends, and responds to each with "ok NUMBER"
 * or "error TEXT".
 *
 *   tun SITE NAMESPACE        create the device "wan" in a network namespace (router.h)
 *   tcp FROM TO PORT TARGET   forward the loopback PORT at site FROM to TARGET at TO (proxy.h)
 *   line FROM TO DELAY_MS JITTER_MS MBIT_PER_S LOSS_PERCENT
 *                             set one direction; 0 Mbit/s is unlimited
 *   bytes FROM TO             count the bytes that were carried
 *   lost FROM TO              count the packets that were lost, or dropped by a full buffer
 *
 * In the last three commands, site 0 means every site. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "tools/compare/wan/proxy.h"
#include "tools/compare/wan/router.h"

#define LONGEST_WAIT_NS 900000000u

struct network {
    struct line lines[LINE_SITES][LINE_SITES];
    struct router router;
    struct proxy proxy;
};

static bool is_selected(unsigned line, unsigned from, unsigned to)
{
    return (from == 0 || from == line / LINE_SITES) && (to == 0 || to == line % LINE_SITES);
}

static bool set_lines(struct network *network, unsigned from, unsigned to, const char *arguments)
{
    double values[4];

    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the range is checked below.
    if (sscanf(arguments, "%lf %lf %lf %lf", &values[0], &values[1], &values[2], &values[3]) != 4) {
        return false;
    }
    for (unsigned i = 0; i < 4; i++) {
        if (!(values[i] >= 0 && values[i] <= 1e6)) {
            return false;
        }
    }
    for (unsigned i = 0; i < LINE_SITES * LINE_SITES; i++) {
        struct line *line = &network->lines[i / LINE_SITES][i % LINE_SITES];

        if (is_selected(i, from, to)) {
            line->delay_ms = values[0];
            line->jitter_ms = values[1];
            line->mbit_per_s = values[2];
            line->loss_percent = values[3];
        }
    }
    return true;
}

static struct line sum_lines(const struct network *network, unsigned from, unsigned to)
{
    struct line sum = {0};

    for (unsigned i = 0; i < LINE_SITES * LINE_SITES; i++) {
        const struct line *line = &network->lines[i / LINE_SITES][i % LINE_SITES];

        if (is_selected(i, from, to)) {
            sum.carried_bytes += line->carried_bytes;
            sum.lost_packets += line->lost_packets;
        }
    }
    return sum;
}

static enum status execute(struct network *network, const char *command, uint64_t *number,
                           struct error *error)
{
    char word[256];
    unsigned from;
    unsigned to;
    unsigned port;
    unsigned target;
    int used;

    // NOLINTBEGIN(bugprone-unchecked-string-to-number-conversion): nine digits cannot overflow.
    if (sscanf(command, "tun %9u %255s", &from, word) == 2 && from < LINE_SITES) {
        return router_add(&network->router, from, word, error);
    }
    if (sscanf(command, "%255s %9u %9u%n", word, &from, &to, &used) != 3 || from >= LINE_SITES ||
        to >= LINE_SITES) {
        return error_set(error, STATUS_INVALID, "expected a command and sites below %u",
                         LINE_SITES);
    }
    if (strcmp(word, "tcp") == 0 && sscanf(command + used, "%9u %9u", &port, &target) == 2 &&
        port <= UINT16_MAX && target <= UINT16_MAX) {
        const struct proxy_route route = {.port = (uint16_t)port,
                                          .target_port = (uint16_t)target,
                                          .forward = &network->lines[from][to],
                                          .back = &network->lines[to][from]};

        return proxy_add(&network->proxy, &route, error);
    }
    // NOLINTEND(bugprone-unchecked-string-to-number-conversion)
    if (strcmp(word, "bytes") == 0) {
        *number = sum_lines(network, from, to).carried_bytes;
    } else if (strcmp(word, "lost") == 0) {
        *number = sum_lines(network, from, to).lost_packets;
    } else if (strcmp(word, "line") != 0 || !set_lines(network, from, to, command + used)) {
        return error_set(error, STATUS_INVALID, "unknown command, or invalid arguments");
    }
    return STATUS_OK;
}

/* Execute one command. Returns false if standard input has ended, or responding fails. */
static bool serve_command(struct network *network)
{
    char command[512];
    struct error error;
    uint64_t number = 0;

    if (fgets(command, sizeof command, stdin) == NULL) {
        return false;
    }
    if (execute(network, command, &number, &error) != STATUS_OK) {
        return dprintf(STDOUT_FILENO, "error %s\n", error.text) > 0;
    }
    return dprintf(STDOUT_FILENO, "ok %" PRIu64 "\n", number) > 0;
}

static bool serve(struct network *network)
{
    struct pollfd polled[1 + LINE_SITES + PROXY_POLLED];
    struct pollfd *of_router = polled + 1;
    struct pollfd *of_proxy = of_router + LINE_SITES;
    uint64_t now_ns = clock_ns();
    uint64_t wake_ns = now_ns + LONGEST_WAIT_NS;
    struct timespec wait = {0};
    unsigned n_polled;

    polled[0] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    router_deliver(&network->router, of_router, now_ns, &wake_ns);
    n_polled = 1 + LINE_SITES + proxy_deliver(&network->proxy, of_proxy, now_ns, &wake_ns);

    now_ns = clock_ns();
    wait.tv_nsec = wake_ns > now_ns ? (long)(wake_ns - now_ns) : 0;
    CHECK(ppoll(polled, n_polled, &wait, NULL) >= 0 || errno == EINTR);

    now_ns = clock_ns();
    router_receive(&network->router, of_router, now_ns);
    proxy_receive(&network->proxy, of_proxy, now_ns);
    return polled[0].revents == 0 || serve_command(network);
}

int main(void)
{
    static struct network network;

    CHECK(setvbuf(stdin, NULL, _IONBF, 0) == 0); /* ppoll() cannot see buffered commands. */
    srand48((long)clock_ns());
    router_init(&network.router, network.lines);
    while (serve(&network)) {
    }
    return EXIT_SUCCESS;
}
