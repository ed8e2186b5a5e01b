/* Decimal numbers, up to the limit of 64 bits and one beyond it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text/decimal.h"

static void only_digits_within_64_bits_are_a_number(void **state)
{
    static const char *const bad[] = {"",
                                      " 1",
                                      "1 ",
                                      "+1",
                                      "-1",
                                      "/",
                                      ":",
                                      "0x1",
                                      "1e3",
                                      "18446744073709551616",
                                      "99999999999999999999"};
    uint64_t number = 7;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_false(decimal_parse(slice_of_string(bad[i]), &number));
        assert_false(decimal_parse_canonical(slice_of_string(bad[i]), &number));
    }
    assert_int_equal(number, 7);
    assert_true(decimal_parse_canonical(slice_of_string("18446744073709551615"), &number));
    assert_true(number == UINT64_MAX);
}

static void a_canonical_number_has_no_leading_zero(void **state)
{
    uint64_t number;

    (void)state;
    assert_false(decimal_parse_canonical(slice_of_string("01"), &number));
    assert_true(decimal_parse(slice_of_string("01"), &number));
    assert_int_equal(number, 1);
    assert_true(decimal_parse_canonical(slice_of_string("0"), &number));
    assert_int_equal(number, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_digits_within_64_bits_are_a_number),
        cmocka_unit_test(a_canonical_number_has_no_leading_zero),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
