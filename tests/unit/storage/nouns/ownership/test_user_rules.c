/* Tasks, items and erasures keep users apart, and still let a guest sign in during a task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/nouns/erasure.h"
#include "storage/schema/feature.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/session_tasks.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/task_fixture.h"

#define IN_SESSION "@session/s/a"

static int setup(void **state)
{
    (void)execution_fixture_setup(state); /* Always 0. */
    ((struct execution_fixture *)*state)->execution.feature_level = FEATURE_LEVEL_USER_RULES;
    return 0;
}

/* Here and below, the user "" is none. */
static void set_session(struct execution_fixture *f, enum operation_kind kind, const char *id,
                        const char *user)
{
    struct operation operation = {kind, .session.id = slice_of_string(id)};

    if (user[0] != '\0') {
        operation.session.fields.user_id = given_text(user);
    }
    assert_true(outcome_is_success(execution_run(f, &operation)));
}

static struct new_task task_of(const char *id, const char *session, const char *user)
{
    struct new_task task = task_new(id);

    task.session_id = slice_of_string(session);
    task.user_id = slice_of_string(user);
    return task;
}

static enum outcome try_task(struct execution_fixture *f, struct new_task task)
{
    return create_tasks(f, &task, 1);
}

static void create_many(struct execution_fixture *f, const char *prefix, const char *session,
                        const char *user, unsigned n)
{
    char id[32];

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(id, sizeof id, "%s%u", prefix, i);
        create_task(f, task_of(id, session, user));
    }
}

/* The session "s" passes from "guest" to "ada" while the guest's task "running" runs. Returns that
 * task's epoch. */
static uint64_t sign_in_during_task(struct execution_fixture *f)
{
    struct hands hands = {};

    set_session(f, OPERATION_SESSION_PUT, "s", "guest");
    create_task(f, task_of("running", "s", "guest"));
    const uint64_t epoch = worker_take(f, "w", worker_register(f, "w"), &hands, "running");

    set_session(f, OPERATION_SESSION_PATCH, "s", "ada");
    return epoch;
}

/* --- A task in a session --- */

static void a_task_is_refused_in_another_users_session(void **state)
{
    struct execution_fixture *f = *state;

    set_session(f, OPERATION_SESSION_PUT, "s", "ada");

    assert_int_equal(try_task(f, task_of("t", "s", "bob")), OUTCOME_OWNER_DIFFERS);
    assert_int_equal(f->result.number, OWNER_DIFFERS_SESSION);
    assert_true(slice_equals_string(f->result.text, "s"));
    f->execution.feature_level--;
    assert_int_equal(try_task(f, task_of("t", "s", "bob")), OUTCOME_CREATED);
    f->execution.feature_level++;
    assert_int_equal(try_task(f, task_of("t", "s", "bob")), OUTCOME_OK); /* A repetition. */
}

static void a_task_is_accepted_unless_two_users_meet(void **state)
{
    struct execution_fixture *f = *state;
    const struct operation expiring = {
        OPERATION_SESSION_PUT,
        .session = {.id = slice_of_string("old"),
                    .fields = {.user_id = given_text("ada"), .ttl = {TTL_SET, 1}}}};

    set_session(f, OPERATION_SESSION_PUT, "s", "ada");
    set_session(f, OPERATION_SESSION_PUT, "group", "");
    assert_int_equal(execution_run(f, &expiring), OUTCOME_CREATED);
    f->now_ms++;

    create_task(f, task_of("own", "s", "ada"));
    create_task(f, task_of("no-user", "s", ""));
    create_task(f, task_of("shared", "group", "bob"));
    create_task(f, task_of("early", "later", "bob"));
    create_task(f, task_of("late", "old", "bob"));

    assert_int_equal(task_row_of(f, "no-user").user_id.size, 0);
}

