/* Leases end when they were not renewed, and never before. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/protocols/lease_table.h"

#define TTL_MS   1000u
#define AGAIN_MS 500u

static size_t ended(struct lease_table *table, uint64_t now_ms, uint64_t epochs[4])
{
    return lease_table_take_ended(table, now_ms, AGAIN_MS, epochs, 4);
}

static void a_lease_ends_after_its_time_and_not_before(void **state)
{
    struct lease_table table = {0};
    uint64_t epochs[4];

    (void)state;
    lease_table_add(&table, 7, TTL_MS, 0);
    lease_table_add(&table, 5, TTL_MS, 0); /* One that was revived. */
    lease_table_renew(&table, 5, 400);
    lease_table_renew(&table, 6, 400); /* Unknown. */
    assert_int_equal(ended(&table, TTL_MS + LEASE_GRACE_MS - 1, epochs), 0);
    assert_int_equal(ended(&table, TTL_MS + LEASE_GRACE_MS, epochs), 1);
    assert_int_equal(epochs[0], 7);
    assert_int_equal(ended(&table, TTL_MS + LEASE_GRACE_MS + 400, epochs), 1);
    assert_int_equal(epochs[0], 5);
    lease_table_close(&table);
}

static void it_is_told_again_until_it_is_removed(void **state)
{
    struct lease_table table = {0};
    uint64_t epochs[4];

    (void)state;
    lease_table_add(&table, 7, TTL_MS, 0);
    assert_int_equal(ended(&table, 5000, epochs), 1);
    assert_int_equal(ended(&table, 5000 + AGAIN_MS - 1, epochs), 0);
    assert_int_equal(ended(&table, 5000 + AGAIN_MS, epochs), 1);
    lease_table_remove(&table, 7);
    lease_table_remove(&table, 7);
    assert_int_equal(ended(&table, 9000, epochs), 0);
    lease_table_close(&table);
}

static void after_a_pause_all_have_their_full_time(void **state)
{
    struct lease_table table = {0};
    uint64_t epochs[4];

    (void)state;
    for (uint64_t epoch = 1; epoch <= 10000; epoch++) {
        lease_table_add(&table, epoch, TTL_MS, 0);
        lease_table_add(&table, epoch, TTL_MS, 0);
    }
    assert_int_equal(table.n, 10000);
    lease_table_renew_all(&table, 10000);
    assert_int_equal(ended(&table, 10000 + TTL_MS, epochs), 0);
    assert_int_equal(ended(&table, 10000 + TTL_MS + LEASE_GRACE_MS, epochs), 4);
    lease_table_close(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_ends_after_its_time_and_not_before),
        cmocka_unit_test(it_is_told_again_until_it_is_removed),
        cmocka_unit_test(after_a_pause_all_have_their_full_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
