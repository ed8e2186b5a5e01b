/* Tokens as the state keeps them: who has which secret, how one replaces the other, and when they
 * end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "storage/nouns/token.h"
#include "storage/schema/entry.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/storage/state.h"

#define TTL_MS 60000u

/* The hashes of three secrets. */
#define ONE   "11111111111111111111111111111111"
#define TWO   "22222222222222222222222222222222"
#define THREE "33333333333333333333333333333333"

static struct operation put(const char *name, const char *rights, const char *hashes)
{
    return (struct operation){.kind = OPERATION_TOKEN_PUT,
                              .token = {.name = slice_of_string(name),
                                        .rights = given_text(rights),
                                        .hashes = given_text(hashes)}};
}

static enum outcome operate(struct state_fixture *f, struct operation operation)
{
    return state_operate(f, &operation).first.outcome;
}

static enum outcome patch_hashes(struct state_fixture *f, const char *name, const char *hashes)
{
    return operate(f, (struct operation){
                          .kind = OPERATION_TOKEN_PATCH,
                          .token = {.name = slice_of_string(name), .hashes = given_text(hashes)}});
}

static enum outcome delete (struct state_fixture *f, const char *name) {
    return operate(f, (struct operation){.kind = OPERATION_TOKEN_DELETE,
                                         .token = {.name = slice_of_string(name)}});
}

/* The name of the token with the secret of this hash; "" if there is none. */
static const char *owner(struct state_fixture *f, const char *hash)
{
    static char name[64];
    struct token_row row;
    enum status status = view_token_by_hash(state_view(f), (const uint8_t *)hash, &row);

    name[0] = '\0';
    if (status == STATUS_OK) {
        memcpy(name, row.name.data, row.name.size);
        name[row.name.size] = '\0';
    } else {
        assert_int_equal(status, STATUS_NOT_FOUND);
    }
    state_view_end(f);
    return name;
}

/* --- Tests --- */

static void a_token_is_found_by_its_name_and_its_secret(void **state)
{
    struct state_fixture *f = *state;
    struct token_row row;

    assert_int_equal(operate(f, put("web", "write:shop monitor", ONE)), OUTCOME_CREATED);

    assert_string_equal(owner(f, ONE), "web");
    assert_string_equal(owner(f, TWO), "");
    assert_int_equal(view_token(state_view(f), slice_of_string("web"), &row), STATUS_OK);
    assert_true(slice_equals_string(row.rights, "write:shop monitor"));
    assert_int_equal(row.n_hashes, 1);
    assert_int_equal(row.created_at_ms, STATE_START_MS);
    assert_int_equal(row.revision, f->view.state->revision);
    state_view_end(f);
}

static void one_secret_replaces_the_other(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(operate(f, put("web", "admin", ONE)), OUTCOME_CREATED);

    assert_int_equal(patch_hashes(f, "web", TWO ONE), OUTCOME_OK);
    assert_string_equal(owner(f, ONE), "web");
    assert_string_equal(owner(f, TWO), "web");
    assert_int_equal(patch_hashes(f, "web", TWO), OUTCOME_OK);
    assert_string_equal(owner(f, ONE), "");
    assert_string_equal(owner(f, TWO), "web");
}

static void a_secret_belongs_to_one_token(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(operate(f, put("a", "monitor", ONE)), OUTCOME_CREATED);
    assert_int_equal(operate(f, put("b", "admin", THREE ONE)), OUTCOME_INVALID_FIELD);
    assert_int_equal(operate(f, put("b", "admin", TWO)), OUTCOME_CREATED);
    assert_int_equal(patch_hashes(f, "b", ONE), OUTCOME_INVALID_FIELD);

    assert_string_equal(owner(f, ONE), "a");
    assert_string_equal(owner(f, TWO), "b");
    assert_string_equal(owner(f, THREE), "");
}

static void a_deleted_token_leaves_nothing(void **state)
{
    struct state_fixture *f = *state;
    struct operation ending = put("web", "admin", ONE TWO);

    ending.token.ttl = (struct ttl){TTL_SET, TTL_MS};
    assert_int_equal(operate(f, ending), OUTCOME_CREATED);

    assert_int_equal(delete (f, "web"), OUTCOME_NO_CONTENT);
    assert_int_equal(delete (f, "web"), OUTCOME_NOT_FOUND);
    assert_string_equal(owner(f, ONE), "");
    assert_int_equal(state_count(f, KEY_TOKEN), 0);
    assert_int_equal(state_count(f, KEY_TOKEN_HASH), 0);
    assert_int_equal(state_count(f, KEY_DUE), 0);
}

