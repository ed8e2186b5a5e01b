/* For tools/bench-compare: clients that begin a TLS connection and do no more, so many per second.
 * They show no key and trust anybody, so that nodes refuse them at the port for other nodes.
 *
 * usage: bench-handshakes PORT RATE SECONDS
 *
 * The port is of loopback. Prints how many handshakes per second there were, finished and refused.
 */
#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "base/os/clock.h"

#define CLIENTS 32u /* Each waits for its answers, and all of them together keep the rate. */
#define LIMIT_S 10

static struct sockaddr_in server = {.sin_family = AF_INET};
static SSL_CTX *context;
static uint64_t begin_ns;
static uint64_t end_ns;
static double per_second;
static atomic_ullong n_begun;
static atomic_ullong n_finished;
static atomic_ullong n_refused;

static _Noreturn void stop(const char *what)
{
    (void)fprintf(stderr, "bench-handshakes: %s\n", what);
    exit(EXIT_FAILURE);
}

static void shake_hands(void)
{
    const struct timeval limit = {.tv_sec = LIMIT_S};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    SSL *ssl = SSL_new(context);

    if (fd < 0 || ssl == NULL ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) != 0 ||
        connect(fd, (const struct sockaddr *)&server, sizeof server) != 0 ||
        SSL_set_fd(ssl, fd) != 1) {
        stop(strerror(errno));
    }
    (void)atomic_fetch_add(SSL_connect(ssl) == 1 ? &n_finished : &n_refused, 1);
    SSL_free(ssl);
    (void)close(fd); /* Nothing was sent that has to arrive. */
}

static void *be_client(void *data)
{
    uint64_t due_ns = 0;

    (void)data;
    while (due_ns < end_ns && clock_ns() < end_ns) {
        uint64_t number = atomic_fetch_add(&n_begun, 1);
        uint64_t now_ns = clock_ns();

        due_ns = begin_ns + (uint64_t)((double)number * 1e9 / per_second);
        if (due_ns > now_ns) {
            clock_sleep_ms((due_ns - now_ns) / 1000000 + 1);
        }
        shake_hands();
    }
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_t clients[CLIENTS];
    double seconds;

    if (argc != 4 || atof(argv[2]) <= 0 || atof(argv[3]) <= 0) {
        stop("usage: bench-handshakes PORT RATE SECONDS");
    }
    server.sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10));
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    per_second = atof(argv[2]);
    context = SSL_CTX_new(TLS_client_method());
    begin_ns = clock_ns();
    end_ns = begin_ns + (uint64_t)(atof(argv[3]) * 1e9);
    for (unsigned i = 0; i < CLIENTS; i++) {
        if (context == NULL || pthread_create(&clients[i], NULL, be_client, NULL) != 0) {
            stop("could not start the clients");
        }
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        (void)pthread_join(clients[i], NULL);
    }
    seconds = (double)(clock_ns() - begin_ns) / 1e9;
    (void)printf("%.0f %.0f\n", (double)atomic_load(&n_finished) / seconds,
                 (double)atomic_load(&n_refused) / seconds);
    SSL_CTX_free(context);
    return EXIT_SUCCESS;
}
