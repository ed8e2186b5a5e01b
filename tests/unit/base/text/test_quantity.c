/* Durations, sizes, counts and lists, in the forms that people write. */
#include "base/text/quantity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "base/text/word_list.h"

struct sample {
    const char *text;
    uint64_t value;
};

static void a_duration_has_a_unit_or_that_of_its_place(void **state)
{
    static const struct sample samples[] = {
        {"150ms", 150},
        {"30s", 30000},
        {"5m", 300000},
        {"2h", 7200000},
        {"7d", 604800000},
        {"2w", 1209600000},
        {"1.5h", 5400000},
        {"1h30m", 5400000},
        {"30 s", 30000},
        {" 30S ", 30000},
        {"5 min", 300000},
        {"10 Minutes", 600000},
        {"1 day", 86400000},
        {"1h 5m 3s", 3903000},
        {"0", 0},
        {"30", 30000},
        {"0.25", 250},
        {"0.0006s", 1},
        {"3600000.0ms", 3600000},
    };

    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        uint64_t ms = 1;

        if (quantity_parse_duration(samples[i].text, QUANTITY_SECOND, &ms) != STATUS_OK ||
            ms != samples[i].value) {
            fail_msg("\"%s\" is %llu ms", samples[i].text, (unsigned long long)ms);
        }
    }
}

static void a_size_is_in_powers_of_1024(void **state)
{
    static const struct sample samples[] = {
        {"64M", 64 << 20},
        {"64MiB", 64 << 20},
        {"64MB", 64 << 20},
        {"512Mi", 512 << 20},
        {"2Gi", 2ull << 30},
        {"64m", 64 << 20},
        {"64 mb", 64 << 20},
        {"1.5G", 3ull << 29},
        {"10T", 10ull << 40},
        {"512", 512},
        {"512B", 512},
        {"4k", 4096},
        {"0", 0},
        {"18446744073709551615", UINT64_MAX},
    };

    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof samples[0]; i++) {
        uint64_t bytes = 1;

        if (quantity_parse_size(samples[i].text, &bytes) != STATUS_OK ||
            bytes != samples[i].value) {
            fail_msg("\"%s\" is %llu bytes", samples[i].text, (unsigned long long)bytes);
        }
    }
}

static void a_count_is_whole(void **state)
{
    uint64_t count = 0;

    (void)state;
    assert_int_equal(quantity_parse_count("1e6", &count), STATUS_OK);
    assert_int_equal(count, 1000000);
    assert_int_equal(quantity_parse_count(" 7.0 ", &count), STATUS_OK);
    assert_int_equal(count, 7);
    assert_int_equal(quantity_parse_count("7.5", &count), STATUS_INVALID);
    assert_int_equal(quantity_parse_count("7s", &count), STATUS_INVALID);
    assert_int_equal(quantity_parse_count("18446744073709551616", &count), STATUS_TOO_LARGE);
}

static void anything_else_is_refused(void **state)
{
    static const char *const wrong[] = {"",      " ",    "s",   "-5s", "+5s", "5x",
                                        "5 s x", "1h30", "5s,", "inf", "nan", ".5.5",
                                        "5..5s", "1:30", "5ss", "0x10"};
    uint64_t value;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        if (quantity_parse_duration(wrong[i], QUANTITY_SECOND, &value) != STATUS_INVALID) {
            fail_msg("\"%s\" is taken as a duration", wrong[i]);
        }
        if (quantity_parse_size(wrong[i], &value) != STATUS_INVALID) {
            fail_msg("\"%s\" is taken as a size", wrong[i]);
        }
    }
    assert_int_equal(quantity_parse_size("64iB", &value), STATUS_INVALID);
    assert_int_equal(quantity_parse_size("64 M 1K", &value), STATUS_INVALID);
}

static void what_no_number_holds_is_too_large(void **state)
{
    uint64_t value;

    (void)state;
    assert_int_equal(quantity_parse_size("99999999T", &value), STATUS_TOO_LARGE);
    assert_int_equal(quantity_parse_size("1.5e30", &value), STATUS_TOO_LARGE);
    assert_int_equal(quantity_parse_duration("999999999999999d", 1, &value), STATUS_TOO_LARGE);
    assert_int_equal(quantity_parse_duration("18446744073709551615ms 1ms", 1, &value),
                     STATUS_TOO_LARGE);
}

static void a_quantity_is_written_short_and_exact(void **state)
{
    char text[QUANTITY_TEXT_BYTES];

    (void)state;
    assert_string_equal(quantity_format_duration(90000, text), "90s");
    assert_string_equal(quantity_format_duration(172800000, text), "2d");
    assert_string_equal(quantity_format_duration(1001, text), "1001ms");
    assert_string_equal(quantity_format_duration(0, text), "0");
    assert_string_equal(quantity_format_size(256 << 20, text), "256M");
    assert_string_equal(quantity_format_size(1025, text), "1025");
}

/* --- Lists --- */

static void expect_words(const char *text, const char *expected)
{
    struct slice list = slice_of_string(text);
    struct buffer found = BUFFER_EMPTY;
    struct slice word;

    while (word_list_next(&list, &word)) {
        buffer_append_format(&found, "[%.*s]", (int)word.size, (const char *)word.data);
    }
    buffer_append_byte(&found, 0);
    assert_string_equal((const char *)found.data, expected);
    buffer_close(&found);
}

static void expect_urls(const char *text, const char *expected)
{
    static const char *const others[] = {"local", NULL};
    struct slice list = slice_of_string(text);
    struct buffer found = BUFFER_EMPTY;
    struct slice word;

    while (word_list_next_url(&list, others, &word)) {
        buffer_append_format(&found, "[%.*s]", (int)word.size, (const char *)word.data);
    }
    buffer_append_byte(&found, 0);
    assert_string_equal((const char *)found.data, expected);
    buffer_close(&found);
}

static void commas_and_blanks_part_the_words_of_a_list(void **state)
{
    (void)state;
    expect_words("a,b", "[a][b]");
    expect_words(" a, b  c\r\n\td,, e,", "[a][b][c][d][e]");
    expect_words(" ,\n", "");
    expect_words("", "");
}

static void a_comma_inside_a_url_parts_nothing(void **state)
{
    (void)state;
    expect_urls("local,file:///a", "[local][file:///a]");
    expect_urls("file:///a, local", "[file:///a][local]");
    expect_urls("postgres://h1,h2:5432/db?a=b,c s3://b",
                "[postgres://h1,h2:5432/db?a=b,c][s3://b]");
    expect_urls("file:///a,localhost,s3://b,", "[file:///a,localhost][s3://b]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_duration_has_a_unit_or_that_of_its_place),
        cmocka_unit_test(a_size_is_in_powers_of_1024),
        cmocka_unit_test(a_count_is_whole),
        cmocka_unit_test(anything_else_is_refused),
        cmocka_unit_test(what_no_number_holds_is_too_large),
        cmocka_unit_test(a_quantity_is_written_short_and_exact),
        cmocka_unit_test(commas_and_blanks_part_the_words_of_a_list),
        cmocka_unit_test(a_comma_inside_a_url_parts_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
