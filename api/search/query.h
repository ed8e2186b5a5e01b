/* What POST search/items asks for. */
#ifndef HOLDFAST_API_SEARCH_QUERY_H
#define HOLDFAST_API_SEARCH_QUERY_H

#include "api/input/input.h"
#include "api/search/vector.h"

/* One allocation, which the slices point into, so that it can be a request's state. */
struct search_query {
    struct slice prefix;
    struct slice field;
    struct slice filter; /* filter_open() accepts it. */
    size_t limit;
    bool with_values;
    bool skips_invalid;
    uint64_t deadline_ms; /* For the caller; 0 at first. */
    struct vector_query vector;
    uint8_t texts[];
};

/* As the functions of input.h. It also checks the caller's rights. Release *@query with free(). */
MUST_USE enum status search_query_read(struct input *input, struct search_query **query);

#endif
