/* Which of the entries that libraft offers are sent to a member. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/seam/window.h"

#define TERM        3u
#define MATCH       10u
#define ENTRY_BYTES UINT64_C(100)
#define LOG_ENTRIES 2000u

struct fixture {
    struct window window;
    struct raft_entry log[LOG_ENTRIES]; /* By index. */
    uint64_t free_bytes;
    uint64_t now_ms;
};

static void respond(struct fixture *f, uint64_t rejected, uint64_t index)
{
    const struct raft_append_entries_result result = {.rejected = rejected,
                                                      .last_log_index = index};

    window_respond(&f->window, &result, f->now_ms);
}

static int set_up(void **state)
{
    static struct fixture f;

    f = (struct fixture){.free_bytes = UINT64_MAX};
    for (unsigned i = 0; i < LOG_ENTRIES; i++) {
        f.log[i] = (struct raft_entry){.term = TERM, .type = RAFT_COMMAND, .buf.len = ENTRY_BYTES};
    }
    respond(&f, 0, MATCH);
    *state = &f;
    return 0;
}

static struct raft_append_entries offer(struct fixture *f, uint64_t previous, unsigned n)
{
    struct raft_append_entries append = {
        .prev_log_index = previous, .entries = &f->log[previous + 1], .n_entries = n};

    window_trim(&f->window, &append, TERM, f->free_bytes, f->now_ms);
    return append;
}

static void expect_sent(struct fixture *f, struct raft_append_entries append, uint64_t previous,
                        unsigned n)
{
    assert_int_equal(append.prev_log_index, previous);
    assert_int_equal(append.n_entries, n);
    assert_true(n == 0 || append.entries == &f->log[previous + 1]);
    window_sent(&f->window, &append);
}

static void an_entry_is_sent_once(void **state)
{
    struct fixture *f = *state;

    expect_sent(f, offer(f, MATCH, 3), MATCH, 3);
    assert_int_equal(offer(f, MATCH, 5).prev_log_term, TERM);
    expect_sent(f, offer(f, MATCH, 5), MATCH + 3, 2);
    expect_sent(f, offer(f, MATCH, 2), MATCH + 5, 0);
    assert_false(f->window.has_withheld);
}

static void entries_are_limited_by_number(void **state)
{
    struct fixture *f = *state;

    expect_sent(f, offer(f, MATCH, WINDOW_MAX_ENTRIES + 1), MATCH, WINDOW_MAX_ENTRIES);
    assert_true(f->window.has_withheld);
    respond(f, 0, MATCH + 1);
    expect_sent(f, offer(f, MATCH + 1, WINDOW_MAX_ENTRIES + 1), MATCH + WINDOW_MAX_ENTRIES, 1);
}

static void entries_are_limited_by_size_but_two_always_fit(void **state)
{
    struct fixture *f = *state;

    f->free_bytes = 5 * ENTRY_BYTES;
    assert_int_equal(offer(f, MATCH, 9).n_entries, 5);
    f->free_bytes--;
    assert_int_equal(offer(f, MATCH, 9).n_entries, 4);
    f->free_bytes = 0;
    assert_int_equal(offer(f, MATCH, 9).n_entries, WINDOW_MIN_ENTRIES);
}

static void nothing_overtakes_entries_that_were_not_sent(void **state)
{
    struct fixture *f = *state;
    const struct raft_append_entries lost = offer(f, MATCH, 3);

    window_unsent(&f->window, &lost);
    assert_true(f->window.has_withheld);
    expect_sent(f, offer(f, MATCH + 3, 1), MATCH, 0);
    expect_sent(f, offer(f, MATCH, 4), MATCH, 4);
}

static void a_loss_is_repaired_in_three_steps(void **state)
{
    struct fixture *f = *state;
    const uint64_t end = MATCH + 5;

    expect_sent(f, offer(f, MATCH, 100), MATCH, 100);
    respond(f, end + 1, end);
    respond(f, 0, end - 1);
    assert_false(window_has_sent(&f->window, end));
    expect_sent(f, offer(f, MATCH, 100), end, 0);

    respond(f, 0, end);
    respond(f, 0, end);
    expect_sent(f, offer(f, end, 100), end, WINDOW_TEST_ENTRIES);

    respond(f, 0, end + 1);
    expect_sent(f, offer(f, end, 100), end + WINDOW_TEST_ENTRIES, 100 - WINDOW_TEST_ENTRIES);
}

static void a_hint_stays_between_the_match_index_and_the_rejected_one(void **state)
{
    struct fixture *f = *state;

    respond(f, MATCH + 20, MATCH + 20);
    expect_sent(f, offer(f, MATCH, 1), MATCH + 19, 0);
    respond(f, MATCH + 19, MATCH - 1);
    expect_sent(f, offer(f, MATCH, 1), MATCH, 0);
}

static void a_silent_member_gets_empty_messages(void **state)
{
    struct fixture *f = *state;

    f->now_ms = WINDOW_SILENT_MS;
    expect_sent(f, offer(f, MATCH, 1), MATCH, 1);
    f->now_ms++;
    expect_sent(f, offer(f, MATCH, 2), MATCH + 1, 0);
    respond(f, 0, 0);
    expect_sent(f, offer(f, MATCH, 2), MATCH + 1, 1);
}

static void a_configuration_starts_a_message(void **state)
{
    struct fixture *f = *state;

    f->log[MATCH + 3].type = RAFT_CHANGE;
    expect_sent(f, offer(f, MATCH, 5), MATCH, 2);
    expect_sent(f, offer(f, MATCH, 5), MATCH + 2, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(an_entry_is_sent_once, set_up),
        cmocka_unit_test_setup(entries_are_limited_by_number, set_up),
        cmocka_unit_test_setup(entries_are_limited_by_size_but_two_always_fit, set_up),
        cmocka_unit_test_setup(nothing_overtakes_entries_that_were_not_sent, set_up),
        cmocka_unit_test_setup(a_loss_is_repaired_in_three_steps, set_up),
        cmocka_unit_test_setup(a_hint_stays_between_the_match_index_and_the_rejected_one, set_up),
        cmocka_unit_test_setup(a_silent_member_gets_empty_messages, set_up),
        cmocka_unit_test_setup(a_configuration_starts_a_message, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
