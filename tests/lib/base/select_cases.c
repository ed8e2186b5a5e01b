/* Selects test cases by CMOCKA_TEST_FILTER and CMOCKA_SKIP_FILTER, which cmocka itself reads only
 * from version 2. Nothing refers to this file, so Makefile.am names its object for every test
 * program. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void select_cases(void)
{
    cmocka_set_test_filter(getenv("CMOCKA_TEST_FILTER"));
    cmocka_set_skip_filter(getenv("CMOCKA_SKIP_FILTER"));
}
