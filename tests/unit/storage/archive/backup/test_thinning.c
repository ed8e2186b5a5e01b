/* Retention where space is short: which full backups are thinned out, and when the rest expire. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "storage/archive/archiver/archiver_private.h"
#include "tests/lib/base/patience.h"

#define DAY        RETENTION_DAY_MS
#define FIRST_MS   (1000 * DAY)
#define FULL_BYTES 1000ull
#define DAY_STEPS  12ull /* Log entries per day. */
#define MOST_DAYS  128u
#define INDEXES    ((MOST_DAYS + 1) * DAY_STEPS)

/* The full of day N is at index N * DAY_STEPS. */
struct fixture {
    struct catalog catalog;
    uint64_t delta_ends[INDEXES]; /* The real last index of the delta that begins at an index. */
    struct retention_policy policy;
    struct retention_plan plan;
    uint64_t now_ms;
    uint64_t random;
};

static void clear(struct fixture *f)
{
    catalog_close(&f->catalog);
    f->catalog.fulls = memory_new_zeroed(MOST_DAYS, sizeof *f->catalog.fulls);
    f->catalog.deltas = memory_new_zeroed(INDEXES / 2, sizeof *f->catalog.deltas);
    f->catalog.merged = memory_new_zeroed(INDEXES / 2, sizeof *f->catalog.merged);
    f->policy = retention_of_days(30);
    f->policy.expiry_ms = 32 * DAY;
}

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);

    f->random = test_seed() | 1;
    clear(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    retention_plan_close(&f->plan);
    catalog_close(&f->catalog);
    free(f);
    return 0;
}

static uint64_t below(struct fixture *f, uint64_t end)
{
    return (random_next(&f->random) >> 8) % end;
}

static struct catalog_full *add_full(struct fixture *f, uint64_t day)
{
    struct catalog_full *full = &f->catalog.fulls[f->catalog.n_fulls++];

    f->now_ms = FIRST_MS + day * DAY;
    *full = (struct catalog_full){.index = day * DAY_STEPS,
                                  .time_ms = f->now_ms,
                                  .created_ms = f->now_ms,
                                  .bytes = FULL_BYTES,
                                  .is_whole = true,
                                  .verified.when_ms = f->now_ms};
    return full;
}

static void add_merged(struct fixture *f, uint64_t first_index, uint64_t last_index, uint64_t bytes)
{
    f->catalog.merged[f->catalog.n_merged++] = (struct catalog_merged){.first_index = first_index,
                                                                       .last_index = last_index,
                                                                       .created_ms = f->now_ms,
                                                                       .bytes = bytes};
}

static void add_delta(struct fixture *f, uint64_t first_index, uint64_t last_index, uint64_t bytes)
{
    f->delta_ends[first_index] = last_index;
    f->catalog.deltas[f->catalog.n_deltas++] =
        (struct catalog_delta){.first_index = first_index, .bytes = bytes};
}

/* A verified full, and one merged backup of one byte that leads to it. */
static void add_day(struct fixture *f, uint64_t day)
{
    add_full(f, day);
    if (day > 0) {
        add_merged(f, (day - 1) * DAY_STEPS + 1, day * DAY_STEPS, 1);
    }
}

static void add_days(struct fixture *f, unsigned n)
{
    for (unsigned day = 0; day < n; day++) {
        add_day(f, day);
    }
}

static void plan(struct fixture *f)
{
    struct catalog *catalog = &f->catalog;

    catalog->bytes = 0;
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        catalog->bytes += catalog->fulls[i].bytes;
    }
    for (size_t i = 0; i < catalog->n_deltas; i++) {
        catalog->bytes += catalog->deltas[i].bytes;
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        catalog->bytes += catalog->merged[i].bytes;
    }
    catalog_settle(catalog);
    retention_plan_close(&f->plan);
    retention_plan(catalog, &f->policy, f->now_ms, &f->plan);
}

