/* What an api thread remembers of tokens is never older than the state that a request sees. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/keys/recent_tokens.h"
#include "tests/lib/storage/state.h"

#define TTL_MS 60000u

/* The hashes of secrets. The first two have the same place. */
#define ONE   "11111111111111111111111111111111"
#define TWIN  "12222222222222222222222222222222"
#define THREE "33333333333333333333333333333333"

static void put(struct state_fixture *f, const char *name, const char *rights, const char *hashes,
                uint64_t ttl_ms)
{
    struct operation operation = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(name), .rights = given_text(rights)},
    };

    if (hashes != NULL) {
        operation.token.hashes = given_text(hashes);
    }
    if (ttl_ms > 0) {
        operation.token.ttl = (struct ttl){TTL_SET, ttl_ms};
    }
    (void)state_operate(f, &operation); /* What became of it is seen in the state. */
}

/* "NAME: RIGHTS" of the token with the secret of this hash, or of "anonymous"; "" if there is none.
 * Asked twice: the second time, it is remembered. */
static const char *find(struct state_fixture *f, struct recent_tokens *recent, const char *hash)
{
    static char found[2][64];
    struct view *view = state_view(f);

    for (unsigned i = 0; i < 2; i++) {
        struct token_row row;
        enum status status = recent_tokens_find(recent, view, (const uint8_t *)hash, &row);

        found[i][0] = '\0';
        if (status == STATUS_OK) {
            (void)snprintf(found[i], sizeof found[i], "%.*s: %.*s", (int)row.name.size,
                           (const char *)row.name.data, (int)row.rights.size,
                           (const char *)row.rights.data);
        } else {
            assert_int_equal(status, STATUS_NOT_FOUND);
        }
    }
    state_view_end(f);
    assert_string_equal(found[0], found[1]);
    return found[0];
}

static void each_state_shows_the_rights_that_it_has(void **state)
{
    static struct recent_tokens recent;
    struct state_fixture *f = *state;

    put(f, "a", "admin", ONE, 0);
    put(f, "b", "monitor", TWIN, 0);
    assert_string_equal(find(f, &recent, ONE), "a: admin");
    assert_string_equal(find(f, &recent, TWIN), "b: monitor");
    assert_string_equal(find(f, &recent, ONE), "a: admin");
    assert_string_equal(find(f, &recent, THREE), "");
    assert_string_equal(find(f, &recent, NULL), "");

    put(f, TOKEN_ANONYMOUS, "read:shop", NULL, 0);
    put(f, "a", "backup", THREE, 0);
    assert_string_equal(find(f, &recent, ONE), "");
    assert_string_equal(find(f, &recent, THREE), "a: backup");
    assert_string_equal(find(f, &recent, NULL), "anonymous: read:shop");
    recent_tokens_close(&recent);
}

/* The cluster's time goes on without an entry. */
static void a_token_that_is_remembered_ends_at_its_time(void **state)
{
    static struct recent_tokens recent;
    struct state_fixture *f = *state;
    struct token_row row;
    struct view *view;

    put(f, "a", "admin", ONE, TTL_MS);
    assert_string_equal(find(f, &recent, ONE), "a: admin");

    view = state_view(f);
    view->now_ms = STATE_START_MS + TTL_MS;
    assert_int_equal(recent_tokens_find(&recent, view, (const uint8_t *)ONE, &row),
                     STATUS_NOT_FOUND);
    assert_int_equal(view->awaited_ms, STATE_START_MS + TTL_MS);
    state_view_end(f);
    recent_tokens_close(&recent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_state_shows_the_rights_that_it_has, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_token_that_is_remembered_ends_at_its_time, state_setup,
                                        state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
