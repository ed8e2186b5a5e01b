/* Erasures as clients see them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

static void a_user_with_unusual_letters_is_erased_and_watched(void **state)
{
    struct api_fixture *f = *state;
    char location[128];

    (void)api_expect(f, "PUT", NS "/items/k?user_id=a%2Fb%20%C3%A4%25", "", "1", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/users/a%2Fb%20%C3%A4%25", "Idempotency-Key: k\r\n", NULL,
                     202, "\"purged_at\":null,\"traces_until\":null,\"archives_until\":null");
    (void)snprintf(location, sizeof location, "%s", reply_header(f->last, "Location"));
    (void)api_expect(f, "GET", location, "", NULL, 200, "\"purged_at\":null");
    fake_node_pass(f->node, 1);
    (void)api_expect(f, "GET", location, "", NULL, 200,
                     "\"deleted\":{\"sessions\":0,\"items\":1,\"tasks\":0,\"schedules\":0}}");
    assert_null(strstr(reply_body(f->last), "\"traces_until\":null"));
    (void)api_expect(f, "GET", NS "/items/k", "", NULL, 404, NULL);

    (void)api_expect(f, "DELETE", NS "/users/a%2Fb%20%C3%A4%25", "Idempotency-Key: k\r\n", NULL,
                     202, "\"purged_at\":null");
    assert_string_equal(reply_header(f->last, "Location"), location);
}

static void what_is_no_user_and_no_erasure_is_refused(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "DELETE", NS "/users/a%0Ab", "", NULL, "invalid-field", "user");
    api_refuses(f, "DELETE", NS "/users/a?force", "", NULL, "invalid-field", "force");
    api_refuses(f, "DELETE", "/v1/namespaces/nowhere/users/a", "", NULL, "namespace-not-found",
                NULL);
    (void)api_expect(f, "GET", NS "/erasures/2", "", NULL, 404, "the erasure does not exist");
    (void)api_expect(f, "GET", NS "/erasures/x", "", NULL, 404, "the erasure does not exist");
    (void)api_expect(f, "GET", NS "/users/a", "", NULL, 405, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_user_with_unusual_letters_is_erased_and_watched,
                                        api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_user_and_no_erasure_is_refused, api_setup,
                                        api_teardown),
    };

    return cmocka_run_group_tests_name("erasures_api", tests, NULL, NULL);
}
