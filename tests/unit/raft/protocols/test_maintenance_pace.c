/* The pace of maintenance, in a model with a backlog, a cost per record, a commit time and a rate
 * of writes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "raft/protocols/maintenance_pace.h"

#define ENDLESS 1000000000ull

struct model {
    uint64_t record_us;
    uint64_t record_faults;
    uint64_t commit_ms;
    uint64_t writes_per_s; /* Each adds a record, while an older one expires. */
    uint64_t backlog;

    struct maintenance_pace pace;
    uint64_t now_us;
    uint64_t written;
    uint64_t busy_us;
};

static void step(struct model *m)
{
    struct maintenance_report report = {.has_step = true};
    uint64_t added;

    if (m->now_us < m->pace.next_ms * 1000) {
        m->now_us = m->pace.next_ms * 1000;
    }
    maintenance_pace_proposed(&m->pace, m->now_us / 1000);
    m->now_us += m->commit_ms * 1000;
    added = m->now_us * m->writes_per_s / 1000000 - m->written;
    m->written += added;
    m->backlog += added;
    maintenance_pace_executed(&m->pace, &(struct maintenance_report){.growth = (int64_t)added},
                              m->now_us / 1000);

    assert_in_range(m->pace.records, MAINTENANCE_MIN_RECORDS, LIMIT_MAINTENANCE_RECORDS);
    report.records = m->backlog < m->pace.records ? (uint32_t)m->backlog : m->pace.records;
    m->backlog -= report.records;
    m->busy_us += report.records * m->record_us;
    m->now_us += report.records * m->record_us;
    report.growth = -(int64_t)report.records;
    report.faults = report.records * m->record_faults;
    report.has_more = m->backlog > 0;
    report.cost_ns = report.records * m->record_us * 1000;
    maintenance_pace_executed(&m->pace, &report, m->now_us / 1000);
}

static void run_steps(struct model *m, unsigned n)
{
    while (n-- > 0) {
        step(m);
    }
}

static void run_until(struct model *m, uint64_t seconds)
{
    if (m->now_us == 0) {
        maintenance_pace_init(&m->pace);
    }
    while (m->now_us < seconds * 1000000) {
        step(m);
    }
}

static void cold_records_get_short_steps_and_half_of_the_time(void **state)
{
    struct model m = {.record_us = 300, .commit_ms = 1, .backlog = ENDLESS};

    (void)state;
    run_until(&m, 10);

    assert_true(m.pace.records * m.record_us <= MAINTENANCE_STEP_MS * 1000ull);
    assert_in_range(100 * m.busy_us / m.now_us, 45, 60);
}

static void cached_records_get_full_steps_without_pauses(void **state)
{
    (void)state;
    for (uint64_t commit_ms = 1; commit_ms <= 1000; commit_ms *= 10) {
        struct model m = {.record_us = 2, .commit_ms = commit_ms, .backlog = ENDLESS};

        run_until(&m, 10);

        assert_int_equal(m.pace.records, LIMIT_MAINTENANCE_RECORDS);
        assert_int_equal(m.pace.next_ms, m.now_us / 1000);
    }
}

static void a_slow_commit_does_not_lower_the_share_of_time(void **state)
{
    struct model m = {.record_us = 300, .commit_ms = 60, .backlog = ENDLESS};

    (void)state;
    run_until(&m, 60);

    assert_in_range(100 * m.busy_us / m.now_us, 45, 60);
}

static void a_fast_disk_gets_a_limited_rate_of_reads_unless_writes_need_more(void **state)
{
    struct model m = {.record_us = 50, .record_faults = 1, .commit_ms = 1, .backlog = ENDLESS};
    struct model busy = m;

    (void)state;
    busy.writes_per_s = 15000;
    run_until(&m, 10);
    run_until(&busy, 1000);

    assert_in_range((ENDLESS - m.backlog) / 10, 900, 1100);
    assert_in_range(busy.backlog, 0, ENDLESS + 5ull * MAINTENANCE_DEBT_RECORDS);
}

static void one_stalled_commit_does_not_lengthen_the_steps(void **state)
{
    struct model m = {.record_us = 300, .commit_ms = 1, .backlog = ENDLESS};
    uint32_t before;

    (void)state;
    run_until(&m, 1);
    before = m.pace.records;
    m.commit_ms = 100;
    step(&m);

    assert_int_equal(m.pace.records, before);
}

static void a_trickle_does_not_prepare_a_large_step(void **state)
{
    struct model m = {.record_us = 2, .commit_ms = 2, .writes_per_s = 1000, .backlog = 10000};

    (void)state;
    run_until(&m, 10);

    assert_int_equal(m.pace.records, MAINTENANCE_FIRST_RECORDS);
}

static void a_stalled_step_is_followed_by_a_limited_pause(void **state)
{
    struct model m = {.record_us = 100000, .commit_ms = 1, .backlog = ENDLESS};

    (void)state;
    run_until(&m, 10);

    assert_int_equal(m.pace.next_ms, m.now_us / 1000 + MAINTENANCE_WAIT_MS);
}

/* The writes use 95 % of what consecutive full steps can remove. */
static void maintenance_keeps_up_whenever_full_steps_would(void **state)
{
    (void)state;
    for (uint64_t commit_ms = 1; commit_ms <= 256; commit_ms *= 4) {
        for (uint64_t record_us = 3; record_us <= 3000; record_us *= 10) {
            struct model m = {.record_us = record_us, .commit_ms = commit_ms};
            uint64_t settled;

            m.writes_per_s = 950000ull * LIMIT_MAINTENANCE_RECORDS /
                             (commit_ms * 1000 + LIMIT_MAINTENANCE_RECORDS * record_us);
            maintenance_pace_init(&m.pace);
            run_steps(&m, 500000);
            settled = m.backlog;
            run_steps(&m, 100000);

            assert_in_range(m.backlog, 0, settled + 2ull * LIMIT_MAINTENANCE_RECORDS);
            assert_in_range(m.backlog, 0, 20ull * MAINTENANCE_DEBT_RECORDS);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cold_records_get_short_steps_and_half_of_the_time),
        cmocka_unit_test(cached_records_get_full_steps_without_pauses),
        cmocka_unit_test(a_slow_commit_does_not_lower_the_share_of_time),
        cmocka_unit_test(a_fast_disk_gets_a_limited_rate_of_reads_unless_writes_need_more),
        cmocka_unit_test(one_stalled_commit_does_not_lengthen_the_steps),
        cmocka_unit_test(a_trickle_does_not_prepare_a_large_step),
        cmocka_unit_test(a_stalled_step_is_followed_by_a_limited_pause),
        cmocka_unit_test(maintenance_keeps_up_whenever_full_steps_would),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