static void a_token_ends_at_its_time(void **state)
{
    struct state_fixture *f = *state;
    struct operation ending = put("web", "admin", ONE);

    ending.token.ttl = (struct ttl){TTL_SET, TTL_MS};
    assert_int_equal(operate(f, ending), OUTCOME_CREATED);
    f->now_ms = STATE_START_MS + TTL_MS / 2;
    assert_int_equal(patch_hashes(f, "web", TWO), OUTCOME_OK); /* That gives no new time. */

    f->now_ms = STATE_START_MS + TTL_MS - 1;
    assert_int_equal(operate(f, item_put("a", "1")), OUTCOME_CREATED);
    assert_string_equal(owner(f, TWO), "web");
    f->now_ms = STATE_START_MS + TTL_MS;
    assert_int_equal(operate(f, item_put("a", "1")), OUTCOME_OK);
    assert_string_equal(owner(f, TWO), "");
    assert_int_equal(patch_hashes(f, "web", ONE), OUTCOME_NOT_FOUND);

    (void)state_maintain(f, 10);
    assert_int_equal(state_count(f, KEY_TOKEN), 0);
    assert_int_equal(state_count(f, KEY_TOKEN_HASH), 0);
}

/* Before upkeep has removed it. */
static void what_an_expired_token_had_is_free(void **state)
{
    struct state_fixture *f = *state;
    struct operation ending = put("old", "admin", ONE TWO);

    ending.token.ttl = (struct ttl){TTL_SET, TTL_MS};
    assert_int_equal(operate(f, ending), OUTCOME_CREATED);
    ending.token.name = slice_of_string("older");
    ending.token.hashes = given_text(THREE);
    assert_int_equal(operate(f, ending), OUTCOME_CREATED);
    f->now_ms = STATE_START_MS + TTL_MS;

    assert_int_equal(operate(f, put("new", "monitor", ONE)), OUTCOME_CREATED);
    assert_int_equal(operate(f, put("older", "monitor", TWO)), OUTCOME_CREATED);
    (void)state_maintain(f, 10);
    assert_string_equal(owner(f, ONE), "new");
    assert_string_equal(owner(f, TWO), "older");
    assert_string_equal(owner(f, THREE), "");
    assert_int_equal(state_count(f, KEY_TOKEN), 2);
}

/* Without the entry, everybody could do everything. */
static void the_entry_for_requests_without_a_token_stays(void **state)
{
    struct state_fixture *f = *state;
    struct operation none = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS), .rights = given_text("")}};
    struct token_row row;

    assert_int_equal(operate(f, none), OUTCOME_CREATED);

    assert_int_equal(delete (f, TOKEN_ANONYMOUS), OUTCOME_PROTECTED);
    assert_int_equal(view_token(state_view(f), slice_of_string(TOKEN_ANONYMOUS), &row), STATUS_OK);
    assert_int_equal(row.rights.size, 0);
    assert_int_equal(row.n_hashes, 0);
    state_view_end(f);
}

static void a_restored_cluster_has_the_tokens(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(operate(f, put("web", "admin", ONE)), OUTCOME_CREATED);

    state_rebase(f, 1000000);

    assert_string_equal(owner(f, ONE), "web");
}

/* The first entry of a cluster says so: there is no moment in which it is open. */
static void a_cluster_can_begin_closed(void **state)
{
    struct state_fixture *f = *state;
    struct token_row row;
    unsigned level;

    f->flags = ENTRY_FLAG_CLOSED;
    assert_int_equal(operate(f, item_put("a", "1")), OUTCOME_CREATED);

    assert_int_equal(view_token(state_view(f), slice_of_string(TOKEN_ANONYMOUS), &row), STATUS_OK);
    assert_int_equal(row.rights.size, 0);
    assert_int_equal(row.created_at_ms, STATE_START_MS);
    assert_int_equal(view_feature_level(&f->view, &level), STATUS_OK);
    assert_int_equal(level, FEATURE_LEVEL_TOKENS);
    state_view_end(f);
}

static void only_the_first_entry_closes_a_cluster(void **state)
{
    struct state_fixture *f = *state;
    struct token_row row;

    assert_int_equal(operate(f, item_put("a", "1")), OUTCOME_CREATED);
    f->flags = ENTRY_FLAG_CLOSED;
    assert_int_equal(operate(f, item_put("a", "2")), OUTCOME_OK);

    assert_int_equal(view_token(state_view(f), slice_of_string(TOKEN_ANONYMOUS), &row),
                     STATUS_NOT_FOUND);
    state_view_end(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_token_is_found_by_its_name_and_its_secret, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(one_secret_replaces_the_other, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(a_secret_belongs_to_one_token, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(a_deleted_token_leaves_nothing, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_token_ends_at_its_time, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(what_an_expired_token_had_is_free, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(the_entry_for_requests_without_a_token_stays, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_restored_cluster_has_the_tokens, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_cluster_can_begin_closed, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(only_the_first_entry_closes_a_cluster, state_setup,
                                        state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
