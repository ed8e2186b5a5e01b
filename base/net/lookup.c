/* 1. lookup_start() joins the pending query (struct question) for the host, or starts a thread.
 * 2. ask(), on that thread, resolves the host, copies the result to each lookup and wakes its loop.
 * 3. on_answer() runs the callback on the loop.
 *
 * If a lookup is cancelled before step 2 finishes, the query continues without it, because a thread
 * that is waiting for a name server cannot be stopped. */
#include "base/net/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/os/thread.h"

struct question {
    struct link link; /* Node in the global list "questions" until the query completes. */
    char host[ADDRESS_HOST_BYTES + 1];
    struct queue lookups;
};

struct lookup {
    struct link link; /* Node in question->lookups until the query completes. */
    struct question *question;
    uv_async_t async;
    void *data;
    lookup_cb cb;
    uint16_t port;
    unsigned n;
    struct sockaddr_storage sockets[LOOKUP_MAX_SOCKETS];
    struct error error;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct queue questions = {{&questions.head, &questions.head}};

static void lock(void)
{
    CHECK(pthread_mutex_lock(&mutex) == 0);
}

static void unlock(void)
{
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

/* --- On the loop's thread --- */

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_answer(uv_async_t *async)
{
    struct lookup *lookup = async->data;

    /* @lookup stays valid during the callback, because on_closed() only runs afterwards. */
    uv_close((uv_handle_t *)async, on_closed);
    lookup->cb(lookup->data, lookup->sockets, lookup->n, &lookup->error);
}

void lookup_cancel(struct lookup *lookup)
{
    lock();
    if (lookup->question != NULL) {
        queue_remove(&lookup->link);
    }
    unlock();
    uv_close((uv_handle_t *)&lookup->async, on_closed);
}

/* --- Queries and their resolver threads --- */

static void fill_in(struct lookup *lookup, int rv, const struct addrinfo *results)
{
    for (; results != NULL && lookup->n < LOOKUP_MAX_SOCKETS; results = results->ai_next) {
        if (results->ai_family == AF_INET || results->ai_family == AF_INET6) {
            struct sockaddr_storage *socket = &lookup->sockets[lookup->n++];

            memcpy(socket, results->ai_addr, results->ai_addrlen);
            address_set_port(socket, lookup->port);
        }
    }
    if (lookup->n == 0) {
        /* on_answer() passes the error to the callback. */
        (void)error_set(&lookup->error, STATUS_NOT_FOUND, "could not look up host \"%s\": %s",
                        lookup->question->host,
                        rv == 0 ? "it has no IP address" : gai_strerror(rv));
    }
}

static void *ask(void *data)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct question *question = data;
    struct addrinfo *results = NULL;
    struct link *link;
    int rv;

    thread_set_name("lookup");
    rv = getaddrinfo(question->host, NULL, &hints, &results);
    results = rv == 0 ? results : NULL;
    lock();
    queue_remove(&question->link);
    while ((link = queue_pop(&question->lookups)) != NULL) {
        struct lookup *lookup = CONTAINER_OF(link, struct lookup, link);

        fill_in(lookup, rv, results);
        lookup->question = NULL;
        /* The handle is still open: lookup_cancel() dequeues under the mutex before closing it. */
        CHECK(uv_async_send(&lookup->async) == 0);
    }
    unlock();
    if (results != NULL) {
        freeaddrinfo(results);
    }
    free(question);
    return NULL;
}

static struct question *find_question(const char *host)
{
    for (struct link *link = queue_first(&questions); link != NULL;
         link = queue_next(&questions, link)) {
        struct question *question = CONTAINER_OF(link, struct question, link);

        if (strcmp(question->host, host) == 0) {
            return question;
        }
    }
    return NULL;
}

/* The caller holds the mutex. Returns NULL if the thread cannot be started. */
static struct question *new_question(const char *host)
{
    struct question *question = memory_new_zeroed(1, sizeof *question);
    pthread_t thread;

    memcpy(question->host, host, strlen(host) + 1);
    queue_init(&question->lookups);
    if (pthread_create(&thread, NULL, ask, question) != 0) {
        free(question);
        return NULL;
    }
    CHECK(pthread_detach(thread) == 0);
    queue_push(&questions, &question->link);
    return question;
}

enum status lookup_start(uv_loop_t *loop, const struct address *address, void *data, lookup_cb cb,
                         struct lookup **lookup, struct error *error)
{
    struct lookup *started = memory_new_zeroed(1, sizeof *started);
    struct question *question;

    if (uv_async_init(loop, &started->async, on_answer) != 0) {
        free(started);
        return error_set(error, STATUS_IO, "could not look up host \"%s\": too many open files",
                         address->host);
    }
    started->async.data = started;
    started->data = data;
    started->cb = cb;
    started->port = address->port;
    lock();
    question = find_question(address->host);
    if (question == NULL) {
        question = new_question(address->host);
    }
    if (question != NULL) {
        started->question = question;
        queue_push(&question->lookups, &started->link);
    }
    unlock();
    if (question == NULL) {
        uv_close((uv_handle_t *)&started->async, on_closed);
        return error_set(error, STATUS_IO, "could not look up host \"%s\": cannot start a thread",
                         address->host);
    }
    *lookup = started;
    return STATUS_OK;
}