/* Remove at most @n fulls and merged backups of the plan, in the order of prune(). */
static void carry_out(struct fixture *f, size_t n)
{
    struct catalog *catalog = &f->catalog;
    size_t n_fulls = 0;
    size_t n_merged = 0;

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        if (f->plan.drops_full[i] && n > 0) {
            n--;
        } else {
            catalog->fulls[n_fulls++] = catalog->fulls[i];
        }
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (f->plan.merged[i] != RETENTION_STAYS && n > 0) {
            n--;
        } else {
            catalog->merged[n_merged++] = catalog->merged[i];
        }
    }
    catalog->n_fulls = n_fulls;
    catalog->n_merged = n_merged;
}

/* @expected has one character for each of the first fulls: "F" stays, and "-" goes. */
static void assert_fulls(struct fixture *f, const char *expected)
{
    char found[MOST_DAYS + 1] = "";

    plan(f);
    for (size_t i = 0; i < strlen(expected); i++) {
        found[i] = f->plan.drops_full[i] ? '-' : 'F';
    }
    assert_string_equal(found, expected);
}

static size_t count_expired_merged(struct fixture *f)
{
    size_t n = 0;

    plan(f);
    for (size_t i = 0; i < f->catalog.n_merged; i++) {
        n += f->plan.merged[i] == RETENTION_OLD;
    }
    return n;
}

static void leave_room_for(struct fixture *f, unsigned n_fulls)
{
    f->policy.max_bytes = n_fulls * FULL_BYTES + FULL_BYTES * 7 / 10;
}

/* --- The conditions of thinning --- */

static void fulls_are_thinned_from_the_oldest_until_the_rest_fits(void **state)
{
    struct fixture *f = *state;

    add_days(f, 12);
    leave_room_for(f, 12);
    assert_fulls(f, "FFFFFFFFFFFF");
    leave_room_for(f, 10);
    assert_fulls(f, "F--FFFFFFFFF");
    leave_room_for(f, 4);
    assert_fulls(f, "F------F--FF");
    assert_int_equal(count_expired_merged(f), 0);

    leave_room_for(f, 3);
    assert_fulls(f, "-------F--FF");
    assert_int_equal(count_expired_merged(f), 7);
    f->policy.expiry_ms = 0;
    assert_fulls(f, "---------FFF");
}

static void what_is_pinned_in_use_or_after_the_newest_verified_full_is_not_thinned(void **state)
{
    struct fixture *f = *state;

    add_days(f, 7);
    f->catalog.fulls[2].is_pinned = true;
    leave_room_for(f, 4);
    assert_fulls(f, "F-F--FF");
    f->policy.in_use_index = 4 * DAY_STEPS;
    assert_fulls(f, "--F-FFF");
    f->policy.in_use_index = 0;
    f->catalog.fulls[5].verified.when_ms = 0;
    f->catalog.fulls[6].verified.when_ms = 0;
    assert_fulls(f, "--F-FFF");
}

static void only_a_verified_full_replaces_others(void **state)
{
    struct fixture *f = *state;

    add_days(f, 6);
    leave_room_for(f, 5);
    f->catalog.fulls[0].verified.when_ms = 0;
    assert_fulls(f, "FF-FFF");
    f->catalog.fulls[1].is_whole = false;
    assert_fulls(f, "FFF-FF");
}

static void the_full_after_a_gap_or_an_unmerged_delta_stays(void **state)
{
    struct fixture *f = *state;

    add_days(f, 6);
    leave_room_for(f, 4);
    f->catalog.merged[1].last_index--;
    assert_fulls(f, "F-F-FF");
    add_delta(f, 2 * DAY_STEPS, 2 * DAY_STEPS, 1);
    assert_fulls(f, "F-F-FF");
}

static void a_span_is_a_quarter_of_the_retention_and_at_most_seven_and_a_half_days(void **state)
{
    struct fixture *f = *state;

    add_days(f, 10);
    leave_room_for(f, 4);
    f->policy.deltas_ms = f->policy.fulls_ms = 90 * DAY;
    f->policy.expiry_ms = 92 * DAY;
    f->catalog.fulls[7].time_ms += DAY / 2;
    assert_fulls(f, "F------FFF");
    f->catalog.fulls[7].time_ms++;
    assert_fulls(f, "F-----F-FF");

    leave_room_for(f, 7);
    f->policy.deltas_ms = 12 * DAY;
    assert_fulls(f, "F--F-FFFFF");
    f->policy.deltas_ms--;
    assert_fulls(f, "F-F-F-FFFF");
}

