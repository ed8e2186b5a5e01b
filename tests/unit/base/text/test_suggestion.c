#include "base/text/suggestion.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char *suggest(const char *word)
{
    static const char *const names[] = {"data-dir", "api-address", "peer-address", "name", "join"};
    struct suggestion suggestion;

    suggestion_start(&suggestion, slice_of_string(word));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        suggestion_consider(&suggestion, names[i]);
    }
    return suggestion_best(&suggestion);
}

static void the_closest_name_is_meant(void **state)
{
    (void)state;
    assert_string_equal(suggest("DATADIR"), "data-dir");
    assert_string_equal(suggest("data_dir"), "data-dir");
    assert_string_equal(suggest("nmae"), "name");
    assert_string_equal(suggest("pear-adress"), "peer-address");
}

static void nothing_is_suggested_for_what_is_like_no_name(void **state)
{
    char word[100] = {0};

    (void)state;
    assert_null(suggest("verbose"));
    assert_null(suggest("x"));
    assert_null(suggest(""));
    memset(word, 'a', sizeof word - 1);
    assert_null(suggest(word));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_closest_name_is_meant),
        cmocka_unit_test(nothing_is_suggested_for_what_is_like_no_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
