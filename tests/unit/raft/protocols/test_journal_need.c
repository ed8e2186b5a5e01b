/* For how long a member that needed the state makes the others hold their journals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/protocols/journal_need.h"

#define START_MS 1000000u

/* The member says each millisecond that it does not need the state; gives when the need ends. */
static uint64_t hear_until_over(struct journal_need *need, uint64_t now_ms)
{
    journal_need_hear(need, false, now_ms);
    while (journal_need_exists(need, now_ms)) {
        journal_need_hear(need, false, ++now_ms);
    }
    return now_ms;
}

static struct journal_need begin(void)
{
    struct journal_need need = {0};

    journal_need_hear(&need, true, START_MS);
    return need;
}

static void a_member_that_never_needed_the_state_has_no_need(void **state)
{
    struct journal_need need = {0};

    (void)state;
    assert_int_equal(hear_until_over(&need, START_MS), START_MS);
}

static void the_need_outlasts_the_hold_of_the_log(void **state)
{
    struct journal_need need = begin();

    (void)state;
    assert_int_equal(hear_until_over(&need, START_MS + JOURNAL_NEED_GAP_MS - 1),
                     START_MS + JOURNAL_NEED_MS);
    assert_true(JOURNAL_NEED_MS > LIMIT_HOLD_MS);
}

static void a_member_that_returns_gets_time_to_find_out_what_it_needs(void **state)
{
    static const uint64_t silences_ms[] = {JOURNAL_NEED_GAP_MS, JOURNAL_NEED_SILENCE_MS - 1};

    (void)state;
    for (size_t i = 0; i < sizeof silences_ms / sizeof *silences_ms; i++) {
        struct journal_need need = begin();
        uint64_t back_ms = START_MS + silences_ms[i];

        assert_true(journal_need_exists(&need, back_ms));
        assert_int_equal(hear_until_over(&need, back_ms), back_ms + JOURNAL_NEED_MS);
    }
}

static void a_long_silence_ends_the_need(void **state)
{
    struct journal_need need = begin();
    uint64_t back_ms = START_MS + JOURNAL_NEED_SILENCE_MS;

    (void)state;
    assert_false(journal_need_exists(&need, back_ms));
    assert_int_equal(hear_until_over(&need, back_ms), back_ms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_never_needed_the_state_has_no_need),
        cmocka_unit_test(the_need_outlasts_the_hold_of_the_log),
        cmocka_unit_test(a_member_that_returns_gets_time_to_find_out_what_it_needs),
        cmocka_unit_test(a_long_silence_ends_the_need),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