static void a_replay_is_at_most_half_as_large_as_its_full(void **state)
{
    struct fixture *f = *state;

    add_days(f, 6);
    leave_room_for(f, 5);
    f->catalog.merged[0].bytes = FULL_BYTES / 2 - 1;
    assert_fulls(f, "F-FFFF");
    f->catalog.merged[0].bytes++;
    assert_fulls(f, "FF-FFF");
}

static void a_pinned_full_whose_deltas_expire_in_the_same_plan_replaces_none(void **state)
{
    struct fixture *f = *state;

    add_days(f, 33);
    f->catalog.fulls[0].is_pinned = true;
    leave_room_for(f, 32);
    f->now_ms--;
    assert_fulls(f, "F-FF");
    f->now_ms++;
    assert_fulls(f, "FF-F");
    assert_int_equal(count_expired_merged(f), 1);
}

/* --- Expiry --- */

/* Leaves the fulls of days 0, 7, 8 and 9, and then gives the repository all the room it needs. */
static void thin_first_week(struct fixture *f)
{
    add_days(f, 10);
    leave_room_for(f, 4);
    assert_fulls(f, "F------FFF");
    carry_out(f, SIZE_MAX);
    f->policy.max_bytes = 0;
    f->now_ms = FIRST_MS + f->policy.expiry_ms;
}

static void a_thinned_week_expires_on_time_although_there_is_room_again(void **state)
{
    struct fixture *f = *state;

    thin_first_week(f);
    assert_fulls(f, "-FFF");
    assert_int_equal(count_expired_merged(f), 7);
    f->now_ms--;
    assert_fulls(f, "FFFF");
    f->catalog.fulls[0].created_ms = 1; /* As in the first full of a new cluster. */
    assert_fulls(f, "FFFF");
    assert_int_equal(count_expired_merged(f), 0);
}

static void expiry_spares_a_long_span_and_the_newest_verified_full(void **state)
{
    struct fixture *f = *state;

    thin_first_week(f);
    f->catalog.fulls[1].is_whole = false;
    assert_fulls(f, "FFFF");
    f->catalog.fulls[1].is_whole = true;
    for (size_t i = 1; i < f->catalog.n_fulls; i++) {
        f->catalog.fulls[i].verified.when_ms = 0;
    }
    assert_fulls(f, "FFFF");
    assert_int_equal(count_expired_merged(f), 0);
}

/* Its daily fulls have the time of its last write, and hold the state of the whole idle period. */
static void an_idle_cluster_loses_no_point_of_the_retention(void **state)
{
    struct fixture *f = *state;

    add_day(f, 0);
    *add_full(f, 6) = f->catalog.fulls[0];
    f->catalog.fulls[1].created_ms = f->now_ms;
    add_full(f, 7);
    add_merged(f, 1, 7 * DAY_STEPS, 1);
    f->now_ms = FIRST_MS + 38 * DAY - 1;
    assert_fulls(f, "-FF");
    assert_int_equal(count_expired_merged(f), 0);
}

static void deltas_expire_although_an_interrupted_pruning_has_removed_their_full(void **state)
{
    struct fixture *f = *state;

    thin_first_week(f);
    plan(f);
    carry_out(f, 1);
    assert_int_equal(count_expired_merged(f), 7);

    f->catalog.has_damaged_parent = true; /* They may continue it. */
    assert_int_equal(count_expired_merged(f), 0);
    f->catalog.has_damaged_parent = false;
    f->catalog.has_parent = true;
    assert_int_equal(count_expired_merged(f), 0);
    f->catalog.merged[0].first_index++;
    assert_int_equal(count_expired_merged(f), 7);

    f->now_ms = f->catalog.merged[0].created_ms + 24 * DAY + DAY / 2;
    assert_int_equal(count_expired_merged(f), 7);
    f->now_ms--;
    assert_int_equal(count_expired_merged(f), 0);
}

