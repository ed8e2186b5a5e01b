/* One client sends too much, another one does not notice. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/thread/client_rates.h"
#include "tests/lib/api/api_fixture.h"

#define PER_SECOND 100u
#define SECOND_NS  1000000000ull

static unsigned admitted(struct client_rates *rates, const char *client, unsigned n,
                         uint64_t now_ns)
{
    unsigned n_admitted = 0;

    for (unsigned i = 0; i < n; i++) {
        n_admitted += client_rates_admit(rates, slice_of_string(client), now_ns) == 0;
    }
    return n_admitted;
}

static void each_client_has_its_own_rate(void **state)
{
    struct client_rates *rates = client_rates_new(PER_SECOND);
    uint64_t now_ns = 1000 * SECOND_NS;
    uint64_t wait_ms;

    (void)state;
    assert_null(client_rates_new(0));
    assert_int_equal(admitted(rates, "a", 1000, now_ns), PER_SECOND);
    assert_int_equal(admitted(rates, "b", 10, now_ns), 10);
    wait_ms = client_rates_admit(rates, slice_of_string("a"), now_ns);
    assert_true(wait_ms > 0 && wait_ms <= 1000 / PER_SECOND + 1);
    now_ns += wait_ms * 1000000; /* As it is told. */
    assert_int_equal(client_rates_admit(rates, slice_of_string("a"), now_ns), 0);
    assert_int_equal(admitted(rates, "a", 1000, now_ns + SECOND_NS / 2), PER_SECOND / 2);
    assert_int_equal(admitted(rates, "a", 1000, now_ns + 100 * SECOND_NS), PER_SECOND);
    client_rates_free(rates);
}

static void what_is_beyond_the_rate_is_told_when_to_come_again(void **state)
{
    struct api_fixture *f = *state;

    f->thread.client_rates = client_rates_new(1);
    (void)api_expect(f, "GET", "/v1/whoami", "", NULL, 200, NULL);
    (void)api_expect(f, "GET", NS "/items", "", NULL, 200, NULL);
    api_refuses(f, "GET", NS "/items", "", NULL, "rate-limited", NULL);
    assert_non_null(reply_header(f->last, "Retry-After"));
    (void)api_expect(f, "GET", "/v1/whoami", "", NULL, 200, NULL); /* Free for all. */
    client_rates_free(f->thread.client_rates);
    f->thread.client_rates = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_client_has_its_own_rate),
        cmocka_unit_test_setup_teardown(what_is_beyond_the_rate_is_told_when_to_come_again,
                                        api_setup, api_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
