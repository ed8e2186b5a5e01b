#include "api/search/vector_blocks.h"

#ifdef __x86_64__
#include <immintrin.h>

#define BLOCK_CHARACTERS 32U
#define AVX2             __attribute__((target("avx2")))

AVX2 static __m256i load(const void *bytes)
{
    return _mm256_loadu_si256(bytes);
}

/* Look up 32 bytes in @table by the low four bits of each index. An index above 127 yields 0. */
AVX2 static __m256i look_up(const uint8_t table[16], __m256i indexes)
{
    return _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)table)),
                               indexes);
}

/* Returns 0 for each character that is not a base64 digit. A character's row in the ASCII table
 * is its high four bits, and its column the low four. */
AVX2 static __m256i validate(__m256i characters, __m256i rows)
{
    static const uint8_t bit_of_row[16] = {1, 2, 4, 8, 16, 32, 64, 128};
    static const uint8_t rows_of_column[16] = {0xa8, 0xf8, 0xf8, 0xf8, 0xf8, 0xf8, 0xf8, 0xf8,
                                               0xf8, 0xf8, 0xf0, 0x54, 0x50, 0x50, 0x50, 0x54};

    return look_up(rows_of_column, characters) & look_up(bit_of_row, rows);
}

/* Decode each group of four characters into one 24-bit number. */
AVX2 static __m256i decode(__m256i characters, __m256i rows)
{
    /* The amount to subtract from a character, by ASCII row. "/" shares its row with "+", so it
     * uses the previous row's entry. */
    static const uint8_t excess[16] = {
        0,       (uint8_t)('/' - 63), (uint8_t)('+' - 62), (uint8_t)('0' - 52), 'A', 'A', 'a' - 26,
        'a' - 26};
    const __m256i slashes = _mm256_cmpeq_epi8(characters, _mm256_set1_epi8('/'));
    const __m256i sextets =
        _mm256_sub_epi8(characters, look_up(excess, _mm256_add_epi8(rows, slashes)));
    const __m256i pairs = _mm256_maddubs_epi16(sextets, _mm256_set1_epi16(1 << 8 | 1 << 6));

    return _mm256_madd_epi16(pairs, _mm256_set1_epi32(1 << 16 | 1 << 12));
}

AVX2 static __m256i add_products(__m256i sums, __m256i a, __m256i b)
{
    return _mm256_add_epi32(sums, _mm256_madd_epi16(a, b));
}

AVX2 static int32_t total_of(__m256i sums)
{
    int32_t lanes[8];
    int32_t total = 0;

    memcpy(lanes, &sums, sizeof lanes);
    for (unsigned i = 0; i < 8; i++) {
        total += lanes[i];
    }
    return total;
}

AVX2 static struct vector_sums sum(const struct vector_block *blocks, size_t n_blocks,
                                   const uint8_t *text)
{
    const __m256i zero = _mm256_setzero_si256();
    __m256i valid = _mm256_set1_epi8(1);
    __m256i products = zero;
    __m256i squares = zero;

    for (size_t i = 0; i < n_blocks; i++) {
        const __m256i characters = load(text + BLOCK_CHARACTERS * i);
        const __m256i rows = _mm256_srli_epi16(characters, 4) & _mm256_set1_epi8(15);
        const __m256i groups = decode(characters, rows);
        const __m256i low_bytes = _mm256_srai_epi16(_mm256_slli_epi16(groups, 8), 8);
        const __m256i high_bytes = _mm256_srai_epi16(groups, 8);

        valid = _mm256_min_epu8(valid, validate(characters, rows));
        products = add_products(products, low_bytes, load(blocks[i].of_low_bytes));
        products = add_products(products, high_bytes, load(blocks[i].of_high_bytes));
        squares = add_products(squares, low_bytes, low_bytes);
        squares = add_products(squares, high_bytes, high_bytes);
    }
    if (_mm256_movemask_epi8(_mm256_cmpeq_epi8(valid, zero)) != 0) {
        return (struct vector_sums){0};
    }
    return (struct vector_sums){.dimensions = n_blocks * VECTOR_BLOCK_DIMENSIONS,
                                .product = total_of(products),
                                .squares = total_of(squares)};
}

size_t vector_blocks_prepare(const int16_t *integers, size_t n, struct vector_block *blocks)
{
    const size_t n_blocks = __builtin_cpu_supports("avx2") ? (n - 1) / VECTOR_BLOCK_DIMENSIONS : 0;

    for (size_t i = 0; i < n_blocks; i++) {
        /* Match the decoder's output order: a group's third, second and first byte, then a zero. */
        for (size_t k = 0; k < 16; k += 2, integers += 3) {
            blocks[i].of_low_bytes[k] = integers[2];
            blocks[i].of_high_bytes[k] = integers[1];
            blocks[i].of_low_bytes[k + 1] = integers[0];
            blocks[i].of_high_bytes[k + 1] = 0;
        }
    }
    return n_blocks;
}

struct vector_sums vector_blocks_sum(const struct vector_block *blocks, size_t n_blocks,
                                     struct slice text)
{
    return n_blocks > 0 && text.size > n_blocks * BLOCK_CHARACTERS
               ? sum(blocks, n_blocks, text.data)
               : (struct vector_sums){0};
}

#else

size_t vector_blocks_prepare(const int16_t *integers, size_t n, struct vector_block *blocks)
{
    (void)integers;
    (void)n;
    (void)blocks;
    return 0;
}

struct vector_sums vector_blocks_sum(const struct vector_block *blocks, size_t n_blocks,
                                     struct slice text)
{
    (void)blocks;
    (void)n_blocks;
    (void)text;
    return (struct vector_sums){0};
}

#endif
