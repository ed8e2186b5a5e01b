/* Where members were reached is known to the next process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/net/address.h"
#include "raft/net/known_places.h"
#include "tests/lib/base/scratch.h"

struct fixture {
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 16];
    struct known_places *places;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->directory, "places");
    (void)snprintf(f->path, sizeof f->path, "%s/addresses", f->directory);
    f->places = known_places_open(f->path);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    known_places_close(f->places);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

static void note(struct fixture *f, uint64_t id, const char *text)
{
    struct sockaddr_storage socket;
    struct address address;

    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_REMOTE, 0, &address, NULL),
                     STATUS_OK);
    assert_true(address_is_literal(&address, &socket));
    known_places_note(f->places, id, &socket);
}

static void restart(struct fixture *f)
{
    known_places_close(f->places);
    f->places = known_places_open(f->path);
}

static void assert_known(struct fixture *f, uint64_t id, const char *expected)
{
    struct sockaddr_storage socket;
    char text[LIMIT_ADDRESS_BYTES + 1] = "";

    if (known_places_find(f->places, id, &socket)) {
        address_format_socket((const struct sockaddr *)&socket, text);
    }
    assert_string_equal(text, expected);
}

static void what_was_saved_is_known_to_the_next_process(void **state)
{
    struct fixture *f = *state;

    note(f, 1, "10.0.0.1:7081");
    note(f, UINT64_MAX, "[::1]:7081");
    note(f, 1, "10.0.0.9:7081"); /* It has moved. */
    known_places_save(f->places);
    note(f, 3, "10.0.0.3:7081");
    restart(f);

    assert_known(f, 1, "10.0.0.9:7081");
    assert_known(f, UINT64_MAX, "[::1]:7081");
    assert_known(f, 3, "");
    assert_known(f, 0, "");
}

static void members_that_come_take_the_places_of_the_oldest(void **state)
{
    struct fixture *f = *state;

    for (uint64_t id = 1; id <= LIMIT_MEMBERS + 1; id++) {
        note(f, id, "10.0.0.1:7081");
    }
    known_places_save(f->places);
    restart(f);

    assert_known(f, 1, "");
    assert_known(f, 2, "10.0.0.1:7081");
    assert_known(f, LIMIT_MEMBERS + 1, "10.0.0.1:7081");
}

static void damaged_lines_are_ignored(void **state)
{
    struct fixture *f = *state;
    FILE *file = fopen(f->path, "we");

    assert_non_null(file);
    for (int i = 0; i < 500; i++) {
        (void)fputc('7', file);
    }
    (void)fputs("\n\nx\n5\n6 some.host:7081\n7 10.0.0.7:7081\n8 10.0.0", file);
    assert_int_equal(fclose(file), 0);
    restart(f);

    assert_known(f, 5, "");
    assert_known(f, 6, "");
    assert_known(f, 7, "10.0.0.7:7081");
    assert_known(f, 8, "");
}

static void a_member_keeps_its_place_while_others_are_replaced(void **state)
{
    struct fixture *f = *state;

    note(f, 1, "10.0.0.1:7081");
    for (uint64_t id = 2; id <= LIMIT_MEMBERS + 1; id++) {
        known_places_keep(f->places, 1);
        note(f, id, "10.0.0.2:7081");
    }

    assert_known(f, 1, "10.0.0.1:7081");
    assert_known(f, 2, "");
    assert_known(f, LIMIT_MEMBERS + 1, "10.0.0.2:7081");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_was_saved_is_known_to_the_next_process),
        TEST(members_that_come_take_the_places_of_the_oldest),
        TEST(a_member_keeps_its_place_while_others_are_replaced),
        TEST(damaged_lines_are_ignored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
