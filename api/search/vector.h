/* The cosine similarity of a query and stored vectors, which stay JSON text (docs/api/search.md).
 * Pure, any thread. */
#ifndef HOLDFAST_API_VECTOR_H
#define HOLDFAST_API_VECTOR_H

#include "api/search/vector_blocks.h"
#include "base/core/buffer.h"
#include "base/core/error.h"

#define VECTOR_DIMENSIONS 4096U

struct vector_query {
    size_t dimensions;
    /* Private. The numbers are scaled to a peak of 1, and the integers to one of 4095. */
    double length;
    double integers_length;
    double numbers[VECTOR_DIMENSIONS];
    int16_t integers[VECTOR_DIMENSIONS];
    size_t n_blocks; /* 0: only the portable code runs. */
    struct vector_block blocks[VECTOR_DIMENSIONS / VECTOR_BLOCK_DIMENSIONS];
};

enum vector_verdict {
    VECTOR_SCORED,
    VECTOR_MISSING, /* Absent or null. */
    VECTOR_NONE,    /* An empty array. */
    /* The others are invalid. */
    VECTOR_MALFORMED,
    VECTOR_OTHER_LENGTH,
    VECTOR_NO_DIRECTION, /* The sum of its squares is zero, or overflows. */
};

struct vector_score {
    enum vector_verdict verdict;
    double score;      /* If it is scored: from -1 to 1. */
    size_t dimensions; /* If it has another length. */
};

/* @place, here and below, is one of jsonwalk.h. False unless it is a valid array of numbers. */
MUST_USE bool vector_read_query(struct slice place, struct vector_query *query);

/* The best score of the vectors at @place; or why the first invalid one has none. */
struct vector_score vector_score(const struct vector_query *query, struct slice place,
                                 struct buffer *scratch);

#endif
