/* The paths that take many bytes at a time give the results of those that take one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/search/vector.h"
#include "storage/json/jsonwalk.h"
#include "tests/lib/base/deadline.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static struct vector_query query;
static struct buffer text;

/* Without @random, all numbers are equal. */
static void make_query(size_t dimensions, uint64_t *random)
{
    buffer_clear(&text);
    buffer_append_string(&text, "[1");
    for (size_t i = 1; i < dimensions; i++) {
        buffer_append_format(&text, ",%d", random == NULL ? 1 : (int16_t)random_next(random));
    }
    buffer_append_byte(&text, ']');
    assert_true(vector_read_query(buffer_slice(&text), &query));
}

/* Without @random, all bytes are -128. */
static void make_compact(size_t dimensions, uint64_t *random)
{
    buffer_clear(&text);
    buffer_append_byte(&text, '"');
    for (size_t i = 0; i < (4 * dimensions + 2) / 3; i++) {
        buffer_append(&text, random == NULL ? &"gICA"[i % 4] : &digits[random_next(random) % 64],
                      1);
    }
    buffer_append(&text, "==", (3 - dimensions % 3) % 3);
    buffer_append_byte(&text, '"');
}

static struct vector_score score_both_ways(void)
{
    struct buffer scratch = BUFFER_EMPTY;
    const struct vector_score fast = vector_score(&query, buffer_slice(&text), &scratch);
    const size_t n_blocks = query.n_blocks;
    struct vector_score portable;

    query.n_blocks = 0;
    portable = vector_score(&query, buffer_slice(&text), &scratch);
    query.n_blocks = n_blocks;
    assert_int_equal(fast.verdict, portable.verdict);
    assert_int_equal(fast.dimensions, portable.dimensions);
    assert_memory_equal(&fast.score, &portable.score, sizeof fast.score);
    buffer_close(&scratch);
    return fast;
}

static void random_vectors_have_the_same_bits(void **state)
{
    uint64_t random = test_seed();

    (void)state;
    for (size_t i = 8; i < 400; i++) {
        const size_t n = i < 200 ? i : 8 + random_next(&random) % (VECTOR_DIMENSIONS - 7);

        make_query(n, &random);
        for (size_t other = n - 3; other <= n + 2; other++) {
            make_compact(other, &random);
            assert_int_equal(score_both_ways().verdict,
                             other == n ? VECTOR_SCORED : VECTOR_OTHER_LENGTH);
        }
        /* Valid blocks are not left to the portable path. */
        assert_int_equal(
            vector_blocks_sum(query.blocks, query.n_blocks, slice_from(buffer_slice(&text), 1))
                .dimensions,
            query.n_blocks * VECTOR_BLOCK_DIMENSIONS);
    }
}

static void each_byte_is_validated_in_each_place(void **state)
{
    uint64_t random = test_seed();

    (void)state;
    make_query(51, &random);
    for (size_t place = 1; place <= 66; place++) {
        make_compact(51, &random);
        for (int byte = 1; byte < 256; byte++) {
            text.data[place] = byte == '"' || byte == '\\' ? 0 : (uint8_t)byte;
            assert_int_equal(score_both_ways().verdict,
                             strchr(digits, byte) != NULL ? VECTOR_SCORED : VECTOR_MALFORMED);
        }
    }
}

static void the_largest_sums_do_not_overflow(void **state)
{
    (void)state;
    make_query(VECTOR_DIMENSIONS, NULL);
    make_compact(VECTOR_DIMENSIONS, NULL);
    assert_true(score_both_ways().score < -0.999999);
    make_compact(VECTOR_DIMENSIONS + 2, NULL);
    assert_int_equal(score_both_ways().dimensions, VECTOR_DIMENSIONS + 2);
    make_compact(VECTOR_DIMENSIONS + 3, NULL);
    assert_int_equal(score_both_ways().verdict, VECTOR_MALFORMED);
}

static void an_array_is_skipped_wherever_its_numbers_end(void **state)
{
    static const char *const ends[] = {"]", ",\"1234567890123456]\"]", ",{                }]",
                                       ",[12345678901234567],2]"};
    static const char after[] = ",1234567890123456789]";

    (void)state;
    for (int width = 1; width < 50; width++) {
        for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
            buffer_clear(&text);
            buffer_append_format(&text, "[%*d", width, 1);
            assert_int_equal(jsonwalk_skip(buffer_slice(&text)).size, 0);
            buffer_append_format(&text, "%s%s", ends[i], after);
            assert_true(slice_equals_string(jsonwalk_skip(buffer_slice(&text)), after));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_vectors_have_the_same_bits),
        cmocka_unit_test(each_byte_is_validated_in_each_place),
        cmocka_unit_test(the_largest_sums_do_not_overflow),
        cmocka_unit_test(an_array_is_skipped_wherever_its_numbers_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
