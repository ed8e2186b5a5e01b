/* What maintenance does while it purges a large namespace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/nouns/erasure.h"
#include "storage/schema/old_levels.h"
#include "storage/state/change.h"
#include "storage/state/expiry.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/task_fixture.h"

#define DELETED_ID 1000u
#define RECORDS    1000u

static void add_deleted_namespace(struct txn *txn)
{
    char id[16];

    for (unsigned i = 0; i < RECORDS; i++) {
        struct key key;

        (void)snprintf(id, sizeof id, "s%u", i);
        key = key_tombstone(DELETED_ID, slice_of_string(id));
        txn_add(txn, key_slice(&key), slice_of(NULL, 0));
    }
    assert_int_equal(purge_add_namespace(txn, DELETED_ID), STATUS_OK);
}

/* Queue a lost task, an erasure and an old change behind the namespace. Returns the erasure's id.
 */
static uint64_t add_other_work(struct execution_fixture *f)
{
    const struct operation erase = {.kind = OPERATION_USER_ERASE,
                                    .erasure.user_id = slice_of_string("ada")};
    uint64_t epoch = worker_register(f, "w");
    struct hands hands = {.n = 0};

    create_task(f, task_new("t"));
    assert_int_equal(change_append(&f->execution), STATUS_OK);
    f->now_ms += 2 * LIMIT_CHANGES_MS;
    (void)worker_take(f, "w", epoch, &hands, "t");
    worker_end_lease(f, epoch);
    assert_int_equal(execution_run(f, &erase), OUTCOME_ACCEPTED);
    return execution_revision(f);
}

static void check_order(struct execution_fixture *f, unsigned level)
{
    const bool is_done = level >= FEATURE_LEVEL_PURGE_ORDER;
    struct erasure_row erasure;
    uint64_t erasure_id;

    f->execution.feature_level = level;
    add_deleted_namespace(f->execution.txn);
    erasure_id = add_other_work(f);

    assert_true(execution_maintain(f, RECORDS / 10).more);

    assert_int_equal(task_row_of(f, "t").status, is_done ? TASK_QUEUED : TASK_RUNNING);
    assert_int_equal(view_erasure(&f->view, FIXTURE_NAMESPACE_ID, erasure_id, &erasure), STATUS_OK);
    assert_int_equal(erasure.purged_at_ms != 0, is_done);
    assert_int_equal(execution_count(f, KEY_CHANGE), is_done ? 0 : 1);
    execution_maintain_all(f);
    assert_int_equal(execution_count(f, KEY_TOMBSTONE), 0);
    assert_int_equal(execution_count(f, KEY_PURGE), 0);
}

static void a_deleted_namespace_does_not_delay_other_work(void **state)
{
    check_order(*state, FEATURE_LEVEL_PURGE_ORDER);
}

static void released_levels_keep_their_order(void **state)
{
    check_order(*state, FEATURE_LEVEL_PURGE_ORDER - 1);
}

int main(void)
{
#define TEST(test)                                                                                 \
    cmocka_unit_test_setup_teardown(test, execution_fixture_setup, execution_fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_deleted_namespace_does_not_delay_other_work),
        TEST(released_levels_keep_their_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
