/* A request or an answer for which there is no memory gets 503, and the server continues. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/server_fixture.h"

/* No buffer can grow beyond this size. */
#define MOST_BYTES (1u << 20)

void *__real_realloc(void *old, size_t size);
void *__wrap_realloc(void *old, size_t size);

void *__wrap_realloc(void *old, size_t size)
{
    return size > MOST_BYTES ? NULL : __real_realloc(old, size);
}

/* The body fits into a buffer, but not together with its head. */
static void read_large(struct request *request)
{
    struct response response = {.status = 200, .is_of_read = true};

    memset(buffer_extend(&response.body, MOST_BYTES), 'x', MOST_BYTES);
    request_respond(request, &response);
}

const struct route routes[] = {
    {.pattern = "/echo", .post = {server_echo, RIGHT_FREE}},
    {.pattern = "/large", .get = {read_large, RIGHT_FREE}},
    {.pattern = "/livez", .get = {livez_get, RIGHT_FREE}},
    {.pattern = NULL},
};

static void a_body_without_memory_is_refused(void **state)
{
    static const char mebibyte[MOST_BYTES];
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, "POST /echo HTTP/1.1\r\n" HOST "Content-Length: 1048576\r\n\r\n");
    client_send_bytes(fd, mebibyte, sizeof mebibyte);

    assert_int_equal(client_answer(fd, &answers), 503);
    assert_true(answers_body_has(&answers, "memory"));
    client_close(fd, &answers);
    assert_int_equal(client_ask(server_port(server), LIVEZ), 200);
    server_stop(server);
}

static void an_answer_without_memory_is_refused(void **state)
{
    struct server *server = server_start_plain();

    (void)state;
    assert_int_equal(client_ask(server_port(server), "GET /large HTTP/1.1\r\n" HOST "\r\n"), 503);
    assert_int_equal(client_ask(server_port(server), LIVEZ), 200);
    server_stop(server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_body_without_memory_is_refused, server_reset),
        cmocka_unit_test_setup(an_answer_without_memory_is_refused, server_reset),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* As in the daemon. */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
