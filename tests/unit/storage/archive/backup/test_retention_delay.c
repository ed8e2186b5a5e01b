/* Retention marks, and the retention that follows from them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/archive/backup/marks.h"
#include "storage/archive/retention/prune.h"
#include "storage/archive/retention/retention_delay.h"
#include "tests/lib/archive/archive_fixture.h"

#define DAY  RETENTION_DAY_MS
#define HOUR (DAY / 24)
#define THEN (20000 * DAY)
#define BASE ARCHIVE_FIXTURE_CLUSTER "/cluster/"

static void the_largest_value_that_still_applies_counts(void **state)
{
    static struct {
        struct names_retention marks[4];
        unsigned setting;
        uint64_t now_ms;
        struct retention_delay expected;
    } cases[] = {
        /* No mark, no change, and a higher setting. */
        {{{0, 0}}, 30, THEN, {30, 0}},
        {{{0, 30}}, 30, THEN, {30, 0}},
        {{{0, 30}}, 31, THEN, {31, 0}},
        /* A change without a mark was made just now, also if the time is old. */
        {{{0, 31}}, 30, THEN, {31, THEN + 7 * DAY}},
        {{{0, 30}, {THEN, 90}}, 30, 0, {90, THEN + 2}},
        /* The last moment of the week, and the next. */
        {{{0, 90}, {THEN, 30}}, 30, THEN + 7 * DAY - 1, {90, THEN + 7 * DAY}},
        {{{0, 90}, {THEN, 30}}, 30, THEN + 7 * DAY, {30, 0}},
        /* A typo that lasted an hour, and its correction. */
        {{{0, 20}, {THEN - HOUR, 2000}, {THEN, 20}}, 20, THEN + HOUR - 1, {2000, THEN + HOUR}},
        {{{0, 20}, {THEN - HOUR, 2000}, {THEN, 20}}, 20, THEN + HOUR, {20, 0}},
        {{{0, 90}, {THEN, 9}}, 90, THEN, {90, 0}},
        /* Two steps down. */
        {{{0, 90}, {THEN, 30}, {THEN + 5 * DAY, 2}}, 2, THEN + 6 * DAY, {90, THEN + 7 * DAY}},
        {{{0, 90}, {THEN, 30}, {THEN + 5 * DAY, 2}}, 2, THEN + 7 * DAY, {30, THEN + 10 * DAY}},
        /* Writers that take turns do not shorten the week. */
        {{{0, 90}, {THEN, 30}, {THEN + 1, 90}, {THEN + 9, 30}}, 30, THEN + 9, {90, THEN + 7 * DAY}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct catalog catalog = {.retentions = cases[i].marks};
        struct retention_delay delay;

        while (catalog.n_retentions < 4 && cases[i].marks[catalog.n_retentions].days != 0) {
            catalog.n_retentions++;
        }
        delay = retention_delay_at(&catalog, cases[i].setting, cases[i].now_ms);
        assert_int_equal(delay.days, cases[i].expected.days);
        assert_int_equal(delay.until_ms, cases[i].expected.until_ms);
    }
}

static void marks_begin_at_zero_and_never_go_back(void **state)
{
    static const uint64_t times[] = {0, THEN, THEN + 1};
    struct catalog catalog = {.n_retentions = 0};
    struct names_retention mark;

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        assert_true(retention_delay_next_mark(&catalog, 9 - i, THEN, &mark));
        assert_int_equal(mark.time_ms, times[i]);
        catalog_add_retention(&catalog, &mark);
        assert_false(retention_delay_next_mark(&catalog, 9 - i, THEN, &mark));
    }
    catalog_close(&catalog);
}

static void only_exact_names_are_marks(void **state)
{
    struct names_parsed parsed;

    (void)state;
    assert_true(names_parse(BASE "retention/99999999999999-99999", &parsed));
    assert_int_equal(parsed.kind, NAMES_RETENTION);
    assert_int_equal(parsed.retention.time_ms, NAMES_MAX_MS);
    assert_int_equal(parsed.retention.days, 99999);
    assert_false(names_parse(BASE "retention/100000000000000-00030", &parsed));
    assert_false(names_parse(BASE "retention/00000000000000-100000", &parsed));
    assert_false(names_parse(BASE "retention/00000000000000--0030", &parsed));
    assert_false(names_parse(BASE "retention/0-30", &parsed));
}

static void count_base(void *data, const char *base)
{
    (void)base;
    ++*(unsigned *)data;
}

static void marks_alone_are_no_chain_and_go_with_an_abandoned_one(void **state)
{
    const struct retention_policy policy = retention_of_days(30);
    const struct names_retention mark = {.days = 30};
    struct archive_fixture *f = *state;
    struct retention_plan plan;
    struct prune_totals totals;
    struct catalog catalog;
    const struct prune_options options = {
        .repository = f->repository, .base = BASE, .catalog = &catalog, .plan = &plan};
    unsigned n_bases = 0;

    assert_int_equal(marks_retention(f->repository, BASE, &mark, f->work_path, &f->error),
                     STATUS_OK);
    assert_int_equal(catalog_bases(f->repository, count_base, &n_bases, &f->error), STATUS_OK);
    assert_int_equal(n_bases, 0);

    assert_int_equal(catalog_load(f->repository, BASE, NULL, &catalog, &f->error), STATUS_OK);
    assert_true(retention_plan_abandoned(&catalog, &policy, 1, THEN, &plan));
    assert_int_equal(prune(&options, &totals, &f->error), STATUS_OK);

    catalog_close(&catalog);
    assert_int_equal(catalog_load(f->repository, BASE, NULL, &catalog, &f->error), STATUS_OK);
    assert_int_equal(catalog.n_retentions, 0);
    retention_plan_close(&plan);
    catalog_close(&catalog);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_value_that_still_applies_counts),
        cmocka_unit_test(marks_begin_at_zero_and_never_go_back),
        cmocka_unit_test(only_exact_names_are_marks),
        cmocka_unit_test_setup_teardown(marks_alone_are_no_chain_and_go_with_an_abandoned_one,
                                        archive_fixture_setup, archive_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
