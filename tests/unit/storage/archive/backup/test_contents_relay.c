/* A relayed download gives up on a silent node, but not because its own client is slow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/archive/backup/contents_relay.h"
#include "tests/lib/api/stub_server.h"

#define SILENCE_MS 60000U
#define BYTES      100000U /* Several of libcurl's chunks. */
#define ETAG       "ETag: \"7\"\r\n"

static uint64_t now_ms = 1;

uint64_t __wrap_clock_ms(void);

uint64_t __wrap_clock_ms(void)
{
    return now_ms;
}

struct download {
    unsigned n_checks; /* Calls of is_canceled(), which follow each check for silence. */
    uint64_t bytes;
};

static bool never_cancel(void *data)
{
    (void)data;
    return false;
}

/* The first check begins the silence. The second is 1 ms before its limit, and the third at it. */
static bool let_time_pass(void *data)
{
    struct download *download = data;

    now_ms += download->n_checks++ == 0 ? SILENCE_MS - 1 : 1;
    return false;
}

static struct image_range choose_all(void *data, const struct image_label *label)
{
    (void)data;
    return (struct image_range){0, label->bytes};
}

static enum status take_slowly(void *data, struct slice bytes, struct error *error)
{
    struct download *download = data;

    (void)error;
    download->bytes += bytes.size;
    now_ms += SILENCE_MS + 1;
    return STATUS_OK;
}

static enum status relay(const struct stub_step *script, const struct image_receiver *receiver)
{
    struct stub_server *server = stub_server_open(script);
    struct contents_source source = {.id = "n2.full"};
    const struct contents_options options = {.store = NULL};
    struct error error;
    enum status status;

    (void)snprintf(source.api_address, sizeof source.api_address, "%s",
                   stub_server_url(server) + strlen("http://")); /* Cannot be truncated. */
    status = contents_relay(&options, &source, receiver, &error);
    stub_server_close(server);
    return status;
}

static void a_silent_node_is_left_after_a_minute(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct download download = {0};
    const struct image_receiver receiver = {&download, let_time_pass, choose_all, take_slowly};

    (void)state;
    assert_int_equal(relay(script, &receiver), STATUS_TIMEOUT);
    assert_int_equal(download.n_checks, 2);
}

static void a_client_that_does_not_read_is_not_taken_for_a_silent_node(void **state)
{
    static char body[BYTES + 1];
    const struct stub_step script[] = {
        {STUB_ANSWER, 206, ETAG "Content-Range: bytes 0-0/100000\r\n", "x"},
        {STUB_ANSWER, 206, ETAG "Content-Range: bytes 0-99999/100000\r\n", body},
        STUB_LAST};
    struct download download = {0};
    const struct image_receiver receiver = {&download, never_cancel, choose_all, take_slowly};

    (void)state;
    memset(body, 'x', BYTES);
    assert_int_equal(relay(script, &receiver), STATUS_OK);
    assert_int_equal(download.bytes, BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_node_is_left_after_a_minute),
        cmocka_unit_test(a_client_that_does_not_read_is_not_taken_for_a_silent_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
