/* Decodes a compact (base64) vector and multiplies it with the query in one pass, using AVX2.
 * Handles only whole blocks of 32 valid characters; vector.c does the rest. Pure, safe on any
 * thread. */
#ifndef HOLDFAST_API_VECTOR_BLOCKS_H
#define HOLDFAST_API_VECTOR_BLOCKS_H

#include "base/core/slice.h"

#define VECTOR_BLOCK_DIMENSIONS 24U

/* VECTOR_BLOCK_DIMENSIONS integers of a query, in the order of the decoder's output bytes. */
struct vector_block {
    int16_t of_low_bytes[16];
    int16_t of_high_bytes[16];
};

struct vector_sums {
    size_t dimensions; /* The number of dimensions included in the sums. */
    int32_t product;
    int32_t squares;
};

/* Arrange the query's @n @integers in @blocks, and return the number of blocks (0 without AVX2).
 * At least one integer is left for the scalar code in vector.c, so no block covers base64
 * padding. */
size_t vector_blocks_prepare(const int16_t *integers, size_t n, struct vector_block *blocks);

/* The dot product and the sum of squares over the first @n_blocks blocks of @text. All fields
 * are 0 unless those blocks are valid base64 and more text follows them. */
struct vector_sums vector_blocks_sum(const struct vector_block *blocks, size_t n_blocks,
                                     struct slice text);

#endif