static void a_child_and_a_schedules_run_are_accepted(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task child = task_of("child", "s", "guest");
    const struct new_task run = task_of("run", "s", "guest");

    set_session(f, OPERATION_SESSION_PUT, "s", "ada");
    create_task(f, task_new("parent"));
    child.parent = slice_of_string("parent");

    create_task(f, child);
    assert_int_equal(lifecycle_create_scheduled(&f->execution, &run), STATUS_OK);

    assert_int_equal(task_row_of(f, "run").status, TASK_QUEUED);
}

static void a_guest_creates_tasks_only_while_one_is_active(void **state)
{
    struct execution_fixture *f = *state;
    const uint64_t epoch = sign_in_during_task(f);

    create_task(f, task_of("title", "s", "guest"));
    assert_int_equal(try_task(f, task_of("t", "s", "bob")), OUTCOME_OWNER_DIFFERS);

    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "running", epoch), OUTCOME_OK);
    assert_int_equal(try_task(f, task_of("t", "s", "guest")), OUTCOME_OWNER_DIFFERS);
}

static void a_task_that_ends_in_the_same_command_counts_as_active(void **state)
{
    struct execution_fixture *f = *state;
    const uint64_t epoch = sign_in_during_task(f);

    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "running", epoch), OUTCOME_OK);
    txn_state(f->execution.txn)->revision--; /* The next operation is part of the same command. */

    create_task(f, task_of("title", "s", "guest"));
}

static void only_the_newest_tasks_are_examined(void **state)
{
    struct execution_fixture *f = *state;

    (void)sign_in_during_task(f);
    create_many(f, "t", "s", "ada", SESSION_TASKS_EXAMINED - 1);

    create_task(f, task_of("last", "s", "guest"));
    assert_int_equal(try_task(f, task_of("beyond", "s", "guest")), OUTCOME_OWNER_DIFFERS);
}

/* --- Replacing a task --- */

static enum outcome replace_as(struct execution_fixture *f, const char *id, const char *user)
{
    struct new_task task = task_in_lane(id, "exports");

    task.when_busy = WHEN_BUSY_REPLACE;
    task.user_id = slice_of_string(user);
    return try_task(f, task);
}

static void tasks_of_two_users_do_not_replace_each_other(void **state)
{
    struct execution_fixture *f = *state;

    assert_int_equal(replace_as(f, "a1", "ada"), OUTCOME_CREATED);
    assert_int_equal(replace_as(f, "a2", "ada"), OUTCOME_OK);

    assert_int_equal(replace_as(f, "b1", "bob"), OUTCOME_CREATED);

    assert_true(slice_equals_string(task_row_of(f, "a1").user_id, "ada"));
    f->execution.feature_level--;
    assert_int_equal(replace_as(f, "a3", "ada"), OUTCOME_OK);
    f->execution.feature_level++;
    assert_int_equal(replace_as(f, "n1", ""), OUTCOME_OK);
    assert_int_equal(replace_as(f, "b2", "bob"), OUTCOME_OK);
}

/* --- Writing an item --- */

static struct operation write_of(enum operation_kind kind, const char *key, const char *value,
                                 const char *user)
{
    struct operation operation = item_put(key, value);

    operation.kind = kind;
    if (user[0] != '\0') {
        operation.item.user_id = given_text(user);
    }
    return operation;
}

static enum outcome put(struct execution_fixture *f, const char *key, const char *value,
                        const char *user)
{
    const struct operation operation = write_of(OPERATION_ITEM_PUT, key, value, user);

    return execution_run(f, &operation);
}

static void assert_user(struct execution_fixture *f, const char *key, const char *user)
{
    struct item_row row;

    assert_int_equal(view_item(&f->view, FIXTURE_NAMESPACE_ID, slice_of_string(key), &row),
                     STATUS_OK);
    assert_true(slice_equals_string(row.user_id, user));
}

