/* Looking up names: each by itself, and none in the way of another. */
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/net/lookup.h"

#define SILENT      "silent"
#define MANY_SILENT 20u

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t wake = PTHREAD_COND_INITIALIZER;
static bool is_answered; /* The names that begin with SILENT. */
static unsigned n_asked; /* For SILENT itself. */

/* Stands in for the resolver, so that nothing leaves this machine. */
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    struct sockaddr_in *socket;
    struct addrinfo *found;

    (void)port;
    (void)hints;
    (void)pthread_mutex_lock(&mutex);
    n_asked += strcmp(host, SILENT) == 0;
    while (strncmp(host, SILENT, strlen(SILENT)) == 0 && !is_answered) {
        (void)pthread_cond_wait(&wake, &mutex);
    }
    (void)pthread_mutex_unlock(&mutex);
    if (strcmp(host, "unknown") == 0) {
        return EAI_NONAME;
    }
    found = calloc(1, sizeof *found + sizeof *socket);
    if (found == NULL) {
        return EAI_MEMORY;
    }
    socket = (struct sockaddr_in *)(found + 1);
    socket->sin_family = AF_INET;
    socket->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    found->ai_family = AF_INET;
    found->ai_addr = (struct sockaddr *)socket;
    found->ai_addrlen = sizeof *socket;
    *results = found;
    return 0;
}

void freeaddrinfo(struct addrinfo *results)
{
    free(results);
}

struct found {
    enum status status;
    bool is_done;
    char address[LIMIT_ADDRESS_BYTES + 1];
};

static void on_found(void *data, const struct sockaddr_storage *sockets, unsigned n,
                     const struct error *error)
{
    struct found *found = data;

    assert_false(found->is_done);
    found->is_done = true;
    if (n == 0) {
        found->status = error->status;
    } else {
        address_format_socket((const struct sockaddr *)sockets, found->address);
    }
}

static struct lookup *start(uv_loop_t *loop, const char *host, struct found *found)
{
    struct address address = {.port = 7081};
    struct lookup *lookup;

    *found = (struct found){.is_done = false};
    memcpy(address.host, host, strlen(host) + 1);
    assert_int_equal(lookup_start(loop, &address, found, on_found, &lookup, NULL), STATUS_OK);
    assert_false(found->is_done);
    return lookup;
}

static int setup(void **state)
{
    uv_loop_t *loop = calloc(1, sizeof *loop);

    assert_non_null(loop);
    assert_int_equal(uv_loop_init(loop), 0);
    is_answered = false;
    *state = loop;
    return 0;
}

/* Nothing of a lookup is left on the loop, whatever its thread does. */
static int teardown(void **state)
{
    uv_loop_t *loop = *state;

    assert_int_equal(uv_run(loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(loop), 0);
    free(loop);
    return 0;
}

static void answer_all(void)
{
    (void)pthread_mutex_lock(&mutex);
    is_answered = true;
    (void)pthread_cond_broadcast(&wake);
    (void)pthread_mutex_unlock(&mutex);
}

static void a_name_has_its_address_and_the_port(void **state)
{
    struct found found;

    (void)start(*state, "localhost", &found);
    (void)uv_run(*state, UV_RUN_DEFAULT);

    assert_true(found.is_done);
    assert_string_equal(found.address, "127.0.0.1:7081");
}

static void a_name_that_nobody_knows_is_not_found(void **state)
{
    struct found found;

    (void)start(*state, "unknown", &found);
    (void)uv_run(*state, UV_RUN_DEFAULT);

    assert_true(found.is_done);
    assert_int_equal(found.status, STATUS_NOT_FOUND);
}

static void names_that_are_not_answered_hold_up_no_other(void **state)
{
    struct lookup *lookups[MANY_SILENT];
    struct found silent[MANY_SILENT];
    struct found found;

    for (unsigned i = 0; i < MANY_SILENT; i++) {
        char host[32];

        (void)snprintf(host, sizeof host, SILENT "%u", i);
        lookups[i] = start(*state, host, &silent[i]);
    }
    (void)start(*state, "localhost", &found);
    while (!found.is_done) {
        (void)uv_run(*state, UV_RUN_ONCE);
    }

    for (unsigned i = 0; i < MANY_SILENT; i++) {
        assert_false(silent[i].is_done);
        lookup_cancel(lookups[i]);
    }
}

static void who_asks_for_the_same_name_waits_for_the_same_answer(void **state)
{
    struct found found[3];
    struct lookup *second;

    (void)start(*state, SILENT, &found[0]);
    second = start(*state, SILENT, &found[1]);
    (void)start(*state, SILENT, &found[2]);
    lookup_cancel(second);
    answer_all();
    (void)uv_run(*state, UV_RUN_DEFAULT);

    assert_true(found[0].is_done);
    assert_false(found[1].is_done);
    assert_true(found[2].is_done);
    assert_int_equal(n_asked, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_name_has_its_address_and_the_port),
        TEST(a_name_that_nobody_knows_is_not_found),
        TEST(names_that_are_not_answered_hold_up_no_other),
        TEST(who_asks_for_the_same_name_waits_for_the_same_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