static void deltas_without_their_full_go_before_another_full_does(void **state)
{
    struct fixture *f = *state;

    add_days(f, 4);
    leave_room_for(f, 2);
    f->catalog.merged[0].bytes = FULL_BYTES;
    plan(f);
    carry_out(f, 1);
    leave_room_for(f, 3);
    f->catalog.fulls[0].verified.when_ms = 0;
    assert_fulls(f, "FFF");
    assert_int_equal(count_expired_merged(f), 1);
}

static void a_full_whose_manifest_cannot_be_read_keeps_its_deltas(void **state)
{
    struct fixture *f = *state;

    thin_first_week(f);
    f->catalog.fulls[0] = (struct catalog_full){.bytes = FULL_BYTES};
    assert_fulls(f, "FFFF");
    assert_int_equal(count_expired_merged(f), 0);
}

static void the_expiry_and_the_promised_date_have_one_allowance_for_a_large_state(void **state)
{
    struct fixture *f = *state;
    struct archiver archiver = {.options = {.retention = retention_of_days(30),
                                            .schedule = {.full_ms = DAY, .prune_ms = 5}},
                                .is_large = true};

    add_days(f, 1);
    f->catalog.fulls[0].content_bytes = 100ull << 30;
    f->catalog.fulls[0].verified.took_ms = 3600000;
    archiver.catalog = f->catalog;
    archiver.options.retention.max_bytes = FORECAST_AUTO_BYTES;
    archiver_count_catalog(&archiver);

    assert_true(archiver.status.restore_ms > 0);
    assert_int_equal(archiver_policy(&archiver).expiry_ms,
                     32 * DAY + 2 * archiver.status.restore_ms);
    assert_int_equal(archiver.status.forgets_after_ms, archiver_policy(&archiver).expiry_ms + 5);
}

/* --- Months of daily pruning --- */

static void the_reach_for_each_room_is_that_of_the_manual(void **state)
{
    static const unsigned rows[][3] = {
        {3, 2, 8}, {4, 9, 15}, {6, 23, 29}, {8, 25, 31}, {16, 25, 31}};
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        clear(f);
        leave_room_for(f, rows[i][0]);
        for (unsigned day = 0; day < MOST_DAYS; day++) {
            add_day(f, day);
            plan(f);
            carry_out(f, SIZE_MAX);
            if (day >= 32) {
                assert_in_range(forecast_reach_ms(&f->catalog, f->now_ms) / DAY, rows[i][1],
                                rows[i][2]);
            }
        }
    }
}

/* The room changes, some fulls miss their test restore, and each first pruning is interrupted. */
static void nothing_outlives_the_erasure_date(void **state)
{
    struct fixture *f = *state;

    for (unsigned round = test_rounds(200, 20000); round > 0; round--) {
        clear(f);
        for (unsigned day = 0; day < MOST_DAYS; day++) {
            add_day(f, day);
            if (day % 3 != 0 && below(f, 2) == 0) {
                f->catalog.fulls[f->catalog.n_fulls - 1].verified.when_ms = 0;
            }
            if (below(f, 8) == 0) {
                leave_room_for(f, 1 + (unsigned)below(f, below(f, 2) == 0 ? 10 : 60));
            }
            plan(f);
            carry_out(f, below(f, 4));
            plan(f);
            carry_out(f, SIZE_MAX);

            assert_true(f->catalog.fulls[0].index / DAY_STEPS + 32 > day);
            assert_true(f->catalog.n_merged == 0 ||
                        f->catalog.merged[0].first_index / DAY_STEPS + 32 > day);
        }
    }
}

/* --- Random catalogs --- */

/* Add three ranges of entries from @index on, as deltas, merged backups, both, or gaps. The first
 * is never a gap, and the last may extend past the day's full. Returns the next index. */