static void a_write_takes_another_users_item_only_with_if_match(void **state)
{
    static const enum operation_kind kinds[] = {OPERATION_ITEM_PUT, OPERATION_ITEM_PATCH,
                                                OPERATION_ITEM_ADD};
    static const char *const keys[] = {"put", "patch", "add"};
    struct execution_fixture *f = *state;

    for (unsigned i = 0; i < 3; i++) {
        struct operation of_bob = write_of(kinds[i], keys[i], "2", "bob");
        const struct operation of_cleo = write_of(kinds[i], keys[i], "3", "cleo");

        assert_int_equal(put(f, keys[i], "1", "ada"), OUTCOME_CREATED);
        assert_int_equal(execution_run(f, &of_bob), OUTCOME_OWNER_DIFFERS);
        assert_int_equal(f->result.number, OWNER_DIFFERS_ITEM);

        of_bob.preconditions.if_match.kind = CONDITION_ANY;
        assert_int_equal(execution_run(f, &of_bob), OUTCOME_OK);
        assert_user(f, keys[i], "bob");

        f->execution.feature_level--;
        assert_int_equal(execution_run(f, &of_cleo), OUTCOME_OK);
        f->execution.feature_level++;
    }
}

static void a_write_that_keeps_the_value_transfers_the_item(void **state)
{
    struct execution_fixture *f = *state;
    const struct operation empty_patch = write_of(OPERATION_ITEM_PATCH, "k", "{}", "bob");

    assert_int_equal(put(f, "k", "{\"a\":1}", "guest"), OUTCOME_CREATED);

    assert_int_equal(put(f, "k", "{\"a\":1}", "ada"), OUTCOME_OK);
    assert_user(f, "k", "ada");
    assert_int_equal(execution_run(f, &empty_patch), OUTCOME_OK);
    assert_user(f, "k", "bob");
}

static void a_write_is_accepted_unless_two_users_meet(void **state)
{
    struct execution_fixture *f = *state;
    struct operation expiring = write_of(OPERATION_ITEM_PUT, "k", "4", "ada");

    expiring.item.ttl = (struct ttl){TTL_SET, 1};
    assert_int_equal(put(f, "k", "1", ""), OUTCOME_CREATED);
    assert_int_equal(put(f, "k", "2", "ada"), OUTCOME_OK);
    assert_int_equal(put(f, "k", "3", ""), OUTCOME_OK);
    assert_int_equal(execution_run(f, &expiring), OUTCOME_OK);
    f->now_ms++;
    assert_int_equal(put(f, "k", "5", "bob"), OUTCOME_CREATED);
}

static void the_new_user_writes_before_the_purge_reaches_the_item(void **state)
{
    struct execution_fixture *f = *state;

    set_session(f, OPERATION_SESSION_PUT, "s", "guest");
    assert_int_equal(put(f, IN_SESSION, "1", "guest"), OUTCOME_CREATED);
    set_session(f, OPERATION_SESSION_PATCH, "s", "ada");
    assert_user(f, IN_SESSION, "guest");

    assert_int_equal(put(f, IN_SESSION, "2", "bob"), OUTCOME_OWNER_DIFFERS);
    assert_int_equal(put(f, IN_SESSION, "2", "ada"), OUTCOME_OK);
}

static void the_guests_task_writes_after_the_purge_has_reached_the_item(void **state)
{
    struct execution_fixture *f = *state;
    const uint64_t epoch = sign_in_during_task(f);

    assert_int_equal(put(f, IN_SESSION, "1", "guest"), OUTCOME_CREATED);
    assert_int_equal(put(f, "elsewhere", "1", "ada"), OUTCOME_CREATED);
    set_session(f, OPERATION_SESSION_PATCH, "s", "ada2");
    execution_maintain_all(f);
    assert_user(f, IN_SESSION, "ada2");

    assert_int_equal(put(f, "elsewhere", "2", "guest"), OUTCOME_OWNER_DIFFERS);
    assert_int_equal(put(f, IN_SESSION, "2", "guest"), OUTCOME_OK);
    assert_int_equal(put(f, IN_SESSION, "3", "ada2"), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "running", epoch), OUTCOME_OK);
    assert_int_equal(put(f, IN_SESSION, "4", "guest"), OUTCOME_OWNER_DIFFERS);
}

/* --- Erasing a user --- */

