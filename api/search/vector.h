/* Computes the cosine similarity of a query and stored vectors, directly from their JSON text
 * (docs/api/search.md). Pure functions, safe on any thread. */
#ifndef HOLDFAST_API_VECTOR_H
#define HOLDFAST_API_VECTOR_H

#include "api/search/vector_blocks.h"
#include "base/core/buffer.h"
#include "base/core/error.h"

#define VECTOR_DIMENSIONS 4096U

struct vector_query {
    size_t dimensions;
    /* Private. @numbers and @integers both hold the query vector, scaled so that its largest
     * absolute value is 1 and 4095 respectively. */
    double length;
    double integers_length;
    double numbers[VECTOR_DIMENSIONS];
    int16_t integers[VECTOR_DIMENSIONS];
    size_t n_blocks; /* Entries used in @blocks; 0 without AVX2, or for a short vector. */
    struct vector_block blocks[VECTOR_DIMENSIONS / VECTOR_BLOCK_DIMENSIONS];
};

enum vector_verdict {
    VECTOR_SCORED,
    VECTOR_MISSING, /* The item's member is absent or null. */
    VECTOR_NONE,    /* The item's member is an empty array. */
    /* The remaining verdicts mean that the vector is invalid. */
    VECTOR_MALFORMED,
    VECTOR_OTHER_LENGTH,
    VECTOR_NO_DIRECTION, /* The sum of the vector's squares is zero, or overflows. */
};

struct vector_score {
    enum vector_verdict verdict;
    double score;      /* The similarity, from -1 to 1; valid with VECTOR_SCORED. */
    size_t dimensions; /* The stored vector's length; valid with VECTOR_OTHER_LENGTH. */
};

/* Parse the JSON value at @place (see jsonwalk.h). Returns false unless it is an array of
 * numbers that is a valid vector. */
MUST_USE bool vector_read_query(struct slice place, struct vector_query *query);

/* Score the vector or array of vectors at @place. Returns the best score, or the verdict of the
 * first invalid vector. */
struct vector_score vector_score(const struct vector_query *query, struct slice place,
                                 struct buffer *scratch);

#endif
