/* For tools/bench-compare: how long a message takes from a client of one server to a client of
 * another one. What is sent is up to the caller, so any protocol will do that is text.
 *
 * usage: bench-delivery PORT MESSAGE PORT SUBSCRIPTION TIMES
 *
 * Both ports are of loopback. The subscription is sent once. Then, every 10 ms, the message is sent
 * with a new number in place of each "########", and the time until the subscriber gets that number
 * is printed in milliseconds. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/core/buffer.h"
#include "base/os/clock.h"

#define PLACE    "########"
#define PAUSE_MS 10
#define LIMIT_MS 10000
#define READ     65536u

static _Noreturn void stop(const char *what)
{
    (void)fprintf(stderr, "bench-delivery: %s%s%s\n", what, errno == 0 ? "" : ": ",
                  errno == 0 ? "" : strerror(errno));
    exit(EXIT_FAILURE);
}

static int connect_to(const char *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int yes = 1;

    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0) {
        stop("could not connect");
    }
    return fd;
}

static void send_text(int fd, const char *text)
{
    size_t size = strlen(text);

    if (send(fd, text, size, MSG_NOSIGNAL) != (ssize_t)size) {
        stop("could not send");
    }
}

/* Append what there is to @bytes, after waiting for it. */
static void receive(int fd, struct buffer *bytes)
{
    struct pollfd polled = {.fd = fd, .events = POLLIN};
    ssize_t got;

    if (poll(&polled, 1, LIMIT_MS) != 1) {
        stop("no data received within 10 s");
    }
    got = recv(fd, buffer_reserve(bytes, READ), READ, 0);
    if (got <= 0) {
        stop("the server closed the connection");
    }
    bytes->size += (size_t)got;
}

/* The answers to messages, which nobody needs but for their errors. */
static void drop_answers(int fd)
{
    static char bytes[READ];
    ssize_t got = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);

    if (got == 0 || (got < 0 && errno != EAGAIN)) {
        stop("the server closed the connection");
    }
}

static void put_number(char *message, const char *pattern, unsigned number)
{
    char digits[sizeof PLACE];

    (void)snprintf(digits, sizeof digits, "%08u", number % 100000000);
    for (const char *at = strstr(pattern, PLACE); at != NULL; at = strstr(at + 1, PLACE)) {
        memcpy(message + (at - pattern), digits, sizeof digits - 1);
    }
}

static double deliver(int sender, const char *message, int receiver, const char *number)
{
    struct buffer bytes = BUFFER_EMPTY;
    uint64_t begin = clock_ns();
    uint64_t end;

    send_text(sender, message);
    do {
        receive(receiver, &bytes);
        end = clock_ns();
    } while (memmem(bytes.data, bytes.size, number, strlen(number)) == NULL);
    buffer_close(&bytes);
    return (double)(end - begin) / 1e6;
}

int main(int argc, char **argv)
{
    struct buffer greeting = BUFFER_EMPTY;
    unsigned base = (unsigned)(clock_wall_ms() / 1000 * 1000); /* No number of an earlier run. */
    char number[sizeof PLACE];
    char *message;
    int receiver;
    int sender;

    if (argc != 6 || strstr(argv[2], PLACE) == NULL) {
        errno = 0;
        stop("usage: bench-delivery PORT MESSAGE PORT SUBSCRIPTION TIMES");
    }
    sender = connect_to(argv[1]);
    receiver = connect_to(argv[3]);
    send_text(receiver, argv[4]);
    receive(receiver, &greeting); /* It is subscribed. */
    buffer_close(&greeting);
    message = strdup(argv[2]);
    for (unsigned i = 0; i < strtoul(argv[5], NULL, 10); i++) {
        clock_sleep_ms(PAUSE_MS);
        put_number(message, argv[2], base + i);
        put_number(number, PLACE, base + i);
        number[sizeof number - 1] = '\0';
        (void)printf("%.3f\n", deliver(sender, message, receiver, number));
        drop_answers(sender);
    }
    free(message);
    return EXIT_SUCCESS;
}