static uint64_t erase_ada(struct execution_fixture *f)
{
    const struct operation erase = {OPERATION_USER_ERASE, .erasure = {slice_of_string("ada")}};

    assert_int_equal(execution_run(f, &erase), OUTCOME_ACCEPTED);
    return execution_revision(f);
}

static struct erasure_row erasure_of(struct execution_fixture *f, uint64_t id)
{
    struct erasure_row row;

    assert_int_equal(view_erasure(&f->view, FIXTURE_NAMESPACE_ID, id, &row), STATUS_OK);
    return row;
}

/* The steps are too short to pass the tasks that stay, so each must continue behind the last. */
static void an_erasure_takes_its_sessions_tasks_that_have_no_user(void **state)
{
    struct execution_fixture *f = *state;

    set_session(f, OPERATION_SESSION_PUT, "s", "guest");
    set_session(f, OPERATION_SESSION_PUT, "second", "ada");
    set_session(f, OPERATION_SESSION_PUT, "his", "bob");
    create_many(f, "old", "second", "", 2);
    create_many(f, "guest", "s", "guest", 20);
    create_many(f, "hers", "s", "", 20);
    create_many(f, "his", "his", "", 1);
    set_session(f, OPERATION_SESSION_PATCH, "s", "ada");
    const uint64_t id = erase_ada(f);

    for (unsigned steps = 0; execution_maintain(f, 8).more; steps++) {
        assert_in_range(steps, 0, 30);
    }

    assert_int_equal(erasure_of(f, id).tasks, 22);
    assert_int_equal(erasure_of(f, id).sessions, 2);
    assert_int_equal(execution_count(f, KEY_TASK), 21);
    tasks_check_records(f);
}

static void an_erasure_starts_with_the_first_task_if_its_session_was_taken_away(void **state)
{
    struct execution_fixture *f = *state;

    set_session(f, OPERATION_SESSION_PUT, "s", "ada");
    set_session(f, OPERATION_SESSION_PUT, "second", "ada");
    create_many(f, "old", "second", "", 1);
    create_many(f, "t", "s", "", 3);
    const uint64_t id = erase_ada(f);

    while (erasure_of(f, id).tasks == 0) {
        (void)execution_maintain(f, 1);
    }
    set_session(f, OPERATION_SESSION_PATCH, "s", "bob");
    execution_maintain_all(f);

    assert_int_equal(erasure_of(f, id).tasks, 2);
    assert_int_equal(execution_count(f, KEY_TASK), 2);
}

static void below_the_level_an_erasure_leaves_tasks_without_a_user(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level--;
    set_session(f, OPERATION_SESSION_PUT, "s", "ada");
    create_task(f, task_of("t", "s", ""));

    (void)erase_ada(f);
    execution_maintain_all(f);

    assert_int_equal(execution_count(f, KEY_SESSION), 0);
    assert_int_equal(execution_count(f, KEY_TASK), 1);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, execution_fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_task_is_refused_in_another_users_session),
        TEST(a_task_is_accepted_unless_two_users_meet),
        TEST(a_child_and_a_schedules_run_are_accepted),
        TEST(a_guest_creates_tasks_only_while_one_is_active),
        TEST(a_task_that_ends_in_the_same_command_counts_as_active),
        TEST(only_the_newest_tasks_are_examined),
        TEST(tasks_of_two_users_do_not_replace_each_other),
        TEST(a_write_takes_another_users_item_only_with_if_match),
        TEST(a_write_that_keeps_the_value_transfers_the_item),
        TEST(a_write_is_accepted_unless_two_users_meet),
        TEST(the_new_user_writes_before_the_purge_reaches_the_item),
        TEST(the_guests_task_writes_after_the_purge_has_reached_the_item),
        TEST(an_erasure_takes_its_sessions_tasks_that_have_no_user),
        TEST(an_erasure_starts_with_the_first_task_if_its_session_was_taken_away),
        TEST(below_the_level_an_erasure_leaves_tasks_without_a_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
