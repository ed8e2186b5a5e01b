#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/budget.h"
#include "base/core/limits.h"

#define MIB (1ull << 20)

static uint64_t sum_of(struct budget budget)
{
    return budget.body_bytes + budget.answer_bytes + budget.pending_bytes + budget.apply_bytes +
           budget.flush_bytes + 2 * budget.checkpoint_bytes + budget.kept_bytes;
}

static void with_enough_memory_the_limits_are_the_largest(void **state)
{
    static const uint64_t sizes[] = {BUDGET_AMPLE_BYTES, BUDGET_AMPLE_BYTES + 1, UINT64_MAX};

    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct budget budget = budget_of(sizes[i]);

        assert_int_equal(budget.body_bytes, LIMIT_LARGE_BODIES_BYTES);
        assert_int_equal(budget.answer_bytes, LIMIT_LARGE_ANSWERS_BYTES);
        assert_int_equal(budget.pending_bytes, LIMIT_PENDING_BYTES);
        assert_int_equal(budget.apply_bytes, LIMIT_APPLY_BYTES);
        assert_int_equal(budget.flush_bytes, LIMIT_FLUSH_BYTES);
        assert_int_equal(budget.flush_pages, LIMIT_FLUSH_PAGES);
        assert_int_equal(budget.checkpoint_bytes, LIMIT_CHECKPOINT_BYTES);
        assert_false(budget.waits_for_large_flush);
    }
}

static void beyond_2_gib_only_flushes_and_checkpoints_grow(void **state)
{
    const struct budget full = budget_of(BUDGET_FULL_BYTES);
    const struct budget larger = budget_of(3072 * MIB);

    (void)state;
    assert_int_equal(full.flush_bytes, 128 * MIB);
    assert_int_equal(full.checkpoint_bytes, 64 * MIB);
    assert_int_equal(full.flush_pages, LIMIT_FLUSH_PAGES);
    assert_false(full.waits_for_large_flush);
    assert_int_equal(larger.flush_bytes, 256 * MIB);
    assert_int_equal(larger.checkpoint_bytes, 96 * MIB);
    assert_int_equal(sum_of(larger) - sum_of(full), (128 + 2 * 32) * MIB);
}

static void without_memory_each_limit_still_holds_the_largest_request(void **state)
{
    struct budget budget = budget_of(0);

    (void)state;
    assert_true(budget.body_bytes >= 2ull * LIMIT_BODY_BYTES);
    assert_true(budget.answer_bytes >= LIMIT_READ_BYTES + 2ull * LIMIT_ITEM_BYTES);
    assert_true(budget.pending_bytes >= LIMIT_FRAME_BYTES);
    assert_true(budget.apply_bytes >= LIMIT_UNEXECUTED_BYTES + LIMIT_COMMAND_BYTES);
    assert_true(budget.flush_bytes >= LIMIT_COMMAND_BYTES);
    assert_true(budget.checkpoint_bytes >= LIMIT_COMMAND_BYTES);
}

static void the_limits_grow_with_the_memory_and_by_less(void **state)
{
    (void)state;
    assert_int_equal(sum_of(budget_of(0)), sum_of(budget_of(BUDGET_LEAST_BYTES)));
    for (uint64_t bytes = BUDGET_LEAST_BYTES; bytes < BUDGET_AMPLE_BYTES; bytes += MIB) {
        assert_in_range(sum_of(budget_of(bytes + MIB)) - sum_of(budget_of(bytes)), 1, MIB);
    }
}

static void flushes_and_the_log_shrink_with_the_free_disk_space(void **state)
{
    const struct budget full = budget_of(BUDGET_AMPLE_BYTES);
    const struct budget roomy = budget_on_disk(full, 1536 * MIB, 4096);

    (void)state;
    assert_int_equal(sum_of(roomy), sum_of(full));
    assert_int_equal(roomy.flush_pages, full.flush_pages);
    assert_false(roomy.waits_for_large_flush);
    assert_true(budget_on_disk(full, 1535 * MIB, 4096).waits_for_large_flush);
    assert_int_equal(budget_on_disk(full, UINT64_MAX, 4096).flush_bytes, full.flush_bytes);
    assert_int_equal(budget_on_disk(full, 256 * MIB, 4096).flush_bytes, 64 * MIB);
    assert_int_equal(budget_on_disk(full, 256 * MIB, 65536).flush_pages, 1024);
    assert_int_equal(budget_on_disk(full, 0, 4096).flush_bytes, 16 * MIB);
    assert_int_equal(budget_checkpoint_on_disk(1024 * MIB), full.checkpoint_bytes);
    assert_int_equal(budget_checkpoint_on_disk(0), 8 * MIB);
}

static void few_addresses_go_mostly_to_memory_and_many_to_the_map(void **state)
{
    (void)state;
    assert_int_equal(budget_unmapped_bytes(400 * MIB), 300 * MIB);
    assert_int_equal(budget_unmapped_bytes(1024 * MIB), 512 * MIB);
    assert_int_equal(budget_unmapped_bytes(8192 * MIB), 2048 * MIB);
    assert_true(budget_unmapped_bytes(UINT64_MAX) > BUDGET_FULL_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_enough_memory_the_limits_are_the_largest),
        cmocka_unit_test(beyond_2_gib_only_flushes_and_checkpoints_grow),
        cmocka_unit_test(without_memory_each_limit_still_holds_the_largest_request),
        cmocka_unit_test(the_limits_grow_with_the_memory_and_by_less),
        cmocka_unit_test(flushes_and_the_log_shrink_with_the_free_disk_space),
        cmocka_unit_test(few_addresses_go_mostly_to_memory_and_many_to_the_map),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
