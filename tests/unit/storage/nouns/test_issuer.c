/* Issuers as the state keeps them: what a change leaves as it is, which ones cannot stand side by
 * side, and how it is noticed that any of them has changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/nouns/issuer.h"
#include "storage/schema/keys.h"
#include "tests/lib/storage/state.h"

#define ISSUER "https://id.invalid"
#define KEYS   "{\"keys\":[]}"

static struct operation put(const char *name, const char *audience)
{
    return (struct operation){.kind = OPERATION_ISSUER_PUT,
                              .issuer = {.name = slice_of_string(name),
                                         .issuer = given_text(ISSUER),
                                         .audience = given_text(audience),
                                         .keys = given_text(KEYS),
                                         .rights = given_text("own:shop")}};
}

static struct operation patch(const char *name)
{
    return (struct operation){.kind = OPERATION_ISSUER_PATCH,
                              .issuer = {.name = slice_of_string(name)}};
}

static enum outcome operate(struct state_fixture *f, struct operation operation)
{
    return state_operate(f, &operation).first.outcome;
}

static enum outcome delete (struct state_fixture *f, const char *name) {
    return operate(f, (struct operation){.kind = OPERATION_ISSUER_DELETE,
                                         .issuer = {.name = slice_of_string(name)}});
}

/* Borrows until the view ends. */
static struct issuer_row read(struct state_fixture *f, const char *name)
{
    struct issuer_row row;

    assert_int_equal(view_issuer(state_view(f), slice_of_string(name), &row), STATUS_OK);
    return row;
}

static struct issuers_row summary(struct state_fixture *f)
{
    struct issuers_row row;

    assert_int_equal(view_issuers_summary(state_view(f), &row), STATUS_OK);
    state_view_end(f);
    return row;
}

/* --- Tests --- */

static void an_issuer_is_stored_as_given(void **state)
{
    struct state_fixture *f = *state;
    struct issuer_row row;

    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_CREATED);

    row = read(f, "users");
    assert_true(slice_equals_string(row.name, "users"));
    assert_true(slice_equals_string(row.issuer, ISSUER));
    assert_true(slice_equals_string(row.audience, "shop"));
    assert_true(slice_equals_string(row.subject, "sub"));
    assert_true(slice_equals_string(row.keys, KEYS));
    assert_true(slice_equals_string(row.rights, "own:shop"));
    assert_int_equal(row.origins.size, 0);
    assert_int_equal(row.created_at_ms, STATE_START_MS);
    assert_int_equal(row.revision, f->view.state->revision);
    state_view_end(f);
}

static void a_patch_changes_what_it_names(void **state)
{
    struct state_fixture *f = *state;
    struct operation change = patch("users");
    struct issuer_row row;

    assert_int_equal(operate(f, change), OUTCOME_NOT_FOUND);
    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_CREATED);
    f->now_ms++;
    change.issuer.subject = given_text("email");
    change.issuer.origins = given_text("https://shop.invalid");
    assert_int_equal(operate(f, change), OUTCOME_OK);
    change = patch("users");
    change.issuer.subject.kind = FIELD_NULL;
    change.issuer.keys = given_text("{\"keys\":[1]}");
    assert_int_equal(operate(f, change), OUTCOME_OK);

    row = read(f, "users");
    assert_true(slice_equals_string(row.issuer, ISSUER));
    assert_true(slice_equals_string(row.subject, "sub"));
    assert_true(slice_equals_string(row.keys, "{\"keys\":[1]}"));
    assert_true(slice_equals_string(row.rights, "own:shop"));
    assert_true(slice_equals_string(row.origins, "https://shop.invalid"));
    assert_int_equal(row.created_at_ms, STATE_START_MS);
    state_view_end(f);
    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_OK);
    assert_int_equal(read(f, "users").origins.size, 0);
    state_view_end(f);
}

/* Else a token would have the rights of one or of the other. */
static void an_audience_of_an_issuer_belongs_to_one_entry(void **state)
{
    struct state_fixture *f = *state;
    struct operation change = patch("staff");

    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_CREATED);
    assert_int_equal(operate(f, put("staff", "shop")), OUTCOME_INVALID_FIELD);
    assert_int_equal(operate(f, put("staff", "office")), OUTCOME_CREATED);
    change.issuer.audience = given_text("shop");
    assert_int_equal(operate(f, change), OUTCOME_INVALID_FIELD);

    assert_int_equal(delete (f, "users"), OUTCOME_NO_CONTENT);
    assert_int_equal(operate(f, change), OUTCOME_OK);
}

static void any_change_is_seen_in_one_record(void **state)
{
    struct state_fixture *f = *state;
    struct issuers_row seen;

    assert_int_equal(summary(f).revision, 0);
    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_CREATED);
    seen = summary(f);
    assert_int_equal(seen.count, 1);

    assert_int_equal(operate(f, item_put("a", "1")), OUTCOME_CREATED);
    assert_int_equal(summary(f).revision, seen.revision);
    assert_int_equal(operate(f, patch("users")), OUTCOME_OK);
    assert_true(summary(f).revision > seen.revision);
    seen = summary(f);
    assert_int_equal(delete (f, "users"), OUTCOME_NO_CONTENT);
    assert_int_equal(delete (f, "users"), OUTCOME_NOT_FOUND);
    assert_true(summary(f).revision > seen.revision);
    assert_int_equal(summary(f).count, 0);
    assert_int_equal(state_count(f, KEY_ISSUER), 0);
}

static void there_are_not_too_many(void **state)
{
    struct state_fixture *f = *state;
    struct operation last = put("last", "last");
    struct operation_result refusal;
    char name[32];

    for (unsigned i = 0; i < LIMIT_ISSUERS; i++) {
        (void)snprintf(name, sizeof name, "app-%u", i);
        assert_int_equal(operate(f, put(name, name)), OUTCOME_CREATED);
    }

    refusal = state_operate(f, &last).first;
    assert_int_equal(refusal.outcome, OUTCOME_QUOTA_EXCEEDED);
    assert_int_equal(refusal.number, LIMIT_ISSUERS);
    assert_true(slice_equals_string(refusal.text, "issuers 256"));
    assert_int_equal(operate(f, put("app-1", "app-1")), OUTCOME_OK);
    assert_int_equal(delete (f, "app-2"), OUTCOME_NO_CONTENT);
    assert_int_equal(operate(f, last), OUTCOME_CREATED);
}

static void a_restored_cluster_has_the_issuers(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(operate(f, put("users", "shop")), OUTCOME_CREATED);

    state_rebase(f, 1000000);

    assert_true(slice_equals_string(read(f, "users").keys, KEYS));
    state_view_end(f);
    assert_int_equal(summary(f).count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_issuer_is_stored_as_given, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(a_patch_changes_what_it_names, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(an_audience_of_an_issuer_belongs_to_one_entry, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(any_change_is_seen_in_one_record, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(there_are_not_too_many, state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(a_restored_cluster_has_the_issuers, state_setup,
                                        state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
