/* Tables are read at a glance: aligned, no wider than the terminal, and with whole names. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/client/cli_table.h"

#define ADDRESS "storage-1.eu-north-1.example.net:7080" /* 37 columns */

/* Fill a table with cells up to the NULL, print and close it. */
static void assert_table(struct table *table, const char *const *cells, size_t width,
                         const char *expected)
{
    struct buffer out = BUFFER_EMPTY;

    for (; *cells != NULL; cells++) {
        table_add_string(table, *cells);
    }
    table_print(table, width, &out);
    buffer_append_byte(&out, '\0');
    assert_string_equal((const char *)out.data, expected);
    table_close(table);
    buffer_close(&out);
}

static void columns_are_aligned_and_cells_cannot_break_rows(void **state)
{
    static const char *const names[] = {"A", "LONGER", "C", NULL};
    static const char *const cells[] = {"one\ntwo", "7", "", "\xc3\xa4", "x", "end", NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    assert_table(&table, cells, 0,
                 "A         LONGER  C\n"
                 "one\\ntwo  7\n"
                 "\xc3\xa4         x       end\n");
}

static void a_column_without_values_is_left_out(void **state)
{
    static const char *const names[] = {"NAME", "ZONE", "LAG", "", NULL};
    static const char *const cells[] = {"n1", "-", "0", "", "n2", "", "-", "", NULL};
    static const char *const none[] = {NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    assert_table(&table, cells, 0,
                 "NAME  LAG\n"
                 "n1    0\n"
                 "n2    -\n");
    table_init(&table, names);
    assert_table(&table, none, 0, "NAME  ZONE  LAG\n");
}

static void a_last_column_of_text_is_cut_on_a_terminal_only(void **state)
{
    static const char *const names[] = {"A", "DATA", NULL};
    static const char *const cells[] = {"1",
                                        "\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4"
                                        "01234567",
                                        NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    table.ends_with_text = true;
    assert_table(&table, cells, 14,
                 "A  DATA\n"
                 "1  \xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4"
                 "0123\xe2\x80\xa6\n");
    table_init(&table, names);
    table.ends_with_text = true;
    assert_table(&table, cells, 0,
                 "A  DATA\n"
                 "1  \xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4\xc3\xa4"
                 "01234567\n");
}

static void a_long_name_gets_a_line_of_its_own(void **state)
{
    static const char *const names[] = {"KEY", "REVISION", "WRITTEN", NULL};
    static const char *const cells[] = {"a",  "1", "today", "quite/a/long/key/for/so/little/room",
                                        "22", "-", NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    assert_table(&table, cells, 32,
                 "KEY  REVISION  WRITTEN\n"
                 "a    1         today\n"
                 "quite/a/long/key/for/so/little/room\n"
                 "     22        -\n");
}

static void a_row_that_is_too_wide_takes_several_lines(void **state)
{
    static const char *const names[] = {"NAME", "ROLE", "API ADDRESS", "PEER ADDRESS", "LAG", NULL};
    static const char *const cells[] = {"n1", "leader", ADDRESS, ADDRESS, "0", NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    assert_table(&table, cells, 0,
                 "NAME  ROLE    API ADDRESS\n"
                 "    PEER ADDRESS                           LAG\n"
                 "n1    leader  " ADDRESS "\n"
                 "    " ADDRESS "  0\n");
}

static void a_further_line_with_nothing_in_it_is_left_out(void **state)
{
    static const char *const names[] = {"NODE", "API ADDRESS", "PEER ADDRESS", "", NULL};
    static const char *const cells[] = {"n1",    ADDRESS, ADDRESS, "newest", "n2",
                                        ADDRESS, ADDRESS, "",      NULL};
    struct table table;

    (void)state;
    table_init(&table, names);
    assert_table(&table, cells, 83,
                 "NODE  API ADDRESS                            PEER ADDRESS\n"
                 "n1    " ADDRESS "  " ADDRESS "\n"
                 "    newest\n"
                 "n2    " ADDRESS "  " ADDRESS "\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(columns_are_aligned_and_cells_cannot_break_rows),
        cmocka_unit_test(a_column_without_values_is_left_out),
        cmocka_unit_test(a_last_column_of_text_is_cut_on_a_terminal_only),
        cmocka_unit_test(a_long_name_gets_a_line_of_its_own),
        cmocka_unit_test(a_row_that_is_too_wide_takes_several_lines),
        cmocka_unit_test(a_further_line_with_nothing_in_it_is_left_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
