#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/node/disk_room.h"

#define FLOOR 256

static bool has_room(struct disk_room *room, uint64_t free, uint64_t file, uint64_t used)
{
    return disk_room_update(room, &(struct disk_usage){free, file, used});
}

/* The state has grown to 1000, in a file with the usual free pages. */
static struct disk_room filled(void)
{
    struct disk_room room = {.floor_bytes = FLOOR};

    assert_false(has_room(&room, 1339, 1, 1));
    assert_false(has_room(&room, 240, 1100, 1000));
    return room;
}

static void deleted_data_makes_room_until_it_is_replaced(void **state)
{
    struct disk_room room = filled();

    (void)state;
    assert_false(has_room(&room, 240, 1100, 969));
    assert_true(has_room(&room, 240, 1100, 968));
    assert_true(has_room(&room, 240, 1100, 984));
    assert_false(has_room(&room, 240, 1100, 985));
}

static void the_log_keeps_a_quarter_of_the_floor(void **state)
{
    struct disk_room room = filled();

    (void)state;
    assert_false(has_room(&room, 79, 1100, 1));
    assert_true(has_room(&room, 80, 1100, 1));
    assert_true(has_room(&room, 64, 1100, 1));
    assert_false(has_room(&room, 63, 1100, 1));
}

static void a_large_transaction_must_fit_into_the_file_and_the_disk(void **state)
{
    struct disk_room room = {.floor_bytes = FLOOR};

    (void)state;
    assert_false(has_room(&room, 135, 1040, 1000));
    assert_true(has_room(&room, 136, 1040, 1000));
    assert_true(has_room(&room, 120, 1040, 1000));
    assert_false(has_room(&room, 119, 1040, 1000));
}

static void space_that_new_values_do_not_reuse_stops_counting(void **state)
{
    struct disk_room room = filled();

    (void)state;
    assert_true(has_room(&room, 230, 1110, 500)); /* Deleting also writes pages. */
    assert_true(has_room(&room, 166, 1174, 564));
    assert_false(has_room(&room, 165, 1175, 565));
    assert_true(has_room(&room, 165, 1175, 500));
}

static void data_deleted_before_a_restart_counts(void **state)
{
    struct disk_room room = {.floor_bytes = FLOOR};

    (void)state;
    assert_true(has_room(&room, 240, 1100, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deleted_data_makes_room_until_it_is_replaced),
        cmocka_unit_test(the_log_keeps_a_quarter_of_the_floor),
        cmocka_unit_test(a_large_transaction_must_fit_into_the_file_and_the_disk),
        cmocka_unit_test(space_that_new_values_do_not_reuse_stops_counting),
        cmocka_unit_test(data_deleted_before_a_restart_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
