/* One piece at a time goes each way: a side that does not read holds up the other one, as it would
 * without this. */
#include "tests/lib/api/secure_client.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "tests/lib/base/patience.h"

#define PIECE_BYTES 16384

struct cover {
    SSL *ssl;
    int inner;
    int outer;
    /* What the other side has not taken yet, */
    uint8_t sealing[PIECE_BYTES];
    size_t to_seal;
    uint8_t opened[PIECE_BYTES];
    size_t to_give;
    /* and who has said that it was all. */
    bool inner_ended;
    bool outer_ended;
    short outer_wants; /* POLLOUT: it takes no more at the moment. */
};

static void trust(SSL_CTX *context, struct slice ca)
{
    BIO *bio = BIO_new_mem_buf(ca.data, (int)ca.size);
    X509 *certificate;

    while ((certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL) {
        CHECK(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate) == 1);
        X509_free(certificate);
    }
    BIO_free(bio);
    ERR_clear_error();
}

static SSL *new_ssl(int fd, const struct secure_client_options *options)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl;

    trust(context, options->ca);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    if (options->version != 0) {
        CHECK(SSL_CTX_set_min_proto_version(context, options->version) == 1);
        CHECK(SSL_CTX_set_max_proto_version(context, options->version) == 1);
    }
    ssl = SSL_new(context);
    SSL_CTX_free(context); /* @ssl holds it. */
    if (options->name != NULL) {
        CHECK(SSL_set_tlsext_host_name(ssl, options->name) == 1);
        CHECK(X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl), options->name, 0) == 1);
    } else {
        CHECK(X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), options->address) == 1);
    }
    CHECK(SSL_set_fd(ssl, fd) == 1);
    return ssl;
}

/* False: the connection is broken. */
static bool may_go_on(struct cover *cover, int result)
{
    int why = SSL_get_error(cover->ssl, result);

    if (why == SSL_ERROR_WANT_WRITE) {
        cover->outer_wants = POLLOUT;
    }
    if (why == SSL_ERROR_ZERO_RETURN) {
        cover->outer_ended = true;
        (void)shutdown(cover->inner, SHUT_WR);
    }
    return why == SSL_ERROR_WANT_WRITE || why == SSL_ERROR_WANT_READ ||
           why == SSL_ERROR_ZERO_RETURN;
}

static bool send_sealed(struct cover *cover)
{
    size_t written;
    int result;

    ERR_clear_error();
    if (cover->to_seal == 0) {
        return true;
    }
    result = SSL_write_ex(cover->ssl, cover->sealing, cover->to_seal, &written);
    if (result == 1) {
        cover->to_seal = 0;
        return true;
    }
    return may_go_on(cover, result);
}

static bool receive_sealed(struct cover *cover)
{
    int result;

    ERR_clear_error();
    if (cover->to_give > 0 || cover->outer_ended) {
        return true;
    }
    result = SSL_read_ex(cover->ssl, cover->opened, PIECE_BYTES, &cover->to_give);
    return result == 1 || may_go_on(cover, result);
}

static bool read_inner(struct cover *cover)
{
    ssize_t got;

    if (cover->to_seal > 0 || cover->inner_ended) {
        return true;
    }
    got = recv(cover->inner, cover->sealing, PIECE_BYTES, MSG_DONTWAIT);
    if (got > 0) {
        cover->to_seal = (size_t)got;
    } else if (got == 0) {
        cover->inner_ended = true;
        (void)SSL_shutdown(cover->ssl);
        (void)shutdown(cover->outer, SHUT_WR);
    }
    return got >= 0 || errno == EAGAIN || errno == EINTR;
}

static bool write_inner(struct cover *cover)
{
    ssize_t sent;

    if (cover->to_give == 0) {
        return true;
    }
    sent = send(cover->inner, cover->opened, cover->to_give, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) {
        cover->to_give -= (size_t)sent;
        memmove(cover->opened, cover->opened + sent, cover->to_give);
    }
    return sent >= 0 || errno == EAGAIN || errno == EINTR;
}

/* False: one side has closed its end altogether. */
static bool wait_for_more(struct cover *cover)
{
    struct pollfd fds[2] = {{.fd = cover->inner}, {.fd = cover->outer}};

    if (cover->to_seal == 0 && !cover->inner_ended) {
        fds[0].events |= POLLIN;
    }
    if (cover->to_give > 0) {
        fds[0].events |= POLLOUT;
    } else if (!cover->outer_ended) {
        fds[1].events |= POLLIN;
    }
    fds[1].events = (short)(fds[1].events | cover->outer_wants);
    cover->outer_wants = 0;
    if (poll(fds, 2, -1) < 0) {
        return errno == EINTR;
    }
    return (fds[0].revents & (POLLHUP | POLLERR)) == 0 || (fds[0].revents & POLLIN) != 0;
}

static atomic_uint n_threads;

static void *run(void *data)
{
    struct cover *cover = data;

    if (SSL_connect(cover->ssl) == 1) {
        CHECK(fcntl(cover->outer, F_SETFL, O_NONBLOCK) == 0);
        while (read_inner(cover) && send_sealed(cover) && receive_sealed(cover) &&
               write_inner(cover) && !(cover->inner_ended && cover->outer_ended) &&
               (SSL_pending(cover->ssl) > 0 || wait_for_more(cover))) {
        }
    }
    SSL_free(cover->ssl);
    (void)close(cover->outer);
    (void)close(cover->inner);
    free(cover);
    OPENSSL_thread_stop();
    atomic_fetch_sub(&n_threads, 1);
    return NULL;
}

static bool have_threads_ended(void *data)
{
    (void)data;
    return atomic_load(&n_threads) == 0;
}

/* What a thread still has when the process ends would be taken for a leak. */
static void wait_for_threads(void)
{
    (void)await_condition(have_threads_ended, NULL); /* A test that failed may have left one. */
}

static void wait_at_the_end(void)
{
    CHECK(atexit(wait_for_threads) == 0);
}

int secure_client(int fd, const struct secure_client_options *options)
{
    struct cover *cover = memory_new_zeroed(1, sizeof *cover);
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const int room_bytes = 65536; /* Or the system gives more, the faster this side reads. */
    pthread_t thread;
    int ends[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    CHECK(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room_bytes, sizeof room_bytes) == 0);
    cover->ssl = new_ssl(fd, options);
    cover->outer = fd;
    cover->inner = ends[1];
    CHECK(pthread_once(&once, wait_at_the_end) == 0);
    atomic_fetch_add(&n_threads, 1);
    CHECK(pthread_create(&thread, NULL, run, cover) == 0);
    CHECK(pthread_detach(thread) == 0);
    return ends[0];
}
