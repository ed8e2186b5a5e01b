/* Commands of users who may only touch their own sessions: whose a session is, is decided when the
 * command is executed, as it may have changed hands since the request came. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "tests/lib/storage/state.h"

/* On the session "s", with the condition that it is @user's; NULL: without one. */
static struct operation on_session(enum operation_kind kind, const char *user)
{
    struct operation operation = {.kind = kind, .session = {.id = slice_of_string("s")}};

    if (user != NULL) {
        operation.preconditions.session_id = slice_of_string("s");
        operation.preconditions.session_user = slice_of_string(user);
    }
    return operation;
}

static enum outcome run(struct state_fixture *f, enum operation_kind kind, const char *user)
{
    struct operation operation = on_session(kind, user);

    if (kind == OPERATION_SESSION_PUT) {
        operation.session.fields.user_id = given_text(user);
    }
    return state_operate(f, &operation).first.outcome;
}

static enum outcome append(struct state_fixture *f, const char *user, bool has_create)
{
    struct new_event event = {.type = slice_of_string("message"), .data = slice_of_string("1")};
    struct operation operation = on_session(OPERATION_EVENTS_APPEND, user);

    operation.append = (struct append_operation){.session_id = slice_of_string("s"),
                                                 .n_events = 1,
                                                 .events = &event,
                                                 .has_create = has_create,
                                                 .create = {.user_id = given_text(user)}};
    return state_operate(f, &operation).first.outcome;
}

static void others_do_not_find_the_session(void **state)
{
    static const enum operation_kind kinds[] = {
        OPERATION_SESSION_PATCH, OPERATION_SESSION_TOUCH,  OPERATION_SESSION_CHECK,
        OPERATION_SESSION_GET,   OPERATION_SESSION_DELETE,
    };
    struct state_fixture *f = *state;

    assert_int_equal(run(f, OPERATION_SESSION_PUT, "ann"), OUTCOME_CREATED);
    for (unsigned i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        assert_int_equal(run(f, kinds[i], "bob"), OUTCOME_NOT_FOUND);
        assert_true(outcome_is_success(run(f, kinds[i], "ann")));
    }
}

static void nobody_makes_a_session_over_anothers(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(append(f, "ann", true), OUTCOME_CREATED);
    assert_int_equal(append(f, "bob", true), OUTCOME_FORBIDDEN);
    assert_int_equal(append(f, "bob", false), OUTCOME_NOT_FOUND);
    assert_int_equal(run(f, OPERATION_SESSION_PUT, "bob"), OUTCOME_FORBIDDEN);
    assert_int_equal(append(f, "ann", false), OUTCOME_CREATED);
}

static void a_new_user_takes_the_session_from_the_old_one(void **state)
{
    struct state_fixture *f = *state;
    struct operation give = on_session(OPERATION_SESSION_PATCH, NULL);

    assert_int_equal(run(f, OPERATION_SESSION_PUT, "ann"), OUTCOME_CREATED);
    give.session.fields.user_id = given_text("bob");
    assert_int_equal(state_operate(f, &give).first.outcome, OUTCOME_OK);
    assert_int_equal(append(f, "ann", false), OUTCOME_NOT_FOUND);
    assert_int_equal(append(f, "bob", false), OUTCOME_CREATED);
    give.session.fields.user_id.kind = FIELD_NULL;
    assert_int_equal(state_operate(f, &give).first.outcome, OUTCOME_OK);
    assert_int_equal(append(f, "bob", false), OUTCOME_NOT_FOUND);
}

static void raise_level(struct state_fixture *f, uint8_t level)
{
    const struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = level};

    assert_true(outcome_is_success(state_operate(f, &raise).first.outcome));
}

static void a_check_and_a_deletion_are_hidden_from_the_level_of_privacy_on(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_USER_PRIVACY);
    assert_int_equal(run(f, OPERATION_SESSION_PUT, "ann"), OUTCOME_CREATED);
    assert_int_equal(run(f, OPERATION_SESSION_CHECK, "bob"), OUTCOME_NO_CONTENT);
    assert_int_equal(run(f, OPERATION_SESSION_DELETE, "ann"), OUTCOME_NO_CONTENT);
    assert_int_equal(run(f, OPERATION_SESSION_TOUCH, "bob"), OUTCOME_NOT_FOUND);
    assert_int_equal(run(f, OPERATION_SESSION_TOUCH, "ann"), OUTCOME_DELETED);
}

static void a_deletion_at_an_earlier_level_is_seen_by_all(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_USER_PRIVACY - 1);
    assert_int_equal(run(f, OPERATION_SESSION_PUT, "ann"), OUTCOME_CREATED);
    assert_int_equal(run(f, OPERATION_SESSION_CHECK, "bob"), OUTCOME_NOT_FOUND);
    assert_int_equal(run(f, OPERATION_SESSION_DELETE, "ann"), OUTCOME_NO_CONTENT);
    assert_int_equal(run(f, OPERATION_SESSION_TOUCH, "bob"), OUTCOME_DELETED);
    raise_level(f, FEATURE_LEVEL_USER_PRIVACY);
    assert_int_equal(run(f, OPERATION_SESSION_TOUCH, "ann"), OUTCOME_DELETED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(others_do_not_find_the_session, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(nobody_makes_a_session_over_anothers, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_new_user_takes_the_session_from_the_old_one, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(
            a_check_and_a_deletion_are_hidden_from_the_level_of_privacy_on, state_setup,
            state_teardown),
        cmocka_unit_test_setup_teardown(a_deletion_at_an_earlier_level_is_seen_by_all, state_setup,
                                        state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
