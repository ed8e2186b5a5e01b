/* Decodes and multiplies a compact vector in one pass, on processors with AVX2. It takes only whole
 * blocks of 32 valid characters; vector.c does the rest. Pure, any thread. */
#ifndef HOLDFAST_API_VECTOR_BLOCKS_H
#define HOLDFAST_API_VECTOR_BLOCKS_H

#include "base/core/slice.h"

#define VECTOR_BLOCK_DIMENSIONS 24U

/* That many integers of a query, in the order in which the decoder produces its bytes. */
struct vector_block {
    int16_t of_low_bytes[16];
    int16_t of_high_bytes[16];
};

struct vector_sums {
    size_t dimensions; /* That were summed. */
    int32_t product;
    int32_t squares;
};

/* Fills @blocks, and returns their number, which is 0 on other processors. At least one of the @n
 * integers remains, so no block has padding. */
size_t vector_blocks_prepare(const int16_t *integers, size_t n, struct vector_block *blocks);

/* The sums over the start of @text. All are 0 unless it has @n_blocks valid blocks, and more. */
struct vector_sums vector_blocks_sum(const struct vector_block *blocks, size_t n_blocks,
                                     struct slice text);

#endif