static uint64_t add_random_steps(struct fixture *f, uint64_t index, uint64_t day, uint64_t bytes)
{
    for (unsigned i = 0; i < 3; i++) {
        const uint64_t kind = below(f, i == 0 ? 39 : 40);
        const uint64_t end = day * DAY_STEPS - (2 - i) * 4ull + (kind == 39 ? 0 : below(f, 2));

        if (kind < 8) {
            add_delta(f, index, end, below(f, bytes));
        }
        if (kind > 0 && kind < 39) {
            add_merged(f, index, end, below(f, bytes));
        }
        if (kind == 1) {
            add_merged(f, index, end - 1, below(f, bytes));
        }
        index = end + 1;
    }
    return index;
}

/* A regular catalog has whole fulls, exactly a day apart. */
static void make_random(struct fixture *f, bool is_regular)
{
    const unsigned days = 1 + (unsigned)below(f, 45);
    const uint64_t bytes = 1 + below(f, below(f, 4) == 0 ? FULL_BYTES : 30);
    uint64_t index = 1;

    clear(f);
    f->policy = retention_of_days(below(f, 2) == 0 ? 30 : 1 + (unsigned)below(f, 40));
    f->policy.expiry_ms = f->policy.deltas_ms + 2 * DAY;
    for (unsigned day = 0; day < days; day++) {
        struct catalog_full *full = add_full(f, day);

        index = day == 0 ? index : add_random_steps(f, index, day, bytes);
        full->bytes += below(f, FULL_BYTES / 5);
        full->is_pinned = below(f, 15) == 0;
        full->verified.when_ms *= below(f, 4) != 0;
        if (!is_regular) {
            full->is_whole = below(f, 15) != 0;
            full->time_ms -= below(f, DAY);
        }
    }
    add_delta(f, index, index, 1);
    f->now_ms += below(f, 2 * DAY);
}

static void mark_range(bool marks[INDEXES], uint64_t first_index, uint64_t last_index)
{
    for (uint64_t index = first_index; index <= last_index; index++) {
        marks[index] = true;
    }
}

/* The indexes that can be restored after the plan. */
static void find_points(const struct fixture *f, bool points[INDEXES])
{
    const struct catalog *catalog = &f->catalog;
    bool has_step[INDEXES] = {false};

    memset(points, 0, INDEXES);
    for (size_t i = 0; i < catalog->n_fulls; i++) {
        points[catalog->fulls[i].index] = catalog->fulls[i].is_whole && !f->plan.drops_full[i];
    }
    for (size_t i = 0; i < catalog->n_deltas; i++) {
        const uint64_t first_index = catalog->deltas[i].first_index;

        if (f->plan.deltas[i] == RETENTION_STAYS) {
            mark_range(has_step, first_index, f->delta_ends[first_index]);
        }
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (f->plan.merged[i] == RETENTION_STAYS) {
            mark_range(has_step, catalog->merged[i].first_index, catalog->merged[i].last_index);
        }
    }
    for (size_t index = 1; index < INDEXES; index++) {
        points[index] = points[index] || (points[index - 1] && has_step[index]);
    }
}

/* The index up to which the plan deletes the oldest days, with their entries. */
static uint64_t find_cut(const struct fixture *f)
{
    const struct catalog *catalog = &f->catalog;
    uint64_t index = 0;

    for (size_t i = 0; i < catalog->n_deltas && f->plan.deltas[i] == RETENTION_OLD; i++) {
        index = catalog->deltas[i].last_index;
    }
    for (size_t i = 0; i < catalog->n_merged; i++) {
        if (f->plan.merged[i] == RETENTION_OLD && catalog->merged[i].last_index > index) {
            index = catalog->merged[i].last_index;
        }
    }
    return (index + DAY_STEPS - 1) / DAY_STEPS * DAY_STEPS;
}

