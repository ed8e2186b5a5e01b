#include "tools/compare/wan/proxy.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define WINDOW_BYTES (8u << 20) /* Limit of bytes in transit per connection and direction. */

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static bool enable(int fd, int level, int option)
{
    return fd >= 0 && setsockopt(fd, level, option, &(int){1}, sizeof(int)) == 0;
}

static void close_socket(int fd)
{
    if (fd >= 0) {
        (void)close(fd); /* The proxy cannot act on a failure to close. */
    }
}

enum status proxy_add(struct proxy *proxy, const struct proxy_route *route, struct error *error)
{
    const struct sockaddr_in address = loopback(route->port);
    enum status status;
    int fd;

    if (proxy->n_listeners == PROXY_LISTENERS) {
        return error_set(error, STATUS_BUSY, "cannot listen on more than %u ports",
                         PROXY_LISTENERS);
    }
    fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (!enable(fd, SOL_SOCKET, SO_REUSEADDR) ||
        bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(fd, SOMAXCONN) != 0) {
        status = error_set(error, STATUS_IO, "could not listen on port %u: %s", route->port,
                           strerror(errno));
        close_socket(fd);
        return status;
    }
    proxy->routes[proxy->n_listeners] = *route;
    proxy->listeners[proxy->n_listeners++] = fd;
    return STATUS_OK;
}

/* --- Delivering --- */

/* Send the due pieces of @end to the socket @fd. Returns false if its send buffer is full. */
static bool forward(struct proxy_end *end, int fd, uint64_t now_ns, uint64_t *wake_ns)
{
    const struct line_piece *piece;

    while ((piece = line_arrived(&end->pieces, now_ns, wake_ns)) != NULL) {
        size_t left = piece->size - end->sent_bytes;
        ssize_t size = left == 0 ? shutdown(fd, SHUT_WR)
                                 : send(fd, piece->data + end->sent_bytes, left, MSG_NOSIGNAL);

        if (size < 0 && errno == EAGAIN) {
            return false;
        }
        if (size >= 0 && (size_t)size < left) {
            end->sent_bytes += (size_t)size;
            return false;
        }
        end->has_ended = end->has_ended || size < 0;
        end->queued_bytes -= piece->size;
        end->sent_bytes = 0;
        line_remove_first(&end->pieces);
    }
    return true;
}

static bool is_finished(const struct proxy_end *end)
{
    return end->has_ended && queue_is_empty(&end->pieces);
}

static void serve_connection(struct proxy_end ends[2], struct pollfd polled[2], uint64_t now_ns,
                             uint64_t *wake_ns)
{
    for (unsigned i = 0; i < 2; i++) {
        struct proxy_end *end = &ends[i];

        if (!forward(end, ends[i ^ 1].fd, now_ns, wake_ns)) {
            polled[i ^ 1].events |= POLLOUT;
        }
        if (!end->has_ended && end->queued_bytes < WINDOW_BYTES &&
            line_is_due(line_room_ns(end->line), now_ns, wake_ns)) {
            polled[i].events |= POLLIN;
        }
    }
    for (unsigned i = 0; i < 2; i++) {
        if (is_finished(&ends[0]) && is_finished(&ends[1])) {
            close_socket(ends[i].fd);
            ends[i].line = NULL;
        } else if (polled[i].events != 0) {
            polled[i].fd = ends[i].fd;
        }
    }
}

unsigned proxy_deliver(struct proxy *proxy, struct pollfd polled[PROXY_POLLED], uint64_t now_ns,
                       uint64_t *wake_ns)
{
    struct pollfd *of_ends = polled + proxy->n_listeners;

    for (unsigned i = 0; i < proxy->n_listeners; i++) {
        polled[i] = (struct pollfd){.fd = proxy->listeners[i], .events = POLLIN};
    }
    for (unsigned i = 0; i < proxy->n_ends; i += 2) {
        of_ends[i] = of_ends[i + 1] = (struct pollfd){.fd = -1};
        if (proxy->ends[i].line != NULL) {
            serve_connection(&proxy->ends[i], &of_ends[i], now_ns, wake_ns);
        }
    }
    return proxy->n_listeners + proxy->n_ends;
}

/* --- Receiving --- */

static void read_end(struct proxy_end *end, uint64_t now_ns)
{
    uint8_t data[LINE_PIECE_BYTES];
    ssize_t result = read(end->fd, data, sizeof data);
    size_t size = result > 0 ? (size_t)result : 0;

    if (result < 0 && errno == EAGAIN) {
        return;
    }
    end->has_ended = size == 0;
    end->queued_bytes += size;
    line_send(end->line, &end->pieces, slice_of(data, size), now_ns);
}

static void open_end(struct proxy_end *end, int fd, struct line *line)
{
    *end = (struct proxy_end){.line = line, .fd = fd};
    queue_init(&end->pieces);
}

/* Accept a connection and connect to the route's target. On failure, close both sockets. */
static void accept_connection(struct proxy *proxy, int listener, const struct proxy_route *route)
{
    const struct sockaddr_in address = loopback(route->target_port);
    int in = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    int out = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    unsigned i = 0;

    while (i < proxy->n_ends && proxy->ends[i].line != NULL) {
        i += 2;
    }
    if (i == PROXY_ENDS || !enable(in, IPPROTO_TCP, TCP_NODELAY) ||
        !enable(out, IPPROTO_TCP, TCP_NODELAY) ||
        (connect(out, (const struct sockaddr *)&address, sizeof address) != 0 &&
         errno != EINPROGRESS)) {
        close_socket(in);
        close_socket(out);
        return;
    }
    open_end(&proxy->ends[i], in, route->forward);
    open_end(&proxy->ends[i + 1], out, route->back);
    if (i == proxy->n_ends) {
        proxy->n_ends += 2;
    }
}

void proxy_receive(struct proxy *proxy, const struct pollfd polled[PROXY_POLLED], uint64_t now_ns)
{
    const struct pollfd *of_ends = polled + proxy->n_listeners;

    for (unsigned i = 0; i < proxy->n_ends; i++) {
        if ((of_ends[i].events & POLLIN) != 0 && (of_ends[i].revents & ~POLLOUT) != 0) {
            read_end(&proxy->ends[i], now_ns);
        }
    }
    for (unsigned i = 0; i < proxy->n_listeners; i++) {
        if (polled[i].revents != 0) {
            accept_connection(proxy, proxy->listeners[i], &proxy->routes[i]);
        }
    }
}
