/* Base64 in both alphabets. Only the one spelling that encoding gives is accepted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text/base64.h"

/* Both functions append to what the buffer has. */
static void expect_pair(enum base64_alphabet alphabet, const char *bytes, const char *text)
{
    struct buffer made = BUFFER_EMPTY;

    buffer_append_byte(&made, '#');
    base64_encode(alphabet, slice_of_string(bytes), &made);
    assert_true(slice_equals_string(slice_from(buffer_slice(&made), 1), text));
    made.size = 1;
    assert_true(base64_decode(alphabet, slice_of_string(text), &made));
    assert_true(slice_equals_string(slice_from(buffer_slice(&made), 1), bytes));
    assert_int_equal(made.data[0], '#');
    buffer_close(&made);
}

static void the_vectors_of_rfc_4648_hold(void **state)
{
    static const char *const vectors[][3] = {
        {"", "", ""},
        {"f", "Zg==", "Zg"},
        {"fo", "Zm8=", "Zm8"},
        {"foo", "Zm9v", "Zm9v"},
        {"foob", "Zm9vYg==", "Zm9vYg"},
        {"fooba", "Zm9vYmE=", "Zm9vYmE"},
        {"foobar", "Zm9vYmFy", "Zm9vYmFy"},
        {"\xfb\xff", "+/8=", "-_8"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++) {
        expect_pair(BASE64_STANDARD, vectors[i][0], vectors[i][1]);
        expect_pair(BASE64_URL, vectors[i][0], vectors[i][2]);
    }
}

static void expect_refused(enum base64_alphabet alphabet, const char *const *texts)
{
    struct buffer bytes = BUFFER_EMPTY;

    for (; *texts != NULL; texts++) {
        assert_false(base64_decode(alphabet, slice_of_string(*texts), &bytes));
        assert_int_equal(bytes.size, 0);
    }
    buffer_close(&bytes);
}

static void other_spellings_are_refused(void **state)
{
    static const char *const never[] = {
        "Z",    "=",        "====",  "Z===",     "Zg=",      "Zg===", "Zh==",    "Zh",
        "Zm9=", "Zg==Zg==", " Zm9v", "    Zm9v", "Zm9v\r\n", "Zm\n9", "Zm9\xff", NULL};
    static const char *const not_standard[] = {"Zg", "Zm8", "-_8=", NULL};
    static const char *const not_in_urls[] = {"Zg==", "Zm8=", "+/8", NULL};

    (void)state;
    expect_refused(BASE64_STANDARD, never);
    expect_refused(BASE64_URL, never);
    expect_refused(BASE64_STANDARD, not_standard);
    expect_refused(BASE64_URL, not_in_urls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_vectors_of_rfc_4648_hold),
        cmocka_unit_test(other_spellings_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