static void thinning_removes_no_point(void **state)
{
    struct fixture *f = *state;
    const unsigned rounds = test_rounds(5000, 500000);
    unsigned n_thinned = 0;
    bool before[INDEXES];
    bool after[INDEXES];

    for (unsigned round = 0; round < rounds; round++) {
        const struct catalog_full *used;
        uint64_t cut;

        make_random(f, false);
        used = &f->catalog.fulls[below(f, f->catalog.n_fulls)];
        f->policy.in_use_index = used->is_whole && below(f, 5) == 0 ? used->index : 0;
        plan(f);
        find_points(f, before);
        f->policy.max_bytes = 1 + below(f, f->catalog.bytes);
        plan(f);
        find_points(f, after);

        cut = find_cut(f);
        assert_memory_equal(before + cut, after + cut, INDEXES - cut);
        for (size_t i = 0; i < f->catalog.n_fulls; i++) {
            const struct catalog_full *full = &f->catalog.fulls[i];
            const bool is_in_use =
                f->policy.in_use_index != 0 && full->index >= f->policy.in_use_index;

            assert_false(f->plan.drops_full[i] && (full->is_pinned || is_in_use));
            n_thinned += f->plan.drops_full[i] && full->index > cut;
        }
    }
    assert_true(n_thinned > rounds);
}

static void the_plan_fits_whenever_deleting_the_oldest_days_would(void **state)
{
    struct fixture *f = *state;

    for (unsigned round = test_rounds(5000, 500000); round > 0; round--) {
        uint64_t expiry_ms;
        uint64_t least_bytes;

        make_random(f, false);
        expiry_ms = f->policy.expiry_ms;
        f->policy.expiry_ms = 0;
        f->policy.max_bytes = 1;
        plan(f);
        least_bytes = f->catalog.bytes - f->plan.bytes;
        f->policy.expiry_ms = expiry_ms;
        f->policy.max_bytes = least_bytes + below(f, 2) * below(f, f->plan.bytes + 1);
        plan(f);

        assert_true(f->catalog.bytes - f->plan.bytes <= f->policy.max_bytes);
    }
}

static void with_room_and_daily_fulls_the_plan_is_that_of_other_repositories(void **state)
{
    struct fixture *f = *state;
    const struct catalog *catalog = &f->catalog;

    for (unsigned round = test_rounds(5000, 500000); round > 0; round--) {
        struct retention_plan other;

        make_random(f, true);
        plan(f);
        f->policy.expiry_ms = 0;
        retention_plan(catalog, &f->policy, f->now_ms, &other);

        assert_memory_equal(f->plan.drops_full, other.drops_full, catalog->n_fulls);
        assert_memory_equal(f->plan.deltas, other.deltas, catalog->n_deltas * sizeof *other.deltas);
        assert_memory_equal(f->plan.merged, other.merged, catalog->n_merged * sizeof *other.merged);
        retention_plan_close(&other);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(fulls_are_thinned_from_the_oldest_until_the_rest_fits),
        TEST(what_is_pinned_in_use_or_after_the_newest_verified_full_is_not_thinned),
        TEST(only_a_verified_full_replaces_others),
        TEST(the_full_after_a_gap_or_an_unmerged_delta_stays),
        TEST(a_span_is_a_quarter_of_the_retention_and_at_most_seven_and_a_half_days),
        TEST(a_replay_is_at_most_half_as_large_as_its_full),
        TEST(a_pinned_full_whose_deltas_expire_in_the_same_plan_replaces_none),
        TEST(a_thinned_week_expires_on_time_although_there_is_room_again),
        TEST(expiry_spares_a_long_span_and_the_newest_verified_full),
        TEST(an_idle_cluster_loses_no_point_of_the_retention),
        TEST(deltas_expire_although_an_interrupted_pruning_has_removed_their_full),
        TEST(deltas_without_their_full_go_before_another_full_does),
        TEST(a_full_whose_manifest_cannot_be_read_keeps_its_deltas),
        TEST(the_expiry_and_the_promised_date_have_one_allowance_for_a_large_state),
        TEST(the_reach_for_each_room_is_that_of_the_manual),
        TEST(nothing_outlives_the_erasure_date),
        TEST(thinning_removes_no_point),
        TEST(the_plan_fits_whenever_deleting_the_oldest_days_would),
        TEST(with_room_and_daily_fulls_the_plan_is_that_of_other_repositories),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
